from dataclasses import replace

import pytest

from ktui.adapters.cluster.events import (
    AclsChanged,
    ControllerChanged,
    FeaturesChanged,
    MovingChanged,
    SourceName,
    TopicState,
)
from ktui.adapters.cluster.model import BrokerState, Controller, Mode
from ktui.adapters.cluster.partitions import partitions
from tests.adapters.cluster.clusters import partition
from tests.adapters.events.sample_events import one
from tests.adapters.events.scripted_cluster import LOG, POLL, ZK, ScriptedCluster, counts, topic, up
from tests.support.clusters.tables import build_table

A = topic("a")


@pytest.mark.parametrize(
    ("source", "before", "after", "is_unclean"),
    [
        (POLL, one(-1, (2,), 4, -1), one(1, (1,), 5, -1), True),
        (POLL, one(2, (2,), 4, -1), one(1, (1,), 5, -1), False),
        (POLL, one(-1, (2,), 4, -1), one(1, (1,), 7, -1), False),
        (POLL, one(-1, (2,), 4, -1), one(2, (2,), 5, -1), False),
        (POLL, one(-1, (), 4, -1), one(2, (2,), 5, -1), False),
        (ZK, one(2, (2,), 4, 8), one(1, (1,), 5, 9), True),
        (ZK, one(2, (2,), 4, 8), one(1, (1,), 5, 10), False),
        (LOG, one(-1, (2,), 4, 8), one(1, (1,), 5, 9), False),
    ],
)
def test_election_counts_as_unclean_only_if_the_new_leader_was_provably_outside_the_isr(
    source: SourceName, before: TopicState, after: TopicState, is_unclean: bool
) -> None:
    scripted = ScriptedCluster(source, Mode.ZOOKEEPER if source is ZK else Mode.KRAFT)
    scripted.load(before)
    scripted.apply(scripted.topics(after))
    scripted.wait(3)
    assert any(line.startswith("unclean-election a-0") for line in scripted.lines()) is is_unclean


def test_timeline_reports_an_unclean_election_if_the_metadata_log_marks_it_as_unclean() -> None:
    scripted = ScriptedCluster(LOG)
    scripted.load(one(2, (2,), 4, 8))
    scripted.apply(scripted.topics(one(1, (1,), 5, 9), unclean=[("a", 0)]))
    scripted.wait(3)
    assert "unclean-election a-0 2 → 1" in scripted.lines()


def test_timeline_reports_created_deleted_and_recreated_topics_and_added_partitions() -> None:
    scripted = ScriptedCluster()
    scripted.load(A, topic("b"), topic("c"))
    grown = topic("c", *(partition(index) for index in range(5)))
    scripted.apply(
        scripted.topics(topic("a", topic_id=b"other-other-othe"), topic("new"), grown, removed=["b"])
    )
    assert sorted(scripted.lines()) == [
        "partitions-added c 3 → 5",
        "topic-created new",
        "topic-deleted b",
        "topic-recreated a YQAAAAAAAAAAAAAAAAAAAA → b3RoZXItb3RoZXItb3RoZQ",
    ]


def test_partition_changes_of_a_topic_being_deleted_are_not_timeline_events() -> None:
    scripted = ScriptedCluster(ZK, Mode.ZOOKEEPER)
    scripted.load(A)
    marked = replace(A, is_deleting=True)
    scripted.apply(scripted.topics(marked))
    scripted.apply(scripted.topics(replace(marked, table=one(-1, (2,), 9, 9).table)))
    scripted.apply(scripted.topics(removed=["a"]))
    scripted.wait(3)
    assert scripted.lines() == ["topic-deleted a"]


def moved(state: TopicState, replicas: tuple[int, ...], isr: tuple[int, ...], moving: bool) -> TopicState:
    rows = [
        replace(row, replicas=replicas, isr=isr) if row.index == 0 else row for row in partitions(state.table)
    ]
    return replace(state, table=build_table(rows), moving=(0,) if moving else ())


@pytest.mark.parametrize("source", [LOG, ZK])
def test_isr_changes_during_a_reassignment_are_attributed_to_the_reassignment(source: SourceName) -> None:
    scripted = ScriptedCluster(source, Mode.ZOOKEEPER if source is ZK else Mode.KRAFT)
    scripted.load(replace(A, moving=()), brokers=(1, 2, 3, 4))
    scripted.apply(scripted.topics(moved(A, (4, 1, 2, 3), (1, 2, 3), True)))
    scripted.wait(20)
    scripted.apply(scripted.topics(moved(A, (4, 1, 2, 3), (4, 1, 2, 3), True)))
    scripted.wait(1)
    scripted.apply(scripted.topics(moved(A, (4, 2, 3), (4, 2, 3), False)))
    assert scripted.lines() == [
        "reassignment-started a-0 (1, 2, 3) → (4, 1, 2, 3)",
        "isr-expanded a-0 (1, 2, 3) → (4, 1, 2, 3) ← reassignment-started None",
        "reassignment-finished a-0 (4, 1, 2, 3) → (4, 2, 3) ← reassignment-started None",
        "isr-shrank a-0 (4, 1, 2, 3) → (4, 2, 3) ← reassignment-started None",
    ]
    (event_group,) = scripted.event_groups
    assert not event_group.is_open
    assert event_group.healed_at is not None


def test_reassignment_seen_in_both_metadata_and_the_reassignment_list_is_reported_once() -> None:
    scripted = ScriptedCluster(POLL)
    unknown = replace(A, moving=None)
    scripted.load(unknown, brokers=(1, 2, 3, 4))
    scripted.apply(MovingChanged(scripted.stamp(), {}))
    scripted.apply(scripted.topics(replace(moved(unknown, (4, 1, 2, 3), (1, 2, 3), True), moving=None)))
    scripted.apply(MovingChanged(scripted.stamp(), {"a": (0,)}))
    scripted.wait(5)
    scripted.apply(scripted.topics(replace(moved(unknown, (4, 2, 3), (2, 3, 4), True), moving=None)))
    scripted.apply(MovingChanged(scripted.stamp(), {}))
    scripted.wait(5)
    moves = [line for line in scripted.lines() if line.startswith("reassignment")]
    assert moves == [
        "reassignment-started a-0 (1, 2, 3) → (4, 1, 2, 3)",
        "reassignment-finished a-0 (4, 1, 2, 3) → (4, 2, 3) ← reassignment-started None",
    ]


def test_reassignment_that_starts_and_ends_between_two_polls_is_reported_as_finished() -> None:
    scripted = ScriptedCluster(POLL)
    scripted.load(replace(A, moving=None))
    scripted.apply(MovingChanged(scripted.stamp(), {}))
    scripted.apply(scripted.topics(replace(moved(A, (3, 2, 1), (1, 2, 3), False), moving=None)))
    scripted.apply(MovingChanged(scripted.stamp(), {}))
    assert scripted.lines() == ["reassignment-finished a-0 (1, 2, 3) → (3, 2, 1)"]


def test_timeline_reports_controller_changes_and_the_loss_and_recovery_of_the_quorum() -> None:
    scripted = ScriptedCluster(LOG)
    scripted.load(A)

    def leader(controller: int, epoch: int) -> None:
        scripted.apply(ControllerChanged(scripted.stamp(), Controller(controller, epoch, "quorum")))

    leader(101, 6)
    leader(102, 7)
    leader(101, 6)
    leader(102, 8)
    scripted.apply(ControllerChanged(scripted.stamp(), None, "no quorum leader", is_absent=True))
    scripted.apply(ControllerChanged(scripted.stamp(), None, "no quorum leader", is_absent=True))
    scripted.wait(4)
    leader(103, 9)
    assert scripted.lines() == [
        "controller-moved 101 → 102",
        "controller-moved 102 → 102",
        "quorum-lost 102 → None",
        "controller-moved 102 → 103 ← quorum-lost None",
        "quorum-regained None → 103",
    ]
    assert [entry.detail for entry in scripted.entries] == [
        "epoch 6 → 7", "epoch 7 → 8", None, "epoch 8 → 9", "epoch 9",
    ]  # fmt: skip


def test_acl_and_feature_changes_are_timeline_events() -> None:
    scripted = ScriptedCluster(LOG)
    scripted.load(A)
    scripted.apply(AclsChanged(scripted.stamp(), added=["User:a ALLOW READ on TOPIC LITERAL orders from *"]))
    scripted.apply(FeaturesChanged(scripted.stamp(), {"kraft.version": 1}))
    assert [(str(e.kind), e.before, e.after, e.detail) for e in scripted.entries] == [
        ("acl-changed", None, "User:a ALLOW READ on TOPIC LITERAL orders from *", None),
        ("feature-changed", None, 1, "kraft.version"),
    ]


def test_timeline_reports_a_new_broker_as_joined_when_it_registers() -> None:
    scripted = ScriptedCluster(LOG)
    scripted.load(A, brokers=(1,))
    scripted.apply(scripted.brokers(1, up(2, 9, BrokerState.FENCED)))
    scripted.apply(scripted.brokers(1, up(2, 9)))
    assert [line.split(" ←")[0] for line in scripted.lines()] == ["broker-joined 2", "broker-unfenced 2"]
    assert [counts(event_group) for event_group in scripted.event_groups] == [
        {"broker-joined": 1, "broker-unfenced": 1}
    ]
    assert not scripted.event_groups[0].is_open
