"""Reads groups for CLI commands, either once or repeatedly for a short time to measure a trend."""

import asyncio
import time
from collections import defaultdict
from collections.abc import Awaitable, Callable, Collection, Iterable, Mapping, Sequence
from contextlib import suppress
from typing import Final

from ktui.adapters.client.client import LinkPool
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.protocol.error_codes import ErrorCode, error_code_name
from ktui.adapters.client.protocol.topic_settings import TOPIC_NAMES
from ktui.adapters.client.requests.topic_settings import fetch_topic_settings
from ktui.adapters.cluster.model import BrokerState, ClusterSnapshot, ReadFailure, broker_location
from ktui.adapters.cluster.topics import TopicSettings
from ktui.adapters.common.concurrency import gather_all, gather_pair, in_background
from ktui.adapters.common.errors import (
    AdapterError,
    FailureKind,
    NoResponseError,
    NotSupportedError,
    RequestError,
)
from ktui.adapters.common.steps import run_steps_sync
from ktui.adapters.groups.early_records import EarlyRecords
from ktui.adapters.groups.history.commit_patterns import CommitPatternQueue, ReadCommitPatterns
from ktui.adapters.groups.jobs import JobKind
from ktui.adapters.groups.listed_groups import UNLOADED, ListedGroups
from ktui.adapters.groups.listing import RELIST_INTERVAL_S, GroupLister
from ktui.adapters.groups.log_offsets import (
    LeaderRanges,
    Parts,
    fetch_ranges,
    group_by_leader_async,
    iter_partitions,
    merge_ranges,
    offsets_in_partitions,
    ranges_at_new_leaders,
)
from ktui.adapters.groups.model import GroupDetail, GroupListing, GroupType
from ktui.adapters.groups.prefetch import GroupPrefetch
from ktui.adapters.groups.reading import (
    GROUPS_PER_REQUEST,
    GroupReport,
    batches,
    read_groups,
    without_nonexistent_partitions,
)
from ktui.adapters.groups.store import GroupStore
from ktui.adapters.groups.uncommitted import consumed_topics

PERIOD_S: Final = 5.0
"""The maximum interval between polls while a trend is measured."""
MAX_TIME_LAG_GROUPS: Final = 1_000
"""The maximum number of groups whose first unread records are fetched to compute their time lag."""
MIN_TREND_POLLS: Final = 6
"""The minimum number of polls for a trend."""


class GroupReader(GroupLister):
    """A one-off reader that lists groups and reads their members, offsets and lag."""

    def __init__(
        self,
        pool: LinkPool,
        snapshot: ClusterSnapshot,
        *,
        timeout_s: float,
        read_habits: ReadCommitPatterns | None = None,
        load_topics: Callable[[Iterable[str]], Awaitable[ClusterSnapshot]] | None = None,
        prefetch: GroupPrefetch | None = None,
    ) -> None:
        """Pass `load_topics` if the snapshot lacks topics. It returns one that includes those that it is given."""
        super().__init__(pool, snapshot, timeout_s=timeout_s, prefetch=prefetch)
        self._load_topics = load_topics
        self._timeout_s = timeout_s
        self._read_patterns = read_habits
        """Reads the commit log of groups that stall while they are observed."""
        self._pattern_queue = CommitPatternQueue()
        self.unread: dict[str, ReadFailure] = {}
        """The groups whose coordinator failed, moved or was loading at their last poll."""
        self._early_settings: tuple[frozenset[str], Awaitable[Mapping[str, TopicSettings]]] | None = None

    async def find(self, name: str) -> GroupListing:
        """Return the listing of the named group.

        Raises RequestError if the group does not exist or its coordinator does not respond, and NoResponseError
        if its partition of `__consumer_offsets` is offline or still loading.
        """
        listed = await self.search([name])
        if name in listed.groups:
            return listed.groups[name]
        raise missing_group_error(name, listed)

    async def details(
        self, groups: Sequence[GroupListing], *, over_s: float | None = None
    ) -> Mapping[str, GroupDetail]:
        """Return the members, offsets and lag of the groups, by name.

        With `over_s`, poll for that many seconds to measure their trend and status too.
        """
        store = GroupStore()
        store.visible = frozenset(group.name for group in groups)
        with EarlyRecords(self._pool, timeout_s=self._timeout_s) as records:
            fetches_early = over_s is None and self._client.pipelines_reads
            await self._poll(groups, store, records if fetches_early else None)
            if over_s is not None:
                await self._observe(groups, store, over_s)
            unsure = [group for group in groups if _has_unconfirmed_loss(store.view.details.get(group.name))]
            if unsure:
                await self._poll(unsure, store)
            await self._read_first_unread(store, records)
        self._report_hidden_offsets(store.view.details.values())
        return store.view.details

    async def details_patiently(
        self, groups: Sequence[GroupListing], *, over_s: float | None = None
    ) -> Mapping[str, GroupDetail]:
        """Return the `details`, but wait up to the timeout for the new coordinators of `unread` groups."""
        deadline = time.monotonic() + self._timeout_s + (over_s or 0)
        details = dict(await self.details(groups, over_s=over_s))
        while self.unread and time.monotonic() + RELIST_INTERVAL_S < deadline:
            await asyncio.sleep(RELIST_INTERVAL_S)
            listed = None
            with suppress(TimeoutError):
                async with asyncio.timeout(deadline - time.monotonic()):
                    listed = await self._list_current_coordinators()
            if listed and (found := [listed.groups[name] for name in self.unread if name in listed.groups]):
                details |= await self.details(found, over_s=over_s)
        return details

    def _note_unread(self, groups: Iterable[GroupListing], reports: Mapping[str, GroupReport]) -> None:
        """Bring `unread` up to date after a poll of these groups."""
        for group in groups:
            report = reports.get(group.name)
            where = broker_location(group.coordinator)
            fault = None if report else self._faults.get((JobKind.GROUPS, where))
            if report is not None and (report.has_moved or report.is_loading):
                fault = ReadFailure(JobKind.GROUPS, where, UNLOADED, time.time(), kind=FailureKind.OTHER)
            if fault is None or fault.is_denied or fault.is_unsupported:
                self.unread.pop(group.name, None)
            else:
                self.unread[group.name] = fault

    async def _observe(self, groups: Sequence[GroupListing], store: GroupStore, over_s: float) -> None:
        """Poll the groups for this many seconds."""
        pause = min(PERIOD_S, over_s / MIN_TREND_POLLS)
        self._pattern_queue = CommitPatternQueue()
        until = time.monotonic() + over_s
        while time.monotonic() < until:
            due_at = time.monotonic() + pause
            await self._load_commit_patterns(store, due_at)
            await asyncio.sleep(due_at - time.monotonic())
            await self._poll(groups, store)

    async def committed_offsets(self, groups: Sequence[GroupListing]) -> Mapping[str, GroupDetail]:
        """Return the members, offsets and lag of the groups by name, without reading records for their time lag."""
        store = GroupStore()
        store.visible = frozenset(group.name for group in groups)
        await self._poll(groups, store)
        return store.view.details

    async def _load_commit_patterns(self, store: GroupStore, until: float) -> None:
        """Read the commit patterns of as many queued groups as possible before the deadline `until`."""
        self._pattern_queue.offer(store.view.details.values())
        while self._read_patterns is not None and time.monotonic() < until:
            name = self._pattern_queue.next()
            if name is None:
                return
            patterns = await self._pattern_queue.read(name, self._read_patterns)
            await store.write(store.commit_patterns_in_steps(name, patterns))

    def _report_hidden_offsets(self, details: Iterable[GroupDetail]) -> None:
        """Record a single failure for all groups with hidden offsets, since there may be thousands."""
        hidden = [detail for detail in details if detail.is_partial]
        if hidden:
            where = f"group {hidden[0].name}" if len(hidden) == 1 else f"{len(hidden)} groups"
            reason = hidden[0].reason or "needs Describe on Topic"
            fault = ReadFailure("lag", where, reason, time.time(), kind=FailureKind.DENIED)
            self._faults[fault.what, fault.where] = fault

    async def settings_of(self, details: Iterable[GroupDetail]) -> Mapping[str, TopicSettings]:
        """Return the settings of the topics on which these groups have lag, as far as they can be read."""
        names = {part.topic for detail in details for part in detail.partitions or () if part.lag}
        early = self._early_settings
        self._early_settings = None
        try:
            if early is not None and names and names <= early[0]:
                return {name: settings for name, settings in (await early[1]).items() if name in names}
            return await self._read_settings(names)
        except AdapterError as error:
            fault = ReadFailure.from_error("retention", "topics", error, time.time())
            self._faults[fault.what, fault.where] = fault
            return {}

    def prefetch_settings(self) -> None:
        """Start to read the settings of the prefetched topics, for the next call of `settings_of`."""
        if names := frozenset(self._prefetch.topics):
            self._early_settings = (
                names,
                self._prefetch.enter_context(in_background(self._read_settings(names))),
            )

    async def _read_settings(self, names: Collection[str]) -> Mapping[str, TopicSettings]:
        up = next((b.id for b in self._snapshot.brokers if b.state is BrokerState.UP), None)
        if not names or up is None:
            return {}
        response = await self._client.on_broker(
            ApiKey.DESCRIBE_CONFIGS, up, lambda link: fetch_topic_settings(link, sorted(names), TOPIC_NAMES)
        )
        return response.settings

    async def _poll(
        self, groups: Sequence[GroupListing], store: GroupStore, records: EarlyRecords | None = None
    ) -> None:
        """Read the groups from their coordinators and the offset ranges from the leaders, and store both."""
        reads = gather_all(
            self._try_request(JobKind.GROUPS, broker, self._read_coordinator(broker, coordinated))
            for broker, coordinated in _group_by_coordinator(groups).items()
        )
        by_coordinator, _ = await gather_pair(reads, self._load_prefetched_topics())
        reports = {name: report for found in by_coordinator for name, report in (found or {}).items()}
        self._note_unread(groups, reports)
        if self._load_topics is not None:
            consumed = {
                name for report in reports.values() for name in run_steps_sync(consumed_topics(report))
            }
            self._snapshot = await self._load_topics(consumed)
        for name in reports.keys() & {group.name for group in groups if group.type is GroupType.STREAMS}:
            reports[name] = without_nonexistent_partitions(reports[name], self._snapshot.topics)
        await store.write(
            store.groups_in_steps(reports, time.time(), shows=False, topics=self._snapshot.topics)
        )
        names = [group.name for group in groups]
        keys = await store.write(store.keys_in_steps(names))
        leaders = await group_by_leader_async(self._snapshot.topics, keys)
        committed = store.committed(names)

        def request(leader: int, parts: Parts) -> Awaitable[LeaderRanges]:
            if records is None:
                return fetch_ranges(self._pool, leader, parts)
            return records.fetch_ranges(self._snapshot.topics, leader, parts, committed.values())

        responses = await asyncio.gather(
            *(self._fetch_ranges(leader, parts, request) for leader, parts in leaders.items())
        )
        await store.write(store.ends_in_steps(committed, keys, *merge_ranges(responses)))

    async def _load_prefetched_topics(self) -> None:
        if self._load_topics is not None and self._prefetch.topics:
            await self._load_topics(self._prefetch.topics)

    async def _fetch_ranges(
        self, leader: int, parts: Parts, request: Callable[[int, Parts], Awaitable[LeaderRanges]]
    ) -> LeaderRanges:
        """Fetch start and end offsets from the known leader, then follow the partitions that it no longer leads."""
        found = await self._try_request(JobKind.ENDS, leader, request(leader, parts))
        found = found or LeaderRanges({}, {})
        if len(found.ends) == sum(map(len, parts.values())):
            return found
        missing = [key for key in iter_partitions(parts) if key not in found.ends]
        moved = await ranges_at_new_leaders(self._client, self._snapshot.topics, leader, missing)
        if len(moved.ends) == len(missing):
            self._clear_fault(JobKind.ENDS, leader)
        return merge_ranges((found, moved))

    async def _read_coordinator(self, broker: int, groups: Sequence[GroupListing]) -> dict[str, GroupReport]:
        """Read the members and offsets of one coordinator's groups."""
        shares = batches(groups, GROUPS_PER_REQUEST) if self._client.pipelines_reads else (groups,)
        responses = await self._client.on_broker(
            ApiKey.DESCRIBE_GROUPS,
            broker,
            lambda link: gather_all(read_groups(link, share) for share in shares),
        )
        return {name: report for reports in responses for name, report in reports.items()}

    async def _read_first_unread(self, store: GroupStore, records: EarlyRecords) -> None:
        """Fetch and store the first unread records of the groups with the most lag."""
        lagging = [
            detail for detail in store.view.details.values() if detail.lag != 0 or detail.activity.unstarted
        ]
        lagging.sort(key=lambda detail: detail.lag or 0, reverse=True)
        names = [detail.name for detail in lagging[:MAX_TIME_LAG_GROUPS]]
        positions = await store.write(store.offsets_to_fetch_in_steps(names))
        leaders = await group_by_leader_async(self._snapshot.topics, (position[:2] for position in positions))

        async def fetch_from_leader(leader: int, parts: Parts) -> None:
            """Fetch and store the first unread records in one leader's partitions."""
            leader_positions = await offsets_in_partitions(parts, positions)
            found = await records.read(self._snapshot.topics, leader, leader_positions)
            await store.write(store.records_in_steps(names, found))

        await asyncio.gather(
            *(
                self._try_request(JobKind.RECORDS, leader, fetch_from_leader(leader, parts))
                for leader, parts in leaders.items()
            )
        )


def _has_unconfirmed_loss(detail: GroupDetail | None) -> bool:
    """Return whether a partition appears overtaken by retention, which needs a second poll to confirm.

    The group may only be committing very quickly.
    """
    parts = () if detail is None else detail.partitions or ()
    return any(part.lag is not None and part.start is not None and part.lost is None for part in parts)


def unavailable_group_message(name: str, listed: ListedGroups) -> str | None:
    """Return the message that explains why a group that no broker lists may still exist, if a reason is known."""
    reason = listed.why_unavailable(name)
    advice = "try again, or raise --timeout" if listed.is_loading(name) else "see `ktui status`"
    return reason and f"cannot read group {name}: {reason} ({advice})"


def missing_group_error(name: str, listed: ListedGroups) -> AdapterError:
    """Build the error for a group that was not found, naming any failed brokers that may have it."""
    if (message := unavailable_group_message(name, listed)) is not None:
        return NoResponseError(message)
    errors = listed.possible_coordinators(name)
    if errors and all(error.kind is FailureKind.UNSUPPORTED for error in errors.values()):
        return NotSupportedError(str(next(iter(errors.values()))))
    caveat = f" ({', '.join(map(broker_location, errors))} did not respond)" if errors else ""
    code = ErrorCode.GROUP_ID_NOT_FOUND
    return RequestError(
        code,
        error_code_name(code),
        f"Group {name} does not exist, or you are not authorized to describe it{caveat}.",
    )


def _group_by_coordinator(groups: Iterable[GroupListing]) -> dict[int, list[GroupListing]]:
    found: defaultdict[int, list[GroupListing]] = defaultdict(list)
    for group in groups:
        found[group.coordinator].append(group)
    return dict(found)
