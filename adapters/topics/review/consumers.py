"""Finds the consumers of all topics at once: groups from their coordinators, and others from broker metrics.

A rebalancing group counts as a consumer only of the topics on which it has offsets or assignments.
"""

import asyncio
import time
from collections import Counter
from collections.abc import Collection, Mapping, Sequence
from typing import Final

from ktui.adapters.client.client import KafkaClient, LinkPool
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.cluster.model import BrokerState, ClusterSnapshot, ReadFailure, broker_location
from ktui.adapters.cluster.topic_names import OFFSETS_TOPIC
from ktui.adapters.common.errors import AdapterError, FailureKind
from ktui.adapters.common.formats import and_more
from ktui.adapters.common.steps import Steps, run_steps, step_chunks
from ktui.adapters.groups.history.recent import covers_recent_commits, read_recent_log, recent_commit_age
from ktui.adapters.groups.jobs import JobKind
from ktui.adapters.groups.listed_groups import UNLOADED
from ktui.adapters.groups.listing import GroupLister
from ktui.adapters.groups.model import EMPTY_STATES, REBALANCING_STATES, GroupDescription, GroupListing
from ktui.adapters.groups.reading import GROUPS_PER_REQUEST, GroupReport, batches, read_groups
from ktui.adapters.groups.visibility import why_groups_may_be_hidden
from ktui.adapters.rates.sampling.broker_counters import MetricsEndpoint
from ktui.adapters.topics.review.facts import ClusterFacts, GroupPosition, TopicFacts, Traffic
from ktui.adapters.topics.review.unused import has_only_abandoned_groups
from ktui.adapters.topics.users.groups import topics_of

_MAX_COMMIT_LOGS: Final = 20
_GROUPS: Final = "groups"
_REBALANCING_REASON: Final = "the group is rebalancing and has no offsets, so its topics are unknown"


class GroupSurvey(GroupLister):
    """A reader that adds every group to the facts of the topics that it consumes.

    Unless `faults` is empty afterwards, any topic may have more groups.
    """

    def __init__(
        self, pool: LinkPool, snapshot: ClusterSnapshot, topics: Mapping[str, TopicFacts], *, timeout_s: float
    ) -> None:
        super().__init__(pool, snapshot, timeout_s=timeout_s)
        self._topics = topics
        self._unreadable: dict[str, tuple[str, FailureKind | None]] = {}

    async def run(self) -> None:
        """List and read all groups, and record a fault for each reason why some may be missing."""
        listed, _ = await asyncio.gather(self.list_patiently(), self._check_visibility())
        by_coordinator: dict[int, list[GroupListing]] = {}
        for group in listed.values():
            by_coordinator.setdefault(group.coordinator, []).append(group)
        await asyncio.gather(
            *(
                self._try_request(JobKind.GROUPS, broker, self._read_coordinator(broker, groups))
                for broker, groups in by_coordinator.items()
            )
        )
        self.gaps += tuple(
            fault for fault in self.faults if fault.what == JobKind.GROUPS and fault.kind is not None
        )
        if self._unreadable:
            name, (reason, kind) = min(self._unreadable.items())
            more = len(self._unreadable) - 1
            self._add_fault(name + and_more(more), reason, kind)

    async def _check_visibility(self) -> None:
        """Record a fault unless the brokers list every group. They omit hidden and offline groups silently."""
        down = [broker.id for broker in self._snapshot.brokers if broker.state is not BrokerState.UP]
        if down and self._snapshot.topics.get(OFFSETS_TOPIC) is None:
            self._add_fault(f"broker {down[0]}", "the broker is down, and it may be a group coordinator")
        if (hidden := await why_groups_may_be_hidden(self._client)) is not None:
            self._add_fault("cluster", *hidden)

    async def _read_coordinator(self, broker: int, groups: Sequence[GroupListing]) -> None:
        """Read the offsets of one coordinator's groups, and the members of those that may have any."""
        link = self._client.link(ApiKey.OFFSET_FETCH, broker)
        for with_members in (True, False):
            selected = [group for group in groups if (group.state not in EMPTY_STATES) is with_members]
            for batch in batches(selected, GROUPS_PER_REQUEST):
                for name, report in (await read_groups(link, batch, with_members=with_members)).items():
                    if report.offsets is None or (with_members and report.seen is None):
                        reason = report.reason or "the coordinator omitted the group"
                        self._unreadable[name] = reason, report.failure_kind
                    if report.is_loading or report.has_moved:
                        self._add_fault(OFFSETS_TOPIC, UNLOADED, FailureKind.OTHER)
                    self._add_group(name, report)

    def _add_group(self, name: str, report: GroupReport) -> None:
        """Add a group to the topics on which it has offsets or members."""
        uses = topics_of(report)
        if not uses and report.seen is not None and _awaits_assignment(report.seen):
            self._unreadable[name] = _REBALANCING_REASON, None
        for topic, use in uses.items():
            if (facts := self._topics.get(topic)) is not None:
                facts.groups.append(GroupPosition(name, *use))

    def _add_fault(self, where: str, reason: str, kind: FailureKind | None = None) -> None:
        self._faults[_GROUPS, where] = ReadFailure(_GROUPS, where, reason, time.time(), kind=kind)


def _awaits_assignment(group: GroupDescription) -> bool:
    """Return whether the group has consumers and is rebalancing. A coordinator may report no assignments then."""
    return group.state in REBALANCING_STATES and any(member.assigned is not None for member in group.members)


async def read_recent_commits(
    client: KafkaClient, topics: Sequence[TopicFacts], cluster: ClusterFacts
) -> None:
    """Record whether the groups that look abandoned still commit, starting with those of the largest topics."""
    suspects = await run_steps(_find_suspects(topics, cluster))
    names = list(dict.fromkeys(group.name for facts in suspects for group in facts.groups))[:_MAX_COMMIT_LOGS]
    results = await asyncio.gather(*(read_recent_log(client, name) for name in names))
    logs = dict(zip(names, results, strict=True))
    for facts in suspects:
        for name in logs.keys() & {group.name for group in facts.groups}:
            is_committing = recent_commit_age(logs[name], (facts.name,)) is not None
            if is_committing or covers_recent_commits(logs[name]):
                facts.is_committing[name] = is_committing


def _find_suspects(topics: Sequence[TopicFacts], cluster: ClusterFacts) -> Steps[list[TopicFacts]]:
    """Incrementally find the topics whose groups all look abandoned, largest first."""
    sizes: dict[TopicFacts, int] = {}
    for chunk in step_chunks(topics):
        for facts in chunk:
            if not (facts.error or facts.is_managed) and has_only_abandoned_groups(facts, cluster):
                sizes[facts] = facts.footprint(cluster.sizes).known_bytes
        yield
    return sorted(sizes, key=lambda facts: -sizes[facts])


async def read_traffic(
    config: ConnectionConfig, brokers: Collection[int], topics: Mapping[str, TopicFacts]
) -> list[ReadFailure]:
    """Add each topic's bytes in and out from the brokers that have a metrics URL, and return the failures.

    Zero bytes out is recorded only if every broker exports its topics' counters.
    """
    faults: list[ReadFailure] = []
    bytes_in = Counter[str]()
    bytes_out = Counter[str]()
    exporting: set[int] = set()

    async def read_broker(broker: int) -> None:
        try:
            counters = await MetricsEndpoint(
                config.metrics_urls[broker], config.via, config.metrics_trust
            ).fetch()
        except AdapterError as error:
            faults.append(ReadFailure.from_error("metrics", broker_location(broker), error, time.time()))
            return
        bytes_in.update({topic: round(count) for topic, count in counters.topic_bytes_in.items()})
        bytes_out.update({topic: round(count) for topic, count in counters.topic_bytes_out.items()})
        if counters.topic_bytes_out:
            exporting.add(broker)

    await asyncio.gather(*map(read_broker, config.metrics_urls.keys() & brokers))
    is_complete = bool(exporting) and exporting.issuperset(brokers)
    for name, facts in topics.items() if exporting else ():
        if is_complete or bytes_out[name]:
            facts.traffic = Traffic(bytes_in[name], bytes_out[name])
    return faults
