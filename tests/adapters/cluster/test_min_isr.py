"""min.insync.replicas above the number of replicas: refused before Kafka 3.7, lowered by brokers since then."""

import pytest

from ktui.adapters.cluster.events import (
    BrokersChanged,
    ControllerChanged,
    PartitionsChanged,
    SettingsChanged,
    TopicsReplaced,
    VersionsInferred,
)
from ktui.adapters.cluster.health import PartitionClass, PartitionHealth
from ktui.adapters.cluster.min_isr import has_strict_min_isr
from ktui.adapters.cluster.model import Controller
from ktui.adapters.cluster.topics import TopicSettings
from ktui.adapters.live.reducer import TimelineReducer
from ktui.tui.cli.exits import ExitCode
from ktui.tui.cli.status.json import count_unhealthy_partitions, unhealthy_partitions
from tests.adapters.cluster.clusters import broker, partition, stamp, state
from tests.support.clusters.tables import build_table
from tests.tui.cli.status.exit_codes import status_exit_code

ONE_REPLICA = build_table([partition(0, replicas=(1,), isr=(1,))])


@pytest.mark.parametrize(
    ("release", "expected"),
    [
        ("2.8", True), ("3.3-3.4", True), ("3.6", True), ("before 2.4", True),
        ("3.7", False), ("3.7-3.8", False), ("4.4", False), ("newer than 4.4", False), (None, False),
    ],
)  # fmt: skip
def test_only_releases_before_3_7_enforce_a_min_isr_above_the_replication_factor(
    release: str | None, expected: bool
) -> None:
    assert has_strict_min_isr(release) is expected


def cluster(*releases: str) -> TimelineReducer:
    """Return a reducer with a single-replica topic and min.insync.replicas=2. Broker versions
    arrive last.
    """
    reducer = TimelineReducer()
    brokers = range(1, 1 + len(releases))
    elected = ControllerChanged(stamp(), Controller(101, 1, "quorum"))
    reducer.apply([BrokersChanged(stamp(), [broker(each) for each in brokers]), elected])
    reducer.apply([TopicsReplaced(stamp(), [state("a", ONE_REPLICA), state("b")], is_complete=True)])
    reducer.apply([SettingsChanged(stamp(), {"a": TopicSettings(min_isr=2), "b": TopicSettings(min_isr=2)})])
    reducer.apply([VersionsInferred(stamp(), dict(zip(brokers, releases, strict=True)))])
    return reducer


@pytest.mark.parametrize("releases", [("3.6", "3.6", "3.6"), ("3.9", "3.6", "3.9")])
def test_topic_with_fewer_replicas_than_min_isr_is_unhealthy_if_any_broker_predates_3_7(
    releases: tuple[str, ...],
) -> None:
    snapshot = cluster(*releases).snapshot
    assert snapshot.topics.health == PartitionHealth(under_min_isr=1, unhealthy=1)
    problems = [(topic.name, row.index, which) for topic, row, which in unhealthy_partitions(snapshot)]
    assert problems == [("a", 0, PartitionClass.UNDER_MIN_ISR)]
    assert count_unhealthy_partitions(snapshot) == 1
    assert dict(snapshot.problem_since) == {}, "it was so before its brokers' release was known"


def test_min_isr_is_capped_at_the_replication_factor_from_kafka_3_7() -> None:
    snapshot = cluster("3.7", "3.7", "3.7").snapshot
    assert snapshot.topics.health.unhealthy == 0
    assert not list(unhealthy_partitions(snapshot))


def test_topic_with_fewer_replicas_than_min_isr_becomes_healthy_once_no_broker_predates_3_7() -> None:
    reducer = cluster("3.9", "3.6", "3.9")
    assert reducer.snapshot.topics.health.under_min_isr == 1
    after = reducer.apply([VersionsInferred(stamp(200), {2: "3.9"})])
    assert after.topics.health.unhealthy == 0


def test_partitions_under_min_isr_are_recounted_when_topics_change_on_kafka_3_6() -> None:
    reducer = cluster("3.6", "3.6", "3.6")
    reducer.apply([SettingsChanged(stamp(), {"b": TopicSettings(min_isr=4)})])
    assert reducer.snapshot.topics.health.under_min_isr == 2
    after = reducer.apply([PartitionsChanged(stamp(), "b", [partition(0, isr=(1, 2))])])
    assert after.topics.health.under_min_isr == 2
    again = reducer.apply([TopicsReplaced(stamp(), [], ["b"])])
    assert again.topics.health.under_min_isr == 1


def test_min_isr_above_the_replication_factor_fails_the_health_check_before_kafka_3_7() -> None:
    assert status_exit_code(cluster("3.6", "3.6", "3.6").snapshot) is ExitCode.UNHEALTHY
    assert status_exit_code(cluster("3.7", "3.7", "3.7").snapshot) is ExitCode.DONE
