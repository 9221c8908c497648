"""Polls the eligible leader replicas (ELR, KIP-966), which Metadata responses leave out.

With ELR, an offline partition has an empty ISR, so only DescribeTopicPartitions shows which broker it needs and
whether its next election is clean. A healthy cluster gets no requests.
"""

import time
from collections.abc import Callable, Mapping
from math import inf
from typing import Final

from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.requests.topic_partitions import PARTITIONS_PER_PAGE, describe_partitions_by_topic
from ktui.adapters.cluster.elections import CandidatesByTopic, LeaderCandidates
from ktui.adapters.cluster.events import EligibleLeadersObserved
from ktui.adapters.cluster.health import PartitionClass
from ktui.adapters.cluster.model import ClusterSnapshot, Mode
from ktui.adapters.cluster.partitions import partition_at
from ktui.adapters.cluster.topics import Topic, TopicMap
from ktui.adapters.common.errors import NotSupportedError
from ktui.adapters.polling.poller import Poller, PollState

PERIOD_S: Final = 1.0
REFRESH_S: Final = 5.0
"""How often a topic is described again: a replica stops being eligible if its broker restarts after a crash."""
TIMEOUT_S: Final = 5.0


class EligibleLeadersPoller(Poller):
    """A poller for the eligible leader replicas of unhealthy topics.

    Each poll describes about one page of partitions, starting with the topics that have waited longest.
    """

    what = "eligible leaders"

    def __init__(self, state: PollState, snapshot: Callable[[], ClusterSnapshot]) -> None:
        super().__init__(state)
        self._snapshot = snapshot
        self._known: CandidatesByTopic = {}
        self._described: dict[str, tuple[float, bytes]] = {}
        """The time when each topic was last described, and its partition table at that time."""
        self._scanned: tuple[TopicMap | None, Mapping[str, Topic]] = (None, {})

    def period_s(self) -> float:
        return PERIOD_S

    async def poll(self) -> None:
        """Describe the affected topics that are due, and report their leader candidates if they changed."""
        if self.state.mode is Mode.ZOOKEEPER:
            return
        affected = self._affected_topics()
        self._described = {name: last for name, last in self._described.items() if name in affected}
        known = {name: found for name, found in self._known.items() if name in affected}
        if due := self._due_topics(affected):
            known |= await self._fetch_candidates(due)
        if known != self._known:
            self._known = known
            self.state.sink([EligibleLeadersObserved(self.state.stamp(), known)])

    def _affected_topics(self) -> Mapping[str, Topic]:
        """Return the topics whose next leader may come from outside the ISR, by name. The result is cached."""
        topics = self._snapshot().topics
        if topics is not self._scanned[0]:
            chunks = (chunk for chunk in topics.chunks if chunk.health.unhealthy)
            found = {topic.name: topic for chunk in chunks for topic in chunk.topics if _is_affected(topic)}
            self._scanned = topics, found
        return self._scanned[1]

    def _due_topics(self, affected: Mapping[str, Topic]) -> list[Topic]:
        """Return about one page of the affected topics that need describing, starting with the stalest."""

        def described_at(topic: Topic) -> float:
            """Return when a topic was last described, or -inf if it never was or has changed since."""
            timestamp, table = self._described.get(topic.name, (-inf, b""))
            return timestamp if table == topic.table else -inf

        due: list[Topic] = []
        partitions = 0
        now = time.monotonic()
        for topic in sorted(affected.values(), key=described_at):
            partitions += topic.partition_count
            if now - described_at(topic) < REFRESH_S or (due and partitions > PARTITIONS_PER_PAGE):
                break
            due.append(topic)
        return due

    async def _fetch_candidates(self, topics: list[Topic]) -> CandidatesByTopic:
        """Describe the topics, and return their leader candidates by topic and partition."""
        link = self.state.any_broker(Lane.BULK, timeout_s=TIMEOUT_S)
        try:
            described = await describe_partitions_by_topic(link, [topic.name for topic in topics])
        except NotSupportedError:  # a release without this request has no ELR either
            described = {}
        found: dict[str, dict[int, LeaderCandidates]] = {}
        for topic in topics:
            self._described[topic.name] = time.monotonic(), topic.table
            # The response may already show the next election. The earlier candidates are needed to judge it.
            candidates = dict(self._known.get(topic.name, {}))
            for row in described.get(topic.name, ()):
                is_listed = 0 <= row.index < topic.partition_count
                if is_listed and row.leader_epoch == partition_at(topic.table, row.index).leader_epoch:
                    candidates.pop(row.index, None)
                    if row.eligible or row.last_known:
                        candidates[row.index] = LeaderCandidates(
                            row.leader_epoch, row.eligible or (), row.last_known
                        )
            if candidates or topic.name in self._known:
                found[topic.name] = candidates
        return found


def _is_affected(topic: Topic) -> bool:
    """Return whether the next leader of some partition may come from outside the ISR, cleanly or not."""
    health = topic.health
    if health.of_class(PartitionClass.OFFLINE):
        return True
    return topic.settings.allows_unclean_election and health.of_class(PartitionClass.UNDER_MIN_ISR) > 0
