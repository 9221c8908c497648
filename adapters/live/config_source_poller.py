"""Keeps the polled topic configs in step with their source in ZooKeeper mode, and reports when they are not live."""

import time
from collections.abc import Collection
from contextlib import suppress
from dataclasses import replace
from math import inf
from typing import Final

from ktui.adapters.client.connections.blocking.policy import OVERRIDE, Reach, Role, how_to_end_wait
from ktui.adapters.client.requests.config_reader import config_reader_for
from ktui.adapters.cluster.events import SourceState
from ktui.adapters.cluster.model import (
    DISCOVERED_ZOOKEEPER,
    TOPIC_CONFIGS,
    ClusterSnapshot,
    Mode,
    ReadFailure,
)
from ktui.adapters.common.errors import AdapterError, FailureKind, NoResponseError
from ktui.adapters.live.config_readers import ConfigReaders
from ktui.adapters.polling.poller import Poller, PollState
from ktui.adapters.polling.settings import SettingsPoller
from ktui.adapters.polling.topics import TopicsPoller
lazy from ktui.adapters.zookeeper.configs.last_values import LastValues
lazy from ktui.adapters.zookeeper.configs.reader import TopicConfigReader
lazy from ktui.adapters.zookeeper.connection.protocol import ZkSession

_MIN_PASS_S: Final = 3.0
"""Long enough for the open screen to repeat its own requests, and for a new topic to appear in the metadata."""
_ELECTION_S: Final = 5.0
"""An ensemble serves nobody while it elects a leader."""
_CHANGES_INTERVAL_S: Final = 2.5
_SAVE_INTERVAL_S: Final = 30.0
_ANY_BUT_DOWN: Final = (Reach.DOUBTFUL, Reach.OUT_OF_REACH)


class ConfigSourcePoller(Poller):
    """A poller that reconnects to ZooKeeper, and starts and ends a console's passes over the topic configs."""

    what = "config source"
    is_vital = True  # A pass must end on time. The configs themselves are read by the settings poller.

    def __init__(
        self, state: PollState, readers: ConfigReaders, settings: SettingsPoller, topics: TopicsPoller
    ) -> None:
        super().__init__(state)
        self._readers = readers
        self._settings = settings
        self._topics = topics
        self._policy = readers.policy
        readers.topic_ids = topics.ids
        self._source: object = None
        self._pass_until = self._saved_at = self._checked_at = -inf
        self._working_at = time.monotonic()
        self._noted: tuple[float, str] | None = None
        self._has_names = False

    def period_s(self) -> float:
        # A cluster that has had a reader may only be restarting its last ZooKeeper-mode broker.
        return (60.0 if self.state.mode is Mode.KRAFT and self._source is None else 1.0) / self.state.pace

    def read_from_broker(self) -> str:
        """Read all topic configs again at the user's request, and return a message that says what happens."""
        if (reader := self._readers.current) is not None and reader.last_values is not None:
            if reader.is_ensemble_gone:
                return "Not sent: ZooKeeper seems down. If you know that it is up, use :retry-zookeeper."
            if reader.reach is Reach.DOWN or reader.has_overdue_read:
                return f"Not sent: ZooKeeper seems down. If you know that it is up, restart ktui with {OVERRIDE}."
            reader.outdated_before = time.time()
            self._start_pass(reader)
        self._settings.refresh_all()
        return "Reading the topic configs."

    def after_change(self, *, affects_all_topics: bool) -> None:
        """Read the configs that a console lacks, now that an applied change has shown that ZooKeeper works."""
        if (reader := self._readers.current) is not None and reader.last_values is not None:
            if affects_all_topics:
                reader.outdated_before = time.time()
            self._start_pass(reader)

    def on_deleted(self, removed: Collection[str]) -> None:
        """Drop the last values of deleted topics, whose names may be used again."""
        if (reader := self._readers.current) is not None and reader.last_values is not None:
            for name in removed:
                reader.last_values.by_topic.pop(name, None)

    async def session(self) -> ZkSession | None:
        """Return the session with the discovered ensemble, if there can be one. Raises AdapterError."""
        return await self._readers.get().connect(self.state.any_broker())

    async def require_session(self) -> ZkSession:
        """Return that session, and wait for it even on a route that has failed before. Raises AdapterError."""
        reader = self._readers.get()
        link = self.state.any_broker()
        if (session := await reader.connect(link)) is None:
            await reader.check_ensemble(link, always_waits=True)
            session = await reader.connect(link)
        if session is not None:
            return session
        if (access := reader.discovered) is None:
            raise NoResponseError(reader.undiscovered_reason)
        raise NoResponseError(
            f"{access.ensemble}: {access.failure.reason if access.failure else 'no response'}"
        )

    async def is_zookeeper_working(self) -> bool | None:
        """Return what a discovered ensemble shows, or None if only a broker can tell."""
        reader = self._readers.get()
        with suppress(AdapterError):
            if await self.session() is not None:
                return True
        return False if reader.suspects_outage and not self._policy.allows_config_read() else None

    async def retry(self) -> bool:
        """End the evidence of an outage at the user's request, and return whether there was any to end."""
        return await self._readers.retry()

    async def check_ensemble(self, snapshot: ClusterSnapshot) -> None:
        """Dial the discovered ensemble for `status`, which may have needed no configs."""
        if self._relies_on_discovery(snapshot) and not snapshot.is_unanswered:
            with suppress(AdapterError):
                if await config_reader_for(link := self.state.any_broker()) is not None:
                    await self._readers.get().check_ensemble(link)

    @property
    def has_checked_ensemble(self) -> bool:
        reader = self._readers.current
        return reader is not None and reader.discovered is not None and reader.discovered.is_checked

    def _relies_on_discovery(self, snapshot: ClusterSnapshot) -> bool:
        return snapshot.mode in (Mode.ZOOKEEPER, Mode.MIGRATING) and self.state.target.zookeeper is None

    def with_outage(self, snapshot: ClusterSnapshot) -> ClusterSnapshot:
        """Add a fault if a command has reason to think that the discovered ensemble is down. This sends nothing."""
        reader = self._readers.current
        if not self._relies_on_discovery(snapshot) or reader is None or not reader.suspects_outage:
            return snapshot
        if snapshot.discovered_outage is not None:
            return snapshot
        reason = self._outage_reason(reader)
        kind = FailureKind.ZOOKEEPER_SUSPECTED
        fault = ReadFailure(DISCOVERED_ZOOKEEPER, self.where, reason, time.time(), kind=kind)
        return replace(snapshot, faults=(*snapshot.faults, fault))

    async def poll(self) -> None:
        # A monitor checks the ensemble even if it needs no configs.
        is_starting = self._policy.role is not Role.COMMAND and self.state.mode is Mode.ZOOKEEPER
        if self._readers.current is None and not is_starting:
            return
        reader = self._readers.get()
        if self.state.mode is Mode.KRAFT:  # The migration has finished.
            self.state.clear_faults_except(DISCOVERED_ZOOKEEPER, ())
            self._note_age(None)
            await reader.close()
            self._readers.current = None
            self._settings.refresh_all()  # The displayed configs may be saved values.
            return
        self._end_finished_pass()
        with suppress(AdapterError):
            await reader.connect(self.state.any_broker())
            if time.monotonic() - self._checked_at >= _CHANGES_INTERVAL_S:
                self._checked_at = time.monotonic()
                self._settings.reread(await reader.changed_topics(self.state.any_broker()))
        # A monitor that skips its reads at first must not wait for the next refresh once it may send them.
        may_read = self._policy.role is Role.WATCH and self._policy.allows_config_read()
        source = reader, reader.reach, reader.defaults, may_read
        if self._source not in (None, source):
            self._settings.refresh_all()
        self._source = source
        self._report_outage(reader)
        if reader.last_values is not None:
            await self._maintain(reader.last_values, reader.reach)

    def _start_pass(self, reader: TopicConfigReader) -> None:
        if reader.reach in _ANY_BUT_DOWN:
            self._policy.pass_allowed_in = _ANY_BUT_DOWN
            self._pass_until = time.monotonic() + _MIN_PASS_S
            self._settings.refresh_all()

    def _end_finished_pass(self) -> None:
        is_done = self._settings.has_failed or (self._knows_topics and not self._settings.left)
        if is_done and time.monotonic() >= self._pass_until:
            self._policy.pass_allowed_in = ()

    @property
    def _knows_topics(self) -> bool:
        return self._topics.first_round.is_set() and not self._topics.last_poll_failed

    def _report_outage(self, reader: TopicConfigReader) -> None:
        """Report the loss of a discovered ensemble. A console also reports a broker's overdue response."""
        now = time.monotonic()
        is_monitor = self._policy.role is not Role.COMMAND
        if not (
            reader.suspects_outage
            if reader.last_values is not None
            else is_monitor and reader.is_ensemble_gone
        ):
            self._working_at = now
            self.state.clear_fault(DISCOVERED_ZOOKEEPER, self.where)
        elif now - self._working_at >= _ELECTION_S:
            self.state.set_fault(
                DISCOVERED_ZOOKEEPER,
                self.where,
                self._outage_reason(reader),
                kind=FailureKind.ZOOKEEPER_SUSPECTED,
            )

    async def _maintain(self, values: LastValues, reach: Reach) -> None:
        """Report the age of the last values while they are displayed, and save them."""
        if self._knows_topics and not self._has_names:
            values.keep_only(self._topics.names)
            self._has_names = True
        read_at = None if reach is Reach.READABLE else values.oldest_read()
        self._note_age(None if read_at is None else (read_at, self._policy.explain()))
        is_due = time.monotonic() - self._saved_at >= _SAVE_INTERVAL_S
        if values.has_unsaved_changes and is_due and not self._settings.left:
            self._saved_at = time.monotonic()
            await values.save()

    def _note_age(self, note: tuple[float, str] | None) -> None:
        if note != self._noted:
            self._noted = note
            read_at, reason = note or (None, None)
            stamp = replace(self.state.stamp(), happened_at=read_at)
            self.state.sink(
                [SourceState(stamp, TOPIC_CONFIGS, self.where, reason, kind=FailureKind.NOT_REFRESHED)]
            )

    def _outage_reason(self, reader: TopicConfigReader) -> str:
        if (access := reader.discovered) is None:
            return "down or unreachable"
        reason = f"down or unreachable at {access.ensemble}"
        if self._policy.role is Role.CONSOLE or access.failure is None:
            return reason
        advice = f". {how_to_end_wait()}" if access.reach is Reach.DOUBTFUL else ""
        return f"{reason} ({access.failure.reason}){advice}"
