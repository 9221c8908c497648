"""Gives matched records on in the order of time, beside those who read them: a slow receiver holds up no reader."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from typing import Final

from ktui.adapters.common.steps import StepPace
from ktui.adapters.records.reading.partition_cursor import SILENT_S, named
from ktui.adapters.records.reading.run import TailContext
from ktui.adapters.records.reading.time_order import next_of

_AT_ONCE: Final = 1_000
"""Records that are given in one piece."""
_LOOK_S: Final = 0.05
"""Between two looks at who is silent, while records wait for others."""
_BREATH_S: Final = 0.001
"""As readers leave it to the thread that paints."""


async def hand_on(run: TailContext, topics: Sequence[TailContext] = ()) -> None:
    """Until the tail has ended and nothing waits any more. `topics`: those that read for it, if it reads several."""
    pace, parts = StepPace(), topics or (run,)
    while True:
        run.found.clear()
        holding = [(part, part.order.has_full) for part in parts if len(part.order)]
        is_starting = any(not part.cursors and part.stopped is None for part in topics)
        orders = [(part.order, _awaited(part, is_in_the_way=bool(holding))) for part in parts]
        some = None if is_starting else next_of(orders)
        if some is None:
            if run.stopped is not None and not holding:
                return
            await _more(run, _LOOK_S if holding else None)
            continue
        for start in range(0, len(some), _AT_ONCE):
            await run.give(some[start : start + _AT_ONCE])
        for part, had_full in holding:
            if had_full or not (part.spec.follows or len(part.order)):
                part.wake.set()
        if pace.is_over():
            await asyncio.sleep(_BREATH_S if run.spec.follows else 0)
            pace.restart()


def _awaited(run: TailContext, *, is_in_the_way: bool) -> list[int]:
    """The partitions that may still bring older records; those that others went on without are named."""
    if run.stopped is not None:
        return []
    now = asyncio.get_running_loop().time()
    if is_in_the_way:
        silent = [at for at, cursor in run.cursors.items() if cursor.is_left_out(now)]
        if silent:
            run.note_once(left_out(sorted(silent), run.patience_s))
    if run.is_guess_unconfirmed and not any(cursor.is_left_out(now) for cursor in run.cursors.values()):
        return list(run.cursors)  # The skipped partitions may still be read, and hold older records.
    return [at for at, cursor in run.cursors.items() if cursor.is_awaited(now)]


async def _more(run: TailContext, within_s: float | None) -> None:
    try:
        async with asyncio.timeout(within_s):
            await run.found.wait()
    except TimeoutError:
        return


def left_out(partitions: list[int], waited_s: float = SILENT_S) -> str:
    """Whose records come whenever they do."""
    its = "its" if len(partitions) == 1 else "their"
    silence = f"{named(partitions)} returned no data for {waited_s:g}s"
    return (
        f"{silence}. Reading continued with the other partitions, so {its} records may appear out of order."
    )
