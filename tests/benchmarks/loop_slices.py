"""How long a loop works in one piece, in processor time: without what it waits for other threads."""

from __future__ import annotations

import time
from asyncio.events import Handle
from collections.abc import Iterator
from contextlib import contextmanager

import pytest


class LoopPieces:
    """Between two looks at what else there is to do: one callback, or one step of a task."""

    def __init__(self) -> None:
        self.longest_s = 0.0
        self.where = ""

    def note(self, handle: Handle, took_s: float) -> None:
        if took_s > self.longest_s:
            self.longest_s, self.where = took_s, repr(handle)[:200]


@contextmanager
def loop_pieces(pieces: LoopPieces | None = None) -> Iterator[LoopPieces]:
    """Of every loop that runs meanwhile, from the next piece on."""
    pieces, run = pieces or LoopPieces(), Handle._run

    def timed(handle: Handle) -> None:
        began = time.thread_time()
        run(handle)
        pieces.note(handle, time.thread_time() - began)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(Handle, "_run", timed)
        yield pieces
