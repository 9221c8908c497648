from dataclasses import replace

from ktui.adapters.cluster.deletions import DeletionBlockers, find_deletion_blockers
from ktui.adapters.cluster.health import ALL_HEALTHY
from ktui.adapters.cluster.model import Broker, BrokerState, ClusterSnapshot
from ktui.adapters.cluster.partitions import Partition
from ktui.adapters.cluster.topics import Topic, TopicMap
from tests.support.clusters.tables import build_table

REPLICAS = ((1, 2), (2, 3))
TABLE = build_table(Partition(index, row[0], 0, row, row, (), 0) for index, row in enumerate(REPLICAS))
MARKED = Topic("orders", None, False, TABLE, is_deleting=True)


def cluster(*up: int, **more: object) -> ClusterSnapshot:
    brokers = tuple(
        Broker(number, "b", 1, None, BrokerState.UP if number in up else BrokerState.MISSING)
        for number in (1, 2, 3, 4)
    )
    return replace(ClusterSnapshot(brokers=brokers, brokers_loaded=True), **more)  # type: ignore[arg-type]


def test_down_brokers_with_replicas_block_a_topic_deletion() -> None:
    assert not find_deletion_blockers(MARKED, cluster(1, 2, 3))
    assert find_deletion_blockers(MARKED, cluster(1, 4)) == DeletionBlockers(brokers=(2, 3))


def test_reassignments_and_a_missing_controller_block_a_topic_deletion() -> None:
    moving = replace(MARKED, moving=(1,))
    assert find_deletion_blockers(moving, cluster(1, 2, 3)) == DeletionBlockers(moving=(1,))
    assert find_deletion_blockers(MARKED, cluster(1, 2, 3, has_no_controller=True)).has_no_controller


def test_partitions_of_a_topic_being_deleted_count_as_healthy() -> None:
    offline = replace(MARKED, table=build_table([Partition(0, -1, 0, (1, 2), (), (), 0)]))
    assert offline.health is ALL_HEALTHY
    assert replace(offline, is_deleting=False).health.offline == 1


def test_topic_deletion_reports_no_blockers_before_the_broker_list_is_loaded() -> None:
    assert not find_deletion_blockers(MARKED, ClusterSnapshot())


def test_list_of_pending_deletions_contains_only_topics_marked_for_deletion() -> None:
    topics = TopicMap.of([MARKED, replace(MARKED, name="a", is_deleting=False)])
    assert topics.deleting == (topics.get("orders"),)
