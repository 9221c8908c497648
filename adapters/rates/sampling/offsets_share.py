"""The partitions of hot topics that one broker leads, asked for again and again, and what becomes of the answers."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Final, NamedTuple

from ktui.adapters.client.protocol.error_code_list import ErrorCode
from ktui.adapters.client.requests.offsets.table import EndOffsets, Rows
from ktui.adapters.client.requests.offsets.template import RepeatedResponses
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.common.steps import StepPace, Steps, in_steps
from ktui.adapters.rates.sampling.busy_topics import by_leader
from ktui.adapters.rates.sampling.offsets_line import OffsetsLine, Request
from ktui.adapters.rates.sampling.offsets_requests import packed
from ktui.adapters.rates.track import Track

STALE_LEADER: Final = frozenset({
    ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, ErrorCode.LEADER_NOT_AVAILABLE, ErrorCode.NOT_LEADER_OR_FOLLOWER,
    ErrorCode.FENCED_LEADER_EPOCH, ErrorCode.UNKNOWN_LEADER_EPOCH,
})  # fmt: skip
"""Codes that say: somebody else leads this now."""


class _Bound(NamedTuple):
    """Rows of one topic in an answer."""

    track: Track
    indexes: Sequence[int]
    first: int
    end: int


class Share:
    """One request to one leader, of at most 5,000 partitions."""

    def __init__(self, leader: int, parts: Sequence[tuple[Track, Sequence[int]]]) -> None:
        self.leader = leader
        self.request = Request(tuple((track.name, indexes) for track, indexes in parts))
        self.refusals: dict[str, int] = {}
        """Error codes of the last answer by topic."""
        self._parts = tuple(parts)
        self._tracks = {track.name: track for track, _ in parts}
        self._answers: dict[int, RepeatedResponses] = {}
        self._rows: Rows | None = None
        self._bound: tuple[_Bound, ...] = ()
        self._failed: tuple[tuple[Track, list[int]], ...] = ()
        self._offsets: Sequence[int] = ()
        self._still_at: float | None = None
        """When the last answer was true, if it was that of before and no topic has been told of it."""

    def is_still(self, since: float) -> bool:
        """Whether it was answered since then (`time.monotonic()`), and nothing has moved."""
        return self._still_at is not None and self._still_at > since

    async def sample(self, line: OffsetsLine) -> None:
        """Ask, and hand every topic its offsets. AdapterError: the partitions have no sample then."""
        try:
            told = await line.ask(self.request)
            answers = self._answers.setdefault(told.version, RepeatedResponses(told.version))
            answer = await in_steps(answers.decode(told.data))
        except AdapterError:
            self.fail()
            raise
        line.wait(answer.throttle_ms)
        if answer.rows is self._rows and answer.offsets == self._offsets and not self._failed:
            self._still_at = told.at
        else:
            await in_steps(self.take(answer, told.at))

    def confirm(self) -> None:
        """Tell the topics that they have not moved, which nobody did while there was nothing else to tell."""
        if self._still_at is not None:
            for track, indexes, _, _ in self._bound:
                track.confirm(indexes, self._still_at)
            self._still_at = None

    def fail(self) -> None:
        """There is no sample this time."""
        self._rows, self._still_at = None, None
        for track, indexes in self._parts:
            track.fail(indexes)

    def take(self, answer: EndOffsets, at: float) -> Steps[None]:
        """Hand every topic its offsets, in steps."""
        pace = StepPace()
        self.confirm()
        if answer.rows is not self._rows:
            yield from self._bind(answer.rows)
        self._offsets = offsets = answer.offsets
        for number, (track, indexes, first, end) in enumerate(self._bound):
            track.take(indexes, offsets[first:end], at)
            if not number % 64 and pace.is_over():
                yield
                pace.restart()
        for track, refused in self._failed:
            track.fail(refused)

    def _bind(self, rows: Rows) -> Steps[None]:
        """Who gets which rows; those with an error are not samples."""
        pace, bound, failed = StepPace(), list[_Bound](), list[tuple[Track, list[int]]]()
        self.refusals = {}
        for name, first, end in rows.topics:
            track = self._tracks.get(name)
            if track is None:
                continue
            errors, indexes = rows.errors[first:end], rows.indexes[first:end]
            if any(errors):
                self.refusals[name] = next(code for code in errors if code)
                failed.append((track, [index for index, code in zip(indexes, errors, strict=True) if code]))
                bound += (
                    _Bound(track, (indexes[i],), first + i, first + i + 1)
                    for i, code in enumerate(errors)
                    if not code
                )
            else:
                bound.append(_Bound(track, indexes.tolist(), first, end))
            track.take_epochs(indexes, rows.epochs[first:end])
            if pace.is_over():
                yield
                pace.restart()
        self._rows, self._bound, self._failed = rows, tuple(bound), tuple(failed)


def shares_of(tracks: Iterable[Track]) -> Steps[list[Share]]:
    """The requests for all partitions of these topics, in steps."""
    return [Share(leader, parts) for leader, parts in (yield from packed(by_leader(tracks)))]
