"""The route and the rules, judged on made-up facts."""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

import pytest

from ktui.adapters.client.requests.config_values import ConfigSource, ConfigSynonym
from ktui.adapters.cluster.model import Broker, BrokerState, ClusterSnapshot, Migration, Quorum
from ktui.adapters.cluster.topics import TopicMap
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.upgrades.facts import ClientRequests, Evidence, UpgradeFacts
from ktui.adapters.upgrades.levels import Release
from ktui.adapters.upgrades.report import build_report
from ktui.adapters.upgrades.rules import RULES
from tests.adapters.upgrades.builders import configs, facts, node, report
from tests.tui.builders import topic

ORDERS = replace(topic("orders"), id=bytes(16))
MIN_ISR_2 = {"min.insync.replicas": "2"}
JWKS = {"listener.name.a.sasl.oauthbearer.jwks.endpoint.url": "https://user:secret@idp/keys"}
PROTOCOL_3_7 = {"inter.broker.protocol.version": "3.7"}
COPIED = ClusterSnapshot(migration=Migration(101, 1, 500, 0.0))
ZNODE = b'{"kraft_metadata_offset": 500, "kraft_metadata_epoch": 2}'
OLD_HANDLER = "org.apache.kafka.common.security.oauthbearer.secured.OAuthBearerValidatorCallbackHandler"
THREE_REPLICAS = {"default.replication.factor": "3"}
BROKER_2_DOWN = ClusterSnapshot(
    brokers=(Broker(2, None, None, None, BrokerState.MISSING),), topics=TopicMap.of([ORDERS])
)


def zookeeper(settings: Mapping[str, str | None] | None = None, **others: Any) -> UpgradeFacts:
    source = others.pop("source", ConfigSource.STATIC)
    return facts(node(1, "3.9", settings, level=None, source=source), **others)


def kraft(settings: Mapping[str, str | None] | None = None, **others: Any) -> UpgradeFacts:
    return facts(node(1, "3.9", settings), node(101), **others)


def claims(prefix: str) -> dict[str, str]:
    return {f"{prefix}sasl.oauthbearer.expected.{claim}": "x" for claim in ("audience", "issuer")}


def with_topic_config(key: str, value: str) -> UpgradeFacts:
    return zookeeper(topic_configs={"orders": configs({key: value}, ConfigSource.TOPIC)})


MIGRATING = node(1, level=None, is_migrating=True)
BREACHES = {
    "zookeeper-release": facts(node(1, "3.6", level=None)),
    "protocol-version": zookeeper({"inter.broker.protocol.version": "3.5"}),
    "dead-broker": zookeeper(snapshot=BROKER_2_DOWN),
    "generated-broker-id": zookeeper({"broker.id": "-1"}),
    "failed-log-dir": zookeeper(failed_log_dirs={1: ("/b",)}),
    "multiple-log-dirs": facts(node(1, "3.9", {"log.dirs": "/a,/b"}, level=None), node(101, level=14)),
    "node-id-reused": zookeeper(voters=frozenset({1})),
    "controller-not-migrating": facts(MIGRATING, node(101)),
    "migration-znode": zookeeper(migration_znode=b""),
    "topic-without-id": zookeeper(snapshot=ClusterSnapshot(topics=TopicMap.of([replace(ORDERS, id=None)]))),
    "control-plane-listener": zookeeper({"control.plane.listener.name": "A"}),
    "dynamic-advertised-listeners": zookeeper(
        {"advertised.listeners": "A://a:1"}, source=ConfigSource.BROKER
    ),
    "oversized-config": with_topic_config("leader.replication.throttled.replicas", "0:1," * 9_000),
    "do-not-finalize": facts(MIGRATING),
    "migration-unconfirmed": facts(node(1), voters=frozenset({101})),
    "controller-release": facts(
        node(1, "4.4", level=14), node(101, "4.4", level=14), voters=frozenset({101, 102})
    ),
    "pending-deletion": zookeeper(
        snapshot=ClusterSnapshot(topics=TopicMap.of([replace(ORDERS, is_deleting=True)]))
    ),
    "dynamic-password": zookeeper({"ssl.key.password": None}, source=ConfigSource.BROKER),
    "authorizer": zookeeper({"authorizer.class.name": "kafka.security.authorizer.AclAuthorizer"}),
    "broker-plugins": zookeeper({"create.topic.policy.class.name": "com.example.Policy"}),
    "broker-down": kraft(snapshot=BROKER_2_DOWN),
    "controller-down": kraft(lagging_voters=frozenset({102})),
    "controller-unreachable": kraft(voters=frozenset({101, 102})),
    "metadata-version": facts(node(1, level=4)),
    "remote-log-threads": kraft({"remote.log.manager.copier.thread.pool.size": "-1"}),
    "removed-topic-config": with_topic_config("message.format.version", "2.8"),
    "removed-broker-config": kraft({"delegation.token.master.key": None}),
    "zookeeper-config": kraft({"zookeeper.connect": "zk:2181"}),
    "future-timestamps": kraft(future_timestamps={"orders": 1}),
    "old-clients": kraft(requests={1: frozenset({ClientRequests("Produce", 2)})}),
    "oauth-allowed-urls": kraft(JWKS),
    "segment-bytes": with_topic_config("segment.bytes", "1048575"),
    "log-segment-bytes": kraft({"log.segment.bytes": "10000"}),
    "oauth-claims": kraft(JWKS),
    "min-isr-lowered": kraft(MIN_ISR_2),
    "min-isr-raised": facts(node(1), node(101, "3.9", MIN_ISR_2)),
    "controller-settings": zookeeper(THREE_REPLICAS),
    "controller-configs": facts(node(1), replace(node(101), configs={})),
    "removed-oauth-class": kraft(
        {"listener.name.a.oauthbearer.sasl.server.callback.handler.class": OLD_HANDLER}
    ),
    "delegation-token-key": kraft({"delegation.token.master.key": None}),
    "metadata-segment-bytes": kraft({"metadata.log.segment.bytes": "1048576"}),
    "quorum-timeout": facts(node(1), node(101, "3.9", {"controller.quorum.append.linger.ms": "-1"})),
    "empty-list-item": kraft({"listener.name.a.sasl.enabled.mechanisms": "PLAIN, "}),
    "duplicate-list-item": zookeeper(
        {"log.cleanup.policy": "delete, delete"}, source=ConfigSource.BROKER_DEFAULT
    ),
    "replica-fetchers": kraft({"num.replica.fetchers": "0"}),
    "share-record-locks": kraft({"group.share.partition.max.record.locks": "4001"}),
    "upgrade-unconfirmed": facts(node(1, "4.4", level=25), voters=frozenset({101})),
    "stale-registration": kraft(fenced_brokers=frozenset({9})),
}
UNCONDITIONAL = {"migration-is-final", "controller-files", "client-versions", "java-version"}


def ids(given: UpgradeFacts, target: str = "4.4") -> set[str]:
    return {finding.id for finding in report(given, target).findings}


def test_every_upgrade_check_cites_a_reference_and_has_a_test_case() -> None:
    assert all(rule.source and rule.effect and rule.fix for rule in RULES)
    assert sorted(rule.id for rule in RULES) == sorted({*BREACHES, *UNCONDITIONAL, "avoid-4.2.0"})
    assert "avoid-4.2.0" in ids(kraft(), "4.2") - ids(kraft(), "4.3")


def test_healthy_cluster_is_ready_to_upgrade_and_gets_only_general_advice() -> None:
    assert ids(zookeeper(snapshot=ClusterSnapshot(topics=TopicMap.of([ORDERS])))) == UNCONDITIONAL
    assert report(zookeeper()).is_ready is report(kraft()).is_ready is True


@pytest.mark.parametrize("rule", BREACHES)
def test_upgrade_check_detects_each_violated_requirement(rule: str) -> None:
    assert rule in ids(BREACHES[rule])
    assert "secret" not in "".join(finding.summary for finding in report(BREACHES[rule]).findings)


@pytest.mark.parametrize(
    ("given", "target", "step"),
    [
        (facts(node(1, "2.8", level=None)), "4.4", "upgrade-to-3.9"),
        (facts(MIGRATING, node(2, level=None)), "4.4", "start-migration"),
        (facts(MIGRATING), "4.4", "copy-metadata"),
        (facts(MIGRATING, snapshot=COPIED), "4.4", "migrate-brokers"),
        (facts(MIGRATING, node(2)), "4.4", "migrate-brokers"),
        (facts(node(1), node(101, is_migrating=True)), "4.4", "finalize-migration"),
        (facts(node(1, "4.4"), node(101)), "4.4", "upgrade-nodes"),
        (facts(node(1, "4.4"), node(101, "4.4")), "4.0", "finalize-features"),
        (kraft(), "3.9", None),
    ],
)
def test_upgrade_check_proposes_the_next_step_for_each_cluster_state(
    given: UpgradeFacts, target: str, step: str | None
) -> None:
    assert next(iter(report(given, target).steps), None) == step


@pytest.mark.parametrize(
    ("rule", "given", "target"),
    [
        ("segment-bytes", BREACHES["segment-bytes"], "4.0"),
        ("segment-bytes", with_topic_config("segment.bytes", "1048576"), "4.4"),
        ("protocol-version", zookeeper({"inter.broker.protocol.version": "3.9"}), "4.4"),
        (
            "protocol-version",
            facts(node(1, "3.9", PROTOCOL_3_7, level=None), node(2, "3.7", level=None)),
            "4.4",
        ),
        ("protocol-version", facts(node(1, "3.9", PROTOCOL_3_7, level=None), snapshot=COPIED), "4.4"),
        ("controller-settings", zookeeper({"num.partitions": "1"}), "4.4"),
        (
            "controller-settings",
            facts(node(1, "3.9", THREE_REPLICAS, level=None), node(101, "3.9", THREE_REPLICAS)),
            "4.4",
        ),
        (
            "delegation-token-key",
            kraft({"delegation.token.master.key": None, "delegation.token.secret.key": None}),
            "4.4",
        ),
        ("duplicate-list-item", BREACHES["duplicate-list-item"], "4.1"),
        ("duplicate-list-item", kraft({"log.cleanup.policy": "delete,delete"}), "4.4"),
        (
            "duplicate-list-item",
            zookeeper({"log.cleanup.policy": "compact,delete"}, source=ConfigSource.BROKER),
            "4.4",
        ),
        ("empty-list-item", kraft({"ssl.cipher.suites": ""}), "4.4"),
        ("upgrade-unconfirmed", BREACHES["controller-unreachable"], "4.4"),
        ("migration-unconfirmed", BREACHES["upgrade-unconfirmed"], "4.4"),
        ("migration-unconfirmed", kraft(), "4.4"),
        ("controller-release", BREACHES["controller-unreachable"], "4.4"),
        ("controller-unreachable", facts(node(1, "4.4", level=33), voters=frozenset({101})), "3.9"),
        ("oauth-claims", kraft(JWKS | claims("")), "4.4"),
        ("oauth-claims", kraft(JWKS | claims("listener.name.a.oauthbearer.")), "4.4"),
        ("migration-znode", zookeeper(migration_znode=b'{"kraft_metadata_offset": -1}'), "4.4"),
        ("old-clients", kraft(requests={1: frozenset({ClientRequests("Produce", 3)})}), "4.4"),
        ("min-isr-lowered", kraft(MIN_ISR_2), "4.0"),
        ("min-isr-lowered", facts(node(1, "3.9", MIN_ISR_2), node(101, "3.9", MIN_ISR_2)), "4.4"),
        ("min-isr-lowered", facts(node(1, "3.9", MIN_ISR_2, source=ConfigSource.BROKER_DEFAULT)), "4.4"),
    ],
)
def test_upgrade_check_accepts_configs_that_just_meet_the_requirements_of_the_target_release(
    rule: str, given: UpgradeFacts, target: str
) -> None:
    assert rule not in ids(given, target)


@pytest.mark.parametrize(
    "given",
    [
        facts(node(1, "3.9", MIN_ISR_2), node(101, "3.9", MIN_ISR_2), voters=frozenset({101, 102})),
        facts(node(1, "3.9", MIN_ISR_2), node(101, "3.9", MIN_ISR_2), node(102)),
    ],
    ids=["unreachable", "different"],
)
def test_upgrade_check_warns_if_min_isr_on_a_controller_is_unknown_or_below_the_broker_value(
    given: UpgradeFacts,
) -> None:
    finding = report(given).findings[0]
    assert finding.detail == "broker 1 has min.insync.replicas=2, and finalizing may lower it to 1"
    assert finding.fix == "ktui config set --broker-defaults min.insync.replicas=2"


def test_upgrade_check_asks_the_user_to_choose_when_brokers_differ_in_min_isr() -> None:
    given = facts(node(1, "3.9", {"min.insync.replicas": "3"}), node(2, "3.9", MIN_ISR_2), node(101))
    assert report(given).findings[0].fix.startswith("Choose one value")


def test_upgrade_check_requires_expected_oauth_claims_to_be_configured_for_each_listener() -> None:
    assert "oauth-claims" in ids(kraft(JWKS | claims("listener.name.b.")))


@pytest.mark.parametrize(
    "unseen",
    [
        {"snapshot": BROKER_2_DOWN},
        {"silent_brokers": frozenset({2})},
        {"snapshot": ClusterSnapshot(migration=Migration(101, 1, 500, 0.0, zookeeper_brokers=(2,)))},
    ],
    ids=["down", "silent", "registered in ZooKeeper"],
)
def test_upgrade_check_advises_against_finalizing_if_a_broker_may_still_be_in_zookeeper_mode(
    unseen: dict[str, Any],
) -> None:
    findings = report(facts(node(1), node(101, is_migrating=True), **unseen)).findings
    assert [each.about for each in findings if each.id == "do-not-finalize"] == [{"broker": 2}]


def test_upgrade_readiness_is_unknown_until_the_controllers_confirm_the_migration_is_over() -> None:
    assert report(BREACHES["migration-unconfirmed"], "3.9").is_ready is None
    assert report(facts(node(1), gaps={Evidence.QUORUM: "denied"}), "3.9").is_ready is None
    firewalled = BREACHES["controller-unreachable"]
    assert report(firewalled, "3.9").is_ready is report(firewalled).is_ready is None
    assert ids(replace(firewalled, is_migration_running=False), "3.9") == {"controller-unreachable"}
    assert report(replace(firewalled, is_migration_running=True)).steps[0] == "finalize-migration"


@pytest.mark.parametrize(
    ("is_claimed", "epoch", "offset", "is_leftover"),
    [
        (False, 2, 900, True),
        (True, 2, 40, True),
        (True, 1, 900, True),
        (True, 2, 501, False),
        (True, 3, -1, False),
    ],
)
def test_migration_znode_from_an_earlier_quorum_is_reported_as_a_leftover(
    is_claimed: bool, epoch: int, offset: int, is_leftover: bool
) -> None:
    quorum = Quorum(101, epoch, offset, (), ())
    given = facts(
        MIGRATING, snapshot=COPIED, migration_znode=ZNODE, is_claimed_by_kraft=is_claimed, quorum=quorum
    )
    assert ("migration-znode" in ids(given)) == is_leftover
    assert report(given).steps[0] == ("copy-metadata" if is_leftover else "migrate-brokers")


def test_znodes_alone_show_a_finished_copy_and_a_pending_deletion() -> None:
    copied = facts(MIGRATING, migration_znode=ZNODE, is_claimed_by_kraft=True)
    assert report(copied).steps[0] == "migrate-brokers"
    assert "pending-deletion" in ids(zookeeper(pending_deletions=frozenset({"orders"})))


def test_leftover_migration_znode_is_flagged_even_if_all_brokers_have_migration_enabled() -> None:
    assert "migration-znode" in ids(facts(MIGRATING, migration_znode=ZNODE))


def test_upgrade_check_flags_an_invalid_static_config_despite_a_dynamic_override() -> None:
    key = "log.segment.bytes"
    dynamic = configs({key: "67108864"}, ConfigSource.BROKER_DEFAULT)[key]
    config = replace(dynamic, synonyms=(ConfigSynonym(key, "524288 ", ConfigSource.STATIC),))
    finding = report(facts(replace(node(1), configs={key: config}), node(101))).findings[0]
    assert (finding.id, finding.fix.startswith("ktui")) == ("log-segment-bytes", False)


@pytest.mark.parametrize("evidence", Evidence)
def test_upgrade_readiness_is_unknown_if_any_required_data_could_not_be_read(evidence: Evidence) -> None:
    assert report(zookeeper(gaps={evidence: "denied"})).is_ready is None


def test_upgrade_to_a_release_that_ktui_does_not_know_is_never_reported_as_ready() -> None:
    assert report(kraft(), "4.5").is_ready is None
    assert report(kraft(MIN_ISR_2), "4.5").is_ready is False


def test_upgrade_check_of_a_zookeeper_cluster_rejects_a_target_release_before_3_9() -> None:
    with pytest.raises(ConfigError, match=r"3\.9 or later"):
        report(zookeeper(), "3.6")


def test_command_templates_name_the_cluster() -> None:
    given = facts(node(1, "3.9", {"min.insync.replicas": "3"}), node(2, "3.9", MIN_ISR_2), node(101))
    found = build_report(given, Release(4, 4), lambda words: f"ktui {' '.join(words)} -p eu").findings[0]
    assert "`ktui config set --broker-defaults min.insync.replicas=N -p eu`" in found.fix
    assert all(("{command}" in rule.fix) == bool(rule.command) for rule in RULES)
