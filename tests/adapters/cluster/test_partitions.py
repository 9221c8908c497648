import random
from array import array

import pytest

from ktui.adapters.cluster import partitions as p
from tests.adapters.cluster.clusters import partition, table
from tests.support.clusters.tables import build_table


def test_partition_table_sorts_rows_by_partition_number() -> None:
    rows = [partition(i, i % 4, replicas=(i, i + 1), isr=(i,), epoch=i * 2) for i in range(50)]
    shuffled = rows[:]
    random.Random(1).shuffle(shuffled)
    packed = build_table(shuffled)
    assert p.count_partitions(packed) == 50
    assert list(p.partitions(packed)) == rows


def test_partition_table_marks_gaps_in_the_partition_numbers_as_not_loaded() -> None:
    packed = build_table([partition(2)])
    assert [row.is_loaded for row in p.partitions(packed)] == [False, False, True]


def test_empty_partition_table_has_no_partitions() -> None:
    assert p.count_partitions(b"") == 0
    assert list(p.partitions(b"")) == []
    with pytest.raises(IndexError):
        p.partition_at(b"", 0)


def test_updating_a_partition_table_replaces_existing_rows_and_adds_new_ones() -> None:
    packed = p.with_partitions(table(2), [partition(1, 3, isr=(3,)), partition(3, 2)])
    assert [row.leader for row in p.partitions(packed)] == [1, 3, p.NOT_LOADED, 2]
    assert p.partition_at(packed, 1).isr == (3,)


def test_partition_table_column_returns_one_value_per_partition() -> None:
    assert p.column(table(3, leader=7), p.Column.LEADER).tolist() == [7, 7, 7]


@pytest.mark.parametrize("times", [1, 100])
def test_partitions_are_grouped_by_leader(times: int) -> None:
    """Covers both small and large topics."""
    packed = build_table(
        partition(index, leader) for index, leader in enumerate((2, 1, p.NO_LEADER, 2) * times)
    )
    assert p.partitions_by_leader(packed) == (
        (2, tuple(index for index in range(4 * times) if index % 4 in {0, 3})),
        (1, tuple(range(1, 4 * times, 4))),
    )


@pytest.mark.parametrize("rows", [1, 7, 300])
def test_partition_table_comparison_marks_the_rows_that_differ(rows: int) -> None:
    one = memoryview(array("i", range(rows)))
    other = array("i", range(rows))
    other[rows // 2] += 1 << 24
    last = array("i", range(rows))
    last[-1] = -1
    marks = p.difference_mask(rows, (one, memoryview(other)), (one, last.tobytes()))
    assert [bool(mark) for mark in marks] == [row in (rows // 2, rows - 1) for row in range(rows)]
    assert p.difference_mask(rows, (one, one)) == bytes(rows)


def test_batched_partition_table_comparison_matches_pairwise_comparison() -> None:
    choose = random.Random(3)

    def some(epoch: int) -> bytes:
        rows = [
            partition(i, choose.choice((1, 2)), isr=choose.choice(((1, 2), (2,))), epoch=epoch)
            for i in range(9)
        ]
        return build_table(rows)

    pairs = [(some(3), some(4)) for _ in range(40)]
    pairs.append((pairs[0][0], pairs[0][0]))
    assert p.changed_rows_batch(pairs) == [p.changed_rows(*pair) for pair in pairs]
    assert p.changed_rows_batch([*pairs, (some(4), some(3))]) == [None] * 42
    moved = build_table(partition(i, replicas=(1, 2, 3, 4), epoch=4) for i in range(9))
    assert p.changed_rows_batch([*pairs, (some(3), moved)]) == [None] * 42
