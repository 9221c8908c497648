"""Delivery of matched records in timestamp order. It runs in its own task, so a slow receiver does not block
the readers.
"""

import asyncio
from collections.abc import Sequence
from math import inf
from typing import Final

from ktui.adapters.common.steps import StepTimer
from ktui.adapters.records.reading.context import TailContext
from ktui.adapters.records.reading.partition_cursor import SILENCE_TIMEOUT_S, format_partitions
from ktui.adapters.records.reading.time_order import merge_ready_records

_CHUNK_RECORDS: Final = 1_000
"""The maximum number of records per delivery."""
_SILENCE_CHECK_INTERVAL_S: Final = 0.05
"""The interval between checks for silent partitions while records are waiting."""
_MAX_LATENESS_S: Final = 0.5
"""A longer time between two such checks means that ktui itself was suspended, starved or blocked by its receiver."""
_YIELD_S: Final = 0.001
"""The pause that lets the UI thread run, as in the readers."""


async def deliver_records(run: TailContext, topics: Sequence[TailContext] = ()) -> None:
    """Deliver matched records in timestamp order until the tail has ended and none are left.

    `topics` holds the context of each topic if the tail reads several.
    """
    pace = StepTimer()
    parts = topics or (run,)
    loop = asyncio.get_running_loop()
    checked_at = inf
    while True:
        run.found.clear()
        if (late_s := loop.time() - checked_at) > _MAX_LATENESS_S:
            _excuse_silence(parts, late_s)
        buffering = [(part, part.order.has_full) for part in parts if len(part.order)]
        checked_at = loop.time() if buffering else inf
        is_starting = any(not part.cursors and part.stopped is None for part in topics)
        orders = [(part.order, _awaited_partitions(part, is_in_the_way=bool(buffering))) for part in parts]
        records = None if is_starting else merge_ready_records(orders)
        if records is None:
            if run.stopped is not None and not buffering:
                return
            await _wait_for_progress(run, _SILENCE_CHECK_INTERVAL_S if buffering else None)
            continue
        for start in range(0, len(records), _CHUNK_RECORDS):
            await run.deliver(records[start : start + _CHUNK_RECORDS])
        for part, had_full in buffering:
            if had_full or not (part.spec.follows or len(part.order)):
                part.wake.set()
        if pace.is_over():
            await asyncio.sleep(_YIELD_S if run.spec.follows else 0)
            pace.restart()


def _excuse_silence(parts: Sequence[TailContext], late_s: float) -> None:
    """Do not count a period in which ktui was not listening as silence. A response may be waiting in its socket."""
    now = asyncio.get_running_loop().time()
    for part in parts:
        for cursor in part.cursors.values():
            if cursor.silent_since is not None:
                cursor.silent_since = min(now, cursor.silent_since + late_s)


def _awaited_partitions(context: TailContext, *, is_in_the_way: bool) -> list[int]:
    """Return the partitions that may still produce older records.

    If records are waiting, add a note about silent partitions that are no longer waited for.
    """
    if context.stopped is not None:
        return []
    now = asyncio.get_running_loop().time()
    if is_in_the_way:
        stalled = [cursor for cursor in context.cursors.values() if cursor.is_stalled(now)]
        if overdue := sorted(cursor.partition for cursor in stalled if cursor.is_overdue):
            context.note_once(_out_of_order_message(overdue, "did not respond at the start"))
        if silent := sorted(cursor.partition for cursor in stalled if not cursor.is_overdue):
            context.note_once(silent_partitions_message(silent, context.patience_s))
    if (own := context.key_cursor) is not None and own.has_match:
        # The other partitions rarely have the key, and reading them can take long.
        return [own.partition] if own.is_awaited(now) else []
    return [partition for partition, cursor in context.cursors.items() if cursor.is_awaited(now)]


async def _wait_for_progress(context: TailContext, timeout_s: float | None) -> None:
    """Wait until the readers signal progress or the timeout expires."""
    try:
        async with asyncio.timeout(timeout_s):
            await context.found.wait()
    except TimeoutError:
        return


def silent_partitions_message(partitions: list[int], waited_s: float = SILENCE_TIMEOUT_S) -> str:
    """Return the warning that these partitions were silent, so their records may appear out of order."""
    return _out_of_order_message(partitions, f"returned no data for {waited_s:g}s")


def _out_of_order_message(partitions: list[int], problem: str) -> str:
    its = "its" if len(partitions) == 1 else "their"
    silence = f"{format_partitions(partitions)} {problem}"
    return (
        f"{silence}. Reading continued with the other partitions, so {its} records may appear out of order."
    )
