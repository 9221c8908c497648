"""Detects topics that exist but that the principal may not describe. Kafka silently omits them from Metadata.

A request by name returns an authorization error whether or not the topic exists, so the names come from the
brokers' log directories.
"""

import asyncio
from collections.abc import Callable, Collection, Iterable
from contextlib import suppress
from math import inf
from time import monotonic
from typing import Final

from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.connections.timeouts import network_timeout
from ktui.adapters.client.requests.log_dirs import describe_log_dirs
from ktui.adapters.client.requests.metadata.missing import MissingNames, classify_missing_topics
from ktui.adapters.cluster.model import HIDDEN_TOPICS, NO_TOPICS_RETURNED
from ktui.adapters.common.errors import AdapterError, AuthorizationError, FailureKind, NotSupportedError
from ktui.adapters.polling.poller import QUICK_TIMEOUT_S, PollState

CHECK_INTERVAL_S: Final = 10.0
LARGE_METADATA_BYTES: Final = 100_000
"""The Metadata response size from which log directories are not described just to count hidden topics."""
LARGE_LOG_DIRS_TIMEOUT_S: Final = 10.0
"""The timeout for describing a large cluster's log directories when they are needed anyway."""
NAMES_PER_REQUEST: Final = 2_000
_METADATA_LOG_NAME: Final = "__cluster_metadata"
"""The metadata log has a directory, but Metadata never lists it as a topic."""
_NEEDS_DESCRIBE: Final = "needs Describe on Topic"
_CANNOT_CHECK: Final = "needs Describe on Cluster to check for hidden topics"


async def unlisted_names(on_disks: Iterable[Collection[str]], listed: Collection[str]) -> set[str]:
    """Return the topics that have a log directory but are not among those that Metadata `listed`."""
    names: set[str] = set()
    for on_disk in on_disks:
        names.update(name for name in on_disk if name not in listed)
        await asyncio.sleep(0)  # a large cluster has half a million such names
    names.discard(_METADATA_LOG_NAME)
    return names


async def classify_missing_in_batches(link: Callable[[], Link], names: Collection[str]) -> MissingNames:
    """Request these topics by name to learn which are deleted and which are hidden. Raises AdapterError."""
    result = MissingNames()
    ordered = sorted(names)
    for start in range(0, len(ordered), NAMES_PER_REQUEST):
        batch = await classify_missing_topics(link(), ordered[start : start + NAMES_PER_REQUEST])
        result.gone += batch.gone
        result.hidden += batch.hidden
    return result


def hidden_topics_message(hidden: int, *, is_any: bool) -> str:
    """Return a message with the missing permission and the number of hidden topics.

    `is_any` is whether any topic is visible.
    """
    noun = "topic" if hidden == 1 else "topics"
    more = f"{hidden:,} more {noun}" if is_any else f"{hidden:,} hidden {noun}"
    return f"{_NEEDS_DESCRIBE} for {more}"


class HiddenTopics:
    """A tracker of the topics that the principal may not describe. It reports their number as a fault."""

    def __init__(self, state: PollState, *, describes_log_dirs: bool = False) -> None:
        """Create the tracker. Set `describes_log_dirs` if no other poller describes the log directories."""
        self.names: set[str] = set()
        self.counts_at_any_size = False
        """Whether to describe the log directories once even on a large cluster, for commands that must miss no topic.
        """
        self.listings_read: asyncio.Event | None = None
        """An event that is set when another poller has described the log directories, which saves doing it twice."""
        self._state = state
        self._describes_log_dirs = describes_log_dirs
        self._checked_at = -inf
        self._had_visible: bool | None = None
        self._failures: dict[int, AdapterError] = {}
        """The error of each broker that did not list its replicas in the current count."""

    async def classify(self, names: Collection[str]) -> MissingNames:
        """Request topics by name to learn which are deleted and which are hidden. Raises AdapterError."""
        return await classify_missing_in_batches(lambda: self._state.any_broker(Lane.READ), names)

    async def check(self, reported: Collection[str], answer_bytes: int) -> None:
        """Count and report the topics that are on disk but not in Metadata, unless they were counted recently.

        `reported` has the names of the visible topics, and `answer_bytes` is the size of the Metadata response.
        """
        now = monotonic()
        has_visible = bool(reported)
        if has_visible is self._had_visible and now - self._checked_at < CHECK_INTERVAL_S:
            return
        self._had_visible = has_visible
        self._checked_at = now
        with suppress(TimeoutError):  # Topics may arrive before the brokers are known.
            async with network_timeout(QUICK_TIMEOUT_S, self._state.pool.network):
                await (self.listings_read or self._state.is_oriented).wait()
        is_large = answer_bytes >= LARGE_METADATA_BYTES
        may_query = not has_visible or (self._describes_log_dirs and not is_large)
        self._failures = {}
        try:
            if is_large and self.counts_at_any_size:
                await self._cache_disk_listings()
            await self._update_names(reported, may_query=may_query)
        except AuthorizationError:
            self._report_count(has_visible, None)
        except AdapterError:
            return  # Other pollers report unresponsive brokers.
        else:
            if not self.names and (gap := self._incomplete_reason()) is not None:
                self._report_count(has_visible, None, gap)
            else:
                self._report_count(
                    has_visible, len(self.names) if may_query or self._state.may_see_disks else None
                )

    def _incomplete_reason(self) -> tuple[str, FailureKind] | None:
        """Return why a count of zero hidden topics is inconclusive, or None if it can be trusted.

        Unless every topic matters, one broker's listing is enough: a silent broker is reported as a fault of
        its own.
        """
        failures = self._failures
        if not self.counts_at_any_size:
            failures = {
                broker: error
                for broker, error in failures.items()
                if not isinstance(error, NotSupportedError)
            }
            if len(failures) < len(self._state.up):
                return None
        return next(
            (
                (f"broker {broker} did not list its replicas: {error}", error.kind)
                for broker, error in failures.items()
            ),
            None,
        )

    async def recheck(self, reported: Collection[str], answer_bytes: int) -> None:
        """Repeat an earlier count now, because the log directories may have been described or denied since."""
        if self._had_visible is not None:
            self._checked_at = -inf
            await self.check(reported, answer_bytes)

    async def _update_names(self, visible: Collection[str], *, may_query: bool) -> None:
        """Update `names` with the topics that are on disk and confirmed to be hidden."""
        unlisted = await unlisted_names(await self._names_on_disk(may_query=may_query), visible)
        self.names &= unlisted
        self.names.update((await self.classify(unlisted - self.names)).hidden)

    async def _cache_disk_listings(self) -> None:
        """Fetch and cache the topic names on disk for the brokers that have none cached. Raises AuthorizationError."""
        unknown = [broker for broker in self._state.up if broker not in self._state.on_disk]
        listings = await asyncio.gather(
            *(self._fetch_disk_listing(broker, LARGE_LOG_DIRS_TIMEOUT_S) for broker in unknown)
        )
        self._state.on_disk |= {
            broker: names for broker, names in zip(unknown, listings, strict=True) if names
        }

    async def _names_on_disk(self, *, may_query: bool) -> list[Collection[str]]:
        """Return the topic names on each broker's disks from the cache, fetching missing ones if `may_query` is set.

        Raises AuthorizationError.
        """
        up = self._state.up
        known = self._state.on_disk
        if may_query:
            unknown = [broker for broker in up if broker not in known]
            listings = await asyncio.gather(*map(self._fetch_disk_listing, unknown))
            known = {**known, **dict(zip(unknown, listings, strict=True))}
        return [known.get(broker, ()) for broker in up]

    async def _fetch_disk_listing(self, broker: int, timeout_s: float = QUICK_TIMEOUT_S) -> Collection[str]:
        """Return the topic names in a broker's log directories, or record the error and return nothing.

        Raises AuthorizationError.
        """
        link = self._state.pool.link(broker, Lane.LOG_DIRS, timeout_s=timeout_s)
        try:
            return (await describe_log_dirs(link)).replica_bytes.keys()
        except AuthorizationError:
            raise
        except AdapterError as error:
            self._failures[broker] = error
            return ()

    def _report_count(
        self, has_visible: bool, hidden: int | None, gap: tuple[str, FailureKind] | None = None
    ) -> None:
        """Set or clear the fault about hidden topics.

        A count of None is unknown, either for the reason `gap` or for lack of a permission.
        """
        fault, other_fault = (
            (HIDDEN_TOPICS, NO_TOPICS_RETURNED) if has_visible else (NO_TOPICS_RETURNED, HIDDEN_TOPICS)
        )
        self._state.clear_fault(*other_fault)
        if hidden:
            self._state.set_fault(
                *fault, hidden_topics_message(hidden, is_any=has_visible), kind=FailureKind.DENIED
            )
        elif gap is not None:
            reason, kind = gap
            self._state.set_fault(*fault, reason, kind=kind)
        elif hidden is None:
            self._state.set_fault(
                *fault,
                _CANNOT_CHECK if has_visible else f"{_NEEDS_DESCRIBE}, if the cluster has any topics",
                kind=FailureKind.DENIED,
            )
        else:
            self._state.clear_fault(*fault)
