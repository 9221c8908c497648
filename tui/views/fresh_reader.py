"""Something that is asked for while it is looked at, again and again, through the thread of the feed."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from typing import TYPE_CHECKING, Final, Generic, TypeVar

from textual.widget import Widget

from ktui.adapters.cluster.model import Fault
from ktui.adapters.common.errors import AdapterError
from ktui.tui.console.asking import on_feed
from ktui.tui.console.state import ConsoleState

if TYPE_CHECKING:
    from ktui.adapters.live.connect import Cluster

T = TypeVar("T")
RETRY_S: Final = 10.0
"""A request that failed is repeated within this time, however long its usual period is."""


class FreshReader(Generic[T]):
    """`value` is that of the newest answer, `error` why the newest question had none."""

    def __init__(
        self,
        state: ConsoleState,
        owner: Widget,
        changed: Callable[[], None],
        ask: Callable[[Cluster], Awaitable[T]],
        *,
        period_s: float,
        rests: float = 0.0,
    ) -> None:
        """`rests`: pauses that many times as long as the last answer took, where a question costs brokers much."""
        self._state = state
        self._owner = owner
        self._changed = changed
        self._ask = ask
        self._period_s = period_s
        self._rests = rests
        self._took_s = 0.0
        self._asked_at: float | None = None
        self._refreshes = state.refreshes
        self._is_asking = False
        self.value: T | None = None
        self.error: AdapterError | None = None
        self._failing_since = 0.0
        self._heard_at: float | None = None

    def keep_fresh(self) -> None:
        """Ask again after a period or after a refresh, unless a request is under way."""
        state, now = self._state, self._state.monotonic()
        period_s = max(self._period_s, self._rests * self._took_s)
        period_s = period_s if self.error is None else min(period_s, RETRY_S)
        period_s *= max(1.0, state.pace)
        is_wanted = self._refreshes != state.refreshes
        is_fresh = self._asked_at is not None and now - self._asked_at < period_s and not is_wanted
        if self._is_asking or is_fresh or state.is_paused or not state.newest.brokers_loaded:
            return
        self._asked_at, self._refreshes, self._is_asking = now, state.refreshes, True
        self._owner.run_worker(self._go(), group=f"fresh-{id(self)}", exclusive=True, exit_on_error=False)

    def make_stale(self) -> None:
        """The question has changed: ask at the next occasion."""
        self._asked_at = None

    def age_s(self) -> float | None:
        """Of `value`."""
        return None if self._heard_at is None else self._state.monotonic() - self._heard_at

    def faults(self, what: str, where: str = "cluster") -> tuple[Fault, ...]:
        """Why `value` is an old one; without any, the empty place says why."""
        if self.error is None or self.value is None:
            return ()
        return (Fault(what, where, str(self.error), self._failing_since),)

    async def _go(self) -> None:
        began = self._state.monotonic()
        try:
            self.value, self.error = await on_feed(self._state.feed, self._ask), None
            self._heard_at = self._state.monotonic()
        except AdapterError as error:
            if self.error is None:
                self._failing_since = self._state.now()
            self.error = error
        finally:
            self._is_asking, self._took_s = False, self._state.monotonic() - began
        self._changed()
