"""Which config changes get a warning, and which also get a confirmation prompt in a terminal."""

from unittest.mock import AsyncMock

import pytest

from ktui.adapters.changes.operations.alter_config import AlterConfig
from ktui.adapters.changes.operations.alter_configs import build_config_change
from ktui.adapters.changes.operations.delete_topics import DeleteTopics
from ktui.adapters.changes.topic_spec import DeleteTopic
from ktui.adapters.changes.topics.config_risks import config_warnings
from ktui.adapters.changes.topics.config_warnings import new_topic_risks
from ktui.adapters.changes.topics.configs import ConfigOwner
from ktui.adapters.common.errors import GuardError
from ktui.tui.cli.changes import run_change
from tests.adapters.changes.audit_lines import Make
from tests.adapters.changes.scenarios import with_orders
from tests.support.clusters.simulated.cluster import SimulatedCluster

TOPIC = ConfigOwner.topic("orders")
BROKER = ConfigOwner.broker(1)
TIERED = "remote.storage.enable"


@pytest.mark.parametrize(
    ("owner", "key", "old", "risky", "harmless"),
    [
        (TOPIC, "segment.bytes", "2000000", "1048576", "3000000"),
        (TOPIC, "segment.jitter.ms", "5", "6", "0"),
        (TOPIC, "min.compaction.lag.ms", "1000", "0", "2000"),
        (TOPIC, "min.cleanable.dirty.ratio", "0.5", "0.01", "0.9"),
        (TOPIC, "message.timestamp.type", "LogAppendTime", "CreateTime", "LogAppendTime"),
        (BROKER, "log.message.timestamp.before.max.ms", "1000", "1", "1001"),
        (BROKER, "log.cleaner.delete.retention.ms", "1000", "1", "1000"),
        (BROKER, "listener.name.client.max.connections", "100", "1", "200"),
        (BROKER, "listener.name.ssl.ssl.client.auth", "none", "required", "none"),
        (BROKER, "listener.name.client.scram-sha-256.sasl.jaas.config", "a", "b", "a"),
    ],
)
async def test_plan_warns_if_a_high_risk_config_is_set_to_a_dangerous_value_or_deleted(
    cluster: SimulatedCluster,
    operator_of: Make,
    owner: ConfigOwner,
    key: str,
    old: str,
    risky: str,
    harmless: str,
) -> None:
    if owner == TOPIC:  # An inheriting topic would get the warning in place of the broker.
        with_orders(cluster)
    cluster.configs |= {"orders": {"cleanup.policy": "compact,delete", key: old}}
    cluster.broker_configs |= {"1": {key: old}}
    changes = (
        AlterConfig(owner, {key: risky}),
        AlterConfig(owner, deletes=(key,)),
        AlterConfig(owner, {key: harmless}),
    )
    plans = [await operator_of().plan(change) for change in changes]
    assert [len(plan.warnings) for plan in plans] == [1, 1, 0]


@pytest.mark.parametrize("topics", [["orders"], ["others", "orders"]])
@pytest.mark.parametrize(
    ("is_terminal", "typed"), [(True, "y"), (True, None), (True, "expected"), (False, None)]
)
async def test_disabling_tiered_storage_requires_the_name(
    cluster: SimulatedCluster,
    operator_of: Make,
    monkeypatch: pytest.MonkeyPatch,
    topics: list[str],
    is_terminal: bool,
    typed: str | None,
) -> None:
    with_orders(cluster)
    cluster.configs |= {"orders": {TIERED: "true"}, "others": {TIERED: "false"}}
    monkeypatch.setattr(run_change, "is_interactive", lambda: is_terminal)
    expected = "orders" if len(topics) == 1 else "2 topics"
    answer = expected if typed == "expected" else typed
    monkeypatch.setattr(run_change, "prompt_line", AsyncMock(return_value=answer))
    change = build_config_change([*map(ConfigOwner.topic, topics)], {TIERED: "false"})
    if answer != expected:
        with pytest.raises(GuardError):
            await run_change.execute_change(operator_of(), change)
        assert cluster.configs["orders"] == {TIERED: "true"}
    else:
        await run_change.execute_change(operator_of(), change)
        assert cluster.configs["orders"] == {TIERED: "false"}


@pytest.mark.slow
async def test_deleting_the_remote_log_metadata_topic_requires_the_ignore_tiered_storage_flag(
    cluster: SimulatedCluster, operator_of: Make
) -> None:
    index = "__remote_log_metadata"
    operator = operator_of()
    with_orders(cluster)
    cluster.put(index, ((1,),))
    for change in (DeleteTopic(index), DeleteTopics((DeleteTopic("orders"), DeleteTopic(index)))):
        plan = await operator.plan(change)
        with pytest.raises(GuardError, match="tiered storage"):
            await operator.apply(plan, typed=plan.confirmation.expected)
    await operator.apply(await operator.plan(DeleteTopic(index, ignores_tiered_storage=True)), typed=index)
    assert cluster.topics.keys() == {"orders", "others"}


@pytest.mark.parametrize("is_tiered", [True, False])
async def test_broker_retention_warning_mentions_remote_log_metadata_if_tiered_storage_is_on(
    cluster: SimulatedCluster, operator_of: Make, is_tiered: bool
) -> None:
    configs = {"remote.log.storage.system.enable": str(is_tiered).lower(), "log.retention.bytes": "-1"}
    cluster.fill()
    cluster.broker_configs |= {"1": configs}
    plan = await operator_of().plan(AlterConfig(BROKER, {"log.retention.bytes": "5000"}))
    assert any("__remote_log_metadata" in warning for warning in plan.warnings) == is_tiered


@pytest.mark.parametrize("topics", [["orders"], ["others", "orders"]])
@pytest.mark.parametrize(
    ("key", "old", "new", "deletes"),
    [("retention.ms", "5", "6", True), ("retention.ms", "5", "4", False), (TIERED, "false", "true", True)],
)
async def test_config_plan_warns_if_undoing_the_change_could_delete_records(
    cluster: SimulatedCluster,
    operator_of: Make,
    topics: list[str],
    key: str,
    old: str,
    new: str,
    deletes: bool,
) -> None:
    with_orders(cluster)
    cluster.configs |= {"orders": {key: old}, "others": {key: new}}
    plan = await operator_of().plan(build_config_change([*map(ConfigOwner.topic, topics)], {key: new}))
    assert ("delete records" in plan.undo) == deletes


@pytest.mark.parametrize(
    ("old", "new", "others", "limits"),
    [
        ("compact", "compact,delete", {}, {"7d", "5,000"}),
        ("compact", None, {}, {"7d", "5,000"}),
        ("compact", "delete", {"retention.ms": "-1"}, {"5,000"}),
        ("compact", "delete", {"retention.ms": "2592000000"}, {"30d", "5,000"}),
        ("delete", "compact,delete", {}, set()),
        ("", "compact", {}, set()),
    ],
)
def test_cleanup_policy_warning_lists_the_retention_limits_that_start_to_apply(
    old: str, new: str | None, others: dict[str, str], limits: set[str]
) -> None:
    current = {"cleanup.policy": old, "retention.ms": "604800000", "retention.bytes": "5000"}
    (warning,) = config_warnings(current, {"cleanup.policy": new, **others})
    assert {"7d", "30d", "5,000"} & set(warning.text.split()) == limits
    assert ("inherited" in warning.text) == (new is None)


def test_cordoning_a_log_directory_gets_a_warning_and_uncordoning_does_not() -> None:
    key = "cordoned.log.dirs"
    assert [warning.key for warning in config_warnings({key: ""}, {key: "*"})] == [key]
    assert config_warnings({key: "*"}, {key: None}) == config_warnings({key: "*"}, {key: ""}) == []


@pytest.mark.parametrize(("size", "stops_writes"), [("4", True), ("11", True), ("12", False)])
def test_index_that_cannot_hold_one_entry_is_said_to_stop_writes(size: str, stops_writes: bool) -> None:
    for warnings in (
        new_topic_risks({"segment.index.bytes": size}),
        config_warnings({"segment.index.bytes": "8"}, {"segment.index.bytes": size}),
        config_warnings({}, {"log.index.size.max.bytes": size}),
    ):
        assert any("will fail" in warning.text for warning in warnings) is stops_writes


def test_retention_of_one_byte_is_singular() -> None:
    assert "beyond 1 byte per" in config_warnings({}, {"retention.bytes": "1"})[0].text
