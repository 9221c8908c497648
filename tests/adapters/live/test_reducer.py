from dataclasses import replace

import pytest

from ktui.adapters.cluster.events import (
    BrokersChanged,
    ClusterIdentified,
    ControllerChanged,
    MovingChanged,
    PartitionsChanged,
    SettingsChanged,
    SourceName,
    SourceState,
    TopicsReplaced,
)
from ktui.adapters.cluster.health import PartitionClass
from ktui.adapters.cluster.model import NO_BROKER, BrokerState, Controller, Migration, Mode
from ktui.adapters.cluster.partitions import partition_at
from ktui.adapters.cluster.topics import TopicSettings
from ktui.adapters.common.errors import FailureKind
from ktui.adapters.live.problem_detector import ProblemDetector
from ktui.adapters.live.reducer import TimelineReducer
from ktui.adapters.problems.model import NO_EFFECT, SuggestedAction
from tests.adapters.cluster.clusters import broker, partition, stamp, state, table
from tests.support.clusters.tables import build_table

ZK = SourceName.ZOOKEEPER


def loaded(*names: str) -> TimelineReducer:
    reducer = TimelineReducer()
    reducer.apply(
        [
            BrokersChanged(stamp(), [broker(1), broker(2), broker(3)]),
            TopicsReplaced(stamp(), [state(name) for name in names], is_complete=True),
            SettingsChanged(stamp(), {name: TopicSettings(min_isr=2) for name in names}),
        ]
    )
    return reducer


def test_event_batch_that_changes_nothing_gives_the_same_snapshot() -> None:
    reducer = loaded("a", "b")
    before = reducer.snapshot
    after = reducer.apply(
        [
            BrokersChanged(stamp(200), [broker(3), broker(1), broker(2)]),
            TopicsReplaced(stamp(200), [state("a")], is_complete=True),
            MovingChanged(stamp(200), {}),
        ]
    )
    assert after is before


def test_unchanged_topics_are_the_same_objects_in_the_next_snapshot() -> None:
    reducer = loaded("a", "b")
    b = reducer.snapshot.topics.get("b")
    after = reducer.apply([TopicsReplaced(stamp(200), [state("a", table(2))])])
    assert after.topics.get("b") is b
    assert after.topics.partition_count == 3


def test_partition_update_with_an_older_leader_epoch_is_ignored() -> None:
    reducer = loaded()
    reducer.apply([TopicsReplaced(stamp(), [state("a", table(2, epoch=7, leader=2))])])
    reducer.apply([TopicsReplaced(stamp(), [state("a", table(2, epoch=6, leader=1))])])
    topic = reducer.snapshot.topics.get("a")
    assert topic is not None
    assert partition_at(topic.table, 1).leader == 2


def test_lower_leader_epoch_is_accepted_if_the_topic_was_recreated() -> None:
    reducer = loaded()
    reducer.apply([TopicsReplaced(stamp(), [state("a", table(1, epoch=7, leader=2))])])
    reducer.apply([TopicsReplaced(stamp(), [state("a", table(1, epoch=0), topic_id=b"n" * 16)])])
    topic = reducer.snapshot.topics.get("a")
    assert topic is not None
    assert partition_at(topic.table, 0).leader == 1


def test_partition_leaders_are_read_from_brokers_only_while_zookeeper_is_unresponsive() -> None:
    reducer = loaded("a")
    reducer.apply([TopicsReplaced(stamp(source=ZK), [state("a", table(leader=3))], is_complete=True)])

    def leader() -> int:
        topic = reducer.snapshot.topics.get("a")
        assert topic is not None
        return partition_at(topic.table, 0).leader

    assert leader() == 3
    reducer.apply([TopicsReplaced(stamp(), [state("a", table(leader=2, epoch=1))])])
    assert leader() == 3
    reducer.apply([SourceState(stamp(source=ZK), "topics", "zookeeper", "does not answer")])
    assert leader() == 2
    assert reducer.snapshot.faults[0].reason == "does not answer"
    reducer.apply([SourceState(stamp(source=ZK), "topics", "zookeeper", None)])
    assert leader() == 3
    assert reducer.snapshot.faults == ()


def test_incomplete_topic_list_from_zookeeper_does_not_replace_the_list_from_the_brokers() -> None:
    reducer = loaded("a", "b")
    reducer.apply([TopicsReplaced(stamp(source=ZK), [state("a")])])
    assert len(reducer.snapshot.topics) == 2


def test_broker_is_marked_missing_as_of_the_first_poll_that_omits_it() -> None:
    reducer = loaded("a")
    assert [b.since for b in reducer.snapshot.brokers] == [None, None, None]
    after = reducer.apply([BrokersChanged(stamp(200), [broker(1), broker(3)])])
    missing = after.broker(2)
    assert missing is not None
    assert (missing.state, missing.since, missing.host) == (BrokerState.MISSING, 200, "host2")
    back = reducer.apply([BrokersChanged(stamp(300), [broker(1), broker(2), broker(3)])]).broker(2)
    assert back is not None
    assert (back.state, back.since) == (BrokerState.UP, 300)


def test_broker_seen_only_in_replica_lists_is_reported_missing_with_an_unknown_host() -> None:
    reducer = TimelineReducer()
    events = [
        BrokersChanged(stamp(), [broker(1), broker(2)]),
        TopicsReplaced(stamp(), [state("a")], is_complete=True),
    ]
    missing = reducer.apply(events).broker(3)
    assert missing is not None
    assert (missing.state, missing.since, missing.host) == (BrokerState.MISSING, None, None)


def test_outage_start_is_unknown_for_a_broker_first_discovered_in_a_replica_list() -> None:
    reducer = TimelineReducer()
    reducer.apply([BrokersChanged(stamp(), [broker(1), broker(2)])])
    missing = reducer.apply([TopicsReplaced(stamp(200), [state("a")], is_complete=True)]).broker(3)
    assert missing is not None
    assert (missing.state, missing.since) == (BrokerState.MISSING, None)


def test_partition_at_min_isr_falls_under_min_isr_when_the_config_is_raised() -> None:
    reducer = loaded("a")
    reducer.apply([PartitionsChanged(stamp(150), "a", [partition(0, isr=(1, 2))])])
    assert reducer.snapshot.topics.health.at_min_isr == 1
    after = reducer.apply([SettingsChanged(stamp(), {"a": TopicSettings(min_isr=3)})])
    assert after.topics.health.worst is PartitionClass.UNDER_MIN_ISR


def test_start_time_of_a_partition_problem_changes_only_when_its_health_changes() -> None:
    reducer = loaded("a")
    reducer.apply([PartitionsChanged(stamp(150), "a", [partition(0, isr=(1, 2))])])
    assert reducer.snapshot.problem_since[("a", 0)] == 150
    reducer.apply([PartitionsChanged(stamp(160), "a", [partition(0, isr=(1, 2), epoch=1)])])
    assert reducer.snapshot.problem_since[("a", 0)] == 150
    reducer.apply([PartitionsChanged(stamp(170), "a", [partition(0, isr=(1,), epoch=2)])])
    assert reducer.snapshot.problem_since[("a", 0)] == 170
    reducer.apply([PartitionsChanged(stamp(180), "a", [partition(0, epoch=3)])])
    assert dict(reducer.snapshot.problem_since) == {}


def test_problems_in_the_first_snapshot_have_no_start_time() -> None:
    reducer = TimelineReducer()
    reducer.apply([TopicsReplaced(stamp(), [state("a", table(isr=(1,)))], is_complete=True)])
    assert reducer.snapshot.topics.health.under_replicated == 1
    assert reducer.snapshot.problem_since.get(("a", 0)) is None


def test_preexisting_under_min_isr_problem_has_no_start_time() -> None:
    reducer = TimelineReducer()
    reducer.apply([TopicsReplaced(stamp(), [state("a", table(2, isr=(1,)))], is_complete=True)])
    reducer.apply([PartitionsChanged(stamp(150), "a", [partition(1, leader=-1, isr=(1,))])])
    learned = reducer.apply([SettingsChanged(stamp(200), {"a": TopicSettings(min_isr=2)})])
    assert learned.topics.health.worst is PartitionClass.OFFLINE
    assert learned.topics.health.under_min_isr == 1
    assert dict(learned.problem_since) == {("a", 1): 150}
    changed = reducer.apply([SettingsChanged(stamp(300), {"a": TopicSettings(min_isr=1)})])
    assert dict(changed.problem_since) == {("a", 0): 300, ("a", 1): 150}


def test_quorum_leader_overrides_the_controller_in_the_metadata_response() -> None:
    reducer = loaded()
    quorum = Controller(101, 7, "quorum")
    metadata = Controller(2, None, "metadata")
    reducer.apply([ControllerChanged(stamp(), metadata)])
    assert reducer.snapshot.controller == replace(metadata, endpoint="host2:9092")
    reducer.apply([ControllerChanged(stamp(200), quorum)])
    assert reducer.snapshot.controller is not None
    assert reducer.snapshot.controller.id == 101
    after = reducer.apply([ControllerChanged(stamp(300), None, "no quorum leader")])
    assert (after.controller, after.controller_reason) == (None, "no quorum leader")


def test_partition_is_counted_as_being_reassigned_only_while_its_reassignment_is_running() -> None:
    reducer = loaded("a")
    assert reducer.apply([MovingChanged(stamp(), {"a": (0,)})]).topics.health.moving == 1
    assert reducer.apply([MovingChanged(stamp(), {})]).topics.health.moving == 0


def test_response_without_a_cluster_id_or_mode_does_not_erase_the_known_values() -> None:
    reducer = loaded()
    reducer.apply([ClusterIdentified(stamp(), "id", Mode.KRAFT, "4.4-IV2")])
    after = reducer.apply([ClusterIdentified(stamp(), None, None)])
    assert (after.cluster_id, after.mode, after.metadata_version) == ("id", Mode.KRAFT, "4.4-IV2")


def test_new_controller_is_shown_after_brokers_briefly_report_none() -> None:
    reducer = loaded("a")
    reducer.apply([ClusterIdentified(stamp(), "id", Mode.ZOOKEEPER)])
    reducer.apply([ControllerChanged(stamp(), Controller(1, None, "metadata"))])
    reducer.apply([ControllerChanged(stamp(200), None, "the brokers name none", is_absent=True)])
    assert reducer.snapshot.has_no_controller
    reducer.apply([ControllerChanged(stamp(201), Controller(2, None, "metadata"))])
    assert reducer.snapshot.controller is not None
    assert reducer.snapshot.controller.id == 2


def test_reassignments_from_zookeeper_are_not_overridden_by_broker_polls() -> None:
    reducer = loaded("a")
    moving = replace(state("a"), moving=(0,))
    reducer.apply([TopicsReplaced(stamp(source=ZK), [moving], is_complete=True)])
    reducer.apply([MovingChanged(stamp(), {"a": (0,)})])
    reducer.apply([MovingChanged(stamp(), {})])
    topic = reducer.snapshot.topics.get("a")
    assert topic is not None
    assert topic.moving == (0,)


def test_controller_election_time_is_kept_after_zookeeper_becomes_unreachable() -> None:
    """Brokers do not report the controller epoch."""
    reducer = TimelineReducer()
    by_zookeeper = Controller(1, 7, "zookeeper", "b1:9092", 50.0)
    identified = ClusterIdentified(stamp(source=ZK), "id", Mode.ZOOKEEPER)
    reducer.apply([identified, ControllerChanged(stamp(source=ZK), by_zookeeper)])
    reducer.apply([ControllerChanged(stamp(), Controller(1, None, "metadata"))])
    lost = SourceState(stamp(2000, ZK), "connection", "zookeeper", "does not answer", blocks=True)
    after = reducer.apply([lost]).controller
    assert after is not None
    assert (after.id, after.since) == (1, 50.0)


def test_controller_from_zookeeper_overrides_broker_reports_during_a_kraft_migration() -> None:
    reducer = TimelineReducer()
    migration = Migration(3000, 5, 812, 1.0, (1, 2, 3))
    reducer.apply(
        [
            ClusterIdentified(stamp(source=ZK), "id", Mode.MIGRATING, migration=migration),
            ControllerChanged(stamp(source=ZK), Controller(3000, 8, "zookeeper")),
            ControllerChanged(stamp(), None, "no controller: the brokers report none", is_absent=True),
        ]
    )
    named = reducer.apply([ControllerChanged(stamp(), Controller(2, None, "metadata"))]).controller
    assert named is not None
    assert named.id == 3000


def test_deleted_topics_leave_nothing_in_the_cluster_state() -> None:
    reducer = loaded("a", "b")
    reducer.apply([TopicsReplaced(stamp(), [], ["a"])])
    assert "'a'" not in str(reducer.checkpoint())
    after = reducer.apply([TopicsReplaced(stamp(), [state("a")])]).topics.get("a")
    assert after is not None
    assert after.settings == TopicSettings()


def test_previous_topics_are_shown_until_a_full_reload_completes() -> None:
    reducer = loaded("a", "b", "gone")
    reducer.forget_topics()
    short = state("a", table(isr=(1, 2)))
    for is_reported, names in ((False, ["a", "b", "gone"]), (True, ["a", "b"])):
        seen = reducer.apply(
            [TopicsReplaced(stamp(200), [short, *[state("b")] * is_reported], is_complete=is_reported)]
        )
        assert (seen.is_loaded, [topic.name for topic in seen.topics]) == (True, names)
        assert seen.topics.health.under_replicated == is_reported


def test_unregistered_broker_is_dropped_from_the_broker_list_only_if_it_has_no_replicas() -> None:
    reducer = TimelineReducer()
    one = build_table([partition(0, replicas=(1, 2), isr=(1, 2))])
    reducer.apply(
        [
            BrokersChanged(stamp(), [broker(1), broker(2), broker(3, BrokerState.MISSING)], is_complete=True),
            TopicsReplaced(stamp(), [state("a", one)], is_complete=True),
        ]
    )
    after = reducer.apply([BrokersChanged(stamp(200), [broker(1)], is_complete=True)])
    assert [(b.id, b.state) for b in after.brokers] == [(1, BrokerState.UP), (2, BrokerState.MISSING)]


def test_missing_broker_stays_listed_until_it_is_explicitly_removed() -> None:
    reducer = TimelineReducer()
    reducer.apply([BrokersChanged(stamp(), [broker(1), broker(2), broker(3)])])
    two = [BrokersChanged(stamp(200), [broker(1), broker(2)])]
    assert [b.id for b in reducer.apply(two).brokers] == [1, 2, 3]
    reducer.forget_broker(3)
    assert [b.id for b in reducer.apply(two).brokers] == [1, 2]


def test_broker_inferred_from_replica_lists_is_removed_once_it_has_no_replicas() -> None:
    reducer = TimelineReducer()
    reducer.apply([BrokersChanged(stamp(), [broker(1), broker(2)])])
    reducer.apply([TopicsReplaced(stamp(), [state("a")], is_complete=True)])
    assert reducer.snapshot.broker(3) is not None
    moved = build_table([partition(0, replicas=(1, 2), isr=(1, 2))])
    assert reducer.apply([TopicsReplaced(stamp(200), [state("a", moved)])]).broker(3) is None


def test_controller_elected_after_a_leaderless_period_gets_an_election_time() -> None:
    reducer = loaded("a")
    reducer.apply([ControllerChanged(stamp(), Controller(101, 7, "quorum"))])
    reducer.apply([ControllerChanged(stamp(200), None, "no quorum leader", is_absent=True)])
    after = reducer.apply([ControllerChanged(stamp(204), Controller(102, 8, "quorum"))]).controller
    assert after is not None
    assert after.since == 204


def test_all_brokers_are_marked_missing_while_every_connection_is_refused() -> None:
    reducer = loaded("orders")
    assert reducer.snapshot.topics.health.offline == 0
    reducer.apply([SourceState(stamp(), *NO_BROKER, "connection refused", blocks=True)])
    seen = reducer.snapshot
    assert {each.state for each in seen.brokers} == {BrokerState.MISSING}
    assert seen.topics.health.offline == seen.topics.partition_count == 1
    reducer.apply([SourceState(stamp(), *NO_BROKER, None)])
    assert (reducer.snapshot.topics.health.offline, reducer.snapshot.broker(1).state) == (0, BrokerState.UP)


@pytest.mark.parametrize("kind", [FailureKind.TICKET, FailureKind.SASL, FailureKind.CLIENT_CERTIFICATE])
def test_brokers_are_still_shown_as_up_if_they_reject_the_credentials(kind: FailureKind) -> None:
    reducer = loaded("a")
    reducer.apply([SourceState(stamp(), *NO_BROKER, "failed", blocks=True, kind=kind)])
    [problem] = ProblemDetector().check(reducer.snapshot, now=0).counted_problems
    assert (problem.next, problem.failure, problem.impact) == (SuggestedAction.AUTHENTICATE, kind, NO_EFFECT)
    assert {broker.state for broker in reducer.snapshot.brokers} == {BrokerState.UP}
    assert reducer.snapshot.topics.health.offline == 0

    reducer.apply([SourceState(stamp(), *NO_BROKER, "failed", blocks=True, kind=FailureKind.REFUSED)])
    assert reducer.snapshot.topics.health.offline == reducer.snapshot.topics.partition_count > 0


def test_partitions_are_marked_offline_if_all_brokers_refuse_connections_but_not_on_timeouts() -> None:
    reducer = loaded("a")

    def offline_after(kind: FailureKind) -> tuple[int, int]:
        reducer.apply([SourceState(stamp(), *NO_BROKER, str(kind), blocks=True, kind=kind)])
        [problem] = ProblemDetector().check(reducer.snapshot, now=0).counted_problems
        return reducer.snapshot.topics.health.offline, problem.impact.offline

    assert offline_after(FailureKind.TIMEOUT) == (0, 0)
    assert offline_after(FailureKind.REFUSED) == (1, 1)
    assert offline_after(FailureKind.TIMEOUT)[0] == 1
