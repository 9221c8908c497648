"""Detects topics that exist but that the principal may not describe. Kafka silently omits them from Metadata.

A request by name returns an authorization error whether or not the topic exists, so the names come from the
brokers' log directories.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Collection, Iterable
from contextlib import suppress
from math import inf
from time import monotonic
from typing import Final

from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.requests.log_dirs import describe_log_dirs
from ktui.adapters.client.requests.metadata.missing import MissingNames, missing_names
from ktui.adapters.cluster.model import HIDDEN, NONE_TOLD
from ktui.adapters.common.errors import AdapterError, AuthorizationError, NotSupported
from ktui.adapters.polling.poller import QUICK_S, PollState

LOOK_S: Final = 10.0
SMALL_BYTES: Final = 100_000
"""The Metadata response size from which log directories are not described just to count hidden topics."""
LARGE_DISKS_S: Final = 10.0
"""The timeout for describing a large cluster's log directories when they are needed anyway."""
NAMES_AT_ONCE: Final = 2_000
_NO_TOPIC: Final = "__cluster_metadata"
"""The metadata log has a directory, but Metadata never lists it as a topic."""
_RIGHT: Final = "needs Describe on Topic"
_MAYBE_MORE: Final = "needs Describe on Cluster to check for hidden topics"


async def unlisted_names(on_disks: Iterable[Collection[str]], listed: Collection[str]) -> set[str]:
    """Return the topics that have a log directory but are not among those that Metadata `listed`."""
    names: set[str] = set()
    for on_disk in on_disks:
        names.update(name for name in on_disk if name not in listed)
        await asyncio.sleep(0)  # a large cluster has half a million such names
    names.discard(_NO_TOPIC)
    return names


async def sort_missing(link: Callable[[], Link], names: Collection[str]) -> MissingNames:
    """Request these topics by name to learn which are deleted and which are hidden. Raises AdapterError."""
    found, rest = MissingNames(), sorted(names)
    for start in range(0, len(rest), NAMES_AT_ONCE):
        piece = await missing_names(link(), rest[start : start + NAMES_AT_ONCE])
        found.gone += piece.gone
        found.hidden += piece.hidden
    return found


def hidden_count(hidden: int, *, is_any: bool) -> str:
    """Return a message with the missing permission and the number of hidden topics.

    `is_any` is whether any topic is visible.
    """
    noun = "topic" if hidden == 1 else "topics"
    more = f"{hidden:,} more {noun}" if is_any else f"{hidden:,} hidden {noun}"
    return f"{_RIGHT} for {more}"


class HiddenTopics:
    """A tracker of the topics that the principal may not describe. It reports their number as a fault."""

    def __init__(self, state: PollState, *, asks_disks: bool = False) -> None:
        """Create the tracker. Set `asks_disks` if no other poller describes the log directories."""
        self.names: set[str] = set()
        self.counts_at_any_size = False
        """Whether to describe the log directories once even on a large cluster, for commands that must miss no topic.
        """
        self._state = state
        self._asks_disks = asks_disks
        self._looked_at = -inf
        self._was_any: bool | None = None
        self._failures: dict[int, AdapterError] = {}
        """The error of each broker that did not list its replicas in the current count."""

    async def sort_out(self, names: Collection[str]) -> MissingNames:
        """Request topics by name to learn which are deleted and which are hidden. Raises AdapterError."""
        return await sort_missing(lambda: self._state.any_broker(Lane.READ), names)

    async def look(self, told: Collection[str], answer_bytes: int) -> None:
        """Count and report the topics that are on disk but not in Metadata, unless they were counted recently.

        `told` has the names of the visible topics, and `answer_bytes` is the size of the Metadata response.
        """
        now, is_any = monotonic(), bool(told)
        if is_any is self._was_any and now - self._looked_at < LOOK_S:
            return
        self._was_any, self._looked_at = is_any, now
        with suppress(TimeoutError):  # Topics may arrive before the brokers are known.
            async with asyncio.timeout(QUICK_S):
                await self._state.is_oriented.wait()
        is_large = answer_bytes >= SMALL_BYTES
        may_ask = not is_any or (self._asks_disks and not is_large)
        self._failures = {}
        try:
            if is_large and self.counts_at_any_size:
                await self._note_disks()
            await self._find(told, may_ask=may_ask)
        except AuthorizationError:
            self._tell(is_any, None)
        except AdapterError:
            return  # Other pollers report unresponsive brokers.
        else:
            if not self.names and (gap := self._gap()) is not None:
                self._tell(is_any, None, gap)
            else:
                self._tell(is_any, len(self.names) if may_ask or self._state.may_see_disks else None)

    def _gap(self) -> str | None:
        """Return why a count of zero hidden topics is inconclusive, or None if it can be trusted.

        Unless every topic matters, one broker's listing is enough: a silent broker is reported as a fault of
        its own.
        """
        failures = self._failures
        if not self.counts_at_any_size:
            failures = {broker: why for broker, why in failures.items() if not isinstance(why, NotSupported)}
            if len(failures) < len(self._state.up):
                return None
        return next(
            (f"broker {broker} did not list its replicas: {why}" for broker, why in failures.items()), None
        )

    async def look_again(self, told: Collection[str], answer_bytes: int) -> None:
        """Repeat an earlier count now, because the log directories may have been described or denied since."""
        if self._was_any is not None:
            self._looked_at = -inf
            await self.look(told, answer_bytes)

    async def _find(self, told: Collection[str], *, may_ask: bool) -> None:
        """Update `names` with the topics that are on disk and confirmed to be hidden."""
        untold = await unlisted_names(await self._names_on_disk(may_ask=may_ask), told)
        self.names &= untold
        self.names.update((await self.sort_out(untold - self.names)).hidden)

    async def _note_disks(self) -> None:
        """Fetch and cache the topic names on disk for the brokers that have none cached. Raises AuthorizationError."""
        unknown = [broker for broker in self._state.up if broker not in self._state.on_disk]
        answers = await asyncio.gather(*(self._ask_disks(broker, LARGE_DISKS_S) for broker in unknown))
        self._state.on_disk |= {
            broker: names for broker, names in zip(unknown, answers, strict=True) if names
        }

    async def _names_on_disk(self, *, may_ask: bool) -> list[Collection[str]]:
        """Return the topic names on each broker's disks from the cache, fetching missing ones if `may_query` is set.

        Raises AuthorizationError.
        """
        up, known = self._state.up, self._state.on_disk
        if may_ask:
            unknown = [broker for broker in up if broker not in known]
            answers = await asyncio.gather(*map(self._ask_disks, unknown))
            known = {**known, **dict(zip(unknown, answers, strict=True))}
        return [known.get(broker, ()) for broker in up]

    async def _ask_disks(self, broker: int, timeout_s: float = QUICK_S) -> Collection[str]:
        """Return the topic names in a broker's log directories, or record the error and return nothing.

        Raises AuthorizationError.
        """
        link = self._state.pool.link(broker, Lane.BULK, timeout_s=timeout_s)
        try:
            return (await describe_log_dirs(link)).replica_bytes.keys()
        except AuthorizationError:
            raise
        except AdapterError as error:
            self._failures[broker] = error
            return ()

    def _tell(self, is_any: bool, hidden: int | None, gap: str | None = None) -> None:
        """Set or clear the fault about hidden topics.

        A count of None is unknown, either for the reason `gap` or for lack of a permission.
        """
        where, other = (HIDDEN, NONE_TOLD) if is_any else (NONE_TOLD, HIDDEN)
        self._state.works(*other)
        if hidden:
            self._state.failed(*where, hidden_count(hidden, is_any=is_any))
        elif gap is not None:
            self._state.failed(*where, gap)
        elif hidden is None:
            self._state.failed(*where, _MAYBE_MORE if is_any else f"{_RIGHT}, if the cluster has any topics")
        else:
            self._state.works(*where)
