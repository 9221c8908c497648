"""Long-running reassignments: their throttles, and the outcome while controllers are
unavailable.
"""

import asyncio
from collections.abc import Callable
from contextlib import nullcontext
from dataclasses import replace
from typing import Any
from unittest.mock import AsyncMock, Mock

import pytest

from ktui.adapters.changes.change import Change
from ktui.adapters.changes.executor import ChangeExecutor, ChangePaths
from ktui.adapters.changes.operations import reassign
from ktui.adapters.changes.operations.cancel_reassignment import CancelReassignment
from ktui.adapters.changes.operations.clear_throttle import ClearThrottle
from ktui.adapters.changes.operations.reassign import Reassign, ReassignOperation
from ktui.adapters.changes.optional_reads import UNKNOWN
from ktui.adapters.changes.plan import ChangeOutcome, ChangeProgress, ChangeStage, OutcomeState
from ktui.adapters.changes.reassignments import completion
from ktui.adapters.changes.reassignments.broker_rates import ExistingRates
from ktui.adapters.changes.reassignments.throttle import LEADER_RATE
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.common.errors import (
    ConfigError,
    NoResponseError,
    NothingToDoError,
    RequestError,
    UnknownOutcomeError,
)
from ktui.adapters.partitions.model import DEFAULT_LIMIT, BrokerUsage, Move, PlacementPlan
from tests.adapters.changes.audit_lines import audit_lines
from tests.adapters.changes.scenarios import with_orders
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.tui.builders import kraft, partition, topic

ORDERS = ("orders", 0)
OTHERS = ("others", 0)
RATE = 5_000


@pytest.fixture
def cluster(cluster: SimulatedCluster) -> SimulatedCluster:
    with_orders(cluster)
    cluster.copies_slowly = True
    return cluster


@pytest.fixture
def operator(operator_of: Callable[..., ChangeExecutor], cluster: SimulatedCluster) -> ChangeExecutor:
    return operator_of()


async def run(operator: ChangeExecutor, change: Change) -> ChangeOutcome:
    plan = await operator.plan(change)
    return await operator.apply(plan, typed=plan.confirmation.expected)


async def start_reassignments(
    operator: ChangeExecutor, cluster: SimulatedCluster, *changes: Reassign
) -> list[asyncio.Task[ChangeOutcome]]:
    """Start the reassignments one after the other, because simultaneous starts would race."""
    tasks = []
    for change in changes:
        tasks.append(asyncio.create_task(run(operator, change)))
        while len(cluster.moving) < len(tasks):  # noqa: ASYNC110 - a value of the double
            await asyncio.sleep(0.001)
    return tasks


@pytest.mark.slow
async def test_all_throttles_are_removed_after_two_concurrent_reassignments_finish(
    operator: ChangeExecutor, cluster: SimulatedCluster
) -> None:
    moves = [Reassign({key: (2, 3)}, throttle=RATE) for key in (ORDERS, OTHERS)]
    tasks = [asyncio.create_task(run(operator, change)) for change in moves]
    while len(cluster.moving) < 2:  # noqa: ASYNC110 - a value of the double
        await asyncio.sleep(0.001)
    poll_count = cluster.count(ApiKey.LIST_PARTITION_REASSIGNMENTS)
    while cluster.count(ApiKey.LIST_PARTITION_REASSIGNMENTS) < poll_count + 4:  # noqa: ASYNC110 - both have seen the other
        await asyncio.sleep(0.001)
    for key, task in zip((OTHERS, ORDERS), reversed(tasks), strict=True):
        cluster.finish_reassignment(*key)
        assert (await task).is_done
    assert throttled(cluster) == set()


async def test_reassignment_is_refused_if_the_partition_gained_a_replica_after_planning(
    operator: ChangeExecutor, cluster: SimulatedCluster
) -> None:
    plan = await operator.plan(Reassign({ORDERS: (2, 1)}, waits=False))
    cluster.put("orders", ((1, 2, 3), (2, 3)))
    with pytest.raises(RequestError, match="Nothing was reassigned: the replicas of orders-0 have changed"):
        await operator.apply(plan, typed="yes")
    assert not cluster.moving


def throttled(cluster: SimulatedCluster) -> set[str]:
    return {broker for broker, values in cluster.broker_configs.items() if values}


@pytest.mark.slow
async def test_throttle_stays_set_when_one_reassignment_finishes_while_another_is_running(
    operator: ChangeExecutor, cluster: SimulatedCluster
) -> None:
    moves = [Reassign({key: (2, 3)}, throttle=RATE) for key in (ORDERS, OTHERS)]
    long, short = await start_reassignments(operator, cluster, *moves)
    cluster.finish_reassignment(*OTHERS)
    (note,) = (await short).notes
    assert "remains on broker 1, 2, 3, where other reassignments are in progress" in note
    assert throttled(cluster) == {"1", "2", "3"}
    cluster.finish_reassignment(*ORDERS)
    assert (await long).is_done
    assert throttled(cluster) == set()


@pytest.mark.slow
async def test_reassignment_keeps_waiting_for_completion_during_a_brief_controller_outage(
    operator: ChangeExecutor, cluster: SimulatedCluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    handler = cluster.serve
    request_seen = asyncio.Event()

    def silent(_request: Any) -> Any:
        request_seen.set()
        raise NoResponseError("broker 1: no answer")

    (task,) = await start_reassignments(operator, cluster, Reassign({ORDERS: (2, 3)}, throttle=RATE))
    cluster.intercept(ApiKey.LIST_PARTITION_REASSIGNMENTS, silent)
    await request_seen.wait()
    await asyncio.sleep(0.4)  # longer than the executor's wait policy
    assert not task.done()
    cluster.intercept(ApiKey.LIST_PARTITION_REASSIGNMENTS, handler)
    cluster.finish_reassignment(*ORDERS)
    assert (await task).is_done

    monkeypatch.setattr(completion, "_OUTAGE_WAIT_FACTOR", 0)
    (task,) = await start_reassignments(operator, cluster, Reassign({ORDERS: (1, 2)}, throttle=RATE))
    cluster.intercept(ApiKey.LIST_PARTITION_REASSIGNMENTS, silent)
    with pytest.raises(
        UnknownOutcomeError, match=r"stopped reporting its reassignments.*throttle stays in place"
    ):
        await task
    assert throttled(cluster) == {"1", "2", "3"}


@pytest.mark.slow
async def test_controller_outage_error_omits_throttle_advice_if_the_reassignment_is_unthrottled(
    operator: ChangeExecutor, cluster: SimulatedCluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    def silent(_request: Any) -> Any:
        raise NoResponseError("broker 1: no answer")

    monkeypatch.setattr(completion, "_OUTAGE_WAIT_FACTOR", 0)
    (task,) = await start_reassignments(operator, cluster, Reassign({ORDERS: (2, 3)}))
    cluster.intercept(ApiKey.LIST_PARTITION_REASSIGNMENTS, silent)
    with pytest.raises(UnknownOutcomeError, match=r"The reassignments continue on the cluster\.$"):
        await task


async def test_reassignment_plan_warns_that_the_new_throttle_replaces_an_existing_throttle(
    operator: ChangeExecutor, cluster: SimulatedCluster
) -> None:
    cluster.broker_configs = {"1": {"leader.replication.throttled.rate": "777"}}
    warnings = (await operator.plan(Reassign({ORDERS: (2, 3)}, throttle=RATE))).warnings
    assert (
        "Broker 1 is already throttled to 777 B/s as leader. This throttle replaces the existing one."
        in warnings
    )
    assert any("Keep ktui running so that it can remove the throttle" in warning for warning in warnings)
    warnings = (await operator.plan(Reassign({ORDERS: (2, 3)}))).warnings
    assert not any("already throttled" in warning or "full speed" in warning for warning in warnings)
    cluster.broker_configs = {}
    assert "at full speed" in " ".join((await operator.plan(Reassign({ORDERS: (2, 3)}))).warnings)


async def test_reassignment_plan_warns_about_replicas_that_stay_on_a_down_broker(
    operator: ChangeExecutor, cluster: SimulatedCluster
) -> None:
    cluster.brokers.remove(2)
    warnings = (await operator.plan(Reassign({ORDERS: (2,), OTHERS: (1,)}))).warnings
    assert "Broker 2 is down: replicas of 1 partition will stay there, out of sync." in warnings
    assert any(warning.startswith("Kafka might not complete those reassignments") for warning in warnings)


def silent(_request: Any) -> Any:
    raise NoResponseError("broker 1: no answer")


@pytest.mark.slow
async def test_reassignment_plan_warns_if_running_reassignments_cannot_be_listed(
    operator: ChangeExecutor, cluster: SimulatedCluster
) -> None:
    cluster.intercept(ApiKey.LIST_PARTITION_REASSIGNMENTS, silent)
    cluster.edit(*ORDERS, isr=(1,))
    warnings = (await operator.plan(Reassign({ORDERS: (2, 3)}))).warnings
    assert warnings[-1].startswith("It is unknown whether these partitions are already being reassigned")
    cluster.broker_configs = {"1": {LEADER_RATE: "777"}}
    (warning,) = (await operator.plan(ClearThrottle())).warnings
    assert warning.startswith("Could not list the running reassignments")


@pytest.mark.slow
async def test_throttle_stays_set_after_a_reassignment_if_running_reassignments_cannot_be_listed(
    operator: ChangeExecutor, cluster: SimulatedCluster
) -> None:
    (task,) = await start_reassignments(operator, cluster, Reassign({ORDERS: (2, 3)}, throttle=RATE))
    topics_named = cluster.admin.describe_topics

    async def final_read(names: Any) -> Any:
        """The reassignment has finished, and only the throttle remains."""
        cluster.intercept(ApiKey.LIST_PARTITION_REASSIGNMENTS, silent)
        return await topics_named(names)

    cluster.admin.describe_topics = final_read  # type: ignore[method-assign]
    cluster.finish_reassignment(*ORDERS)
    outcome = await task
    assert (outcome.state, outcome.message) == (OutcomeState.INCOMPLETE, "Reassigned 1 partition.")
    assert "for other reassignments. To remove it, run: ktui partition reassign" in outcome.notes[0]
    assert throttled(cluster) == {"1", "2", "3"}


@pytest.mark.parametrize(("throttle", "warns"), [(20, True), (20_000_000, False)])
async def test_reassignment_plan_suggests_a_unit_suffix_if_the_throttle_is_implausibly_low(
    operator: ChangeExecutor, cluster: SimulatedCluster, throttle: int, warns: bool
) -> None:
    warnings = (await operator.plan(Reassign({ORDERS: (2, 3)}, throttle=throttle))).warnings
    text = "At 20 bytes per second, copying 1 GB takes 13,889 hours. For 20 MB per second, use 20M."
    assert (text in warnings) is warns
    assert any("copying 1 GB takes" in warning for warning in warnings) is warns


@pytest.mark.parametrize(
    ("refused", "message"),
    [({OTHERS}, "Cancelled the reassignment of 2 partitions."), ({ORDERS, OTHERS}, "1 part")],
)
async def test_cancelling_reassignments_is_incomplete_if_the_controller_refuses_some_partitions(
    operator: ChangeExecutor,
    cluster: SimulatedCluster,
    paths: ChangePaths,
    refused: set[tuple[str, int]],
    message: str,
) -> None:
    cluster.moving = {ORDERS: ((3,), (1,)), ("orders", 1): ((1,), (2,)), OTHERS: ((3,), (1,))}
    cluster.uncancellable = refused
    outcome = await run(operator, CancelReassignment({"orders": (0, 1), "others": (0,)}))
    assert outcome.state is OutcomeState.INCOMPLETE
    assert message in outcome.message
    assert len(outcome.notes) == len(refused)
    assert audit_lines(paths)[-1]["outcome"] == "incomplete"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("arrives", "message"),
    [(True, "Nothing was cancelled."), (False, "Cancelled the reassignment of 1 partition.")],
)
async def test_cancellation_reports_an_already_completed_reassignment_even_after_a_lost_response(
    operator: ChangeExecutor, cluster: SimulatedCluster, arrives: bool, message: str
) -> None:
    """The response to the cancellation is lost, and afterwards no reassignment is running."""
    moving = await start_reassignments(operator, cluster, Reassign({ORDERS: (2, 3)}))
    plan = await operator.plan(CancelReassignment({"orders": (0,)}))
    cluster.disconnects_after = {ApiKey.ALTER_PARTITION_REASSIGNMENTS}
    if arrives:
        cluster.finish_reassignment(*ORDERS)
    outcome = await operator.apply(plan, typed="yes")
    assert outcome.message == message
    assert "connection was lost" in outcome.notes[0]
    assert [("already completed" in note) for note in outcome.notes[1:]] == [True] * arrives
    await asyncio.gather(*moving)


async def test_reassignment_cancellation_skips_partitions_that_are_not_being_reassigned(
    operator: ChangeExecutor, cluster: SimulatedCluster
) -> None:
    both = CancelReassignment({"orders": (0, 1), "others": (0,)})
    with pytest.raises(NothingToDoError, match="none of these partitions is being reassigned"):
        await operator.plan(both)
    with pytest.raises(RequestError, match="Partition orders-7 does not exist"):
        await operator.plan(CancelReassignment({"orders": (7,)}))
    cluster.moving = {OTHERS: ((3,), (1,))}
    plan = await operator.plan(both)
    assert plan.warnings[0] == "Skipping 2 partitions with no reassignment in progress."
    assert (await operator.apply(plan, typed="yes")).message == "Cancelled the reassignment of 1 partition."


async def test_cancelling_reassignments_fails_if_the_controller_refuses_every_partition(
    operator: ChangeExecutor, cluster: SimulatedCluster
) -> None:
    cluster.moving = {OTHERS: ((3,), (1,))}
    cluster.uncancellable = {OTHERS}
    with pytest.raises(RequestError, match="others-0 was not cancelled"):
        await run(operator, CancelReassignment({"others": (0,)}))


@pytest.mark.parametrize(("rates", "count"), [({LEADER_RATE: "777"}, 1), ({}, 0)])
async def test_reassignment_cancellation_plan_mentions_a_throttle_only_if_one_is_set(
    operator: ChangeExecutor, cluster: SimulatedCluster, rates: dict[str, str], count: int
) -> None:
    cluster.moving = {OTHERS: ((3,), (1,))}
    cluster.broker_configs = {"1": rates}
    order, *warnings = (await operator.plan(CancelReassignment({"others": (0,)}))).warnings
    assert "1 partition may get another preferred leader" in order
    assert [warning.startswith("Broker 1 is throttled.") for warning in warnings] == [True] * count


@pytest.mark.slow
async def test_reassignment_is_incomplete_if_it_ends_with_the_replicas_unchanged(
    operator: ChangeExecutor, cluster: SimulatedCluster
) -> None:
    plan = await operator.plan(Reassign({ORDERS: (2, 3)}))
    cluster.takes_effect = False
    outcome = await operator.apply(plan, typed="yes")
    assert outcome.state is OutcomeState.INCOMPLETE
    assert outcome.message == "Reassigned 0 partitions."
    assert outcome.notes == (
        "orders-0 has replicas 1, 2 and is no longer being reassigned. The reassignment was cancelled or "
        "never started.",
    )


@pytest.mark.slow
async def test_topic_deleted_during_a_reassignment_is_not_counted_as_reassigned(
    operator: ChangeExecutor, cluster: SimulatedCluster
) -> None:
    (task,) = await start_reassignments(operator, cluster, Reassign({ORDERS: (2, 3)}))
    del cluster.topics["orders"], cluster.moving[ORDERS]
    outcome = await task
    assert outcome.message == "Reassigned 0 partitions."
    assert outcome.notes == ("orders-0 no longer exists, or you are not authorized to describe it.",)


@pytest.mark.slow
async def test_reassignment_outcome_is_unknown_if_assignments_are_unreadable(
    operator: ChangeExecutor, cluster: SimulatedCluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    (task,) = await start_reassignments(operator, cluster, Reassign({ORDERS: (2, 3)}, throttle=RATE))

    async def silent(_names: object) -> Any:
        raise NoResponseError("broker 1: no answer")

    monkeypatch.setattr(cluster.admin, "describe_topics", silent)
    cluster.finish_reassignment(*ORDERS)
    with pytest.raises(UnknownOutcomeError, match="the current replica assignments cannot be read"):
        await task
    assert throttled(cluster) == set()


@pytest.mark.slow
async def test_message_after_an_interrupted_reassignment_mentions_the_throttle_and_rollback_file(
    operator: ChangeExecutor, cluster: SimulatedCluster
) -> None:
    reports: list[ChangeProgress] = []
    plan = await operator.plan(Reassign({ORDERS: (2, 3)}, throttle=RATE))
    task = asyncio.create_task(operator.apply(plan, typed=plan.confirmation.expected, report=reports.append))
    while not reports or reports[-1].stage is not ChangeStage.WAITING:  # noqa: ASYNC110 - a value of the double
        await asyncio.sleep(0.001)
    task.cancel()
    with pytest.raises(asyncio.CancelledError):
        await task
    assert throttled(cluster)
    (rollback,) = (operator.state_directory / "rollbacks").iterdir()
    assert f"will continue to apply it. The rollback file {rollback} " in reports[-1].message
    assert "The throttle stays in place until" in reports[-1].message


@pytest.mark.slow
async def test_reassignment_plan_warns_that_the_new_throttle_also_applies_to_running_reassignments(
    operator: ChangeExecutor, cluster: SimulatedCluster
) -> None:
    first = await operator.plan(Reassign({ORDERS: (2, 3)}, throttle=RATE, waits=False))
    await operator.apply(first, typed=first.confirmation.expected)
    second = Reassign({("orders", 1): (3, 2)}, throttle=RATE * 10)
    assert "share the new rate" in " ".join((await operator.plan(second)).warnings)
    cluster.finish_reassignment(*ORDERS)
    assert "share the new rate" not in " ".join((await operator.plan(second)).warnings)


@pytest.mark.slow
async def test_previous_throttle_rate_is_reported_if_ktui_does_not_wait_for_the_reassignment_to_end(
    operator: ChangeExecutor, cluster: SimulatedCluster
) -> None:
    cluster.broker_configs = {"2": {LEADER_RATE: "777"}}
    plan = await operator.plan(Reassign({ORDERS: (2, 3)}, throttle=RATE, waits=False))
    outcome = await operator.apply(plan, typed=plan.confirmation.expected)
    assert isinstance(plan.change, Reassign)
    for text in (
        outcome.notes[0],
        ReassignOperation().interruption_message(plan.change, ChangeStage.WAITING),
    ):
        assert "broker 2 was 777 B/s as leader" in text


@pytest.mark.parametrize(
    "misplaced", [{}, {OTHERS: (1, 2)}, {OTHERS: (2, 1)}, {OTHERS: (1, 3)}, {OTHERS: None}]
)
async def test_only_misplaced_partitions_are_tidied_up(misplaced, tmp_path, monkeypatch) -> None:
    monkeypatch.setattr(reassign, "save_rollback_file", save := Mock(side_effect=OSError))
    monkeypatch.setattr(reassign, "restore_order", AsyncMock(side_effect=NoResponseError("timed out")))
    original = dict.fromkeys((ORDERS, OTHERS), (1, 2))
    change = Reassign(dict.fromkeys(original, (2, 3)), original=original, rollback_path=tmp_path)
    notes = await reassign._tidy_up(Mock(), change, misplaced)
    assert [call.args[1] for call in save.call_args_list] == [{ORDERS: (1, 2)}] * len(misplaced)
    assert bool(notes) is (misplaced == {OTHERS: (2, 1)})


@pytest.mark.parametrize(("count", "rest"), [(399, []), (400, []), (913, ["and 513 more"])])
def test_plan_counts_the_moves_that_it_does_not_list(count, rest) -> None:
    moves = {("orders", index): (1,) for index in range(count)}
    lines = list(reassign._plan_lines(Reassign(moves), moves))
    assert lines == [f"orders-{index}   1 → 1" for index in range(min(count, 400))] + rest


@pytest.mark.parametrize(("rate", "hours"), [(1, "277,778"), (99_999, "3"), (100_000, None), (100_001, None)])
def test_very_low_throttle_is_explained_in_hours(rate, hours) -> None:
    change = Reassign({}, throttle=rate, waits=False)
    warnings = reassign._throttle_warnings(change, ExistingRates({}, ()), frozenset())
    assert [f"takes {hours} hours" in text for text in warnings] == ([True] if hours else [])


@pytest.mark.parametrize(
    ("rate", "outlook"), [(None, "cannot be restored"), ("5000", "restored afterwards.")]
)
def test_only_a_known_throttle_can_be_restored(rate, outlook) -> None:
    existing = ExistingRates({1: {LEADER_RATE: rate}}, ())
    text = " ".join(reassign._throttle_warnings(Reassign({}, throttle=10**6), existing, frozenset()))
    assert outlook in text
    assert ("will be restored" in text) is (rate is not None)


@pytest.mark.parametrize("running", [ORDERS, OTHERS])
def test_batched_plan_warns_only_about_its_own_moving_partitions(running) -> None:
    change = Reassign({ORDERS: (1, 2)}, moves_per_broker=1)
    warnings = reassign._plan_warnings(change, change.moves, {running: Mock()})
    assert any("skips" in text for text in warnings) is (running == ORDERS)


@pytest.mark.parametrize("is_down", [False, True])
def test_hidden_replicas_fail_only_the_drain_of_a_live_broker(is_down) -> None:
    assert isinstance(reassign._nothing_to_reassign_error(Mock(is_down=is_down)), NothingToDoError) is is_down


OPERATION = ReassignOperation()
MOVE = Reassign({ORDERS: (2, 3)})
PLACEMENT = PlacementPlan(
    (Move(ORDERS, (1, 2), (2, 3), 1, {3: "/data"}),),
    (BrokerUsage(1, None, 1, 1, 1, 9, 0),),
    notes=("Racks are uneven.",),
    concentration=Mock(),
)


def many_moves(count: int, **options) -> Reassign:
    return Reassign({("orders", index): (1,) for index in range(count)}, **options)


@pytest.mark.parametrize("limit", [None, 0.5])
@pytest.mark.parametrize(("how", "topics"), [("factor", (("orders", None),)), ("from_broker", ())])
def test_form_remembers_whether_the_user_set_the_disk_limit(how, topics, limit) -> None:
    wanted = OPERATION.build_change(
        {"topics": topics, "how": (how, 2), "limit": limit, "throttle": None}
    ).wanted
    assert (wanted.limit, wanted.has_limit) == ((0.5, True) if limit else (DEFAULT_LIMIT, False))
    OPERATION.check(Reassign({}, wanted=wanted))


def test_replication_factor_is_never_changed_for_all_topics() -> None:
    with pytest.raises(ConfigError, match="at least one topic"):
        OPERATION.build_change({"topics": (), "how": ("factor", 2), "throttle": None})


@pytest.mark.parametrize(
    ("change", "reason"),
    [
        (many_moves(0), "Nothing to reassign"),
        (many_moves(0, drained=0), None),
        (many_moves(1_000), None),
        (many_moves(1_001), "At most"),
        (many_moves(1_001, moves_per_broker=1), None),
        (replace(MOVE, moves_per_broker=1, waits=False), "--no-wait"),
        (replace(MOVE, throttle=1), None),
        (replace(MOVE, throttle=0), "at least 1 byte"),
        (Reassign({ORDERS: ()}), "at least one broker"),
        (Reassign({ORDERS: (1, 1)}), "duplicates"),
    ],
)
def test_invalid_reassignment_is_rejected(change, reason) -> None:
    with pytest.raises(ConfigError, match=reason) if reason else nullcontext():
        OPERATION.check(change)


@pytest.mark.parametrize(("count", "listed"), [(1, 1), (1_000, 1_000), (1_001, 0)])
def test_command_lists_the_moves_unless_they_need_a_file(count, listed) -> None:
    assert OPERATION.command_args(many_moves(count)).count("--move") == listed


@pytest.mark.parametrize(("has_limit", "options"), [(False, ()), (True, ("--limit", "50"))])
def test_command_repeats_only_the_options_of_the_user(has_limit, options) -> None:
    assert OPERATION.command_args(replace(MOVE, limit=0.5, has_limit=has_limit))[3:-1] == (
        "orders:0=2:3",
        *options,
    )


@pytest.mark.parametrize("throttle", [None, RATE])
async def test_throttle_is_shown_and_needs_more_permissions(operator, throttle) -> None:
    plan = await operator.plan(replace(MOVE, throttle=throttle))
    assert ("--throttle" in plan.kafka_command, "throttled" in plan.request) == (bool(throttle),) * 2
    assert len(OPERATION.required_permissions(plan.change)) == (3 if throttle else 1)


async def test_plan_shows_the_forecast_of_the_planner(operator) -> None:
    plan = await operator.plan(replace(MOVE, placement=PLACEMENT))
    assert (plan.disks, plan.concentration) == (PLACEMENT.brokers, PLACEMENT.concentration)
    assert PLACEMENT.notes[0] in plan.warnings


@pytest.mark.parametrize(
    ("options", "limit", "log_dirs"),
    [({}, 1, {}), ({"has_limit": True}, 0.5, {}), ({"placement": PLACEMENT}, 0.5, {3: "/data"})],
)
async def test_batched_run_keeps_the_disk_limit_and_directories(
    operator, monkeypatch, options, limit, log_dirs
) -> None:
    monkeypatch.setattr(reassign.MoveJournal, "create", create := Mock())
    await operator.plan(replace(MOVE, moves_per_broker=1, limit=0.5, **options))
    _, _, (move,), settings = create.call_args.args
    assert (settings.limit, move.log_dirs) == (limit, log_dirs)


@pytest.mark.parametrize(
    ("options", "expected"), [({"drained": 1}, (True, 1)), ({"from_broker": 1}, (False, 1))]
)
async def test_batched_run_records_the_drained_broker(operator, options, expected) -> None:
    plan = await operator.plan(replace(MOVE, moves_per_broker=1, **options))
    journal = plan.change.journal
    assert (journal.is_full_drain, journal.drained_broker) == expected
    assert OPERATION.parameters(plan, plan.change)["run"] == journal.run_id


@pytest.mark.parametrize(
    ("options", "checks"),
    [({}, 1), ({"has_limit": True}, 1), ({"has_limit": True, "placement": PLACEMENT}, 0)],
)
async def test_disk_limit_is_checked_unless_the_planner_applied_it(
    operator, monkeypatch, options, checks
) -> None:
    monkeypatch.setattr(reassign, "require_room", require_room := Mock())
    await operator.plan(replace(MOVE, **options))
    assert require_room.call_count == checks


async def test_refused_log_directory_stops_the_reassignment(operator, cluster, monkeypatch) -> None:
    monkeypatch.setattr(reassign, "name_log_dirs", AsyncMock(return_value={ORDERS: "/data is offline"}))
    with pytest.raises(RequestError, match="orders-0, /data is offline"):
        await run(operator, replace(MOVE, placement=PLACEMENT, waits=False))
    assert (cluster.moving, list(operator.state_directory.glob("rollbacks/*"))) == ({}, [])


async def test_unwritable_rollback_file_does_not_block_the_reassignment(operator, monkeypatch) -> None:
    monkeypatch.setattr(reassign, "save_rollback_file", Mock(side_effect=OSError(28, "Disk full")))
    outcome = await run(operator, replace(MOVE, waits=False))
    assert (outcome.state, outcome.rollback_path) == (OutcomeState.STARTED, None)
    assert "Disk full" in outcome.notes[0]


async def test_partly_rejected_reassignment_is_incomplete(operator, cluster) -> None:
    cluster.moving = {OTHERS: ((3,), (1,))}
    cluster.uncancellable = {OTHERS}
    outcome = await run(
        operator, Reassign(dict.fromkeys((ORDERS, ("orders", 1), OTHERS), (3, 2)), waits=False)
    )
    assert outcome.state is OutcomeState.INCOMPLETE
    assert (" 2 partitions" in outcome.message, "others-0" in outcome.notes[0]) == (True, True)


@pytest.mark.slow
async def test_rejection_of_many_moves_reports_a_throttle_that_remains(
    operator, cluster, monkeypatch
) -> None:
    cluster.put("orders", ((2,),) * 300)
    cluster.reject(ApiKey.ALTER_PARTITION_REASSIGNMENTS, ErrorCode.INVALID_REPLICA_ASSIGNMENT)
    monkeypatch.setattr(
        reassign.ReassignmentThrottle, "remove", AsyncMock(return_value=Mock(notes=("Still throttled.",)))
    )
    with pytest.raises(RequestError, match="Still throttled"):
        await run(operator, many_moves(300, waits=False))


async def test_only_the_partitions_that_arrived_count_as_reassigned(stage, monkeypatch) -> None:
    stage.cluster.put("orders", ((2,),) * 8)
    misplaced = {("orders", index): (2,) for index in range(3)}
    monkeypatch.setattr(reassign, "wait_for_reassignments", AsyncMock(return_value=misplaced))
    monkeypatch.setattr(
        reassign, "require_empty", check := AsyncMock(side_effect=lambda _, evidence, *__: evidence)
    )
    assert " 5 partitions" in (await stage.do(many_moves(8, drained=2))).message
    assert check.call_args.args[2:] == (2, {("orders", index) for index in range(3, 8)})


@pytest.mark.parametrize("current", [(1,), (1, 2, 3), (2, 1)])
async def test_any_change_of_replicas_outdates_the_plan(cluster, current) -> None:
    cluster.put("orders", (current,))
    with pytest.raises(RequestError, match="have changed"):
        await reassign.check_replicas_unchanged(cluster.admin, {ORDERS: (1, 2)})


@pytest.mark.parametrize(
    ("moves", "reason"),
    [({("orders", 7): (1,)}, "orders-7 does not exist"), ({ORDERS: (1, 9)}, "9 is not up")],
)
async def test_missing_partition_or_broker_is_named(operator, moves, reason) -> None:
    with pytest.raises(RequestError, match=reason):
        await operator.plan(Reassign(moves))


async def test_plan_counts_only_the_partitions_on_a_down_broker(operator, cluster) -> None:
    cluster.brokers.remove(1)
    plan = await operator.plan(Reassign({ORDERS: (2, 1), OTHERS: (2, 1), ("orders", 1): (2,)}))
    assert "Broker 1 is down: replicas of 2 partitions" in " ".join(plan.warnings)


async def test_plan_ignores_the_throttles_of_other_brokers(operator, cluster) -> None:
    cluster.broker_configs = {broker: {LEADER_RATE: "777"} for broker in "23"}
    (warning,) = (
        text for text in (await operator.plan(Reassign({ORDERS: (2, 1)}))).warnings if "777" in text
    )
    assert warning.startswith("Broker 2 is throttled")


async def test_rollback_omits_the_replicas_that_are_still_being_added(operator, cluster) -> None:
    cluster.put("orders", ((1, 2, 3),))
    cluster.moving = {ORDERS: ((3,), ())}
    change = (await operator.plan(MOVE)).change
    assert (change.original, reassign._kept_replicas(change)) == ({ORDERS: (1, 2)}, {})
    assert reassign._kept_replicas(replace(change, moves={ORDERS: (2, 4)})) == {ORDERS: {1, 2, 4}}


@pytest.mark.parametrize(
    ("new", "options", "running", "expected"),
    [
        ((2, 1), {}, {}, []),
        ((2, 3, 4), {}, {}, ["2 replicas will be copied"]),
        ((2, 3), {"throttle": RATE}, {}, []),
        ((1,), {}, {}, ["1 partition will end up with fewer"]),
        ((2, 1), {}, UNKNOWN, ["rollback file"]),
        ((2, 1), {"moves_per_broker": 2}, UNKNOWN, ["at most 2 moves", "rollback file"]),
    ],
)
def test_plan_has_only_the_warnings_that_apply(new, options, running, expected) -> None:
    change = Reassign({ORDERS: new}, **options)
    current = {ORDERS: (1, 2)}
    warnings = (
        *reassign._full_speed_warnings(change, current),
        *reassign._plan_warnings(change, current, running),
    )
    assert all(part in text for part, text in zip(expected, warnings, strict=True))


def test_plan_names_only_its_own_offline_partitions() -> None:
    rows = [partition(index, [1, 2, 3], isr) for index, isr in enumerate(([], [1], [1, 2], [1, 2, 3], []))]
    (warning,) = reassign._offline_warnings(
        reassign._offline_partitions(many_moves(4), kraft([topic("orders", rows)]).topics)
    )
    assert ": orders-0." in warning


@pytest.mark.parametrize("point", [ChangeStage.CHECKING, ChangeStage.SENT])
def test_interruption_mentions_only_what_was_left_behind(point, tmp_path) -> None:
    text = OPERATION.interruption_message(
        replace(MOVE, throttle=RATE, rollback_path=tmp_path / "unsaved"), point
    )
    assert ("throttle" in text, "rollback" in text) == (point is ChangeStage.SENT, False)


@pytest.mark.slow
@pytest.mark.parametrize(("options", "warns"), [({}, True), ({"moves_per_broker": 1}, False)])
async def test_only_an_unbatched_reassignment_shares_its_rate(operator, options, warns) -> None:
    await run(operator, replace(MOVE, throttle=RATE, waits=False))
    plan = await operator.plan(Reassign({OTHERS: (2, 3)}, throttle=RATE, **options))
    assert ("share the new rate" in " ".join(plan.warnings)) is warns


@pytest.mark.parametrize("waits", [False, True])
@pytest.mark.parametrize(
    ("moving", "is_draining"), [((), False), ((0,), False), ((0, 1), True), ((0, 1, 2), True)]
)
async def test_drain_without_moves_fails_unless_it_is_already_under_way(
    monkeypatch, waits, moving, is_draining
) -> None:
    monkeypatch.setattr(reassign, "check_hidden_replicas", AsyncMock(return_value=None))
    monkeypatch.setattr(reassign, "replicas_on", lambda *_: many_moves(2).moves)
    monkeypatch.setattr(reassign, "describe_remaining", lambda *_: "")
    orders = Mock(moving=moving)
    orders.name = "orders"
    with pytest.raises(RequestError, match="Racks are uneven") as caught:
        await reassign._check_drain(
            Mock(snapshot=Mock(topics=[orders])), Reassign({}, waits=waits, drained=1, placement=PLACEMENT)
        )
    assert ("already being moved" in str(caught.value)) is is_draining
    assert isinstance(caught.value, NothingToDoError) is (is_draining and not waits)


@pytest.mark.parametrize("left", [set(), {ORDERS}])
@pytest.mark.parametrize(
    ("replicas", "is_reordered"), [([1, 2], True), ([2, 1], False), ([1], False), ([1, 2, 3], False)]
)
async def test_replica_order_is_reported_only_if_it_stays_wrong(
    tmp_path, monkeypatch, left, replicas, is_reordered
) -> None:
    monkeypatch.setattr(reassign, "restore_order", AsyncMock(return_value=left))
    change = replace(MOVE, original={ORDERS: (2, 1)}, rollback_path=tmp_path / "file")
    assert bool(await reassign._tidy_up(Mock(), change, {ORDERS: tuple(replicas)})) is (
        is_reordered and bool(left)
    )


async def test_partitions_that_already_have_their_replicas_are_left_out(operator, cluster) -> None:
    plan = await operator.plan(Reassign({ORDERS: (2, 3), ("orders", 1): (2, 3)}))
    assert plan.change.moves == {ORDERS: (2, 3)}
    with pytest.raises(NothingToDoError):
        await operator.plan(Reassign({("orders", 1): (2, 3)}))


@pytest.mark.slow
@pytest.mark.parametrize(("target", "warns"), [((2, 3), False), ((3,), True)])
async def test_replicas_that_are_still_being_added_do_not_count_as_lost(
    operator: ChangeExecutor, target: tuple[int, ...], warns: bool
) -> None:
    await run(operator, Reassign({ORDERS: (2, 3)}, throttle=RATE, waits=False))
    plan = await operator.plan(Reassign({ORDERS: target}, throttle=RATE * 2))
    assert ("1 partition will end up with fewer replicas." in plan.warnings) is warns
