import pytest

from ktui.adapters.cluster.events import SourceName
from ktui.adapters.cluster.model import BrokerState, Mode
from tests.adapters.cluster.clusters import partition
from tests.adapters.events.scripted_cluster import (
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
def test_timeline_attributes_leader_and_isr_changes_to_the_preceding_broker_failure(
    source: SourceName,
) -> None:
    scripted = ScriptedCluster(source, Mode.ZOOKEEPER if source is ZK else Mode.KRAFT)
    scripted.load(A)
    scripted.apply(scripted.brokers(1, 3))
    scripted.apply(scripted.topics(without(A, 2)))
    assert scripted.lines()[0] == "broker-left 2"
    assert set(scripted.lines()[1:]) == AWAY
    assert [entry.seq for entry in scripted.entries] == [1, 2, 3, 4, 5]
    assert {entry.cause.seq for entry in scripted.entries[1:] if entry.cause} == {1}


@pytest.mark.parametrize("source", [LOG, ZK, POLL])
def test_broker_failure_is_reported_before_its_isr_changes_even_if_observed_after_them(
    source: SourceName,
) -> None:
    scripted = ScriptedCluster(source, Mode.ZOOKEEPER if source is ZK else Mode.KRAFT)
    scripted.load(A)
    scripted.apply(scripted.topics(without(A, 2)))
    assert scripted.entries == []
    scripted.wait(0.2)
    scripted.apply(scripted.brokers(1, 3))
    assert scripted.lines()[0] == "broker-left 2"
    assert set(scripted.lines()[1:]) == AWAY
    assert [event_group.head is not None for event_group in scripted.event_groups] == [True]


def test_broker_fencing_logged_long_after_its_effects_is_still_reported_first() -> None:
    """With a million partitions, the log reports a dead broker's changes seconds before its fence."""
    scripted = ScriptedCluster(LOG)
    topics = [topic(f"t{number:02}") for number in range(12)]
    scripted.load(*topics)
    for state in topics:
        scripted.apply(scripted.topics(without(state, 2)))
        scripted.wait(1.4)
    scripted.wait(4)
    assert scripted.entries == []
    scripted.apply(scripted.brokers(1, up(2, state=BrokerState.FENCED), 3))
    assert scripted.lines()[0] == "broker-fenced 2"
    assert len(scripted.lines()) == 1 + 4 * len(topics)
    assert all(line.endswith("← broker-fenced 2") for line in scripted.lines()[1:])
    assert [event_group.head is not None for event_group in scripted.event_groups] == [True]


@pytest.mark.slow
@pytest.mark.parametrize(("pause_s", "is_cause_first"), [(8, True), (11, False)])
def test_full_batch_of_changes_waits_for_the_fencing_but_not_forever(pause_s, is_cause_first) -> None:
    scripted = ScriptedCluster(LOG)
    topics = [topic(f"t{number}", *map(partition, range(1_000))) for number in range(12)]
    scripted.load(*topics)
    for state in topics:
        scripted.apply(scripted.topics(without(state, 2)))
    scripted.wait(pause_s)
    scripted.apply(scripted.brokers(1, up(2, state=BrokerState.FENCED), 3))
    assert scripted.lines().index("broker-fenced 2") == (0 if is_cause_first else 12_000)


@pytest.mark.slow
def test_small_change_after_a_large_burst_has_the_short_wait() -> None:
    scripted = ScriptedCluster(LOG)
    large = topic("large", *map(partition, range(5_000)))
    scripted.load(A, large)
    scripted.apply(scripted.topics(without(large, 2)))
    scripted.wait(6)
    scripted.apply(scripted.topics(without(A, 2)))
    scripted.wait(2)
    assert len(scripted.entries) == 5_004


def test_isr_shrink_event_for_one_broker_is_not_delayed_by_later_shrinks_for_a_second_broker() -> None:
    scripted = ScriptedCluster(LOG)
    scripted.load(A, B)
    scripted.apply(scripted.topics(topic("a", partition(0, isr=(1, 2)), partition(1, 2), partition(2, 3))))
    scripted.wait(1)
    scripted.apply(scripted.topics(without(B, 2)))
    scripted.wait(1)
    assert scripted.lines() == ["isr-shrank a-0 (1, 2, 3) → (1, 2)"]
    scripted.wait(1)
    assert len(scripted.lines()) == 5


def test_broker_fencing_is_reported_before_its_effects_in_the_same_batch() -> None:
    scripted = ScriptedCluster(LOG)
    scripted.load(A)
    fenced = scripted.brokers(1, up(2, state=BrokerState.FENCED), 3)
    scripted.apply(scripted.topics(without(A, 2)), fenced)
    assert scripted.lines()[0] == "broker-fenced 2"
    assert all(line.endswith("← broker-fenced 2") for line in scripted.lines()[1:])


def test_unexplained_isr_shrink_appears_in_the_timeline_at_once_and_in_the_event_stream_later() -> None:
    scripted = ScriptedCluster(POLL)
    scripted.load(A)
    scripted.apply(scripted.topics(topic("a", partition(0, isr=(1, 3)), partition(1, 2), partition(2, 3))))
    assert scripted.entries == []
    assert [counts(event_group) for event_group in scripted.event_groups] == [{"isr-shrank": 1}]
    scripted.wait(3)
    assert scripted.lines() == ["isr-shrank a-0 (1, 2, 3) → (1, 3)"]


def test_broker_outage_resolves_when_the_broker_is_back_and_fully_in_sync() -> None:
    scripted = ScriptedCluster(POLL)
    scripted.load(A)
    scripted.apply(scripted.brokers(1, 3), scripted.topics(without(A, 2)))
    scripted.wait(40)
    scripted.apply(scripted.brokers(1, 2, 3))
    (event_group,) = scripted.event_groups
    assert event_group.is_open
    scripted.wait(1)
    back = topic("a", partition(0), partition(1, 1, epoch=1), partition(2, 3))
    scripted.apply(scripted.topics(back))
    (event_group,) = scripted.event_groups
    assert not event_group.is_open
    assert event_group.healed_at is not None
    assert event_group.healed_at - event_group.started_at == 41
    assert counts(event_group) == {
        "broker-left": 1, "leader-moved": 1, "isr-shrank": 3, "broker-joined": 1, "isr-expanded": 3,
    }  # fmt: skip
    assert {line.split(" ← ")[1] for line in scripted.lines() if "expanded" in line} == {"broker-joined 2"}


def test_isr_expansion_events_are_delayed_until_the_broker_rejoin_is_reported_as_their_cause() -> None:
    scripted = ScriptedCluster(POLL)
    scripted.load(A)
    scripted.apply(scripted.brokers(1, 3), scripted.topics(without(A, 2)))
    event_count = len(scripted.entries)
    scripted.wait(40)
    scripted.apply(scripted.topics(topic("a", partition(0), partition(1, 1, epoch=1), partition(2, 3))))
    assert len(scripted.entries) == event_count
    scripted.apply(scripted.brokers(1, 2, 3))
    assert scripted.lines()[event_count] == "broker-joined 2"
    assert all(line.endswith("← broker-joined 2") for line in scripted.lines()[event_count + 1 :])


def test_preferred_leader_election_minutes_after_a_broker_rejoins_is_attributed_to_the_rejoin() -> None:
    scripted = ScriptedCluster(POLL)
    scripted.load(A)
    scripted.apply(scripted.brokers(1, 3), scripted.topics(without(A, 2)))
    scripted.wait(40)
    back = topic("a", partition(0), partition(1, 1, epoch=1), partition(2, 3))
    scripted.apply(scripted.brokers(1, 2, 3), scripted.topics(back))
    scripted.wait(240)
    scripted.apply(scripted.topics(topic("a", partition(0), partition(1, 2, epoch=2), partition(2, 3))))
    assert scripted.lines()[-1] == "leader-moved a-1 1 → 2 ← broker-joined 2"
    assert len(scripted.event_groups) == 1


def test_isr_shrink_seen_seconds_before_a_broker_leaves_is_grouped_with_the_outage() -> None:
    scripted = ScriptedCluster(POLL)
    scripted.load(A, B)
    scripted.apply(scripted.topics(topic("a", partition(0, isr=(1, 3)), partition(1, 2), partition(2, 3))))
    scripted.wait(4)
    assert scripted.lines() == ["isr-shrank a-0 (1, 2, 3) → (1, 3)"]
    scripted.apply(scripted.brokers(1, 3), scripted.topics(without(B, 2)))
    (event_group,) = scripted.event_groups
    assert counts(event_group) == {"broker-left": 1, "isr-shrank": 4, "leader-moved": 1}


def test_isr_shrink_unrelated_to_a_broker_outage_forms_its_own_event_group() -> None:
    scripted = ScriptedCluster(POLL)
    scripted.load(A, B)
    lagging = topic("b", partition(0, isr=(1, 2)), partition(1, 2), partition(2, 3))
    scripted.apply(scripted.brokers(1, 3), scripted.topics(without(A, 2), lagging))
    scripted.wait(3)
    assert [counts(event_group) for event_group in scripted.event_groups] == [
        {"broker-left": 1, "leader-moved": 1, "isr-shrank": 3},
        {"isr-shrank": 1},
    ]
    assert scripted.lines()[-1] == "isr-shrank b-0 (1, 2, 3) → (1, 2)"


def test_controlled_shutdown_and_restart_are_one_timeline_event_group() -> None:
    scripted = ScriptedCluster(LOG)
    scripted.load(A, brokers=())
    scripted.apply(scripted.brokers(up(1, 10), up(2, 11), up(3, 12)))
    down, fenced = (up(2, 11, state) for state in (BrokerState.SHUTTING_DOWN, BrokerState.FENCED))
    event_count = len(scripted.entries)
    scripted.apply(scripted.brokers(up(1, 10), down, up(3, 12)), scripted.topics(without(A, 2)))
    scripted.wait(1)
    scripted.apply(scripted.brokers(up(1, 10), fenced, up(3, 12)))
    scripted.wait(5)
    scripted.apply(scripted.brokers(up(1, 10), up(2, 44, BrokerState.FENCED), up(3, 12)))
    scripted.wait(1)
    scripted.apply(scripted.brokers(up(1, 10), up(2, 44), up(3, 12)))
    scripted.wait(0.5)
    scripted.apply(scripted.topics(topic("a", partition(0), partition(1, 1, epoch=1), partition(2, 3))))
    lines = scripted.lines()[event_count:]
    assert lines[0] == "broker-shutting-down 2"
    assert "broker-fenced 2 ← broker-shutting-down 2" in lines
    assert "broker-restarted 2" in [line.split(" ←")[0] for line in lines]
    assert lines[-1] == "isr-expanded a-2 (1, 3) → (1, 2, 3) ← broker-unfenced 2"
    event_group = scripted.event_groups[-1]
    assert counts(event_group)["isr-shrank"] == counts(event_group)["isr-expanded"] == 3
    assert event_group.healed_at is not None


def test_broker_that_fails_again_before_it_is_back_in_sync_starts_a_new_timeline_event_group() -> None:
    scripted = ScriptedCluster(POLL)
    scripted.load(A)
    scripted.apply(scripted.brokers(1, 3), scripted.topics(without(A, 2)))
    scripted.wait(5)
    scripted.apply(scripted.brokers(1, 2, 3))
    scripted.wait(5)
    scripted.apply(scripted.brokers(1, 3))
    first, second = scripted.event_groups
    assert not first.is_open
    assert first.healed_at is None
    assert second.is_open


def test_controller_move_is_attributed_to_a_broker_failure_that_is_seen_just_afterwards() -> None:
    from ktui.adapters.cluster.events import ControllerChanged
    from ktui.adapters.cluster.model import Controller

    scripted = ScriptedCluster(ZK, Mode.ZOOKEEPER)
    scripted.load(A)
    scripted.apply(ControllerChanged(scripted.stamp(), Controller(2, 5, "zookeeper")))
    scripted.apply(ControllerChanged(scripted.stamp(), Controller(1, 6, "zookeeper")))
    scripted.apply(scripted.brokers(1, 3), scripted.topics(without(A, 2)))
    assert scripted.lines()[:2] == ["broker-left 2", "controller-moved 2 → 1 ← broker-left 2"]
    assert len(scripted.event_groups) == 1


def test_controller_move_is_attributed_to_a_broker_failure_that_was_seen_just_before() -> None:
    from ktui.adapters.cluster.events import ControllerChanged
    from ktui.adapters.cluster.model import Controller

    scripted = ScriptedCluster(ZK, Mode.ZOOKEEPER)
    scripted.load(A)
    scripted.apply(ControllerChanged(scripted.stamp(), Controller(2, 5, "zookeeper")))
    scripted.apply(scripted.brokers(1, 3))
    scripted.wait(0.1)
    scripted.apply(ControllerChanged(scripted.stamp(), Controller(1, 6, "zookeeper")))
    assert scripted.lines() == ["broker-left 2", "controller-moved 2 → 1 ← broker-left 2"]
    assert len(scripted.event_groups) == 1


@pytest.mark.parametrize("is_broker_first", [True, False])
def test_loss_of_leaders_and_the_following_elections_are_grouped_with_the_broker_outage(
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
        scripted.apply(scripted.brokers(1, 3))
    scripted.apply(scripted.topics(*lost))
    scripted.wait(0.3)
    scripted.apply(scripted.topics(*found))
    scripted.wait(0.3)
    if not is_broker_first:
        scripted.apply(scripted.brokers(1, 3))
    (event_group,) = scripted.event_groups
    assert counts(event_group) == {"broker-left": 1, "leader-lost": 2, "leader-moved": 2}
    assert scripted.lines()[0] == "broker-left 2"
    assert set(scripted.lines()[1:]) == {
        "leader-lost a-1 2 → None ← broker-left 2",
        "leader-lost b-1 2 → None ← broker-left 2",
        "leader-moved a-1 None → 1 ← broker-left 2",
        "leader-moved b-1 None → 3 ← broker-left 2",
    }


def test_election_for_an_already_offline_partition_is_not_attributed_to_a_new_broker_outage() -> None:
    scripted = ScriptedCluster(ZK, Mode.ZOOKEEPER)
    scripted.load(A, topic("b", partition(0), partition(1, -1, epoch=1)))
    scripted.apply(scripted.brokers(1, 3))
    scripted.apply(scripted.topics(topic("a", partition(0), partition(1, -1, epoch=1), partition(2, 3))))
    scripted.wait(0.3)
    scripted.apply(scripted.topics(topic("b", partition(0), partition(1, 3, epoch=2))))
    assert [counts(s) for s in scripted.event_groups if s.head is None] == [{"leader-moved": 1}]


def test_leader_moves_in_a_rolling_restart_are_attributed_to_the_broker_that_shuts_down() -> None:
    scripted = ScriptedCluster(POLL)
    scripted.load(A)
    scripted.apply(scripted.brokers(1, 3), scripted.topics(without(A, 2)))
    scripted.wait(40)
    rejoined = topic("a", partition(0), partition(1, 1, epoch=1), partition(2, 3))
    scripted.apply(scripted.brokers(1, 2, 3), scripted.topics(rejoined))
    scripted.wait(60)
    scripted.apply(scripted.topics(topic("a", partition(0), partition(1, 2, epoch=2), partition(2, 3))))
    scripted.wait(3)
    scripted.apply(scripted.brokers(2, 3))
    moves = {group.head.broker: counts(group).get("leader-moved") for group in scripted.event_groups}
    assert moves == {1: 1, 2: 1}
