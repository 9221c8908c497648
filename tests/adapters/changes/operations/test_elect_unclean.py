"""The forecast, the plan and the final check of an unclean leader election."""

import re
from collections.abc import Callable
from contextlib import nullcontext
from dataclasses import replace
from unittest.mock import AsyncMock

import pytest

from ktui.adapters.changes.elections import plan_text
from ktui.adapters.changes.elections.forecast import Candidate, ElectionForecast, OfflinePartition
from ktui.adapters.changes.elections.stale_leaders import require_live_leaders
from ktui.adapters.changes.executor import ChangeExecutor, ChangePaths
from ktui.adapters.changes.operations.elect_unclean import ElectUnclean, forecast_documents, offline_topics
from ktui.adapters.changes.plan import ChangeStage
from ktui.adapters.changes.registry import operation_for
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.cluster.partitions import NOT_LOADED
from ktui.adapters.common.errors import (
    ConfigError,
    GuardError,
    NoResponseError,
    NothingToDoError,
    RequestError,
)
from ktui.adapters.rates.last_offsets import LastEndOffsets
from tests.adapters.changes.audit_lines import phases
from tests.adapters.changes.operations.group_stage import Stage
from tests.adapters.changes.scenarios import DOWN, with_offline_orders
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.support.clusters.simulated.state import FIRST_ID, SECOND_ID
from tests.tui.builders import kraft, partition, topic

Executors = Callable[..., ChangeExecutor]
SEEN = ElectUnclean("orders", observed=LastEndOffsets(FIRST_ID, {0: (40, 0)}))
THREE = OfflinePartition(0, 5, (Candidate(3, 10), Candidate(1, 15), Candidate(2, 30)), in_sync=(DOWN,))


@pytest.mark.parametrize(
    ("in_sync", "last_leader", "winner"),
    [((DOWN,), None, 3), ((1, 2), None, 1), ((), 2, 2), ((DOWN,), 2, 3), ((), DOWN, 3)],
)
def test_unclean_election_plan_predicts_the_replica_that_the_controller_would_elect(
    in_sync: tuple[int, ...], last_leader: int | None, winner: int
) -> None:
    candidate = replace(THREE, in_sync=in_sync, last_leader=last_leader).winner
    assert candidate is not None
    assert candidate.broker == winner


@pytest.mark.parametrize(
    ("end", "observed", "commits", "lost"),
    [
        (10, 40, {}, 30),
        (10, 40, {"bogus": 9_000}, 30),
        (10, 10, {"ahead": 25}, None),
        (10, 10, {}, None),
        (10, None, {"ahead": 25, "behind": 5}, 15),
        (10, 4, {"ahead": 25}, 15),
        (0, 0, {"new": 0}, None),
        (10, None, {"caught-up": 10}, None),
        (10, 4, {}, None),
        (10, None, {}, None),
        (None, 40, {"ahead": 25}, None),
    ],
)
def test_data_loss_is_estimated_from_the_last_known_end_offset_or_from_committed_offsets(
    end: int | None, observed: int | None, commits: dict[str, int], lost: int | None
) -> None:
    forecast = ElectionForecast(THREE, Candidate(3, end), observed, commits)
    assert forecast.records_lost == lost
    assert plan_text.describe_loss(forecast).startswith("unknown") == (lost is None)


@pytest.mark.parametrize(
    ("end", "observed", "commits", "lost"),
    [(40, 40, {}, 0), (40, None, {}, 0), (0, 40, {}, 40), (0, None, {"ahead": 25}, 25), (None, 40, {}, None)],
)
def test_unclean_election_plan_predicts_data_loss_if_an_in_sync_replica_has_lost_its_log(
    end: int | None, observed: int | None, commits: dict[str, int], lost: int | None
) -> None:
    forecast = ElectionForecast(THREE, Candidate(DOWN, end), observed, commits)
    assert forecast.records_lost == lost
    assert (plan_text.total_loss([forecast]) == "No committed records are lost.") == (lost == 0)


def test_unclean_election_plan_shows_the_total_data_loss_across_partitions_first() -> None:
    forecasts = [
        ElectionForecast(replace(THREE, index=i), THREE.winner, seen) for i, seen in enumerate((40, None))
    ]
    assert next(plan_text.plan_facts("orders", forecasts)) == (
        "2 offline partitions. The loss is at least 30 offsets, plus an unknown number in partition 1."
    )


def test_unclean_election_plan_says_when_its_loss_estimate_relies_on_a_committed_offset() -> None:
    forecast = ElectionForecast(THREE, THREE.winner, None, {"ahead": 25})
    assert (
        plan_text.describe_loss(forecast) == "at least 15 offsets, if the commit of group ahead (25) is valid"
    )
    assert plan_text.total_loss([forecast]).startswith("If the committed offsets are valid, the loss is")


async def test_unclean_election_is_refused_if_an_in_sync_broker_is_still_listed_as_running(
    cluster: SimulatedCluster, operator_of: Executors
) -> None:
    with_offline_orders(cluster)
    cluster.brokers.add(DOWN)
    with pytest.raises(RequestError, match=f"broker {DOWN} is in sync and listed as running"):
        await operator_of().plan(SEEN)


def test_unclean_election_plan_warns_if_another_replica_has_a_longer_log_than_the_new_leader() -> None:
    partition = replace(THREE, candidates=tuple(replace(one, last_epoch=4) for one in THREE.candidates))
    forecast = ElectionForecast(partition, partition.winner, None, {"ahead": 25, "caught-up": 10})
    text = " ".join(plan_text.plan_warnings("orders", [forecast], knows_all_groups=True))
    assert "broker 2 has 20 more offsets than broker 3" in text
    assert "first stop brokers 3 and 1, if `ktui broker safe-to-stop` allows it." in text
    assert "past the new end (10): ahead at 25." in text


@pytest.mark.parametrize(
    ("first", "second", "advises_a_stop", "mentions_divergence"),
    [
        ((150, 1), (200, 0), False, True),
        ((150, None), (200, None), False, True),
        ((150, None), (200, 3), False, True),
        ((200, 0), (150, 1), True, True),
        ((150, 0), (150, 1), True, True),
        ((150, 1), (200, 1), True, False),
        ((150, 1), (150, 1), False, False),
    ],
)
def test_unclean_election_plan_recommends_a_replica_with_a_newer_epoch_over_a_longer_one(
    first: tuple[int, int | None],
    second: tuple[int, int | None],
    advises_a_stop: bool,
    mentions_divergence: bool,
) -> None:
    logs = (
        Candidate(broker, end, last_epoch=epoch) for broker, (end, epoch) in enumerate((first, second), 1)
    )
    partition = replace(THREE, candidates=tuple(logs))
    forecast = ElectionForecast(partition, partition.winner)
    text = " ".join(plan_text.plan_warnings("orders", [forecast], knows_all_groups=True))
    assert ("first stop" in text, "diverged" in text) == (advises_a_stop, mentions_divergence)


@pytest.mark.parametrize(
    ("in_sync", "is_elr", "needs_both"),
    [((1, 2), True, True), ((2,), True, True), ((1,), True, False), ((1, 2), False, False)],
)
def test_recovery_advice_says_which_brokers_must_return_for_a_clean_election(
    in_sync: tuple[int, ...], is_elr: bool, needs_both: bool
) -> None:
    advice = plan_text.recovery_advice([replace(THREE, in_sync=in_sync, last_leader=1, is_elr=is_elr)])
    assert ("brokers 1 and 2 must return" in advice) == needs_both
    assert "unflushed" in advice


@pytest.mark.slow
async def test_unclean_election_outcome_reports_the_data_loss(
    cluster: SimulatedCluster, operator_of: Executors
) -> None:
    cluster.disable(ApiKey.LIST_GROUPS)
    with_offline_orders(cluster)
    plan = await operator_of().plan(SEEN)
    assert plan.facts[0] == "orders-0   leader none → 2"
    assert f"Bringing back broker {DOWN} with its data restores partition 0 without loss." in plan.warnings[0]
    assert "Some consumer groups could not be checked" in plan.warnings[-1]
    outcome = await operator_of().apply(plan, typed="orders")
    assert outcome.message == "Broker 2 now leads orders-0. The loss is at least 30 offsets."
    assert {int(read.replica_id) for api, read in cluster.requests if api is ApiKey.LIST_OFFSETS} == {-2}
    assert [read.election_type for _, read in cluster.changes] == [1]


@pytest.mark.slow
@pytest.mark.parametrize(
    "observed", [LastEndOffsets(SECOND_ID, {0: (40, 0)}), LastEndOffsets(FIRST_ID, {0: (40, -3)})]
)
async def test_data_loss_is_unknown_if_the_last_known_end_offset_is_outdated(
    cluster: SimulatedCluster, operator_of: Executors, observed: LastEndOffsets
) -> None:
    with_offline_orders(cluster)
    plan = await operator_of().plan(ElectUnclean("orders", observed=observed))
    assert "loss: unknown" in plan.facts[2]


@pytest.mark.slow
async def test_unclean_election_loss_is_unknown_if_the_new_leaders_end_offset_cannot_be_read(
    cluster: SimulatedCluster, operator_of: Executors
) -> None:
    with_offline_orders(cluster)
    cluster.dead = {2}
    plan = await operator_of().plan(SEEN)
    assert isinstance(plan.change, ElectUnclean)
    (document,) = forecast_documents(plan.change)
    assert (document["leader"], document["records_lost"]) == (2, None)
    assert document["candidates"] == [{"broker": 2, "end_offset": None}, {"broker": 1, "end_offset": 10}]
    assert any("cannot read the end offset on broker 2" in warning for warning in plan.warnings)


async def test_replica_in_a_failed_log_directory_is_not_an_unclean_election_candidate(
    cluster: SimulatedCluster, operator_of: Executors
) -> None:
    with_offline_orders(cluster)
    del cluster.topics["orders"][1:]
    cluster.edit("orders", offline=(DOWN, 2))
    assert (await operator_of().plan(SEEN)).facts[0] == "orders-0   leader none → 1"


@pytest.mark.parametrize(
    "event",
    [
        lambda cluster: cluster.brokers.remove(2),
        lambda cluster: cluster.brokers.add(DOWN),
        lambda cluster: cluster.dead.add(2),
        lambda cluster: cluster.put("orders", ((DOWN, 2, 1), (2, 3))),
        lambda cluster: cluster.fill(end=0),
    ],
    ids=["winner-stops", "in-sync-broker-returns", "winner-is-unreadable", "has-a-leader", "log-is-wiped"],
)
async def test_unclean_election_is_refused_if_the_state_of_the_replicas_changed_after_planning(
    cluster: SimulatedCluster,
    operator_of: Executors,
    paths: ChangePaths,
    event: Callable[[SimulatedCluster], object],
) -> None:
    with_offline_orders(cluster)
    plan = await operator_of().plan(SEEN)
    event(cluster)
    with pytest.raises(GuardError, match="since the plan was made"):
        await operator_of().apply(plan, typed="orders")
    assert cluster.changes == []
    assert phases(paths)[-1][0] == "refused"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("end", "loss"), [(40, "No committed records are lost."), (0, "The loss is at least 40 offsets.")]
)
async def test_unclean_election_reports_the_actual_leader_if_the_down_broker_returns_and_is_elected(
    cluster: SimulatedCluster, operator_of: Executors, end: int, loss: str
) -> None:
    with_offline_orders(cluster)
    plan = await operator_of().plan(SEEN)

    def come_back() -> None:
        cluster.brokers.add(DOWN)
        cluster.fill(end=end)

    cluster.on_change = come_back
    outcome = await operator_of().apply(plan, typed="orders")
    assert outcome.message == f"Broker {DOWN} now leads orders-0. {loss}"
    assert "not 2 as planned" in outcome.notes[0]


async def test_unclean_election_error_says_that_a_controller_is_needed_if_a_dead_broker_is_leader(
    cluster: SimulatedCluster, operator_of: Executors
) -> None:
    with_offline_orders(cluster)
    cluster.dead = {2}
    with pytest.raises(RequestError, match="needs an active controller"):
        await operator_of().plan(ElectUnclean("orders", (1,)))


async def test_unclean_election_reports_nothing_to_do_if_the_current_leader_is_merely_unresponsive() -> None:
    client = AsyncMock()
    client.on_broker.side_effect = NoResponseError("no response")
    with pytest.raises(NothingToDoError, match="broker 2 is not responding"):
        await require_live_leaders(client, "orders", {2})


async def test_unclean_election_requires_an_offline_partition_with_a_live_replica(
    cluster: SimulatedCluster, operator_of: Executors
) -> None:
    with_offline_orders(cluster)
    with pytest.raises(NothingToDoError):
        await operator_of().plan(ElectUnclean("orders", (1,)))
    with pytest.raises(RequestError, match="no partition 7"):
        await operator_of().plan(ElectUnclean("orders", (0, 7)))
    cluster.brokers = {3}
    with pytest.raises(RequestError, match=f"no replica is live. Bringing back broker {DOWN}"):
        await operator_of().plan(SEEN)


def take_offline(stage: Stage, count: int) -> None:
    """Leave only broker 0 with a stale replica of each partition."""
    stage.cluster.brokers.add(0)
    stage.set_partitions(*(partition(index, (DOWN, 0), (DOWN,), leader=-1) for index in range(count)))


@pytest.mark.slow
@pytest.mark.parametrize(("selected", "elected"), [((1,), [1]), ((0, 2), [0, 2]), ((), list(range(12)))])
async def test_election_covers_exactly_the_selected_partitions(stage: Stage, selected, elected) -> None:
    take_offline(stage, 12)
    plan = await stage.plan(ElectUnclean("orders", selected))
    assert plan.kafka_command.endswith("--partition 1" if len(elected) == 1 else "FILE")
    reports = []
    outcome = await stage.operator.apply(plan, typed="orders", report=reports.append)
    assert (outcome.is_done, reports[-1].stage) == (True, ChangeStage.WAITING)
    assert [row.index for row in stage.cluster.describe("orders").partitions if row.leader == 0] == elected
    assert [note.partition(".")[0] for note in outcome.notes] == [
        f"orders-{index} continues on broker 0 from offset 10" for index in elected[:10]
    ]
    assert (
        ("Loss:" in outcome.notes[0]) == (f"for {len(elected)} of" in outcome.message) == (len(elected) > 1)
    )


@pytest.mark.slow
async def test_partial_election_names_the_rejected_and_the_waiting_partitions(stage: Stage) -> None:
    def respond(_):
        stage.cluster.put("orders", ((0,),) * 3, leaderless=(1, 2))
        rows = [{"partition_id": index, "error_code": code} for index, code in enumerate((0, 0, 83))]
        return {"replica_election_results": [{"topic": "orders", "partition_result": rows}]}

    take_offline(stage, 3)
    stage.cluster.intercept(ApiKey.ELECT_LEADERS, respond)
    outcome = await stage.do(ElectUnclean("orders"))
    assert (outcome.is_done, "1 of 3 partitions" in outcome.message) == (False, True)
    assert outcome.notes[0].startswith("orders-2: ")
    assert outcome.notes[1].endswith("yet for partition 1.")


@pytest.mark.slow
async def test_writes_after_the_election_do_not_reduce_the_reported_loss(stage: Stage) -> None:
    cluster = with_offline_orders(stage.cluster)
    stage.cluster.on_change = lambda: cluster.fill(end=35)
    assert "at least 30 offsets" in (await stage.do(SEEN)).message


@pytest.mark.parametrize(
    ("selected", "dead", "reason"),
    [((), set(), "every partition"), ((1,), {0}, "every selected"), ((), {0}, "active controller")],
)
async def test_only_the_leaders_of_selected_partitions_must_be_alive(
    stage: Stage, selected, dead, reason
) -> None:
    stage.cluster.put("orders", ((0,), (1,)))
    stage.cluster.dead = dead
    assert reason in await stage.refused(ElectUnclean("orders", selected))


@pytest.mark.parametrize("count", [2, 3])
async def test_election_is_limited_in_size(stage: Stage, monkeypatch, count) -> None:
    monkeypatch.setattr(f"{ElectUnclean.__module__}.MAX_ELECTION_PARTITIONS", 2)
    take_offline(stage, count)
    with pytest.raises(ConfigError) if count > 2 else nullcontext():
        await stage.plan(ElectUnclean("orders"))


@pytest.mark.parametrize(("broker", "names"), [(None, ["a"]), (1, ["a"]), (2, []), (3, [])])
def test_offline_topics_of_a_broker_have_an_offline_replica_on_it(broker, names) -> None:
    rows = [partition(0, (1,), ()), partition(1, (2,)), partition(2, (3,), leader=NOT_LOADED)]
    assert offline_topics(kraft([topic("a", rows), topic("b")]), broker) == names


@pytest.mark.parametrize(("count", "ending"), [(10, "t09"), (11, "t09, …")])
def test_form_suggests_the_first_offline_topics(count, ending) -> None:
    snapshot = kraft(topic(f"t{number:02}", [partition(0, (1,), ())]) for number in range(count))
    assert operation_for(SEEN).hints(snapshot, {})["topic"].endswith(ending)


@pytest.mark.parametrize(("leader", "reason"), [(0, "a leader"), (-1, "live replicas")])
async def test_outdated_plan_says_what_has_changed(stage: Stage, leader, reason) -> None:
    take_offline(stage, 1)
    plan = await stage.plan(SEEN)
    stage.set_partitions(partition(0, (DOWN, 0, 1), (DOWN,), leader=leader))
    with pytest.raises(GuardError, match=reason):
        await stage.operator.apply(plan, typed="orders")


@pytest.mark.slow
async def test_outcome_has_the_leader_and_end_offset_of_each_partition(stage: Stage) -> None:
    def come_back() -> None:
        stage.cluster.brokers |= {7, 8}
        stage.cluster.fill(end=40)

    stage.cluster.on_change = come_back
    stage.set_partitions(
        *(partition(index, (down, 2, 1, 3), (down,), leader=-1) for index, down in enumerate((7, 8, DOWN)))
    )
    notes = "\n".join((await stage.do(SEEN)).notes)
    assert re.findall(r"on broker (\d).* from offset (\d+)", notes) == [("7", "40"), ("8", "40"), ("2", "10")]


async def test_audit_log_names_no_best_candidate_without_its_epoch(stage) -> None:
    take_offline(stage, 1)
    await stage.do(SEEN)
    assert [(each["leader"], each["best_candidate"]) for each in stage.audited["partitions"]] == [(0, None)]


@pytest.mark.slow
async def test_election_of_many_partitions_is_confirmed_by_one_read(stage) -> None:
    take_offline(stage, 260)
    stage.cluster.admin.topic = read = AsyncMock(wraps=stage.cluster.admin.topic)
    stage.cluster.on_change = read.reset_mock
    assert ((await stage.do(SEEN)).is_done, read.call_count) == (True, 1)
