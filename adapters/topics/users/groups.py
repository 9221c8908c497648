"""Finds the groups that consume some topics, and reads the topologies of Kafka Streams groups on the way."""

import asyncio
from collections.abc import Iterable, Iterator, Mapping, Sequence
from functools import partial
from math import inf
from typing import Final, NamedTuple

from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.link import Link
from ktui.adapters.common.concurrency import gather_all
from ktui.adapters.common.errors import AdapterError, FailureKind
from ktui.adapters.common.suggestions import suggest
from ktui.adapters.groups.directory import GroupDirectory
from ktui.adapters.groups.history.offsets_topic import OFFSETS
from ktui.adapters.groups.model import EMPTY_STATES, REBALANCING_STATES, GroupListing, GroupType
from ktui.adapters.groups.reading import (
    GROUPS_PER_REQUEST,
    GroupReport,
    batches,
    find_consumers,
    read_groups,
)
from ktui.adapters.groups.requests.topologies import describe_topologies
from ktui.adapters.groups.topology import Topology
from ktui.adapters.topics.users.model import Check, Gap
from ktui.adapters.topics.users.sources import TIMED_OUT

_MAX_DESCRIBED_GROUPS: Final = 50
"""The maximum number of groups described per coordinator and topic. Groups with members come first."""
MAX_TOPICS_TO_FIND: Final = 10
"""With more topics, all groups are read whole, because finding the consumers names every partition for each group."""
_MAX_GROUPS_READ_WHOLE: Final = 250
"""The most groups of one coordinator that are read without first finding the consumers among them.

Their requests still fit into the pipeline of one connection.
"""


class GroupUse(NamedTuple):
    """A group's members and committed offsets on one topic."""

    has_members: bool
    committed: Mapping[int, int]


def topics_of(report: GroupReport) -> dict[str, GroupUse]:
    """Return the topics on which a group has offsets or members."""
    committed: dict[str, dict[int, int]] = {}
    for (topic, index), position in (report.offsets or {}).items():
        committed.setdefault(topic, {})[index] = position.offset
    assigned: set[str] = set()
    if (description := report.seen) is not None:
        for member in description.members:
            is_unknown = member.assigned is None or description.state in REBALANCING_STATES
            assigned.update(member.assigned or (), committed if is_unknown else ())
    return {
        topic: GroupUse(topic in assigned, committed.get(topic, {})) for topic in assigned.union(committed)
    }


class SharedGroupScan:
    """A scan of all groups that answers the scans of many topics, until it is older than `max_age_s`."""

    def __init__(self, max_age_s: float = inf) -> None:
        self._max_age_s = max_age_s
        self._lock = asyncio.Lock()
        self._scan: GroupScan | None = None
        self._ended_at = 0.0
        self._groups_by_topic: dict[str, list[str]] = {}

    async def answer(self, part: GroupScan, client: KafkaClient, brokers: Sequence[int]) -> None:
        """Give `part` its result, scanning first if that is due. A scan that was given up counts, with its gaps."""
        now = asyncio.get_running_loop().time
        async with self._lock:
            if self._scan is not None and now() - self._ended_at < self._max_age_s:
                part.adopt(self._scan, self._groups_by_topic)
                return
            self._scan = GroupScan(client, {})
            self._scan.reads_all = True
            try:
                await self._scan.run(brokers)
            finally:
                self._ended_at = now()
                self._groups_by_topic = {}
                for name, report in self._scan.others.items():
                    for topic in topics_of(report):
                        self._groups_by_topic.setdefault(topic, []).append(name)
                part.adopt(self._scan, self._groups_by_topic)


class GroupScan:
    """One pass over the groups of all coordinators. Its attributes hold what it has found, even if it is cancelled."""

    def __init__(
        self, client: KafkaClient, partitions: Mapping[str, Sequence[int]], max_groups: int | None = None
    ) -> None:
        """Prepare to find the consumers of these partitions, skipping coordinators with more than `max_groups`."""
        self._client = client
        self._partitions = partitions
        self._max_groups = max_groups
        self.saves_round_trips = False
        """Whether to read more groups than necessary where that saves a round trip."""
        self.reads_all = len(partitions) > MAX_TOPICS_TO_FIND
        self.shared: SharedGroupScan | None = None
        """The scan to take the result from, instead of sending requests."""
        self.listings: dict[str, GroupListing] = {}
        self.reports: dict[str, GroupReport] = {}
        """The groups that consume any of the topics."""
        self.others: dict[str, GroupReport] = {}
        """The other groups that were read."""
        self.topologies: dict[str, Topology] = {}
        self.omission: str | None = None
        """The first reason why a coordinator that responded may have more consumers."""
        self.is_done = asyncio.Event()
        self._directory: GroupDirectory | None = None

    @property
    def errors(self) -> Mapping[int, AdapterError]:
        """The coordinators that have failed or have not responded yet."""
        return {} if self._directory is None else self._directory.result.errors

    @property
    def uncovered(self) -> str | None:
        """The reason why some groups may have no coordinator that could list them."""
        reason = None if self._directory is None else self._directory.result.uncovered
        return reason and f"{OFFSETS}: {reason}"

    async def run(self, brokers: Sequence[int]) -> None:
        """Scan the brokers concurrently. A broker that fails affects only its own groups."""
        if self.shared is not None:
            self.omission = TIMED_OUT  # This stays if the wait for the shared scan is cancelled.
            await self.shared.answer(self, self._client, brokers)
        elif brokers or self.omission is None:  # Otherwise the caller has skipped the scan, and has said why.
            self._directory = GroupDirectory(self._client, brokers)
            await self._directory.read(self._scan_broker)
        self.is_done.set()

    def adopt(self, whole: GroupScan, groups_by_topic: Mapping[str, Sequence[str]]) -> None:
        """Take the result for this scan's topics from one that has read all groups."""
        self._directory = whole._directory
        self.listings = whole.listings
        self.topologies = whole.topologies
        self.others = whole.others
        self.omission = whole.omission
        names = (name for topic in self._partitions for name in groups_by_topic.get(topic, ()))
        self.reports = {name: whole.others[name] for name in names}
        self._note(next((one.reason for one in self.reports.values() if one.seen is None), None))

    async def describe(self, names: Iterable[str]) -> None:
        """Read those of the listed groups that may have members and are not known yet. Raises AdapterError."""
        known = {*self.reports, *self.others, *self.topologies}
        groups = (self.listings[name] for name in names if name not in known)
        for reports in await gather_all(
            self._client.on_broker(
                ApiKey.DESCRIBE_GROUPS, group.coordinator, partial(read_groups, groups=[group])
            )
            for group in groups
            if group.state not in EMPTY_STATES
        ):
            self.others |= reports

    def gaps(self) -> Iterator[Gap]:
        """Yield the reasons why the topics may have more groups."""
        for broker, error in sorted(self.errors.items())[:1]:
            is_unsupported = error.kind is FailureKind.UNSUPPORTED
            is_failure = (
                not is_unsupported and self._directory is not None and not self._directory.result.is_complete
            )
            yield Gap(Check.GROUPS, f"broker {broker}: {error}", is_unsupported, is_failure)
        if self.uncovered is not None:
            yield Gap(Check.GROUPS, self.uncovered, is_failure=True)
        if self.omission is not None:
            yield Gap(Check.GROUPS, self.omission)

    async def _scan_broker(self, link: Link, broker: int, groups: Sequence[GroupListing]) -> None:
        self.listings |= {group.name: group for group in groups}
        await gather_all([self._read_topologies(link, groups), self._read_consumers(link, broker, groups)])

    async def _read_topologies(self, link: Link, groups: Sequence[GroupListing]) -> None:
        """Read the topologies of all streams groups. A changelog has no offsets or assignments to find it by."""
        for batch in batches(
            [one.name for one in groups if one.type is GroupType.STREAMS], GROUPS_PER_REQUEST
        ):
            for name, topology in (await describe_topologies(link, batch)).items():
                if isinstance(topology, AdapterError):
                    self._note(str(topology))
                else:
                    self.topologies[name] = topology

    async def _read_consumers(self, link: Link, broker: int, groups: Sequence[GroupListing]) -> None:
        if self._max_groups is not None and len(groups) > self._max_groups:
            self._note(
                f"broker {broker} has too many groups for a quick check; use "
                + suggest("group", "list", "--lag")
            )
            return
        if self.reads_all or (self.saves_round_trips and len(groups) <= _MAX_GROUPS_READ_WHOLE):
            by_type = ([one for one in groups if one.type is kind] for kind in GroupType)
            await gather_all(
                self._read_whole(link, batch)
                for same in by_type
                for batch in batches(same, GROUPS_PER_REQUEST)
            )
            return
        found: list[GroupListing] = []
        for batch in batches(groups, GROUPS_PER_REQUEST):
            names, reason = await find_consumers(link, batch, self._partitions)
            self._note(reason)
            found += [group for group in batch if group.name in names]
        found.sort(key=lambda group: group.state in EMPTY_STATES)
        limit = _MAX_DESCRIBED_GROUPS * len(self._partitions)
        reports = await read_groups(link, found[:limit])
        self.reports |= reports
        self._note(
            next((one.reason for one in reports.values() if one.offsets is None or one.seen is None), None)
        )
        if len(found) > limit:
            self._note(
                f"broker {broker} coordinates {len(found):,} groups that consume {', '.join(self._partitions)}, "
                f"and ktui checks only {limit}"
            )

    async def _read_whole(self, link: Link, groups: Sequence[GroupListing]) -> None:
        """Read all offsets and members of the groups, and sort out the consumers."""
        for name, report in (await read_groups(link, groups)).items():
            is_consumer = not self._partitions.keys().isdisjoint(topics_of(report))
            (self.reports if is_consumer else self.others)[name] = report
            if report.offsets is None or (is_consumer and report.seen is None):
                self._note(report.reason)

    def _note(self, omission: str | None) -> None:
        self.omission = self.omission or omission
