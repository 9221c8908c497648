"""Where in the partitions a tail begins."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import UTC, tzinfo
from typing import Final

from ktui.adapters.typed.moments import ADVICE, NotAMoment, read_moment, written
from ktui.frozen import frozen

_BACK: Final = re.compile(r"-(\d{1,18})")
_OFFSET: Final = re.compile(r"\+(\d{1,18})")


@frozen
class Latest:
    """Only what is written from now on."""

    def __str__(self) -> str:
        return "latest"


@frozen
class Earliest:
    """The oldest record that is still there."""

    def __str__(self) -> str:
        return "earliest"


@frozen
class Back:
    """This many records before the end of each partition; of more than a thousand, this many offsets."""

    count: int

    def __str__(self) -> str:
        return f"-{self.count}"


@frozen
class Offset:
    """The same offset in every partition; the nearest that is there where it is not."""

    offset: int

    def __str__(self) -> str:
        return f"+{self.offset}"


@dataclass(frozen=True)
class StartOffsets:
    """An offset for each partition; partitions that are not named begin at their earliest."""

    by_partition: Mapping[int, int] = field(hash=False)

    def __str__(self) -> str:
        return ",".join(f"p{index}+{offset}" for index, offset in sorted(self.by_partition.items()))


@frozen
class Since:
    """The first record whose timestamp is this one or later; partitions without one begin at their end."""

    at_ms: int
    text: str = ""
    """For people: the moment with its zone."""

    def __str__(self) -> str:
        return self.text or written(self.at_ms, UTC)


Start = Latest | Earliest | Back | Offset | StartOffsets | Since
LATEST: Final = Latest()
EARLIEST: Final = Earliest()


def parse_start(text: str, now_ms: int, zone: tzinfo | None = UTC) -> Start:
    """`earliest`, `latest`, `-N`, `+OFFSET`, or a moment (see `read_moment`). ValueError with a sentence."""
    match text.strip().lower():
        case "latest" | "end":
            return LATEST
        case "earliest" | "beginning":
            return EARLIEST
    back, offset = _BACK.fullmatch(text.strip()), _OFFSET.fullmatch(text.strip())
    if back is not None:
        return Back(int(back[1]))
    if offset is not None:
        return Offset(int(offset[1]))
    try:
        at_ms = read_moment(text, now_ms, zone)
    except NotAMoment as error:
        advice = error.advice
        if advice.startswith(ADVICE):
            advice = advice.replace(
                "expected", "expected earliest, latest, -N (N records back), +OFFSET, or", 1
            )
        raise ValueError(f"{text!r} is not a valid start position: {advice}") from None
    return Since(at_ms, written(at_ms, zone))
