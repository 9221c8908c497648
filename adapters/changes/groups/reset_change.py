"""The change that resets a group's offsets, and its input fields."""

import re
from collections.abc import Mapping
from dataclasses import field
from datetime import UTC, tzinfo
from enum import StrEnum
from typing import Final

from ktui.adapters.changes.groups.offsets_operation import OffsetsChange
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.parsing.fields import (
    Field,
    FieldTimeContext,
    OneOf,
    parse_signed_number,
    parse_whole_number,
    parse_zoned_timestamp,
)
from ktui.adapters.common.parsing.timestamps import format_timestamp_ms
from ktui.frozen import frozen

_SEPARATOR: Final = re.compile(r"[\s,;]")
"""Characters that no topic name contains, and which suggest that the user meant several topics."""


class ResetTarget(StrEnum):
    """The position to which offsets are reset. The values are the names of the command's options."""

    EARLIEST = "to-earliest"
    LATEST = "to-latest"
    OFFSET = "to-offset"
    TIME = "to-time"
    """The first record at or after a time, given in epoch milliseconds."""
    SHIFT = "shift-by"
    SKIP = "skip-record"
    """The offset after the record that would be consumed next."""
    FILE = "from-file"
    """A separate offset for each partition, read from a file."""


TARGETS_WITH_VALUE: Final = frozenset({ResetTarget.OFFSET, ResetTarget.TIME, ResetTarget.SHIFT})


@frozen
class PlannedOffset:
    """The planned change of one partition's committed offset. `before` is None if nothing is committed."""

    topic: str
    index: int
    before: int | None
    after: int


@frozen
class ResetOffsets(OffsetsChange):
    """A request to reset a group's offsets to the target `aim`.

    `only` lists topics with their partition indexes, or with None for all partitions. If it is empty, every
    partition that has a committed offset is reset.
    """

    aim: ResetTarget
    value: int = 0
    only: tuple[tuple[str, tuple[int, ...] | None], ...] = ()
    moves: tuple[PlannedOffset, ...] = ()
    """The offset changes, set during planning. Partitions that are already at the target are omitted."""
    stays: Mapping[TopicPartition, int] = field(default_factory=dict, hash=False)
    """The offsets of the partitions that are already at the target."""
    zone: tzinfo | None = UTC
    """The time zone in which times are displayed, or None for the local one."""
    file: str = ""
    """The file from which the offsets in `listed` were read."""
    listed: Mapping[TopicPartition, int] = field(default_factory=dict, hash=False)
    is_share_group: bool = False
    """Set during planning. A share group's partitions are all in `moves`, because its reset also discards state."""
    topic_ids: Mapping[str, bytes | None] = field(default_factory=dict, compare=False)
    """The IDs of the topics whose offsets were planned. A commit names only the topic."""
    offline: tuple[TopicPartition, ...] = ()
    """The selected partitions that have no leader, and so keep their offsets."""
    is_marked: bool = field(default=False, compare=False)
    """Whether the commit's metadata says that it is a reset."""

    @property
    def time_text(self) -> str:
        """Return the formatted target time, or an empty string if the target is not a time."""
        return format_timestamp_ms(self.value, self.zone) if self.aim is ResetTarget.TIME else ""

    @property
    def offsets(self) -> dict[TopicPartition, int]:
        """Return the offsets that all selected partitions will have after the reset."""
        return {**self.stays, **{(move.topic, move.index): move.after for move in self.moves}}

    @property
    def topics(self) -> tuple[str, ...]:
        """Return the selected topics or, if none were selected, the topics whose offsets change."""
        names = [name for name, _ in self.only] or [move.topic for move in self.moves]
        return tuple(dict.fromkeys(names))


def reset_from_file(group: str, file: str, offsets: Mapping[TopicPartition, int]) -> ResetOffsets:
    """Create the change that resets a group to the offsets read from a file."""
    indexes: dict[str, list[int]] = {}
    for topic, index in sorted(offsets):
        indexes.setdefault(topic, []).append(index)
    only = tuple((topic, tuple(partitions)) for topic, partitions in indexes.items())
    return ResetOffsets(group, ResetTarget.FILE, only=only, file=file, listed=offsets)


def parse_topic_selection(text: str) -> tuple[str, tuple[int, ...] | None]:
    """Parse `orders` or `orders:0,2` into a topic and its partitions (None for all). Raises ConfigError if invalid."""
    name, colon, numbers = text.partition(":")
    name = name.strip()
    parts = [part.strip() for part in numbers.split(",")] if colon else []
    if not name or _SEPARATOR.search(name) or any(not (part.isascii() and part.isdigit()) for part in parts):
        raise ConfigError(
            f"Invalid value {text!r}: expected a topic, or a topic with partitions, e.g. orders:0,2."
        )
    return name, tuple(int(part) for part in parts) if colon else None


def _parse_selection_field(text: str, now: FieldTimeContext) -> tuple[str, tuple[int, ...] | None]:
    """Parse a topic with optional partitions from an input field. Raises ValueError if it is invalid."""
    del now
    try:
        return parse_topic_selection(text)
    except ConfigError as error:
        raise ValueError(str(error)) from None


SKIP_LABEL: Final = "skip one record"
TIME_LABEL: Final = "a time"
RESET_FIELDS: Final = (
    Field("group", "Group", metavar="GROUP", is_needed=True, is_here=True),
    OneOf("aim", "To", (
        Field("skip_record", SKIP_LABEL, "Skip the next record. Requires --topic TOPIC:P.",
              option="--skip-record", is_flag=True),
        Field("to_latest", "latest", "Reset to the end offset of each partition.", option="--to-latest", is_flag=True),
        Field("to_time", TIME_LABEL,
              "Reset to the first record at or after this time, e.g. 2026-01-31T12:00, 'yesterday 12:00' "
              "or 2h (ago). "
              "The default time zone is UTC.", option="--to-time", metavar="TIME", read=parse_zoned_timestamp,
              value_label="Time"),
        Field("shift_by", "shift by N records",
              "Shift the offsets by N. A negative number rewinds.", option="--shift-by",
              metavar="N", read=parse_signed_number, value_label="Records", hint="a negative number rewinds"),
        Field("to_offset", "an offset", "Reset to this "
        "offset.", option="--to-offset", metavar="N", read=parse_whole_number,
              value_label="Offset"),
        Field("from_file", "offsets from a file",
              "Reset to the offsets in a CSV file. Each line is topic,partition,offset or "
              "group,topic,partition,offset.", option="--from-file", metavar="FILE", is_file=True,
              value_label="File", hint="CSV lines of topic,partition,offset"),
        Field("to_earliest", "earliest", "Reset to the log start offset of each partition.", option="--to-earliest",
              is_flag=True),
    )),
    Field("only", "Topics",
          "Reset only this topic or these partitions (repeatable). Required for a new group.  [default: "
          "all with committed offsets]",
          option="--topic", metavar="TOPIC[:P,P]", read=_parse_selection_field, is_many=True,
          hint="orders or orders:0,2 (needed to skip); empty: all"),
)  # fmt: skip
"""The input fields. The alternatives are named after the `ResetTarget` values.

A form opens on the first alternative, which is the most likely and the least harmful.
"""
