"""Reads and writes the CSV format of `kafka-consumer-groups --reset-offsets` (--export and --from-file).

A line is `topic,partition,offset`, preceded by the group's name if the file covers several groups. The format
is defined by `ConsumerGroupCommand.parseResetPlan` and `CsvUtils`.
"""

import csv
import io
import re
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import Final

from ktui.adapters.changes.groups.offsets_table import OffsetRow, RowError, read_rows
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.cluster.topic_names import impossible_name_error
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.formats import counted
from ktui.adapters.common.text_files import read_text

GroupOffsets = dict[str, dict[TopicPartition, int]]
_WHOLE_NUMBER: Final = re.compile(r"([0-9]+)|([0-9]{1,15})[.,]00?")
"""A whole number, or one that was saved as an exact float. `1.000` could be a thousand."""
_FORMATTED_NUMBER: Final = re.compile(r"[0-9]+(?:[.,'\s\u2019][0-9]+)*(?:[eE]\+?[0-9]+)?")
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
    try:
        for row in read_rows(read_text(path), groups):
            group, key, offset = _parse_row(row, groups)
            if group not in found:
                others.setdefault(group, row.line)
            elif found[group].setdefault(key, offset) != offset:
                raise RowError(row.line, f"an earlier line has a different offset for {key[0]}-{key[1]}")
    except RowError as error:
        raise ConfigError(f"{path}: {error}.") from None
    for group, number in list(others.items())[:1]:
        more = f" and of {counted(len(others) - 1, 'other group')}" if len(others) > 1 else ""
        notify(f"{path}: ignoring the offsets of group {group!r} (first at line {number}){more}")
    missing = next((group for group, partitions in found.items() if not partitions), None)
    if missing is not None:
        raise ConfigError(f"{path} has no offsets for {missing}.")
    return found


def _unescape(name: str) -> str:
    """Return a group name with the control characters that the export escaped."""
    return _ESCAPE.sub(lambda escape: chr(int(escape[1][1:], 16)), name)


def _restore_group_spaces(group: str, line: str, groups: Sequence[str]) -> str:
    """Return the group name with its surrounding spaces restored, if they are part of a requested name."""
    candidates = (name for name in groups if name.strip() == group and line.lstrip('"').startswith(name))
    return max(candidates, key=len, default=group)


def _parse_row(row: OffsetRow, groups: Sequence[str]) -> tuple[str, TopicPartition, int]:
    """Return the group, partition and offset of a row. Raises RowError if the row is invalid."""
    try:
        group = _parse_group(row, groups)
        partition = _parse_whole_number(row.cells["partition"], "partition")
        offset = _parse_whole_number(row.cells["offset"], "offset")
    except ValueError as error:
        raise RowError(row.line, error) from None
    topic = row.cells["topic"]
    if reason := impossible_name_error(topic):
        raise RowError(row.line, reason.removesuffix("."))
    if group not in groups and topic.isdigit() and len(row.cells["offset"]) == len("000"):
        raise RowError(
            row.line, f"the row names group {group!r} and topic {topic}. Remove thousands separators"
        )
    return group, (topic, partition), offset


def _parse_group(row: OffsetRow, groups: Sequence[str]) -> str:
    """Return the group of a row. Raises ValueError if it is missing, or is probably a requested one in another case."""
    if "group" not in row.cells:
        if len(groups) > 1:
            raise ValueError("with multiple groups, each line must be group,topic,partition,offset")
        return groups[0]
    group = _restore_group_spaces(row.cells["group"], row.text, groups)
    if group in groups:
        return group
    if _unescape(group) in groups:
        return _unescape(group)
    if not group:
        raise ValueError("the group is empty, as below a merged cell. Name the group in every row")
    for requested in groups:
        if requested.casefold() == group.casefold():
            raise ValueError(
                f"group {group!r} differs from {requested!r} only in case. Correct or remove the row"
            )
    return group


def _parse_whole_number(text: str, label: str) -> int:
    if len(text) > _MAX_NUMBER_LENGTH:
        raise ValueError(f"invalid {label}: expected a whole number, but found {len(text):,} characters")
    if (number := _WHOLE_NUMBER.fullmatch(text)) is not None:
        return int(number[1] or number[2])
    if text == "-":
        raise ValueError(f"the {label} is '-', which Kafka's tools print if there is none. Remove the row")
    if _FORMATTED_NUMBER.fullmatch(text):
        raise ValueError(
            f"invalid {label} {text!r}: a spreadsheet has formatted or rounded the number. Write it in plain digits"
        )
    raise ValueError(f"invalid {label} {text!r}: expected a whole number")
