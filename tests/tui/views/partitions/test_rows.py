from dataclasses import replace

import pytest

from ktui.adapters.cluster.elections import LeaderCandidates
from ktui.adapters.cluster.health import PartitionClass
from ktui.adapters.cluster.partitions import NOT_LOADED, Partition
from ktui.tui.cells.partition_cells import (
    BrokerStates,
    ChangedPart,
    RecentChanges,
    changed_parts,
    describe_cause,
    leader_column_cell,
)
from ktui.tui.lists.selection import AllPartitions, PartitionSelector
from ktui.tui.lists.slices import SlicedRun, run_steps_sync
from ktui.tui.views.partitions.rows import COLUMNS, TABLE, PartitionRowContext, PartitionRows, partition_row
from ktui.tui.views.partitions.sorting import PartitionSortFacts, PartitionSortKey, sort_partitions
from ktui.widgets.text.cells import Tone, as_line, plain
from tests.tui.builders import broker, kraft, large, partition, small, topic, without_broker_2

STATES = BrokerStates(frozenset({1, 3}))
CONTEXT = PartitionRowContext(STATES)
UNREAD = Partition(0, NOT_LOADED, NOT_LOADED, (), (), (), -1)


def by(column: str) -> PartitionSortKey:
    return TABLE.sort(column).key_with(PartitionSortFacts())


def texts(row: Partition, context: PartitionRowContext = CONTEXT) -> list[str]:
    return [plain(cell).rstrip() for cell in partition_row(topic("orders", [row]), row, context).cells]


def test_row_of_a_healthy_partition_shows_its_leader_and_replication_state() -> None:
    all_up = PartitionRowContext(BrokerStates(frozenset({1, 2, 3})))
    shown = texts(partition(0, [1, 2, 3]), all_up)
    assert shown == ["orders", "0", "1", "1 2 3", "3/3", "2", "5", "?", "?", "ok"]
    assert len(shown) == len(COLUMNS)


def test_partition_row_uses_different_symbols_for_down_and_lagging_replicas() -> None:
    assert texts(partition(0, [1, 2, 3], [1]))[3:5] == ["1 2✕ 3!", "1/3"]
    assert texts(partition(0, [1, 2, 3], [1]), PartitionRowContext())[3] == "1 2! 3!"


def test_partition_row_distinguishes_no_leader_from_unknown_values() -> None:
    assert texts(partition(0, [1, 2], [], leader=-1))[2] == "none"
    assert texts(UNREAD) == ["orders", "0", "?", "?", "?", "2", "?", "?", "?", "not loaded"]
    assert texts(partition(0, [1], epoch=-1))[6] == "?"


def test_partition_being_reassigned_is_labelled_reassigning_in_a_muted_colour() -> None:
    row = partition(0, [1, 2, 3])
    cell = partition_row(topic("orders", [row], moving=(0,)), row, CONTEXT).cells[-1]
    assert plain(cell) == "reassigning"
    assert as_line(cell)[0].tone is Tone.MUTED


def test_leaderless_partition_is_labelled_being_deleted_during_topic_deletion() -> None:
    row = partition(0, [1, 2], [], leader=-1)
    assert (
        plain(partition_row(topic("a", [row], is_deleting=True), row, CONTEXT).cells[-1]) == "being deleted"
    )


def test_partition_row_highlights_a_leader_that_recently_changed() -> None:
    changed = RecentChanges({("orders", 0): frozenset({ChangedPart.LEADER})})
    row = partition_row(topic("orders", 1), partition(0, [1, 2, 3]), PartitionRowContext(STATES, changed))
    assert row.sign == "~"
    assert as_line(row.cells[2])[0].tone is Tone.CHANGED


def test_reordered_isr_is_not_treated_as_a_partition_change() -> None:
    before = partition(0, [1, 2, 3])
    assert changed_parts(before, replace(before, isr=(3, 2, 1))) == frozenset()
    assert changed_parts(before, replace(before, isr=(1,), leader=2, leader_epoch=9)) == {
        ChangedPart.ISR, ChangedPart.LEADER, ChangedPart.EPOCH,
    }  # fmt: skip


@pytest.mark.parametrize(
    ("row", "which", "words"),
    [
        (partition(0, [1, 2, 3], [1, 3]), PartitionClass.AT_MIN_ISR, "broker 2 down"),
        (partition(0, [1, 2, 4], [1]), PartitionClass.UNDER_MIN_ISR, "2, 4 down"),
        (partition(0, [1, 2, 3], [1]), PartitionClass.UNDER_MIN_ISR, "2 down, 3 lagging"),
        (partition(0, [1, 3], [1]), PartitionClass.UNDER_REPLICATED, "broker 3 lagging"),
        (partition(0, [1]), PartitionClass.UNDER_MIN_ISR, "RF below min ISR"),
        (partition(0, [2, 4], [2], leader=-1), PartitionClass.OFFLINE, "needs broker 2"),
        (partition(0, [2, 4], [], leader=-1), PartitionClass.OFFLINE, "needs an eligible leader"),
        (partition(0, [2, 4], [2, 4], leader=-1), PartitionClass.OFFLINE, "needs 2 or 4"),
        (partition(0, [], [], leader=-1), PartitionClass.OFFLINE, "no replica left"),
    ],
)
def test_cause_of_an_unhealthy_partition_names_the_down_or_lagging_brokers(
    row: Partition, which: PartitionClass, words: str
) -> None:
    assert describe_cause(row, which, STATES) == words


def test_no_broker_is_considered_down_until_the_broker_list_has_loaded() -> None:
    assert not BrokerStates.from_brokers([], is_loaded=False).is_down(2)
    assert BrokerStates.from_brokers([broker(1)], is_loaded=True).is_down(2)


@pytest.mark.slow
def test_table_of_200_000_partitions_looks_up_rows_by_position_and_by_key() -> None:
    snapshot = large(66_667, 3)
    model = PartitionRows(AllPartitions(snapshot.topics), CONTEXT)
    assert model.count == 200_001
    row = model.row(123_456)
    assert row.key == ("topic-041152", 0)
    assert model.index_of(row.key) == 123_456
    backwards = PartitionRows(AllPartitions(snapshot.topics), CONTEXT, is_reversed=True)
    assert backwards.row(0).key == ("topic-066666", 2)
    assert backwards.index_of(("topic-000000", 0)) == 200_000


@pytest.mark.parametrize(
    ("column", "first"),
    [("health", ("orders", 0)), ("isr", ("orders", 0)), ("leader", ("__consumer_offsets", 0))],
)
def test_partitions_are_sorted_by_the_chosen_column(column: str, first: tuple[str, int]) -> None:
    topics = without_broker_2(small()).topics
    found = run_steps_sync(sort_partitions(AllPartitions(topics), topics, by(column), is_reversed=False))
    assert found.count == 30
    one, index = found.at(0)
    assert (one.name, index) == first
    assert found.row_of(first) == 0


def test_looking_up_a_row_does_not_fail_if_its_topic_was_deleted_after_sorting() -> None:
    topics = small().topics
    some = run_steps_sync(PartitionSelector(lambda one: (0,)).select(topics))
    found = run_steps_sync(sort_partitions(some, topics, by("epoch"), is_reversed=True))
    assert found.count == 5
    later = found.over(topics.updated((), ["audit.log"]))
    row = later.row_of(("audit.log", 0))
    assert row is not None
    assert later.at(row)[0].name == "audit.log"


@pytest.mark.slow
def test_sorting_many_partitions_runs_incrementally_and_keeps_the_first_10_000() -> None:
    snapshot = kraft(large(5_000, 4).topics)
    run = SlicedRun(
        sort_partitions(AllPartitions(snapshot.topics), snapshot.topics, by("leader"), is_reversed=True)
    )
    slices = 1
    while not run.run_slice(0.0):
        slices += 1
    assert slices > 30
    assert run.result.count == 10_000  # type: ignore[attr-defined]


@pytest.mark.parametrize(("isr", "eligible", "last_known"), [([2], (), ()), ([], (2,), (3,)), ([], (), (2,))])
def test_offline_partition_cause_names_the_broker_to_start_and_the_live_out_of_sync_replica(
    isr: list[int], eligible: tuple[int, ...], last_known: tuple[int, ...]
) -> None:
    offline = partition(0, [2, 3], isr, leader=-1)
    candidates = {"orders": {0: LeaderCandidates(offline.leader_epoch, eligible, last_known)}}
    why = describe_cause(
        offline, PartitionClass.OFFLINE, BrokerStates(frozenset({1, 3}), candidates), "orders"
    )
    assert why == "needs broker 2; 3 is up but out of sync"


@pytest.mark.parametrize(("leader", "text"), [(1, "1  "), (3, "3* "), (-1, "none  ")])
def test_partition_row_marks_a_non_preferred_leader(leader: int, text: str) -> None:
    assert plain(leader_column_cell(partition(0, (1, 2, 3), leader=leader))) == text
