"""Altering configs: ownership, warnings and undo commands."""

from __future__ import annotations

from unittest.mock import AsyncMock

import pytest

from ktui.adapters.changes.operations import alter_config
from ktui.adapters.changes.operations.alter_config import AlterConfig
from ktui.adapters.changes.plan import ChangeProgress, ChangeStage
from ktui.adapters.changes.topics.configs import ConfigOwner, read_configs
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.requests.config_values import ConfigSource, ConfigSynonym, ConfigValue
from ktui.adapters.common.errors import NoResponseError, RequestError, UnknownOutcomeError
from tests.adapters.changes.audit_lines import Make
from tests.adapters.changes.fake_admin import FakeAdmin
from tests.adapters.changes.in_memory_cluster import InMemoryCluster, with_orders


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
    admin: FakeAdmin, operator_of: Make, owner: ConfigOwner, key: str, value: str
) -> None:
    with_orders(admin)
    InMemoryCluster(admin)
    assert (await operator_of().plan(AlterConfig(owner, {key: value}))).warnings == ()


@pytest.mark.parametrize(
    ("owner", "key", "value", "limit"),
    [
        (ConfigOwner.topic("orders"), "retention.ms", "7", "older than 7ms will be"),
        (ConfigOwner.topic("orders"), "retention.ms", "518400000", "older than 6d will be"),
        (
            ConfigOwner.topic("orders"),
            "retention.bytes",
            "5000000",
            "beyond 5,000,000 bytes per partition will be",
        ),
        (ConfigOwner.all_brokers(), "log.retention.hours", "36", "older than 36h will be"),
    ],
)
async def test_retention_warning_states_the_new_limit_with_its_unit(
    admin: FakeAdmin, operator_of: Make, owner: ConfigOwner, key: str, value: str, limit: str
) -> None:
    with_orders(admin)
    InMemoryCluster(admin, topics={"orders": {"retention.bytes": "-1"}})
    (warning,) = (await operator_of().plan(AlterConfig(owner, {key: value}))).warnings
    assert limit in warning


async def test_plan_to_lower_cluster_wide_retention_warns_that_protected_topics_are_affected(
    admin: FakeAdmin, operator_of: Make
) -> None:
    InMemoryCluster(admin)
    operator = operator_of(ConnectionConfig(protected_topics=("pay*", "audit")))
    everyone = ConfigOwner.all_brokers()
    warnings = (await operator.plan(AlterConfig(everyone, {"log.retention.ms": "5"}))).warnings
    assert warnings[-1].startswith("This also applies to protected topics (pay*, audit)")
    assert (await operator.plan(AlterConfig(everyone, {"num.io.threads": "5"}))).warnings == ()


async def test_retention_change_on_a_compact_only_topic_has_no_warning(
    admin: FakeAdmin, operator_of: Make
) -> None:
    with_orders(admin)
    InMemoryCluster(admin, topics={"orders": {"cleanup.policy": "compact"}})
    orders = ConfigOwner.topic("orders")
    assert (await operator_of().plan(AlterConfig(orders, {"retention.ms": "5"}))).warnings == ()
    both = AlterConfig(orders, {"retention.ms": "5", "cleanup.policy": "compact,delete"})
    assert len((await operator_of().plan(both)).warnings) == 2


async def test_cluster_wide_config_plan_does_not_mistake_a_broker_override_for_the_current_value(
    admin: FakeAdmin, operator_of: Make
) -> None:
    """Broker 1 overrides two configs, only one of which has a cluster-wide default."""
    key, other = "log.cleaner.threads", "num.io.threads"
    fake_cluster = InMemoryCluster(admin, brokers={"": {key: "2"}, "1": {key: "8", other: "9"}})
    everyone = ConfigOwner.all_brokers()
    values = await read_configs(admin, everyone)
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
    assert fake_cluster.brokers[""] == {key: "2", other: "4"}


async def test_error_for_a_rejected_cluster_wide_config_says_that_no_broker_was_changed(
    admin: FakeAdmin, operator_of: Make
) -> None:
    InMemoryCluster(admin)
    with pytest.raises(RequestError, match="all brokers were not changed"):
        await operator_of().plan(AlterConfig(ConfigOwner.all_brokers(), {"node.id": "2"}))


async def test_cluster_wide_configs_are_read_from_any_responsive_broker(admin: FakeAdmin) -> None:
    InMemoryCluster(admin)
    admin.dead = {1, 2}
    assert "node.id" in await read_configs(admin, ConfigOwner.all_brokers())
    admin.dead = {1, 2, 3}
    with pytest.raises(NoResponseError, match="No broker returned its configs"):
        await read_configs(admin, ConfigOwner.all_brokers())


async def test_config_undo_command_is_unknown_if_the_current_configs_are_unreadable(
    admin: FakeAdmin, operator_of: Make
) -> None:
    with_orders(admin)
    InMemoryCluster(admin)
    del admin.link.responses[ApiKey.DESCRIBE_CONFIGS]
    plan = await operator_of().plan(AlterConfig(ConfigOwner.topic("orders"), {"retention.ms": "5"}))
    assert plan.undo == "unknown, because the current configs cannot be read."


@pytest.mark.parametrize(
    ("key", "value"),
    [("retention.ms", "01000"), ("cleanup.policy", "compact, delete"), ("preallocate", "TRUE")],
)
async def test_config_change_succeeds_even_if_the_broker_normalizes_the_value(
    admin: FakeAdmin, operator_of: Make, key: str, value: str
) -> None:
    with_orders(admin)
    configs = {"retention.ms": "1000", "cleanup.policy": "compact,delete", "preallocate": "true"}
    InMemoryCluster(admin, topics={"orders": configs})
    admin.takes_effect = False
    operator = operator_of()
    change = AlterConfig(ConfigOwner.topic("orders"), {key: value})
    assert (await operator.apply(await operator.plan(change), typed="yes")).is_done


async def test_config_change_outcome_is_unknown_after_a_lost_response_if_the_old_value_was_unreadable(
    admin: FakeAdmin, operator_of: Make
) -> None:
    """The first reads fail, the change is lost, and then the broker reports its unchanged value."""
    with_orders(admin)
    cluster = InMemoryCluster(admin, topics={"orders": {"retention.ms": "604800000"}})
    admin.takes_effect = False
    admin.link.breaks = {ApiKey.INCREMENTAL_ALTER_CONFIGS, ApiKey.DESCRIBE_CONFIGS}
    operator = operator_of()
    plan = await operator.plan(AlterConfig(ConfigOwner.topic("orders"), {"retention.ms": "1000"}))

    def recover(progress: ChangeProgress) -> None:
        if progress.stage is ChangeStage.LOST:
            admin.link.breaks.clear()

    with pytest.raises(UnknownOutcomeError, match="It is unknown whether orders was changed"):
        await operator.apply(plan, typed="yes", report=recover)
    assert cluster.topics["orders"] == {"retention.ms": "604800000"}


@pytest.mark.parametrize(("before", "is_known"), [({}, True), ({"sasl.password": "old"}, False)])
async def test_replacing_an_existing_password_config_has_an_unknown_outcome_after_a_lost_response(
    admin: FakeAdmin, operator_of: Make, before: dict[str, str], is_known: bool
) -> None:
    InMemoryCluster(admin, brokers={"1": before})
    admin.link.breaks = {ApiKey.INCREMENTAL_ALTER_CONFIGS}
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
    admin: FakeAdmin, operator_of: Make, broker: dict[str, str], shown: str
) -> None:
    with_orders(admin)
    InMemoryCluster(admin, topics={"orders": {"retention.ms": "-1"}}, brokers={"1": broker})
    plan = await operator_of().plan(AlterConfig(ConfigOwner.topic("orders"), deletes=("retention.ms",)))
    assert plan.facts[0].endswith(f"→ {shown}")


@pytest.mark.parametrize(("value", "verbs"), [("1", set()), ("2", {"equals"}), ("3", {"exceeds"})])
async def test_plan_warns_if_the_resulting_min_isr_equals_or_exceeds_the_replication_factor(
    admin: FakeAdmin, operator_of: Make, monkeypatch: pytest.MonkeyPatch, value: str, verbs: set[str]
) -> None:
    key, orders = "min.insync.replicas", ConfigOwner.topic("orders")
    with_orders(admin)
    InMemoryCluster(admin)
    synonyms = (ConfigSynonym(key, "9", ConfigSource.TOPIC), ConfigSynonym(key, value, ConfigSource.STATIC))
    config = ConfigValue(key, "9", ConfigSource.TOPIC, False, False, synonyms=synonyms)
    monkeypatch.setattr(alter_config, "read_configs", AsyncMock(return_value={key: config}))
    for change in (AlterConfig(orders, {key: value}), AlterConfig(orders, deletes=(key,))):
        plan = await operator_of().plan(change)
        assert f"→ {value}" in plan.facts[0]
        assert {"equals", "exceeds"} & set(plan.warnings[0].split()) == verbs


@pytest.mark.parametrize(
    ("key", "is_unknown"),
    [
        ("log.retention.mss", True),
        ("cordoned.log.dirs", True),
        ("log.retention.bytes", False),
        ("replica.alter.log.dirs.io.max.bytes.per.second", False),
        ("listener.name.internal.max.connections", False),
    ],
)
async def test_plan_warns_about_a_config_that_the_broker_does_not_know(
    admin: FakeAdmin, operator_of: Make, key: str, *, is_unknown: bool
) -> None:
    InMemoryCluster(admin)
    plan = await operator_of().plan(AlterConfig(ConfigOwner.broker(1), {key: "5"}))
    assert any(f"does not list {key}" in warning for warning in plan.warnings) is is_unknown


async def test_plan_names_the_brokers_that_override_a_cluster_wide_default(
    admin: FakeAdmin, operator_of: Make
) -> None:
    InMemoryCluster(admin, brokers={"": {"log.retention.ms": "7"}, "2": {"log.retention.ms": "5"}})
    plan = await operator_of().plan(AlterConfig(ConfigOwner.all_brokers(), {"log.retention.ms": "9"}))
    assert [warning.split()[1] for warning in plan.warnings if " overrides " in warning] == ["2"]


async def test_plan_names_the_brokers_whose_overrides_could_not_be_checked(
    admin: FakeAdmin, operator_of: Make, monkeypatch: pytest.MonkeyPatch
) -> None:
    cluster = InMemoryCluster(admin, brokers={"2": {"log.retention.ms": "5"}})
    describe, denied = cluster._described, {"resource_name": "3", "error_code": 31}
    monkeypatch.setattr(
        cluster, "_described", lambda one: denied if one.resource_name == "3" else describe(one)
    )
    plan = await operator_of().plan(AlterConfig(ConfigOwner.all_brokers(), {"log.retention.ms": "9"}))
    assert sum("not checked on broker 3," in warning for warning in plan.warnings) == 1
    assert sum("Broker 2 overrides" in warning for warning in plan.warnings) == 1
