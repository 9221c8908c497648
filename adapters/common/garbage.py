"""Garbage collection, of which a large cluster would make much: what stays is not looked through again and again.

The command line begins without any, until it is known what to do. The console collects in short steps, so that
none holds up a key.
"""

from __future__ import annotations

import gc
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Final

MANY: Final = 1_000
WORTH_KEEPING: Final = 20_000
"""Objects, while the console runs; fewer are looked through in milliseconds. What is left out of collections stays for
ever if it is garbage one day and knows itself: screens that were left, errors of connections that died."""
IN_SHORT_STEPS: Final = (5_000, 10, 1_000)
AFTER_THE_LOAD: Final = (5_000, 10, 5)
"""Also what is old is looked through now and then: what dead connections leave is found only there."""
RARELY: Final = (200_000, 10, 10)
"""More objects than a command creates while it starts."""


def collect_rarely() -> None:
    """Prefer throughput to short pauses, for commands that print a result and exit."""
    gc.set_threshold(*RARELY)


def collect_in_short_steps() -> None:
    """Measured at 200,000 partitions: the screen's loop was held up to 90 ms by one collection."""
    gc.set_threshold(*IN_SHORT_STEPS)


def keep_what_is_loaded() -> None:
    """From now on nothing that is there is looked through: after the first load, which stays for long."""
    gc.freeze()
    if gc.get_threshold() == IN_SHORT_STEPS:
        gc.set_threshold(*AFTER_THE_LOAD)


@contextmanager
def kept(objects: int | None = None, *, least: int = MANY) -> Iterator[None]:
    """Around work that makes about this many objects which are not garbage; None: that turns out.

    Many of them are left out of every collection from then on: looking through them again and again takes as long as
    making them, and holds all threads. Cycles that are garbage at this very moment stay as well: some kilobytes.
    """
    if not gc.isenabled() or (objects is not None and objects < MANY):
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
