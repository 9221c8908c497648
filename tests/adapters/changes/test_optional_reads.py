"""What is good to know for a plan: no answer is UNKNOWN, which is neither yes nor no."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable

import pytest

from ktui.adapters.changes.optional_reads import UNKNOWN, best_effort, unknown_to_none
from ktui.adapters.common.errors import NoResponseError


async def none_there() -> None:
    return None


async def silent() -> None:
    await asyncio.Event().wait()


async def failing() -> None:
    raise NoResponseError("nobody is there")


@pytest.mark.parametrize(
    ("question", "told"), [(none_there(), None), (silent(), UNKNOWN), (failing(), UNKNOWN)]
)
async def test_no_answer_is_not_the_answer_none(question: Awaitable[None], told: object) -> None:
    assert await best_effort(question, within_s=0.01) is told


def test_nobody_asks_it_for_yes_or_no() -> None:
    with pytest.raises(TypeError, match="UNKNOWN has no truth value"):
        bool(UNKNOWN)
    assert unknown_to_none(UNKNOWN) is None
    assert unknown_to_none(0) == 0
