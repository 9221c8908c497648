"""What a reset of offsets asks for: where to, and in which partitions."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import field
from datetime import UTC, tzinfo
from enum import StrEnum
from typing import Final

from ktui.adapters.changes.groups.offsets_operation import OffsetsChange
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.typed.fields import Field, Now, OneOf, moment, signed_number, whole_number
from ktui.adapters.typed.moments import written
from ktui.frozen import frozen

_BETWEEN: Final = re.compile(r"[\s,;]")
"""In no name of a topic: somebody meant several."""


class ResetTarget(StrEnum):
    """Where to; the words are the options of the command."""

    EARLIEST = "to-earliest"
    LATEST = "to-latest"
    OFFSET = "to-offset"
    TIME = "to-time"
    """The first record that is as new: milliseconds since the epoch."""
    SHIFT = "shift-by"
    SKIP = "skip-record"
    """Behind the record that would be read next."""
    FILE = "from-file"
    """Another one for each partition."""


NEEDS_VALUE: Final = frozenset({ResetTarget.OFFSET, ResetTarget.TIME, ResetTarget.SHIFT})


@frozen
class Move:
    """Of one partition; None: nothing is committed."""

    topic: str
    index: int
    before: int | None
    after: int


@frozen
class ResetOffsets(OffsetsChange):
    """`only`: topics with partition indexes (None: all of it); empty: every partition that has an offset."""

    aim: ResetTarget
    value: int = 0
    only: tuple[tuple[str, tuple[int, ...] | None], ...] = ()
    moves: tuple[Move, ...] = ()
    """Known once it is planned; partitions that are there already are left out."""
    stays: Mapping[TopicPartition, int] = field(default_factory=dict, hash=False)
    """Those, with their offsets."""
    zone: tzinfo | None = UTC
    """In which a time is written for people. None: this machine's."""
    file: str = ""
    """Where the offsets of `listed` come from."""
    listed: Mapping[TopicPartition, int] = field(default_factory=dict, hash=False)

    @property
    def time_text(self) -> str:
        return written(self.value, self.zone) if self.aim is ResetTarget.TIME else ""

    @property
    def offsets(self) -> dict[TopicPartition, int]:
        """All that the group has afterwards in the partitions that it is about."""
        return {**self.stays, **{(move.topic, move.index): move.after for move in self.moves}}

    @property
    def topics(self) -> tuple[str, ...]:
        names = [name for name, _ in self.only] or [move.topic for move in self.moves]
        return tuple(dict.fromkeys(names))


def reset_to_file(group: str, file: str, offsets: Mapping[TopicPartition, int]) -> ResetOffsets:
    """To what stands in a file."""
    indexes: dict[str, list[int]] = {}
    for topic, index in sorted(offsets):
        indexes.setdefault(topic, []).append(index)
    only = tuple((topic, tuple(some)) for topic, some in indexes.items())
    return ResetOffsets(group, ResetTarget.FILE, only=only, file=file, listed=offsets)


def parse_only(text: str) -> tuple[str, tuple[int, ...] | None]:
    """`orders` or `orders:0,2`; ConfigError says what is wrong."""
    name, colon, numbers = text.partition(":")
    name = name.strip()
    parts = [part.strip() for part in numbers.split(",")] if colon else []
    if not name or _BETWEEN.search(name) or any(not (part.isascii() and part.isdigit()) for part in parts):
        raise ConfigError(
            f"Invalid value {text!r}: expected a topic, or a topic with partitions, e.g. orders:0,2."
        )
    return name, tuple(int(part) for part in parts) if colon else None


def _partitions(text: str, now: Now) -> tuple[str, tuple[int, ...] | None]:
    del now
    try:
        return parse_only(text)
    except ConfigError as error:
        raise ValueError(str(error)) from None


FIELDS: Final = (
    Field("group", "Group", metavar="GROUP", is_needed=True, is_here=True),
    OneOf("aim", "To", (
        Field("skip_record", "skip one record", "Skip the next record. Requires --topic TOPIC:P.",
              option="--skip-record", is_flag=True),
        Field("to_latest", "latest", "Reset to the end offset of each partition.", option="--to-latest", is_flag=True),
        Field("to_time", "a time",
              "Reset to the first record at or after this time, e.g. 2026-01-31T12:00, 'yesterday 12:00' "
              "or 2h (ago). The default time zone is UTC.", option="--to-time", metavar="TIME", read=moment,
              value_label="Time"),
        Field("shift_by", "shift by N records",
              "Shift the offsets by N. A negative number rewinds.", option="--shift-by",
              metavar="N", read=signed_number, value_label="Records", hint="a negative number rewinds"),
        Field("to_offset", "an offset", "Reset to this offset.", option="--to-offset", metavar="N", read=whole_number,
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
          option="--topic", metavar="TOPIC[:P,P]", read=_partitions, is_many=True,
          hint="orders or orders:0,2 (needed to skip); empty: all"),
)  # fmt: skip
"""The ways have the names of `ResetTarget`. A form opens on the first: the most likely one, and the least harmful."""
