"""How reassignments end, from each source and in each order of the polls."""

from dataclasses import replace
from itertools import product

import pytest

from ktui.adapters.cluster.events import MovingChanged, SourceName, TopicState
from ktui.adapters.cluster.model import Mode
from ktui.adapters.cluster.partitions import Partition
from ktui.adapters.events.kinds import REASSIGNMENT_KINDS
from ktui.tui.text.events import summarize_event_group
from tests.adapters.cluster.clusters import partition
from tests.adapters.events.scripted_cluster import LOG, POLL, ZK, ScriptedCluster, topic

Ids = tuple[int, ...]
CASES = pytest.mark.parametrize(
    ("during", "adding", "final", "ending"),
    [
        ((1, 3, 2), (3,), (1, 3), "finished"),
        ((1, 3, 2), (3,), (1, 2), "canceled"),
        ((1, 2, 3), (3,), (1, 2, 3), "finished"),
        ((3, 1, 2), (3,), (3, 1, 2), "finished"),
        ((1, 2, 3), (3,), (1, 2), "canceled"),
        ((1, 2), (), (1,), "finished"),
        ((1, 2), (), (1, 2), "canceled"),
        ((1, 3, 2), (3,), (1, 4), "finished"),  # It was given another target.
    ],
)


def row(replicas: Ids, adding: Ids = (), index: int = 0) -> Partition:
    isr = tuple(each for each in replicas if each not in adding)
    return replace(partition(index), leader=1, replicas=replicas, isr=isr)


def state(*rows: Partition, moving: tuple[int, ...] = ()) -> TopicState:
    """Return a topic whose moving partitions are adding the replicas outside their ISR."""
    adding = tuple((index, tuple(set(rows[index].replicas) - set(rows[index].isr))) for index in moving)
    return replace(topic("a", *rows, moving=moving), adding=adding)


def started(source: SourceName, first: TopicState) -> ScriptedCluster:
    cluster = ScriptedCluster(source, Mode.ZOOKEEPER if source is ZK else Mode.KRAFT)
    cluster.load(first, brokers=(1, 2, 3, 4))
    return cluster


def steps(cluster: ScriptedCluster) -> list[str]:
    return [
        one.kind.removeprefix("reassignment-") for one in cluster.entries if one.kind in REASSIGNMENT_KINDS
    ]


@CASES
@pytest.mark.parametrize("source", [LOG, ZK])
def test_reassignment_ends_as_finished_or_canceled(
    source: SourceName, during: Ids, adding: Ids, final: Ids, ending: str
) -> None:
    cluster = started(source, state(row((1, 2))))
    cluster.apply(cluster.topics(state(row(during, adding), moving=(0,))))
    cluster.apply(cluster.topics(state(row(final))))
    assert steps(cluster) == ["started", ending]


@CASES
def test_polled_reassignment_ends_once_whichever_request_is_first(
    during: Ids, adding: Ids, final: Ids, ending: str
) -> None:
    for orders in product((1, -1), repeat=2):
        cluster = started(POLL, topic("a", row((1, 2))))
        unlisted = MovingChanged(cluster.stamp(), {})
        listed = MovingChanged(cluster.stamp(), {"a": (0,)}, {"a": ((0, adding),)})
        start = [cluster.topics(topic("a", row(during, adding))), listed][:: orders[0]]
        end = [cluster.topics(topic("a", row(final))), unlisted][:: orders[1]]
        for event in (unlisted, *start, *end, unlisted, unlisted, unlisted):
            cluster.apply(event)
        assert steps(cluster) == ["started", ending], orders
        assert not any(group.is_open for group in cluster.event_groups)


def test_list_from_just_before_the_start_does_not_finish_a_reassignment() -> None:
    cluster = started(POLL, topic("a", row((1, 2))))
    unlisted = MovingChanged(cluster.stamp(), {})
    listed = MovingChanged(cluster.stamp(), {"a": (0,)}, {"a": ((0, (3,)),)})
    for event in (unlisted, cluster.topics(topic("a", row((1, 3, 2), (3,)))), unlisted, listed):
        cluster.apply(event)
    assert steps(cluster) == ["started"]


def test_end_waits_for_replicas_that_are_late() -> None:
    cluster = started(POLL, topic("a", row((1, 3, 2), (3,))))
    cluster.apply(MovingChanged(cluster.stamp(), {"a": (0,)}, {"a": ((0, (3,)),)}))
    for _ in range(10):
        cluster.apply(MovingChanged(cluster.stamp(), {}))
    cluster.apply(cluster.topics(topic("a", row((1, 2)))))
    assert steps(cluster) == ["started", "canceled"]


def test_each_end_is_counted_in_the_group_of_its_start() -> None:
    old, wide, new = (1, 2), (1, 3, 2), (1, 3)

    def layout(*replicas: Ids) -> TopicState:
        rows = [row(each, (3,) if each == wide else (), index) for index, each in enumerate(replicas)]
        return state(*rows, moving=tuple(index for index, each in enumerate(replicas) if each == wide))

    cluster = started(LOG, layout(old, old, old, old))
    for replicas in ((wide, old, old, old), (wide, wide, wide, old), (old, new, old, wide)):
        cluster.wait(10)
        cluster.apply(cluster.topics(layout(*replicas)))
    assert [summarize_event_group(group) for group in cluster.event_groups] == [
        "a-0 reassignment canceled: ended after 20s",
        "1 partition reassigned from broker 2: 1 ISR shrink, 1 ISR expansion, 1 reassignment canceled, ended after 10s",
        "a-3 being reassigned: ongoing",
    ]


@pytest.mark.parametrize("source", [LOG, ZK])
def test_original_replica_that_rejoins_the_isr_belongs_to_its_brokers_outage(source: SourceName) -> None:
    def draining(*isr: int) -> TopicState:
        moving = topic("a", replace(row((1, 3, 2)), isr=isr), moving=(0,))
        return replace(moving, adding=((0, (3,)),))

    cluster = started(source, state(row((1, 2))))
    cluster.apply(cluster.topics(draining(1, 2)))
    cluster.wait(30)
    cluster.apply(cluster.brokers(1, 3, 4), cluster.topics(draining(1)))
    cluster.wait(30)
    cluster.apply(cluster.brokers(1, 2, 3, 4), cluster.topics(draining(1, 2)))
    cluster.wait(30)
    cluster.apply(cluster.topics(draining(1, 2, 3)))
    cluster.wait(30)
    assert [line for line in cluster.lines() if line.startswith("isr-expanded")] == [
        "isr-expanded a-0 (1,) → (1, 2) ← broker-joined 2",
        "isr-expanded a-0 (1, 2) → (1, 2, 3) ← reassignment-started None",
    ]


def test_polled_changes_that_precede_a_draining_brokers_departure_belong_to_its_outage() -> None:
    def draining(leader: int, *isr: int) -> TopicState:
        moving = topic(
            "a", replace(row((1, 3, 2)), leader=leader, isr=isr, leader_epoch=3 - leader), moving=(0,)
        )
        return replace(moving, adding=((0, (3,)),))

    cluster = started(SourceName.POLL, state(replace(row((1, 2)), leader=2)))
    cluster.apply(cluster.topics(draining(2, 1, 2)))
    cluster.wait(30)
    cluster.apply(cluster.topics(draining(1, 1)))
    cluster.wait(1)
    cluster.apply(cluster.brokers(1, 3, 4))
    cluster.wait(30)
    changes = [line for line in cluster.lines() if line.startswith(("isr-shrank", "leader-moved"))]
    assert [line.partition("← ")[2] for line in changes] == ["broker-left 2"] * 2
