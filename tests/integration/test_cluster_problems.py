"""Cluster problems provoked on real clusters are detected, reported consistently and resolved.

Problems that need customised brokers are in `test_cluster_problems_custom_brokers.py`.
"""

import json
import shlex
from collections.abc import Iterator
from pathlib import Path
from typing import Final

import pytest
from confluent_kafka import Producer

from ktui.adapters.cluster.disks import reassignment_progress
from ktui.adapters.polling import mode_and_log_dirs, throttles
from ktui.adapters.problems.model import ProblemKind, SuggestedAction
from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.spec import FaultAction
from tests.integration.watching import Watcher, watching, watching_brokers
from tests.support.clients.independent import PlainZooKeeper, wait_until
from tests.support.figures import Report
from tests.support.live import target
from tests.support.patience import SERVER_PATIENCE_S

pytestmark = [pytest.mark.integration, pytest.mark.extended]

SHORT_PERIOD_S: Final = 2.0
THROTTLE_RATE: Final = "1"
"""Bytes per second."""
THROTTLED: Final = ("leader.replication.throttled.replicas=*", "follower.replication.throttled.replicas=*")
BACKLOG_MB: Final = 20
"""A throttled replica fetches one megabyte in ten seconds."""


@pytest.fixture(autouse=True)
def _short_periods(monkeypatch: pytest.MonkeyPatch) -> None:
    """Poll every two seconds instead of every minute, and consider a reassignment stalled sooner."""
    monkeypatch.setattr(throttles, "PERIOD_S", SHORT_PERIOD_S)
    monkeypatch.setattr(mode_and_log_dirs, "LOG_DIRS_PERIOD_S", SHORT_PERIOD_S)
    monkeypatch.setattr(reassignment_progress, "STALLED_AFTER_S", 2 * SHORT_PERIOD_S)


@pytest.fixture
def watcher(emptied: Sandbox, tmp_path: Path, report: Report) -> Iterator[Watcher]:
    """Watch a healthy cluster."""
    yield from watching_brokers(emptied, tmp_path, report)


@pytest.fixture
def spread(watcher: Watcher) -> Iterator[str]:
    """Create a topic on all brokers. In ZooKeeper mode, a missing broker is noticed only if it has replicas."""
    watcher.real.client.create("spread", 1, 3)
    yield "spread"
    watcher.real.client.delete("spread")


@pytest.fixture
def throttled(watcher: Watcher) -> Iterator[Watcher]:
    """Set a rate at which throttled replicas make no progress."""
    for broker in ("1", "2", "3"):
        for side in ("leader", "follower"):
            watcher.real.done(
                "config", "set", "--broker", broker, f"{side}.replication.throttled.rate={THROTTLE_RATE}"
            )
    yield watcher
    watcher.real.done("partition", "reassignments", "--clear-throttle")


def slow_down(watcher: Watcher, *topics: str) -> None:
    """Throttle existing topics. In ZooKeeper mode, brokers ignore these configs at topic creation."""
    for topic in topics:
        watcher.real.done("config", "set", "--topic", topic, *THROTTLED)


def fill(watcher: Watcher, *topics: str) -> None:
    """Produce a backlog and wait until it is committed. A replica needs only committed records to rejoin the ISR."""
    producer = Producer({"bootstrap.servers": watcher.real.cluster.bootstrap_servers, "acks": "all"})
    errors = []
    for topic in topics:
        for _ in range(BACKLOG_MB):
            producer.produce(topic, b"x" * 900_000, on_delivery=lambda error, _: errors.append(error))
            producer.poll(0)
    producer.flush(SERVER_PATIENCE_S)
    assert errors == [None] * (len(topics) * BACKLOG_MB)


@pytest.mark.usefixtures("spread")
def test_stopped_broker_is_reported_missing_until_it_restarts(watcher: Watcher) -> None:
    cluster = watcher.real.cluster
    cluster.inject_fault(FaultAction.STOP, "broker-3")
    (problem,) = watcher.wait("a broker says goodbye", "amber broker-missing:3").counted_problems
    assert (problem.next, problem.is_at_least, problem.impact.offline) == (SuggestedAction.START, False, 0)
    # For a second after the broker's last metadata fetch, a new process assumes that the broker still runs.
    wait_until(
        lambda: all(each["next"] != "check broker 3" for each in watcher.status().values()),
        SERVER_PATIENCE_S,
        "status considers the broker stopped",
    )
    (reported,) = watcher.status().values()
    assert (reported["key"], reported["severity"], reported["next"]) == (
        "broker-missing:3",
        "amber",
        "start broker 3",
    )
    watcher.check_late_console("amber broker-missing:3")
    if cluster.zookeeper is None:
        watcher.check_late_console("amber broker-missing:3", live_log=True)
    cluster.inject_fault(FaultAction.RESTART, "broker-3")
    watcher.wait("it is back")
    assert not watcher.status()


@pytest.mark.usefixtures("spread")
def test_hung_broker_is_reported_missing_until_it_resumes(watcher: Watcher) -> None:
    cluster = watcher.real.cluster
    cluster.inject_fault(FaultAction.HANG, "broker-3")
    watcher.wait("a broker hangs", "amber broker-missing:3")
    assert [*watcher.status()] == ["amber broker-missing:3"]
    watcher.check_late_console("amber broker-missing:3")
    cluster.inject_fault(FaultAction.RESUME, "broker-3")
    watcher.wait("it goes on")


def test_broker_that_is_still_catching_up_is_reported_as_the_cause_of_under_replication(
    watcher: Watcher, throttled: Watcher
) -> None:
    """All brokers are up, but two topics still have out-of-sync replicas."""
    real = watcher.real
    slowed = "amber throttle-left"
    assert not watcher.status(), "a rate that is for no replica slows nothing"
    topics = ("lagging", "refusing")
    for name in topics:
        real.client.create(name, 1, 3)
    try:
        slow_down(watcher, *topics)
        watcher.wait("a throttle is left", slowed)
        real.cluster.inject_fault(FaultAction.KILL, "broker-3")
        watcher.wait("a broker is killed", "amber broker-missing:3", slowed)
        fill(watcher, *topics)
        real.cluster.inject_fault(FaultAction.RESTART, "broker-3")
        real.done("config", "set", "--topic", "refusing", "min.insync.replicas=3", "--confirm", "refusing")
        for name in topics:
            assert 3 not in real.client.topic(name)[0].isr, (name, real.client.settings(name))
        wrong = ("red broker-catching-up:3", slowed)
        view = watcher.wait("copies come back slowly", *wrong)
        refusing = view.by_key["under-min-isr:refusing"]
        lagging = view.by_key["under-replicated:lagging"]
        assert {refusing.explained_by, lagging.explained_by} == {"broker-catching-up:3"}
        assert (refusing.impact.refuse_writes, refusing.next) == (1, SuggestedAction.INVESTIGATE)
        assert (lagging.impact.partitions, lagging.next) == (1, SuggestedAction.INVESTIGATE)
        assert {*watcher.status()} == {*wrong}
        watcher.check_late_console(*wrong)
        real.done(*shlex.split(watcher.status()[slowed]["next"])[1:])
        watcher.wait("the throttle is off")
    finally:
        real.cluster.up()
        for name in topics:
            real.client.delete(name)


def test_stalled_reassignment_is_reported_until_the_throttle_is_removed(throttled: Watcher) -> None:
    watcher = throttled
    real = throttled.real
    real.client.create("moved", assignment=[[1]])
    try:
        slow_down(watcher, "moved")
        fill(watcher, "moved")
        real.done("partition", "reassign", "--move", "moved:0=2", "--execute", "--no-wait")
        view = watcher.wait("a move stands still", "amber move-stuck:moved")
        assert view.by_key["move-stuck:moved"].subject.partitions == (0,)
        real.done("partition", "reassignments", "--clear-throttle")
        watcher.wait("it gets on")
    finally:
        real.client.delete("moved")


def test_command_suggested_by_status_adds_a_replica_to_a_single_replica_topic(watcher: Watcher) -> None:
    """The test runs the next step that `ktui status` suggests."""
    watcher.real.client.create("single", assignment=[[1]])
    try:
        view = watcher.wait_for("a topic has one copy", lambda view: "one-copy:single" in view.by_key)
        assert not view.counted_problems
        problem = watcher.listed()["one-copy:single"]
        assert problem["severity"] == "note"
        watcher.real.done(*shlex.split(problem["next"])[1:], "--execute")
        watcher.wait_for("it has two", lambda view: "one-copy:single" not in view.by_key)
    finally:
        watcher.real.client.delete("single")


def zookeeper_controller(cluster: Sandbox) -> int | None:
    """Return the ID of the broker that is the controller, or None in KRaft mode."""
    if cluster.zookeeper is None:
        return None
    with PlainZooKeeper(cluster.zookeeper) as zookeeper:
        controller = zookeeper.controller()
    return controller and controller[0]


def test_command_suggested_by_status_restores_the_preferred_leaders_after_a_broker_restart(
    watcher: Watcher,
) -> None:
    # After a failover, a ZooKeeper-mode controller elects the preferred leaders itself within five seconds.
    broker = 2 if zookeeper_controller(watcher.real.cluster) == 1 else 1
    watcher.real.client.create("led", assignment=[[broker, other] for other in (1, 2, 3) if other != broker])
    try:
        watcher.real.cluster.inject_fault(FaultAction.RESTART, f"broker-{broker}")
        view = watcher.wait_for(
            "leaders are away",
            lambda view: not view.counted_problems and str(ProblemKind.LEADERS_AWAY) in view.by_key,
        )
        assert (view.by_key["leaders-away"].impact.count or 0) >= 2
        listed = watcher.listed()
        assert "leaders-away" in listed, watcher.real.client.topic("led")
        watcher.real.done(*shlex.split(listed["leaders-away"]["next"])[1:])
        watcher.wait_for(
            "they are back", lambda view: not view.counted_problems and "leaders-away" not in view.by_key
        )
    finally:
        watcher.real.client.delete("led")


@pytest.mark.zookeeper
@pytest.mark.usefixtures("emptied")
def test_stopped_broker_is_reported_as_the_cause_of_a_pending_topic_deletion(
    healed: Sandbox, tmp_path: Path, report: Report
) -> None:
    """KRaft deletes immediately. In ZooKeeper mode, every broker with a replica must take part."""
    assert healed.zookeeper is not None
    of = target(healed.bootstrap_servers, zookeeper=healed.zookeeper)
    for watcher in watching(healed, of, tmp_path, report, "-z", healed.zookeeper):
        watcher.real.client.create("doomed", 1, 3)
        healed.inject_fault(FaultAction.STOP, "broker-3")
        watcher.wait("a broker says goodbye", "amber broker-missing:3")
        watcher.real.ktui("topic", "delete", "doomed", "--confirm", "doomed")
        view = watcher.wait_for("a deletion waits", lambda view: "deletion-waits:doomed" in view.by_key)
        assert view.by_key["deletion-waits:doomed"].explained_by == "broker-missing:3"
        status = watcher.status_document()
        causes = {each["key"]: each["explained_by"] for each in status["wrong"]}
        assert causes.get("deletion-waits:doomed") == "broker-missing:3", json.dumps(status)
        healed.inject_fault(FaultAction.RESTART, "broker-3")
        watcher.wait_for(
            "it is done",
            lambda view: not view.counted_problems and "deletion-waits:doomed" not in view.by_key,
        )
