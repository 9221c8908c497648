"""Provide the metadata log as a source of cluster events, falling back to polling while it is unavailable."""

import asyncio
import logging
import time
from collections.abc import Collection, Sequence
from contextlib import suppress
from typing import Final

from ktui.adapters.client.connections.timeouts import network_timeout, sliding_timeout
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.cluster.events import ClusterEvent, SourceName, SourceState, Stamp, TopicsReplaced
from ktui.adapters.cluster.model import Mode
from ktui.adapters.cluster.source import EventSink
from ktui.adapters.common.backoff import Backoff
from ktui.adapters.common.concurrency import in_background
from ktui.adapters.common.errors import (
    AdapterError,
    AuthorizationError,
    FailureKind,
    NotSupportedError,
    RequestError,
)
from ktui.adapters.common.gc_tuning import freeze_loaded_objects
from ktui.adapters.kraft.controllers import ControllerDirectory
from ktui.adapters.kraft.follower import LogFollower
from ktui.adapters.kraft.lag import MAX_LAG_S
from ktui.adapters.kraft.leader_client import QuorumLeaderClient
from ktui.adapters.kraft.state import MetadataState
from ktui.adapters.polling.log_coverage import LogState
from ktui.adapters.polling.poller import PollState

log = logging.getLogger(__name__)

WHAT: Final = "metadata log"
WHERE: Final = "controllers"
RECORDS: Final = "records"
FALLBACK_AFTER_S: Final = 3.0
"""The time without a response before falling back to polling. A leader change takes less."""
_FIRST_RESPONSE_FRACTION: Final = 0.3
"""The part of a long timeout that is spent waiting for the first controller."""
_BACKOFF: Final = Backoff(0.25, 10.0, jitter=0.2)
REFUSED_BACKOFF_S: Final = 30.0
GC_FREEZE_DELAY_S: Final = 1.0
"""The delay after a load before its objects are excluded from garbage collection."""
IN_ZOOKEEPER: Final = "the cluster stores its metadata in ZooKeeper"


class _UnreadableLogError(NotSupportedError):
    """Raised when undecodable records may have made the topics or brokers wrong."""


class MetadataLogSource:
    """A source that follows the KRaft metadata log until it is cancelled.

    A failure to read the log is reported and retried with backoff.
    """

    name = SourceName.METADATA_LOG

    def __init__(self, poll_state: PollState) -> None:
        self._poll_state = poll_state
        self._controllers = ControllerDirectory(poll_state)
        self._leader = QuorumLeaderClient(poll_state.controllers, self._controllers)
        self._follower = LogFollower(poll_state, self._leader)
        self._sink: EventSink = lambda events: None
        self._last_response_at: float | None = None
        self._logged_failures: set[object] = set()
        """The causes that were logged since the log was last live."""
        self._fault: str | None = None
        self._unreadable_warning: str | None = None
        self._retries = 0
        self._wakeup = asyncio.Event()
        self._must_report_all = False
        self._has_caught_up = asyncio.Event()
        self._caught_up_at = 0.0

    @property
    def follower(self) -> LogFollower:
        return self._follower

    @property
    def fault(self) -> str | None:
        """Return why the log cannot be read, or None if no failure has lasted."""
        return self._fault

    async def run(self, sink: EventSink) -> None:
        """Load and follow the log, passing its events to `sink` and retrying after failures, until cancelled."""
        self._sink = sink
        with in_background(self._fall_back_if_silent()), in_background(self._fall_back_if_behind()):
            await self._read_forever()

    async def _fall_back_if_silent(self) -> None:
        """Poll the brokers if they respond but no controller does, as behind a firewall that drops packets.

        Trying each controller in turn can take longer than a command waits. The attempts continue meanwhile.
        """
        await self._poll_state.is_oriented.wait()
        wait_s = max(FALLBACK_AFTER_S, self._poll_state.target.timeout_s * _FIRST_RESPONSE_FRACTION)
        with suppress(TimeoutError):
            async with network_timeout(wait_s, self._poll_state.pool.network):
                await asyncio.Event().wait()
        if self._poll_state.log.state is LogState.STARTING and self._poll_state.target.bootstrap_servers:
            self._fall_back_to_polling("no controller has responded yet")

    async def _fall_back_if_behind(self) -> None:
        """Poll the brokers whenever the log grows faster than it arrives. The download continues meanwhile."""
        while True:
            await self._has_caught_up.wait()
            with suppress(TimeoutError):
                async with sliding_timeout(lambda: self._caught_up_at + MAX_LAG_S):
                    await asyncio.Event().wait()
            self._has_caught_up.clear()
            if self._poll_state.log.is_live:
                self._fall_back_to_polling(f"ktui could not catch up within {MAX_LAG_S:g} s")

    async def _read_forever(self) -> None:
        while True:
            try:
                await self._read_once()
            except _UnreadableLogError as error:
                self._fall_back_to_polling(str(error))
                await self._wait_for_version_change()
            except (AuthorizationError, NotSupportedError) as error:
                self._fall_back_to_polling(str(error), error.kind)
                await self._sleep(REFUSED_BACKOFF_S)
            except AdapterError as error:
                self._handle_failure(error)
                await self._sleep(_BACKOFF.delay_s(self._retries))
                # The delay stays short while ktui waits for a new leader, before it falls back to polling.
                self._retries = 0 if self._fault is None else self._retries + 1

    def set_visible_topics(self, topics: Collection[str]) -> None:
        """Do nothing, because the log reports changes to all topics immediately."""

    def refresh(self) -> None:
        """Retry immediately if the source is backing off."""
        self._wakeup.set()

    def report_all(self) -> None:
        """Reload the log at the next opportunity, and report the complete state again."""
        self._must_report_all = True

    def heard_at(self) -> float | None:
        """Return the monotonic time of the last response from the log, or None if there has been none."""
        return self._last_response_at

    async def _read_once(self) -> None:
        """Load the log or fetch its next batches, then check the result and update the source's status."""
        if self._poll_state.mode is Mode.ZOOKEEPER:
            raise NotSupportedError(IN_ZOOKEEPER)
        if self._must_report_all:
            self._must_report_all = False
            self._follower.reset()
        # Before Kafka 3.7, a leader that is cut off keeps serving its log. It does reject a newer epoch.
        if self._leader.address is not None:
            self._leader.epoch = max(self._leader.epoch, self._poll_state.quorum_epoch)
        if self._follower.must_load:
            await self._follower.load(self._emit)
            asyncio.get_running_loop().call_later(GC_FREEZE_DELAY_S, freeze_loaded_objects)
        else:
            await self._follower.follow(self._emit)
        self._apply_defaults()
        assert self._follower.image is not None
        self._check_unreadable(self._follower.image.state)
        if self._follower.is_caught_up or self._poll_state.log.is_pending:
            self._mark_live()

    def _emit(self, events: Sequence[ClusterEvent]) -> None:
        """Record the time of the response, and pass any events to the sink."""
        self._last_response_at = time.monotonic()
        if events:
            self._sink(events)

    def _check_unreadable(self, state: MetadataState) -> None:
        """Report undecodable records. Raises `_UnreadableLogError` if they may have made topics or brokers wrong."""
        warning = describe_unreadable_records(state)
        if warning != self._unreadable_warning:
            self._unreadable_warning = warning
            self._sink([SourceState(self._stamp(), RECORDS, WHAT, warning)])
        if not state.is_exact:
            self._follower.must_load = True
            raise _UnreadableLogError(
                f"the log contains records that this version of ktui cannot read ({warning})"
            )

    def _mark_live(self) -> None:
        """Reset the backoff, clear any reported failure, and mark the log as live."""
        self._caught_up_at = time.monotonic()
        self._has_caught_up.set()
        self._retries = 0
        self._logged_failures.clear()
        if self._fault is not None:
            self._fault = None
            self._sink([SourceState(self._stamp(), WHAT, WHERE, None)])
        if not self._poll_state.log.is_live:
            self._sink([TopicsReplaced(self._stamp(), (), is_complete=True)])
            self._poll_state.log.set_state(LogState.LIVE)

    def _handle_failure(self, error: AdapterError) -> None:
        """Log a failure, and fall back to polling if it persists or the controllers belong to another cluster."""
        if (cause := (type(error), error.kind)) not in self._logged_failures:
            self._logged_failures.add(cause)
            log.info("metadata log: %s", error)
        if isinstance(error, RequestError) and error.code == ErrorCode.INCONSISTENT_CLUSTER_ID:
            self._follower.must_load = True
            self._fall_back_to_polling("these controllers belong to another cluster")
            return
        silent_since = self._last_response_at
        if silent_since is None or time.monotonic() - silent_since > FALLBACK_AFTER_S:
            self._fall_back_to_polling(str(error))

    def _fall_back_to_polling(self, reason: str, kind: FailureKind | None = None) -> None:
        """Report why the log is unavailable, and mark it as stale so that the brokers are polled instead."""
        if reason != self._fault:
            self._fault = reason
            message = f"{reason}; polling the brokers instead"
            self._sink([SourceState(self._stamp(), WHAT, WHERE, message, blocks=True, kind=kind)])
        self._poll_state.log.set_state(LogState.STALE)

    async def _sleep(self, seconds: float) -> None:
        """Sleep for `seconds`, or until `refresh` is called."""
        self._wakeup.clear()
        with suppress(TimeoutError):
            async with asyncio.timeout(seconds):
                await self._wakeup.wait()

    async def _wait_for_version_change(self) -> None:
        """Wait until metadata.version changes or `refresh` is called.

        Until then, a reload would only encounter the same undecodable records.
        """
        version = self._poll_state.metadata_version
        while True:
            await self._sleep(REFUSED_BACKOFF_S)
            current = self._poll_state.metadata_version
            if self._wakeup.is_set() or version not in (None, current):
                return
            version = current

    def _apply_defaults(self) -> None:
        """Apply the topic defaults from the static broker configs, which are not in the log, and emit any changes."""
        image = self._follower.image
        if image is not None and (events := image.set_defaults(self._poll_state.log.defaults, self._stamp())):
            self._sink(events)

    def _stamp(self) -> Stamp:
        """Return a stamp for this source with the current time."""
        return Stamp(SourceName.METADATA_LOG, time.time())


def describe_unreadable_records(state: MetadataState) -> str | None:
    """Return a summary of the records that could not be decoded, or None if there are none."""
    parts = [
        f"{count:,} of type {kind} version {version}"
        for (kind, version), count in sorted(state.unreadable.items())
    ]
    if state.malformed:
        parts.append(f"{state.malformed:,} malformed")
    return f"unsupported records: {', '.join(parts)}" if parts else None
