"""Members, assignments, offsets and lag of a share group and a Streams group on a real coordinator."""

import json
from collections.abc import Iterator
from typing import Any

import pytest
from confluent_kafka import TopicPartition

from ktui.adapters.sandbox.spec import SandboxMode
from tests.integration.group_protocol import id_of, port
from tests.integration.real import WITHIN_S, Real
from tests.integration.single_node import single_node
from tests.support.clients.independent import Librdkafka, wait_until
from tests.support.clients.share_and_streams_members import ShareMember, StreamsMember
from tests.support.programs.terminal import Terminal, ktui

pytestmark = [pytest.mark.integration, pytest.mark.extended, pytest.mark.kraft]
RECORDS = 10
PROPERTIES = {
    "share.coordinator.state.topic.num.partitions": "1",
    "share.coordinator.state.topic.replication.factor": "1",
    "share.coordinator.state.topic.min.isr": "1",
}


@pytest.fixture(scope="module")
def real(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Real]:
    folder = tmp_path_factory.mktemp("newer")
    with single_node(SandboxMode.KRAFT, folder, PROPERTIES) as node:
        made = Real(node, folder, Librdkafka(node.inner))  # type: ignore[arg-type]
        create_offsets_topic(made)
        yield made


def create_offsets_topic(real: Real) -> None:
    """Make the broker create `__consumer_offsets`, which it does on the first coordinator lookup."""
    real.client.create("read")
    with real.consumer() as consumer:
        consumer.commit(offsets=[TopicPartition("read", 0, 0)], asynchronous=False)


def described(real: Real, name: str) -> dict[str, Any]:
    (group,) = json.loads(real.done("group", "describe", name, "--json"))["groups"]
    assert isinstance(group, dict)
    return group


def test_share_group_can_be_deleted_only_after_its_last_member_leaves(real: Real) -> None:
    real.client.create("shared", 1)
    topic_id = id_of(real, "shared")
    member = ShareMember(port(real), "sharing", "shared")
    wait_until(lambda: member.assigned() == {topic_id: [0]}, WITHIN_S, "it has the partition")
    member.fetch(topic_id, 0)
    real.produce("shared", RECORDS)
    acquired: set[int] = set()

    def has_all() -> bool:
        for first, last in member.fetch(topic_id, 0):
            acquired.update(range(first, last + 1))
        return len(acquired) == RECORDS

    wait_until(has_all, WITHIN_S, "all records are acquired")
    member.accept(topic_id, 0, 0, 3)
    member.accept(topic_id, 0, 6, 7)

    document = described(real, "sharing")
    assert (document["type"], document["state"]) == ("share", "Stable")
    assert [one["assigned"] for one in document["members"]] == [{"shared": [0]}]
    wait_until(
        lambda: part_of(real) == (0, 4, RECORDS, 4), WITHIN_S, "six are accepted, two behind open ones"
    )
    with Terminal(ktui("-b", real.cluster.bootstrap_servers), columns=160, rows=30) as terminal:
        terminal.wait_for("● OK", 60)
        member.assigned()  # A heartbeat, so that the session does not expire on a slow machine.
        terminal.press("6")
        terminal.wait_for(lambda lines: any("sharing" in line and "share" in line for line in lines), 30)
        terminal.press(":")
        terminal.type("group sharing")
        terminal.press("enter")
        terminal.wait_for("lag 4", 30)
    assert "1 active member" in real.refused(1, "group", "reset", "sharing", "--to-earliest", "--execute")
    assert "only be changed while the group is inactive" in real.refused(
        1, "group", "delete", "sharing", "--confirm", "sharing"
    )
    member.leave()
    wait_until(lambda: described(real, "sharing")["state"] == "Empty", WITHIN_S, "it is empty")
    assert real.done("group", "delete", "sharing", "--confirm", "sharing") == "Deleted group sharing.\n"
    assert "Group sharing does not exist" in real.refused(1, "group", "describe", "sharing")


def part_of(real: Real) -> tuple[int, int, int, int]:
    (part,) = described(real, "sharing")["partitions"]
    return part["partition"], part["committed"], part["end"], part["lag"]


def test_streams_group_can_be_deleted_only_after_its_last_member_leaves(real: Real) -> None:
    real.client.create("streamed", 3)
    member = StreamsMember(port(real), "app", "streamed")
    wait_until(lambda: sorted(member.tasks()) == [0, 1, 2], WITHIN_S, "it has all tasks")
    member.tasks()
    document = described(real, "app")
    assert (document["type"], document["state"]) == ("streams", "Stable")
    assert [one["assigned"] for one in document["members"]] == [{"streamed": [0, 1, 2]}]
    assert "only be changed while the group is inactive" in real.refused(
        1, "group", "delete", "app", "--confirm", "app"
    )
    member.leave()
    wait_until(lambda: described(real, "app")["state"] == "Empty", WITHIN_S, "it is empty")
    assert real.done("group", "delete", "app", "--confirm", "app") == "Deleted group app.\n"
