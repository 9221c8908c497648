from collections.abc import Sequence

import pytest

from ktui.adapters.client.requests.topic_partitions import PARTITIONS_PER_PAGE, ElrPartition
from ktui.adapters.cluster.elections import CandidatesByTopic, LeaderCandidates
from ktui.adapters.cluster.events import EligibleLeadersObserved
from ktui.adapters.cluster.model import ClusterSnapshot, Mode
from ktui.adapters.cluster.topics import Topic, TopicMap
from ktui.adapters.polling import eligible_leaders
from ktui.adapters.polling.eligible_leaders import EligibleLeadersPoller
from tests.adapters.cluster.clusters import table, topic
from tests.adapters.polling.poll_states import state


def offline(name: str, partitions: int = 1) -> Topic:
    return topic(name).with_table(table(partitions, isr=(), leader=-1, epoch=5), None)


class Stage:
    def __init__(self, monkeypatch: pytest.MonkeyPatch, mode: Mode = Mode.KRAFT) -> None:
        self.row = ElrPartition(0, -1, 5, (1, 2, 3), (), (), (2,), last_known=(2,))
        self.requests: list[Sequence[str]] = []
        self._snapshot = ClusterSnapshot()
        poll_state, self._events = state(mode)
        self._poller = EligibleLeadersPoller(poll_state, lambda: self._snapshot)
        monkeypatch.setattr(eligible_leaders, "describe_partitions_by_topic", self._describe)

    async def _describe(self, _: object, names: Sequence[str]) -> dict[str, list[ElrPartition]]:
        self.requests.append(names)
        return {name: [self.row] for name in names}

    async def poll(self, *topics: Topic) -> CandidatesByTopic:
        self._snapshot = ClusterSnapshot(topics=TopicMap.of(topics))
        await self._poller.poll()
        events = (event for event in reversed(self._events) if isinstance(event, EligibleLeadersObserved))
        return next((event.candidates for event in events), {})


async def test_eligible_leaders_are_requested_only_for_offline_topics_on_kraft(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    stage = Stage(monkeypatch)
    await stage.poll(topic("healthy"), topic("short", isr=(1,)))
    await stage.poll(topic("healthy"), offline("a"))
    assert stage.requests == [["a"]]
    stage = Stage(monkeypatch, Mode.ZOOKEEPER)
    await stage.poll(offline("a"))
    assert not stage.requests


@pytest.mark.slow
async def test_eligible_leaders_in_a_large_outage_are_requested_one_page_per_poll(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(eligible_leaders, "REFRESH_S", 1e6)
    stage = Stage(monkeypatch)
    for _ in range(3):
        await stage.poll(*(offline(name, PARTITIONS_PER_PAGE // 2) for name in "abc"))
    assert stage.requests == [["a", "b"], ["c"]]


async def test_eligible_leader_replicas_stay_listed_while_the_partition_is_shown_as_offline(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(eligible_leaders, "REFRESH_S", 0.0)
    stage = Stage(monkeypatch)
    expected = {"a": {0: LeaderCandidates(5, (2,), (2,))}}
    assert await stage.poll(offline("a")) == expected
    stage.row = ElrPartition(0, 3, 6, (1, 2, 3), (3,), (), ())
    assert await stage.poll(offline("a")) == expected
    assert await stage.poll(topic("a")) == {}
