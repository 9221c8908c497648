"""Dead-letter records written by Kafka Connect and by a share group, and send-back without transactions."""

import json
import uuid
from collections.abc import Iterator
from typing import Any, Final

import pytest
from confluent_kafka.admin import (  # type: ignore[attr-defined]
    AdminClient,
    AlterConfigOpType,
    ConfigEntry,
    ConfigResource,
    ResourceType,
)

from ktui.adapters.acls.model import ResourceKind
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.tui.actions.permissions import READ_TOPIC, RequiredPermission
from tests.integration.acl_grants import PRINCIPAL, GuestPermissions
from tests.integration.connect_worker import WithConnect
from tests.integration.group_protocol import id_of, port
from tests.integration.real import Real
from tests.integration.secured import PLAINTEXT, Secured
from tests.support.clients.dead_letters import Written, read_all, spring_headers, write
from tests.support.clients.independent import wait_until
from tests.support.clients.share_and_streams_members import ShareMember
from tests.support.patience import SERVER_PATIENCE_S

pytestmark = [pytest.mark.integration, pytest.mark.extended]
TRACE: Final = ("traceparent", b"00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01")


@pytest.fixture(scope="module")
def connect(tmp_path_factory: pytest.TempPathFactory) -> Iterator[WithConnect]:
    yield from WithConnect.running(tmp_path_factory.mktemp("connect"), tmp_path_factory.mktemp("state"))


def causes(real: Real, topic: str) -> list[dict[str, Any]]:
    found: list[dict[str, Any]] = json.loads(real.done("dlq", "causes", topic, "--json"))["causes"]
    return found


def wait_for_records(real: Real, topic: str, count: int) -> list[Written]:
    servers = real.cluster.bootstrap_servers
    wait_until(
        lambda: len(read_all(servers, topic)) >= count, SERVER_PATIENCE_S, f"{topic} has {count} records"
    )
    return read_all(servers, topic)


def sink(connect: WithConnect, topic: str, converter: str) -> None:
    """Create a sink that writes the records it cannot convert to `TOPIC-dlq`."""
    config = {
        "connector.class": "FileStreamSinkConnector", "file": "/dev/null", "topics": topic,
        "value.converter": f"org.apache.kafka.connect.{converter}", "value.converter.schemas.enable": "false",
        "key.converter": "org.apache.kafka.connect.storage.StringConverter", "errors.tolerance": "all",
        "errors.deadletterqueue.topic.name": f"{topic}-dlq", "errors.deadletterqueue.context.headers.enable": "true",
    }  # fmt: skip
    connect.request(f"/connectors/{topic}-sink/config", config, "PUT")
    connect.wait_for(f"{topic}-sink", "RUNNING", "RUNNING")


def test_dlq_redrive_refuses_a_kafka_connect_dead_letter_that_was_already_redriven_twice(
    connect: WithConnect,
) -> None:
    real = connect.real
    servers = connect.sandbox.bootstrap_servers
    real.client.create("orders", 2, 1)
    real.client.create("orders-dlq", 1, 1)
    bad = [Written("orders", n % 2, b"c%d" % n, b"order %d" % n, (TRACE,)) for n in range(7)]
    write(servers, [*bad, *(Written("orders", 0, b"good", b"{}") for _ in range(3))])
    sink(connect, "orders", "json.JsonConverter")
    wait_for_records(real, "orders-dlq", 7)
    (cause,) = causes(real, "orders-dlq")
    assert (cause["topic"], cause["count"], cause["written_by"]) == ("orders", 7, "Kafka Connect")
    assert cause["exception"] == "org.apache.kafka.connect.errors.DataException"
    assert cause["root_exception"].endswith(".JsonParseException")

    # The sink still fails, so the trial record returns and the others are skipped.
    ran = real.ktui("dlq", "send-back", "orders-dlq", "--wait", "60", "--execute")
    assert ran.returncode == 4, ran.stderr
    assert "Sent 1 of 7 dead letters" in ran.stderr
    assert f"The trial record for cause {cause['id']} failed again, so the rest were skipped" in ran.stderr
    assert "Consumer group connect-orders-sink failed to process records from orders" in ran.stderr
    again = ("dlq", "send-back", "orders-dlq", "--wait", "60", "--execute", "--record")
    assert real.ktui(*again, "0:7").returncode == 4
    assert "already sent back twice" in real.refused(1, *again, "0:8")
    assert [(one["id"], one["count"], one["came_back"]) for one in causes(real, "orders-dlq")] == [
        (cause["id"], 9, 2)
    ]

    connect.request("/connectors/orders-sink", method="DELETE")
    wait_until(lambda: not connect.states("orders-sink"), SERVER_PATIENCE_S, "it is gone")
    sink(connect, "orders", "storage.StringConverter")
    # The record that was sent back twice stays behind, so the run is incomplete.
    ran = real.ktui("dlq", "send-back", "orders-dlq", "--execute")
    assert ran.returncode == 4, ran.stderr
    assert "Sent 6 dead letters" in ran.stderr
    assert "1 other dead letter could not be sent" in ran.stderr
    back = [one for one in wait_for_records(real, "orders", 18) if ("ktui-sent-back", b"1") in one.headers]
    assert sorted(back) == sorted(one._replace(headers=(TRACE, ("ktui-sent-back", b"1"))) for one in bad)
    assert len(read_all(servers, "orders-dlq")) == 9


def set_group(servers: str, group: str, settings: dict[str, str]) -> None:
    entries = [ConfigEntry(k, v, incremental_operation=AlterConfigOpType.SET) for k, v in settings.items()]
    admin = AdminClient({"bootstrap.servers": servers})
    resource = ConfigResource(ResourceType.GROUP, group, incremental_configs=entries)
    admin.incremental_alter_configs([resource])[resource].result(SERVER_PATIENCE_S)


def reject(member: ShareMember, topic_id: bytes, offsets: range) -> None:
    """Reject only these offsets. Transaction markers are acquired too, but no application sees them."""
    waiting = set(offsets)

    def has_all() -> bool:
        member.assigned()  # a heartbeat
        for first, last in member.fetch(topic_id, 0):
            for offset in range(first, last + 1):
                (member.reject if offset in waiting else member.accept)(topic_id, 0, offset, offset)
                waiting.discard(offset)
        return not waiting

    wait_until(has_all, SERVER_PATIENCE_S, f"{offsets} are rejected")


@pytest.mark.parametrize("copies", [False, True], ids=["no copy", "with a copy"])
def test_share_group_dead_letters_are_redriven_at_most_twice(connect: WithConnect, *, copies: bool) -> None:
    real = connect.real
    servers = connect.sandbox.bootstrap_servers
    topic = f"jobs-{uuid.uuid4().hex[:8]}"
    dlq = f"dlq.{topic}"
    group = f"workers-of-{topic}"
    real.client.create(topic, 1, 1)
    real.client.create(dlq, 1, 1, settings={"errors.deadletterqueue.group.enable": "true"})
    set_group(servers, group, {
        "errors.deadletterqueue.topic.name": dlq, "errors.deadletterqueue.copy.record.enable": str(copies).lower(),
        "share.auto.offset.reset": "earliest",
    })  # fmt: skip
    jobs = [Written(topic, 0, b"j%d" % n, b"\xfe%d" % n, (TRACE,)) for n in range(4)]
    write(servers, jobs)
    topic_id = id_of(real, topic)
    member = ShareMember(port(real), group, topic)
    wait_until(lambda: member.assigned() == {topic_id: [0]}, SERVER_PATIENCE_S, "it has the partition")
    reject(member, topic_id, range(4))
    letters = wait_for_records(real, dlq, 4)
    assert [one.value for one in letters] == [one.value if copies else None for one in jobs]
    member.assigned()
    (cause,) = causes(real, dlq)
    assert (cause["topic"], cause["count"], cause["message"]) == (topic, 4, "Offset rejected by client.")

    words = ("dlq", "send-back", dlq, "--wait", "0", "--execute")
    for times, offsets in ((1, range(4, 8)), (2, range(9, 13))):
        member.assigned()
        ran = real.ktui(*words)
        assert "Sent 4 dead letters" in ran.stdout, ran.stderr
        assert f"Consumer group {group} failed to process records from {topic}" in ran.stderr
        counted = (TRACE, ("ktui-sent-back", b"%d" % times))
        assert wait_for_records(real, topic, 4 + 4 * times)[-4:] == [
            one._replace(headers=counted) for one in jobs
        ]
        reject(member, topic_id, offsets)
        wait_for_records(real, dlq, 4 + 4 * times)
    member.leave()
    assert "4 dead letters cannot be sent: already sent back twice" in real.refused(1, *words)
    named = [int(dict(one.headers)["__dlq.errors.offset"] or b"") for one in read_all(servers, dlq)]
    assert sorted(named) == [*range(8), *range(9, 13)]


def test_dlq_redrive_plan_warns_of_duplicates_if_it_lacks_permission_to_use_transactions(
    secured: Secured,
) -> None:
    servers = secured.at(PLAINTEXT)
    for name in ("orders", "orders-dlt"):
        secured.client.create(name, 1, 1)
    write(
        servers,
        (
            Written("orders-dlt", 0, b"k%d" % n, b"%d" % n, spring_headers("orders", 0, n, "X", "no"))
            for n in range(60)
        ),
    )
    GuestPermissions(servers).set((READ_TOPIC, RequiredPermission(AclOperation.WRITE, ResourceKind.TOPIC)))

    def as_guest(*words: str) -> dict[str, Any]:
        ran = secured.ktui(
            "SASL", secured.way("guest"), "dlq", "send-back", "orders-dlt", "--wait", "0", "--json", *words
        )
        assert ran.returncode == 0, ran.stderr
        document: dict[str, Any] = json.loads(ran.stdout)
        return document

    plan = as_guest()
    assert (plan["state"], plan["transactions"]) == ("planned", False)
    assert (
        "Transactions are disabled (not authorized: requires Write on transactional ID ktui-send-back-orders-dlt). "
        "After an interruption, the last batch (up to 25 records) may be duplicated."
    ) in plan["warnings"]
    assert as_guest("--first", "30", "--execute")["sent"] == 30

    rule = (
        "--allow-principal",
        PRINCIPAL,
        "--operation",
        "Write",
        "--transactional-id",
        "ktui-send-back-orders-dlt",
    )
    Real(secured.sandbox, secured.state, secured.client).ktui_at(
        servers, "acl", "create", *rule
    ).check_returncode()
    wait_until(lambda: as_guest()["transactions"], SERVER_PATIENCE_S, "the right is seen")
    assert (
        "__transaction_state"
        not in AdminClient({"bootstrap.servers": servers}).list_topics(timeout=SERVER_PATIENCE_S).topics
    )
    assert as_guest("--execute")["sent"] == 30
    wait_until(lambda: len(read_all(servers, "orders")) >= 60, SERVER_PATIENCE_S, "the commit is seen")
    assert [one.value for one in read_all(servers, "orders")] == [b"%d" % n for n in range(60)]
