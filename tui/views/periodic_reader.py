"""Repeats a request on the feed's thread for as long as a view needs its result."""

import asyncio
from collections.abc import Awaitable, Callable
from concurrent.futures import Future
from functools import partial
from typing import Final

from textual.widget import Widget

from ktui.adapters.client.connections.gate.activity import Activity, automatic
from ktui.adapters.cluster.model import ReadFailure
from ktui.adapters.common.concurrency import shielded
from ktui.adapters.common.errors import AdapterError, FailureKind
from ktui.tui.console.state import ConsoleState
lazy from ktui.adapters.live.connect import LiveCluster

MAX_RETRY_INTERVAL_S: Final = 10.0
"""The longest wait before a failed request is retried, regardless of its normal period."""


class PeriodicReader[T]:
    """A cache for the result of one request, which is repeated when the owning view finds it out of date.

    `value` holds the last successful result. `error` holds the error of the last request, or None if it
    succeeded. The first request, and one after `invalidate` or a refresh, is the user's. Repeats are automatic.
    """

    def __init__(
        self,
        state: ConsoleState,
        owner: Widget,
        changed: Callable[[], None],
        ask: Callable[[LiveCluster], Awaitable[T]],
        *,
        period_s: float,
        rests: float = 0.0,
        retries: bool = True,
        is_preview: bool = False,
    ) -> None:
        """Create a reader that runs `ask` on the feed's thread and calls `changed` after each attempt.

        `rests` throttles requests that are expensive for brokers: the period is at least `rests` times the
        duration of the last request. Without `retries`, a failed request also waits for the whole period.
        `is_preview` makes all requests automatic, for data that the user has not asked for.
        """
        self._state = state
        self._owner = owner
        self._on_change = changed
        self._fetch = ask
        self._period_s = period_s
        self._duration_factor = rests
        self._retries = retries
        self._is_preview = is_preview
        self._activity = Activity()
        self._last_duration_s = 0.0
        self._requested_at: float | None = None
        self._started_at = 0.0
        self._refreshes = state.refreshes
        self._request: Future[T] | None = None
        """The request that is in flight."""
        self.value: T | None = None
        self.error: AdapterError | None = None
        self._withheld: AdapterError | None = None
        """The reason why `value` is not refreshed, although nothing has failed."""
        self._failing_since = 0.0
        self._received_at: float | None = None

    def refresh_if_due(self) -> None:
        """Start a background request if the period has elapsed or the user has requested a refresh.

        Does nothing while a request is in flight, the console is paused or the brokers are not loaded yet.
        """
        state = self._state
        now = self._state.monotonic()
        period_s = max(self._period_s, self._duration_factor * self._last_duration_s)
        if self.error is not None and self._retries:
            period_s = min(period_s, MAX_RETRY_INTERVAL_S)
        period_s *= max(1.0, state.pace)
        is_refresh_requested = self._refreshes != state.refreshes
        is_explicit = not self._is_preview and (self._requested_at is None or is_refresh_requested)
        if is_explicit and self._activity.is_held:
            self.cancel()  # The user must not wait behind a repeat that the traffic limit holds.
        is_fresh = (
            self._requested_at is not None
            and now - self._requested_at < period_s
            and not is_refresh_requested
        )
        if self._request is not None or is_fresh or state.is_paused or not state.newest.brokers_loaded:
            return
        self._requested_at = self._started_at = now
        self._refreshes = state.refreshes
        self._activity = Activity()
        self._request = state.feed.submit(
            self._fetch if is_explicit else partial(self._fetch_automatically, self._activity)
        )
        self._owner.run_worker(
            self._store_result(self._request), group=f"fresh-{id(self)}", exit_on_error=False
        )

    async def _fetch_automatically(self, activity: Activity, cluster: LiveCluster) -> T:
        with automatic(activity):
            return await self._fetch(cluster)

    def cancel(self) -> None:
        """Stop the request that is in flight, if any, and make it due again. The value is kept."""
        if self._request is not None and self._request.cancel():
            self._request = self._requested_at = None

    def invalidate(self) -> None:
        """Make the next refresh due immediately, for example because the request has changed. The value is kept."""
        self._requested_at = None

    def age_s(self) -> float | None:
        """Return the seconds since the last successful request, or None if there has been none."""
        return None if self._received_at is None else self._state.monotonic() - self._received_at

    def is_overdue(self, grace_s: float) -> bool:
        """Return whether a request has run `grace_s` more than twice the last one, apart from the traffic limit."""
        if self._request is None or self._activity.is_held:
            return False
        running_s = self._state.monotonic() - self._started_at - self._activity.held_s
        return running_s > 2 * self._last_duration_s + grace_s

    def faults(self, what: str, where: str = "cluster") -> tuple[ReadFailure, ...]:
        """Return a read failure if the last request failed and `value` is therefore stale.

        Returns an empty tuple if there is no value, because the view's empty text then shows the error.
        """
        if self._withheld is not None:
            read_at = self._state.now() - (self.age_s() or 0.0)
            return (ReadFailure(what, where, str(self._withheld), read_at, kind=FailureKind.NOT_REFRESHED),)
        if self.error is None or self.value is None:
            return ()
        return (ReadFailure.from_error(what, where, self.error, self._failing_since),)

    async def _store_result(self, request: Future[T]) -> None:
        """Wait for a request, store its result or error, and notify the owner."""
        started_at = self._state.monotonic()
        try:
            self.value = await shielded(asyncio.wrap_future(request))
            self.error = None
            self._received_at = self._state.monotonic()
            self._withheld = None
        except AdapterError as error:
            self._store_error(error)
        finally:
            if self._request is request:  # A cancelled request may already have a successor.
                self._request = None
                self._last_duration_s = self._state.monotonic() - started_at - self._activity.held_s
        self._on_change()

    def _store_error(self, error: AdapterError) -> None:
        if error.kind is FailureKind.WITHHELD:
            if self.error is None and self.value is not None:
                self._withheld = error
                return
            if self.error is not None and self.error.kind is not FailureKind.WITHHELD:
                return  # The last request that was sent says more.
        if self.error is None:
            self._failing_since = self._state.now()
        self.error = error
        self._withheld = None
