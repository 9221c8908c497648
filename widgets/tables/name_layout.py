"""Widens the columns whose names do not fit, at the expense of optional columns. Sparklines go last."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Final, NamedTuple

from ktui.widgets.tables.columns import GAP, PlacedColumn, lay_out, lay_out_with
from ktui.widgets.tables.names import TableNames
from ktui.widgets.text.cells import ColumnSpec
from ktui.widgets.text.fitting import text_width

LONG_NAME: Final = 32
READABLE_WIDTH: Final = 26
"""The width that long names need to be recognised, even if fewer cells would tell them apart."""
_MAX_WANTED_SHARE: Final = 0.4
_MAX_NEEDED_SHARE: Final = 0.6


class _Claim(NamedTuple):
    """The widths that a column of names asks for."""

    needed: int
    """The width that tells the names apart, for which optional columns are dropped."""
    wanted: int
    """The width that shows most names whole, for which the other columns only shrink."""
    is_exact: bool = False


def lay_out_names(
    columns: Sequence[ColumnSpec], width: int, sorted_by: str | None, names: TableNames
) -> tuple[PlacedColumn, ...]:
    """Lay out a table's columns so that the state, the names and the sorted column get their width first."""
    placed = _lay_out_names(columns, width, sorted_by, names)
    if placed and (last := placed[-1]).spec.key == sorted_by and last.width == text_width(last.spec.title):
        # The last column has no gap that could hold its arrow.
        wider = replace(
            columns[last.index], width=max(last.spec.width, last.width + 1), min_width=last.width + 1
        )
        again = _lay_out_names(
            [wider if spec.key == sorted_by else spec for spec in columns], width, sorted_by, names
        )
        if again[-1].index == last.index and again[-1].start + again[-1].width <= width:
            return again
    return placed


def _lay_out_names(
    columns: Sequence[ColumnSpec], width: int, sorted_by: str | None, names: TableNames
) -> tuple[PlacedColumn, ...]:
    placed = lay_out(columns, width)
    claims: dict[int, _Claim] = {}
    for column in placed:
        if column.spec.holds_names and (labels := names.labels(column)).index.longest > column.width:
            usual = min(labels.full_width, labels.index.usual_length)
            readable = min(usual, READABLE_WIDTH) if labels.index.usual_length > LONG_NAME else 0
            needed = min(max(labels.needed_width, readable), int(width * _MAX_NEEDED_SHARE))
            wanted = min(usual, max(column.width, int(width * _MAX_WANTED_SHARE)))
            claims[column.index] = _Claim(needed, max(needed, wanted))
    if not claims:
        placed = lay_out_with(columns, width, sorted_by)
        if sorted_by is None or any(column.spec.key == sorted_by for column in placed):
            return placed
    else:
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
    needed = {index: claim.needed for index, claim in claims.items()}
    wanted = {index: claim.wanted for index, claim in claims.items()}
    specs = _make_room(columns, needed, width, sorted_by)
    granted = {index: specs[index].narrowest_width for index in claims if index in specs}
    for goals in (needed, wanted):
        for index in granted:
            granted[index] += max(0, min(goals[index] - granted[index], _spare(specs, granted, width)))
    for index, cells in granted.items():
        spec = specs[index]
        if claims[index].is_exact:
            spec = replace(spec, width=cells, grow=False)
        elif not spec.grow:
            # The few longer names only share what the other columns leave.
            spec = replace(spec, width=cells, grow=True, max_width=spec.width)
        specs[index] = replace(spec, width=max(cells, spec.width), min_width=cells)
    placed = lay_out([replace(spec, rank=0, min_spare=0) for spec in specs.values()], width)
    return tuple(
        replace(each, index=index, spec=columns[index]) for index, each in zip(specs, placed, strict=True)
    )


def _make_room(
    columns: Mapping[int, ColumnSpec], needed: Mapping[int, int], width: int, sorted_by: str | None
) -> dict[int, ColumnSpec]:
    """Drop optional columns until the names fit, and sparklines only if the names would be unreadable."""
    specs = dict(columns)
    optional = [
        index
        for index, spec in specs.items()
        if (spec.rank or spec.yields_to_names) and not spec.spark_width and spec.key != sorted_by
    ]
    optional.sort(key=lambda index: columns[index].rank)

    def fits(limit: int) -> bool:
        return _spare(specs, {index: min(cells, limit) for index, cells in needed.items()}, width) >= 0

    # A column of rank 0 is worth more than the last letters of a long label.
    while optional and not fits(width if columns[optional[-1]].rank else LONG_NAME):
        del specs[optional.pop()]
    return specs if fits(READABLE_WIDTH) else _without_sparklines(specs, sorted_by)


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
