"""Formats the result of `ktui tail --count` and `--count-by`."""

import json
import sys
from collections.abc import Iterator, Sequence

from ktui.adapters.records.query_spec import Absence, GroupCount, RecordCounts, RecordField
from ktui.adapters.records.tail_snapshot import TailSnapshot
from ktui.adapters.records.tail_start import Since
from ktui.tui.cli.fitting.width import output_width
from ktui.tui.cli.text_table import table_lines
from ktui.tui.exports.csv_table import csv_lines
from ktui.tui.exports.record_fields import field_title, group_cells, group_labels, value_json
from ktui.tui.text.sanitise import safe

_MAX_PADDED_WIDTH = 60


def count_output(counts: RecordCounts, view: TailSnapshot, *, as_json: bool, as_csv: bool) -> Iterator[str]:
    """Yield the output in pieces, because a copy of all rows would double the memory."""
    fields = view.spec.query.count_by or ()
    if as_json:
        yield from _json_pieces(counts, fields, view)
    elif as_csv:
        groups = counts.groups if fields else [GroupCount((), counts.total)]
        rows = ([*group_cells(group, counts), group.records] for group in groups)
        lines = csv_lines([*(field.name for field in fields), "count"], rows)
        yield from (f"{line}\n" for line in (map(safe, lines) if sys.stdout.isatty() else lines))
    elif fields:
        yield from _table_lines(counts, fields)
        if not view.account.is_complete:
            yield f"Total: {view.count_qualifier}{counts.total:,}\n"
    else:
        yield f"{view.count_qualifier}{counts.total}\n"


def _table_lines(counts: RecordCounts, fields: Sequence[RecordField]) -> Iterator[str]:
    def rows() -> Iterator[tuple[list[str], str, str]]:
        yield [safe(field_title(field)) for field in fields], "RECORDS", "SHARE"
        for group in counts.groups:
            labels = list(map(safe, group_labels(group, counts)))
            yield labels, f"{group.records:,}", f"{group.records / counts.total:.1%}"

    if output_width() is not None:
        titles, *cells = ((*labels, records, share) for labels, records, share in rows())
        yield from (f"{line}\n" for line in table_lines(titles, cells, right=titles[-2:], essential=titles))
        return
    widths = [0] * len(fields)
    digits = max(len("RECORDS"), len(f"{counts.total:,}"))
    for labels, _, _ in rows():
        widths = [
            min(max(width, len(label)), _MAX_PADDED_WIDTH)
            for width, label in zip(widths, labels, strict=True)
        ]
    for labels, records, share in rows():
        yield f"{'  '.join(map(str.ljust, labels, widths, strict=False))}  {records:>{digits}}  {share:>6}\n"


def _json_pieces(counts: RecordCounts, fields: Sequence[RecordField], view: TailSnapshot) -> Iterator[str]:
    yield f'{{"count": {counts.total}, "complete": {json.dumps(view.account.is_complete)}'
    if isinstance(view.spec.start, Since):
        yield f', "older_than_start": {view.account.older_than_start}'
    if fields:
        yield f', "fields": {json.dumps([field.name for field in fields])}, "groups": ['
        for index, group in enumerate(counts.groups):
            values = ", ".join(map(value_json, group.values))
            states = json.dumps(
                [each.value if isinstance(each, Absence) else "present" for each in group.values]
            )
            gap = f', "intervals": {group.intervals}' if group.intervals > 1 else ""
            yield ", " if index else ""
            yield f'{{"values": [{values}], "states": {states}, "count": {group.records}{gap}}}'
        yield "]"
    yield "}\n"
