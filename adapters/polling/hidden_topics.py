"""Topics that are there and may not be described: Kafka leaves them out of its answers, and says nothing.

By name it answers that a right is missing, also where no such topic is; brokers' disks say which there are.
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
"""Of an answer about all topics. Disks with more are not asked for this alone."""
LARGE_DISKS_S: Final = 10.0
"""Time for their answer where they are asked all the same."""
NAMES_AT_ONCE: Final = 2_000
_NO_TOPIC: Final = "__cluster_metadata"
"""It has a directory, but Metadata never lists it."""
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
    """Name the missing permission and the number of hidden topics. `is_any`: some topic is visible."""
    noun = "topic" if hidden == 1 else "topics"
    more = f"{hidden:,} more {noun}" if is_any else f"{hidden:,} hidden {noun}"
    return f"{_RIGHT} for {more}"


class HiddenTopics:
    """What we know of topics that we may not describe; reported as a fault, with their number."""

    def __init__(self, state: PollState, *, asks_disks: bool = False) -> None:
        """`asks_disks`: nobody else asks for them."""
        self.names: set[str] = set()
        self.counts_at_any_size = False
        """For a command that must not miss any; the disks of a large cluster are asked once then."""
        self._state = state
        self._asks_disks = asks_disks
        self._looked_at = -inf
        self._was_any: bool | None = None
        self._failures: dict[int, AdapterError] = {}
        """By broker, why it did not list its replicas in the current count."""

    async def sort_out(self, names: Collection[str]) -> MissingNames:
        """Whether topics are gone or only hidden, by asking for them; AdapterError leaves that open."""
        return await sort_missing(lambda: self._state.any_broker(Lane.READ), names)

    async def look(self, told: Collection[str], answer_bytes: int) -> None:
        """Count those that disks name and no answer does; `told` are the names that answers have told."""
        now, is_any = monotonic(), bool(told)
        if is_any is self._was_any and now - self._looked_at < LOOK_S:
            return
        self._was_any, self._looked_at = is_any, now
        with suppress(TimeoutError):  # topics may be told before it is known whom to ask for disks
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
            return  # who answers nothing now is told elsewhere
        else:
            if not self.names and (gap := self._gap()) is not None:
                self._tell(is_any, None, gap)
            else:
                self._tell(is_any, len(self.names) if may_ask or self._state.may_see_disks else None)

    def _gap(self) -> str | None:
        """Explain why a count of zero proves nothing.

        Unless every topic matters, one broker's listing is enough: a silent broker is reported as a fault of its own.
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
        """Count again at once, if we counted before: disks may have answered or refused since."""
        if self._was_any is not None:
            self._looked_at = -inf
            await self.look(told, answer_bytes)

    async def _find(self, told: Collection[str], *, may_ask: bool) -> None:
        untold = await unlisted_names(await self._names_on_disk(may_ask=may_ask), told)
        self.names &= untold
        self.names.update((await self.sort_out(untold - self.names)).hidden)

    async def _note_disks(self) -> None:
        """Ask the brokers that have not told theirs yet. AuthorizationError."""
        unknown = [broker for broker in self._state.up if broker not in self._state.on_disk]
        answers = await asyncio.gather(*(self._ask_disks(broker, LARGE_DISKS_S) for broker in unknown))
        self._state.on_disk |= {
            broker: names for broker, names in zip(unknown, answers, strict=True) if names
        }

    async def _names_on_disk(self, *, may_ask: bool) -> list[Collection[str]]:
        """By broker, of those that told it to somebody else before, or tell it now. AuthorizationError."""
        up, known = self._state.up, self._state.on_disk
        if may_ask:
            unknown = [broker for broker in up if broker not in known]
            answers = await asyncio.gather(*map(self._ask_disks, unknown))
            known = {**known, **dict(zip(unknown, answers, strict=True))}
        return [known.get(broker, ()) for broker in up]

    async def _ask_disks(self, broker: int, timeout_s: float = QUICK_S) -> Collection[str]:
        link = self._state.pool.link(broker, Lane.BULK, timeout_s=timeout_s)
        try:
            return (await describe_log_dirs(link)).replica_bytes.keys()
        except AuthorizationError:
            raise
        except AdapterError as error:
            self._failures[broker] = error
            return ()

    def _tell(self, is_any: bool, hidden: int | None, gap: str | None = None) -> None:
        """Report the count. None is unknown, because of `gap` or else for lack of a permission."""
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
