"""The account of what a tail has read: whether its result is complete, and each reason why not.

Nothing else decides this. The text output, JSON, counts, exports and the console only format the account.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from enum import StrEnum
from typing import Final, Protocol

from ktui.adapters.client.doubt import Doubt
from ktui.adapters.common.formats import and_more, counted, plural
from ktui.adapters.common.offset_account import OffsetAccount
from ktui.adapters.records.tail_spec import TailSpec
from ktui.adapters.records.tail_start import LastRecords, describe_range
from ktui.adapters.records.tail_status import (
    PartitionerEvidence,
    PartitionPosition,
    StopReason,
    TailCounts,
    TailState,
)
from ktui.frozen import frozen

_MAX_NAMED_PARTITIONS: Final = 6


class GapKind(StrEnum):
    """The ways in which a read can differ from what was requested, most serious first. The values appear in JSON."""

    TOPIC_DELETED = "topic-deleted"
    """The topic was deleted, or deleted and recreated."""
    UNAVAILABLE = "unavailable"
    FAILED = "failed"
    METADATA_DISPUTED = "metadata-disputed"
    START_UNKNOWN = "start-unknown"
    START_DELETED = "start-deleted"
    OPEN_TRANSACTION = "open-transaction"
    RECORDS_DELETED = "records-deleted"
    TRUNCATED = "truncated"
    """A log became shorter. Without topic IDs, a recreated topic can look the same."""
    CORRUPT = "corrupt"
    UNDECODED = "undecoded"
    STOPPED = "stopped"
    UNREAD = "unread"
    INFERRED_PARTITION = "inferred-partition"
    START_PAST_END = "start-past-end"
    START_COMPACTED = "start-compacted"
    UNCOMMITTED = "uncommitted"
    """Transactions were still open, and held back only their own records."""


_EMPTY_STARTS: Final = frozenset({GapKind.START_PAST_END, GapKind.START_COMPACTED})
_HARMLESS_GAPS: Final = _EMPTY_STARTS | {GapKind.UNCOMMITTED}
"""The kinds that leave a result complete, because no committed record exists there."""
_EXPECTED_GAPS: Final = frozenset(
    {GapKind.START_DELETED, GapKind.RECORDS_DELETED, GapKind.INFERRED_PARTITION}
)
"""The kinds that retention or the user's own choice causes."""
_LATER_GAPS: Final = frozenset({GapKind.UNREAD, GapKind.OPEN_TRANSACTION})
"""The kinds that following for longer would have closed."""
START_GAPS: Final = _EMPTY_STARTS | {GapKind.START_UNKNOWN, GapKind.START_DELETED}
_RANK: Final = {kind: rank for rank, kind in enumerate(GapKind)}


@frozen
class Gap:
    """One way in which a read differs from what was requested."""

    kind: GapKind
    topic: str
    reason: str
    """A clause that names the partitions, and can follow "because"."""
    partitions: tuple[int, ...] = ()
    """The affected partitions, or none if the gap concerns the whole topic."""
    cause: str = ""
    """The error that makes the partitions unavailable."""
    names_topic: bool = False
    """Whether the gap is part of a search of several topics, so that its text must name the topic."""
    is_expected: bool = False
    """Whether retention or a limit that the user set explains the gap, so that it does not fail a command."""

    @property
    def clause(self) -> str:
        """Return the reason as a part of a longer sentence."""
        return f"in {self.topic}, {self.reason}" if self.names_topic else self.reason

    @property
    def message(self) -> str:
        """Return the reason as a sentence."""
        message = f"{self.reason[:1].upper()}{self.reason[1:]}."
        return f"{self.topic}: {message}" if self.names_topic else message

    def repeats(self, notes: Iterable[str]) -> bool:
        """Return whether one of the notes is this gap's message, which a note may not capitalize or punctuate."""
        message = self.message.casefold().rstrip(".")
        return any(note.casefold().rstrip(".") == message for note in notes)


@frozen
class ReadAccount:
    """The gaps of a read, most serious first, and the number of its results that are older than its start time."""

    gaps: tuple[Gap, ...]
    partitions_read: tuple[int, ...]
    """The selected partitions, except those that were unavailable throughout."""
    older_than_start: int
    is_read_through: bool
    """Whether every record that existed in one topic at the start was examined, so that "not found" is certain."""
    starts_at_beginning: bool
    """Whether each selected partition is known to have no record before its start."""
    is_confirmed: bool
    """Whether a second broker has confirmed the leaders. Without one, the result counts as complete with a note."""
    offsets: OffsetAccount
    """The offsets of the responses that were scanned to their end."""
    scope: str | None = None
    """A noun phrase for what was read, if the start position or the choice of partitions left records out."""

    def of_kind(self, *kinds: GapKind) -> list[Gap]:
        """Return the gaps of these kinds."""
        return [gap for gap in self.gaps if gap.kind in kinds]

    @property
    def missed(self) -> list[Gap]:
        """Return the gaps in which matching records may have been missed."""
        return [gap for gap in self.gaps if gap.kind not in _HARMLESS_GAPS]

    @property
    def is_complete(self) -> bool:
        """Return whether the result has every requested record."""
        return not self.missed

    @property
    def is_as_requested(self) -> bool:
        """Return whether nothing is missing, apart from what retention or the user's own limits have left out."""
        return all(gap.is_expected for gap in self.missed)

    @property
    def why_incomplete(self) -> str | None:
        """Return the most serious reason why records may be missing, or None if the result is complete."""
        return next((gap.clause for gap in self.missed), None)

    @property
    def conclusion(self) -> str:
        """Return the sentences for a read that has reached its end."""
        kinds = {gap.kind for gap in self.missed}
        scope = f" The read covered only {self.scope}." if self.scope else ""
        if kinds == {GapKind.INFERRED_PARTITION}:
            return f"Reached the end of the key's inferred partition.{scope}"
        if kinds:
            return f"Reached the end, but {self.why_incomplete}.{scope}"
        if scope or self.gaps or not self.is_confirmed:
            return f"Reached the end.{scope}"
        return "All records were read."

    @property
    def older_note(self) -> str | None:
        """Return a sentence on the results that are older than the start time, or None if there are none."""
        if not (older := self.older_than_start):
            return None
        return (
            f"{counted(older, 'result')} {plural(older, 'is', 'are')} older than the start time, which only "
            "selects the first offset. Add a time>= filter to exclude older records."
        )


class _Read(Protocol):
    """The parts of a `TailSnapshot` that its account depends on."""

    @property
    def spec(self) -> TailSpec: ...
    @property
    def state(self) -> TailState: ...
    @property
    def stopped(self) -> StopReason | None: ...
    @property
    def message(self) -> str | None: ...
    @property
    def counts(self) -> TailCounts: ...
    @property
    def places(self) -> Sequence[PartitionPosition]: ...
    @property
    def evidence(self) -> PartitionerEvidence: ...
    @property
    def has_undecoded(self) -> bool: ...
    @property
    def has_suspect(self) -> bool: ...
    @property
    def doubt(self) -> Doubt | None: ...
    @property
    def topics(self) -> Sequence[_Read]: ...
    @property
    def account(self) -> ReadAccount: ...


def account_for(view: _Read) -> ReadAccount:
    """Return the account of a tail, a search or a query. `TailSnapshot.account` caches it."""
    if view.topics:
        gaps = [
            replace(gap, names_topic=True)
            for topic in view.topics
            for gap in topic.account.gaps
            if gap.kind is not GapKind.STOPPED
        ]
    else:
        gaps = [*_partition_gaps(view), *_matching_gaps(view)]
    gaps += _ending_gaps(view, gaps)
    if view.stopped is StopReason.MAX and view.spec.query.is_plain:
        # The records after the limit were not requested.
        gaps = [gap for gap in gaps if gap.kind is not GapKind.UNREAD]
    read = tuple(place.partition for place in view.places if place.is_read and not _was_never_read(place))
    gaps = [replace(gap, is_expected=True) if _is_expected(view, gap) else gap for gap in gaps]
    gaps.sort(key=lambda gap: _RANK[gap.kind])
    is_read_through = _is_read_through(view, gaps)
    is_confirmed = all(each.doubt is None for each in view.topics or (view,))
    offsets = OffsetAccount().plus(
        *(place.offsets for topic in view.topics or (view,) for place in topic.places)
    )
    return ReadAccount(
        tuple(gaps),
        read,
        view.counts.older,
        is_read_through,
        _starts_at_beginning(view),
        is_confirmed,
        offsets,
        _describe_scope(view),
    )


def _describe_scope(view: _Read) -> str | None:
    records = None if _starts_at_beginning(view) else describe_range(view.spec.start)
    chosen = view.spec.filter.partitions
    places = (place for topic in view.topics or (view,) for place in topic.places)
    if chosen is None or all(place.partition in chosen for place in places):
        return records
    partitions = name_partitions(sorted(chosen))
    return partitions if records is None else f"{records} ({partitions})"


def _is_expected(view: _Read, gap: Gap) -> bool:
    if view.stopped is StopReason.TIME and gap.kind in _LATER_GAPS:
        return all(map(_has_started, view.topics or (view,)))
    # The latest record of a key can be in any gap, however few results are wanted.
    has_enough = view.stopped is StopReason.MAX and (
        gap.kind is GapKind.STOPPED or not view.spec.query.latest_per_key
    )
    return gap.kind in _EXPECTED_GAPS or (has_enough and gap.kind is not GapKind.CORRUPT)


def _has_started(view: _Read) -> bool:
    return bool(view.places) and all(place.position is not None for place in view.places if place.is_read)


def _starts_at_beginning(view: _Read) -> bool:
    if view.topics:
        return all(topic.account.starts_at_beginning for topic in view.topics)
    return bool(view.places) and all(
        place.start is not None and place.log_start is not None and place.start <= place.log_start
        for place in view.places
        if place.is_read
    )


def _is_read_through(view: _Read, gaps: Sequence[Gap]) -> bool:
    excused = {GapKind.STOPPED, *_HARMLESS_GAPS}
    if view.counts.matched:
        excused.add(GapKind.INFERRED_PARTITION)  # A match confirms the inference.
    selected = [place for place in view.places if place.is_read]
    return bool(selected) and all(map(_is_scanned, selected)) and all(gap.kind in excused for gap in gaps)


def name_partitions(partitions: Sequence[int]) -> str:
    """Format partitions as `partition 3` or `partitions 0, 1, 2, 3, 4, 5 and 3 more`."""
    if len(partitions) == 1:
        return f"partition {partitions[0]}"
    named = ", ".join(map(str, partitions[:_MAX_NAMED_PARTITIONS]))
    return f"partitions {named}{and_more(len(partitions) - _MAX_NAMED_PARTITIONS)}"


def _ending_gaps(view: _Read, others: Sequence[Gap]) -> list[Gap]:
    """Return the gap that the way the read has ended leaves, unless another gap already explains the end."""
    topic = view.spec.topic
    query = view.spec.query
    stopped = view.stopped
    if stopped in (StopReason.DELETED, StopReason.FAILED):
        causes = {GapKind.TOPIC_DELETED, GapKind.FAILED}
        if not view.spec.follows:
            causes.add(GapKind.UNAVAILABLE)  # A tail that follows never gives up on a partition.
        if any(gap.kind in causes for gap in others):
            return []
        kind = GapKind.TOPIC_DELETED if stopped is StopReason.DELETED else GapKind.FAILED
        message = (view.message or "reading failed").rstrip(".")
        is_capitalized = message[1:2].islower()
        return [Gap(kind, topic, message[0].lower() + message[1:] if is_capitalized else message)]
    if query.is_plain:
        # An interrupt is the normal end of a tail that follows.
        is_early = stopped is StopReason.INTERRUPT and not view.spec.follows
    else:
        is_early = stopped not in (None, StopReason.END)
    if is_early:
        return [Gap(GapKind.STOPPED, topic, "reading stopped before the end")]
    if not (view.places or view.topics):
        return [Gap(GapKind.UNREAD, topic, "reading has not started")]
    if query.latest_per_key and view.state is not TailState.ENDED:
        return [Gap(GapKind.STOPPED, topic, "reading has not finished")]
    return []


def _partition_gaps(view: _Read) -> Iterator[Gap]:
    """Yield the gaps in the partitions of one topic."""
    topic = view.spec.topic
    selected = [place for place in view.places if place.is_read]
    if view.stopped is not StopReason.DELETED:
        yield from _unavailable_gaps(view, selected)
    if view.doubt is not None and view.doubt.is_dispute:
        yield Gap(GapKind.METADATA_DISPUTED, topic, view.doubt.clause)
    yield from _start_gaps(topic, selected)
    yield from _shortfall_gaps(view, selected)
    yield from _skipped_gaps(view, selected)
    if truncated := tuple(place.partition for place in view.places if place.was_truncated):
        verb = plural(len(truncated), "was", "were")
        reason = f"{name_partitions(truncated)} {verb} truncated while being read"
        yield Gap(GapKind.TRUNCATED, topic, reason, truncated)
    unread = tuple(
        place.partition
        for place in selected
        if not (_is_scanned(place) or place.blocked_reason or place.held_back or place.was_truncated)
    )
    if unread and view.stopped not in (StopReason.DELETED, StopReason.FAILED):
        yield Gap(GapKind.UNREAD, topic, f"the end of {name_partitions(unread)} was not reached", unread)


def _skipped_gaps(view: _Read, selected: Sequence[PartitionPosition]) -> Iterator[Gap]:
    """Yield the gaps of offsets that are blocked, deleted or corrupt."""
    topic = view.spec.topic
    counts = view.counts
    unreadable = sum(place.offsets.unreadable for place in view.places)
    uncommitted = sum(place.held_back for place in selected if place.holds_only_uncommitted)
    blocked = counts.held_back - uncommitted
    for kind, total, amount, fate, partitions in (
        (
            GapKind.OPEN_TRANSACTION,
            blocked,
            counted(blocked, "offset"),
            f"{plural(blocked, 'is', 'are')} blocked by an open transaction",
            tuple(
                place.partition for place in selected if place.held_back and not place.holds_only_uncommitted
            ),
        ),
        (
            GapKind.UNCOMMITTED,
            uncommitted,
            counted(uncommitted, "offset"),
            f"{plural(uncommitted, 'was', 'were')} not committed yet",
            tuple(place.partition for place in selected if place.held_back and place.holds_only_uncommitted),
        ),
        (
            GapKind.RECORDS_DELETED,
            counts.lost,
            counted(counts.lost, "offset"),
            f"{plural(counts.lost, 'was', 'were')} deleted before being read",
            tuple(place.partition for place in view.places if place.lost),
        ),
        (
            GapKind.CORRUPT,
            unreadable or counts.damaged,
            counted(unreadable, "offset") if unreadable else counted(counts.damaged, "batch", "batches"),
            "could not be read",
            tuple(place.partition for place in view.places if place.damaged or place.offsets.unreadable),
        ),
    ):
        if total:
            where = f" in {name_partitions(partitions)}" if partitions else ""
            yield Gap(kind, topic, f"{amount}{where} {fate}", partitions)


def _unavailable_gaps(view: _Read, selected: Sequence[PartitionPosition]) -> Iterator[Gap]:
    """Yield one gap for each error that currently keeps partitions from being read."""
    by_cause: dict[str, list[int]] = {}
    for place in selected:
        if place.blocked_reason and (view.spec.follows or not _is_scanned(place)):
            by_cause.setdefault(place.blocked_reason.rstrip("."), []).append(place.partition)
    verb = "cannot be read" if view.stopped is None else "could not be read to the end"
    for cause, partitions in by_cause.items():
        reason = f"{name_partitions(partitions)} {verb}: {cause}"
        yield Gap(GapKind.UNAVAILABLE, view.spec.topic, reason, tuple(partitions), cause)


def _start_gaps(topic: str, selected: Sequence[PartitionPosition]) -> Iterator[Gap]:
    """Yield the gaps of partitions that do not start at the requested position."""
    unknown: dict[str, list[int]] = {}
    deleted: list[PartitionPosition] = []
    past_end: list[PartitionPosition] = []
    for place in selected:
        if place.why_start_unknown is not None:
            unknown.setdefault(place.why_start_unknown.rstrip("."), []).append(place.partition)
        elif place.missing_start is not None and place.start is not None:
            (deleted if place.missing_start < place.start else past_end).append(place)
    if compacted := {place.partition: place.start for place in selected if place.is_start_compacted}:
        partitions = tuple(compacted)
        reason = (
            f"offset {compacted[partitions[0]]} has no record in {name_partitions(partitions)}, "
            "probably because of compaction"
        )
        yield Gap(GapKind.START_COMPACTED, topic, reason, partitions)
    for why, indexes in unknown.items():
        reason = f"the start offset is unknown in {name_partitions(indexes)}: {why}"
        yield Gap(GapKind.START_UNKNOWN, topic, reason, tuple(indexes))
    for kind, places, fate, edge in (
        (GapKind.START_DELETED, deleted, "no longer exists in", "starts"),
        (GapKind.START_PAST_END, past_end, "is past the end of", "ends"),
    ):
        if places:
            first = places[0]
            partitions = tuple(place.partition for place in places)
            is_shared = all(place.missing_start == first.missing_start for place in places)
            offset = f"offset {first.missing_start}" if is_shared else "the start offset"
            log = f", which {edge} at offset {first.start}" if len(places) == 1 else ""
            yield Gap(kind, topic, f"{offset} {fate} {name_partitions(partitions)}{log}", partitions)


def _shortfall_gaps(view: _Read, selected: Sequence[PartitionPosition]) -> Iterator[Gap]:
    """Yield the gap of partitions that returned fewer than their last N records, although older offsets exist."""
    start = view.spec.start
    if view.stopped is not StopReason.END or not isinstance(start, LastRecords):
        return
    short = tuple(
        place.partition
        for place in selected
        if place.log_start is not None and (place.start or 0) > place.log_start and place.seen < start.count
        if not (place.damaged or place.was_truncated)
    )
    if short:
        reason = (
            f"fewer than the last {counted(start.count, 'record')} were read in {name_partitions(short)}, "
            "where compaction or transactions left offsets without records"
        )
        yield Gap(GapKind.START_UNKNOWN, view.spec.topic, reason, short, is_expected=True)


def _matching_gaps(view: _Read) -> Iterator[Gap]:
    """Yield the gaps that come from the filter: data that it cannot decode, and partitions that it skips."""
    if view.has_undecoded:
        reason = "some keys or values could not be compared with the filter"
        if view.has_suspect:
            reason = "a stored key resembles the search key"
        yield Gap(GapKind.UNDECODED, view.spec.topic, reason)
    if view.spec.partitioner is not None and (inferred := view.evidence.partition) is not None:
        skipped = tuple(place.partition for place in view.places if place.partition != inferred)
        reason = f"only partition {inferred}, which was inferred from the key, was read"
        yield Gap(GapKind.INFERRED_PARTITION, view.spec.topic, reason, skipped)


def _is_scanned(place: PartitionPosition) -> bool:
    return place.is_scanned and place.position is not None


def _was_never_read(place: PartitionPosition) -> bool:
    return place.blocked_reason is not None and not _is_scanned(place) and place.position == place.start
