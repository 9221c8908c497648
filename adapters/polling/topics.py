"""Polls Metadata for all topics at a rate that does not burden brokers, and for visible topics every second."""

import asyncio
import time
from array import array
from collections.abc import Callable, Collection, Iterable, Mapping
from contextlib import suppress
from functools import lru_cache
from typing import Final

from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.gate.denials import Denials
from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.protocol.error_codes import describe_error_code, error_for_code
from ktui.adapters.client.requests.metadata.decoder import (
    MetadataDecoder,
    WholeMetadata,
    run_steps,
    split_metadata_header,
)
from ktui.adapters.client.requests.metadata.header import MetadataHeader
from ktui.adapters.client.requests.metadata.missing import MissingNames
from ktui.adapters.client.requests.metadata.request import RawMetadata, fetch_metadata
from ktui.adapters.cluster.events import HealthHint, TopicsReplaced, TopicState
from ktui.adapters.cluster.model import HIDDEN_TOPICS, NO_TOPICS_RETURNED
from ktui.adapters.cluster.partitions import NO_LEADER, Column, column, raw_column
from ktui.adapters.cluster.replica_sets import lookup_replicas
from ktui.adapters.common.errors import AdapterError, NoResponseError, NotSupportedError
from ktui.adapters.common.formats import and_more
from ktui.adapters.polling.head_start import FIRST_METADATA_TIMEOUT_S
from ktui.adapters.polling.hidden_topics import HiddenTopics
from ktui.adapters.polling.poller import QUICK_TIMEOUT_S, Poller, PollState
from ktui.adapters.polling.rest import REST_PERIOD_S, SHARED_RESPONSE_S

PERIOD_S: Final = 1.0
BYTES_PER_S: Final = 1_000_000
"""The traffic budget for full Metadata responses."""
GENTLE_BYTES_PER_S: Final = 100_000
GENTLE_S: Final = 5.0
"""The longest interval for which the lower budget, `GENTLE_BYTES_PER_S`, applies."""
_RESTING_BYTES_PER_S: Final = 10_000
"""The traffic budget while nothing changes, for intervals up to `REST_PERIOD_S`."""
HURRIED_BYTES_PER_S: Final = 4_000_000
"""The traffic budget just after the brokers or the controller changed."""
TIMEOUT_FACTOR: Final = 4
"""How many times longer than the previous one a full response may take before another broker is tried."""
MAX_VISIBLE_TOPICS: Final = 200
SOME_TOPICS: Final = "some topics"
"""The name of the fault for topics that a broker returns with an error."""
UPDATE_BATCH_SIZE: Final = 5_000
"""The number of new or changed topics that are processed before yielding to the event loop."""
ABSENT: Final = 3
TRANSIENT_ERROR_CODES: Final = (3, 5)
"""The error codes of a topic that is being created or deleted."""
_NO_LEADER: Final = array("i", (NO_LEADER,)).tobytes()


type OnNames = Callable[[Collection[str], Collection[str], Collection[str]], None]
"""A callback that takes the names of new topics, deleted topics, and all topics with a short ISR or no leader."""


class TopicsPoller(Poller):
    """A poller for the metadata of all topics, whose interval grows with the size of the response."""

    what = "topics"

    def __init__(
        self,
        state: PollState,
        on_names: OnNames,
        prefetched: asyncio.Task[RawMetadata] | None = None,
        *,
        names_come_first: bool = False,
        counts_hidden: bool = False,
    ) -> None:
        """Create the poller.

        `prefetched` is a first request that is already in flight. With `names_come_first`, `on_names` is called
        before a response is fully decoded. With `counts_hidden`, the poller describes log directories to count
        hidden topics, for use when no other poller does.
        """
        super().__init__(state)
        self.hidden = HiddenTopics(state, describes_log_dirs=counts_hidden)
        self._missing: set[str] = set()
        """The topics that responses omit but that are not yet confirmed as deleted."""
        self._on_part = self._track_changes if names_come_first else None
        self._prefetched = prefetched
        self.decoder = MetadataDecoder()
        self.bytes = 0
        self.change_count = 0
        """The number of responses that contained a change."""
        self._on_names = on_names
        self._requested_at = 0.0
        self._invalidated: set[str] = set()
        """The topics that the next response reports even if they have not changed."""
        self._took_s: float | None = None
        self._header: MetadataHeader | None = None
        self._header_arrived = asyncio.Event()
        self._is_prompt = False
        """Whether the last Metadata response, for all topics or the visible ones, took under `SHARED_RESPONSE_S`."""
        self._short: set[str] = set()
        self.ids: dict[str, bytes | None] = {}

    def period_s(self) -> float:
        """Return the polling interval that keeps responses within the traffic budget."""
        gentle_s = min(self.bytes / GENTLE_BYTES_PER_S, GENTLE_S)
        resting_s = min(self.bytes // _RESTING_BYTES_PER_S, REST_PERIOD_S) if self.is_resting else 0
        return max(PERIOD_S, gentle_s, resting_s, self.bytes / BYTES_PER_S)

    @property
    def is_resting(self) -> bool:
        """Return whether the console rests and all partitions are in sync."""
        return self.state.is_resting and not (self._short or self.is_covered)

    @property
    def covers_visible_topics(self) -> bool:
        """Return whether this tick's poll makes a request for the visible topics redundant."""
        return self.is_resting and self.is_due and (self._took_s or 0.0) < SHARED_RESPONSE_S

    def share_header(self, header: MetadataHeader, took_s: float) -> None:
        """Pass the header of a Metadata response to `next_header`."""
        self._header = header
        self._is_prompt = took_s < SHARED_RESPONSE_S
        self._header_arrived.set()

    async def next_header(self) -> MetadataHeader | None:
        """Return the header of this second's response, if the cluster is at rest and the response is prompt."""
        is_expected = self.is_due or bool(self.state.watched)
        if is_expected and self._is_prompt and self.is_resting:
            self._header_arrived.clear()
            with suppress(TimeoutError):
                async with asyncio.timeout(SHARED_RESPONSE_S):
                    await self._header_arrived.wait()
                    return self._header
        return None

    def invalidate(self, names: Collection[str]) -> None:
        """Report these topics with the next response, because another poller has reported them meanwhile."""
        self.decoder.invalidate(names)
        self._invalidated.update(names)

    @property
    def names(self) -> Collection[str]:
        """Return the names of all topics that brokers have reported."""
        return self.ids.keys()

    @property
    def is_paced(self) -> bool:
        """Return whether all topics are polled less than once a second."""
        return self.period_s() * self.state.pace > PERIOD_S

    @property
    def is_covered(self) -> bool:
        return self.state.log.covers

    def on_covered(self) -> None:
        """Clear all topic faults, because the metadata log provides the topics."""
        super().on_covered()
        self.state.clear_fault(*NO_TOPICS_RETURNED)
        self.state.clear_fault(*HIDDEN_TOPICS)
        self.state.clear_fault(SOME_TOPICS, self.where)

    def forget(self) -> None:
        """Discard the cached metadata, so that the next response reports every topic.

        Use this when a better source has taken over and the polled state was dropped.
        """
        self.decoder = MetadataDecoder()
        self.bytes = 0
        self.ids.clear()
        self._short.clear()
        self._missing.clear()

    def hurry(self) -> None:
        """Poll again now, unless that would exceed `HURRIED_BYTES_PER_S`."""
        self.state.end_rest()
        min_interval_s = self.bytes / HURRIED_BYTES_PER_S
        if time.monotonic() - self._requested_at >= min_interval_s:
            super().hurry()

    async def poll(self) -> None:
        """Fetch the metadata of all topics, report the changes and count the hidden topics."""
        self._requested_at = time.monotonic()
        raw = await self._fetch_all()
        self._took_s = time.monotonic() - self._requested_at
        if self.is_covered:
            return
        self.bytes = len(raw.data)
        decoder = self.decoder
        invalidated = self._invalidated
        self._invalidated = set()
        metadata = await run_steps(decoder.decode_all(raw, self._on_part))
        if decoder is not self.decoder:
            return
        self.share_header(metadata.header, self._took_s)
        missing = await self._classify_missing(metadata)
        if decoder is not self.decoder:
            return
        removed = [*missing.gone, *missing.hidden]
        self.change_count += bool(metadata.changed or removed)
        if removed or any(state.name not in invalidated for state in metadata.changed):
            self.state.end_rest()
        seen_again = _names_among(self.hidden.names, metadata.changed)
        self.hidden.names -= seen_again
        for start in range(0, len(metadata.changed) or len(removed), UPDATE_BATCH_SIZE):
            self._track_changes(metadata.changed[start : start + UPDATE_BATCH_SIZE], () if start else removed)
            await asyncio.sleep(0)
            if decoder is not self.decoder:
                return
        self.state.log.has_polled_topics = True
        self.state.emit(
            TopicsReplaced(
                self.state.stamp(), metadata.changed, removed, is_complete=True,
                permission_changes=(*missing.hidden, *seen_again),
            )
        )  # fmt: skip
        self.hidden.names.update(missing.hidden)
        self._report_topic_errors(metadata.topic_errors)
        await self.hidden.check(self.ids.keys(), self.bytes)

    async def _classify_missing(self, metadata: WholeMetadata) -> MissingNames:
        """Return which topics missing from the response are deleted and which are hidden.

        In a full response, a revoked permission looks like a deletion.
        """
        self._missing.update(metadata.removed)
        self._missing -= _names_among(self._missing, metadata.changed)
        if not self._missing:
            return MissingNames()
        try:
            missing = await self.hidden.classify(self._missing)
        except NotSupportedError:  # Before Kafka 0.11, a request by name may create the topic.
            missing = MissingNames(list(self._missing))
        except AdapterError:
            return MissingNames()
        self._missing.difference_update(missing.gone, missing.hidden)
        return missing

    async def _fetch_all(self) -> RawMetadata:
        """Return the raw Metadata response for all topics, using the prefetched request if there is one."""
        if self._prefetched is not None:
            prefetched = self._prefetched
            self._prefetched = None
            return await prefetched
        return await fetch_metadata(
            self.state.any_broker(Lane.WHOLE, timeout_s=self._request_timeout_s()), None
        )

    def _track_changes(self, changed: Collection[TopicState], removed: Collection[str] = ()) -> None:
        """Update the known and unhealthy topic names, and pass them to `on_names`."""
        self._update_short_isr_topics(changed, removed)
        self._on_names(self._update_topic_ids(changed, removed), removed, self._short)

    def _update_topic_ids(self, changed: Collection[TopicState], removed: Collection[str]) -> list[str]:
        """Update the stored topic IDs, and return the names of the topics that are new or were recreated."""
        for name in removed:
            self.ids.pop(name, None)
        fresh = [state.name for state in changed if self.ids.get(state.name, b"") != state.id]
        self.ids.update((state.name, state.id) for state in changed)
        return fresh

    def _request_timeout_s(self) -> float:
        """Return the timeout for a full Metadata request, based on the duration of the last one."""
        return (
            FIRST_METADATA_TIMEOUT_S
            if self._took_s is None
            else QUICK_TIMEOUT_S + TIMEOUT_FACTOR * self._took_s
        )

    def on_failure(self, error: AdapterError) -> None:
        """Report a failed poll, and lengthen the timeout if there was no response."""
        self.state.end_rest()
        if isinstance(error, NoResponseError) and self._took_s is not None:
            self._took_s = min(2 * self._took_s + QUICK_TIMEOUT_S, FIRST_METADATA_TIMEOUT_S)
        super().on_failure(error)

    def _update_short_isr_topics(self, changed: Collection[TopicState], removed: Collection[str]) -> None:
        """Update the set of topics that have a short ISR or a partition without a leader."""
        self._short.difference_update(removed)
        for state in changed:
            update = self._short.add if _has_short_isr_or_no_leader(state) else self._short.discard
            update(state.name)

    def _report_topic_errors(self, codes: Mapping[str, int]) -> None:
        """Set or clear the fault for per-topic errors, ignoring the transient errors of topic creation and deletion."""
        persistent = {name: code for name, code in codes.items() if code not in TRANSIENT_ERROR_CODES}
        if persistent:
            name, code = next(iter(persistent.items()))
            more = and_more(len(persistent) - 1)
            self.state.set_fault(SOME_TOPICS, self.where, f"{name}{more}: {describe_error_code(code)}")
        else:
            self.state.clear_fault(SOME_TOPICS, self.where)


def _names_among(names: set[str], states: Iterable[TopicState]) -> set[str]:
    """Return the `names` that occur in `states`, without iterating in the usual case that `names` is empty."""
    return names.intersection(state.name for state in states) if names else set()


def _has_short_isr_or_no_leader(state: TopicState) -> bool:
    """Return whether any partition of the topic has an incomplete ISR or no leader."""
    if state.health_hint is not None:
        return state.health_hint is HealthHint.SHORT
    table = state.table
    if _NO_LEADER in raw_column(table, Column.LEADER):
        return True
    if raw_column(table, Column.REPLICAS) == raw_column(table, Column.ISR):
        return False
    return any(map(_is_isr_short, column(table, Column.ISR), column(table, Column.REPLICAS), strict=False))


@lru_cache(maxsize=65536)
def _is_isr_short(isr: int, replicas: int) -> bool:
    """Return whether the ISR has fewer brokers than the replica set. Both arguments are replica set IDs."""
    return len(lookup_replicas(isr)) < len(lookup_replicas(replicas))


class VisibleTopicsPoller(Poller):
    """A poller that refreshes the visible topics every second while all topics are polled less often."""

    what = "visible topics"

    def __init__(self, state: PollState, whole: TopicsPoller) -> None:
        super().__init__(state)
        self._all_topics = whole
        self._decoder = MetadataDecoder()
        self._last_poll: tuple[list[str], bytes, int] | None = None
        """The last names, their response and the full poller's change count. An identical poll reports nothing."""
        self._corrected: set[str] = set()
        """The topics for which this poller reported a state that the full poller has not seen."""

    @property
    def is_covered(self) -> bool:
        return self.state.log.covers

    def on_covered(self) -> None:
        """Clear the faults and the cached response, because the metadata log provides the topics."""
        super().on_covered()
        self.forget()

    def forget(self) -> None:
        """Discard the cached response, so that the next one is reported in full."""
        self._last_poll = None
        self._corrected.clear()

    def period_s(self) -> float:
        return PERIOD_S

    def on_failure(self, error: AdapterError) -> None:
        """Report a failed poll, and end the rest."""
        self.state.end_rest()
        super().on_failure(error)

    async def poll(self) -> None:
        """Fetch the metadata of the visible topics, and report it if it changed."""
        names = sorted(self.state.watched)[:MAX_VISIBLE_TOPICS] if self._all_topics.is_paced else []
        self._all_topics.invalidate(self._corrected.difference(names))
        self._corrected.intersection_update(names)
        if not names or not self._all_topics.first_round.is_set():
            self._last_poll = None
            return
        if self._all_topics.covers_visible_topics:
            return
        link = self.state.any_broker(Lane.READ)
        denials = Denials(link, ApiKey.METADATA, "topic", names)
        requested_at = time.monotonic()
        raw = await fetch_metadata(link, denials.to_request)
        header, body = split_metadata_header(raw)
        self._all_topics.share_header(header, time.monotonic() - requested_at)
        current = (names, body, self._all_topics.change_count)
        if current == self._last_poll:
            self.state.emit()
            return
        metadata = await run_steps(self._decoder.decode_named(raw))
        denials.record({name: error_for_code(code) for name, code in metadata.topic_errors.items()})
        if self.is_covered:
            return
        if self._last_poll is not None and self._last_poll[0] == names and self._last_poll[1] != body:
            self.state.end_rest()  # Other topics have probably changed too.
        self._last_poll = current
        self._corrected.update(names)
        gone = [name for name, code in metadata.topic_errors.items() if code == ABSENT]
        self.state.emit(TopicsReplaced(self.state.stamp(), metadata.topics, gone))
