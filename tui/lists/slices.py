"""Running long computations in time slices, so that the caller can do other work in between."""

from collections.abc import Callable
from time import perf_counter
from typing import Final

from ktui.adapters.common.steps import Steps, run_steps_sync

__all__ = ("BUDGET_S", "SlicedRun", "Steps", "run_steps_sync")

BUDGET_S: Final = 0.004


class SlicedRun:
    """A computation that advances in time-limited slices. `result` is set once `is_done` is true."""

    def __init__(self, steps: Steps[object], *, clock: Callable[[], float] = perf_counter) -> None:
        self._steps = steps
        self._clock = clock
        self.is_done = False
        self.result: object = None

    def run_slice(self, budget_s: float = BUDGET_S) -> bool:
        """Run steps until the time budget is spent or the computation ends, and return whether it has ended."""
        deadline = self._clock() + budget_s
        try:
            while not self.is_done:
                next(self._steps)
                if self._clock() >= deadline:
                    break
        except StopIteration as stop:
            self.is_done = True
            self.result = stop.value
        return self.is_done
