"""Each fault of one broker or controller is one problem in the console and in `status`, and one alert."""

import json
import time
from collections.abc import Iterator, Mapping
from contextlib import ExitStack, contextmanager
from dataclasses import replace
from pathlib import Path
from typing import Any, Final

import pytest
from confluent_kafka import Producer

from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.requests.unregister_broker import unregister_broker
from ktui.adapters.cluster.model import BrokerState
from ktui.adapters.cluster.problems.flapping import _MIN_UP_S
from ktui.adapters.cluster.problems.node_states import count_brokers_up
from ktui.adapters.live.oneshot import open_cluster
from ktui.adapters.problems.model import SuggestedAction
from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.spec import HOST, FaultAction, SandboxMode, SandboxSpec
from tests.integration.custom_broker import run_custom_broker
from tests.integration.watching import Watcher, watching_brokers
from tests.support.clients.independent import becomes_true, quorum_leader, wait_until
from tests.support.clusters.factory import running_sandbox
from tests.support.figures import Report
from tests.support.live import Live, is_fully_loaded
from tests.support.network.non_kafka_servers import Forwarder
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.programs.watch_process import WatchProcess, Webhook

pytestmark = [pytest.mark.integration, pytest.mark.extended]

BOTH_MODES: Final = [
    pytest.param(mode, id=mode.value, marks=getattr(pytest.mark, mode.value)) for mode in SandboxMode
]
LONGEST_PENDING_S: Final = 60.0
STATIC_QUORUM: Final = "3.8"
"""A release whose feature levels make a broker keep the controller addresses of its own config."""


@contextmanager
def observing(cluster: Sandbox, report: Report) -> Iterator[tuple[Watcher, Webhook, WatchProcess]]:
    """Follow a cluster with a console's feed, and with a `ktui watch` process that posts to the webhook."""
    home = cluster.status().data_dir.parent
    options = ("-b", cluster.bootstrap_servers, "--interval", "5s")
    with Webhook() as hook, WatchProcess(home / "watch", *options, "--alert", hook.url) as process:
        for watcher in watching_brokers(cluster, home, report):
            yield watcher, hook, process


@contextmanager
def observed(spec: SandboxSpec, report: Report) -> Iterator[tuple[Watcher, Webhook, WatchProcess]]:
    with running_sandbox(spec, has_faults=True) as cluster, observing(cluster, report) as observers:
        yield observers


def only_alert(hook: Webhook, key: str) -> Mapping[str, Any]:
    """Wait for an alert, check that it is the only one so far, and return its labels and annotations."""
    assert becomes_true(lambda: hook.alerts, LONGEST_PENDING_S + SERVER_PATIENCE_S)
    assert hook.alerts == [("firing", key)]
    (alert,) = hook.posted[0].document["alerts"]
    return {**alert["labels"], **alert["annotations"]}


def stored_directory_id(cluster: Sandbox, node: str) -> str:
    lines = (cluster.status().data_dir / "data" / node / "meta.properties").read_text().splitlines()
    return next(line.partition("=")[2] for line in lines if line.startswith("directory.id="))


def wait_for_isr(watcher: Watcher, topic: str, size: int) -> None:
    def has_size() -> bool:
        return all(len(partition.isr) == size for partition in watcher.real.client.topic(topic).values())

    wait_until(has_size, SERVER_PATIENCE_S, f"{topic} has {size} in-sync replicas")


@pytest.mark.parametrize("mode", BOTH_MODES)
def test_broker_that_is_catching_up_on_several_topics_raises_a_single_problem_and_alert(
    mode: SandboxMode, tmp_path: Path, report: Report
) -> None:
    with observed(SandboxSpec(mode, tmp_path / "cluster", 2, 1), report) as (watcher, hook, _):
        real = watcher.real
        topics = [f"app-{number}" for number in range(3)]
        for topic in topics:
            real.client.create(topic, assignment=[[1, 2]])
            real.done("config", "set", "--topic", topic, "leader.replication.throttled.replicas=*")
        # The leader keeps running, so its throttle is in force from the follower's first fetch.
        real.done("config", "set", "--broker", "1", "leader.replication.throttled.rate=1")
        real.cluster.inject_fault(FaultAction.KILL, "broker-2")
        # Kafka does not throttle a replica that is still in the ISR.
        watcher.live.wait(lambda snapshot: snapshot.topics.health.under_replicated == len(topics))
        producer = Producer({"bootstrap.servers": real.cluster.bootstrap_servers, "acks": 1, "log_level": 0})
        for topic in topics * 25:
            producer.produce(topic, b"x" * 900_000)
        assert producer.flush(SERVER_PATIENCE_S) == 0
        real.cluster.inject_fault(FaultAction.RESTART, "broker-2")

        key = "broker-catching-up:2"
        view = watcher.wait_for(
            "it lags", lambda view: key in view.by_key and view.by_key[key].impact.count == 3
        )
        assert {view.by_key[f"under-replicated:{topic}"].explained_by for topic in topics} == {key}
        assert {*watcher.status()} - {"amber throttle-left"} == {f"amber {key}"}

        for topic in topics[:2]:
            real.done("config", "set", "--topic", topic, "min.insync.replicas=2", "--confirm", topic)
        alert = only_alert(hook, key)
        assert (alert["severity"], alert["summary"]) == ("red", "broker 2 is out of sync")
        assert "3 of 3 replicas" in alert["description"]
        assert watcher.status()[f"red {key}"]["effect"]["refuse_writes"] == 2
        assert real.ktui("status").returncode == 1

        real.done("partition", "reassignments", "--clear-throttle")
        watcher.wait_for("it is in sync", lambda view: key not in view.by_key)


@pytest.mark.parametrize("mode", BOTH_MODES)
def test_broker_is_reported_as_flapping_after_recovering_from_its_fourth_outage(
    mode: SandboxMode, tmp_path: Path, report: Report
) -> None:
    with observed(SandboxSpec(mode, tmp_path / "cluster", 2, 1), report) as (watcher, hook, process):
        watcher.real.client.create("orders", assignment=[[1, 2]])
        for drop in range(4):
            watcher.wait(f"no problem after {drop} drops")
            process.wait_for({"kafka_brokers": 2})
            time.sleep(_MIN_UP_S)  # An earlier drop might not count.
            watcher.real.cluster.inject_fault(FaultAction.HANG, "broker-2")
            watcher.live.wait(lambda snapshot: snapshot.brokers[1].state is not BrokerState.UP)
            process.wait_for({"kafka_brokers": 1})
            watcher.real.cluster.inject_fault(FaultAction.RESUME, "broker-2")
            process.wait_for({"kafka_brokers": 2})
            watcher.live.wait(
                lambda snapshot: count_brokers_up(snapshot) == 2 and not snapshot.topics.health.unhealthy
            )

        (problem,) = watcher.wait("it is flapping", "amber broker-flapping:2").counted_problems
        assert problem.impact.count == 4
        assert only_alert(hook, "broker-flapping:2")["next"] == "check broker 2"


@pytest.mark.kraft
def test_disk_replacement_is_reported_as_critical_when_a_broker_restarts_with_an_empty_disk(
    tmp_path: Path, report: Report
) -> None:
    with observed(SandboxSpec(SandboxMode.KRAFT, tmp_path / "cluster", 2, 1), report) as (watcher, hook, _):
        real = watcher.real
        key = "broker-disk-replaced:2"
        real.client.create("solo", assignment=[[2]])
        real.client.create("orders", assignment=[[1, 2]])
        real.produce("solo", 100)
        real.cluster.inject_fault(FaultAction.RESTART, "broker-2")
        watcher.live.wait(lambda snapshot: count_brokers_up(snapshot) == 2)
        watcher.wait("an ordinary restart is over")
        old = stored_directory_id(real.cluster, "broker-2")

        with Live(replace(watcher.of, live_log=True)) as logged:
            logged.wait(lambda snapshot: is_fully_loaded(snapshot) and "metadata-log" in snapshot.sources)
            real.cluster.replace_disk("broker-2", changes_port=True)
            port = real.cluster.inject_fault(FaultAction.RESTART, "broker-2").nodes[1].port
            logged.wait(
                lambda _: [each.key for each in logged.feed.cluster_state.problems.counted_problems] == [key]
            )

        (problem,) = watcher.wait("the disk is empty", f"red {key}").counted_problems
        # The controller either elects the empty replica or leaves the partition offline.
        assert real.client.topic("solo")[0].leader < 0 or real.bounds("solo") == (0, 0)
        assert problem.impact.may_have_lost == 1
        new = stored_directory_id(real.cluster, "broker-2")
        assert watcher.status()[f"red {key}"]["about"] == {
            "broker": 2,
            "directory_id": old,
            "new_directory_id": new,
        }
        assert f"to {HOST}:{port}" in (watcher.view.by_key[key].reason or "")
        assert "solo" in only_alert(hook, key)["description"]
        watcher.check_late_console(f"red {key}")


@pytest.mark.kraft
def test_quorum_voter_with_a_new_disk_is_reported_as_needing_replacement(
    tmp_path: Path, report: Report
) -> None:
    spec = SandboxSpec(SandboxMode.KRAFT, tmp_path / "cluster", 3, is_combined=True)
    with observed(spec, report) as (watcher, hook, _):
        cluster = watcher.real.cluster
        key = "controller-missing:3"
        watcher.real.client.create("orders", 3, 3)
        old = stored_directory_id(cluster, "broker-3")
        cluster.replace_disk("broker-3")
        cluster.inject_fault(FaultAction.RESTART, "broker-3")
        new = stored_directory_id(cluster, "broker-3")

        watcher.wait_for(
            "it no longer votes",
            lambda view: [each.next for each in view.counted_problems] == [SuggestedAction.REPLACE_VOTER],
        )
        quorum = watcher.status_document()["quorum"]
        replicas = (*quorum["voters"], *quorum["observers"])
        assert [each["directory_id"] for each in replicas if each["id"] == 3] == [old, new]
        remove = f"ktui quorum remove 3 --directory-id {old}"
        assert remove in watcher.status()[f"amber {key}"]["next"]
        assert remove in watcher.real.ktui("broker", "safe-to-stop", "2").stdout
        (node,) = json.loads(watcher.real.ktui("broker", "safe-to-stop", "2", "--json").stdout)["nodes"]
        assert [each["replaced_voters"] for each in node["blocks"]] == [[{"id": 3, "directory_id": old}]]
        assert remove in only_alert(hook, key)["next"]

        cluster.inject_fault(FaultAction.KILL, "broker-2")
        view = watcher.wait_for(
            "only the real voter can restore the majority",
            lambda view: (
                view.worst and (view.worst.key, view.worst.next) == ("no-controller", SuggestedAction.START)
            ),
        )
        assert view.by_key["no-controller"].subject.controllers == (2,)


@pytest.mark.kraft
async def test_restart_is_suggested_for_a_broker_that_was_unregistered_while_running(
    tmp_path: Path, report: Report
) -> None:
    with observed(SandboxSpec(SandboxMode.KRAFT, tmp_path / "cluster", 2, 1), report) as (watcher, hook, _):
        watcher.real.client.create("orders", assignment=[[1, 2]])
        async with open_cluster(watcher.of) as cluster:
            await cluster.snapshot()
            await unregister_broker(cluster.pool.link(1, Lane.ADMIN, timeout_s=SERVER_PATIENCE_S), 2)

        watcher.wait_for(
            "it runs unregistered",
            lambda view: [each.next for each in view.counted_problems] == [SuggestedAction.RESTART_BROKER],
        )
        assert watcher.status()["amber broker-missing:2"]["next"] == "restart broker 2"
        assert only_alert(hook, "broker-missing:2")["next"] == "restart broker 2"

        watcher.real.cluster.inject_fault(FaultAction.KILL, "broker-2")
        watcher.wait_for(
            "it is dead", lambda view: view.by_key["broker-missing:2"].next is SuggestedAction.START
        )
        watcher.real.cluster.inject_fault(FaultAction.RESTART, "broker-2")
        watcher.wait("it has registered")


@pytest.mark.kraft
@pytest.mark.parametrize(("brokers", "expected"), [(1, "red broker-cut-off:1"), (2, "amber broker-fenced:1")])
def test_a_broker_that_is_cut_off_from_the_quorum_is_not_shown_as_up(
    brokers: int, expected: str, tmp_path: Path, report: Report
) -> None:
    spec = SandboxSpec(SandboxMode.KRAFT, tmp_path / "cluster", brokers, 1, release_version=STATIC_QUORUM)
    with (
        running_sandbox(spec, has_faults=True) as cluster,
        ExitStack() as to_controller,
        ExitStack() as running,
    ):
        controller = str(cluster.bootstrap_controllers)
        path = to_controller.enter_context(Forwarder(controller))
        running.enter_context(
            run_custom_broker(cluster, 1, {"controller.quorum.voters": f"101@{path.address}"})
        )
        watcher, hook, process = running.enter_context(observing(cluster, report))
        # `status` starts at the stale broker. If that is the only one, nothing else can name the controller.
        watcher.at = cluster.bootstrap_servers.split(",")[0]
        watcher.where = ("--bootstrap-controller", controller) if brokers == 1 else ()
        watcher.real.client.create("orders", 2, brokers)
        watcher.live.wait(lambda snapshot: len(snapshot.topics) == 1)
        process.wait_for({"kafka_brokers": brokers})

        to_controller.close()

        watcher.wait_for(
            "it is cut off",
            lambda view: (
                [each.next for each in view.counted_problems] == [SuggestedAction.CHECK_QUORUM_ACCESS]
            ),
        )
        watcher.wait("the other brokers are trusted", expected)
        assert count_brokers_up(watcher.live.snapshot) == brokers - 1
        assert [*watcher.status()] == [expected]
        assert only_alert(hook, expected.split()[1])["summary"] == "broker 1 cannot reach the quorum"


@pytest.mark.kraft
def test_rolling_restart_and_controller_failover_trigger_no_alerts(tmp_path: Path, report: Report) -> None:
    with observed(SandboxSpec(SandboxMode.KRAFT, tmp_path / "cluster", 2, 3), report) as (watcher, hook, _):
        cluster = watcher.real.cluster
        seen = {}
        for topic in ("orders", "payments"):
            watcher.real.client.create(topic, 2, 2)

        def note(state: Any) -> None:
            for problem in state.problems.problems:
                beside = [each.key for each in state.problems.problems]
                seen.setdefault((problem.kind, problem.next), f"{problem.key} ({problem.reason}) in {beside}")

        watcher.live.on_state = note
        for broker in ("broker-1", "broker-2"):
            cluster.inject_fault(FaultAction.RESTART, broker)
            wait_for_isr(watcher, "orders", 2)
            wait_for_isr(watcher, "payments", 2)
        for fault, cure in ((FaultAction.KILL, FaultAction.RESTART), (FaultAction.HANG, FaultAction.RESUME)):
            leader = f"controller-{quorum_leader(str(cluster.bootstrap_controllers)).id}"
            cluster.inject_fault(fault, leader)
            watcher.wait("another controller leads", f"amber controller-missing:{leader.partition('-')[2]}")
            # A broker that is slow to leave a hung leader is fenced, and then has to rejoin its ISRs.
            possible = {"broker-fenced", "broker-catching-up"} if fault is FaultAction.HANG else set()
            assert {each["kind"] for key, each in watcher.listed().items() if "broker" in key} <= possible
            cluster.inject_fault(cure, leader)
            watcher.wait("the controller is back")

        kinds, actions = ({str(pair[side]) for pair in seen} for side in (0, 1))
        history = "\n".join(seen.values())
        assert "controller-missing" in kinds
        assert kinds.isdisjoint({"broker-cut-off", "broker-disk-replaced", "broker-flapping"}), history
        assert actions.isdisjoint({"restart-broker", "replace-voter", "check-quorum-access"}), history
        assert hook.alerts == []
