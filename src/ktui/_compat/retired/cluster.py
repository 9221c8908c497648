"""Released definitions from `cluster`."""

from __future__ import annotations

from array import array
from collections.abc import Iterable, Iterator

from ktui._adapters.cluster.model import ClusterSnapshot
from ktui._adapters.cluster.partitions import Column, Partition, _row_values, pack_table
from ktui._adapters.cluster.problems.partitions import problems_with_deficits
from ktui._adapters.problems.limits import NO_LIMITS, ProblemLimits
from ktui._adapters.problems.model import Problem


def build_table(partitions: Iterable[Partition]) -> bytes:
    """Build a partition table from partitions in any order. Gaps in the indexes are marked as not loaded."""
    rows = {partition.index: partition for partition in partitions}
    columns = [array("i") for _ in Column]
    for index in range(max(rows, default=-1) + 1):
        for column, value in zip(columns, _row_values(rows.get(index)), strict=True):
            column.append(value)
    return pack_table(columns)


def check_unhealthy_partitions(
    snapshot: ClusterSnapshot, limits: ProblemLimits = NO_LIMITS
) -> Iterator[Problem]:
    """Yield a problem for each topic with unhealthy partitions that no down broker explains, worst first.

    Topics beyond `MAX_LISTED_TOPICS` share one problem.
    """
    return (problem for problem, _ in problems_with_deficits(snapshot, limits))
