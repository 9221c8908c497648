"""Setting and deleting quotas on a simulated cluster."""

import shlex
from collections.abc import Callable, Mapping
from typing import Any

import click
import pytest

from ktui.adapters.changes.change import Change
from ktui.adapters.changes.executor import ChangeExecutor, ChangePaths
from ktui.adapters.changes.operations.delete_quota import DeleteQuota
from ktui.adapters.changes.operations.set_quota import SetQuota
from ktui.adapters.changes.plan import ChangePlan, OutcomeState
from ktui.adapters.changes.quotas.quota_fields import limits_from_values
from ktui.adapters.changes.registry import OPERATIONS_BY_NAME, operation_for
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.common.errors import (
    AuthorizationError,
    ConfigError,
    NothingToDoError,
    NotSupportedError,
    RequestError,
    UnknownOutcomeError,
)
from ktui.tui.cli.changes.change_command import ChangeCommand, parse_field_values
from tests.adapters.changes.audit_lines import audit_lines
from tests.adapters.changes.scenarios import ALICE, with_quotas
from tests.support.clusters.simulated.cluster import SimulatedCluster

Limits = Mapping[str, float | None]
PRODUCER = "producer_byte_rate"
CONSUMER = "consumer_byte_rate"
REQUESTS = "request_percentage"
OF_ALICE = {"user": "alice"}


@pytest.fixture
def cluster(cluster: SimulatedCluster) -> SimulatedCluster:
    return with_quotas(cluster)


@pytest.fixture
def operator(operator_of: Callable[..., ChangeExecutor], cluster: SimulatedCluster) -> ChangeExecutor:
    return operator_of()


def change_from_command(plan: ChangePlan) -> Change:
    """Return the change that the plan's command line parses to."""
    _, _, *words = operation_for(plan.change).command_args(plan.change)
    command = ChangeCommand("x", operation_for(plan.change).name, "")
    context = command.make_context("x", [*words])
    change: Change = operation_for(plan.change).build_change(
        parse_field_values(operation_for(plan.change), context.params)
    )
    return change


@pytest.mark.slow
async def test_setting_quotas_applies_the_new_rates_and_audits_the_old_and_new_values(
    operator: ChangeExecutor, cluster: SimulatedCluster, paths: ChangePaths
) -> None:
    requested: Limits = {PRODUCER: 20e6, CONSUMER: 5e6}
    plan = await operator.plan(SetQuota(OF_ALICE, requested))
    assert plan.facts[:2] == ("producer rate   5 MB/s → 20 MB/s", "consumer rate   none → 5 MB/s")
    assert plan.undo == "ktui quota set --user alice --producer-rate 5000000 --consumer-rate none"
    assert plan.command == "ktui quota set --user alice --producer-rate 20000000 --consumer-rate 5000000"
    assert plan.kafka_command is not None
    assert plan.kafka_command.endswith(
        "--alter --entity-type users --entity-name alice "
        "--add-config producer_byte_rate=20000000,consumer_byte_rate=5000000"
    )
    await operator.validate(plan.change)
    assert cluster.quotas[ALICE] == {PRODUCER: 5e6}
    outcome = await operator.apply(plan, typed="yes")
    assert outcome.message == "Set quotas for user alice: producer rate 20 MB/s, consumer rate 5 MB/s."
    assert cluster.quotas[ALICE] == requested
    line = audit_lines(paths)[0]
    assert line["subject"] == {"kind": "quota", "names": ["user alice"]}
    assert line["parameters"] == {"limits": requested, "before": {PRODUCER: 5e6}}
    with pytest.raises(NothingToDoError, match="already has these quotas"):
        await operator.plan(SetQuota(OF_ALICE, requested))


@pytest.mark.parametrize(
    ("entity", "expected"),
    [
        ({"user": None}, "applies separately to each user, unless a more specific quota"),
        (
            {"user": None, "client-id": "app"},
            "applies separately to client ID app of each user, unless a more specific quota",
        ),
        ({"client-id": None}, "applies separately to each client ID, unless a more specific quota"),
        (
            {"user": "bob", "client-id": "app"},
            "The quota is shared by all clients of user bob with client ID app.",
        ),
    ],
)
async def test_quota_plan_explains_which_clients_are_affected(
    operator: ChangeExecutor, entity: dict[str, str | None], expected: str
) -> None:
    plan = await operator.plan(SetQuota(entity, {PRODUCER: 1e6}))
    assert expected in " ".join((*plan.facts, *plan.warnings))
    assert change_from_command(plan) == SetQuota(entity, {PRODUCER: 1e6})


async def test_plan_for_a_default_quota_warns_that_a_more_specific_quota_takes_precedence(
    operator: ChangeExecutor, cluster: SimulatedCluster
) -> None:
    plan = await operator.plan(SetQuota({"user": None}, {PRODUCER: 1e6}))
    assert "A more specific producer rate quota takes precedence: user alice (5 MB/s)." in plan.warnings
    assert "Clients that exceed the new quota will be throttled immediately." in plan.warnings
    assert (
        "Quotas are enforced per broker, so 3 brokers allow up to 3 times this rate in total." in plan.facts
    )
    higher = await operator.plan(SetQuota(OF_ALICE, {PRODUCER: 6e6}))
    assert higher.warnings == ()
    named = await operator.plan(SetQuota({"user": "User:alice"}, {PRODUCER: 1e6}))
    assert "quotas use user names without the User: prefix" in named.warnings[0]
    default = await operator.plan(SetQuota({"client-id": "<default>"}, {PRODUCER: 1e6}))
    assert default.warnings[0].endswith("For the default quota, use --client-defaults.")


async def test_quota_deletion_plan_names_the_default_quota_that_will_apply_instead(
    operator: ChangeExecutor, cluster: SimulatedCluster
) -> None:
    assert (await operator.plan(DeleteQuota(OF_ALICE))).warnings == ("No other quota will apply.",)
    cluster.quotas[("user", None),] = {PRODUCER: 1e6}
    for change in (DeleteQuota(OF_ALICE), SetQuota(OF_ALICE, {PRODUCER: None})):
        plan = await operator.plan(change)
        assert (
            "After this change, the producer rate is limited only by the quota for user (default) (1 MB/s)."
            in plan.warnings
        )


@pytest.mark.slow
async def test_delete_quota_removes_the_selected_keys_or_all_keys(
    operator: ChangeExecutor, cluster: SimulatedCluster
) -> None:
    cluster.quotas[ALICE] = {PRODUCER: 5e6, CONSUMER: 1e6, REQUESTS: 12.5}
    plan = await operator.plan(DeleteQuota(OF_ALICE, keys=(CONSUMER,)))
    assert plan.facts == ("consumer rate   1 MB/s → none",)
    assert plan.command == "ktui quota delete --user alice --limit consumer-rate --confirm alice"
    assert change_from_command(plan) == DeleteQuota(OF_ALICE, keys=(CONSUMER,))
    await operator.apply(plan, typed="alice")
    assert cluster.quotas[ALICE] == {PRODUCER: 5e6, REQUESTS: 12.5}
    plan = await operator.plan(DeleteQuota(OF_ALICE))
    assert plan.undo == "ktui quota set --user alice --producer-rate 5000000 --request-percentage 12.5"
    await operator.validate(DeleteQuota(OF_ALICE))
    outcome = await operator.apply(plan, typed="alice")
    assert outcome.message == "Deleted quotas for user alice: producer rate, request percentage."
    assert cluster.quotas == {}
    with pytest.raises(RequestError, match="it has no quotas"):
        await operator.plan(DeleteQuota(OF_ALICE))


async def test_deleting_an_unset_quota_is_refused(operator: ChangeExecutor) -> None:
    with pytest.raises(RequestError, match="it has no consumer rate"):
        await operator.plan(DeleteQuota(OF_ALICE, keys=(CONSUMER,)))


@pytest.mark.parametrize(
    ("change", "message"),
    [
        (SetQuota({}, {PRODUCER: 1.0}), "Specify a user, a client ID"),
        (SetQuota(OF_ALICE), "at least one quota"),
        (SetQuota({"ip": "10.0.0.1", "user": "a"}, {PRODUCER: 1.0}), "cannot also specify"),
        (SetQuota({"ip": "10.0.0.1"}, {PRODUCER: 1.0}), "producer rate quota does not apply to IP addresses"),
        (
            SetQuota(OF_ALICE, {"connection_creation_rate": 1.0}),
            "connection rate quota does not apply to users",
        ),
        (DeleteQuota({"user": "alice", "cell": "7"}), "Quota entity type 'cell' is not supported"),
    ],
)
async def test_invalid_quota_changes_are_rejected(
    operator: ChangeExecutor, change: Change, message: str
) -> None:
    with pytest.raises(ConfigError, match=message):
        await operator.plan(change)


async def test_denied_quota_change_names_the_required_permission(
    operator: ChangeExecutor, cluster: SimulatedCluster
) -> None:
    plan = await operator.plan(SetQuota(OF_ALICE, {PRODUCER: 1e6}))
    cluster.reject(ApiKey.ALTER_CLIENT_QUOTAS, 31)
    with pytest.raises(
        AuthorizationError, match=r"user alice was not changed\. Requires AlterConfigs on Cluster"
    ):
        await operator.apply(plan, typed="yes")


@pytest.mark.slow
async def test_quota_change_succeeds_after_a_lost_response_only_if_the_new_value_is_read_back(
    operator: ChangeExecutor, cluster: SimulatedCluster
) -> None:
    cluster.disconnects_after = {ApiKey.ALTER_CLIENT_QUOTAS}
    plan = await operator.plan(SetQuota(OF_ALICE, {PRODUCER: 1e6}))
    outcome = await operator.apply(plan, typed="yes")
    assert outcome.state is OutcomeState.DONE
    assert "The connection was lost" in outcome.notes[0]
    cluster.takes_effect = False
    plan = await operator.plan(SetQuota(OF_ALICE, {PRODUCER: 2e6}))
    with pytest.raises(UnknownOutcomeError, match="unknown whether the quotas for user alice were changed"):
        await operator.apply(plan, typed="yes")


async def test_quota_change_is_refused_if_the_quotas_changed_after_planning(
    operator: ChangeExecutor, cluster: SimulatedCluster
) -> None:
    plan = await operator.plan(DeleteQuota(OF_ALICE))
    cluster.quotas[ALICE] = {PRODUCER: 7e6}
    with pytest.raises(RequestError, match="quotas changed"):
        await operator.apply(plan, typed="alice")
    assert cluster.quotas[ALICE] == {PRODUCER: 7e6}


@pytest.mark.slow
async def test_quota_change_has_an_unknown_outcome_if_the_response_has_no_entries(
    operator: ChangeExecutor, cluster: SimulatedCluster
) -> None:
    cluster.intercept(ApiKey.ALTER_CLIENT_QUOTAS, lambda request: {"entries": []})
    plan = await operator.plan(SetQuota(OF_ALICE, {PRODUCER: 1e6}))
    with pytest.raises(UnknownOutcomeError, match="unknown whether the quotas for user alice were changed"):
        await operator.apply(plan, typed="yes")


async def test_quota_undo_command_preserves_a_previous_rate_of_long_max_value(
    operator: ChangeExecutor, cluster: SimulatedCluster
) -> None:
    cluster.quotas[ALICE] = {PRODUCER: float(2**63 - 1)}
    plan = await operator.plan(SetQuota(OF_ALICE, {PRODUCER: 1e6}))
    _, _, _, *words = shlex.split(plan.undo)
    again = ChangeCommand("x", "set-quota", "").make_context("x", words).params
    assert (
        limits_from_values(parse_field_values(OPERATIONS_BY_NAME["set-quota"], again))
        == cluster.quotas[ALICE]
    )


async def test_quota_change_reports_that_kafka_2_6_is_required_if_the_broker_is_older(
    operator: ChangeExecutor, cluster: SimulatedCluster
) -> None:
    cluster.disable(ApiKey.DESCRIBE_CLIENT_QUOTAS)
    with pytest.raises(NotSupportedError, match=r"requires Kafka 2\.6 or later"):
        await operator.plan(SetQuota(OF_ALICE, {PRODUCER: 1e6}))


@pytest.mark.parametrize(
    ("option", "typed", "message"),
    [
        ("--producer-rate", "fast", "expected bytes per second, such as 20M"),
        ("--request-percentage", "0", "must be a number greater than 0"),
        ("--connection-rate", "nan", "must be a number greater than 0"),
        ("--user", "", "must not be empty"),
    ],
)
def test_invalid_quota_option_values_are_usage_errors(option: str, typed: str, message: str) -> None:
    operation: Any = operation_for(SetQuota({}))
    command = ChangeCommand("x", "set-quota", "")
    with pytest.raises(click.UsageError, match=f"{option}: {message}"):
        parse_field_values(operation, command.make_context("x", [option, typed]).params)
