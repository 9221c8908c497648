"""Altering configs: ownership, warnings and undo commands."""

from contextlib import nullcontext
from unittest.mock import AsyncMock

import pytest

from ktui.adapters.changes.change import YES
from ktui.adapters.changes.configs import state
from ktui.adapters.changes.executor import ChangeExecutor
from ktui.adapters.changes.operations import alter_config
from ktui.adapters.changes.operations.alter_config import AlterConfig
from ktui.adapters.changes.outdated_plans import as_reviewed
from ktui.adapters.changes.plan import ChangeProgress, ChangeStage
from ktui.adapters.changes.topics.configs import ConfigOwner, read_configs
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.requests.config_values import ConfigSource, ConfigSynonym, ConfigValue
from ktui.adapters.cluster.model import Mode
from ktui.adapters.common.errors import (
    ConfigError,
    ConnectError,
    GuardError,
    NoResponseError,
    RequestError,
    UnknownOutcomeError,
)
from tests.adapters.changes.audit_lines import Make
from tests.adapters.changes.scenarios import with_orders
from tests.support.clusters.simulated.cluster import SimulatedCluster


@pytest.mark.parametrize(
    ("owner", "key", "value"),
    [
        (ConfigOwner.topic("orders"), "retention.ms", "-1"),
        (ConfigOwner.topic("orders"), "retention.ms", "691200000"),
        (ConfigOwner.broker(1), "log.retention.bytes", "-1"),
        (ConfigOwner.broker(1), "unclean.leader.election.enable", "false"),
    ],
)
async def test_plan_has_no_warning_for_longer_retention_or_for_disabling_unclean_elections(
    cluster: SimulatedCluster, operator_of: Make, owner: ConfigOwner, key: str, value: str
) -> None:
    with_orders(cluster)
    assert (await operator_of().plan(AlterConfig(owner, {key: value}))).warnings == ()


@pytest.mark.slow
async def test_cluster_wide_config_plan_does_not_mistake_a_broker_override_for_the_current_value(
    cluster: SimulatedCluster, operator_of: Make
) -> None:
    """Broker 1 overrides two configs, only one of which has a cluster-wide default."""
    key = "log.cleaner.threads"
    other = "num.io.threads"
    cluster.fill()
    cluster.broker_configs |= {"": {key: "2"}, "1": {key: "8", other: "9"}}
    everyone = ConfigOwner.all_brokers()
    values = await read_configs(cluster.admin, everyone)
    assert (values[key].value, values[key].source) == ("2", ConfigSource.BROKER_DEFAULT)
    assert (values[other].value, values[other].source) == (None, ConfigSource.UNKNOWN)
    plan = await operator_of().plan(AlterConfig(everyone, deletes=(key,)))
    assert plan.facts == (f"{key}   2 (broker-default) → each broker's own value",)
    (warning,) = plan.warnings
    assert warning.startswith(f"Broker 1 overrides {key}")
    assert plan.undo == f"set {key}=2."
    plan = await operator_of().plan(AlterConfig(everyone, {other: "4"}))
    assert (plan.facts, plan.undo) == ((f"{other}   no cluster-wide default → 4",), f"reset {other}.")
    assert (await operator_of().apply(plan, typed="yes")).is_done
    assert cluster.broker_configs[""] == {key: "2", other: "4"}


async def test_error_for_a_rejected_cluster_wide_config_says_that_no_broker_was_changed(
    cluster: SimulatedCluster, operator_of: Make
) -> None:
    cluster.fill()
    with pytest.raises(RequestError, match="all brokers were not changed"):
        await operator_of().plan(AlterConfig(ConfigOwner.all_brokers(), {"node.id": "2"}))


async def test_cluster_wide_configs_are_read_from_any_responsive_broker(cluster: SimulatedCluster) -> None:
    cluster.fill()
    cluster.dead = {1, 2}
    assert "node.id" in await read_configs(cluster.admin, ConfigOwner.all_brokers())
    cluster.silent_configs = {3}
    with pytest.raises(NoResponseError, match="No broker returned its configs"):
        await read_configs(cluster.admin, ConfigOwner.all_brokers())


async def test_config_undo_command_is_unknown_if_the_current_configs_are_unreadable(
    cluster: SimulatedCluster, operator_of: Make
) -> None:
    with_orders(cluster)
    cluster.disable(ApiKey.DESCRIBE_CONFIGS)
    plan = await operator_of().plan(AlterConfig(ConfigOwner.topic("orders"), {"retention.ms": "5"}))
    assert plan.undo == "unknown, because the current configs cannot be read."


@pytest.mark.parametrize(
    ("key", "value"),
    [("retention.ms", "01000"), ("cleanup.policy", "compact, delete"), ("preallocate", "TRUE")],
)
async def test_config_change_succeeds_even_if_the_broker_normalizes_the_value(
    cluster: SimulatedCluster, operator_of: Make, key: str, value: str
) -> None:
    with_orders(cluster)
    configs = {"retention.ms": "1000", "cleanup.policy": "compact,delete", "preallocate": "true"}
    cluster.configs |= {"orders": configs}
    cluster.takes_effect = False
    operator = operator_of()
    change = AlterConfig(ConfigOwner.topic("orders"), {key: value})
    assert (await operator.apply(await operator.plan(change), typed="yes")).is_done


@pytest.mark.slow
async def test_config_change_outcome_is_unknown_after_a_lost_response_if_the_old_value_was_unreadable(
    cluster: SimulatedCluster, operator_of: Make
) -> None:
    """The first reads fail, the change is lost, and then the broker reports its unchanged value."""
    with_orders(cluster)
    cluster.configs |= {"orders": {"retention.ms": "604800000"}}
    cluster.takes_effect = False
    cluster.disconnects_after = {ApiKey.INCREMENTAL_ALTER_CONFIGS, ApiKey.DESCRIBE_CONFIGS}
    operator = operator_of()
    plan = await operator.plan(AlterConfig(ConfigOwner.topic("orders"), {"retention.ms": "1000"}))

    def recover(progress: ChangeProgress) -> None:
        if progress.stage is ChangeStage.LOST:
            cluster.disconnects_after.clear()

    with pytest.raises(UnknownOutcomeError, match="It is unknown whether orders was changed"):
        await operator.apply(plan, typed="orders", report=recover)
    assert cluster.configs["orders"] == {"retention.ms": "604800000"}


@pytest.mark.slow
@pytest.mark.parametrize(("before", "is_known"), [({}, True), ({"sasl.password": "old"}, False)])
async def test_replacing_an_existing_password_config_has_an_unknown_outcome_after_a_lost_response(
    cluster: SimulatedCluster, operator_of: Make, before: dict[str, str], is_known: bool
) -> None:
    cluster.fill()
    cluster.broker_configs |= {"1": before}
    cluster.disconnects_after = {ApiKey.INCREMENTAL_ALTER_CONFIGS}
    operator = operator_of()
    plan = await operator.plan(AlterConfig(ConfigOwner.broker(1), {"sasl.password": "new"}))
    if is_known:
        assert (await operator.apply(plan, typed="yes")).is_done
        return
    with pytest.raises(UnknownOutcomeError):
        await operator.apply(plan, typed="yes")


@pytest.mark.parametrize(
    ("broker", "shown"),
    [
        ({"log.retention.hours": "168"}, "7d (broker)"),
        ({"log.retention.hours": "168", "log.retention.minutes": "5"}, "5m (broker)"),
        ({"log.retention.hours": "-1"}, "-1 (broker)"),
        ({}, "inherited value (unknown)"),
    ],
)
async def test_plan_to_delete_a_retention_override_shows_the_inherited_value(
    cluster: SimulatedCluster, operator_of: Make, broker: dict[str, str], shown: str
) -> None:
    with_orders(cluster)
    cluster.configs |= {"orders": {"retention.ms": "-1"}}
    cluster.properties["log.retention.ms"] = None
    cluster.broker_configs["1"] = broker
    plan = await operator_of().plan(AlterConfig(ConfigOwner.topic("orders"), deletes=("retention.ms",)))
    assert plan.facts[0].endswith(f"→ {shown}")


@pytest.mark.parametrize(("value", "verbs"), [("1", set()), ("2", {"equals"}), ("3", {"exceeds"})])
async def test_plan_warns_if_the_resulting_min_isr_equals_or_exceeds_the_replication_factor(
    cluster: SimulatedCluster, operator_of: Make, monkeypatch: pytest.MonkeyPatch, value: str, verbs: set[str]
) -> None:
    key = "min.insync.replicas"
    orders = ConfigOwner.topic("orders")
    with_orders(cluster)
    synonyms = (ConfigSynonym(key, "9", ConfigSource.TOPIC), ConfigSynonym(key, value, ConfigSource.STATIC))
    config = ConfigValue(key, "9", ConfigSource.TOPIC, False, False, synonyms=synonyms)
    monkeypatch.setattr(
        state,
        "read_configs",
        AsyncMock(side_effect=lambda _, owner, **__: {key: config} if owner == orders else {}),
    )
    for change in (AlterConfig(orders, {key: value}), AlterConfig(orders, deletes=(key,))):
        plan = await operator_of().plan(change)
        assert f"→ {value}" in plan.facts[0]
        assert {"equals", "exceeds"} & set(plan.warnings[0].split()) == verbs


async def test_plan_names_the_brokers_that_override_a_cluster_wide_default(
    cluster: SimulatedCluster, operator_of: Make
) -> None:
    cluster.fill()
    cluster.broker_configs |= {"": {"log.retention.ms": "7"}, "2": {"log.retention.ms": "5"}}
    plan = await operator_of().plan(AlterConfig(ConfigOwner.all_brokers(), {"log.retention.ms": "9"}))
    assert [warning.split()[1] for warning in plan.warnings if " overrides " in warning] == ["2"]


async def test_plan_names_the_brokers_whose_overrides_could_not_be_checked(
    cluster: SimulatedCluster, operator_of: Make
) -> None:
    cluster.fill()
    cluster.broker_configs |= {"2": {"log.retention.ms": "5"}}
    denied = {"results": [{"resource_name": "3", "error_code": 31}]}
    cluster.intercept(
        ApiKey.DESCRIBE_CONFIGS, lambda one: denied if one.resources[0].resource_name == "3" else None
    )
    plan = await operator_of().plan(AlterConfig(ConfigOwner.all_brokers(), {"log.retention.ms": "9"}))
    assert sum("not checked on broker 3," in warning for warning in plan.warnings) == 1
    assert sum("Broker 2 overrides" in warning for warning in plan.warnings) == 1


OPERATION = alter_config.AlterConfigOperation()
ORDERS = ConfigOwner.topic("orders")
GROUP = ConfigOwner.group("billing")
BROKER = ConfigOwner.broker(2)
ALL = ConfigOwner.all_brokers()
MIN_ISR = "min.insync.replicas"
INDEX = "__remote_log_metadata"
HARMLESS = {
    "topic": AlterConfig(ORDERS, {"retention.ms": "-1"}),
    "group": AlterConfig(GROUP, {"consumer.session.timeout.ms": "50000"}),
    "broker": AlterConfig(BROKER, {"log.retention.bytes": "-1"}),
    "all": AlterConfig(ALL, {"log.retention.bytes": "-1"}),
}


@pytest.fixture
def report(monkeypatch):
    """Return a function that sets a config which every resource reports."""
    configs = {}

    def report(key, value, source, *, is_read_only=False) -> None:
        configs[key] = ConfigValue(key, value, ConfigSource(source), value is None, is_read_only)

    for module in (alter_config, state):
        monkeypatch.setattr(module, "read_configs", AsyncMock(side_effect=lambda *_, **__: dict(configs)))
    return report


def test_only_a_key_that_is_both_set_and_deleted_is_a_conflict() -> None:
    OPERATION.check(AlterConfig(ORDERS, {"a": "1"}, ("b",)))
    with pytest.raises(ConfigError, match=r"delete b\."):
        OPERATION.check(AlterConfig(ORDERS, dict.fromkeys("abc", "1"), ("c", "b")))


@pytest.mark.parametrize(
    ("sets", "deletes", "own", "kafka"),
    [
        ({"a": "1", "b": "x,y"}, (), "set --topic orders a=1 b=x,y", "--add-config a=1,b=[x,y]"),
        ({}, ("a", "b"), "delete --topic orders a b", "--delete-config a,b"),
        (
            {"a": "1"},
            ("b",),
            "set --topic orders a=1 --delete-config b",
            "--add-config a=1 --delete-config b",
        ),
    ],
)
def test_commands_set_and_delete_the_same_keys(sets, deletes, own, kafka) -> None:
    change = AlterConfig(ORDERS, sets, deletes)
    assert " ".join(OPERATION.command_args(change)) == f"config {own}"
    assert (
        " ".join(OPERATION.kafka_command_args(change)) == f"kafka-configs.sh --alter --topic orders {kafka}"
    )
    assert OPERATION.confirmation(change) == YES


@pytest.mark.parametrize("ignores_elr", [False, True])
async def test_audit_log_records_the_override(stage, ignores_elr) -> None:
    await stage.do(AlterConfig(ORDERS, deletes=("retention.ms",), ignores_elr=ignores_elr))
    assert stage.audited.get("ignore_elr", False) is ignores_elr


@pytest.mark.parametrize(
    ("kind", "resource"),
    [("topic", "topic orders"), ("group", "group billing"), ("broker", "Cluster"), ("all", "Cluster")],
)
async def test_denial_names_the_permission_for_the_resource(stage, kind, resource) -> None:
    stage.cluster.reject(
        ApiKey.INCREMENTAL_ALTER_CONFIGS,
        ErrorCode.CLUSTER_AUTHORIZATION_FAILED,
        None,
    )
    permission = f"AlterConfigs on {resource}"
    assert permission in await stage.refused(HARMLESS[kind])
    assert [each.text for each in OPERATION.required_permissions(HARMLESS[kind])] == [permission] * (
        kind != "group"
    )


@pytest.mark.parametrize(
    "code", [ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, ErrorCode.INVALID_CONFIG, ErrorCode.POLICY_VIOLATION]
)
async def test_validation_blames_the_value_only_if_kafka_does(stage, code) -> None:
    stage.cluster.rejected_configs["orders"] = code
    with pytest.raises(RequestError) as caught:
        await stage.operator.validate(HARMLESS["topic"])
    assert ("value is invalid" in str(caught.value)) is (code is ErrorCode.INVALID_CONFIG)


@pytest.mark.parametrize("kind", HARMLESS)
async def test_only_the_configs_of_one_broker_are_sent_to_that_broker(stage, kind) -> None:
    plan = await stage.plan(HARMLESS[kind])
    assert (plan.receiver == "broker 2") is (kind == "broker")
    assert plan.receiver.startswith(("broker", "any broker"))
    assert ["type is classic" in text for text in plan.warnings] == [True] * (kind == "group")
    stage.cluster.dead = {2}
    with pytest.raises(ConnectError) if kind == "broker" else nullcontext():
        assert (await stage.operator.apply(plan, typed="yes")).is_done


@pytest.mark.parametrize("kind", HARMLESS)
async def test_setting_a_config_does_not_download_the_documentation(stage, kind) -> None:
    await stage.plan(HARMLESS[kind])
    assert {
        sent.include_documentation for api, sent in stage.cluster.requests if api is ApiKey.DESCRIBE_CONFIGS
    } == {False}


@pytest.mark.parametrize(
    ("owner", "source", "value", "erases"),
    [
        (ORDERS, "topic", 9, True),
        (ORDERS, "topic", 10, False),
        (ORDERS, "topic", 1, True),
        (ORDERS, "topic", None, True),
        (ORDERS, "default", 10, True),
        (ORDERS, "default", None, False),
        (ORDERS, "unknown", 10, True),
        (ORDERS, None, 10, True),
        (ALL, "broker-default", 10, True),
        (ALL, "default", None, True),
        (BROKER, "broker", 1, False),
    ],
)
async def test_eligible_leaders_are_at_stake_only_if_the_controller_writes_the_min_isr(
    stage, report, owner, source, value, erases
) -> None:
    if source:
        report(MIN_ISR, "10", source)
    change = AlterConfig(owner, {MIN_ISR: str(value)}) if value else AlterConfig(owner, deletes=(MIN_ISR,))
    assert (await stage.plan(change)).change.erases_elr is erases
    stage.cluster.mode = Mode.ZOOKEEPER
    assert not (await stage.plan(change)).change.erases_elr


async def test_plan_is_outdated_if_another_config_makes_the_change_risky(stage) -> None:
    configs = stage.cluster.configs["orders"]
    configs |= {"cleanup.policy": "compact", "retention.bytes": "-1"}
    plan = await stage.plan(AlterConfig(ORDERS, {"retention.ms": "5", "retention.bytes": "5"}))
    configs["cleanup.policy"] = "delete"
    with pytest.raises(GuardError, match="older than 5ms"):
        await stage.operator.apply(as_reviewed(plan), typed="yes")


@pytest.mark.parametrize(
    ("owner", "value", "source", "undo"),
    [
        (ORDERS, "1", "topic", "set a=1."),
        (ORDERS, "1", "default", "reset a."),
        (ORDERS, "1", "unknown", "reset a."),
        (BROKER, "1", "broker-default", "reset a."),
        (BROKER, None, "broker", "set a back"),
    ],
)
async def test_undo_restores_an_override_and_removes_a_new_one(
    stage, report, owner, value, source, undo
) -> None:
    report("a", value, source)
    plan = await stage.plan(AlterConfig(owner, deletes=("a",)))
    assert plan.undo.startswith(undo)
    assert ["no override" in text for text in plan.warnings] == [True] * undo.startswith("reset")


@pytest.mark.parametrize("owner", [ORDERS, BROKER])
async def test_unreadable_configs_do_not_block_a_deletion(stage, owner) -> None:
    stage.cluster.disconnects_after = {ApiKey.DESCRIBE_CONFIGS}
    (warning,) = (await stage.plan(AlterConfig(owner, deletes=("a",)))).warnings
    assert "configs are unknown" in warning


@pytest.mark.parametrize(
    ("owner", "source", "is_new"),
    [(ORDERS, "default", True), (ORDERS, "topic", False), (BROKER, "static", True)],
)
async def test_secret_is_new_unless_the_resource_has_its_own(stage, report, owner, source, is_new) -> None:
    report("token", None, source)
    assert bool((await stage.plan(AlterConfig(owner, {"token": "1"}))).change.new_secrets) is is_new


@pytest.mark.parametrize(
    ("before", "key", "is_done"),
    [
        ({"sasl.password": "old"}, "sasl.password", True),
        ({}, "sasl.password", False),
        ({"a": "old"}, "a", False),
    ],
)
async def test_response_is_proof_only_for_a_secret_that_is_reported_as_set(
    stage, before, key, is_done
) -> None:
    stage.cluster.broker_configs |= {"2": before}
    stage.cluster.takes_effect = False
    assert (await stage.do(AlterConfig(BROKER, {key: "new"}))).is_done is is_done


@pytest.mark.parametrize(
    ("key", "source"), [("a", "broker"), ("leader.replication.throttled.rate", "default")]
)
async def test_dynamic_config_is_writable_even_if_reported_as_read_only(stage, report, key, source) -> None:
    report(key, "1", source, is_read_only=True)
    assert (await stage.plan(AlterConfig(BROKER, {key: "2"}))).facts[0].endswith("→ 2")


@pytest.mark.parametrize(
    ("source", "old"), [("static", "no cluster-wide default"), ("broker-default", "1 (broker-default)")]
)
async def test_one_broker_does_not_stand_for_all(stage, report, source, old) -> None:
    report("a", "1", source)
    assert (await stage.plan(AlterConfig(ALL, deletes=("a",)))).facts == (
        f"a   {old} → each broker's own value",
    )


@pytest.mark.parametrize(
    ("tiering", "key", "warns"),
    [
        ("true", "log.retention.bytes", True),
        ("false", "log.retention.bytes", False),
        ("true", "log.retention.ms", False),
        ("true", "compression.type", False),
    ],
)
async def test_index_of_tiered_storage_inherits_only_the_size_limit(
    stage, report, tiering, key, warns
) -> None:
    report("remote.log.storage.system.enable", tiering, "static")
    report(key, "9", "static")
    text = await stage.warnings(AlterConfig(BROKER, {key: "5"}))
    assert (INDEX in text, "protected" in text) == (warns, False)


async def test_override_of_a_topic_concerns_no_other_topic(stage, report) -> None:
    report("unclean.leader.election.enable", "false", "default")
    executor = ChangeExecutor(stage.cluster.admin, ConnectionConfig(protected_topics=("others",)))
    (warning,) = (
        await executor.plan(AlterConfig(ORDERS, {"unclean.leader.election.enable": "true"}))
    ).warnings
    assert "can lose acknowledged records" in warning


@pytest.mark.parametrize("owner", [BROKER, ALL])
async def test_brokers_have_no_replication_factor_to_exceed(stage, owner) -> None:
    stage.cluster.topics.clear()
    assert "replication factor" not in await stage.warnings(AlterConfig(owner, {MIN_ISR: "2"}))


async def test_deleted_default_is_kept_by_the_broker_that_overrides_it(stage) -> None:
    stage.cluster.broker_configs |= {"": {"a": "1"}, "3": {"a": "2"}}
    (warning,) = (await stage.plan(AlterConfig(ALL, deletes=("a",)))).warnings
    assert warning.endswith("config delete --broker 3 a")
