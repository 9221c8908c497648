"""Provide the metadata log as a source of cluster events, falling back to polling while it is unavailable."""

from __future__ import annotations

import asyncio
import logging
import random
import time
from collections.abc import Collection, Sequence
from contextlib import suppress
from typing import Final

from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.cluster.events import ClusterEvent, SourceName, SourceState, Stamp, TopicsReplaced
from ktui.adapters.cluster.model import Mode
from ktui.adapters.cluster.source import Sink
from ktui.adapters.common.errors import AdapterError, AuthorizationError, NotSupported, RequestError
from ktui.adapters.common.garbage import keep_what_is_loaded
from ktui.adapters.metadata_log.controllers import Controllers
from ktui.adapters.metadata_log.follower import LogFollower
from ktui.adapters.metadata_log.leading import Leading
from ktui.adapters.metadata_log.state import ClusterState
from ktui.adapters.polling.log_coverage import LogState
from ktui.adapters.polling.poller import PollState

log = logging.getLogger(__name__)

WHAT: Final = "metadata log"
WHERE: Final = "controllers"
RECORDS: Final = "records"
PATIENCE_S: Final = 3.0
"""The time without a response before falling back to polling. A leader change takes less."""
PAUSE_S: Final = 0.25
MOST_PAUSE_S: Final = 10.0
REFUSED_PAUSE_S: Final = 30.0
FREEZE_S: Final = 1.0
"""The delay after a load before its objects are excluded from garbage collection."""
IN_ZOOKEEPER: Final = "the cluster stores its metadata in ZooKeeper"


class _Unreadable(NotSupported):
    """Raised when undecodable records may have made the topics or brokers wrong."""


class MetadataLogSource:
    """A source that follows the KRaft metadata log until it is cancelled.

    A failure to read the log is reported and retried with backoff.
    """

    name = SourceName.METADATA_LOG

    def __init__(self, poll_state: PollState) -> None:
        self._poll_state = poll_state
        self._controllers = Controllers(poll_state)
        self._follower = LogFollower(poll_state, Leading(poll_state.controllers, self._controllers))
        self._sink: Sink = lambda events: None
        self._heard_at: float | None = None
        self._fault: str | None = None
        self._doubt: str | None = None
        self._pause_s = PAUSE_S
        self._wakes = asyncio.Event()
        self._must_tell_all = False

    async def run(self, sink: Sink) -> None:
        """Load and follow the log, passing its events to `sink` and retrying after failures, until cancelled."""
        self._sink = sink
        while True:
            try:
                await self._round()
            except _Unreadable as error:
                self._give_up(str(error))
                await self._rest_until_others_are_written()
            except (AuthorizationError, NotSupported) as error:
                self._give_up(str(error))
                await self._rest(REFUSED_PAUSE_S)
            except AdapterError as error:
                self._note_failure(error)
                await self._rest(self._pause_s * random.uniform(0.8, 1.2))
                self._pause_s = min(self._pause_s * 2, self._longest_pause())

    def look_at(self, topics: Collection[str]) -> None:
        """Do nothing, because the log reports changes to all topics immediately."""

    def refresh(self) -> None:
        """Retry immediately if the source is backing off."""
        self._wakes.set()

    def tell_all(self) -> None:
        """Reload the log at the next opportunity, and report the complete state again."""
        self._must_tell_all = True

    def heard_at(self) -> float | None:
        """Return the monotonic time of the last response from the log, or None if there has been none."""
        return self._heard_at

    async def _round(self) -> None:
        """Load the log or fetch its next batches, then check the result and update the source's status."""
        if self._poll_state.mode is Mode.ZOOKEEPER:
            raise NotSupported(IN_ZOOKEEPER)
        if self._must_tell_all:
            self._must_tell_all = False
            self._follower.forget()
        if self._follower.must_load:
            await self._follower.load(self._tell)
            asyncio.get_running_loop().call_later(FREEZE_S, keep_what_is_loaded)
        else:
            await self._follower.follow(self._tell)
        self._take_defaults()
        assert self._follower.image is not None
        self._check(self._follower.image.state)
        self._note_success()

    def _tell(self, events: Sequence[ClusterEvent]) -> None:
        """Record the time of the response, and pass any events to the sink."""
        self._heard_at = time.monotonic()
        if events:
            self._sink(events)

    def _check(self, state: ClusterState) -> None:
        """Report undecodable records. Raises `_UnreadableLogError` if they may have made topics or brokers wrong."""
        doubt = doubt_of(state)
        if doubt != self._doubt:
            self._doubt = doubt
            self._sink([SourceState(self._stamp(), RECORDS, WHAT, doubt)])
        if not state.is_exact:
            self._follower.must_load = True
            raise _Unreadable(f"it contains records that this version of ktui cannot read ({doubt})")

    def _note_success(self) -> None:
        """Reset the backoff, clear any reported failure, and mark the log as live."""
        self._pause_s = PAUSE_S
        if self._fault is not None:
            self._fault = None
            self._sink([SourceState(self._stamp(), WHAT, WHERE, None)])
        if not self._poll_state.log.is_live:
            self._sink([TopicsReplaced(self._stamp(), (), is_complete=True)])
            self._poll_state.log.put(LogState.LIVE)

    def _note_failure(self, error: AdapterError) -> None:
        """Log a failure, and fall back to polling if it persists or the controllers belong to another cluster."""
        log.info("metadata log: %s", error)
        if isinstance(error, RequestError) and error.code == ErrorCode.INCONSISTENT_CLUSTER_ID:
            self._follower.must_load = True
            self._give_up("these controllers belong to another cluster")
            return
        silent_since = self._heard_at
        if silent_since is None or time.monotonic() - silent_since > PATIENCE_S:
            self._give_up(str(error))

    def _give_up(self, reason: str) -> None:
        """Report why the log is unavailable, and mark it as stale so that the brokers are polled instead."""
        if reason != self._fault:
            self._fault = reason
            told = f"{reason}; polling the brokers instead"
            self._sink([SourceState(self._stamp(), WHAT, WHERE, told, blocks=True)])
        self._poll_state.log.put(LogState.STALE)

    def _longest_pause(self) -> float:
        """Return the backoff limit, which stays short while waiting for a new leader before falling back."""
        return MOST_PAUSE_S if self._fault is not None else PAUSE_S

    async def _rest(self, seconds: float) -> None:
        """Sleep for `seconds`, or until `refresh` is called."""
        self._wakes.clear()
        with suppress(TimeoutError):
            async with asyncio.timeout(seconds):
                await self._wakes.wait()

    async def _rest_until_others_are_written(self) -> None:
        """Wait until metadata.version changes or `refresh` is called.

        Until then, a reload would only encounter the same undecodable records.
        """
        version = self._poll_state.metadata_version
        while True:
            await self._rest(REFUSED_PAUSE_S)
            now = self._poll_state.metadata_version
            if self._wakes.is_set() or version not in (None, now):
                return
            version = now

    def _take_defaults(self) -> None:
        """Apply the topic defaults from the static broker configs, which are not in the log, and emit any changes."""
        image = self._follower.image
        if image is not None and (events := image.set_defaults(self._poll_state.log.defaults, self._stamp())):
            self._sink(events)

    def _stamp(self) -> Stamp:
        """Return a stamp for this source with the current time."""
        return Stamp(SourceName.METADATA_LOG, time.time())


def doubt_of(state: ClusterState) -> str | None:
    """Return a summary of the records that could not be decoded, or None if there are none."""
    parts = [
        f"{count:,} of type {kind} version {version}"
        for (kind, version), count in sorted(state.unreadable.items())
    ]
    if state.malformed:
        parts.append(f"{state.malformed:,} malformed")
    return f"unsupported records: {', '.join(parts)}" if parts else None
