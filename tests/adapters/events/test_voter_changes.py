"""The events for voters that join or leave the quorum."""

from dataclasses import replace

from ktui.adapters.cluster.events import QuorumObserved
from ktui.adapters.cluster.model import Quorum, QuorumReplica
from ktui.tui.text.events import describe_entry
from tests.adapters.events.scripted_cluster import POLL, ScriptedCluster, topic
from tests.support.broker_faults import NEW_DISK, OLD_DISK, replica


def events_for(*reports: list[QuorumReplica] | None) -> list[str]:
    """Return the events for a series of voter sets, in which None is an election."""
    scripted = ScriptedCluster(POLL)
    scripted.load(topic("a"))
    for voters in reports:
        quorum = None if voters is None else Quorum(1, 7, 5_000, (replica(1), *voters), ())
        scripted.apply(QuorumObserved(scripted.stamp(), quorum))
    return [describe_entry(entry) for entry in scripted.entries]


def test_voter_replaced_during_an_election_is_reported_as_removed_and_then_added() -> None:
    assert events_for([replica(2, OLD_DISK)], None, [replica(2, NEW_DISK)]) == [
        f"voter removed, voters 1,2 → 1  controller 2, directory ID {OLD_DISK}",
        f"voter added, voters 1 → 1,2  controller 2, directory ID {NEW_DISK}",
    ]


def test_upgrading_a_static_quorum_to_a_dynamic_quorum_creates_no_voter_events() -> None:
    assert events_for([replace(replica(2), directory_id=None)], [replica(2)]) == []
