"""Commands that change many topics or groups: their requests, and the outcome of each item if one fails."""

import json
import sys
from collections import Counter
from collections.abc import Sequence
from contextlib import closing
from typing import Final

import pytest
from confluent_kafka import Consumer, ConsumerGroupTopicPartitions, Producer, TopicPartition
from confluent_kafka.admin import (
    AclBinding,
    AclOperation,
    AclPermissionType,
    AdminClient,
    ResourcePatternType,
    ResourceType,
)

from tests.integration.acl_grants import PRINCIPAL
from tests.integration.offset_commits import commit
from tests.integration.secured import PLAINTEXT, Secured
from tests.support.clients.independent import wait_until
from tests.support.network.slow_link import SlowLink
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.programs.commands import run_command

pytestmark = [pytest.mark.integration, pytest.mark.extended]

SHAPE: Final = ("--partitions", "1", "--replication-factor", "1")
RESET: Final = ("--to-earliest", "--execute")


@pytest.fixture
def admin(secured: Secured) -> AdminClient:
    return AdminClient({"bootstrap.servers": secured.at(PLAINTEXT), "log_level": 0})


def requests_of(secured: Secured, *words: str) -> Counter[str]:
    """Run a command that must succeed, and count its requests."""
    with SlowLink() as link:
        command = [sys.executable, "-m", "ktui", *words, "-b", link.route(secured.at(PLAINTEXT))]
        ran = run_command(command, env=secured.env, timeout=SERVER_PATIENCE_S)
        assert ran.returncode == 0, ran.stderr
        return Counter(each.api for each in link.exchanges if each.api != "TCP")


def states(output: str) -> dict[str, str | None]:
    changes = json.loads(output)["changes"]
    return {one["plan"]["subject"]["names"][0]: one["outcome"] and one["outcome"]["state"] for one in changes}


def allow(admin: AdminClient, kind: ResourceType, operation: AclOperation, *names: str) -> None:
    acls = [
        AclBinding(
            kind, name, ResourcePatternType.LITERAL, PRINCIPAL, "*", operation, AclPermissionType.ALLOW
        )
        for name in names
    ]
    for created in admin.create_acls(acls).values():
        created.result(SERVER_PATIENCE_S)


def create_groups(secured: Secured, admin: AdminClient, topic: str, groups: Sequence[str]) -> None:
    """Create a topic with one record, and groups that have consumed it."""
    secured.client.create(topic, 1, 1)
    producer = Producer({"bootstrap.servers": secured.at(PLAINTEXT)})
    producer.produce(topic, b"a record")
    assert producer.flush(SERVER_PATIENCE_S) == 0
    commit(secured.sandbox, groups[0], topic, {0: 1})  # This waits for the offsets topic.
    for group in groups[1:]:
        offsets = [ConsumerGroupTopicPartitions(group, [TopicPartition(topic, 0, 1)])]
        admin.alter_consumer_group_offsets(offsets)[group].result(SERVER_PATIENCE_S)


def offsets_of(admin: AdminClient, groups: Sequence[str]) -> list[int]:
    reads = (admin.list_consumer_group_offsets([ConsumerGroupTopicPartitions(one)])[one] for one in groups)
    return [read.result(SERVER_PATIENCE_S).topic_partitions[0].offset for read in reads]


def test_fifty_topics_are_created_with_one_request(secured: Secured) -> None:
    names = [f"many-{number}" for number in range(50)]
    counts = requests_of(secured, "topic", "create", *names, *SHAPE)
    assert counts["CreateTopics"] == 1
    assert counts.total() < len(names)  # A slow controller adds polls.
    assert secured.client.metadata().topics >= set(names)


def test_reset_takes_at_most_six_requests_for_each_group(secured: Secured, admin: AdminClient) -> None:
    groups = [f"many-{number}" for number in range(100)]
    create_groups(secured, admin, "consumed", groups)
    assert requests_of(secured, "group", "reset", *groups, *RESET).total() <= 6 * len(groups)
    assert set(offsets_of(admin, groups)) == {0}


def test_existing_topic_stops_the_list_unless_it_is_accepted(secured: Secured) -> None:
    secured.client.create("old", 1, 1)
    words = ("topic", "create", "new-a", "old", "new-b", *SHAPE)
    assert "old already exists" in secured.refused(1, PLAINTEXT, None, *words)
    assert "new-a" not in secured.client.metadata().topics
    output = secured.done(PLAINTEXT, None, *words, "--if-not-exists", "--json")
    assert states(output) == {"new-a": "done", "new-b": "done"}


def test_topic_that_the_controller_denies_has_its_own_outcome(secured: Secured, admin: AdminClient) -> None:
    allow(admin, ResourceType.TOPIC, AclOperation.CREATE, "mine-a", "mine-b")
    words = ("topic", "create", "mine-a", "theirs", "mine-b", *SHAPE, "--json")
    ran = secured.ktui("SASL", secured.way("guest"), *words)
    assert ran.returncode == 1, ran.stderr
    assert states(ran.stdout) == {"mine-a": "done", "theirs": "refused", "mine-b": "done"}
    assert "not created: theirs\n" in ran.stderr
    assert secured.client.metadata().topics & {"mine-a", "theirs", "mine-b"} == {"mine-a", "mine-b"}


def test_active_or_denied_group_stops_all_resets(secured: Secured, admin: AdminClient) -> None:
    groups = ["first", "second", "third"]
    create_groups(secured, admin, "shared", groups)
    allow(admin, ResourceType.TOPIC, AclOperation.READ, "shared")
    allow(admin, ResourceType.GROUP, AclOperation.READ, "first", "third")
    allow(admin, ResourceType.GROUP, AclOperation.DESCRIBE, "second")
    guest = ("SASL", secured.way("guest"), "group", "reset")
    denied = secured.ktui(*guest, *groups, *RESET)
    assert (denied.returncode, "Requires Read on group second" in denied.stderr) == (1, True), denied.stderr
    settings = {"bootstrap.servers": secured.at(PLAINTEXT), "group.id": "second", "enable.auto.commit": False}
    with closing(Consumer(settings)) as consumer:
        consumer.subscribe(["shared"])
        wait_until(lambda: consumer.poll(0.1) or consumer.assignment(), SERVER_PATIENCE_S, "the member joins")
        active = secured.refused(1, PLAINTEXT, None, "group", "reset", *groups, *RESET)
    assert "second was not changed: the group has 1 active member" in active
    assert offsets_of(admin, groups) == [1, 1, 1]
    allowed = secured.ktui(*guest, "first", "third", *RESET)
    assert allowed.returncode == 0, allowed.stderr
    assert all(f"such as Flink, uses {group}" in allowed.stderr for group in ("first", "third"))
    assert offsets_of(admin, groups) == [0, 1, 0]
