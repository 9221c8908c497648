"""Tunes the garbage collector, so that the long-lived objects of a large cluster are not scanned repeatedly.

The CLI starts with collection disabled until it knows which command to run. The console uses short collections,
so that none of them delays a key press.
"""

import gc
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Final

MIN_OBJECTS_TO_FREEZE: Final = 1_000
CONSOLE_MIN_OBJECTS_TO_FREEZE: Final = 20_000
"""The minimum number of new objects worth freezing while the console runs. Fewer are scanned in milliseconds.
Frozen objects with reference cycles, such as closed screens and connection errors, are never freed.
"""
SHORT_PAUSE_THRESHOLDS: Final = (5_000, 10, 1_000)
STEADY_STATE_THRESHOLDS: Final = (5_000, 10, 5)
"""The thresholds after the first load. They also scan the oldest generation, where the remains of dead
connections are.
"""
THROUGHPUT_THRESHOLDS: Final = (200_000, 10, 10)
"""The thresholds for one-shot commands. The first exceeds the number of objects that a command creates at start-up."""


def collect_rarely() -> None:
    """Prefer throughput to short pauses, for commands that print a result and exit."""
    gc.set_threshold(*THROUGHPUT_THRESHOLDS)


def collect_with_short_pauses() -> None:
    """Tune the garbage collector for short pauses.

    With 200,000 partitions, a single collection was measured to block the UI's event loop for up to 90 ms.
    """
    gc.set_threshold(*SHORT_PAUSE_THRESHOLDS)


def freeze_loaded_objects() -> None:
    """Exclude all existing objects from future collections. Call this after the first load, whose objects are
    long-lived.
    """
    gc.freeze()
    if gc.get_threshold() == SHORT_PAUSE_THRESHOLDS:
        gc.set_threshold(*STEADY_STATE_THRESHOLDS)


@contextmanager
def freeze_allocations(objects: int | None = None, *, least: int = MIN_OBJECTS_TO_FREEZE) -> Iterator[None]:
    """Pause garbage collection in a block that creates long-lived objects, and freeze them afterwards if there
    are many.

    `objects` is the expected count. If it is None, the actual count is compared with `least`. Scanning the
    objects repeatedly would take as long as creating them, and would block all threads. Cycles that are garbage
    at the time of the freeze are retained too, which costs a few kilobytes.
    """
    if not gc.isenabled() or (objects is not None and objects < MIN_OBJECTS_TO_FREEZE):
        yield
        return
    gc.disable()
    before, *_ = gc.get_count()
    try:
        yield
    finally:
        if objects is not None or gc.get_count()[0] - before >= least:
            gc.freeze()
        gc.enable()
