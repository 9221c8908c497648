"""Unavailable brokers that a group depends on, derived from the cluster snapshot."""

from dataclasses import replace

from ktui.adapters.cluster.model import BrokerState, ClusterSnapshot, ReadFailure
from ktui.adapters.groups.why.facts import BrokerIssue
from ktui.adapters.groups.why.inspection import OFFSETS, coordinator_issue, leaderless_issues
from tests.tui.builders import NOW, broker, kraft, partition, topic

GONE = "it hosts the partition and is unavailable"


def cluster(*, leader: int) -> ClusterSnapshot:
    """Return a cluster where `orders` partition 1 and the offsets partition are only on broker 3."""
    on_3 = partition(1, leader=leader, replicas=(3,), isr=(3,))
    offsets = replace(on_3, index=0)
    made = kraft([topic("orders", [partition(0, (1, 2)), on_3]), topic(OFFSETS, [offsets])])
    gone = broker(3, BrokerState.MISSING if leader < 0 else BrokerState.UP, since=NOW - 9)
    return replace(made, brokers=(broker(1), broker(2), gone))


def test_leaderless_partition_of_a_group_is_blamed_on_its_down_broker() -> None:
    keys = {("orders", 0), ("orders", 1), ("orders", 7), ("none", 0)}
    assert list(leaderless_issues(cluster(leader=-1), keys)) == [BrokerIssue(3, GONE, NOW - 9, ("orders", 1))]
    assert list(leaderless_issues(cluster(leader=3), keys)) == []


def test_coordinator_is_reported_as_down_if_its_offsets_partition_has_no_leader() -> None:
    found = coordinator_issue(cluster(leader=-1), "billing", ())
    assert found == BrokerIssue(3, GONE, NOW - 9, (OFFSETS, 0))


def test_group_diagnosis_ignores_timeouts_of_brokers_other_than_the_coordinator() -> None:
    fault = ReadFailure("list of groups", "broker 3", "no response within 5 s", NOW)
    assert coordinator_issue(cluster(leader=3), "billing", (fault,)) == BrokerIssue(3, fault.reason, NOW - 9)
    assert coordinator_issue(cluster(leader=3), "billing", ()) is None
    other = replace(fault, where="broker 2")
    assert coordinator_issue(cluster(leader=3), "billing", (other,)) is None
