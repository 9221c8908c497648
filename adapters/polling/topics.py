"""Topics and partitions: full Metadata at a pace that brokers do not feel, the topics on screen every second."""

from __future__ import annotations

import asyncio
import time
from array import array
from collections.abc import Callable, Collection, Iterable, Mapping
from functools import lru_cache
from typing import Final

from ktui import old_names_of
from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.protocol.error_codes import sentence_of
from ktui.adapters.client.requests.metadata.decoder import (
    MetadataDecoder,
    WholeMetadata,
    in_steps,
    topics_part,
)
from ktui.adapters.client.requests.metadata.missing import MissingNames
from ktui.adapters.client.requests.metadata.request import RawMetadata, fetch_metadata
from ktui.adapters.cluster.events import Standing, TopicsReplaced, TopicState
from ktui.adapters.cluster.model import HIDDEN, NONE_TOLD
from ktui.adapters.cluster.partitions import NO_LEADER, Column, column, raw_column
from ktui.adapters.cluster.replica_sets import replicas_of
from ktui.adapters.common.errors import AdapterError, NoResponseError, NotSupported
from ktui.adapters.polling.head_start import FIRST_WHOLE_S
from ktui.adapters.polling.hidden_topics import HiddenTopics
from ktui.adapters.polling.poller import QUICK_S, Poller, PollState

PERIOD_S: Final = 1.0
BYTES_PER_S: Final = 1_000_000
"""The budget for full answers."""
GENTLE_BYTES_PER_S: Final = 100_000
GENTLE_S: Final = 5.0
"""They add up to less as long as that delays nothing more than this."""
HURRIED_BYTES_PER_S: Final = 4_000_000
"""The same when brokers or the controller changed a moment ago."""
SLOWER: Final = 4
"""A full answer may take this many times longer than the one before, until another broker is asked."""
VISIBLE_MOST: Final = 200
SOME: Final = "some topics"
"""The fault for topics that a broker answers with an error."""
NOTED_AT_ONCE: Final = 5_000
"""After this many new or changed topics the loop serves others."""
ABSENT: Final = 3
PASSING: Final = (3, 5)
"""Codes of a topic that is just being created or deleted."""
_NO_LEADER: Final = array("i", (NO_LEADER,)).tobytes()


OnNames = Callable[[Collection[str], Collection[str], Collection[str]], None]
"""Is called with the names of new topics, of those that are gone, and of all with a short ISR or without a leader."""


class TopicsPoller(Poller):
    """All topics."""

    what = "topics"

    def __init__(
        self,
        state: PollState,
        on_names: OnNames,
        asked: asyncio.Task[RawMetadata] | None = None,
        *,
        names_come_first: bool = False,
        counts_hidden: bool = False,
    ) -> None:
        """`asked`: the first answer is on its way. `names_come_first`: before an answer was read to its end.

        `counts_hidden`: brokers' disks are asked for topics that may not be described, if nobody else asks them.
        """
        super().__init__(state)
        self.hidden = HiddenTopics(state, asks_disks=counts_hidden)
        self._missing: set[str] = set()
        """Names that answers leave out, and of which nobody has said that they are gone."""
        self._on_part = self._note if names_come_first else None
        self._asked = asked
        self.decoder = MetadataDecoder()
        self.bytes = 0
        self.news = 0
        """How many answers told of a change."""
        self._on_names = on_names
        self._asked_at = 0.0
        self._took_s: float | None = None
        self._short: set[str] = set()
        self._ids: dict[str, bytes | None] = {}

    def period_s(self) -> float:
        gentle_s = min(self.bytes / GENTLE_BYTES_PER_S, GENTLE_S)
        return max(PERIOD_S, gentle_s, self.bytes / BYTES_PER_S)

    @property
    def names(self) -> Collection[str]:
        """The names of all topics that brokers have reported."""
        return self._ids.keys()

    @property
    def is_paced(self) -> bool:
        """Whether we ask for all topics less than once a second."""
        return self.period_s() * self.state.pace > PERIOD_S

    @property
    def is_covered(self) -> bool:
        return self.state.log.covers

    def on_covered(self) -> None:
        super().on_covered()
        self.state.works(*NONE_TOLD)
        self.state.works(*HIDDEN)
        self.state.works(SOME, self.where)

    def forget(self) -> None:
        """A better source tells of everything, and what was told here is not kept: the next answer tells all of it."""
        self.decoder, self.bytes = MetadataDecoder(), 0
        self._ids.clear()
        self._short.clear()
        self._missing.clear()

    def hurry(self) -> None:
        least = self.bytes / HURRIED_BYTES_PER_S
        if time.monotonic() - self._asked_at >= least:
            super().hurry()

    async def ask(self) -> None:
        self._asked_at = time.monotonic()
        raw = await self._answer()
        self._took_s = time.monotonic() - self._asked_at
        if self.is_covered:
            return
        self.bytes, decoder = len(raw.data), self.decoder
        answer = await in_steps(decoder.whole(raw, self._on_part))
        if decoder is not self.decoder:
            return
        left = await self._left_out(answer)
        if decoder is not self.decoder:
            return
        removed = [*left.gone, *left.hidden]
        self.news += bool(answer.changed or removed)
        seen_again = _among(self.hidden.names, answer.changed)
        self.hidden.names -= seen_again
        for start in range(0, len(answer.changed) or len(removed), NOTED_AT_ONCE):
            self._note(answer.changed[start : start + NOTED_AT_ONCE], () if start else removed)
            await asyncio.sleep(0)
            if decoder is not self.decoder:
                return
        self.state.tell(
            TopicsReplaced(
                self.state.stamp(), answer.changed, removed, is_complete=True,
                by_rights=(*left.hidden, *seen_again),
            )
        )  # fmt: skip
        self.hidden.names.update(left.hidden)
        self._tell_errors(answer.topic_errors)
        await self.hidden.look(self._ids.keys(), self.bytes)

    async def _left_out(self, answer: WholeMetadata) -> MissingNames:
        """What became of topics that are not in the answer: a missing right looks there like a deletion."""
        self._missing.update(answer.removed)
        self._missing -= _among(self._missing, answer.changed)
        if not self._missing:
            return MissingNames()
        try:
            left = await self.hidden.sort_out(self._missing)
        except NotSupported:  # before Kafka 0.11 a question by name may create the topic
            left = MissingNames(list(self._missing))
        except AdapterError:
            return MissingNames()
        self._missing.difference_update(left.gone, left.hidden)
        return left

    async def _answer(self) -> RawMetadata:
        if self._asked is not None:
            asked, self._asked = self._asked, None
            return await asked
        return await fetch_metadata(self.state.any_broker(Lane.WHOLE, timeout_s=self._patience_s()), None)

    def _note(self, changed: Collection[TopicState], removed: Collection[str] = ()) -> None:
        self._note_short(changed, removed)
        self._on_names(self._new_ones(changed, removed), removed, self._short)

    def _new_ones(self, changed: Collection[TopicState], removed: Collection[str]) -> list[str]:
        """Names that are new, or belong to another topic than before."""
        for name in removed:
            self._ids.pop(name, None)
        fresh = [state.name for state in changed if self._ids.get(state.name, b"") != state.id]
        self._ids.update((state.name, state.id) for state in changed)
        return fresh

    def _patience_s(self) -> float:
        return FIRST_WHOLE_S if self._took_s is None else QUICK_S + SLOWER * self._took_s

    def on_failure(self, error: AdapterError) -> None:
        if isinstance(error, NoResponseError) and self._took_s is not None:
            self._took_s = min(2 * self._took_s + QUICK_S, FIRST_WHOLE_S)
        super().on_failure(error)

    def _note_short(self, changed: Collection[TopicState], removed: Collection[str]) -> None:
        self._short.difference_update(removed)
        for state in changed:
            note = self._short.add if _is_short(state) else self._short.discard
            note(state.name)

    def _tell_errors(self, codes: Mapping[str, int]) -> None:
        """Errors of single topics; one that is being created has no leader for a moment."""
        standing = {name: code for name, code in codes.items() if code not in PASSING}
        if standing:
            name, code = next(iter(standing.items()))
            more = f" and {len(standing) - 1} more" if len(standing) > 1 else ""
            self.state.failed(SOME, self.where, f"{name}{more}: {sentence_of(code)}")
        else:
            self.state.works(SOME, self.where)


def _among(names: set[str], states: Iterable[TopicState]) -> set[str]:
    """Which of these names the topics have; mostly there are none."""
    return names.intersection(state.name for state in states) if names else set()


def _is_short(state: TopicState) -> bool:
    """Whether a partition has a short ISR or no leader."""
    if state.standing is not None:
        return state.standing is Standing.SHORT
    table = state.table
    if _NO_LEADER in raw_column(table, Column.LEADER):
        return True
    if raw_column(table, Column.REPLICAS) == raw_column(table, Column.ISR):
        return False
    return any(map(_is_shorter, column(table, Column.ISR), column(table, Column.REPLICAS)))


@lru_cache(maxsize=65536)
def _is_shorter(isr: int, replicas: int) -> bool:
    return len(replicas_of(isr)) < len(replicas_of(replicas))


class VisibleTopicsPoller(Poller):
    """The topics on screen, while the whole is asked for less than once a second."""

    what = "visible topics"

    def __init__(self, state: PollState, whole: TopicsPoller) -> None:
        super().__init__(state)
        self._whole = whole
        self._decoder = MetadataDecoder()
        self._told: tuple[list[str], bytes, int] | None = None
        """The last names, their answer, and the news of the whole until then: the same again tells nothing."""
        self._corrected: set[str] = set()
        """Topics of which something was told here that the whole does not know of."""

    @property
    def is_covered(self) -> bool:
        return self.state.log.covers

    def on_covered(self) -> None:
        super().on_covered()
        self.forget()

    def forget(self) -> None:
        """The next answer tells all of it."""
        self._told = None
        self._corrected.clear()

    def period_s(self) -> float:
        return PERIOD_S

    async def ask(self) -> None:
        names = sorted(self.state.watched)[:VISIBLE_MOST]
        self._whole.decoder.doubt(self._corrected.difference(names))
        self._corrected.intersection_update(names)
        if not names or not self._whole.is_paced or not self._whole.first_round.is_set():
            return
        raw = await fetch_metadata(self.state.any_broker(Lane.READ), names)
        told = (names, topics_part(raw), self._whole.news)
        if told == self._told:
            self.state.tell()
            return
        answer = await in_steps(self._decoder.named(raw))
        if self.is_covered:
            return
        self._told = told
        self._corrected.update(names)
        gone = [name for name, code in answer.topic_errors.items() if code == ABSENT]
        self.state.tell(TopicsReplaced(self.state.stamp(), answer.topics, gone))


__getattr__ = old_names_of(__name__)
