"""When topics were written to last, as their leaders tell."""

from __future__ import annotations

from collections.abc import Mapping

import pytest

from ktui.adapters.client.connections.link import Lane, Link, VersionRange
from ktui.adapters.cluster.partitions import Partition, table_of
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import NoResponseError, NotSupported
from ktui.adapters.polling.last_writes import MOST, fetch_last_writes
from tests.adapters.client.connections.scripted_link import ScriptedLink, response

LIST_OFFSETS = 2
RANGE = {LIST_OFFSETS: VersionRange(7, 7)}


def topic(name: str, *leaders: int) -> Topic:
    rows = (Partition(index, leader, 0, (1, 2), (1, 2), (), -1) for index, leader in enumerate(leaders))
    return Topic(name, None, False, table_of(rows))


def leader(**times: int) -> ScriptedLink:
    """The newest timestamp by topic, -1 where there is no record; below that an error."""
    rows = [
        {
            "name": name,
            "partitions": [
                {
                    "partition_index": 0, "timestamp": max(at, -1), "offset": 5 if at >= 0 else -1,
                    "leader_epoch": 0, "error_code": 3 if at < -1 else 0,
                }
            ],
        }
        for name, at in times.items()
    ]  # fmt: skip
    return ScriptedLink(RANGE, [response(LIST_OFFSETS, 7, {"topics": rows})])


class Pool:
    def __init__(self, links: Mapping[int, Link]) -> None:
        self._links = links

    def link(self, node: int | Address, lane: Lane, *, timeout_s: float) -> Link:
        assert isinstance(node, int)
        if node not in self._links:
            raise NoResponseError("did not answer")
        return self._links[node]


async def test_the_newest_of_all_leaders_counts_and_each_is_asked_once() -> None:
    pool = Pool({1: leader(orders=10, old=-1), 2: leader(orders=30)})
    told = await fetch_last_writes(pool, [topic("orders", 1, 2), topic("old", 1)], timeout_s=1)
    assert told == {"orders": 30, "old": None}


async def test_what_one_partition_hides_is_not_known() -> None:
    pool = Pool({1: leader(orders=10, gone=-2, well=7)})
    topics = [topic("orders", 1, 2), topic("lost", 1, -1), topic("gone", 1), topic("well", 1)]
    assert await fetch_last_writes(pool, topics, timeout_s=1) == {"well": 7}


async def test_no_more_is_asked_than_a_cluster_bears() -> None:
    huge = topic("huge", *(1,) * (MOST + 1))
    assert await fetch_last_writes(Pool({}), [huge], timeout_s=1) == {}


async def test_large_topics_hide_no_others() -> None:
    """More partitions than may be asked for at once are asked for one after the other."""
    links = {number: leader(**{name: number}) for number, name in enumerate(("first", "second", "small"), 1)}
    large = MOST - 1
    topics = [
        topic("a-huge", *(1,) * (MOST + 1)),
        topic("first", *(1,) * large),
        topic("second", *(2,) * large),
    ]
    told = await fetch_last_writes(Pool(links), [*topics, topic("small", 3)], timeout_s=1)
    assert told == {"first": 1, "second": 2, "small": 3}


async def test_an_old_cluster_says_so() -> None:
    old = ScriptedLink({LIST_OFFSETS: VersionRange(0, 5)}, [])
    with pytest.raises(NotSupported):
        await fetch_last_writes(Pool({1: old}), [topic("orders", 1)], timeout_s=1)
