"""Runs an alert sender for each receiver of one cluster, including receivers whose address is unreadable at first."""

import asyncio
import contextlib
from collections.abc import Callable, Mapping, Sequence
from typing import Final

from ktui.adapters.common import daemon_thread
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.watch.alerts.receivers import Receiver
from ktui.adapters.watch.alerts.sender import AlertSender
from ktui.adapters.watch.alerts.tracker import AlertTracker

RELOAD_INTERVAL_S: Final = 60.0
"""The interval between attempts to read an unreadable address."""

type ReceiverLoaders = Mapping[str, Callable[[], Receiver]]
"""Functions that create a receiver, by the setting that names it. They may block and raise ConfigError."""


class AlertDispatcher:
    """A dispatcher that loads the alert receivers of one cluster and runs a sender for each.

    `keep` saves delivery receipts and `log` prints a status message. Both are passed to each sender.
    """

    def __init__(
        self,
        receivers: Sequence[Receiver],
        loaders: ReceiverLoaders,
        book: AlertTracker,
        keep: Callable[[], None],
        log: Callable[[str], None],
    ) -> None:
        self._tracker = book
        self._save_receipts = keep
        self._log = log
        self._senders = {receiver.id: AlertSender(receiver, book, keep, log) for receiver in receivers}
        self._unloaded = dict(loaders)
        self._reloads = {setting: asyncio.Event() for setting in loaders}
        self.errors: dict[str, ConfigError] = {}
        """The errors of the receivers that cannot be created, by setting."""
        self.has_tried = asyncio.Event()
        """Set once every loader has returned or failed."""

    @property
    def receivers(self) -> list[Receiver]:
        """Return the receivers that have been loaded."""
        return [sender.receiver for sender in self._senders.values()]

    @property
    def receiver_ids(self) -> list[str]:
        """Return the IDs of the receivers for which resolved alerts must be retained.

        An unloaded receiver has no ID yet and is listed by its setting, so every alert waits for it.
        """
        return [*self._senders, *self._unloaded]

    @property
    def waiting(self) -> list[tuple[str, int]]:
        """Return the name of each receiver and the number of alerts that it has not accepted yet."""
        loaded = [(sender.receiver.name, len(sender.undelivered)) for sender in self._senders.values()]
        return [*loaded, *((setting, len(self._tracker.entries)) for setting in self.errors)]

    def wake(self) -> None:
        """Wake all senders, so that they deliver new alerts immediately."""
        for sender in self._senders.values():
            sender.wake()

    def reload(self) -> None:
        """Retry loading the receivers with unreadable addresses immediately."""
        for event in self._reloads.values():
            event.set()

    async def run(self) -> None:
        """Deliver alerts until cancelled."""
        self._update_has_tried()
        async with asyncio.TaskGroup() as tasks:
            for sender in self._senders.values():
                tasks.create_task(sender.run())
            for setting in self._unloaded:
                tasks.create_task(self._load_and_run(setting))

    async def _load_and_run(self, setting: str) -> None:
        """Load the receiver for a setting, and then run its sender until cancelled."""
        receiver = await self._load(setting)
        del self._unloaded[setting]
        if self.errors.pop(setting, None) is not None:
            self._log(f"{setting} is now readable; sending alerts to {receiver.name}")
        self._update_has_tried()
        if receiver.id not in self._senders:  # a receiver that is named twice gets each alert once
            sender = self._senders[receiver.id] = AlertSender(
                receiver, self._tracker, self._save_receipts, self._log
            )
            await sender.run()

    async def _load(self, setting: str) -> Receiver:
        """Call a setting's loader until it returns a receiver, reporting each new error."""
        while True:
            self._reloads[setting].clear()
            outcome = await daemon_thread.start(self._unloaded[setting], "ktui-receiver")
            if isinstance(outcome, Receiver):
                return outcome
            if not isinstance(outcome, ConfigError):
                raise outcome
            if str(outcome) != str(self.errors.get(setting)):
                self._log(f"cannot send alerts to {setting}: {outcome}")
            self.errors[setting] = outcome
            self._update_has_tried()
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(RELOAD_INTERVAL_S):
                    await self._reloads[setting].wait()

    def _update_has_tried(self) -> None:
        """Set `has_tried` if every loader has succeeded or failed at least once."""
        if self._unloaded.keys() <= self.errors.keys():
            self.has_tried.set()
