"""The last write time of topics, as their leaders report it."""

from __future__ import annotations

import pytest

from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.cluster.partitions import Partition, build_table
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.common.errors import NoResponseError, NotSupportedError
from ktui.adapters.polling.last_writes import MAX_BATCH_PARTITIONS, fetch_last_writes
from tests.adapters.client.fake_cluster import FakeCluster


def topic(name: str, *leaders: int) -> Topic:
    rows = (Partition(index, leader, 0, (1, 2), (1, 2), (), -1) for index, leader in enumerate(leaders))
    return Topic(name, None, False, build_table(rows))


async def last_writes(cluster: FakeCluster) -> dict[str, int | None]:
    topics = [topic(name, *leaders) for name, leaders in cluster.leaders.items()]
    return await fetch_last_writes(cluster, topics, timeout_s=1)


async def test_the_newest_write_of_all_leaders_is_found_with_one_request_each() -> None:
    cluster = FakeCluster(
        {"orders": [1, 2], "old": [1]}, timestamps={("orders", 0): 10, ("orders", 1): 30, ("old", 0): 5}
    )
    assert await last_writes(cluster) == {"orders": 30, "old": 5}
    assert sorted(cluster.receivers(ApiKey.LIST_OFFSETS)) == [1, 2]


async def test_only_equal_offsets_prove_that_a_topic_has_no_records() -> None:
    cluster = FakeCluster({"tiered": [1], "empty": [1, 2]}, empty={"empty"})
    assert await last_writes(cluster) == {"empty": None}


async def test_one_unreadable_partition_makes_the_last_write_unknown() -> None:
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


async def test_large_topics_do_not_prevent_reading_the_last_write_of_other_topics() -> None:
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


async def test_last_writes_are_unsupported_on_an_old_cluster() -> None:
    with pytest.raises(NotSupportedError):
        await last_writes(FakeCluster(highest={ApiKey.LIST_OFFSETS: 5}))
