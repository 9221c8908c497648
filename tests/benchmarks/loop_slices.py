"""Measures how long an event loop runs without yielding, in CPU time, which excludes waits for other threads."""

from __future__ import annotations

import time
from asyncio.events import Handle
from collections.abc import Iterator
from contextlib import contextmanager

import pytest


class LoopSlices:
    """The slices of a loop's work, each of which is one callback or one step of a task."""

    def __init__(self) -> None:
        self.longest_s = 0.0
        self.where = ""

    def note(self, handle: Handle, took_s: float) -> None:
        if took_s > self.longest_s:
            self.longest_s, self.where = took_s, repr(handle)[:200]


@contextmanager
def measure_loop_slices(pieces: LoopSlices | None = None) -> Iterator[LoopSlices]:
    """Measure every loop that runs during the block, starting with its next slice."""
    pieces, run = pieces or LoopSlices(), Handle._run

    def timed(handle: Handle) -> None:
        began = time.thread_time()
        run(handle)
        pieces.note(handle, time.thread_time() - began)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(Handle, "_run", timed)
        yield pieces
