"""Each fault on a real cluster is one accurate problem in the console and `ktui status`, until it is fixed."""

import time
from collections.abc import Callable, Iterator
from pathlib import Path
from uuid import uuid4

import pytest

from ktui.adapters.polling import throttles
from ktui.adapters.problems.model import SuggestedAction
from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.spec import FaultAction
from ktui.tui.problems.outage import summarize_outage
from ktui.tui.text.times import TimeFormatter
from ktui.widgets.text.cells import plain
from tests.integration.watching import SLACK_S, Watcher, watching, watching_brokers
from tests.support.clients.readers import KINDS
from tests.support.clients.unhealthy_groups import UnhealthyGroups
from tests.support.figures import Report
from tests.support.live import target

pytestmark = pytest.mark.integration


@pytest.fixture
def watcher(healed: Sandbox, tmp_path: Path, report: Report) -> Iterator[Watcher]:
    """Watch a healthy cluster."""
    yield from watching_brokers(healed, tmp_path, report)


@pytest.fixture
def alone(watcher: Watcher) -> Iterator[str]:
    """Create a topic with one single-replica partition on each broker."""
    name = f"alone-{uuid4().hex[:8]}"  # ZooKeeper keeps the name of a deleted topic for a while.
    watcher.real.client.create(name, assignment=[[1], [2], [3]])
    yield name
    watcher.real.cluster.up()
    watcher.real.client.delete(name)


def assert_writes_work(watcher: Watcher, topic: str) -> None:
    """Check that the console reports producing as working, and that it does work."""
    stopped = summarize_outage(watcher.live.snapshot, TimeFormatter(is_utc=True))
    assert stopped is not None
    assert "Working    producing and consuming" in plain(stopped.lines(200)[0])
    _, end = watcher.real.bounds(topic)
    watcher.real.produce(topic, 1)
    assert watcher.real.bounds(topic)[1] == end + 1


@pytest.mark.both_kinds
def test_killed_broker_is_reported_as_critical_if_it_leaves_partitions_offline(
    watcher: Watcher, alone: str
) -> None:
    """Other tests' topics may also have partitions only on this broker."""
    cluster = watcher.real.cluster
    partitions = watcher.real.client.metadata().partitions
    lost = [topic for (topic, _), seen in partitions.items() if seen.replicas == (3,)]
    killed_at = time.time()
    cluster.inject_fault(FaultAction.KILL, "broker-3")
    watcher.wait("a broker is killed", "red broker-missing:3")
    # Until its leaders have moved, their partitions are offline too.
    (problem,) = watcher.wait_for(
        "its leaders have moved",
        lambda view: [one.impact.offline for one in view.counted_problems] == [len(lost)],
    ).counted_problems
    assert problem.key == "broker-missing:3"
    assert alone in lost
    assert (problem.impact.offline, problem.next) == (len(lost), SuggestedAction.START)
    assert problem.impact.topic == (alone if {*lost} == {alone} else None)
    assert problem.since is not None
    assert killed_at - SLACK_S <= problem.since <= time.time()
    (reported,) = watcher.status().values()
    assert (reported["key"], reported["severity"], reported["next"]) == (
        "broker-missing:3",
        "red",
        "start broker 3",
    )
    assert reported["effect"]["offline"] == len(lost)
    cluster.inject_fault(FaultAction.RESTART, "broker-3")
    watcher.wait("it is back")
    assert not watcher.status()


@pytest.mark.extended
def test_problem_list_shows_only_cluster_unreachable_after_all_brokers_die(
    watcher: Watcher, alone: str
) -> None:
    cluster = watcher.real.cluster
    cluster.inject_fault(FaultAction.KILL, "broker-3")
    watcher.wait("one of three is killed", "red broker-missing:3")
    cluster.inject_fault(FaultAction.KILL, "broker-2")
    both = {"red broker-missing:2", "red broker-missing:3"}
    watcher.wait("two of three are killed", *both)
    assert {*watcher.status()} == both
    watcher.check_late_console(*both)
    cluster.inject_fault(FaultAction.KILL, "broker-1")
    (none,) = watcher.wait("all are killed", "red cluster-unreachable").counted_problems
    assert none.impact.offline == watcher.live.snapshot.topics.partition_count
    assert watcher.real.ktui("status").returncode == 2
    watcher.check_late_console("red cluster-unreachable")
    cluster.up()
    watcher.wait_for("all are back", lambda view: view.is_healthy)


@pytest.mark.extended
@pytest.mark.kraft
def test_losing_one_of_three_controllers_is_a_warning_and_losing_two_is_critical(
    watcher: Watcher, alone: str
) -> None:
    cluster = watcher.real.cluster
    first = watcher.live.snapshot.controller
    assert first is not None
    others = [number for number in (101, 102, 103) if number != first.id]
    cluster.inject_fault(FaultAction.KILL, f"controller-{first.id}")
    (one,) = watcher.wait(
        "the active controller is killed", f"amber controller-missing:{first.id}"
    ).counted_problems
    assert (one.impact.may_fail, one.next) == (0, SuggestedAction.START)
    assert [*watcher.status()] == [f"amber controller-missing:{first.id}"]
    watcher.check_late_console(f"amber controller-missing:{first.id}")
    cluster.inject_fault(FaultAction.KILL, f"controller-{others[0]}")
    watcher.wait("two of three controllers are killed", "red no-controller")
    assert [*watcher.status()] == ["red no-controller"]
    watcher.check_late_console("red no-controller")
    assert_writes_work(watcher, alone)
    cluster.inject_fault(FaultAction.KILL, f"controller-{others[1]}")
    watcher.wait_for("all are killed", lambda view: view.worst and len(view.worst.subject.controllers) == 3)
    assert [*watcher.status()] == ["red no-controller"]
    watcher.check_late_console("red no-controller")
    assert_writes_work(watcher, alone)
    cluster.up()
    watcher.wait("the controllers are back")


@pytest.mark.extended
@pytest.mark.zookeeper
def test_zookeeper_outage_is_critical_in_an_open_console_even_though_producers_can_still_write(
    healed: Sandbox, new_topic: Callable[..., str], tmp_path: Path, report: Report
) -> None:
    assert healed.zookeeper is not None
    of = target(healed.bootstrap_servers, zookeeper=healed.zookeeper)
    topic = new_topic()
    for watcher in watching(healed, of, tmp_path, report, "-z", healed.zookeeper):
        healed.inject_fault(FaultAction.KILL, "zookeeper-1")
        watcher.wait("ZooKeeper is killed", "red zookeeper-unreachable")
        # A new process would have to block a request handler to tell this outage from a wrong address.
        assert [*watcher.status()] == ["amber zookeeper-unreachable"]
        watcher.check_late_console("amber zookeeper-unreachable")
        assert_writes_work(watcher, topic)
        healed.up()
        watcher.wait("ZooKeeper is back")


@pytest.mark.extended
def test_status_suggests_the_lag_diagnosis_command_for_a_group_that_is_stuck_on_a_record(
    watcher: Watcher,
) -> None:
    with UnhealthyGroups(watcher.real.cluster.bootstrap_servers) as groups:
        sick = groups.stuck_record(KINDS[1])
        key = f"red group-stuck:{sick.group}"
        (problem,) = watcher.wait("a group is stuck", key).counted_problems
        assert (problem.next, (problem.impact.records or 0) >= 13) == (SuggestedAction.WHY, True)
        (reported,) = watcher.status("--groups", "30s").values()
        assert (reported["key"], reported["next"]) == (problem.key, f"ktui group why {sick.group}")
    watcher.wait("the group is gone")


@pytest.mark.extended
def test_leftover_replication_throttle_is_reported_as_a_warning_until_removed(
    watcher: Watcher, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(throttles, "PERIOD_S", 2.0)
    watcher.real.client.create("slowed", 1, 3, settings={"leader.replication.throttled.replicas": "*"})
    watcher.real.done("config", "set", "--broker", "1", "leader.replication.throttled.rate=100000")
    watcher.wait("a throttle is left", "amber throttle-left")
    assert [*watcher.status()] == ["amber throttle-left"]
    watcher.real.done("partition", "reassignments", "--clear-throttle")
    watcher.wait("the throttle is off")
    watcher.real.client.delete("slowed")
