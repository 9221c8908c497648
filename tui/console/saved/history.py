"""Joins the events of earlier runs into one history, with a gap wherever no console was running."""

from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from itertools import dropwhile, filterfalse
from typing import Final, NamedTuple

from ktui.adapters.cluster.events import SourceName, Stamp
from ktui.adapters.events.entries import EntryBatch, TimelineEntry
from ktui.adapters.events.event_group import EventGroup, TimelineSnapshot, unfinished
from ktui.adapters.events.incident import with_sequence
from ktui.adapters.events.kinds import BROKER_DOWN_KINDS, BROKER_UP_KINDS, EventKind
from ktui.adapters.events.numbering import renumbered
from ktui.adapters.events.past.model import EventHistory
from ktui.tui.console.saved.run import MAX_GROUPS, Run
from ktui.tui.text.formats import age

MAX_AGE_S: Final = 14 * 86_400.0
_FIRST_ID: Final = 1 << 40
"""The first ID of a restored group. The live timeline counts from 1."""
_SAME_CHANGE_S: Final = 120.0
"""How far apart two consoles can notice the same change."""

_MISSED_BY_POLLING: Final = frozenset(
    {EventKind.CONFIG_CHANGED, EventKind.ACL_CHANGED, EventKind.FEATURE_CHANGED}
)
"""The kinds of changes that a running console may not have seen."""

Period = tuple[float, float]
_Change = tuple[EventKind, int | None, str | None, int | None, str | None]


@dataclass(frozen=True, eq=False)
class TimelineWithHistory(TimelineSnapshot):
    """The live timeline, preceded by the events of earlier runs. `since` and `kept` describe only the live part."""

    earlier: int = 0
    """The number of changes from earlier runs."""


@dataclass(frozen=True, eq=False)
class Gap(EventGroup):
    """A time for which no events are known. It counts as resolved, because it is not a fault of the cluster."""


class JoinedPast(NamedTuple):
    """All events from before this run, and those among them that only the past has."""

    history: tuple[EventGroup, ...]
    added: tuple[EventGroup, ...]


def with_history(live: TimelineSnapshot, history: Sequence[EventGroup]) -> TimelineSnapshot:
    """Return the live timeline with the history before it."""
    if not history:
        return live
    earlier = sum(group.size + group.dropped for group in history if not isinstance(group, Gap))
    return TimelineWithHistory((*history, *live.groups), live.kept, live.dropped, live.since, earlier)


def join_runs(runs: Sequence[Run], until: float) -> tuple[EventGroup, ...]:
    """Return the recent events that were seen before `until`, oldest first, and the gaps between them."""
    newest = sorted(_newest_first(runs, until), key=_seen_at, reverse=True)[:MAX_GROUPS]
    groups = list(dropwhile(lambda group: isinstance(group, Gap), reversed(newest)))
    return _numbered(groups)


def join_past(history: Sequence[EventGroup], runs: Sequence[Period], past: EventHistory) -> JoinedPast:
    """Return the history with the changes of the past that no earlier run has saved."""
    known = _change_times(history)
    moved_at = max((group.last_at for group in history if EventKind.LEADER_MOVED in group.counts), default=0)

    def is_new(part: EntryBatch) -> bool:
        at = part.stamp.seen_at
        entry = part.entry(0)
        if entry.kind is EventKind.LEADER_EPOCH_CHANGED:
            return at > moved_at
        if entry.kind in _MISSED_BY_POLLING:
            return all(abs(at - saved_at) > _SAME_CHANGE_S for saved_at in known.get(_change(entry), ()))
        return not any(start <= at <= end for start, end in runs)

    noticed = _noticed(history, past.groups)
    minor = _change_times(group for group in history if _outage_of(group) is None)

    def is_not_saved_alone(part: EntryBatch) -> bool:
        """Return False for an effect of a missed outage, such as the later election, that a run saved by itself."""
        saved_times = minor.get(_change(part.entry(0)), ())
        return is_new(part) or all(abs(part.stamp.seen_at - at) > _SAME_CHANGE_S for at in saved_times)

    def unsaved(group: EventGroup) -> EventGroup | None:
        # A run that has not noticed the group was disconnected, asleep, or between two polls.
        is_known = group in noticed or past.sampled is not None
        return _only(unfinished(group), is_new if is_known else is_not_saved_alone)

    def is_filled(group: EventGroup) -> bool:
        is_continuous = past.source is not None and past.source.is_continuous
        return isinstance(group, Gap) and is_continuous and past.begins_at <= group.started_at

    added = [rest for group in past.groups if (rest := unsaved(group)) is not None]
    groups = sorted((*filterfalse(is_filled, history), *added), key=_seen_at)
    return JoinedPast(_numbered(groups), tuple(added))


def _change_times(groups: Iterable[EventGroup]) -> Mapping[_Change, Sequence[float]]:
    times: defaultdict[_Change, list[float]] = defaultdict(list)
    for entry in (entry for group in groups for entry in _entries(group)):
        times[_change(entry)].append(entry.stamp.seen_at)
    return times


def _noticed(history: Sequence[EventGroup], past: Sequence[EventGroup]) -> set[EventGroup]:
    """Return the groups of the past that an earlier run has seen.

    Sources describe a minor change differently, so any saved event near it counts. An outage must have been saved
    itself, and a saved one accounts for only the nearest.
    """
    spans = [(group, _seen_at(group), _last_seen_at(group), _outage_of(group)) for group in past]
    noticed: set[EventGroup] = set()
    for saved in (group for group in history if EventKind.GAP not in group.counts):
        saved_at = _seen_at(saved)
        ends_at = _last_seen_at(saved) + _SAME_CHANGE_S
        saved_outage = _outage_of(saved)
        distances: dict[EventGroup, float] = {}
        for group, first, last, outage in spans:
            if first <= ends_at and saved_at - _SAME_CHANGE_S <= last:
                if outage is None:
                    noticed.add(group)
                elif outage == saved_outage:
                    distances[group] = abs(first - saved_at)
        if distances:
            noticed.add(min(distances, key=distances.__getitem__))
    return noticed


def _outage_of(group: EventGroup) -> int | EventKind | None:
    """Return the broker whose outage a group describes, the kind of any other outage, or None."""
    if (head := group.head) is None:
        return None
    if head.kind in BROKER_UP_KINDS | BROKER_DOWN_KINDS:
        return head.broker
    return head.kind if head.kind in (EventKind.QUORUM_LOST, EventKind.UNCLEAN_ELECTION) else None


def _only(group: EventGroup, is_wanted: Callable[[EntryBatch], bool]) -> EventGroup | None:
    """Return the group with only the wanted parts, or None without any. If its cause is gone, a return leads it."""
    parts = tuple(filter(is_wanted, group.parts))
    if len(parts) == len(group.parts):
        return group
    if not parts:
        return None
    counts: Counter[EventKind] = Counter()
    for part in parts:
        counts.update(part.counts)
    rest = replace(group, parts=parts, counts=dict(counts), back=group.back if group.back in parts else None)
    if parts[0] is group.parts[0]:
        return rest
    first = parts[0].entry(0)
    head = first if first.kind in BROKER_UP_KINDS | BROKER_DOWN_KINDS else None
    parts = tuple(with_sequence(part, part.seq or 0, None) for part in parts)
    return replace(
        rest,
        parts=parts,
        head=head,
        back=None,
        started_at=first.at,
        healed_at=group.healed_at if head else None,
    )


def _numbered(groups: Sequence[EventGroup]) -> tuple[EventGroup, ...]:
    """Give the groups IDs and sequence numbers that the live timeline does not use."""
    return renumbered(groups, first_id=_FIRST_ID, first_seq=-sum(group.size for group in groups))


def _newest_first(runs: Sequence[Run], until: float) -> Iterator[EventGroup]:
    """Yield each event once. Where runs overlap, the one that lasted longer knows more about how events ended."""
    oldest = until - MAX_AGE_S
    covered_from = until
    missed: list[tuple[Run, float]] = []
    known: defaultdict[_Change, list[float]] = defaultdict(list)
    for run in sorted(runs, key=lambda run: run.saved_at, reverse=True):
        if run.saved_at < covered_from:
            missed.append((run, covered_from - run.saved_at))
        groups = [
            group
            for group in run.groups
            if oldest <= _seen_at(group) < until
            and (_seen_at(group) < covered_from or _is_unknown(group, known))
        ]
        if groups and missed:
            yield _gap(missed)
            missed = []
        yield from reversed(groups)
        for entry in (entry for group in groups for entry in _entries(group)):
            known[_change(entry)].append(entry.stamp.seen_at)
        covered_from = min(covered_from, run.started_at)


def _is_unknown(group: EventGroup, known: Mapping[_Change, Sequence[float]]) -> bool:
    """Return whether a group is a single change, such as to a config, that the overlapping runs did not notice."""
    if group.size != 1:
        return False
    entry = group.entry(0)
    return all(abs(at - entry.stamp.seen_at) > _SAME_CHANGE_S for at in known.get(_change(entry), ()))


def _change(entry: TimelineEntry) -> _Change:
    return entry.kind, entry.broker, entry.topic, entry.partition, entry.connector


def _entries(group: EventGroup) -> list[TimelineEntry]:
    return [group.entry(index) for index in range(group.size)]


def _seen_at(group: EventGroup) -> float:
    """Return when ktui noticed a group. Its own time can come from a broker's clock."""
    return group.parts[0].stamp.seen_at if group.parts else group.started_at


def _last_seen_at(group: EventGroup) -> float:
    """Return when ktui noticed a group's last change. A saved group may have lost its later entries."""
    return _seen_at(group) + max(group.last_at - group.started_at, 0.0)


def _gap(missed: Sequence[tuple[Run, float]]) -> Gap:
    """Return one gap for the times, newest first, that followed runs with no events between them."""
    cause = "ktui was not running" if all(run.has_ended for run, _ in missed) else "no events were saved"
    duration_s = sum(seconds for _, seconds in missed)
    at = missed[-1][0].saved_at
    detail = f"{cause} for {age(max(duration_s, 1))}{' in total' if len(missed) > 1 else ''}"
    entry = TimelineEntry(EventKind.GAP, Stamp(SourceName.METADATA_LOG, at), detail=detail)
    return Gap(0, entry, (entry,), entry.counts, at, at, healed_at=at + duration_s)
