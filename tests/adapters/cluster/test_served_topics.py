"""A down broker leads no partition and has no in-sync replica, whatever the last metadata says."""

from dataclasses import replace
from unittest.mock import Mock

import pytest

from ktui.adapters.cluster.broker_shares import BrokerShare, in_sync_counts
from ktui.adapters.cluster.partitions import NO_LEADER, NOT_LOADED, partition_at
from ktui.adapters.cluster.served_topics import ServedTopics
from ktui.adapters.cluster.topics import TopicMap
from tests.adapters.cluster.clusters import partition, topic
from tests.support.clusters.tables import build_table


def test_down_broker_is_not_shown_as_a_leader_or_an_isr_member():
    reported = TopicMap.of([topic("orders", 2), topic("elsewhere", isr=(2, 3))])
    served = ServedTopics().follow(reported, {1})
    row = partition_at(served.get("orders").table, 1)
    assert (row.leader, row.isr, row.replicas) == (-1, (2, 3), (1, 2, 3))
    assert served.health.offline == 3


def test_partitions_are_offline_and_keep_their_last_isr_if_all_brokers_are_down():
    reported = TopicMap.of([topic("orders", 4, isr=(1, 2))])
    served = ServedTopics().follow(reported, {1, 2, 3})
    assert served.health.offline == 4
    assert partition_at(served.get("orders").table, 0).isr == (1, 2)


def test_partition_with_an_unknown_leader_is_leaderless_if_its_whole_isr_is_down():
    rows = [partition(index, NOT_LOADED, isr=isr) for index, isr in enumerate([(1,), (1, 2), ()])]
    reported = TopicMap.of([replace(topic("orders"), table=build_table(rows))])
    served = ServedTopics().follow(reported, {1}).get("orders").table
    leaders = [partition_at(served, index).leader for index in range(3)]
    assert leaders == [NO_LEADER, NOT_LOADED, NOT_LOADED]


def test_topic_map_is_reused_if_no_down_broker_is_a_leader_or_in_an_isr():
    reported = TopicMap.of([topic("orders", isr=(1, 2))])
    served = ServedTopics()
    assert served.follow(reported, ()) is reported
    assert served.follow(reported, {3}) is reported
    less = served.follow(reported, {1})
    assert less is not reported
    assert served.follow(reported, {1}) is less
    assert served.follow(reported, ()) is reported


def test_changing_one_topic_recomputes_only_its_chunk_of_the_topic_map():
    reported = TopicMap.of([topic(f"topic-{number:04}") for number in range(600)])
    served = ServedTopics()
    first = served.follow(reported, {1})
    second = served.follow(reported.updated([topic("topic-0000", isr=(1, 2))]), {1})
    assert [one is other for one, other in zip(first.chunks, second.chunks, strict=True)].count(False) == 1


@pytest.mark.parametrize("gone", [{1}, {1, 2}, {2, 9}])
def test_per_broker_replica_counts_match_a_full_recount_after_brokers_go_down(gone: set[int]) -> None:
    reported = TopicMap.of([topic("orders", 3), topic("elsewhere", isr=(2, 3))])
    served = ServedTopics().follow(reported, gone)
    assert served.has_shares
    assert served.shares == TopicMap(served.chunks).shares


def test_down_broker_still_counts_as_in_sync_where_it_is_the_last_isr_member() -> None:
    reported = TopicMap.of([topic("orders", 3), topic("alone", isr=(1,))])
    served = ServedTopics().follow(reported, {1})
    assert served.shares[1] == BrokerShare(leaders=0, replicas=4, in_sync=1)
    assert served.shares == TopicMap(served.chunks).shares


@pytest.mark.parametrize(("isr", "recounts"), [((1,), 1), ((1, 2), 0)])
def test_isrs_are_recounted_only_if_a_down_broker_remains_in_one(monkeypatch, isr, recounts) -> None:
    monkeypatch.setattr(f"{ServedTopics.__module__}.in_sync_counts", recount := Mock(wraps=in_sync_counts))
    served = ServedTopics().follow(TopicMap.of([topic("orders", isr=isr)]), {1})
    assert served.shares[1].in_sync == recount.call_count == recounts
