"""Builds partition tables for tests."""

from array import array
from collections.abc import Iterable

from ktui.adapters.cluster.partitions import Column, Partition, _row_values, pack_table


def build_table(partitions: Iterable[Partition]) -> bytes:
    """Build a partition table from partitions in any order. Gaps in the indexes are marked as not loaded."""
    rows = {partition.index: partition for partition in partitions}
    columns = [array("i") for _ in Column]
    for index in range(max(rows, default=-1) + 1):
        for column, value in zip(columns, _row_values(rows.get(index)), strict=True):
            column.append(value)
    return pack_table(columns)
