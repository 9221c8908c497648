"""Altering the configs of several topics in one request, with an outcome for each topic."""

from contextlib import nullcontext

import pytest

from ktui.adapters.changes.guard import GuardName
from ktui.adapters.changes.operations.alter_config import AlterConfig
from ktui.adapters.changes.operations.alter_configs import (
    AlterConfigs,
    AlterConfigsOperation,
    build_config_change,
)
from ktui.adapters.changes.plan import OutcomeState
from ktui.adapters.changes.topics.configs import ConfigOwner
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.common.errors import AuthorizationError, ConfigError, RequestError, UnknownOutcomeError
from tests.adapters.changes.audit_lines import Make
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.support.clusters.simulated.state import SECOND_ID

NAMES = ("orders", "payments", "refunds")
OWNERS = tuple(map(ConfigOwner.topic, NAMES))
DAY = {"retention.ms": "86400000"}


@pytest.fixture
def cluster(cluster: SimulatedCluster) -> SimulatedCluster:
    for name in NAMES:
        cluster.put(name, ((1, 2),))
    cluster.fill()
    cluster.configs |= {"orders": {"retention.ms": "1000"}, "payments": {"retention.ms": "1000"}}
    return cluster


def retentions(cluster: SimulatedCluster) -> list[str | None]:
    return [cluster.configs.get(name, {}).get("retention.ms") for name in NAMES]


@pytest.mark.slow
async def test_bulk_config_change_updates_all_topics_in_one_request(
    cluster: SimulatedCluster, operator_of: Make
) -> None:
    plan = await operator_of().plan(build_config_change(OWNERS, DAY))
    assert plan.facts == (
        "orders   retention.ms   1s (topic) → 1d",
        "payments   retention.ms   1s (topic) → 1d",
        "refunds   retention.ms   7d (default) → 1d",
    )
    assert plan.warnings == ()
    assert plan.undo == (
        "(can permanently delete records) "
        "ktui config set --topic orders --topic payments retention.ms=1s; "
        "ktui config delete --topic refunds retention.ms"
    )
    topics = "--topic orders --topic payments --topic refunds"
    assert plan.command == f"ktui config set {topics} retention.ms=86400000"
    outcome = await operator_of().apply(plan, typed="yes")
    assert (outcome.state, outcome.message) == (
        OutcomeState.DONE,
        "Changed 3 topics: retention.ms=1d.",
    )
    assert len(cluster.changes) == 1
    assert retentions(cluster) == ["86400000"] * 3


@pytest.mark.slow
async def test_bulk_config_change_is_incomplete_if_alter_configs_is_denied_on_one_topic(
    operator_of: Make, cluster: SimulatedCluster
) -> None:
    plan = await operator_of().plan(build_config_change(OWNERS, DAY))
    cluster.rejected_configs = {"payments": 29}
    outcome = await operator_of().apply(plan, typed="yes")
    assert outcome.state is OutcomeState.INCOMPLETE
    assert outcome.message == "Changed 2 of 3 topics: retention.ms=1d."
    assert outcome.notes == (
        "Not authorized: payments was not changed. Requires AlterConfigs on topic payments.",
    )
    assert retentions(cluster) == ["86400000", "1000", "86400000"]


@pytest.mark.slow
async def test_bulk_config_change_fails_if_alter_configs_is_denied_on_every_topic(
    operator_of: Make, cluster: SimulatedCluster
) -> None:
    plan = await operator_of().plan(build_config_change(OWNERS, DAY))
    cluster.rejected_configs = dict.fromkeys(NAMES, 29)
    with pytest.raises(
        AuthorizationError,
        match=r"^Not authorized: orders was not changed\. .*\. The other topics were not changed either\.$",
    ):
        await operator_of().apply(plan, typed="yes")


@pytest.mark.slow
async def test_bulk_config_change_reports_how_many_topics_changed_after_a_lost_response(
    cluster: SimulatedCluster, operator_of: Make
) -> None:
    plan = await operator_of().plan(build_config_change(OWNERS, DAY))
    cluster.disconnects_after = {ApiKey.INCREMENTAL_ALTER_CONFIGS}
    cluster.rejected_configs = {"payments": 29}
    with pytest.raises(UnknownOutcomeError) as caught:
        await operator_of().apply(plan, typed="yes")
    assert str(caught.value).endswith("Changed 2 of 3 topics: retention.ms=1d.")
    assert "The outcome for payments is unknown" in str(caught.value)
    cluster.rejected_configs = {}
    plan = await operator_of().plan(build_config_change(OWNERS, DAY))
    outcome = await operator_of().apply(plan, typed="yes")
    assert (outcome.is_done, len(outcome.notes)) == (True, 1)


@pytest.mark.slow
async def test_bulk_config_change_is_reported_as_unconfirmed_if_brokers_still_show_the_old_values(
    cluster: SimulatedCluster, operator_of: Make
) -> None:
    cluster.takes_effect = False
    plan = await operator_of().plan(build_config_change(OWNERS, DAY))
    outcome = await operator_of().apply(plan, typed="yes")
    assert (outcome.is_done, outcome.notes) == (False, ())
    assert outcome.message.startswith("The change to orders, ")
    cluster.disconnects_after = {ApiKey.INCREMENTAL_ALTER_CONFIGS}
    with pytest.raises(UnknownOutcomeError, match="The outcome for orders, ") as caught:
        await operator_of().apply(plan, typed="yes")
    assert "Changed" not in str(caught.value)


async def test_bulk_config_validation_fails_if_the_broker_returns_request_timed_out(
    operator_of: Make, cluster: SimulatedCluster
) -> None:
    cluster.reject(ApiKey.INCREMENTAL_ALTER_CONFIGS, 7)
    with pytest.raises(RequestError, match="orders was not changed: the request timed out on the cluster"):
        await operator_of().validate(build_config_change(OWNERS, DAY))


@pytest.mark.slow
async def test_no_topic_is_changed_if_one_was_recreated_after_planning(
    cluster: SimulatedCluster, operator_of: Make
) -> None:
    plan = await operator_of().plan(build_config_change(OWNERS, DAY))
    cluster.put("refunds", ((1, 2),), topic_id=SECOND_ID)
    with pytest.raises(RequestError, match="deleted and recreated in the meantime"):
        await operator_of().apply(plan, typed="yes")
    assert retentions(cluster) == ["1000", "1000", None]


def test_config_change_for_a_single_topic_is_not_built_as_a_bulk_change() -> None:
    assert build_config_change(OWNERS[:1], DAY) == AlterConfig(OWNERS[0], DAY)


async def test_bulk_config_change_requires_identical_values_and_several_topics(
    operator_of: Make, cluster: SimulatedCluster
) -> None:
    orders, payments, _ = (AlterConfig(owner, DAY) for owner in OWNERS)
    for invalid in (
        (orders,),
        (orders, AlterConfig(ConfigOwner.broker(1), DAY)),
        (orders, AlterConfig(payments.owner, {"retention.ms": "5"})),
    ):
        with pytest.raises(ConfigError):
            await operator_of().plan(AlterConfigs(invalid))


@pytest.mark.parametrize(("count", "is_valid"), [(1, False), (2, True), (3, True), (50, True), (51, True)])
def test_bulk_change_accepts_any_list_of_several_topics(count, is_valid) -> None:
    change = AlterConfigs(tuple(AlterConfig(ConfigOwner.topic(str(number)), DAY) for number in range(count)))
    with nullcontext() if is_valid else pytest.raises(ConfigError):
        AlterConfigsOperation().check(change)


@pytest.mark.parametrize("values", ["12", "21", ""])
def test_bulk_change_needs_one_value_for_some_topics(values) -> None:
    topics = tuple(AlterConfig(ConfigOwner.topic(value), {"a": value}) for value in values)
    with pytest.raises(ConfigError):
        AlterConfigsOperation().check(AlterConfigs(topics) if topics else build_config_change([], DAY))


@pytest.mark.parametrize(
    ("name", "is_internal", "is_index"),
    [("a", False, False), ("a", True, False), ("__remote_log_metadata", False, True)],
)
async def test_one_special_topic_guards_the_whole_change(stage, name, is_internal, is_index) -> None:
    stage.cluster.put(name, ((1,),) * 3, is_internal=is_internal)
    plan = await stage.plan(build_config_change([OWNERS[0], ConfigOwner.topic(name)], {"retention.ms": "5"}))
    assert [each.guard for each in plan.refusals] == [GuardName.INTERNAL] * is_internal
    assert ("every tiered topic" in str(plan.harms), plan.impact.partitions) == (is_index, 5)
    assert plan.undo.startswith("ktui config set")


def test_bulk_change_needs_the_permission_on_each_topic() -> None:
    needs = AlterConfigsOperation().required_permissions(build_config_change(OWNERS, DAY))
    assert [each.text for each in needs] == [f"AlterConfigs on topic {name}" for name in NAMES]


@pytest.mark.slow
async def test_hidden_values_can_be_replaced_but_not_restored(operator_of, cluster) -> None:
    cluster.sensitive_configs.add("retention.ms")
    plan = await operator_of().plan(build_config_change(OWNERS, DAY))
    assert "unknown for orders, payments," in plan.undo
    assert plan.undo.endswith("config delete --topic refunds retention.ms")
    outcome = await operator_of().apply(plan, typed="3 topics")
    assert (outcome.is_done, outcome.notes) == (True, ())
