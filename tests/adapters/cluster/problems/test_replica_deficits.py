"""Replica deficits in a large cluster are counted incrementally."""

from collections import Counter
from collections.abc import Iterator
from dataclasses import replace

import pytest

from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.cluster.problems import replica_deficits
from ktui.adapters.cluster.problems.brokers import check_down_brokers
from ktui.adapters.cluster.topics import Topic, TopicChunk
from ktui.adapters.live import problem_detector
from ktui.adapters.live.problem_detector import ProblemDetector
from ktui.adapters.problems.model import Problem
from tests.tui.builders import NOW, large, quorum, without_broker_2


@pytest.fixture
def counted(monkeypatch: pytest.MonkeyPatch) -> list[int]:
    """Record the number of topics in each counting call."""
    calls = list[int]()
    original = replica_deficits._count_topic_deficits

    def count(topics: object) -> replica_deficits.DeficitCounts:
        some: list[Topic] = list(topics)  # type: ignore[call-overload]
        calls.append(len(some))
        return original(some)

    monkeypatch.setattr(replica_deficits, "_count_topic_deficits", count)
    return calls


@pytest.mark.slow
def test_under_replicated_partitions_are_recounted_only_where_topics_changed(counted: list[int]) -> None:
    seen = without_broker_2(large(1_000, 2))
    watch = ProblemDetector()
    watch.check(seen, now=NOW)
    before = Counter(counted)
    first = next(iter(seen.topics))
    watch.check(replace(seen, topics=seen.topics.updated([replace(first, is_internal=True)])), now=NOW)
    assert sum((Counter(counted) - before).values()) == 1


def test_down_broker_check_is_not_rerun_if_only_the_quorum_state_changes(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    judged: list[ClusterSnapshot] = []

    def rule(snapshot: ClusterSnapshot) -> Iterator[Problem]:
        judged.append(snapshot)
        yield from check_down_brokers(snapshot)

    monkeypatch.setattr(problem_detector, "CLUSTER_CHECKS", (rule,))
    seen = without_broker_2(large(10, 2))
    watch = ProblemDetector()
    for epoch in range(3):
        view = watch.check(replace(seen, quorum=quorum(epoch=epoch)), now=NOW)
        assert [problem.key for problem in view.counted_problems] == ["broker-missing:2"]
    assert len(judged) == 1
    watch.check(replace(seen, brokers=seen.brokers[:1]), now=NOW)
    assert len(judged) == 2


@pytest.mark.slow
def test_missing_replicas_are_counted_in_full_after_an_earlier_count_failed_midway(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """Neither is a count that another thread has only started."""
    topics = without_broker_2(large(1_000, 2)).topics
    original = replica_deficits.count_chunk_deficits
    left = iter(range(len(topics.chunks) - 1))

    def count(chunk: TopicChunk) -> replica_deficits.DeficitCounts:
        next(left)
        return original(chunk)

    monkeypatch.setattr(replica_deficits, "count_chunk_deficits", count)
    with pytest.raises(StopIteration):
        replica_deficits.count_deficits(topics)
    monkeypatch.undo()
    assert replica_deficits.count_deficits(topics) == sum(
        map(Counter, map(original, topics.chunks)), Counter()
    )
