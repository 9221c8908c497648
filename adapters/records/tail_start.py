"""Start positions for a tail, and the parser for them."""

import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import UTC, tzinfo
from typing import Final

from ktui.adapters.common.formats import counted
from ktui.adapters.common.parsing.timestamps import (
    TIME_FORMAT_HINT,
    InvalidTimeError,
    format_timestamp_ms,
    parse_timestamp_ms,
)
from ktui.frozen import frozen

_LAST_N_PATTERN: Final = re.compile(r"-(\d{1,18})")
_OFFSET_PATTERN: Final = re.compile(r"\+(\d{1,18})")


@frozen
class Latest:
    """A start position at the end of each partition, so that only new records are read."""

    def __str__(self) -> str:
        return "latest"


@frozen
class Earliest:
    """A start position at the oldest retained record of each partition."""

    def __str__(self) -> str:
        return "earliest"


@frozen
class LastRecords:
    """A start position `count` records before the end of each partition.

    Above one thousand, `count` is measured in offsets instead of records.
    """

    count: int

    def __str__(self) -> str:
        return f"-{self.count}"


@frozen
class Offset:
    """A start position at the same offset in every partition, or at the nearest offset that exists."""

    offset: int

    def __str__(self) -> str:
        return f"+{self.offset}"


@dataclass(frozen=True)
class StartOffsets:
    """A start position with one offset per partition. Unlisted partitions start at their earliest offset."""

    by_partition: Mapping[int, int] = field(hash=False)

    def __str__(self) -> str:
        return ",".join(f"p{index}+{offset}" for index, offset in sorted(self.by_partition.items()))


@frozen
class Since:
    """A start position at the first record with a timestamp at or after `at_ms`.

    Partitions without such a record start at their end.
    """

    at_ms: int
    text: str = ""
    """The timestamp formatted for display, including its time zone."""

    def __str__(self) -> str:
        return self.text or format_timestamp_ms(self.at_ms, UTC)


Start = Latest | Earliest | LastRecords | Offset | StartOffsets | Since
LATEST: Final = Latest()
EARLIEST: Final = Earliest()


def describe_range(start: Start) -> str | None:
    """Return a noun phrase for the records that a start position selects, or None if it selects all."""
    match start:
        case Earliest():
            return None
        case Latest():
            return "the records since reading began"
        case LastRecords(1):
            return "the last record of each partition"
        case LastRecords(count):
            return f"the last {counted(count, 'record')} of each partition"
        case Offset(offset):
            return f"the records from offset {offset}"
        case StartOffsets():
            return f"the records from offsets {start}"
        case Since():
            return f"the records since {start}"


def parse_start(text: str, now_ms: int, zone: tzinfo | None = UTC) -> Start:
    """Parse a start position: `earliest`, `latest`, `-N`, `+OFFSET` or a timestamp (see `parse_timestamp_ms`).

    Raises ValueError with a user-facing message if the text is invalid.
    """
    match text.strip().lower():
        case "latest" | "end":
            return LATEST
        case "earliest" | "beginning":
            return EARLIEST
    back = _LAST_N_PATTERN.fullmatch(text.strip())
    offset = _OFFSET_PATTERN.fullmatch(text.strip())
    if back is not None:
        return LastRecords(int(back[1]))
    if offset is not None:
        return Offset(int(offset[1]))
    try:
        at_ms = parse_timestamp_ms(text, now_ms, zone)
    except InvalidTimeError as error:
        advice = error.advice
        if advice.startswith(TIME_FORMAT_HINT):
            advice = advice.replace(
                "expected", "expected earliest, latest, -N (N records back), +OFFSET, or", 1
            )
        raise ValueError(f"{text!r} is not a valid start position: {advice}") from None
    return Since(at_ms, format_timestamp_ms(at_ms, zone))
