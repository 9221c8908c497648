"""Delivery of matched records in timestamp order. It runs in its own task, so a slow receiver does not block
the readers.
"""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from typing import Final

from ktui.adapters.common.steps import StepPace
from ktui.adapters.records.reading.partition_cursor import SILENT_S, named
from ktui.adapters.records.reading.run import TailContext
from ktui.adapters.records.reading.time_order import next_of

_AT_ONCE: Final = 1_000
"""The maximum number of records per delivery."""
_LOOK_S: Final = 0.05
"""The interval between checks for silent partitions while records are waiting."""
_BREATH_S: Final = 0.001
"""The pause that lets the UI thread run, as in the readers."""


async def hand_on(run: TailContext, topics: Sequence[TailContext] = ()) -> None:
    """Deliver matched records in timestamp order until the tail has ended and none are left.

    `topics` holds the context of each topic if the tail reads several.
    """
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
    """Return the partitions that may still produce older records.

    If records are waiting, add a note about silent partitions that are no longer waited for.
    """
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
    """Wait until the readers signal progress or the timeout expires."""
    try:
        async with asyncio.timeout(within_s):
            await run.found.wait()
    except TimeoutError:
        return


def left_out(partitions: list[int], waited_s: float = SILENT_S) -> str:
    """Return the warning that these partitions were silent, so their records may appear out of order."""
    its = "its" if len(partitions) == 1 else "their"
    silence = f"{named(partitions)} returned no data for {waited_s:g}s"
    return (
        f"{silence}. Reading continued with the other partitions, so {its} records may appear out of order."
    )
