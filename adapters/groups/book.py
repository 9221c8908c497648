"""Accumulates responses about consumer groups and builds the `GroupsSnapshot` from them.

This module does no I/O and is used from one thread.
"""

from __future__ import annotations

import asyncio
import time
from collections.abc import Collection, Iterable, Mapping
from dataclasses import replace
from itertools import chain, islice
from typing import Final, NamedTuple, TypeVar

from ktui import old_names_of
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.cluster.model import Fault
from ktui.adapters.common.garbage import kept
from ktui.adapters.common.steps import StepPace, Steps, at_once, in_full_steps, in_steps, portions
from ktui.adapters.groups.attendance import assigned_topics, attendance
from ktui.adapters.groups.availability import FAULT, Availability
from ktui.adapters.groups.ends import in_both
from ktui.adapters.groups.group_lists import GroupLists
from ktui.adapters.groups.group_parts import parts_of
from ktui.adapters.groups.judgement import has_stopped_unseen, is_far_behind, is_quiet
from ktui.adapters.groups.lag import Sample, Series
from ktui.adapters.groups.model import (
    GroupDetail,
    GroupListed,
    GroupPart,
    LastActive,
    PartitionOffset,
    TopicReaders,
    continued,
)
from ktui.adapters.groups.past.habits import Habits
from ktui.adapters.groups.ranges import Ranges, keep_only
from ktui.adapters.groups.reading import GroupTold
from ktui.adapters.groups.requests.group_offsets import CommittedOffsets
from ktui.adapters.groups.unread import Found
from ktui.adapters.groups.view import GroupsView

T = TypeVar("T")

MOST_PARTS: Final = 100_000
"""The maximum total number of partitions cached for groups that are not visible.

The least recently updated groups are evicted first.
"""
_KEPT: Final = 50_000
"""The number of new objects from one response above which they are exempt from garbage collection.

A collection that scanned all of a very large group took 0.4 s.
"""
_SPARE: Final = 1_000
"""The number of partitions that belong to no group and may stay cached before they are pruned."""
_MOST_PUT_OFF: Final = 5
"""The number of writes after which the snapshot is published even if more writes are waiting."""
_SLEPT_S: Final = 5.0
"""The clock jump that indicates a system suspend. Clock corrections are smaller than this."""


class _Heard(NamedTuple):
    """A coordinator's report on a group, with the time it was read in seconds since the epoch."""

    told: GroupTold
    read_at: float


class GroupStore:
    """A store that merges responses about consumer groups into an immutable snapshot.

    `view` is replaced whenever something changes. Responses can be large, so they are applied incrementally,
    and `write` serializes them.
    """

    def __init__(self) -> None:
        self.view = GroupsView()
        self.in_sight: Collection[str] = frozenset()
        """The visible groups, which are never evicted."""
        self.last_active: dict[str, LastActive] = {}
        """Groups that an earlier run saw with members; each entry is used once."""
        self._turn = asyncio.Lock()
        self._writers = self._put_off = 0
        self._due: dict[str, bool] = {}
        """The groups to republish, and whether each has a new lag sample."""
        self._heard: dict[str, _Heard] = {}
        self._ranges = Ranges()
        self._series: dict[str, dict[TopicPartition, Series]] = {}
        self._behind_since: dict[str, float] = {}
        self._stopped: dict[str, LastActive] = {}
        self._parts_kept = 0
        self._lists = GroupLists()
        self._faults: dict[tuple[str, str], Fault] = {}
        self._clocks_apart_s = _clocks_apart_s()

    async def write(self, steps: Steps[T]) -> T:
        """Run one of the store's incremental methods under the write lock, and return its result.

        The last waiting writer publishes all pending changes.
        """
        self._writers += 1
        try:
            async with self._turn:
                with kept(least=_KEPT):
                    told = await in_steps(in_full_steps(steps))
                    self._put_off = self._put_off + 1 if self._writers > 1 else 0
                    if self._put_off % _MOST_PUT_OFF == 0:
                        await in_steps(in_full_steps(self._show_due()))
                return told
        finally:
            self._writers -= 1

    def _write_at_once(self, steps: Steps[None]) -> None:
        """Run an incremental update and publish its changes without yielding to the event loop."""
        at_once(steps)
        at_once(self._show_due())

    # Group lists

    def take_list(
        self,
        broker: int,
        groups: tuple[GroupListed, ...],
        expected: Collection[int],
        asked_at: float | None = None,
    ) -> None:
        """Store the groups that one broker listed.

        `expected` holds the brokers that are up, which have taken over the groups of all others. `asked_at` is
        the `time.monotonic()` of the request and defaults to now.
        """
        self._write_at_once(self.list_in_steps(broker, groups, expected, asked_at))

    def list_in_steps(
        self,
        broker: int,
        groups: tuple[GroupListed, ...],
        expected: Collection[int],
        asked_at: float | None = None,
    ) -> Steps[None]:
        """Store the groups that one broker listed, incrementally. See `take_list`."""
        asked_at = time.monotonic() if asked_at is None else asked_at
        is_new = yield from self._lists.take(broker, groups, expected, asked_at)
        self._show_lists(expected, is_new=is_new)

    def fail_list(self, broker: int, fault: Fault, expected: Collection[int]) -> None:
        """Record that a broker failed to list its groups, and keep those groups as they were last seen."""
        self.put_fault(fault)
        self._show_lists(expected, is_new=self._lists.fail(broker, expected))

    def take_availability(self, availability: Availability) -> None:
        """Record which groups cannot be listed now. Call this before storing a list."""
        self._lists.is_offline = availability.may_be_offline
        if (fault := availability.fault(time.time())) is None:
            self.clear_fault(*FAULT)
        else:
            self.put_fault(fault)

    def has_list(self, broker: int) -> bool:
        """Return whether the broker has listed its groups and responded to the latest request."""
        return self._lists.has(broker)

    def awaits_list(self, broker: int) -> bool:
        """Return whether the broker should be listed again because it may now coordinate a missing group."""
        return self._lists.awaits(broker)

    def coordinated_by(self, broker: int) -> tuple[GroupListed, ...]:
        """Return the groups that the broker last listed."""
        return self._lists.of(broker)

    def _show_lists(self, expected: Collection[int], *, is_new: bool) -> None:
        """Publish the merged group list if it changed, and drop deleted groups and the failures of departed brokers."""
        self._forget_faults_of_others(expected)
        if not is_new:
            return
        lists = self._lists
        if lists.is_complete:
            self._forget_groups([name for name in self._heard if name not in lists.by_name])
        self._show(
            listed=tuple(lists.by_name.values()),
            by_name=lists.by_name,
            is_listed=lists.is_complete,
            stale_coordinators=lists.stale,
            offline=lists.offline,
        )

    def _forget_faults_of_others(self, expected: Collection[int]) -> None:
        """Clear the failures of brokers that are no longer up.

        Those brokers are not queried again, so nothing else would clear them.
        """
        up = {f"broker {broker}" for broker in expected}
        for what, where in list(self._faults):
            if where not in up and (what, where) != FAULT:
                self.clear_fault(what, where)

    # Group details

    def take_groups(self, told: Mapping[str, GroupTold], read_at: float, *, shows: bool = True) -> None:
        """Store the members and committed offsets that a coordinator reported.

        If `shows` is false, they are published later, together with the end offsets.
        """
        self._write_at_once(self.groups_in_steps(told, read_at, shows=shows, has_members=shows))

    def groups_in_steps(
        self, told: Mapping[str, GroupTold], read_at: float, *, shows: bool = True, has_members: bool = True
    ) -> Steps[None]:
        """Store a coordinator's group reports incrementally. See `take_groups`.

        `has_members` says whether members were requested. A report without them does not replace that of a
        visible group.
        """
        for name, one in told.items():
            is_gone = self.view.is_listed and name not in self.view.by_name
            if not is_gone and (has_members or name not in self.in_sight or name not in self._heard):
                self._heard[name] = _Heard(one, read_at)
        if shows:
            self._show_soon(told)
        yield

    def offsets_of(self, name: str) -> CommittedOffsets:
        """Return the group's last known committed offsets, which are empty if none were read."""
        heard = self._heard.get(name)
        return {} if heard is None else heard.told.offsets or {}

    def committed(self, names: Iterable[str]) -> Mapping[str, CommittedOffsets]:
        """Return the last known committed offsets by group, to pass to `take_ends` later."""
        return {name: self.offsets_of(name) for name in names if name in self._heard}

    def standing_in_steps(self, names: Iterable[str]) -> Steps[Mapping[str, CommittedOffsets]]:
        """Return each group's committed offsets that have not moved since the last sample.

        Only these offsets can be overtaken by retention.
        """
        found: dict[str, CommittedOffsets] = {}
        pace = StepPace()
        for name in names:
            series, stand = self._series.get(name, {}), dict(self.offsets_of(name))
            for key, committed in self.offsets_of(name).items():
                if key in series and series[key].committed != committed.offset:
                    del stand[key]
                if pace.is_over():
                    yield
                    pace.restart()
            found[name] = stand
        return found

    def take_ends(
        self,
        committed: Mapping[str, CommittedOffsets],
        asked: Iterable[TopicPartition],
        ends: Mapping[TopicPartition, tuple[int, float]],
        starts: Mapping[TopicPartition, int],
    ) -> None:
        """Store start and end offsets, and add a lag sample for each committed partition.

        Each end offset comes with its `time.monotonic()`. A partition that is in `asked` but not in `ends`
        becomes unknown. `committed` must hold the offsets known when the ends were requested, because newer
        ones would appear to be beyond the end.
        """
        self._write_at_once(self.ends_in_steps(committed, asked, ends, starts))

    def ends_in_steps(
        self,
        committed: Mapping[str, CommittedOffsets],
        asked: Iterable[TopicPartition],
        ends: Mapping[TopicPartition, tuple[int, float]],
        starts: Mapping[TopicPartition, int],
    ) -> Steps[None]:
        """Store start and end offsets and add lag samples incrementally. See `take_ends`."""
        self._begin_anew_after_sleep()
        yield from self._ranges.take(ends, starts, asked)
        pace = StepPace()
        for name, offsets in committed.items():
            if name not in self._heard:
                continue  # It was deleted meanwhile.
            series = self._series.setdefault(name, {})
            yield from keep_only(series, offsets)
            for key in in_both(offsets, ends):
                (end, at), start = ends[key], self._ranges.starts.get(key)
                lag = offsets[key].lag(end, start or 0)
                series.setdefault(key, Series()).add(Sample(at, offsets[key].offset, end, lag, start))
                if pace.is_over():
                    yield
                    pace.restart()
        self._show_soon(committed, has_lag=True)
        yield from self._forget_ranges()

    def ask_records(self, names: Iterable[str]) -> set[PartitionOffset]:
        """Return the offsets of the first unread records that must be fetched to compute the groups' time lag."""
        return at_once(self.places_in_steps(names))

    def places_in_steps(self, names: Iterable[str]) -> Steps[set[PartitionOffset]]:
        """Return the offsets of the first unread records that must be fetched, incrementally."""
        places: set[PartitionOffset] = set()
        pace = StepPace()
        for name in names:
            for key, series in self._series.get(name, {}).items():
                offset = series.ask(self._ranges.written(key, series.first_unread))
                if offset is not None:
                    places.add(PartitionOffset(*key, offset))
                if pace.is_over():
                    yield
                    pace.restart()
        return places

    def take_records(self, names: Iterable[str], found: Found) -> None:
        """Store the first unread records that were fetched for these groups."""
        self._write_at_once(self.records_in_steps(names, found))

    def records_in_steps(self, names: Iterable[str], found: Found) -> Steps[None]:
        """Store the first unread records that were fetched for these groups, incrementally."""
        pace = StepPace()
        for name in names:
            for key, series in self._series.get(name, {}).items():
                record = found.get(PartitionOffset(*key, series.asked))
                if record is not None:
                    series.take(record)
                    self._show_soon((name,))
                if pace.is_over():
                    yield
                    pace.restart()

    def habits_in_steps(self, name: str, habits: Habits) -> Steps[None]:
        """Store how the group committed before monitoring began, as read from `__consumer_offsets`."""
        series, apart_s = self._series.get(name, {}), _clocks_apart_s()
        for key in habits.of.keys() & series.keys():
            offset, moved_at, paused_s = habits.of[key]
            series[key].learn(offset, moved_at - apart_s, paused_s)
        if name in self._heard and habits.behind_since is not None:
            self._behind_since[name] = habits.behind_since
        detail = self.view.details.get(name)
        if detail is not None and has_stopped_unseen(detail) and habits.last_active is not None:
            self._stopped[name] = habits.last_active
        self._show_soon((name,))
        yield

    def keys_of(self, name: str) -> set[TopicPartition]:
        """Return every partition that the group has committed or is assigned."""
        return at_once(self.keys_in_steps((name,)))

    def keys_in_steps(self, names: Iterable[str]) -> Steps[set[TopicPartition]]:
        """Return every partition that these groups have committed or are assigned, incrementally."""
        keys: set[TopicPartition] = set()
        for told in [self._heard[name].told for name in names if name in self._heard]:
            held = () if told.seen is None else (key for key, _ in told.seen.assignments())
            for some in portions(chain(told.offsets or (), held)):
                keys.update(some)
                yield
        return keys

    def _show_soon(self, names: Iterable[str], *, has_lag: bool = False) -> None:
        """Queue the groups for republishing. `has_lag` says that they have a new lag sample."""
        for name in names:
            self._due[name] = has_lag or self._due.get(name, False)

    def _show_due(self) -> Steps[None]:
        """Rebuild and publish the details of the queued groups, then evict the oldest groups if the cache is
        too large.
        """
        due, self._due = self._due, {}
        if not due:
            return
        made: dict[str, GroupDetail] = {}
        for name, has_lag in due.items():
            heard = self._heard.get(name)
            if heard is None:
                continue  # It was deleted meanwhile.
            told = heard.told
            listed, series = self.view.by_name.get(name), self._series.get(name, {})
            parts = yield from parts_of(told, listed, series, self._ranges)
            lag = parts.totals.lag if has_lag and parts is not None and not told.is_partial else None
            made[name] = self._detail(name, heard, parts, lag)
            yield
            if is_quiet(made[name]) and not is_far_behind(made[name]):
                self._behind_since.pop(name, None)
            if not has_stopped_unseen(made[name]):
                self._stopped.pop(name, None)
            yield
        details = dict(self.view.details)
        for name, detail in made.items():
            if name in self._heard:
                before = details.pop(name, None)
                details[name] = detail
                self._parts_kept += len(detail.parts or ()) - len((before and before.parts) or ())
        self._show(details=details)
        too_many = self._parts_kept - MOST_PARTS
        if too_many > 0:
            spared = {*made, *self.in_sight}
            oldest = (name for name, detail in details.items() if detail.parts and name not in spared)
            self._forget_groups(list(islice(oldest, 1 + len(details) * too_many // self._parts_kept)))

    def _detail(
        self, name: str, heard: _Heard, parts: tuple[GroupPart, ...] | None, new_lag: int | None
    ) -> GroupDetail:
        """Build a group's `GroupDetail` from its latest report and its previous detail."""
        (told, read_at), before = heard, self.view.details.get(name)
        past = () if before is None else before.past
        if new_lag is not None:
            past = continued(past, time.time(), new_lag)
        active = self.last_active.pop(name, None)
        if active is not None and (before is None or before.manned_at is None):
            before = GroupDetail(name, manned_at=active.at, assigned_topics=active.topics)
        stopped_at, topics = self._stopped.get(name, (None, None))
        return GroupDetail(
            name, told.seen, parts, told.reason, read_at, past, told.is_partial,
            *attendance(told, self.view.by_name.get(name), before, read_at), self._behind_since.get(name),
            assigned_topics(told, before) or topics, stopped_at,
        )  # fmt: skip

    def _forget_groups(self, names: Collection[str]) -> None:
        """Remove all cached data about these groups."""
        details = dict(self.view.details)
        for name in names:
            detail = details.pop(name, None)
            self._parts_kept -= len((detail and detail.parts) or ())
            self._heard.pop(name, None)
            self._series.pop(name, None)
            self._behind_since.pop(name, None)
            self._stopped.pop(name, None)
        if len(details) < len(self.view.details):
            self._show(details=details)

    def _begin_anew_after_sleep(self) -> None:
        """Discard timed samples if the machine was suspended.

        The monotonic clock stops during a suspend, so earlier samples would appear too recent.
        """
        before, self._clocks_apart_s = self._clocks_apart_s, _clocks_apart_s()
        if abs(self._clocks_apart_s - before) > _SLEPT_S:
            self._series.clear()
            self._ranges.forget_times()

    def _forget_ranges(self) -> Steps[None]:
        """Drop the offset ranges of partitions that no group uses any more, once many have accumulated."""
        if self._ranges.count <= 2 * self._parts_kept + _SPARE:
            return
        kept = yield from self.keys_in_steps(list(self._heard))
        yield from self._ranges.keep(kept)

    # Topic consumers and failures

    def take_readers(self, readers: TopicReaders | None) -> None:
        """Publish the groups that consume the selected topic, or None to clear them."""
        self._show(readers=readers)

    def put_fault(self, fault: Fault) -> None:
        """Publish a read failure, unless the same failure is already recorded."""
        known = self._faults.get((fault.what, fault.where))
        if known is not None and known.reason == fault.reason:
            return
        self._faults[fault.what, fault.where] = fault
        self._show(faults=tuple(self._faults.values()))

    def clear_fault(self, what: str, where: str) -> None:
        """Remove the read failure with this `what` and `where`, if there is one."""
        if self._faults.pop((what, where), None) is not None:
            self._show(faults=tuple(self._faults.values()))

    def _show(self, **changed: object) -> None:
        """Replace the snapshot with a new revision that has these fields changed."""
        self.view = replace(self.view, revision=self.view.revision + 1, **changed)  # type: ignore[arg-type]


def _clocks_apart_s() -> float:
    """Return the difference between the wall clock and the monotonic clock, in seconds."""
    return time.time() - time.monotonic()


__getattr__ = old_names_of(__name__)
