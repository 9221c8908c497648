"""What ktui concludes about changes that it could not watch."""

import pytest

from ktui.adapters.cluster.events import ClusterIdentified, ControllerChanged, Gap, SourceState
from ktui.adapters.cluster.model import NO_BROKER, BrokerState, Controller, Mode
from ktui.adapters.events.kinds import EventKind
from ktui.tui.text.chart_marks import timeline_markers
from ktui.tui.text.controllers import controller_since
from ktui.tui.text.times import TimeFormatter
from ktui.tui.views.quorum.leader_history import leader_terms
from tests.adapters.events.scripted_cluster import LOG, POLL, ScriptedCluster, kinds, topic, up


def elect(cluster: ScriptedCluster, node: int, epoch: int, since: float | None = None) -> None:
    cluster.apply(ControllerChanged(cluster.stamp(), Controller(node, epoch, "quorum", since=since)))


def shown_since(cluster: ScriptedCluster) -> str:
    return controller_since(cluster.reducer.snapshot, TimeFormatter(is_utc=True), cluster.now)


def test_recreated_cluster_is_one_gap_and_neither_a_failover_nor_deletions() -> None:
    cluster = ScriptedCluster()
    cluster.load(topic("orders"), topic("payments"))
    elect(cluster, 1, 7)
    cluster.apply(ClusterIdentified(cluster.stamp(), "other", Mode.KRAFT))
    elect(cluster, 2, 1)
    cluster.apply(cluster.topics(topic("orders", topic_id=b"x" * 16), topic("new"), is_complete=True))
    cluster.wait(20)
    assert kinds(cluster.entries) == [EventKind.GAP]
    assert shown_since(cluster) == ""
    cluster.apply(cluster.topics(removed=["new"]))
    elect(cluster, 3, 2)
    cluster.wait(20)
    assert set(kinds(cluster.entries[1:])) == {EventKind.TOPIC_DELETED, EventKind.CONTROLLER_MOVED}


@pytest.mark.parametrize(("was_reachable", "text"), [(True, " since 00:17:40"), (False, "")])
def test_controller_has_a_start_only_if_ktui_could_see_the_election(was_reachable: bool, text: str) -> None:
    cluster = ScriptedCluster()
    cluster.load(topic("orders"))
    elect(cluster, 1, 7)
    assert shown_since(cluster) == ""
    if not was_reachable:
        cluster.apply(SourceState(cluster.stamp(), *NO_BROKER, "silent", True))
    cluster.wait(60)
    cluster.apply(SourceState(cluster.stamp(), *NO_BROKER, None))
    for _ in range(2):
        elect(cluster, 2, 8)
        assert shown_since(cluster) == text
        cluster.wait(1)


@pytest.mark.parametrize("node", [1, 2])
def test_election_in_a_gap_of_the_history_has_no_start(node: int) -> None:
    cluster = ScriptedCluster()
    cluster.load(topic("orders"))
    elect(cluster, 1, 7)
    cluster.wait(3_600)
    cluster.apply(Gap(cluster.stamp(), "nothing was recorded"))
    elect(cluster, node, 9)
    cluster.wait(20)
    assert shown_since(cluster) == ""
    terms = leader_terms(cluster.reducer.timeline.view, cluster.reducer.snapshot)
    assert node == 2 or [term.began for term in terms] == [None]


def test_start_from_the_metadata_log_outlasts_a_poll_in_the_same_batch() -> None:
    cluster = ScriptedCluster()
    reports = Controller(1, 7, "quorum", since=60.0), Controller(1, 7, "quorum")
    cluster.apply(*(ControllerChanged(cluster.stamp(), each) for each in reports))
    assert shown_since(cluster) == " since 00:01:00"


@pytest.mark.parametrize(("polled", "word"), [(BrokerState.MISSING, "down"), (BrokerState.FENCED, "fenced")])
def test_fenced_broker_has_the_same_state_in_its_event_as_in_its_row(polled: BrokerState, word: str) -> None:
    cluster = ScriptedCluster(LOG)
    cluster.load(topic("orders"))
    cluster.apply(cluster.brokers(1, up(2, state=BrokerState.FENCED), 3))
    cluster.apply(cluster.brokers(1, up(2, state=polled), 3, source=POLL))
    cluster.wait(20)
    assert cluster.reducer.snapshot.broker(2).state is polled
    assert [mark.words for mark in timeline_markers(cluster.reducer.timeline.view)] == [f"broker 2 {word}"]
