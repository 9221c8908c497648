"""How much of an event loop's work is done in one piece, counted in calls of functions: the same on every machine."""

from __future__ import annotations

import asyncio
from asyncio.events import Handle
from collections.abc import Iterator
from contextlib import contextmanager
from cProfile import Profile
from typing import Final

import pytest

_LOOK_S: Final = 1e-5


class Pieces:
    """What a loop does between two looks at what else there is to do: one callback, or one step of a task."""

    def __init__(self, patch: pytest.MonkeyPatch) -> None:
        self.largest = 0
        """Calls in one piece."""
        self.where = ""
        """What was called most in it."""
        self.look_s = _LOOK_S
        """By so much goes the clock of long decodes at each look at it, so that they pause by their work."""
        self._profile, self._clock = Profile(), 0.0
        run = Handle._run

        def counted(handle: Handle) -> None:
            self._profile = Profile()
            self._profile.enable()
            try:
                run(handle)
            finally:
                self._profile.disable()
            self._note()

        patch.setattr(Handle, "_run", counted)
        patch.setattr("ktui.adapters.common.steps.perf_counter", self._look)

    def _look(self) -> float:
        self._clock += self.look_s
        return self._clock

    def _note(self) -> None:
        called = self._profile.getstats()
        calls = sum(one.callcount for one in called)
        if calls > self.largest:
            self.largest, self.where = calls, str(max(called, key=lambda one: one.callcount).code)

    async def most(self) -> int:
        """Calls in the largest piece so far, the one that asks for it included."""
        await asyncio.sleep(0)
        return self.largest

    @contextmanager
    def left_out(self) -> Iterator[None]:
        """What a test does itself meanwhile."""
        self._profile.disable()
        try:
            yield
        finally:
            self._profile.enable()
