"""Reads and writes the CSV format of `kafka-consumer-groups --reset-offsets` (--export and --from-file).

A line is `topic,partition,offset`, preceded by the group's name if the file covers several groups. The format
is defined by `ConsumerGroupCommand.parseResetPlan` and `CsvUtils`.
"""

from __future__ import annotations

import csv
import io
import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Final

from ktui.adapters.client.types import TopicPartition
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.formats import counted
from ktui.adapters.common.text_files import read_text

GroupOffsets = dict[str, dict[TopicPartition, int]]
_FIELDS: Final = ("group", "topic", "partition", "offset")
_SEPARATORS: Final = (",", ";", "\t")
"""The accepted separators. The one that Excel writes depends on the user's locale."""
_ROW: Final = re.compile(r'(?:"(?>[^"]|"")*+"(?=[,;\t]))?[^\n]*\n?')
"""One row. Only its first cell, a quoted group name, may contain line breaks."""
_ESCAPE: Final = re.compile(r"\\(x[0-9a-f]{2}|u[0-9a-f]{4}|U00(?:0[0-9a-f]|10)[0-9a-f]{4})")
"""The escape sequence that `--export` prints for a control character."""
_MAX_NUMBER_LENGTH: Final = 40


def format_offsets_csv(offsets: Mapping[str, Mapping[TopicPartition, int]]) -> str:
    """Format offsets by group as CSV. The group column is omitted if there is exactly one group."""
    stream = io.StringIO()
    writer = csv.writer(stream, lineterminator="\n")
    for group, partitions in offsets.items():
        name = () if len(offsets) == 1 else (group,)
        writer.writerows(
            (*name, topic, index, offset) for (topic, index), offset in sorted(partitions.items())
        )
    return stream.getvalue()


def read_offsets(
    path: str | Path, groups: Sequence[str], notify: Callable[[str], object] = lambda _: None
) -> GroupOffsets:
    """Read the offsets of the given groups from a CSV file.

    `notify` receives a warning if the file also covers other groups. Raises ConfigError for an invalid line, or
    if a group has no offsets.
    """
    found: GroupOffsets = {group: {} for group in groups}
    others: dict[str, int] = {}
    for number, line in _numbered_rows(read_text(path)):
        cells = _split_cells(line)
        if not any(cells) or _is_header(cells):
            continue
        try:
            group, key, offset = _parse_row(cells, groups)
            group = _restore_group_spaces(group, line, groups)
            if group not in found and _unescape(group) in found:
                group = _unescape(group)
            if found.get(group, {}).get(key, offset) != offset:
                raise ValueError(f"an earlier line has a different offset for {key[0]}-{key[1]}")
        except ValueError as error:
            raise ConfigError(f"{path}: line {number}: {error}.") from None
        if group in found:
            found[group][key] = offset
        else:
            others.setdefault(group, number)
    for group, number in list(others.items())[:1]:
        more = f" and of {counted(len(others) - 1, 'other group')}" if len(others) > 1 else ""
        notify(f"{path}: ignoring the offsets of group {group!r} (first at line {number}){more}")
    missing = next((group for group, partitions in found.items() if not partitions), None)
    if missing is not None:
        raise ConfigError(f"{path} has no offsets for {missing}.")
    return found


def _numbered_rows(text: str) -> Iterator[tuple[int, str]]:
    """Yield each row with the number of its first line."""
    number = 1
    for row in _ROW.finditer(text):
        yield number, row[0].removesuffix("\n")
        number += row[0].count("\n")


def _unescape(name: str) -> str:
    """Return a group name with the control characters that the export escaped."""
    return _ESCAPE.sub(lambda escape: chr(int(escape[1][1:], 16)), name)


def _restore_group_spaces(group: str, line: str, groups: Sequence[str]) -> str:
    """Return the group name with its surrounding spaces restored, if they are part of a requested name."""
    candidates = (name for name in groups if name.strip() == group and line.lstrip('"').startswith(name))
    return max(candidates, key=len, default=group)


def _split_cells(line: str) -> list[str]:
    """Split a line with the first separator that gives a valid number of cells, ignoring trailing empty cells."""
    cells = [line]
    for separator in _SEPARATORS:
        try:
            row = next(csv.reader([line], delimiter=separator, skipinitialspace=True), [])
        except csv.Error:  # A cell exceeds the reader's size limit, so this is another kind of file.
            continue
        cells = [cell.strip() for cell in row]
        while cells and not cells[-1]:
            cells.pop()
        if len(cells) in (len(_FIELDS) - 1, len(_FIELDS)):
            return cells
    return [line.strip()]


def _is_header(cells: Sequence[str]) -> bool:
    """Return whether the cells are the column headers or Excel's `sep=;` line."""
    return cells[0].lower().startswith("sep=") or tuple(cell.lower() for cell in cells) in (
        _FIELDS,
        _FIELDS[1:],
    )


def _parse_row(cells: Sequence[str], groups: Sequence[str]) -> tuple[str, TopicPartition, int]:
    """Return the group, partition and offset of a CSV row. Raises ValueError if the row is invalid."""
    if len(cells) == len(_FIELDS):
        group, topic, partition, offset = cells
    elif len(cells) == len(_FIELDS) - 1:
        if len(groups) > 1:
            raise ValueError("with multiple groups, each line must be group,topic,partition,offset")
        group, (topic, partition, offset) = groups[0], cells
    else:
        raise ValueError("expected topic,partition,offset")
    return group, (topic, _parse_whole_number(partition, "partition")), _parse_whole_number(offset, "offset")


def _parse_whole_number(text: str, label: str) -> int:
    if len(text) > _MAX_NUMBER_LENGTH:
        raise ValueError(f"invalid {label}: expected a whole number, but found {len(text):,} characters")
    if not (text.isascii() and text.isdigit()):
        raise ValueError(f"invalid {label} {text!r}: expected a whole number")
    return int(text)
