"""Accumulates responses about consumer groups and builds the `GroupsSnapshot` from them.

This module does no I/O and is used from one thread.
"""

import asyncio
import time
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import replace
from itertools import chain, islice
from typing import Final, NamedTuple

from ktui.adapters.client.types import TopicPartition
from ktui.adapters.cluster.model import ReadFailure, broker_location
from ktui.adapters.cluster.topics import TopicMap
from ktui.adapters.common.gc_tuning import freeze_allocations
from ktui.adapters.common.steps import (
    Steps,
    StepTimer,
    coalesce_steps,
    run_steps,
    run_steps_sync,
    step_chunks,
)
from ktui.adapters.groups.activity.ledger import ActivityLedger
from ktui.adapters.groups.availability import OFFLINE_FAILURE_KEY, Availability
from ktui.adapters.groups.group_lists import GroupLists
from ktui.adapters.groups.health import appears_healthy, is_far_behind, stopped_before_monitoring
from ktui.adapters.groups.history.commit_patterns import GroupCommitPatterns
from ktui.adapters.groups.lag import LagSeries, Sample
from ktui.adapters.groups.log_offsets import common_partitions
from ktui.adapters.groups.model import (
    Committed,
    GroupDetail,
    GroupListing,
    GroupPartition,
    LastActive,
    PartitionOffset,
    TopicConsumers,
)
from ktui.adapters.groups.partitions import build_group_partitions
from ktui.adapters.groups.ranges import OffsetRangeCache, keep_only
from ktui.adapters.groups.reading import GroupReport
from ktui.adapters.groups.requests.group_offsets import CommittedOffsets
from ktui.adapters.groups.snapshot import GroupsSnapshot
from ktui.adapters.groups.uncommitted import find_uncommitted, without_empty
from ktui.adapters.groups.unread import FirstRecords

MAX_CACHED_PARTITIONS: Final = 100_000
"""The maximum total number of partitions cached for groups that are not visible.

The least recently updated groups are evicted first.
"""
_GC_FREEZE_THRESHOLD: Final = 50_000
"""The number of new objects from one response above which they are exempt from garbage collection.

A collection that scanned all of a very large group took 0.4 s.
"""
_MAX_ORPHAN_RANGES: Final = 1_000
"""The number of partitions that belong to no group and may stay cached before they are pruned."""
_MAX_DEFERRED_WRITES: Final = 5
"""The number of writes after which the snapshot is published even if more writes are waiting."""
_SUSPEND_THRESHOLD_S: Final = 5.0
"""The clock jump that indicates a system suspend. Clock corrections are smaller than this."""


class _TimedReport(NamedTuple):
    """A coordinator's report on a group, with the time it was read in seconds since the epoch."""

    report: GroupReport
    read_at: float
    uncommitted: Sequence[TopicPartition]


class GroupStore:
    """A store that merges responses about consumer groups into an immutable snapshot.

    `view` is replaced whenever something changes. Responses can be large, so they are applied incrementally,
    and `write` serializes them.
    """

    def __init__(self) -> None:
        self.view = GroupsSnapshot()
        self.visible: Collection[str] = frozenset()
        """The visible groups, which are never evicted."""
        self.last_active: dict[str, LastActive] = {}
        """Groups that an earlier run saw with members. The next report moves them to the ledger."""
        self._ledger = ActivityLedger()
        self._is_offline: Callable[[str], bool] = lambda name: False
        self.defers_details = False
        """Whether writes leave rebuilding the groups' details to `flush`, so that many responses share the work."""
        self._lock = asyncio.Lock()
        self._writers = self._deferred_writes = 0
        self._dirty: dict[str, bool] = {}
        """The groups to republish, and whether each has a new lag sample."""
        self._reports: dict[str, _TimedReport] = {}
        self._ranges = OffsetRangeCache()
        self._series: dict[str, dict[TopicPartition, LagSeries]] = {}
        self._cached_partitions = 0
        self._uncommitted_ranges = 0
        """The number of ranges that the last pruning kept beyond the cached partitions."""
        self._lists = GroupLists()
        self._listed_at: dict[int, float] = {}
        self._failures: dict[tuple[str, str], ReadFailure] = {}
        self._clock_offset_s = _clock_offset_s()

    def use_ledger(self, ledger: ActivityLedger) -> None:
        """Continue the histories in `ledger`, which outlives this store."""
        self._ledger = ledger
        self._series = {}

    async def write[T](self, steps: Steps[T]) -> T:
        """Run one of the store's incremental methods under the write lock, and return its result.

        The last waiting writer publishes all pending changes.
        """
        self._writers += 1
        try:
            async with self._lock:
                # Freed objects are subtracted from the count of new ones, so the old rows must outlive the block.
                _replaced = self.view
                with freeze_allocations(least=_GC_FREEZE_THRESHOLD):
                    result = await run_steps(coalesce_steps(steps))
                    self._deferred_writes = self._deferred_writes + 1 if self._writers > 1 else 0
                    if self._deferred_writes % _MAX_DEFERRED_WRITES == 0 and not self.defers_details:
                        await run_steps(coalesce_steps(self._publish_dirty()))
                return result
        finally:
            self._writers -= 1

    async def flush(self) -> None:
        """Rebuild and publish the details of the groups that have changed."""
        await self.write(self._publish_dirty())

    def _write_blocking(self, steps: Steps[None]) -> None:
        """Run an incremental update and publish its changes without yielding to the event loop."""
        run_steps_sync(steps)
        run_steps_sync(self._publish_dirty())

    # Group lists

    def list_in_steps(
        self,
        broker: int,
        groups: tuple[GroupListing, ...],
        expected: Collection[int],
        requested_at: float | None = None,
    ) -> Steps[None]:
        """Store the groups that one broker listed, incrementally.

        `expected` holds the brokers that are up, which have taken over the groups of all others. `requested_at` is
        the `time.monotonic()` of the request and defaults to now.
        """
        requested_at = time.monotonic() if requested_at is None else requested_at
        has_changed = yield from self._lists.take(broker, groups, expected, requested_at)
        view = self.view
        if has_changed and view.is_listed and not view.stale_coordinators and broker in self._listed_at:
            for name in self._lists.by_name.keys() - view.by_name.keys() - self._ledger.records.keys():
                self._ledger.of(name).created_after = self._listed_at[broker]
        self._listed_at[broker] = requested_at
        self._publish_lists(expected, is_new=has_changed)
        self._ledger.drop_deleted(self.view, self._is_offline, time.time())

    def vanished(self, broker: int, groups: Collection[GroupListing]) -> list[GroupListing]:
        """Return the groups that the broker listed before, but that are not in its new list."""
        names = {group.name for group in groups}
        return [group for group in self.coordinated_by(broker) if group.name not in names]

    def with_moves(self, moving: Collection[GroupListing], listing: Steps[None]) -> Steps[None]:
        """Run `list_in_steps` for a list that omits groups which another broker is taking over."""
        self._lists.expect_move(moving)
        yield from listing

    def fail_list(self, broker: int, fault: ReadFailure, expected: Collection[int]) -> None:
        """Record that a broker failed to list its groups, and keep those groups as they were last seen."""
        self.put_fault(fault)
        self._publish_lists(expected, is_new=self._lists.fail(broker, expected))

    def take_availability(self, availability: Availability) -> None:
        """Record which groups cannot be listed now. Call this before storing a list."""
        self._lists.is_offline = availability.may_be_offline
        self._is_offline = availability.is_offline
        if (fault := availability.fault(time.time())) is None:
            self.clear_fault(*OFFLINE_FAILURE_KEY)
        else:
            self.put_fault(fault)

    def has_list(self, broker: int) -> bool:
        """Return whether the broker has listed its groups and responded to the latest request."""
        return self._lists.has(broker)

    def awaits_list(self, broker: int) -> bool:
        """Return whether the broker should be listed again because it may now coordinate a missing group."""
        return self._lists.awaits(broker)

    def coordinated_by(self, broker: int) -> tuple[GroupListing, ...]:
        """Return the groups that the broker last listed."""
        return self._lists.groups_of(broker)

    def _publish_lists(self, expected: Collection[int], *, is_new: bool) -> None:
        """Publish the merged group list if it changed, and drop deleted groups and the failures of departed brokers."""
        self._clear_departed_broker_failures(expected)
        if not is_new:
            return
        lists = self._lists
        if lists.is_complete:
            self._evict_groups([name for name in self._reports if name not in lists.by_name])
        self._publish(
            listed=tuple(lists.by_name.values()),
            by_name=lists.by_name,
            is_listed=lists.is_complete,
            stale_coordinators=lists.stale,
            offline=lists.offline,
        )

    def _clear_departed_broker_failures(self, expected: Collection[int]) -> None:
        """Clear the failures of brokers that are no longer up.

        Those brokers are not queried again, so nothing else would clear them.
        """
        up = {broker_location(broker) for broker in expected}
        for what, where in list(self._failures):
            if where not in up and (what, where) != OFFLINE_FAILURE_KEY:
                self.clear_fault(what, where)

    # Group details

    def take_groups(self, reported: Mapping[str, GroupReport], read_at: float, *, shows: bool = True) -> None:
        """Store the members and committed offsets that a coordinator reported.

        If `shows` is false, they are published later, together with the end offsets.
        """
        self._write_blocking(self.groups_in_steps(reported, read_at, shows=shows, has_members=shows))

    def groups_in_steps(
        self,
        reported: Mapping[str, GroupReport],
        read_at: float,
        *,
        shows: bool = True,
        has_members: bool = True,
        topics: TopicMap | None = None,
    ) -> Steps[None]:
        """Store a coordinator's group reports incrementally. See `take_groups`.

        `has_members` says whether members were requested. A report without them does not replace that of a
        visible group. `topics` shows which partitions have no committed offset.
        """
        self._ledger.remember(self.last_active)
        self.last_active = {}
        for name, report in reported.items():
            is_gone = self.view.is_listed and name not in self.view.by_name
            if not is_gone and (has_members or name not in self.visible or name not in self._reports):
                uncommitted = [] if topics is None else (yield from find_uncommitted(report, topics))
                self._reports[name] = _TimedReport(report, read_at, uncommitted)
                self._ledger.follow_members(
                    name, report.seen, self.view.by_name.get(name), read_at, time.monotonic()
                )
        if shows:
            self._mark_dirty(reported)
        yield

    def offsets_of(self, name: str) -> CommittedOffsets:
        """Return the group's last known committed offsets, which are empty if none were read."""
        entry = self._reports.get(name)
        return {} if entry is None else entry.report.offsets or {}

    def committed(self, names: Iterable[str]) -> Mapping[str, CommittedOffsets]:
        """Return the last known committed offsets by group, to pass to `ends_in_steps` later."""
        return {name: self.offsets_of(name) for name in names if name in self._reports}

    def unchanged_offsets_in_steps(self, names: Iterable[str]) -> Steps[Mapping[str, CommittedOffsets]]:
        """Return each group's committed offsets that have not moved since the last sample.

        Retention can overtake these, and the previous offset of a lagging partition, which is included. A partition
        without a commit is given its last known log start, because retention may have emptied it since.
        """
        found: dict[str, CommittedOffsets] = {}
        pace = StepTimer()
        for name in names:
            series = self._series.get(name, {})
            unchanged = dict(self.offsets_of(name))
            for key, committed in self.offsets_of(name).items():
                if (known := series.get(key)) is not None and known.committed != committed.offset:
                    if known.is_late:
                        unchanged[key] = Committed(known.committed)
                    else:
                        del unchanged[key]
                if pace.is_over():
                    yield
                    pace.restart()
            for chunk in step_chunks(self._reports[name].uncommitted if name in self._reports else ()):
                unchanged.update((key, Committed(self._ranges.starts.get(key, 0))) for key in chunk)
                yield
            found[name] = unchanged
        return found

    def ends_in_steps(
        self,
        committed: Mapping[str, CommittedOffsets],
        requested: Iterable[TopicPartition],
        ends: Mapping[TopicPartition, tuple[int, float]],
        starts: Mapping[TopicPartition, int],
    ) -> Steps[None]:
        """Store start and end offsets, and add a lag sample for each committed partition, incrementally.

        Each end offset comes with its `time.monotonic()`. A partition that is in `requested` but not in `ends`
        becomes unknown. `committed` must hold the offsets known when the ends were requested, because newer
        ones would appear to be beyond the end.
        """
        self._reset_after_suspend()
        yield from self._ranges.take(ends, starts, requested)
        pace = StepTimer()
        for name, offsets in committed.items():
            if name not in self._reports:
                continue  # It was deleted meanwhile.
            series = self._series.setdefault(name, {})
            record = self._ledger.of(name)
            report = self._reports[name].report
            yield from keep_only(series, offsets)
            if report.offsets is not None and len(record.progress) > len(series):
                yield from keep_only(record.progress, offsets)
            moved: set[str] = set()
            for key in common_partitions(offsets, ends):
                end, at = ends[key]
                start = self._ranges.starts.get(key)
                commit = offsets[key]
                is_new = key not in series
                if is_new:
                    series[key] = LagSeries(record.progress_of(key))
                known = series[key]
                offset = commit.offset if commit.reported_lag is None else known.share_position(commit, end)
                sample = Sample(at, offset, end, commit.lag(end, start or 0), start)
                if not is_new and offset != known.committed:
                    moved.add(key[0])
                    if skipped := known.track_skips(sample):
                        record.note_loss(key[0], skipped, time.time())
                known.add(sample)
                if pace.is_over():
                    yield
                    pace.restart()
            record.presence = record.presence.after_commits(moved, report.seen)
        self._mark_dirty(committed, has_lag=True)
        yield from self._prune_ranges()

    def offsets_to_fetch_in_steps(self, names: Iterable[str]) -> Steps[set[PartitionOffset]]:
        """Return the offsets of the first unread records that must be fetched, incrementally."""
        positions: set[PartitionOffset] = set()
        pace = StepTimer()
        for name in names:
            positions.update((yield from self._unchecked_offsets(name)))
            for key, series in self._series.get(name, {}).items():
                if series.may_need_fetch(time.monotonic()):
                    offset = series.next_fetch_offset(self._ranges.written(key, series.first_unread))
                    if offset is not None:
                        positions.add(PartitionOffset(*key, offset))
                if pace.is_over():
                    yield
                    pace.restart()
        return positions

    def _unchecked_offsets(self, name: str) -> Steps[list[PartitionOffset]]:
        """Return where records may be waiting for the group's first commit in a partition."""
        record = self._ledger.records.get(name)
        return [] if record is None else (yield from record.unstarted.unchecked(self._ranges.starts))

    def records_in_steps(self, names: Iterable[str], found: FirstRecords) -> Steps[None]:
        """Store the first unread records that were fetched for these groups, incrementally."""
        pace = StepTimer()
        for name in names:
            for chunk in step_chunks((yield from self._unchecked_offsets(name))):
                for position in filter(found.__contains__, chunk):
                    self._ledger.of(name).unstarted.check(position, found[position], time.monotonic())
                    self._mark_dirty((name,))
                yield
            for key, series in self._series.get(name, {}).items():
                record = found.get(PartitionOffset(*key, series.requested_offset))
                if record is not None:
                    series.set_first_record(record)
                    series.correct_write_time(key, self._ranges)
                    self._mark_dirty((name,))
                if pace.is_over():
                    yield
                    pace.restart()

    def commit_patterns_in_steps(self, name: str, habits: GroupCommitPatterns) -> Steps[None]:
        """Store how the group committed before monitoring began, as read from `__consumer_offsets`."""
        series = self._series.get(name, {})
        clock_offset_s = _clock_offset_s()
        record = self._ledger.of(name)
        for key in habits.of.keys() & series.keys():
            offset, moved_at, paused_s = habits.of[key]
            # The broker's clock may be behind.
            series[key].set_commit_pattern(
                offset, max(moved_at - clock_offset_s, record.created_after), paused_s
            )
        record.behind_since = habits.behind_since or record.behind_since
        # The broker's clock may be ahead.
        record.interruptions.learn_returns(
            [min(at - clock_offset_s, time.monotonic()) for at in habits.returns]
        )
        detail = self.view.details.get(name)
        if detail is not None and stopped_before_monitoring(detail) and habits.last_active is not None:
            record.stopped = habits.stop(time.time())
        self._mark_dirty((name,))
        yield

    def keys_in_steps(self, names: Iterable[str]) -> Steps[set[TopicPartition]]:
        """Return every partition of the topics that these groups consume, incrementally."""
        keys: set[TopicPartition] = set()
        for report, _, uncommitted in [self._reports[name] for name in names if name in self._reports]:
            assigned = () if report.seen is None else (key for key, _ in report.seen.assignments())
            for chunk in step_chunks(chain(report.offsets or (), assigned, uncommitted)):
                keys.update(chunk)
                yield
        return keys

    def _mark_dirty(self, names: Iterable[str], *, has_lag: bool = False) -> None:
        """Queue the groups for republishing. `has_lag` says that they have a new lag sample."""
        for name in names:
            self._dirty[name] = has_lag or self._dirty.get(name, False)

    def _publish_dirty(self) -> Steps[None]:
        """Rebuild and publish the details of the queued groups, then evict the oldest groups if the cache is
        too large.
        """
        dirty = self._dirty
        self._dirty = {}
        if not dirty:
            return
        rebuilt: dict[str, GroupDetail] = {}
        for name, has_lag in dirty.items():
            entry = self._reports.get(name)
            if entry is None:
                continue  # It was deleted meanwhile.
            report = entry.report
            listed = self.view.by_name.get(name)
            series = self._series.get(name, {})
            parts = yield from build_group_partitions(report, listed, series, self._ranges)
            uncommitted = yield from without_empty(entry.uncommitted, self._ranges)
            record = self._ledger.of(name)
            detail = self._build_detail(name, entry._replace(uncommitted=uncommitted), parts)
            if has_lag and report.offsets is not None:
                keys = entry.uncommitted if report.offsets else ()
                yield from record.unstarted.follow(
                    detail, keys, self._ranges.ends, record.interruptions, time.monotonic()
                )
                yield from record.sample_lag(detail, time.time())
            rebuilt[name] = yield from record.follow(detail, self._clock_offset_s)
            yield
            if appears_healthy(rebuilt[name]) and not is_far_behind(rebuilt[name]):
                record.behind_since = None
            if not stopped_before_monitoring(rebuilt[name]):
                record.stopped = None
            yield
        details = dict(self.view.details)
        for name, detail in rebuilt.items():
            if name in self._reports:
                before = details.pop(name, None)
                details[name] = detail
                self._cached_partitions += len(detail.partitions or ()) - len(
                    (before and before.partitions) or ()
                )
        self._publish(details=details)
        excess = self._cached_partitions - MAX_CACHED_PARTITIONS
        if excess > 0:
            protected = {*rebuilt, *self.visible}
            oldest = (name for name, detail in details.items() if detail.partitions and name not in protected)
            self._evict_groups(list(islice(oldest, 1 + len(details) * excess // self._cached_partitions)))

    def _build_detail(
        self, name: str, entry: _TimedReport, parts: tuple[GroupPartition, ...] | None
    ) -> GroupDetail:
        """Build a group's `GroupDetail` from its latest report and its history."""
        report, read_at, uncommitted = entry
        record = self._ledger.of(name)
        presence = record.presence
        stopped_at, topics = record.stopped or (None, None)
        return GroupDetail(
            name=name,
            description=report.seen,
            partitions=parts,
            reason=report.reason,
            read_at=read_at,
            lag_history=record.lags,
            is_partial=report.is_partial,
            steady_since=presence.steady_since,
            last_member_at=presence.last_member_at,
            behind_since=record.behind_since,
            assigned_topics=presence.topics or topics,
            stopped_at=stopped_at,
            uncommitted=tuple(uncommitted),
        )

    def _evict_groups(self, names: Collection[str]) -> None:
        """Remove all cached data about these groups. Their history stays in the ledger."""
        details = dict(self.view.details)
        for name in names:
            detail = details.pop(name, None)
            self._cached_partitions -= len((detail and detail.partitions) or ())
            self._reports.pop(name, None)
            self._series.pop(name, None)
            self._ledger.of(name).shrink()
        if len(details) < len(self.view.details):
            self._publish(details=details)

    def _reset_after_suspend(self) -> None:
        """Discard timed samples if the machine was suspended.

        The monotonic clock stops during a suspend, so earlier samples would appear too recent.
        """
        before = self._clock_offset_s
        self._clock_offset_s = _clock_offset_s()
        if abs(self._clock_offset_s - before) > _SUSPEND_THRESHOLD_S:
            self._series.clear()
            self._ledger.clear_progress()
            self._ranges.forget_times()

    def _prune_ranges(self) -> Steps[None]:
        """Drop the offset ranges of partitions that no group uses any more, once many have accumulated."""
        if (
            self._ranges.count
            <= 2 * (self._cached_partitions + self._uncommitted_ranges) + _MAX_ORPHAN_RANGES
        ):
            return
        in_use = yield from self.keys_in_steps(list(self._reports))
        yield from self._ranges.keep(in_use)
        self._uncommitted_ranges = max(0, len(in_use) - self._cached_partitions)

    # Topic consumers and failures

    def take_readers(self, readers: TopicConsumers | None) -> None:
        """Publish the groups that consume the selected topic, or None to clear them."""
        self._publish(readers=readers)

    def put_fault(self, fault: ReadFailure) -> None:
        """Publish a read failure, unless the same failure is already recorded."""
        known = self._failures.get((fault.what, fault.where))
        if known is not None and known.reason == fault.reason:
            return
        self._failures[fault.what, fault.where] = fault
        self._publish(faults=tuple(self._failures.values()))

    def clear_fault(self, what: str, where: str) -> None:
        """Remove the read failure with this `what` and `where`, if there is one."""
        if self._failures.pop((what, where), None) is not None:
            self._publish(faults=tuple(self._failures.values()))

    def set_pending_logs(self, names: frozenset[str]) -> None:
        if names != self.view.pending_logs:
            self._publish(pending_logs=names)

    def _publish(self, **changed: object) -> None:
        """Replace the snapshot with a new revision that has these fields changed."""
        self.view = replace(self.view, revision=self.view.revision + 1, **changed)  # type: ignore[arg-type]


def _clock_offset_s() -> float:
    """Return the difference between the wall clock and the monotonic clock, in seconds."""
    return time.time() - time.monotonic()
