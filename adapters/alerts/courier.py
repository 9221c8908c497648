"""Sends alerts to one receiver, retrying until it accepts them. A hung receiver delays no other receiver."""

from __future__ import annotations

import asyncio
import contextlib
import time
from collections import Counter
from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import partial
from math import inf
from typing import Final

from ktui.adapters.alerts.book import AlertBook, Entry, Receipt
from ktui.adapters.alerts.documents import fingerprint
from ktui.adapters.alerts.model import Alert
from ktui.adapters.alerts.receivers import AlertRefused, NotDelivered, Receiver
from ktui.adapters.common import daemon_thread

REPEAT_S: Final = 60.0
"""The interval for resending all alerts, because a restarted Alertmanager has lost them."""
REPEAT_RESOLVED_S: Final = 300.0
"""How long a resolution is resent, as the Alerts API expects: Alertmanager may restart before forwarding it."""
FIRST_PAUSE_S: Final = 1.0
LONGEST_PAUSE_S: Final = 30.0
LONGEST_REFUSED_S: Final = 300.0
"""The longest backoff after a rejection, since the receiver may count failed authentication attempts."""
MOST_REFUSED: Final = 3
"""The limit of rejections per round. One rejected alert blocks no others, and a bad token is not tried for all."""
LAST_S: Final = 3.0
"""How long the watcher waits at shutdown for an alert in flight, which it would otherwise send again."""


class Courier:
    """A task that delivers a tracker's alerts to one receiver, with retries and backoff.

    `keep` saves the tracker's receipts, and `say` writes a message to the watcher's log.
    """

    def __init__(
        self, receiver: Receiver, book: AlertBook, keep: Callable[[], None], say: Callable[[str], None]
    ) -> None:
        self.receiver = receiver
        self._book = book
        self._keep = keep
        self._say = say
        self._woken = asyncio.Event()
        self._all_told_at = -inf
        self._failure: str | None = None
        self._refusals: Counter[str] = Counter()
        """The number of rejections of each undelivered alert, by fingerprint."""

    @property
    def owed(self) -> list[Entry]:
        """Return the entries whose current state this receiver has not accepted yet."""
        return [entry for entry in self._book.entries if entry.is_owed_to(self.receiver.id)]

    def wake(self) -> None:
        """Trigger a delivery now, because alerts have changed."""
        self._woken.set()

    async def run(self) -> None:
        """Deliver alerts until cancelled, with exponential backoff after failures."""
        pause_s = FIRST_PAUSE_S
        while True:
            self._woken.clear()
            try:
                await self.deliver()
            except NotDelivered as error:
                self._note(str(error))
                longest_s = LONGEST_REFUSED_S if isinstance(error, AlertRefused) else LONGEST_PAUSE_S
                wait_s, pause_s = pause_s, min(2 * pause_s, longest_s)
            else:
                self._note(None)
                wait_s, pause_s = REPEAT_S, FIRST_PAUSE_S
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(wait_s):
                    await self._woken.wait()

    async def deliver(self) -> None:
        """Run one round of delivery. Raises NotDelivered if it fails.

        An Alertmanager gets all current alerts in one request. Other receivers get each change separately.
        """
        if not self.receiver.wants_all:
            await self._each_change()
        elif self.owed or time.monotonic() - self._all_told_at >= REPEAT_S:
            owed, self._all_told_at = set(self.owed), -inf
            entries = [
                one
                for one in self._book.entries
                if one.alert.ends_at is None or one in owed or time.time() < one.repeat_until
            ]
            began = time.monotonic()
            await self._send([(entry, entry.alert) for entry in entries])
            self._all_told_at = began

    async def _each_change(self) -> None:
        """Send each undelivered start and resolution separately. Raises NotDelivered afterwards if any failed.

        If an alert fired and resolved while the receiver was down, both are sent. Any failure may be specific
        to one alert, since a webhook may return 500 for it or hang on it.
        """
        # Counted separately, so that refused resolutions never use up the round before a firing alert.
        refused_starts: dict[str, NotDelivered] = {}
        refused_ends: dict[str, NotDelivered] = {}
        self._drop_superseded()  # the previous round may have been interrupted
        entries = self._least_refused_first()
        newest = {fingerprint(entry.alert): entry for entry in entries}
        for entry in entries:
            mark = fingerprint(entry.alert)
            if len(refused_starts) >= MOST_REFUSED or mark in refused_starts:
                continue
            if self.receiver.id not in entry.knows_start:
                if error := await self._try(entry, replace(entry.alert, ends_at=None)):
                    refused_starts[mark] = error
                    continue
                refused_ends.pop(mark, None)
            may_try = len(refused_ends) < MOST_REFUSED or newest[mark] is not entry
            if entry.alert.ends_at is not None and may_try and (error := await self._try(entry, entry.alert)):
                refused_ends[mark] = error
        self._drop_superseded()
        refused = refused_ends | refused_starts
        self._refusals.update(refused.keys())
        if refused:
            raise next(iter(refused.values()))

    async def _try(self, entry: Entry, alert: Alert) -> NotDelivered | None:
        """Send one alert, and return the error, or None on success."""
        try:
            await self._send([(entry, alert)])
        except NotDelivered as error:
            return error
        return None

    def _drop_superseded(self) -> None:
        """Give up on resolutions whose alert has fired again at this receiver: they would resolve the new alert."""
        fired_again: set[str] = set()
        superseded: list[tuple[Entry, Alert]] = []
        for entry in reversed(self._book.entries):
            mark = fingerprint(entry.alert)
            if mark in fired_again and entry.is_owed_to(self.receiver.id):
                superseded.append((entry, entry.alert))
            if self.receiver.id in entry.knows_start:
                fired_again.add(mark)
        if superseded:
            self._mark(superseded)

    def _least_refused_first(self) -> list[Entry]:
        """Return the undelivered entries with the least often rejected first.

        Otherwise a few alerts that are always rejected would use up every round.
        """
        marks = {entry: fingerprint(entry.alert) for entry in self.owed}
        self._refusals = Counter({mark: self._refusals[mark] for mark in marks.values()})
        return sorted(marks, key=lambda entry: self._refusals[marks[entry]])

    async def _send(self, told: Sequence[tuple[Entry, Alert]]) -> None:
        """Send alerts on a background thread, and mark them as delivered on success. Raises NotDelivered."""
        if not told:
            return
        sending = daemon_thread.start(partial(self.receiver.send, [alert for _, alert in told]), "ktui-alert")
        try:
            await asyncio.wait([sending])
        finally:
            if not sending.done():
                await asyncio.wait([sending], timeout=LAST_S)
            if sending.done() and sending.result() is None:
                self._mark(told)
        if isinstance(error := sending.result(), Exception):
            raise error if isinstance(error, NotDelivered) else NotDelivered(type(error).__name__)

    def _mark(self, told: Sequence[tuple[Entry, Alert]]) -> None:
        """Record and save a receipt for each delivered alert."""
        for entry, alert in told:
            is_resolved = alert.ends_at is not None
            repeat_until = time.time() + REPEAT_RESOLVED_S if is_resolved and self.receiver.wants_all else 0.0
            self._book.mark_delivered(entry, Receipt(entry.id, self.receiver.id, is_resolved, repeat_until))
        self._keep()

    def _note(self, failure: str | None) -> None:
        """Log a message when delivery starts failing, fails for a new reason, or recovers (`failure` is None)."""
        if failure != self._failure:
            name = self.receiver.name
            self._say(
                f"{name} is not accepting alerts: {failure}; they are queued"
                if failure
                else f"{name} is accepting alerts again"
            )
        self._failure = failure
