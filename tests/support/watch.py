"""Polls servers from background threads, and records each response with its time."""

import threading
import time
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from types import TracebackType
from typing import Final, Self

from tests.support.patience import patient

PERIOD_S: Final = 0.1


@dataclass(frozen=True, slots=True)
class PollResponse[T]:
    """One server's response."""

    at: float
    """The `time.monotonic()` at which the response arrived."""
    value: T
    who: str


class ServerPoller[T]:
    """Polls each server ten times per second. A server that hangs does not delay the others."""

    def __init__(self, ask: Mapping[str, Callable[[], T | None]], *, period_s: float = PERIOD_S) -> None:
        """`ask` maps names to polling functions, which return None if there is no response."""
        self._period_s = period_s
        self._answers: list[PollResponse[T]] = []
        self._changed = threading.Condition()
        self._is_over = threading.Event()
        for who, question in ask.items():
            threading.Thread(target=self._run, args=(who, question), name=f"watch {who}", daemon=True).start()

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self, _kind: type[BaseException] | None, _error: BaseException | None, _trace: TracebackType | None
    ) -> None:
        self.close()

    def close(self) -> None:
        """Stop polling. Requests in flight finish by themselves."""
        self._is_over.set()

    def responses(self) -> list[PollResponse[T]]:
        """Return all responses so far, oldest first."""
        with self._changed:
            return list(self._answers)

    def first(
        self, is_wanted: Callable[[T], bool], within_s: float, *, since: float | None = None
    ) -> PollResponse[T]:
        """Wait for the first matching response that is not older than `since` (default: now), and return it."""
        start = time.monotonic() if since is None else since
        within_s = patient(within_s)
        until = time.monotonic() + within_s
        seen = 0
        with self._changed:
            while True:
                for answer in self._answers[seen:]:
                    if answer.at >= start and is_wanted(answer.value):
                        return answer
                seen = len(self._answers)
                left = until - time.monotonic()
                if left <= 0:
                    newest = self._answers[-1] if self._answers else None
                    raise AssertionError(
                        f"no matching response within {within_s} s; the latest response: {newest}"
                    )
                self._changed.wait(left)

    def _run(self, who: str, question: Callable[[], T | None]) -> None:
        while not self._is_over.is_set():
            started = time.monotonic()
            value = question()
            at = time.monotonic()
            if value is not None:
                with self._changed:
                    self._answers.append(PollResponse(at, value, who))
                    self._changed.notify_all()
            self._is_over.wait(max(0.0, started + self._period_s - time.monotonic()))
