"""Every live broker is queried twice, and a safe verdict needs all of them."""

import asyncio
from dataclasses import replace
from itertools import permutations
from unittest.mock import AsyncMock, Mock

import pytest

from ktui.adapters.brokers.safe_to_stop import stop_check
from ktui.adapters.brokers.safe_to_stop.majority import MAX_CAUGHT_UP_AGE_S
from ktui.adapters.brokers.safe_to_stop.model import (
    MissingEvidence,
    NodeRole,
    ReasonKind,
    StopAssessment,
    StopVerdict,
    UnsafeReason,
)
from ktui.adapters.brokers.safe_to_stop.preconditions import ProbeResults
from ktui.adapters.brokers.safe_to_stop.stop_check import RECHECK_DELAY_S, StopCheck
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.requests.describe_quorum import QuorumResponse
from ktui.adapters.cluster.events import TopicState
from ktui.adapters.cluster.model import BrokerState, Mode, Quorum
from ktui.adapters.cluster.partitions import partitions
from ktui.adapters.cluster.topics import TopicMap
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import AuthorizationError, NoResponseError, NotSupportedError
from ktui.adapters.polling.shared_addresses import SharedAddress
from tests.adapters.brokers.safe_to_stop.fake_brokers import FakeBrokers
from tests.adapters.brokers.safe_to_stop.stop_check_helpers import HEALTHY_TOPICS, check, snapshot
from tests.adapters.brokers.safe_to_stop.verdict_builders import orders
from tests.adapters.client.requests.metadata.responses import P, T
from tests.support.broker_faults import replica
from tests.support.virtual_time import run_virtual
from tests.tui.builders import broker, kraft, partition, topic

SHORT = (T("orders", (P(0), P(1, isr=(1, 2)))),)


@pytest.fixture(autouse=True)
def _no_recheck_delay(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(stop_check, "RECHECK_DELAY_S", 0)


def blocks(assessment: StopAssessment, node: int = 1) -> list[tuple[ReasonKind, tuple[int, ...]]]:
    verdict = assessment.verdict_for(node)
    assert verdict is not None
    return [(reason.kind, reason.waits_for) for reason in verdict.blocks]


async def test_safe_to_stop_check_requests_metadata_from_every_broker_twice() -> None:
    brokers = FakeBrokers(dict.fromkeys((1, 2, 3), HEALTHY_TOPICS))
    assert (await check(brokers).check()).may_stop
    queried = [node for node, key in brokers.received if key == ApiKey.METADATA]
    assert sorted(filter(None, queried)) == [1, 1, 2, 2, 3, 3]


@pytest.mark.parametrize("doubting", [1, 2, 3])
async def test_safe_to_stop_check_counts_a_replica_as_in_sync_only_if_all_brokers_agree(
    doubting: int,
) -> None:
    brokers = FakeBrokers({**dict.fromkeys((1, 2, 3), HEALTHY_TOPICS), doubting: SHORT})
    found = await check(brokers).check()
    assert blocks(found) == [(ReasonKind.REFUSES_WRITES, (3,))]
    assert blocks(found, 3) == []


async def test_safe_to_stop_check_treats_the_replicas_of_an_unresponsive_broker_as_out_of_sync() -> None:
    found = await check(FakeBrokers(dict.fromkeys((1, 2), HEALTHY_TOPICS))).check()
    assert blocks(found) == [(ReasonKind.REFUSES_WRITES, (3,)), (ReasonKind.UNKNOWN, (3,))]


async def test_safe_to_stop_check_does_not_query_a_missing_broker() -> None:
    known = replace(snapshot(), brokers=(broker(1), broker(2), broker(3, BrokerState.MISSING)))
    brokers = FakeBrokers(dict.fromkeys((1, 2), HEALTHY_TOPICS))
    assert blocks(await check(brokers, known=known).check()) == [(ReasonKind.REFUSES_WRITES, (3,))]
    assert 3 not in {node for node, _ in brokers.received}


async def test_broker_is_safe_to_stop_only_after_two_consecutive_healthy_polls() -> None:
    brokers = FakeBrokers(dict.fromkeys((1, 2, 3), HEALTHY_TOPICS))
    checker = check(brokers, 1)
    assert (await checker.check()).may_stop
    brokers.topics[1] = SHORT
    assert not (await checker.check()).may_stop
    brokers.topics[1] = HEALTHY_TOPICS
    assert not (await checker.check()).may_stop
    assert (await checker.check()).may_stop


async def test_safe_to_stop_check_raises_if_no_broker_responds() -> None:
    with pytest.raises(NoResponseError):
        await check(FakeBrokers({})).check()


async def test_safe_to_stop_check_detects_a_lagging_voter_with_a_fresh_describe_quorum_request() -> None:
    brokers = FakeBrokers(dict.fromkeys((1, 2, 3), HEALTHY_TOPICS), voters={101: 0, 102: 0, 103: 2600})
    found = await check(brokers).check()
    assert blocks(found, 101) == [(ReasonKind.NO_MAJORITY, (103,))]
    assert blocks(found, 103) == []


async def test_safe_to_stop_check_ignores_a_stale_controller_outage_if_the_quorum_leader_responds() -> None:
    known = replace(snapshot(), has_no_controller=True)
    assert (await check(FakeBrokers(dict.fromkeys((1, 2, 3), HEALTHY_TOPICS)), known=known).check()).may_stop


async def test_broker_is_not_safe_to_stop_while_the_quorum_does_not_respond() -> None:
    brokers = FakeBrokers(
        dict.fromkeys((1, 2, 3), HEALTHY_TOPICS), quorum_error=NoResponseError("it has no leader")
    )
    verdict = (await check(brokers).check()).verdict_for(1)
    assert verdict is not None
    assert [reason.unseen for reason in verdict.blocks] == [MissingEvidence.CONTROLLERS]


async def test_safe_to_stop_check_uses_the_cached_quorum_if_describe_quorum_is_denied() -> None:
    refusal = AuthorizationError(31, "CLUSTER_AUTHORIZATION_FAILED", "needs Describe on Cluster")
    brokers = FakeBrokers(dict.fromkeys((1, 2, 3), HEALTHY_TOPICS), quorum_error=refusal)
    assert (await check(brokers).check()).may_stop


async def test_safe_to_stop_check_estimates_when_the_lagging_replica_will_be_in_sync(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    brokers = FakeBrokers(dict.fromkeys((1, 2, 3), SHORT))
    left = iter((900, 600))
    now = iter((100.0, 110.0))

    async def measured(*_: object) -> stop_check.ReplicaGaps:
        return stop_check.ReplicaGaps(next(now), {("orders", 1, 3): next(left)})

    monkeypatch.setattr(stop_check, "measure_replica_gaps", measured)
    verdict = (await check(brokers).check()).verdict_for(1)
    assert verdict is not None
    assert [reason.ready_in_s for reason in verdict.blocks] == [20.0]


async def test_controller_is_not_safe_to_stop_while_the_quorum_does_not_respond() -> None:
    brokers = FakeBrokers(
        dict.fromkeys((1, 2, 3), HEALTHY_TOPICS), quorum_error=NoResponseError("it has no leader")
    )
    assert not (await check(brokers, 102).check()).may_stop


async def test_controller_is_safe_to_stop_only_on_the_second_check_after_the_quorum_recovers() -> None:
    brokers = FakeBrokers(
        dict.fromkeys((1, 2, 3), HEALTHY_TOPICS), quorum_error=NoResponseError("it has no leader")
    )
    checker = check(brokers)
    await checker.check()
    brokers.quorum_error = None
    assert blocks(await checker.check(), 102) == [(ReasonKind.UNKNOWN, ())]
    assert blocks(await checker.check(), 102) == []


async def test_safe_to_stop_verdict_is_unknown_if_describe_quorum_is_denied_and_no_quorum_is_cached() -> None:
    refusal = AuthorizationError(31, "CLUSTER_AUTHORIZATION_FAILED", "needs Describe on Cluster")
    brokers = FakeBrokers(dict.fromkeys((1, 2, 3), HEALTHY_TOPICS), quorum_error=refusal)
    found = await check(brokers, 1, known=replace(snapshot(), quorum=None)).check()
    (block,) = found.blocks
    assert (found.answer, block.is_permanent, block.detail) == ("unknown", True, str(refusal))


async def count_polls(checker: StopCheck, brokers: FakeBrokers) -> int:
    brokers.received.clear()
    await checker.check()
    return brokers.received.count((1, ApiKey.METADATA))


@pytest.mark.slow
async def test_safe_to_stop_check_polls_once_instead_of_twice_after_a_recent_successful_check(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    brokers = FakeBrokers(dict.fromkeys((1, 2, 3), HEALTHY_TOPICS))
    checker = check(brokers)
    assert [await count_polls(checker, brokers) for _ in range(2)] == [2, 1]
    healthy = brokers.topics
    brokers.topics = {}
    with pytest.raises(NoResponseError):
        await checker.check()
    brokers.topics = healthy
    assert await count_polls(checker, brokers) == 2
    monkeypatch.setattr(stop_check, "MAX_CHECK_AGE_S", -1)
    assert await count_polls(checker, brokers) == 2


async def test_refusal_to_stop_a_voter_lists_the_combined_nodes_that_are_not_voters(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    fresh = Quorum(1, 7, 5_000, (replica(1), replica(2)), (replica(3),))
    polled = replace(fresh, observers=(replace(replica(3), is_combined=True),))
    monkeypatch.setattr(stop_check, "describe_quorum", AsyncMock(return_value=QuorumResponse(fresh, {})))
    brokers = FakeBrokers(dict.fromkeys((1, 2, 3), HEALTHY_TOPICS))

    (verdict,) = (await check(brokers, 2, known=replace(snapshot(), quorum=polled)).check()).verdicts

    assert [reason.non_voters for reason in verdict.blocks] == [(3,)]


@pytest.mark.parametrize(
    ("reached", "may_stop"),
    [({2}, [3]), ({2, 3}, [1, 2, 3]), (set(), [1, 2, 3])],
    ids=["duplicate", "gateway", "inconclusive"],
)
async def test_broker_whose_address_leads_to_another_is_not_counted_on(
    reached: set[int], may_stop: list[int], monkeypatch: pytest.MonkeyPatch
) -> None:
    brokers = FakeBrokers(dict.fromkeys((1, 2, 3), HEALTHY_TOPICS))
    shared = SharedAddress(Address("host", 9092), (2, 3), sorted(reached))
    monkeypatch.setattr(stop_check, "find_shared_addresses", AsyncMock(return_value=[shared]))

    found = await check(brokers).check()

    assert [each.id for each in found.verdicts[:3] if each.may_stop] == may_stop
    assert any(block.detail == shared.reason for block in found.blocks) != found.may_stop


@pytest.mark.parametrize(
    ("isr", "leader", "failed_disks", "working", "blocking"),
    [
        pytest.param((1,), 1, {3}, (), (), id="failed"),
        pytest.param((1,), 1, {3}, (1,), (1,), id="one-can-catch-up"),
        pytest.param((1,), 1, {1}, (), (0, 1), id="not-created-yet"),
        pytest.param((3,), -1, {3}, (), (), id="already-offline"),
        pytest.param((3,), 3, {3}, (), (0, 1), id="still-leading"),
    ],
)
async def test_replica_in_a_failed_log_directory_does_not_block_the_restart_that_repairs_it(
    isr: tuple[int, ...],
    leader: int,
    failed_disks: set[int],
    working: tuple[int, ...],
    blocking: tuple[int, ...],
) -> None:
    topics = (T("orders", tuple(P(index, leader, isr=isr) for index in (0, 1))),)
    sizes = {"orders": dict.fromkeys(working, 5)}
    brokers = FakeBrokers(dict.fromkeys((1, 2, 3), topics), {3: sizes}, failed_disks)

    assessment = await check(brokers, 3).check()

    assert assessment.may_stop == (not blocking)
    assert tuple(index for reason in assessment.blocks for _, index in reason.partitions) == blocking


@pytest.mark.parametrize("codes", [(-1,), (56, -1)])
async def test_replica_in_a_directory_that_could_not_be_described_still_blocks(
    codes: tuple[int, ...],
) -> None:
    topics = (T("orders", (P(0, 1, isr=(1,)),)),)
    brokers = FakeBrokers(dict.fromkeys((1, 2, 3), topics), failed_disks={3}, disk_errors=codes)

    assert blocks(await check(brokers, 3).check(), 3) == [(ReasonKind.MAY_BE_THE_CURE, (3,))]


@pytest.mark.parametrize(("age_s", "polls"), [(-0.5, 2), (0, 1), (60, 1), (60.5, 2)])
async def test_earlier_check_counts_for_one_minute(age_s, polls, monkeypatch) -> None:
    monkeypatch.setattr(stop_check, "time", clock := Mock(time=lambda: 10))
    brokers = FakeBrokers(dict.fromkeys((1, 2, 3), HEALTHY_TOPICS))
    checker = check(brokers)
    await checker.check()
    clock.time = lambda: 10 + age_s
    assert await count_polls(checker, brokers) == polls


@pytest.mark.parametrize(
    ("known_id", "is_replaced"), [(b"a", True), (b"z", True), (b"new", False), (None, False)]
)
def test_last_report_identifies_a_recreated_topic(known_id, is_replaced) -> None:
    known = topic("a", id=known_id)
    consensus = stop_check.IsrConsensus()
    consensus.add(
        [TopicState("a", None, False, known.table)] * 2 + [TopicState("a", b"new", True, known.table)]
    )
    agreed = consensus.apply_to(TopicMap.of([known])).get("a")
    assert (agreed.id, agreed.is_internal) == (b"new" if is_replaced else known_id, is_replaced)


@pytest.mark.parametrize("order", [1, -1])
def test_consensus_keeps_partitions_that_only_one_broker_knows(order) -> None:
    short = partition(0, [1, 2], [1])
    added = partition(1, [1, 2])
    consensus = stop_check.IsrConsensus()
    for rows in ([short], [partition(0, [1, 2]), added])[::order]:
        consensus.add([TopicState("a", None, False, topic("a", rows).table)])
    assert consensus.apply_to(TopicMap.of([])).get("a").table == topic("a", [short, added]).table


@pytest.mark.parametrize(
    ("node", "missing"), [(1, MissingEvidence.CONFIRMATION), (101, MissingEvidence.CONTROLLERS)]
)
async def test_node_that_was_checked_only_once_may_not_stop(node, missing) -> None:
    now = await check(FakeBrokers(dict.fromkeys((1, 2, 3), HEALTHY_TOPICS))).check()
    verdict = stop_check.confirm_verdicts(replace(now, verdicts=()), now).verdict_for(node)
    assert [block.unseen for block in verdict.blocks] == [missing]


def healthy_brokers(**fields) -> FakeBrokers:
    return FakeBrokers(dict.fromkeys((1, 2, 3), HEALTHY_TOPICS), **fields)


@pytest.mark.parametrize(("pause_s", "waited_s"), [(0.5, 2), (9, 0)])
def test_two_polls_are_far_enough_apart_to_expose_a_dead_voter(monkeypatch, pause_s, waited_s) -> None:
    async def simulated_durations() -> tuple[float, float]:
        clock = asyncio.get_running_loop().time
        checker = check(healthy_brokers())
        monkeypatch.setattr(stop_check, "time", Mock(time=clock))
        await checker.check()
        first = clock()
        await asyncio.sleep(pause_s)
        await checker.check()
        return first, clock() - first - pause_s

    monkeypatch.setattr(stop_check, "RECHECK_DELAY_S", RECHECK_DELAY_S)
    first, second = run_virtual(simulated_durations(), monkeypatch)
    assert MAX_CAUGHT_UP_AGE_S < first < MAX_CAUGHT_UP_AGE_S + 1
    assert second == pytest.approx(waited_s)


async def test_check_requires_no_margin_by_default() -> None:
    known = kraft([orders((1, 2, 3), (1, 2), 1, id=None)])
    assert (await check(FakeBrokers(dict.fromkeys((1, 2, 3), SHORT)), 1, known=known).check()).may_stop


async def test_metadata_is_requested_despite_a_backoff_and_on_the_lane_for_large_responses() -> None:
    brokers = healthy_brokers()
    brokers.link = Mock(wraps=brokers.link)
    await check(brokers).check()
    first = brokers.link.call_args_list[0]
    assert (first.args[1], first.kwargs["is_urgent"]) == (Lane.WHOLE, True)


@pytest.mark.parametrize(
    ("mode", "polls_controllers", "detail"),
    [
        (Mode.KRAFT, True, "unsupported"),
        (Mode.MIGRATING, False, "--bootstrap-controller"),
        (Mode.MIGRATING, True, None),
    ],
)
async def test_refusal_to_describe_the_quorum_replaces_only_the_block_that_it_explains(
    mode, polls_controllers, detail
) -> None:
    brokers = FakeBrokers(dict.fromkeys((1, 2, 3), SHORT), quorum_error=NotSupportedError("unsupported"))
    known = replace(snapshot(), mode=mode, quorum=None)
    probes = Mock(collect=AsyncMock(return_value=ProbeResults((), ())))
    checker = StopCheck(
        brokers.pool, lambda: known, (1,), timeout_s=5, probes=probes, polls_controllers=polls_controllers
    )
    harm, unknown = (await checker.check()).blocks
    assert (harm.kind, unknown.is_permanent) == (ReasonKind.REFUSES_WRITES, bool(detail))
    assert detail in unknown.detail if detail else unknown.detail is None


async def test_shared_address_explains_only_the_silence_of_its_own_brokers(monkeypatch) -> None:
    shared = SharedAddress(Address("host", 9092), (1, 3), [1])
    monkeypatch.setattr(stop_check, "find_shared_addresses", AsyncMock(return_value=[shared]))
    found = await check(FakeBrokers(dict.fromkeys((1, 3), HEALTHY_TOPICS))).check()
    explained = [
        (each.id, block.unseen)
        for each in found.verdicts
        for block in each.blocks
        if block.detail == shared.reason
    ]
    assert explained == [(1, MissingEvidence.BROKERS), (2, MissingEvidence.BROKERS)]


@pytest.mark.parametrize("isrs", list(permutations(([1, 2], [2, 3], [1, 2, 3]))), ids=str)
def test_consensus_keeps_the_common_isr_and_the_first_leader(isrs) -> None:
    tables = [
        topic("a", [partition(0, [1, 2, 3], isr, leader=leader)]).table
        for leader, isr in zip((2, 1, 3), isrs, strict=True)
    ]
    consensus = stop_check.IsrConsensus()
    consensus.add(TopicState("a", None, False, table) for table in tables)
    for leader in (1, 3):
        known = topic("a", [partition(0, [1, 2, 3], leader=leader)])
        (row,) = partitions(consensus.apply_to(TopicMap.of([known])).get("a").table)
        assert (row.leader, row.isr) == (2, (2,))


def test_topic_that_matches_the_snapshot_is_not_rebuilt() -> None:
    known = topic("a")
    again = topic("a")
    consensus = stop_check.IsrConsensus()
    consensus.add([TopicState("a", again.id, False, again.table)])
    assert consensus.apply_to(TopicMap.of([known])).get("a") is known


SAFE = StopVerdict(1, NodeRole.BROKER)
AWAY = replace(SAFE, is_away=True)
OFFLINE, MOVING = (
    replace(SAFE, blocks=(UnsafeReason(kind),)) for kind in (ReasonKind.OFFLINE, ReasonKind.MOVING)
)
UNCONFIRMED = replace(SAFE, blocks=(UnsafeReason(ReasonKind.UNKNOWN, unseen=MissingEvidence.CONFIRMATION),))


@pytest.mark.parametrize(
    ("before", "now", "expected"),
    [
        (replace(SAFE, leaders=1), SAFE, SAFE),
        (OFFLINE, SAFE, OFFLINE),
        (OFFLINE, MOVING, MOVING),
        (AWAY, SAFE, UNCONFIRMED),
        (AWAY, AWAY, AWAY),
        (None, AWAY, AWAY),
        (None, OFFLINE, OFFLINE),
    ],
)
def test_latest_verdict_counts_unless_it_is_an_unconfirmed_yes(before, now, expected) -> None:
    earlier = StopAssessment((before,) if before else ())
    assert stop_check.confirm_verdicts(earlier, StopAssessment((now,))).verdicts == (expected,)


async def test_quorum_request_outlasts_the_start_of_an_election_but_not_the_general_timeout() -> None:
    brokers = healthy_brokers()
    brokers.bootstrap_link = Mock(wraps=brokers.bootstrap_link)
    await check(brokers).check()
    assert MAX_CAUGHT_UP_AGE_S < brokers.bootstrap_link.call_args.kwargs["timeout_s"] < 5
