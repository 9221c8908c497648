"""Repeatedly sample the hot partitions of one leader, and pass the offsets to the topics' rate trackers."""

from collections.abc import Iterable, Sequence
from typing import Final, NamedTuple

from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.requests.offsets.table import EndOffsets, OffsetRows
from ktui.adapters.client.requests.offsets.template import RepeatedResponses
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.common.steps import Steps, StepTimer, run_steps
from ktui.adapters.rates.sampling.busy_topics import iter_leader_partitions
from ktui.adapters.rates.sampling.offsets_channel import LeaderOffsetsRequest, OffsetsChannel
from ktui.adapters.rates.sampling.offsets_requests import batch_by_leader
from ktui.adapters.rates.tracker import TopicRateTracker

STALE_LEADER: Final = frozenset({
    ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, ErrorCode.LEADER_NOT_AVAILABLE, ErrorCode.NOT_LEADER_OR_FOLLOWER,
    ErrorCode.FENCED_LEADER_EPOCH, ErrorCode.UNKNOWN_LEADER_EPOCH,
})  # fmt: skip
"""The error codes that indicate that leadership has moved to another broker."""


class _TopicRows(NamedTuple):
    """The range of rows in a response that belongs to one topic's tracker."""

    track: TopicRateTracker
    indexes: Sequence[int]
    first: int
    end: int


class LeaderBatch:
    """A reusable ListOffsets request for up to 5,000 partitions of one leader, with the trackers it updates."""

    def __init__(self, leader: int, parts: Sequence[tuple[TopicRateTracker, Sequence[int]]]) -> None:
        self.leader = leader
        self.request = LeaderOffsetsRequest(tuple((track.name, indexes) for track, indexes in parts))
        self.refusals: dict[str, int] = {}
        """The error codes of the last response, by topic."""
        self._parts = tuple(parts)
        self._tracks = {track.name: track for track, _ in parts}
        self._decoders: dict[int, RepeatedResponses] = {}
        self._rows: OffsetRows | None = None
        self._topic_rows: tuple[_TopicRows, ...] = ()
        self._failed: tuple[tuple[TopicRateTracker, list[int]], ...] = ()
        self._offsets: Sequence[int] = ()
        self._unchanged_at: float | None = None
        """The time of the last response, if it was unchanged and has not been passed to the trackers yet."""

    def is_unchanged_since(self, since: float) -> bool:
        """Return whether a response arrived after the monotonic time `since` and showed no traffic."""
        return self._unchanged_at is not None and self._unchanged_at > since

    async def sample(self, line: OffsetsChannel) -> None:
        """Request the end offsets and pass them to the trackers.

        Raises AdapterError if the request fails, after marking the partitions as not sampled.
        """
        try:
            response = await line.send(self.request)
            decoder = self._decoders.setdefault(response.version, RepeatedResponses(response.version))
            decoded = await run_steps(decoder.decode(response.data))
        except AdapterError:
            self.fail()
            raise
        line.throttle(decoded.throttle_ms)
        if decoded.rows is self._rows and decoded.offsets == self._offsets and not self._failed:
            self._unchanged_at = response.at
        else:
            await run_steps(self.apply_response(decoded, response.at))

    def flush_unchanged(self) -> None:
        """Pass the last unchanged response to the trackers, which are not updated while there is no traffic."""
        if self._unchanged_at is not None:
            for track, indexes, _, _ in self._topic_rows:
                track.record_unchanged(indexes, self._unchanged_at)
            self._unchanged_at = None

    def fail(self) -> None:
        """Mark all partitions of this batch as not sampled."""
        self._rows = None
        self._unchanged_at = None
        for track, indexes in self._parts:
            track.fail(indexes)

    def apply_response(self, answer: EndOffsets, at: float) -> Steps[None]:
        """Pass the offsets of a response to the trackers, yielding to the event loop."""
        pace = StepTimer()
        self.flush_unchanged()
        if answer.rows is not self._rows:
            yield from self._map_rows(answer.rows)
        self._offsets = offsets = answer.offsets
        for number, (track, indexes, first, end) in enumerate(self._topic_rows):
            track.record_offsets(indexes, offsets[first:end], at)
            if not number % 64 and pace.is_over():
                yield
                pace.restart()
        for track, refused in self._failed:
            track.fail(refused)

    def _map_rows(self, rows: OffsetRows) -> Steps[None]:
        """Map the rows of a response to their trackers, and record leader epochs and partition errors.

        Rows with an error do not count as samples.
        """
        pace = StepTimer()
        bound = list[_TopicRows]()
        failed = list[tuple[TopicRateTracker, list[int]]]()
        self.refusals = {}
        for name, first, end in rows.topics:
            track = self._tracks.get(name)
            if track is None:
                continue
            errors = rows.errors[first:end]
            indexes = rows.indexes[first:end]
            if any(errors):
                self.refusals[name] = next(code for code in errors if code)
                failed.append((track, [index for index, code in zip(indexes, errors, strict=True) if code]))
                bound += (
                    _TopicRows(track, (indexes[i],), first + i, first + i + 1)
                    for i, code in enumerate(errors)
                    if not code
                )
            else:
                bound.append(_TopicRows(track, indexes.tolist(), first, end))
            track.record_epochs(indexes, rows.epochs[first:end])
            if pace.is_over():
                yield
                pace.restart()
        self._rows = rows
        self._topic_rows = tuple(bound)
        self._failed = tuple(failed)


def build_leader_batches(tracks: Iterable[TopicRateTracker]) -> Steps[list[LeaderBatch]]:
    """Build the batches that cover all partitions of these topics, yielding to the event loop."""
    return [
        LeaderBatch(leader, parts)
        for leader, parts in (yield from batch_by_leader(iter_leader_partitions(tracks)))
    ]
