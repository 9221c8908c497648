"""Widens the columns whose names do not fit, at the expense of sparklines and then of optional columns."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Final, NamedTuple

from ktui.widgets.tables._names import TableNames
from ktui.widgets.tables.columns import GAP, PlacedColumn, lay_out, lay_out_with
from ktui.widgets.text.cells import ColumnSpec

_LONG_NAME: Final = 32
_READABLE_WIDTH: Final = 26
"""The width that long names need to be recognised, even if fewer cells would tell them apart."""
_MAX_WANTED_SHARE: Final = 0.4
_MAX_NEEDED_SHARE: Final = 0.6


class _Claim(NamedTuple):
    """The widths that a column of names asks for."""

    needed: int
    """The width that tells the names apart, for which optional columns are dropped."""
    wanted: int
    """The width that shows the names whole, for which only sparklines are dropped."""
    is_exact: bool = False


def lay_out_names(
    columns: Sequence[ColumnSpec], width: int, sorted_by: str | None, names: TableNames
) -> tuple[PlacedColumn, ...]:
    """Lay out a table's columns so that the state, the names and the sorted column get their width first."""
    placed = lay_out(columns, width)
    claims: dict[int, _Claim] = {}
    for column in placed:
        if column.spec.holds_names and (labels := names.labels(column)).index.longest > column.width:
            readable = min(labels.full_width, _READABLE_WIDTH) if labels.index.longest > _LONG_NAME else 0
            needed = min(max(labels.needed_width, readable), int(width * _MAX_NEEDED_SHARE))
            wanted = min(labels.full_width, int(width * _MAX_WANTED_SHARE))
            claims[column.index] = _Claim(needed, max(needed, wanted, column.width))
    if not claims:
        return lay_out_with(columns, width, sorted_by)
    placed = _grant(claims, {column.index: column.spec for column in placed}, width, None)
    shown = {column.index: column.spec for column in placed}
    with_sorted = {
        index: spec for index, spec in enumerate(columns) if index in shown or spec.key == sorted_by
    }
    if len(with_sorted) == len(shown):
        return placed
    # The names keep their width, so that sorting changes no label.
    claims = {each.index: _Claim(each.width, each.width, True) for each in placed if each.index in claims}
    kept = _grant(claims, with_sorted, width, sorted_by)
    return kept if kept[-1].start + kept[-1].width <= width else placed


def _grant(
    claims: Mapping[int, _Claim], columns: Mapping[int, ColumnSpec], width: int, sorted_by: str | None
) -> tuple[PlacedColumn, ...]:
    """Lay out the columns, by index, with as much of each claim as the others can give up."""
    specs = dict(columns)
    needed = {index: claim.needed for index, claim in claims.items()}
    wanted = {index: claim.wanted for index, claim in claims.items()}
    if _spare(specs, wanted, width) < 0:
        specs = _without_sparklines(specs, sorted_by)
    optional = [
        index
        for index, spec in specs.items()
        if (spec.rank or spec.yields_to_names) and spec.key != sorted_by
    ]
    optional.sort(key=lambda index: columns[index].rank)
    while optional and _spare(specs, needed, width) < 0:
        del specs[optional.pop()]
    granted = {index: specs[index].narrowest_width for index in claims if index in specs}
    for goals in (needed, wanted):
        for index in granted:
            granted[index] += max(0, min(goals[index] - granted[index], _spare(specs, granted, width)))
    for index, cells in granted.items():
        spec = specs[index]
        if claims[index].is_exact:
            spec = replace(spec, width=cells, grow=False)
        specs[index] = replace(spec, width=max(cells, spec.width), min_width=cells)
    placed = lay_out([replace(spec, rank=0, leaves=0) for spec in specs.values()], width)
    return tuple(
        replace(each, index=index, spec=columns[index]) for index, each in zip(specs, placed, strict=True)
    )


def _spare(specs: Mapping[int, ColumnSpec], widths: Mapping[int, int], width: int) -> int:
    """Return the cells that remain if some columns have these widths, and the rest are as narrow as possible."""
    return (
        width
        + GAP
        - sum(max(spec.narrowest_width, widths.get(index, 0)) + GAP for index, spec in specs.items())
    )


def _without_sparklines(specs: Mapping[int, ColumnSpec], sorted_by: str | None) -> dict[int, ColumnSpec]:
    """Reduce each column with a sparkline to its number. One without a number stays only if it is sorted."""
    return {
        index: replace(spec, width=spec.width - spec.spark_width or spec.width)
        for index, spec in specs.items()
        if spec.spark_width < spec.width or spec.key == sorted_by
    }
