"""Sends alerts to one receiver, retrying until it accepts them. A hung receiver delays no other receiver."""

import asyncio
import contextlib
import time
from collections import Counter
from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import partial
from math import inf
from typing import Final

from ktui.adapters.common import daemon_thread
from ktui.adapters.common.backoff import Backoff
from ktui.adapters.problems.model import Severity
from ktui.adapters.watch.alerts.model import Alert
from ktui.adapters.watch.alerts.payloads import fingerprint
from ktui.adapters.watch.alerts.receivers import AlertDeliveryError, AlertRejectedError, Receiver
from ktui.adapters.watch.alerts.tracker import AlertEntry, AlertTracker, Receipt

REPEAT_S: Final = 60.0
"""The interval for resending all alerts, because a restarted Alertmanager has lost them."""
REPEAT_RESOLVED_S: Final = 300.0
"""How long a resolution is resent, as the Alerts API expects: Alertmanager may restart before forwarding it."""
BACKOFF: Final = Backoff(1.0, 30.0)
_BACKOFF_AFTER_REJECTION: Final = Backoff(1.0, 300.0)
"""This grows further, since the receiver may count failed authentication attempts."""
MAX_REJECTIONS_PER_ROUND: Final = 3
"""The limit of rejections per round. One rejected alert blocks no others, and a bad token is not tried for all."""
_MAX_THROTTLED_ROUNDS: Final = 2
"""If a rate limit lets nothing through in this many rounds, warnings go first once: it may apply to one alert."""
SHUTDOWN_WAIT_S: Final = 3.0
"""How long the watcher waits at shutdown for an alert in flight, which it would otherwise send again."""


def _backoff_for(error: AlertDeliveryError) -> Backoff:
    is_rejection = isinstance(error, AlertRejectedError) and error.retry_after_s is None
    return _BACKOFF_AFTER_REJECTION if is_rejection else BACKOFF


class AlertSender:
    """A task that delivers a tracker's alerts to one receiver, with retries and backoff.

    `keep` saves the tracker's receipts, and `log` writes a message to the watcher's log.
    """

    def __init__(
        self, receiver: Receiver, book: AlertTracker, keep: Callable[[], None], log: Callable[[str], None]
    ) -> None:
        self.receiver = receiver
        self._tracker = book
        self._save_receipts = keep
        self._log = log
        self._woken = asyncio.Event()
        self._all_sent_at = -inf
        self._failure: str | None = None
        self._refusals: Counter[str] = Counter()
        """The number of rejections of each problem's undelivered alerts, by key."""
        self._throttled_rounds = 0
        """The number of rounds that a rate limit has ended before they delivered anything, in a row."""
        self._accepted: list[bool] = []
        """Whether the receiver accepted each request of the current round."""

    @property
    def undelivered(self) -> list[AlertEntry]:
        """Return the entries whose current state this receiver has not accepted yet."""
        return [entry for entry in self._tracker.entries if entry.is_undelivered_to(self.receiver.id)]

    def wake(self) -> None:
        """Trigger a delivery now, because alerts have changed."""
        self._woken.set()

    async def run(self) -> None:
        """Deliver alerts until cancelled, with exponential backoff after rounds that deliver nothing."""
        backoff_s = 0.0
        while True:
            self._woken.clear()
            try:
                await self.deliver()
            except AlertDeliveryError as error:
                self._log_status_change(str(error))
                wait_s = backoff_s = _backoff_for(error).after(0.0 if any(self._accepted) else backoff_s)
                if error.retry_after_s is not None:  # New alerts must wait for a rate limit, too.
                    await asyncio.sleep(max(wait_s, error.retry_after_s))
                    continue
            else:
                self._log_status_change(None)
                wait_s = REPEAT_S
                backoff_s = 0.0
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(wait_s):
                    await self._woken.wait()

    async def deliver(self) -> None:
        """Run one round of delivery. Raises AlertDeliveryError if it fails.

        An Alertmanager gets all current alerts in one request. Other receivers get each change separately.
        """
        self._accepted.clear()
        if not self.receiver.wants_all:
            await self._deliver_changes()
        elif self.undelivered or time.monotonic() - self._all_sent_at >= REPEAT_S:
            owed = set(self.undelivered)
            self._all_sent_at = -inf
            entries = [
                entry
                for entry in self._tracker.entries
                if entry.alert.ends_at is None or entry in owed or time.time() < entry.repeat_until
            ]
            started_at = time.monotonic()
            await self._send([(entry, entry.alert) for entry in entries])
            self._all_sent_at = started_at

    async def _deliver_changes(self) -> None:
        """Send each undelivered start and resolution separately. Raises AlertDeliveryError afterwards if any failed.

        If an alert fired and resolved while the receiver was down, both are sent. Any failure may be specific
        to one alert, since a webhook may return 500 for it or hang on it. Only a rate limit ends the round at once.
        """
        # Counted separately, so that refused resolutions never use up the round before a firing alert.
        refused_starts: dict[str, AlertDeliveryError] = {}
        refused_ends: dict[str, AlertDeliveryError] = {}
        self._drop_superseded()  # the previous round may have been interrupted
        critical, others = self._by_urgency()
        if self._throttled_rounds >= _MAX_THROTTLED_ROUNDS:
            others = [*others, *critical]
            critical = []
            self._throttled_rounds = 0
        entries = [*critical, *others]
        # Critical alerts that are always rejected must leave an attempt for the others.
        limits = dict.fromkeys(critical if others else (), MAX_REJECTIONS_PER_ROUND - 1)
        newest = {fingerprint(entry.alert): entry for entry in entries}
        for entry in entries:
            key = fingerprint(entry.alert)
            if len(refused_starts) >= limits.get(entry, MAX_REJECTIONS_PER_ROUND) or key in refused_starts:
                continue
            if self.receiver.id not in entry.firing_sent_to:
                if error := await self._try_send(entry, replace(entry.alert, ends_at=None)):
                    refused_starts[key] = error
                    continue
                refused_ends.pop(key, None)
            may_try = len(refused_ends) < MAX_REJECTIONS_PER_ROUND or newest[key] is not entry
            if (
                entry.alert.ends_at is not None
                and may_try
                and (error := await self._try_send(entry, entry.alert))
            ):
                refused_ends[key] = error
        self._drop_superseded()
        if refused := refused_ends | refused_starts:
            raise next(iter(refused.values()))

    async def _try_send(self, entry: AlertEntry, alert: Alert) -> AlertDeliveryError | None:
        """Send one alert, and return the error, or None on success. Raises the error of a rate limit."""
        try:
            await self._send([(entry, alert)])
        except AlertDeliveryError as error:
            is_throttled = error.retry_after_s is not None
            # If waiting did not help, the rate limit may apply to this alert alone.
            if not is_throttled or len(self._accepted) == 1:
                self._refusals[alert.key] += 1
            if is_throttled:
                self._throttled_rounds += not any(self._accepted)
                raise
            return error
        return None

    def _drop_superseded(self) -> None:
        """Give up on resolutions whose alert has fired again at this receiver: they would resolve the new alert."""
        fired_again: set[str] = set()
        superseded: list[tuple[AlertEntry, Alert]] = []
        for entry in reversed(self._tracker.entries):
            key = fingerprint(entry.alert)
            if key in fired_again and entry.is_undelivered_to(self.receiver.id):
                superseded.append((entry, entry.alert))
            if self.receiver.id in entry.firing_sent_to:
                fired_again.add(key)
        if superseded:
            self._mark_delivered(superseded)

    def _by_urgency(self) -> tuple[list[AlertEntry], list[AlertEntry]]:
        """Return the undelivered entries of the problems that are critical now, and those of all others.

        A problem's earlier entries, such as its warning, stay with it, so that they do not arrive after it.
        """
        entries = self._least_refused_first()
        firing = (entry.alert for entry in entries if entry.alert.ends_at is None)
        keys = {alert.key for alert in firing if alert.severity is Severity.RED}
        return (
            [entry for entry in entries if entry.alert.key in keys],
            [entry for entry in entries if entry.alert.key not in keys],
        )

    def _least_refused_first(self) -> list[AlertEntry]:
        """Return the undelivered entries with the least often rejected first.

        Otherwise a few alerts that are always rejected would use up every round.
        """
        entries = self.undelivered
        self._refusals = Counter({entry.alert.key: self._refusals[entry.alert.key] for entry in entries})
        return sorted(entries, key=lambda entry: self._refusals[entry.alert.key])

    async def _send(self, deliveries: Sequence[tuple[AlertEntry, Alert]]) -> None:
        """Send alerts on a background thread, and mark them as delivered on success. Raises AlertDeliveryError."""
        if not deliveries:
            return
        sending = daemon_thread.start(
            partial(self.receiver.send, [alert for _, alert in deliveries]), "ktui-alert"
        )
        try:
            await asyncio.wait([sending])
        finally:
            if not sending.done():
                await asyncio.wait([sending], timeout=SHUTDOWN_WAIT_S)
            if sending.done() and sending.result() is None:
                self._throttled_rounds = 0
                self._mark_delivered(deliveries)
        self._accepted.append(sending.result() is None)
        if isinstance(error := sending.result(), Exception):
            raise error if isinstance(error, AlertDeliveryError) else AlertDeliveryError(type(error).__name__)

    def _mark_delivered(self, deliveries: Sequence[tuple[AlertEntry, Alert]]) -> None:
        """Record and save a receipt for each delivered alert."""
        for entry, alert in deliveries:
            is_resolved = alert.ends_at is not None
            repeat_until = time.time() + REPEAT_RESOLVED_S if is_resolved and self.receiver.wants_all else 0.0
            self._tracker.mark_delivered(
                entry, Receipt(entry.id, self.receiver.id, is_resolved, repeat_until)
            )
        self._save_receipts()

    def _log_status_change(self, failure: str | None) -> None:
        """Log a message when delivery starts failing, fails for a new reason, or recovers (`failure` is None)."""
        if failure != self._failure:
            name = self.receiver.name
            self._log(
                f"{name} is not accepting alerts: {failure}; the alerts are queued"
                if failure
                else f"{name} is accepting alerts again"
            )
        self._failure = failure
