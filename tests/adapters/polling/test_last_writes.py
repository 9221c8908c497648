"""The last write time of topics, as their leaders report it."""

import pytest

from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.cluster.partitions import Partition
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.common.errors import NoResponseError, NotSupportedError
from ktui.adapters.polling.last_writes import MAX_BATCH_PARTITIONS, fetch_last_writes
from tests.adapters.client.fake_cluster import FakeCluster
from tests.support.clusters.tables import build_table


def topic(name: str, *leaders: int) -> Topic:
    rows = (Partition(index, leader, 0, (1, 2), (1, 2), (), -1) for index, leader in enumerate(leaders))
    return Topic(name, None, False, build_table(rows))


async def last_writes(cluster: FakeCluster) -> dict[str, int | None]:
    topics = [topic(name, *leaders) for name, leaders in cluster.leaders.items()]
    return await fetch_last_writes(cluster, topics, timeout_s=1)


async def test_last_write_times_of_all_topics_are_read_with_one_request_per_leader() -> None:
    cluster = FakeCluster(
        {"orders": [1, 2], "old": [1]}, timestamps={("orders", 0): 10, ("orders", 1): 30, ("old", 0): 5}
    )
    assert await last_writes(cluster) == {"orders": 30, "old": 5}
    assert sorted(cluster.receivers(ApiKey.LIST_OFFSETS)) == [1, 2]


async def test_topic_without_a_max_timestamp_counts_as_empty_only_if_start_and_end_offsets_match() -> None:
    cluster = FakeCluster({"tiered": [1], "empty": [1, 2]}, empty={"empty"})
    assert await last_writes(cluster) == {"empty": None}


async def test_last_write_time_of_a_topic_is_unknown_if_one_partition_is_unreadable() -> None:
    cluster = FakeCluster(
        {"orders": [1, 2], "lost": [1, -1], "secret": [1], "well": [1]},
        timestamps={("orders", 0): 10, ("well", 0): 7},
        denied={"secret"},
        failing={2: NoResponseError("did not answer")},
    )
    assert await last_writes(cluster) == {"well": 7}


async def test_last_write_is_not_queried_for_a_topic_with_too_many_partitions() -> None:
    cluster = FakeCluster({"huge": [1] * (MAX_BATCH_PARTITIONS + 1)})
    assert await last_writes(cluster) == {}
    assert cluster.requests == []


@pytest.mark.slow
async def test_last_write_times_of_other_topics_are_read_even_if_one_topic_has_too_many_partitions() -> None:
    """Partitions that exceed one batch are requested in several."""
    large = MAX_BATCH_PARTITIONS - 1
    cluster = FakeCluster(
        {
            "a-huge": [1] * (MAX_BATCH_PARTITIONS + 1),
            "first": [1] * large,
            "second": [2] * large,
            "small": [3],
        },
        timestamps={("first", 0): 1, ("second", 0): 2, ("small", 0): 3},
    )
    assert await last_writes(cluster) == {"first": 1, "second": 2, "small": 3}


async def test_last_write_lookup_fails_as_unsupported_if_the_list_offsets_version_is_too_old() -> None:
    with pytest.raises(NotSupportedError):
        await last_writes(FakeCluster(highest={ApiKey.LIST_OFFSETS: 5}))
