"""Problems of brokers, partitions and disks, detected in snapshots of small clusters."""

from collections.abc import Sequence
from dataclasses import replace

from ktui.adapters.cluster.compatible import KAFKA_COMPATIBLE
from ktui.adapters.cluster.model import (
    MIN_ISR,
    NO_BROKER,
    VERSIONS,
    BrokerState,
    ClusterSnapshot,
    DiskSizes,
    LogDirUsage,
    ReadFailure,
)
from ktui.adapters.cluster.problems.node_states import (
    NodeCondition,
    broker_health,
    brokers_in,
    count_brokers_up,
)
from ktui.adapters.cluster.topics import Topic, TopicMap, TopicSettings
from ktui.adapters.live.problem_detector import ProblemDetector
from ktui.adapters.problems.model import ProblemImpact, ProblemKind, Severity
from tests.adapters.cluster.clusters import broker, partition, topic
from tests.support.clusters.tables import build_table


def snapshot(*topics: Topic, missing: Sequence[int] = ()) -> ClusterSnapshot:
    brokers = [
        broker(number, BrokerState.MISSING if number in missing else BrokerState.UP) for number in (1, 2, 3)
    ]
    return ClusterSnapshot(
        brokers=tuple(replace(one, since=50.0) if one.id in missing else one for one in brokers),
        topics=TopicMap.of(topics),
        is_loaded=True,
        brokers_loaded=True,
    )


def only_replica_on(number: int, name: str = "audit", *, leader: int = -1) -> Topic:
    alone = partition(0, leader, replicas=(number,), isr=(number,))
    return Topic(name, None, False, build_table([alone]), TopicSettings(min_isr=1))


def detect(of: ClusterSnapshot):
    return ProblemDetector().check(of, now=100.0)


def test_missing_broker_is_reported_as_one_problem_that_counts_all_affected_partitions():
    seen = snapshot(
        topic("orders", 6, isr=(1, 2)),
        topic("clicks", 9, isr=(1, 2), min_isr=1),
        topic("stock", 2, isr=(1,), min_isr=1),
        topic("bills", 3, isr=(1,), min_isr=2),
        only_replica_on(3),
        topic("well", 4),
        missing=[3],
    )
    (problem,) = detect(seen).counted_problems
    assert (problem.key, problem.severity, problem.since) == ("broker-missing:3", Severity.RED, 50.0)
    assert problem.impact == ProblemImpact(
        offline=1,
        refuse_writes=3,
        one_from_refusing=6,
        one_from_offline=2,
        lack_a_copy=9,
        topic="audit",
        under_replicated=20,
    )


def test_missing_broker_problem_names_a_topic_only_if_exactly_one_topic_rejects_writes():
    refusing = topic("bills", 3, isr=(1,), min_isr=2)
    assert detect(snapshot(refusing, missing=[3])).worst.impact.topic == "bills"
    assert detect(snapshot(refusing, topic("cash", isr=(1,)), missing=[3])).worst.impact.topic is None
    assert detect(snapshot(topic("orders", isr=(1, 2)), missing=[3])).worst.impact.topic is None


def test_missing_broker_that_blocks_no_clients_is_a_warning():
    assert detect(snapshot(topic("orders", isr=(1, 2)), missing=[3])).worst.severity is Severity.AMBER


def test_unhealthy_partitions_are_reported_per_topic_if_all_brokers_are_up():
    seen = snapshot(
        topic("orders", 3, isr=(1, 3), min_isr=3), topic("late", isr=(1, 2), min_isr=1), only_replica_on(2)
    )
    problems = [
        (problem.kind, problem.subject.topic, problem.severity) for problem in detect(seen).counted_problems
    ]
    assert problems == [
        (ProblemKind.UNDER_MIN_ISR, "orders", Severity.RED),
        (ProblemKind.PARTITIONS_OFFLINE, "audit", Severity.RED),
        (ProblemKind.UNDER_REPLICATED, "late", Severity.AMBER),
    ]


def test_unhealthy_topics_after_the_first_fifty_are_grouped_into_one_problem():
    seen = snapshot(*(topic(f"topic-{number:03}", 2, isr=(1, 2), min_isr=1) for number in range(70)))
    cause, *problems = detect(seen).problems
    assert (cause.key, len(problems)) == ("broker-catching-up:3", 51)
    assert sum(problem.impact.lack_a_copy for problem in problems) == 140


def test_worst_topics_are_listed_individually_when_many_are_affected():
    late = (topic(f"topic-{number:03}", isr=(1, 2), min_isr=1) for number in range(70))
    seen = detect(snapshot(*late, topic("worse", isr=(1,)), only_replica_on(2, "worst")))
    assert [problem.key for problem in seen.problems][:3] == [
        "partitions-offline:worst",
        "broker-catching-up:3",
        "under-min-isr:worse",
    ]
    assert seen.by_key["under-replicated:*"].impact.lack_a_copy == 22


def test_partition_being_reassigned_is_not_reported_as_under_replicated():
    moving = replace(topic("orders", 2, isr=(1, 2), min_isr=1), moving=(0, 1))
    assert detect(snapshot(moving)).problems == ()


def test_partition_under_min_isr_is_reported_even_during_a_reassignment():
    moving = replace(topic("orders", 2, isr=(1,), min_isr=2), moving=(0, 1))
    worst = detect(snapshot(moving)).worst
    assert (worst.key, worst.impact.refuse_writes) == ("under-min-isr:orders", 2)


def test_nearly_full_disk_gets_a_warning_and_a_full_or_failed_disk_is_critical():
    brokers = {
        1: (LogDirUsage("/a", None, 100, 20), LogDirUsage("/e", None, 100, 60, full_in_s=7_200.0)),
        2: (LogDirUsage("/b", None, 100, 10), LogDirUsage("/c", None, 100, 3)),
        3: (LogDirUsage("/d", "KafkaStorageException", None, None),),
    }
    seen = replace(snapshot(topic("well")), sizes=DiskSizes(1, {}, brokers))
    problems = {problem.key: (problem.severity, problem.impact.used) for problem in detect(seen).problems}
    assert problems == {
        "disk-full:1:/e": (Severity.AMBER, 0.4),
        "disk-full:2:/b": (Severity.AMBER, 0.9),
        "disk-full:2:/c": (Severity.RED, 0.97),
        "log-directory-failed:3:/d": (Severity.RED, None),
    }


def test_failed_log_directory_is_reported_as_the_cause_of_its_unhealthy_partitions():
    lost = {3: (LogDirUsage("/a", None, 100, 60), LogDirUsage("/d", "KafkaStorageException", None, None))}
    seen = snapshot(only_replica_on(3), topic("orders", 2, isr=(1, 2)), topic("late", isr=(1, 3)))
    view = detect(replace(seen, sizes=DiskSizes(1, {}, lost)))
    assert [problem.key for problem in view.counted_problems] == [
        "log-directory-failed:3:/d",
        "under-replicated:late",
    ]
    assert view.worst.impact == ProblemImpact(offline=1, one_from_refusing=2, under_replicated=2)
    lacking = view.of(ProblemKind.PARTITIONS_OFFLINE, ProblemKind.UNDER_REPLICATED)
    causes = {problem.subject.topic: problem.explained_by for problem in lacking}
    assert causes == {"audit": view.worst.key, "orders": view.worst.key, "late": None}


def test_cluster_without_registered_brokers_is_reported_as_unreachable():
    """ZooKeeper reports this state when no broker was ever registered."""
    view = detect(ClusterSnapshot(is_loaded=True, brokers_loaded=True))
    assert [(problem.key, problem.severity) for problem in view.counted_problems] == [
        ("cluster-unreachable", Severity.RED)
    ]


def test_unreadable_min_isr_is_reported_only_if_a_partition_could_be_under_min_isr():
    silence = ReadFailure(MIN_ISR, "topics", "not permitted", since=42.0)
    whole, short = (
        replace(snapshot(topic("orders", isr=isr, min_isr=None)), faults=(silence,))
        for isr in ((1, 2, 3), (1, 2))
    )

    def is_unknown(state: ClusterSnapshot, version: str | None) -> bool:
        brokers = tuple(replace(one, version=version) for one in state.brokers)
        return MIN_ISR in detect(replace(state, brokers=brokers)).not_known

    assert not is_unknown(whole, "3.7")
    assert is_unknown(short, "3.7")
    # A full ISR proves nothing where brokers may require more replicas than there are.
    assert all(is_unknown(whole, version) for version in ("3.6", KAFKA_COMPATIBLE, None))


def test_health_of_an_unresponsive_broker_is_unknown_even_if_metadata_lists_the_broker():
    def silent(*numbers: int) -> ClusterSnapshot:
        faults = (ReadFailure(VERSIONS, f"broker {number}", "no answer", since=42.0) for number in numbers)
        return replace(snapshot(topic("orders"), missing=[3]), faults=tuple(faults))

    assert {"broker 1", "broker 2"} & {*detect(silent(2, 3)).not_known} == {"broker 2"}


def test_nearly_full_disk_of_an_unregistered_broker_is_not_reported():
    sizes = DiskSizes(1, {}, {9: (LogDirUsage("/a", None, 100, 3),)})
    assert detect(replace(snapshot(topic("well")), sizes=sizes)).problems == ()


def test_dead_bootstrap_server_is_no_evidence_against_the_brokers_that_zookeeper_lists():
    refusal = ReadFailure(*NO_BROKER, "connection refused", since=42.0, blocks=True)

    def with_missing(*missing: int) -> ClusterSnapshot:
        return replace(
            snapshot(topic("orders", 3), missing=missing), faults=(refusal,), sources=("zookeeper",)
        )

    seen = with_missing(3)
    problem = detect(seen).by_key["cluster-unreachable"]
    assert (problem.impact.offline, problem.may_be_running) == (0, True)
    assert broker_health(seen, seen.brokers[0]).condition is NodeCondition.UNKNOWN
    assert detect(with_missing(1, 2, 3)).by_key["cluster-unreachable"].impact.offline == 3


def test_unreachable_cluster_counts_as_one_problem_instead_of_one_per_missing_broker():
    silence = ReadFailure(*NO_BROKER, "connection refused", since=42.0, blocks=True)
    seen = replace(snapshot(topic("orders", 3), missing=[1, 2, 3]), faults=(silence,), sources=("poll",))
    view = detect(seen)
    assert [problem.key for problem in view.counted_problems] == ["cluster-unreachable"]
    assert (view.worst.since, view.worst.reason) == (42.0, "connection refused")
    assert len(view.problems) == 4
    never_heard = detect(replace(seen, sources=())).worst
    assert never_heard.is_at_least, "it may have been silent for long"


def test_counting_unresponsive_brokers_does_not_scan_the_faults_once_per_broker():
    class Faults(tuple):
        scans = 0

        def __iter__(self):
            self.scans += 1
            return super().__iter__()

    def scans(count: int) -> int:
        brokers = tuple(replace(broker(number), silent_since=50.0) for number in range(count))
        seen = ClusterSnapshot(brokers=brokers, faults=Faults())
        assert (count_brokers_up(seen), len(brokers_in(seen, NodeCondition.NOT_RESPONDING))) == (0, count)
        return seen.faults.scans

    assert scans(300) == scans(3)
