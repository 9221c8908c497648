from dataclasses import replace

import pytest

from ktui.adapters.cluster.events import (
    ClusterEvent,
    ConfigsChanged,
    Gap,
    SettingsChanged,
    SourceName,
    SourceState,
)
from ktui.adapters.cluster.model import Mode
from ktui.adapters.cluster.problems.notes import check_single_replica_topics
from ktui.adapters.cluster.topics import TopicSettings
from ktui.adapters.common.errors import FailureKind
from tests.adapters.cluster.clusters import partition
from tests.adapters.events.scripted_cluster import LOG, POLL, ZK, ScriptedCluster, topic, up, without

A = topic("a")
B = topic("b")


def both(better: SourceName = ZK) -> ScriptedCluster:
    """Return a cluster that two sources have reported identically."""
    scripted = ScriptedCluster(better, Mode.ZOOKEEPER if better is ZK else Mode.KRAFT)
    for source in (POLL, better):
        scripted.apply(
            scripted.brokers(1, 2, 3, source=source), scripted.topics(A, B, source=source, is_complete=True)
        )
    return scripted


def lost(scripted: ScriptedCluster, reason: str | None, source: SourceName = ZK) -> ClusterEvent:
    return SourceState(scripted.stamp(source), "connection", "zookeeper", reason, blocks=True)


def test_initial_load_produces_no_timeline_events() -> None:
    scripted = both()
    scripted.wait(10)
    assert scripted.entries == []
    assert scripted.reducer.timeline.view.since is not None


def test_change_seen_through_both_zookeeper_and_polling_is_reported_only_once() -> None:
    scripted = both()
    for source in (POLL, ZK, POLL):
        scripted.apply(scripted.brokers(1, 3, source=source), scripted.topics(without(A, 2), source=source))
        scripted.wait(1)
    assert [line.split(" ←")[0] for line in scripted.lines()] == [
        "broker-left 2",
        "leader-moved a-1 2 → 1",
        "isr-shrank a-0 (1, 2, 3) → (1, 3)",
        "isr-shrank a-1 (1, 2, 3) → (1, 3)",
        "isr-shrank a-2 (1, 2, 3) → (1, 3)",
    ]


def test_falling_back_to_polling_during_a_zookeeper_outage_reports_each_change_once() -> None:
    scripted = both()
    scripted.apply(scripted.topics(without(A, 2), source=ZK), scripted.brokers(1, 3, source=ZK))
    event_count = len(scripted.entries)
    # Polling lags: it has not seen that yet when it becomes the owner.
    scripted.apply(lost(scripted, "ZooKeeper does not answer"))
    scripted.wait(0.5)
    scripted.apply(
        scripted.brokers(1, 3, source=POLL), scripted.topics(without(A, 2), source=POLL, is_complete=True)
    )
    scripted.wait(0.5)
    scripted.apply(scripted.topics(without(B, 2), source=POLL))
    scripted.apply(scripted.topics(without(A, 2), without(B, 2), source=ZK))
    scripted.apply(lost(scripted, None))
    scripted.wait(5)
    assert [line.split(" ←")[0] for line in scripted.lines()[event_count:]] == [
        "source-stale",
        "leader-moved b-1 2 → 1",
        "isr-shrank b-0 (1, 2, 3) → (1, 3)",
        "isr-shrank b-1 (1, 2, 3) → (1, 3)",
        "isr-shrank b-2 (1, 2, 3) → (1, 3)",
        "source-resumed",
    ]


def test_changes_missed_while_the_metadata_log_was_unreachable_are_reported_on_reconnect() -> None:
    scripted = both(LOG)
    scripted.apply(SourceState(scripted.stamp(LOG), "topics", "log", "unreachable"))
    # Brokers are polled in full again, because their responses from before the log are not kept.
    scripted.apply(scripted.topics(A, B, source=POLL, is_complete=True))
    scripted.apply(scripted.topics(A, without(B, 2), source=LOG))
    scripted.wait(3)
    assert scripted.lines() == ["source-stale"]
    scripted.apply(SourceState(scripted.stamp(LOG), "topics", "log", None))
    scripted.wait(3)
    assert len([line for line in scripted.lines() if " b-" in line]) == 4


def test_timeline_reports_no_zookeeper_outage_if_zookeeper_was_never_reachable() -> None:
    scripted = ScriptedCluster(POLL)
    scripted.load(A)
    scripted.apply(lost(scripted, "no server answers"))
    scripted.wait(3)
    assert scripted.entries == []


def test_failures_from_before_the_first_load_end_without_an_event() -> None:
    scripted = ScriptedCluster(POLL)
    parts = ("brokers", "topics")
    for what in parts:
        scripted.apply(SourceState(scripted.stamp(POLL), what, "cluster", "timed out", blocks=True))
    scripted.load(A)
    for what in parts:
        scripted.apply(SourceState(scripted.stamp(POLL), what, "cluster", None))
    scripted.wait(3)
    assert scripted.lines() == []


def test_switching_between_the_metadata_log_and_polling_reports_no_broker_restart() -> None:
    scripted = ScriptedCluster(LOG)
    scripted.load(A, brokers=())
    scripted.apply(scripted.brokers(up(1, 70), up(2, 71), source=LOG))
    event_count = len(scripted.entries)
    scripted.apply(scripted.brokers(1, 2, source=POLL), lost(scripted, "unreachable", LOG))
    scripted.apply(scripted.brokers(1, 2, source=POLL))
    scripted.apply(scripted.brokers(up(1, 70), up(2, 99), source=LOG), lost(scripted, None, LOG))
    scripted.wait(3)
    assert scripted.lines()[event_count:] == ["source-stale", "source-resumed"]


def test_polled_config_changes_are_ignored_once_the_metadata_log_reports_configs() -> None:
    scripted = both(LOG)
    before = TopicSettings(min_isr=1)
    after = TopicSettings(min_isr=2)
    scripted.apply(SettingsChanged(scripted.stamp(POLL), {"a": before}))
    scripted.apply(SettingsChanged(scripted.stamp(POLL), {"a": after}))
    assert scripted.lines() == ["config-changed a 1 → 2"]
    scripted.apply(ConfigsChanged(scripted.stamp(LOG), "topic", "a", {"min.insync.replicas": "1"}))
    scripted.apply(SettingsChanged(scripted.stamp(POLL), {"a": before}))
    assert scripted.lines()[1:] == ["config-changed a None → 1"]
    assert scripted.entries[1].detail == "min.insync.replicas"


def test_recreating_a_topic_with_different_configs_creates_no_config_change_event() -> None:
    scripted = ScriptedCluster(POLL)
    scripted.load(A)
    scripted.apply(SettingsChanged(scripted.stamp(), {"a": TopicSettings(min_isr=1)}))
    scripted.apply(scripted.topics(topic("a", topic_id=b"n" * 16)))
    scripted.apply(SettingsChanged(scripted.stamp(), {"a": TopicSettings(min_isr=2)}))
    assert [line.split()[0] for line in scripted.lines()] == ["topic-recreated"]


def test_config_changes_are_still_reported_after_a_topic_is_recreated_with_the_same_configs() -> None:
    scripted = ScriptedCluster(POLL)
    scripted.load(A)
    scripted.apply(SettingsChanged(scripted.stamp(), {"a": TopicSettings(min_isr=2)}))
    scripted.apply(scripted.topics(topic("a", topic_id=b"n" * 16)))
    scripted.apply(SettingsChanged(scripted.stamp(), {"a": TopicSettings(min_isr=2)}))
    scripted.apply(SettingsChanged(scripted.stamp(), {"a": TopicSettings(min_isr=1)}))
    assert scripted.lines()[1:] == ["config-changed a 2 → 1"]


def test_config_value_read_for_the_first_time_creates_no_config_change_event() -> None:
    scripted = ScriptedCluster(POLL)
    scripted.load(A)
    scripted.apply(SettingsChanged(scripted.stamp(), {"a": TopicSettings(min_isr=1)}))
    scripted.apply(SettingsChanged(scripted.stamp(), {"a": TopicSettings(min_isr=1, retention_ms=5)}))
    assert scripted.lines() == []
    scripted.apply(SettingsChanged(scripted.stamp(), {"a": TopicSettings(min_isr=1, retention_ms=6)}))
    assert scripted.lines() == ["config-changed a 5 → 6"]


def test_timeline_gap_event_includes_the_reason_for_the_gap() -> None:
    scripted = both()
    scripted.apply(Gap(scripted.stamp(ZK), "everything was read again"))
    assert (scripted.lines(), scripted.entries[0].detail) == (["gap"], "everything was read again")


def test_first_leader_and_isr_of_a_new_partition_create_no_timeline_events() -> None:
    scripted = ScriptedCluster(ZK, Mode.ZOOKEEPER)
    scripted.load(A)
    scripted.apply(
        scripted.topics(topic("c", partition(0, -2, isr=(), epoch=-2), partition(1, -1, isr=(), epoch=-1)))
    )
    scripted.apply(scripted.topics(topic("c", partition(0), partition(1, 2))))
    scripted.wait(3)
    assert scripted.lines() == ["topic-created c"]
    assert scripted.entries[0].detail == "2 partitions, RF 3"


@pytest.mark.parametrize(("removed", "events"), [([], []), (["b"], ["topic-deleted"])])
def test_topic_marked_for_deletion_is_reported_as_deleted_only_once_zookeeper_confirms(
    removed: list[str], events: list[str]
) -> None:
    scripted = both()
    scripted.apply(scripted.topics(replace(B, is_deleting=True), source=ZK))
    scripted.apply(lost(scripted, "ZooKeeper does not answer"))
    scripted.apply(scripted.topics(A, source=POLL, removed=["b"], is_complete=True))
    scripted.apply(scripted.topics(source=ZK, removed=removed), lost(scripted, None))
    scripted.wait(5)
    assert [str(entry.kind) for entry in scripted.entries if entry.topic] == events


@pytest.mark.parametrize("is_queued_at_start", [True, False])
def test_topic_queued_for_deletion_is_not_reported_as_having_replication_problems(
    is_queued_at_start: bool,
) -> None:
    doomed = topic("doomed", partition(0, 1), replace(partition(1, 2), replicas=(2,), isr=(2,)))
    stopped = replace(without(doomed, 3), is_deleting=True)
    scripted = ScriptedCluster(ZK, Mode.ZOOKEEPER)
    scripted.load(A, stopped if is_queued_at_start else doomed)
    scripted.apply(scripted.topics(stopped))
    scripted.apply(scripted.topics(without(stopped, 1)))
    snapshot = scripted.reducer.snapshot
    counts = {broker: (share.in_sync, share.replicas) for broker, share in snapshot.shares.items()}
    assert counts == {1: (4, 4), 2: (5, 5), 3: (4, 4)}
    assert not list(check_single_replica_topics(snapshot))


def test_difference_from_saved_configs_is_not_reported_as_a_change_just_now():
    scripted = ScriptedCluster(POLL)
    scripted.load(A)
    now = scripted.stamp()
    read = replace(now, happened_at=now.seen_at - 3600)
    scripted.apply(SourceState(read, "topic configs", "cluster", "saved", kind=FailureKind.NOT_REFRESHED))
    for min_isr in (1, 2):
        scripted.apply(SettingsChanged(scripted.stamp(), {"a": TopicSettings(min_isr)}))
    assert scripted.lines() == []
