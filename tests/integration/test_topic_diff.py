"""`ktui topic diff` between a ZooKeeper-mode cluster and a KRaft cluster of a later release."""

import json
from collections.abc import Iterator
from typing import Any

import pytest
from confluent_kafka.admin import (  # type: ignore[attr-defined]
    AclBinding,
    AclOperation,
    AclPermissionType,
    AdminClient,
    ResourcePatternType,
    ResourceType,
)

from ktui.adapters.sandbox.spec import SandboxMode
from tests.support.clients.independent import wait_until
from tests.support.clusters.mirror_maker import TwoProfiles, one_broker
from tests.support.patience import SERVER_PATIENCE_S

pytestmark = [pytest.mark.integration, pytest.mark.extended]

# The defaults of these configs changed in Kafka 4.0.
SAME_DEFAULTS = {"log.message.timestamp.after.max.ms": "3600000"}
AUTHORIZER = {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "allow.everyone.if.no.acl.found": "true",
}


@pytest.fixture(scope="module")
def pair(tmp_path_factory: pytest.TempPathFactory) -> Iterator[TwoProfiles]:
    with (
        one_broker(tmp_path_factory, SandboxMode.ZOOKEEPER, SAME_DEFAULTS) as source,
        one_broker(tmp_path_factory, properties=SAME_DEFAULTS | AUTHORIZER) as target,
    ):
        throttled = {"cleanup.policy": "compact,delete", "leader.replication.throttled.replicas": "*"}
        source.client.create("same", settings=throttled)
        target.client.create(
            "same", settings={"cleanup.policy": "delete,compact", "retention.ms": "604800000"}
        )
        source.client.create("orders", 3, settings={"retention.ms": "1000"})
        target.client.create("orders", 2)
        source.client.create("old")
        target.client.create("new")
        yield TwoProfiles(source, target)


def diff(pair: TwoProfiles, patterns: str = "") -> tuple[int, list[tuple[Any, ...]], list[str]]:
    ran = pair.ktui(f"topic diff --json {patterns}")
    document = json.loads(ran.stdout)
    return ran.returncode, [tuple(one.values()) for one in document["differences"]], document["not_checked"]


def test_topic_diff_shows_topics_that_differ_or_exist_in_only_one_cluster(
    pair: TwoProfiles,
) -> None:
    expected = [
        ("new", "extra", None, None, None),
        ("old", "missing", None, None, None),
        ("orders", "partitions", None, 3, 2),
        ("orders", "config", "retention.ms", "1000", "604800000"),
    ]
    assert diff(pair, "o* new same") == (1, expected, [])
    assert pair.ktui("topic diff old").stdout.split()[-4:] == ["old", "topic", "exists", "missing"]


def test_topic_diff_ignores_irrelevant_config_differences_such_as_throttles(
    pair: TwoProfiles,
) -> None:
    assert diff(pair, "sa*") == (0, [], [])


def test_topic_diff_fails_if_source_and_target_are_the_same_cluster(pair: TwoProfiles) -> None:
    ran = pair.ktui("topic diff same", target="prod")
    assert (ran.returncode, ran.stdout) == (2, "")
    assert "same cluster" in ran.stderr


def test_topic_diff_fails_when_its_pattern_matches_no_topic(pair: TwoProfiles) -> None:
    code, differences, not_checked = diff(pair, "same odrers")
    assert (code, differences, len(not_checked)) == (2, [], 1)


def test_topic_diff_lists_topics_and_configs_hidden_by_acls_as_not_checked(pair: TwoProfiles) -> None:
    for name in ("hidden", "guarded"):
        pair.source.client.create(name, settings={"retention.ms": "1000"})
        pair.target.client.create(name)
    # Any ACL on a topic ends the default access to it.
    admin = AdminClient({"bootstrap.servers": pair.target.cluster.bootstrap_servers})
    acls = [
        AclBinding(
            ResourceType.TOPIC, name, ResourcePatternType.LITERAL, user, "*", AclOperation.DESCRIBE,
            AclPermissionType.ALLOW,
        )
        for name, user in (("hidden", "User:other"), ("guarded", "User:ANONYMOUS"))
    ]  # fmt: skip
    for future in admin.create_acls(acls).values():
        future.result()
    wait_until(lambda: diff(pair, "hidden guarded")[0] == 2, SERVER_PATIENCE_S, "the ACLs apply")
    _, differences, not_checked = diff(pair, "hidden guarded")
    assert differences == []
    assert sorted(line.partition(":")[0] for line in not_checked) == [
        "configs of guarded on standby",
        "existence of hidden on standby",
    ]


def test_topic_diff_rejects_an_unknown_or_ambiguous_profile(pair: TwoProfiles) -> None:
    misspelt = pair.ktui("topic diff", target="stanby")
    third = pair.ktui("topic diff -p prod")
    assert (misspelt.returncode, third.returncode) == (2, 2)
    assert "--target stanby" in misspelt.stderr
    assert "--profile is ambiguous" in third.stderr
