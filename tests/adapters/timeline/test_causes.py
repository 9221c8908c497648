from __future__ import annotations

import pytest

from ktui.adapters.cluster.events import SourceName
from ktui.adapters.cluster.model import BrokerState, Mode
from tests.adapters.cluster.clusters import partition
from tests.adapters.timeline.scripted_cluster import (
    LOG,
    POLL,
    ZK,
    ScriptedCluster,
    counts,
    topic,
    up,
    without,
)

A = topic("a")
B = topic("b")
AWAY = {
    "leader-moved a-1 2 → 1 ← broker-left 2",
    "isr-shrank a-0 (1, 2, 3) → (1, 3) ← broker-left 2",
    "isr-shrank a-1 (1, 2, 3) → (1, 3) ← broker-left 2",
    "isr-shrank a-2 (1, 2, 3) → (1, 3) ← broker-left 2",
}


@pytest.mark.parametrize("source", [LOG, ZK, POLL])
def test_what_follows_a_brokers_death_has_it_as_its_cause(source: SourceName) -> None:
    scripted = ScriptedCluster(source, Mode.ZOOKEEPER if source is ZK else Mode.KRAFT)
    scripted.load(A)
    scripted.tell(scripted.brokers(1, 3))
    scripted.tell(scripted.topics(without(A, 2)))
    assert scripted.lines()[0] == "broker-left 2"
    assert set(scripted.lines()[1:]) == AWAY
    assert [entry.seq for entry in scripted.told] == [1, 2, 3, 4, 5]
    assert {entry.cause.seq for entry in scripted.told[1:] if entry.cause} == {1}


@pytest.mark.parametrize("source", [LOG, ZK, POLL])
def test_the_cause_is_told_first_also_when_it_is_seen_last(source: SourceName) -> None:
    scripted = ScriptedCluster(source, Mode.ZOOKEEPER if source is ZK else Mode.KRAFT)
    scripted.load(A)
    scripted.tell(scripted.topics(without(A, 2)))
    assert scripted.told == []
    scripted.wait(0.2)
    scripted.tell(scripted.brokers(1, 3))
    assert scripted.lines()[0] == "broker-left 2"
    assert set(scripted.lines()[1:]) == AWAY
    assert [story.head is not None for story in scripted.stories] == [True]


def test_a_cause_that_the_controller_writes_long_after_what_it_caused_is_still_told_first() -> None:
    """A million partitions: the log tells for seconds what a dead broker lost, and only then that it is fenced."""
    scripted = ScriptedCluster(LOG)
    topics = [topic(f"t{number:02}") for number in range(12)]
    scripted.load(*topics)
    for state in topics:
        scripted.tell(scripted.topics(without(state, 2)))
        scripted.wait(1.4)
    scripted.wait(4)
    assert scripted.told == []
    scripted.tell(scripted.brokers(1, up(2, state=BrokerState.FENCED), 3))
    assert scripted.lines()[0] == "broker-fenced 2"
    assert len(scripted.lines()) == 1 + 4 * len(topics)
    assert all(line.endswith("← broker-fenced 2") for line in scripted.lines()[1:])
    assert [story.head is not None for story in scripted.stories] == [True]


def test_a_storm_of_another_broker_keeps_no_lag_waiting() -> None:
    scripted = ScriptedCluster(LOG)
    scripted.load(A, B)
    scripted.tell(scripted.topics(topic("a", partition(0, isr=(1, 2)), partition(1, 2), partition(2, 3))))
    scripted.wait(1)
    scripted.tell(scripted.topics(without(B, 2)))
    scripted.wait(1)
    assert scripted.lines() == ["isr-shrank a-0 (1, 2, 3) → (1, 2)"]
    scripted.wait(1)
    assert len(scripted.lines()) == 5


def test_within_one_batch_of_the_log_the_changes_come_before_the_fence() -> None:
    scripted = ScriptedCluster(LOG)
    scripted.load(A)
    fenced = scripted.brokers(1, up(2, state=BrokerState.FENCED), 3)
    scripted.tell(scripted.topics(without(A, 2)), fenced)
    assert scripted.lines()[0] == "broker-fenced 2"
    assert all(line.endswith("← broker-fenced 2") for line in scripted.lines()[1:])


def test_what_has_no_cause_is_told_after_a_while_and_shown_at_once() -> None:
    scripted = ScriptedCluster(POLL)
    scripted.load(A)
    scripted.tell(scripted.topics(topic("a", partition(0, isr=(1, 3)), partition(1, 2), partition(2, 3))))
    assert scripted.told == []
    assert [counts(story) for story in scripted.stories] == [{"isr-shrank": 1}]
    scripted.wait(3)
    assert scripted.lines() == ["isr-shrank a-0 (1, 2, 3) → (1, 3)"]


def test_a_story_heals_when_the_broker_is_back_and_in_sync_everywhere() -> None:
    scripted = ScriptedCluster(POLL)
    scripted.load(A)
    scripted.tell(scripted.brokers(1, 3), scripted.topics(without(A, 2)))
    scripted.wait(40)
    scripted.tell(scripted.brokers(1, 2, 3))
    (story,) = scripted.stories
    assert story.is_open
    scripted.wait(1)
    back = topic("a", partition(0), partition(1, 1, epoch=1), partition(2, 3))
    scripted.tell(scripted.topics(back))
    (story,) = scripted.stories
    assert not story.is_open
    assert story.healed_at is not None
    assert story.healed_at - story.started_at == 41
    assert counts(story) == {
        "broker-left": 1, "leader-moved": 1, "isr-shrank": 3, "broker-joined": 1, "isr-expanded": 3,
    }  # fmt: skip
    assert {line.split(" ← ")[1] for line in scripted.lines() if "expanded" in line} == {"broker-joined 2"}


def test_replicas_that_come_back_before_their_broker_wait_for_it() -> None:
    scripted = ScriptedCluster(POLL)
    scripted.load(A)
    scripted.tell(scripted.brokers(1, 3), scripted.topics(without(A, 2)))
    event_count = len(scripted.told)
    scripted.wait(40)
    scripted.tell(scripted.topics(topic("a", partition(0), partition(1, 1, epoch=1), partition(2, 3))))
    assert len(scripted.told) == event_count
    scripted.tell(scripted.brokers(1, 2, 3))
    assert scripted.lines()[event_count] == "broker-joined 2"
    assert all(line.endswith("← broker-joined 2") for line in scripted.lines()[event_count + 1 :])


def test_leaders_given_back_minutes_later_belong_to_the_return() -> None:
    scripted = ScriptedCluster(POLL)
    scripted.load(A)
    scripted.tell(scripted.brokers(1, 3), scripted.topics(without(A, 2)))
    scripted.wait(40)
    back = topic("a", partition(0), partition(1, 1, epoch=1), partition(2, 3))
    scripted.tell(scripted.brokers(1, 2, 3), scripted.topics(back))
    scripted.wait(240)
    scripted.tell(scripted.topics(topic("a", partition(0), partition(1, 2, epoch=2), partition(2, 3))))
    assert scripted.lines()[-1] == "leader-moved a-1 1 → 2 ← broker-joined 2"
    assert len(scripted.stories) == 1


def test_a_lag_seen_before_the_broker_is_found_to_be_away_joins_its_story() -> None:
    scripted = ScriptedCluster(POLL)
    scripted.load(A, B)
    scripted.tell(scripted.topics(topic("a", partition(0, isr=(1, 3)), partition(1, 2), partition(2, 3))))
    scripted.wait(4)
    assert scripted.lines() == ["isr-shrank a-0 (1, 2, 3) → (1, 3)"]
    scripted.tell(scripted.brokers(1, 3), scripted.topics(without(B, 2)))
    (story,) = scripted.stories
    assert counts(story) == {"broker-left": 1, "isr-shrank": 4, "leader-moved": 1}


def test_what_another_broker_does_meanwhile_stays_apart() -> None:
    scripted = ScriptedCluster(POLL)
    scripted.load(A, B)
    lagging = topic("b", partition(0, isr=(1, 2)), partition(1, 2), partition(2, 3))
    scripted.tell(scripted.brokers(1, 3), scripted.topics(without(A, 2), lagging))
    scripted.wait(3)
    assert [counts(story) for story in scripted.stories] == [
        {"broker-left": 1, "leader-moved": 1, "isr-shrank": 3},
        {"isr-shrank": 1},
    ]
    assert scripted.lines()[-1] == "isr-shrank b-0 (1, 2, 3) → (1, 2)"


def test_a_controlled_shutdown_and_a_restart_are_one_story() -> None:
    scripted = ScriptedCluster(LOG)
    scripted.load(A, brokers=())
    scripted.tell(scripted.brokers(up(1, 10), up(2, 11), up(3, 12)))
    down, fenced = (up(2, 11, state) for state in (BrokerState.SHUTTING_DOWN, BrokerState.FENCED))
    event_count = len(scripted.told)
    scripted.tell(scripted.brokers(up(1, 10), down, up(3, 12)), scripted.topics(without(A, 2)))
    scripted.wait(1)
    scripted.tell(scripted.brokers(up(1, 10), fenced, up(3, 12)))
    scripted.wait(5)
    scripted.tell(scripted.brokers(up(1, 10), up(2, 44, BrokerState.FENCED), up(3, 12)))
    scripted.wait(1)
    scripted.tell(scripted.brokers(up(1, 10), up(2, 44), up(3, 12)))
    scripted.wait(0.5)
    scripted.tell(scripted.topics(topic("a", partition(0), partition(1, 1, epoch=1), partition(2, 3))))
    lines = scripted.lines()[event_count:]
    assert lines[0] == "broker-shutting-down 2"
    assert "broker-fenced 2 ← broker-shutting-down 2" in lines
    assert "broker-restarted 2" in [line.split(" ←")[0] for line in lines]
    assert lines[-1] == "isr-expanded a-2 (1, 3) → (1, 2, 3) ← broker-unfenced 2"
    story = scripted.stories[-1]
    assert counts(story)["isr-shrank"] == counts(story)["isr-expanded"] == 3
    assert story.healed_at is not None


def test_a_second_death_before_the_first_healed_is_a_story_of_its_own() -> None:
    scripted = ScriptedCluster(POLL)
    scripted.load(A)
    scripted.tell(scripted.brokers(1, 3), scripted.topics(without(A, 2)))
    scripted.wait(5)
    scripted.tell(scripted.brokers(1, 2, 3))
    scripted.wait(5)
    scripted.tell(scripted.brokers(1, 3))
    first, second = scripted.stories
    assert not first.is_open
    assert first.healed_at is None
    assert second.is_open


def test_a_zookeeper_controller_that_dies_moves_the_controller() -> None:
    from ktui.adapters.cluster.events import ControllerChanged
    from ktui.adapters.cluster.model import Controller

    scripted = ScriptedCluster(ZK, Mode.ZOOKEEPER)
    scripted.load(A)
    scripted.tell(ControllerChanged(scripted.stamp(), Controller(2, 5, "zookeeper")))
    scripted.tell(ControllerChanged(scripted.stamp(), Controller(1, 6, "zookeeper")))
    scripted.tell(scripted.brokers(1, 3), scripted.topics(without(A, 2)))
    assert scripted.lines()[:2] == ["broker-left 2", "controller-moved 2 → 1 ← broker-left 2"]
    assert len(scripted.stories) == 1


def test_the_controllers_move_belongs_to_its_broker_also_when_that_is_known_to_be_gone() -> None:
    from ktui.adapters.cluster.events import ControllerChanged
    from ktui.adapters.cluster.model import Controller

    scripted = ScriptedCluster(ZK, Mode.ZOOKEEPER)
    scripted.load(A)
    scripted.tell(ControllerChanged(scripted.stamp(), Controller(2, 5, "zookeeper")))
    scripted.tell(scripted.brokers(1, 3))
    scripted.wait(0.1)
    scripted.tell(ControllerChanged(scripted.stamp(), Controller(1, 6, "zookeeper")))
    assert scripted.lines() == ["broker-left 2", "controller-moved 2 → 1 ← broker-left 2"]
    assert len(scripted.stories) == 1


@pytest.mark.parametrize("is_broker_first", [True, False])
def test_leaders_that_were_lost_first_and_found_afterwards_belong_to_one_story(
    *, is_broker_first: bool
) -> None:
    scripted = ScriptedCluster(ZK, Mode.ZOOKEEPER)
    scripted.load(A, B)
    lost = [topic(name, partition(0), partition(1, -1, epoch=1), partition(2, 3)) for name in "ab"]
    found = [
        topic(name, partition(0), partition(1, 1 + 2 * i, epoch=2), partition(2, 3))
        for i, name in enumerate("ab")
    ]
    if is_broker_first:
        scripted.tell(scripted.brokers(1, 3))
    scripted.tell(scripted.topics(*lost))
    scripted.wait(0.3)
    scripted.tell(scripted.topics(*found))
    scripted.wait(0.3)
    if not is_broker_first:
        scripted.tell(scripted.brokers(1, 3))
    (story,) = scripted.stories
    assert counts(story) == {"broker-left": 1, "leader-lost": 2, "leader-moved": 2}
    assert scripted.lines()[0] == "broker-left 2"
    assert set(scripted.lines()[1:]) == {
        "leader-lost a-1 2 → None ← broker-left 2",
        "leader-lost b-1 2 → None ← broker-left 2",
        "leader-moved a-1 None → 1 ← broker-left 2",
        "leader-moved b-1 None → 3 ← broker-left 2",
    }


def test_leaders_of_others_that_are_found_meanwhile_are_no_part_of_it() -> None:
    scripted = ScriptedCluster(ZK, Mode.ZOOKEEPER)
    scripted.load(A, topic("b", partition(0), partition(1, -1, epoch=1)))
    scripted.tell(scripted.brokers(1, 3))
    scripted.tell(scripted.topics(topic("a", partition(0), partition(1, -1, epoch=1), partition(2, 3))))
    scripted.wait(0.3)
    scripted.tell(scripted.topics(topic("b", partition(0), partition(1, 3, epoch=2))))
    assert [counts(s) for s in scripted.stories if s.head is None] == [{"leader-moved": 1}]


def test_a_controlled_shutdown_keeps_its_leader_moves_in_a_rolling_restart() -> None:
    scripted = ScriptedCluster(POLL)
    scripted.load(A)
    scripted.tell(scripted.brokers(1, 3), scripted.topics(without(A, 2)))
    scripted.wait(40)
    rejoined = topic("a", partition(0), partition(1, 1, epoch=1), partition(2, 3))
    scripted.tell(scripted.brokers(1, 2, 3), scripted.topics(rejoined))
    scripted.wait(60)
    scripted.tell(scripted.topics(topic("a", partition(0), partition(1, 2, epoch=2), partition(2, 3))))
    scripted.wait(3)
    scripted.tell(scripted.brokers(2, 3))
    moves = {group.head.broker: counts(group).get("leader-moved") for group in scripted.stories}
    assert moves == {1: 1, 2: 1}
