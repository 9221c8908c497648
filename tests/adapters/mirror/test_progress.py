"""Lag, losses and the failover forecast of one partition, with the offsets that a real MirrorMaker produced."""

from types import SimpleNamespace
from typing import Any

import pytest

from ktui.adapters.client.types import OffsetRange, TopicPartition
from ktui.adapters.mirror.evidence import CopiedOffset, IncomingFlow
from ktui.adapters.mirror.followers import SyncHistory
from ktui.adapters.mirror.groups import ClusterGroups, GroupOffsets
from ktui.adapters.mirror.model import MirroredTopic, Readiness
from ktui.adapters.mirror.naming import Naming
from ktui.adapters.mirror.pairing import PairedFlow
from ktui.adapters.mirror.progress import PartitionState, count_lost
from ktui.adapters.mirror.readiness import FailoverForecast, count_overlap
from ktui.adapters.mirror.refills import find_refilled
from ktui.adapters.mirror.samples import Samples
from ktui.adapters.mirror.topics import Backlog, FlowProgress
from ktui.adapters.records.decoding.mirror_records import Checkpoint, FailedTask
from ktui.adapters.topics.diff.compare import Difference, DifferenceKind
from tests.support.mirror_records import sync_record

KEY = ("t", 0)
COPY = ("a.t", 0)
NO_BACKLOG = Backlog(range(0), 0.0)


def state(
    position: int | None, syncs: list[tuple[int, int]], source: tuple[int, int] | None, copy_end: int
) -> PartitionState:
    """Return a partition whose syncs were written after its position."""
    history = SyncHistory()
    pairs = (sync_record(*KEY, *sync) for sync in syncs)
    records: Any = [SimpleNamespace(key=key, value=value, timestamp=2) for key, value in pairs]
    history.add(records)
    return PartitionState(
        None if position is None else CopiedOffset(position, 1),
        history.partitions().get(KEY),
        source and OffsetRange(*source),
        OffsetRange(0, copy_end),
    )


@pytest.mark.parametrize(
    ("partition", "uncopied", "lost"),
    [
        pytest.param(
            state(None, [(0, 0), (909, 909)], (0, 1000), 1000), range(910, 1000), 0, id="no position yet"
        ),
        pytest.param(state(None, [(909, 909)], (1000, 1000), 1000), range(0), 0, id="copied, then expired"),
        pytest.param(
            state(61, [(101, 101), (62, 120)], (0, 200), 121), range(63, 200), 0, id="after a crash"
        ),
        pytest.param(
            state(999, [(999, 999)], (1200, 1500), 1000), range(1200, 1500), 200, id="about to skip"
        ),
        pytest.param(
            state(1499, [(999, 699), (1200, 700)], (1200, 1500), 1000), range(0), 200, id="has skipped"
        ),
        pytest.param(
            state(31, [(0, 0), (11, 10), (22, 20)], (33, 33), 30), range(0), 0, id="expired markers"
        ),
        pytest.param(state(99, [(0, 0), (50, 10)], (0, 100), 60), range(0), 0, id="aborted records"),
        pytest.param(
            state(49, [(49, 49), (0, 50)], (0, 10), 51), range(1, 10), 0, id="restarted after recreation"
        ),
        pytest.param(state(None, [], (5, 10), 0), range(5, 10), 0, id="nothing copied"),
        pytest.param(state(None, [], (5, 10), 3), None, 0, id="copied without a trace"),
        pytest.param(state(9, [], None, 10), None, 0, id="source unreadable"),
    ],
)
def test_unmirrored_and_lost_records_are_counted_from_mirror_maker_offsets_and_offset_syncs(
    partition, uncopied, lost
):
    assert (partition.uncopied, count_lost([partition], may_be_compacted=False)) == (uncopied, lost)
    assert not partition.is_recreated


def test_offset_gap_in_a_compacted_mirrored_topic_is_not_data_loss():
    assert (
        count_lost([state(1499, [(999, 699), (1200, 700)], (1200, 1500), 1000)], may_be_compacted=True) == 0
    )


def test_source_topic_is_considered_recreated_if_the_mirrored_offset_is_past_the_log_end():
    partition = state(49, [(49, 49)], (0, 10), 50)
    assert (partition.is_recreated, partition.uncopied) == (True, range(10))
    assert count_overlap(partition, 5, 50, None) is None


@pytest.mark.parametrize(
    ("partition", "committed", "resumes_at", "expected"),
    [
        pytest.param(
            state(999, [(0, 0), (505, 505)], (0, 1000), 1000), 550, 405, (145, 0), id="thinned syncs"
        ),
        pytest.param(state(999, [(300, 0)], (300, 1000), 700), 550, 203, (47, 0), id="shifted copy"),
        pytest.param(state(31, [(0, 0), (11, 10), (22, 20)], (0, 33), 30), 25, 1, (22, 0), id="markers"),
        pytest.param(state(199, [(0, 0), (62, 120)], (0, 200), 258), 100, 90, (48, 0), id="copied twice"),
        pytest.param(state(999, [(0, 0)], (0, 1500), 1000), 1200, 910, (90, 0), id="group ahead of the copy"),
        pytest.param(state(999, [(0, 0)], (0, 1000), 1000), 1, 1000, (0, 999), id="rewound"),
        pytest.param(state(1499, [], None, 1500), 1200, 1118, (82, 0), id="source down"),
    ],
)
def test_failover_forecast_counts_the_records_that_a_group_would_reread_or_skip(
    partition, committed, resumes_at, expected
):
    assert count_overlap(partition, committed, resumes_at, None) == expected


def test_failover_forecast_shows_no_skipped_records_for_a_group_exactly_at_its_checkpoint():
    assert count_overlap(state(31, [], None, 30), 11, 10, Checkpoint("g", "a.t", 0, 11, 10)) == (0, 0)


def forecast(
    standby: GroupOffsets | None,
    *,
    backlog_age_s: float = 0.0,
    is_complete: bool = True,
    shortfall: int | None = 0,
    **tasks,
):
    """Forecast failover for a group at offset 50. The running flow has copied 100 of 110 records."""
    incoming = IncomingFlow(checkpoints=[Checkpoint("g", "a.t", 0, 50, 40)], **tasks)
    partitions = {KEY: state(99, [(0, 0)], (0, 110), 100)}
    progress = FlowProgress((), partitions, {KEY: Backlog(range(100, 110), backlog_age_s)}, has_source=True)
    on_target = ClusterGroups({"g": standby} if standby else {}, is_complete)
    judge = FailoverForecast(
        PairedFlow("a", "b", incoming, {}, Naming({"t": "a.t"})),
        progress,
        on_target,
        {("g", KEY): shortfall},
        is_running=True,
    )
    (group,) = judge.groups(ClusterGroups({"g": GroupOffsets({KEY: 50, ("heartbeats", 0): 7}, True)}, True))
    return group.readiness, group.duplicates, group.missed


def test_group_is_not_ready_for_failover_if_records_have_waited_ten_minutes_to_be_mirrored():
    standby = GroupOffsets({("a.t", 0): 40}, False)
    assert forecast(standby) == (Readiness.READY, 10, 0)
    assert forecast(standby, backlog_age_s=600) == (Readiness.UNCOPIED, 10, 10)


def test_group_with_a_checkpoint_but_no_target_cluster_offsets_is_not_ready_for_failover():
    assert forecast(None) == (Readiness.NOT_SYNCED, None, None)


def test_failover_readiness_is_unknown_if_the_target_clusters_group_list_is_incomplete():
    assert forecast(None, is_complete=False) == (Readiness.UNKNOWN, None, None)


def test_failover_status_is_active_if_the_group_has_members_on_the_target_cluster():
    assert forecast(GroupOffsets({("a.t", 0): 40}, True)) == (Readiness.ACTIVE, 10, 0)
    assert forecast(GroupOffsets({("a.t", 0): 90}, True)) == (Readiness.ACTIVE, None, None)


@pytest.mark.parametrize(("committed", "expected"), [(0, Readiness.READY), (50, Readiness.NO_CHECKPOINT)])
def test_group_at_offset_zero_is_ready_for_failover_without_a_checkpoint(committed, expected):
    partitions = {KEY: state(None, [], (0, 100), 0)}
    backlogs = {KEY: Backlog(range(100), 1.0)}
    flow = PairedFlow("a", "b", IncomingFlow(), {}, Naming({"t": "a.t"}))
    progress = FlowProgress((), partitions, backlogs, has_source=True)
    judge = FailoverForecast(flow, progress, ClusterGroups({}, True), {}, is_running=True)
    (group,) = judge.groups(ClusterGroups({"g": GroupOffsets({KEY: committed}, True)}, True))
    assert group.readiness is expected


def judge(
    partitions: dict[TopicPartition, PartitionState],
    on_source: dict[TopicPartition, int] | None,
    on_target: dict[TopicPartition, int],
    *,
    backlog: Backlog = NO_BACKLOG,
    topics: tuple[MirroredTopic, ...] = (),
):
    """Forecast a group's failover. The running flow translates offset 50 of each partition to 40."""
    copies = {topic: f"a.{topic}" for topic, _ in partitions}
    incoming = IncomingFlow(checkpoints=[Checkpoint("g", copy, 0, 50, 40) for copy in copies.values()])
    backlogs = {key: backlog for key, partition in partitions.items() if partition.source}
    progress = FlowProgress(topics, partitions, backlogs, has_source=on_source is not None)
    standby = ClusterGroups({"g": GroupOffsets(on_target, False)}, True)
    forecast = FailoverForecast(
        PairedFlow("a", "b", incoming, {}, Naming(copies)), progress, standby, {}, is_running=True
    )
    source = None if on_source is None else ClusterGroups({"g": GroupOffsets(on_source, True)}, True)
    (group,) = forecast.groups(source)
    return group.readiness, group.is_ready, group.duplicates, group.missed


COPIED = state(99, [(0, 0)], (0, 100), 100)
UNKNOWN = (Readiness.UNKNOWN, None, None, None)


def test_failover_forecast_counts_duplicates_even_if_the_source_cluster_is_unreachable():
    partitions = {KEY: state(99, [], None, 100)}
    assert judge(partitions, None, {COPY: 40}) == (Readiness.SYNCED, None, 10, None)
    assert judge(partitions, None, {COPY: 90}) == (Readiness.AHEAD, False, 0, 40)


def test_failover_readiness_is_unknown_if_the_age_of_the_unmirrored_records_is_unknown():
    partitions = {KEY: state(99, [(0, 0)], (0, 110), 100)}
    backlog = Backlog(range(100, 110), None)
    assert judge(partitions, {KEY: 50}, {COPY: 40}, backlog=backlog) == (Readiness.UNKNOWN, None, 10, None)
    assert judge(partitions, {KEY: 110}, {COPY: 100}, backlog=backlog)[0] is Readiness.READY


@pytest.mark.parametrize(
    ("copy", "committed", "expected"),
    [
        pytest.param((45, 100), 50, Readiness.OUT_OF_RANGE, id="the offset has expired"),
        pytest.param((100, 100), 50, Readiness.OUT_OF_RANGE, id="unconsumed records have expired"),
        pytest.param((0, 30), 50, Readiness.OUT_OF_RANGE, id="the copy was truncated"),
        pytest.param((100, 100), 100, Readiness.READY, id="only consumed records have expired"),
    ],
)
def test_group_is_not_ready_for_failover_if_its_offset_is_out_of_range_on_the_target_cluster(
    copy, committed, expected
):
    partitions = {KEY: COPIED._replace(copy=OffsetRange(*copy))}
    assert judge(partitions, {KEY: committed}, {COPY: 40})[0] is expected


def test_failover_readiness_is_unknown_if_an_existing_source_topic_is_unreadable():
    partitions = {KEY: COPIED, ("secret", 0): COPIED._replace(source=None)}
    assert judge(partitions, {KEY: 50}, {COPY: 40}) == judge(partitions, {}, {COPY: 40}) == UNKNOWN
    deleted = (MirroredTopic("secret", "a.secret", is_deleted=True),)
    assert judge(partitions, {KEY: 50}, {COPY: 40}, topics=deleted) == (Readiness.READY, True, 10, 0)


def test_failover_readiness_is_unknown_if_an_existing_target_topic_is_unreadable():
    partitions = {KEY: COPIED._replace(copy=None)}
    assert judge(partitions, {KEY: 50}, {}) == UNKNOWN
    missing = (MirroredTopic("t", "a.t", weaker_settings=(Difference("t", DifferenceKind.MISSING),)),)
    assert judge(partitions, {KEY: 50}, {}, topics=missing)[0] is Readiness.NOT_SYNCED


def test_failover_readiness_is_unknown_if_a_group_consumes_topics_mirrored_in_both_directions():
    on_source = {KEY: 50, ("b.t", 0): 7}
    assert judge({KEY: COPIED}, on_source, {COPY: 40})[0] is Readiness.NO_CHECKPOINT
    assert judge({KEY: COPIED}, on_source, {COPY: 40, KEY: 3}) == UNKNOWN


@pytest.mark.parametrize(
    ("evidence", "readiness", "missed"),
    [
        ({"failures": (FailedTask("MirrorSourceConnector", 0, ""),)}, Readiness.UNCOPIED, 10),
        ({"failures": (FailedTask("MirrorHeartbeatConnector", 0, ""),)}, Readiness.READY, 0),
        ({"shortfall": 7}, Readiness.INCOMPLETE, 7),
        ({"shortfall": None}, Readiness.UNCONFIRMED, None),
    ],
)
def test_failover_readiness_depends_on_the_task_states_and_the_compared_records(evidence, readiness, missed):
    assert forecast(GroupOffsets({COPY: 40}, False), **evidence)[::2] == (readiness, missed)


@pytest.mark.parametrize(
    ("syncs", "copy_end", "committed", "resumes_at", "missed"),
    [
        pytest.param([(0, 0), (499, 499), (500, 0)], 300, 110, 1, 391, id="recreated"),
        pytest.param([(0, 0), (499, 499), (500, 0)], 300, 600, 1, 0, id="recreated before the group"),
        pytest.param([(0, 0), (799, 799)], 0, 110, 0, 690, id="recreated and empty"),
        pytest.param([(0, 0), (499, 499), (500, 300)], 600, 110, 40, 200, id="truncated"),
        pytest.param([(0, 0), (499, 499), (500, 0), (0, 9)], 809, 110, 40, 0, id="copied again"),
    ],
)
def test_group_misses_the_records_that_the_copy_has_lost(syncs, copy_end, committed, resumes_at, missed):
    verdict = judge({KEY: state(799, syncs, (0, 800), copy_end)}, {KEY: committed}, {COPY: resumes_at})
    assert verdict[::3] == (Readiness.INCOMPLETE if missed else Readiness.READY, missed)


@pytest.mark.parametrize(
    "partition", [state(99, [(499, 499)], (0, 500), 100), COPIED._replace(has_other_record=True)]
)
def test_lag_and_readiness_are_unknown_if_the_last_sync_does_not_match_the_copy(partition):
    assert partition.uncopied is None
    assert judge({KEY: partition}, {KEY: 50}, {COPY: 40})[:2] == (Readiness.UNCONFIRMED, None)


@pytest.mark.parametrize(
    ("syncs", "copy_end", "lost"), [([(409, 409)], 460, 0), ([(404, 404)], 430, 30), ([], 460, None)]
)
def test_records_that_expired_ahead_of_the_position_are_lost_only_if_the_copy_lacks_them(
    syncs, copy_end, lost
):
    assert count_lost([state(409, syncs, (460, 460), copy_end)], may_be_compacted=False) == lost


@pytest.mark.parametrize(
    ("backlog", "expected"),
    [
        (NO_BACKLOG, Readiness.READY),
        (Backlog(range(100, 110), 1.0), Readiness.UNKNOWN),
        (Backlog(range(100, 110), 600.0), Readiness.UNCOPIED),
    ],
)
def test_unreadable_task_states_leave_only_recent_lag_undecided(backlog, expected):
    flow = PairedFlow("a", "b", IncomingFlow(are_tasks_unreadable=True), {}, Naming({"t": "a.t"}))
    partition = state(99, [(0, 0)], (0, 100 + len(backlog.offsets)), 100)
    progress = FlowProgress((), {KEY: partition}, {KEY: backlog}, True)
    on_source, on_target = (ClusterGroups({"g": GroupOffsets({key: 50}, False)}, True) for key in (KEY, COPY))
    (group,) = FailoverForecast(flow, progress, on_target, {}, is_running=True).groups(on_source)
    assert group.readiness is expected


@pytest.mark.parametrize(("log_start", "lost"), [(10, 0), (11, None), (12, 6)])
def test_single_expired_offset_is_no_proof_of_loss_because_it_may_be_a_transaction_marker(log_start, lost):
    partition = state(9, [(0, 0), (9, 9)], (log_start, log_start), 10)
    assert count_lost([partition] * 3, may_be_compacted=False) == lost


@pytest.mark.parametrize(
    ("other", "age_s", "expected"),
    [
        (("t", 1), 600.0, (Readiness.UNCOPIED, 10)),
        (("t", 1), None, (Readiness.UNKNOWN, None)),
        (("t", 1), 1.0, (Readiness.READY, 0)),
        (("unrelated", 0), 600.0, (Readiness.READY, 0)),
    ],
)
def test_uncopied_records_count_in_partitions_without_a_committed_offset(other, age_s, expected):
    partitions = dict.fromkeys((KEY, other), state(99, [(0, 0)], (0, 110), 100))
    assert (
        judge(partitions, {KEY: 110}, {COPY: 100}, backlog=Backlog(range(100, 110), age_s))[::3] == expected
    )


@pytest.mark.parametrize(
    ("log_start", "replaced", "expected"),
    [(0, 310, {"t"}), (250, 310, {"t"}), (310, 310, set()), (0, 0, set())],
)
async def test_refilled_source_topic_is_detected_by_its_oldest_synced_record(log_start, replaced, expected):
    async def read(originals, copies):
        return Samples(
            {
                at: SimpleNamespace(offset=at.offset, written_ms=at.offset + (at.offset < replaced))
                for at in originals
            },
            {at: SimpleNamespace(offset=at.offset, written_ms=at.offset + 200) for at in copies},
        )

    partition = state(499, [(200, 0), (309, 109), (310, 110), (499, 299)], (log_start, 500), 300)
    assert await find_refilled(SimpleNamespace(read=read), {"t": "a.t"}, {KEY: partition}) == expected
