"""Questions around a change: what is good to know and not needed, and UNKNOWN where no answer came."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable
from enum import Enum
from typing import Final, TypeVar

from ktui import old_names_of
from ktui.adapters.common.errors import AdapterError

WITHIN_S: Final = 3.0
T = TypeVar("T")


class Unknown(Enum):
    """The type of UNKNOWN: it looks like no answer, so that nobody takes it for "none" or "no"."""

    UNKNOWN = "not known"

    def __bool__(self) -> bool:
        raise TypeError("UNKNOWN has no truth value: check `is UNKNOWN` first.")


UNKNOWN: Final = Unknown.UNKNOWN


async def best_effort(question: Awaitable[T], *, within_s: float = WITHIN_S) -> T | Unknown:
    """The answer, or UNKNOWN when it fails or takes too long."""
    try:
        return await asyncio.wait_for(question, within_s)
    except (AdapterError, TimeoutError):
        return UNKNOWN


def or_none(answer: T | Unknown) -> T | None:
    """For those to whom None says "not known"."""
    return None if answer is UNKNOWN else answer


__getattr__ = old_names_of(__name__)
