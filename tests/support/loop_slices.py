"""Measures how long an event loop runs without yielding, in function calls, which do not depend on the machine."""

import asyncio
from asyncio.events import Handle
from collections.abc import Iterator
from contextlib import contextmanager
from cProfile import Profile
from typing import Final

import pytest

from tests.support.virtual_clock import real_monotonic

_LOOK_S: Final = 1e-5


class LoopSliceProfiler:
    """Profiles each slice of an event loop's work, which is one callback or one step of a task."""

    def __init__(self, patch: pytest.MonkeyPatch) -> None:
        self.largest = 0
        """The number of calls in the largest slice."""
        self.where = ""
        """The most frequently called function in the largest slice."""
        self.look_s = _LOOK_S
        """Each read advances the decoders' clock by this much, so that they yield by work done and not by time."""
        self._profile = Profile()
        self._clock = 0.0
        run = Handle._run

        def counted(handle: Handle) -> None:
            self._profile = Profile()
            self._profile.enable()
            try:
                run(handle)
            finally:
                self._profile.disable()
            self._record_slice()

        patch.setattr(Handle, "_run", counted)
        patch.setattr("ktui.adapters.common.steps.perf_counter", self._read_clock)
        # On virtual time, computing would never end a combined step.
        patch.setattr("ktui.adapters.common.steps.monotonic", real_monotonic)

    def _read_clock(self) -> float:
        self._clock += self.look_s
        return self._clock

    def _record_slice(self) -> None:
        called = self._profile.getstats()
        calls = sum(one.callcount for one in called)
        if calls > self.largest:
            self.largest = calls
            self.where = str(max(called, key=lambda one: one.callcount).code)

    async def most(self) -> int:
        """Return the number of calls in the largest slice so far, including the current one."""
        await asyncio.sleep(0)
        return self.largest

    @contextmanager
    def left_out(self) -> Iterator[None]:
        """Exclude the test's own work from the count."""
        self._profile.disable()
        try:
            yield
        finally:
            self._profile.enable()
