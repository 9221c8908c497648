"""How unresolved event groups end, and the effect of clock steps and replaced clusters."""

from dataclasses import replace

import pytest

from ktui.adapters.cluster.events import ClusterIdentified, ConfigsChanged, ControllerChanged
from ktui.adapters.cluster.model import Controller, Mode
from ktui.adapters.events.milestones import with_milestones
from tests.adapters.cluster.clusters import partition
from tests.adapters.events.scripted_cluster import LOG, ScriptedCluster, topic, without

A = replace(topic("a"), moving=())
B = replace(topic("b"), moving=())


@pytest.mark.parametrize("is_recreated", [False, True])
def test_reassignment_event_group_ends_when_all_of_its_topics_are_deleted(is_recreated: bool) -> None:
    scripted = ScriptedCluster(LOG)
    scripted.load(A, B)
    scripted.apply(scripted.topics(replace(A, moving=(0,)), replace(B, moving=(1,))))
    assert [event_group.is_open for event_group in scripted.event_groups] == [True]
    again = [topic("a", topic_id=b"another-topic-id")] if is_recreated else []
    scripted.apply(scripted.topics(*again, removed=[] if is_recreated else ["a"]))
    assert scripted.event_groups[0].is_open, "the other one goes on"
    scripted.apply(scripted.topics(removed=["b"]))
    assert not any(event_group.is_open for event_group in scripted.event_groups)


def test_topic_creations_minutes_apart_stay_separate_event_groups_after_the_clock_is_set_back() -> None:
    scripted = ScriptedCluster(LOG)
    scripted.load(A)
    scripted.apply(scripted.topics(topic("first")))
    scripted.now -= 3600
    for number in range(4):
        scripted.apply(scripted.topics(topic(f"t{number}")))
        scripted.now += 600
    assert len(scripted.event_groups) == 5


def test_config_changes_before_and_after_the_clock_is_set_back_are_separate_event_groups() -> None:
    scripted = ScriptedCluster(LOG)
    scripted.load(A)
    for _ in range(2):
        scripted.apply(ConfigsChanged(scripted.stamp(), "topic", "a", {"retention.ms": str(scripted.now)}))
        scripted.now -= 3600
    assert len(scripted.event_groups) == 2


def test_controller_move_is_attributed_to_a_broker_failure_despite_an_old_isr_shrink() -> None:
    scripted = ScriptedCluster()
    scripted.load(topic("a", partition(0)), brokers=(1, 2, 3))
    scripted.apply(ControllerChanged(scripted.stamp(), Controller(3, 5, "quorum")))
    scripted.apply(scripted.topics(without(topic("a", partition(0)), 3)))
    scripted.wait(3600)
    scripted.apply(ControllerChanged(scripted.stamp(), Controller(1, 6, "quorum")))
    scripted.wait(1)
    scripted.apply(scripted.brokers(1, 2))
    assert scripted.lines()[-2:] == ["broker-left 3", "controller-moved 3 → 1 ← broker-left 3"]


def test_recreated_quorum_is_reported_as_recovered_although_its_epochs_restart_at_1() -> None:
    scripted = ScriptedCluster()
    scripted.load(A)
    scripted.apply(ControllerChanged(scripted.stamp(), Controller(101, 9, "quorum")))
    scripted.apply(ControllerChanged(scripted.stamp(), None, "no quorum leader", is_absent=True))
    scripted.apply(ControllerChanged(scripted.stamp(), None, "no broker or controller is responding"))
    scripted.wait(5)
    scripted.apply(ControllerChanged(scripted.stamp(), Controller(102, 1, "quorum")))
    scripted.apply(ControllerChanged(scripted.stamp(), Controller(103, 2, "quorum")))
    assert [str(entry.kind) for entry in scripted.entries] == [
        "quorum-lost", "controller-moved", "quorum-regained", "controller-moved",
    ]  # fmt: skip
    assert [entry.detail for entry in scripted.entries[1:]] == ["epoch 1", "epoch 1", "epoch 1 → 2"]
    assert not any(event_group.is_open for event_group in scripted.event_groups)


def test_cluster_id_change_adds_a_timeline_gap_and_drops_the_old_brokers() -> None:
    scripted = ScriptedCluster()
    scripted.load(topic("a", partition(0, replicas=(1, 2, 3))))
    scripted.apply(ControllerChanged(scripted.stamp(), Controller(3, 9, "quorum")))
    recreated = topic("a", partition(0, replicas=(1,), isr=(1,)), topic_id=b"another-topic-id")
    scripted.apply(
        ClusterIdentified(scripted.stamp(), "another id", Mode.KRAFT),
        scripted.brokers(1),
        ControllerChanged(scripted.stamp(), Controller(1, 1, "quorum")),
        scripted.topics(recreated, is_complete=True),
    )
    snapshot = scripted.reducer.snapshot
    assert [broker.id for broker in snapshot.brokers] == [1]
    assert snapshot.controller is not None
    assert (snapshot.controller.id, snapshot.controller.epoch) == (1, 1)
    assert "gap" in scripted.lines()
    scripted.wait(10)
    assert not any(event_group.is_open for event_group in scripted.event_groups)


def test_cluster_id_change_does_not_clear_a_controller_that_was_just_reported() -> None:
    scripted = ScriptedCluster(mode=Mode.ZOOKEEPER)
    scripted.load(A)
    scripted.apply(ControllerChanged(scripted.stamp(), Controller(2, None, "metadata")))
    scripted.apply(ClusterIdentified(scripted.stamp(), "another id", None), scripted.brokers(1, 2, 3))
    assert scripted.reducer.snapshot.controller.id == 2


def test_outage_ends_when_the_broker_rejoins_even_if_another_outage_keeps_partitions_offline() -> None:
    scripted = ScriptedCluster()
    pair = topic("a", partition(0, 1, replicas=(1, 2), isr=(1, 2)))
    scripted.load(pair)
    scripted.apply(scripted.brokers(2, 3), scripted.topics(without(pair, 1)))
    scripted.wait(60)
    scripted.apply(scripted.brokers(3), scripted.topics(without(without(pair, 1), 2)))
    scripted.wait(60)
    scripted.apply(scripted.brokers(1, 3))
    assert {group.broker: group.is_open for group in scripted.event_groups} == {1: False, 2: True}


def test_broker_outage_has_the_same_start_time_in_the_timeline_and_the_broker_list() -> None:
    scripted = ScriptedCluster()
    scripted.load(A)
    scripted.apply(scripted.topics(without(A, 2)))
    scripted.wait(2)
    scripted.apply(scripted.brokers(1, 3))
    (group,) = scripted.event_groups
    assert group.started_at == scripted.reducer.snapshot.broker(2).since


def test_broker_rejoin_is_listed_as_the_newest_event_even_if_the_clock_was_set_back() -> None:
    scripted = ScriptedCluster()
    scripted.load(A)
    scripted.apply(scripted.brokers(1, 3), scripted.topics(without(A, 2)))
    scripted.wait(60)
    scripted.apply(scripted.topics(topic("new")))
    scripted.now -= 3600
    scripted.apply(scripted.brokers(1, 2, 3))
    *groups, last = with_milestones(scripted.reducer.timeline.view)
    assert (tuple(groups), last.head) == (scripted.event_groups, scripted.event_groups[0].back)


def test_election_that_precedes_the_fencing_of_the_old_controller_is_listed_before_it() -> None:
    scripted = ScriptedCluster()
    scripted.load(A)
    for node, epoch in ((2, 1), (3, 2)):
        scripted.wait(60)
        scripted.apply(ControllerChanged(scripted.stamp(), Controller(node, epoch, "quorum")))
    scripted.wait(9)
    scripted.apply(scripted.brokers(1, 3), scripted.topics(without(A, 2)))
    *_, election, outage = with_milestones(scripted.reducer.timeline.view)
    assert outage.started_at - election.started_at == 9
