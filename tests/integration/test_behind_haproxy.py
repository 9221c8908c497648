"""Behind HAProxy, a dead broker is flagged and a healthy one is not.

Each mode has one cluster, and a console on each route watches every fault.
"""

import json
import time
from collections.abc import Callable, Collection, Iterator
from contextlib import ExitStack
from dataclasses import replace
from pathlib import Path

import pytest
from confluent_kafka import Producer

from ktui.adapters.cluster.model import BrokerState
from ktui.adapters.live.state_publisher import ClusterState
from ktui.adapters.sandbox.spec import HOST, FaultAction, NodeState, SandboxMode
from ktui.tui.problems.outage import summarize_outage
from ktui.tui.text.times import TimeFormatter
from tests.support.clients.independent import wait_until
from tests.support.clusters.proxied import BROKERS, ROUTES, TOPIC, ProxiedCluster, proxied_cluster
from tests.support.live import Live
from tests.support.network.haproxy import HAPROXY
from tests.support.outages.incident import is_shown_up
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.programs.watch_process import WatchProcess

pytestmark = [
    pytest.mark.integration,
    pytest.mark.extended,
    pytest.mark.timeout(1_800),
    pytest.mark.skipif(HAPROXY is None, reason="HAProxy is not installed"),
]


class Consoles:
    """A console on each route, with every state that it has shown since the cluster was last healthy."""

    def __init__(self, cluster: ProxiedCluster, stack: ExitStack) -> None:
        self.states: dict[str, list[ClusterState]] = {route: [] for route in ROUTES}
        for route in ROUTES:
            live = Live(cluster.targets[route])
            live.on_state = self.states[route].append
            stack.enter_context(live)

    def wait(self, condition: Callable[[ClusterState], object], what: str) -> None:
        for route, seen in self.states.items():
            wait_until(
                lambda seen=seen: seen and condition(seen[-1]), 2 * SERVER_PATIENCE_S, f"{route}: {what}"
            )

    def wait_until_healthy(self) -> None:
        self.wait(is_healthy, "the cluster is healthy")

    def forget_the_past(self) -> None:
        for seen in self.states.values():
            del seen[:-1]

    def blamed(self, brokers: Collection[int]) -> list[str]:
        """Describe each state that does not show one of these brokers as up."""
        return [
            f"{route}, state {index} of {len(seen)}: {state.snapshot.broker(broker)} {state.snapshot.faults}"
            for route, seen in self.states.items()
            for index, state in enumerate(seen)
            for broker in brokers
            if not is_shown_up(state, broker)
        ]

    @property
    def every_state(self) -> list[ClusterState]:
        return [state for seen in self.states.values() for state in seen]


def is_healthy(state: ClusterState) -> bool:
    snapshot = state.snapshot
    are_reached = all(is_shown_up(state, each) and snapshot.broker(each).version for each in BROKERS)
    is_in_sync = snapshot.topics.get(TOPIC) is not None and not snapshot.topics.health.unhealthy
    # The tests' own restarts make brokers flap.
    problems = [each for each in state.problems.counted_problems if each.kind != "broker-flapping"]
    return bool(are_reached and is_in_sync and snapshot.controller and not problems)


@pytest.fixture(scope="module", params=[SandboxMode.KRAFT, SandboxMode.ZOOKEEPER], ids=str)
def proxied(
    request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[ProxiedCluster]:
    with proxied_cluster(request.param, tmp_path_factory.mktemp("proxied")) as cluster:
        yield cluster


@pytest.fixture
def consoles(proxied: ProxiedCluster) -> Iterator[Consoles]:
    """Restart what an earlier test has stopped, and open the consoles."""
    if any(node.state is not NodeState.RUNNING for node in proxied.sandbox.status().nodes):
        proxied.sandbox.up()
    with ExitStack() as stack:
        opened = Consoles(proxied, stack)
        opened.wait_until_healthy()
        opened.forget_the_past()
        yield opened


def test_idle_timeout_and_reload_blame_no_broker(proxied: ProxiedCluster, consoles: Consoles) -> None:
    for _ in range(2):
        enough = proxied.proxy.count_idle_closures() + 20
        wait_until(
            lambda enough=enough: proxied.proxy.count_idle_closures() >= enough,
            2 * SERVER_PATIENCE_S,
            "the proxy has closed idle connections",
        )
        proxied.proxy.reload()
    reloaded_at = time.time()
    proxied.real.client.create(f"{TOPIC}-after-reload")
    consoles.wait(lambda state: state.snapshot.topics.get(f"{TOPIC}-after-reload"), "polling has resumed")
    proxied.real.client.delete(f"{TOPIC}-after-reload")

    assert any(state.snapshot.taken_at > reloaded_at for state in consoles.every_state)
    assert not {each.key for state in consoles.every_state for each in state.problems.counted_problems}
    assert all(is_shown_up(state, broker) for state in consoles.every_state for broker in BROKERS)


def test_swapped_ports_are_named_by_doctor_tail_and_the_console(
    proxied: ProxiedCluster, consoles: Consoles
) -> None:
    plain = proxied.targets["plain"]
    first, second, *_ = plain.places
    swapped = replace(
        plain, places={**plain.places, first: plain.places[second], second: plain.places[first]}
    )
    named = {"broker 1's address leads to broker 2", "broker 2's address leads to broker 1"}

    assert proxied.ktui(plain, "doctor").returncode == 0
    doctor = proxied.ktui(swapped, "doctor")
    tail = proxied.ktui(swapped, "tail", TOPIC)

    assert (doctor.returncode, {each for each in named if each in doctor.stdout}) == (2, named), doctor.stdout
    assert tail.returncode != 0
    assert any(each in tail.stderr for each in named), tail.stderr
    with Live(swapped) as live:
        live.wait(
            lambda _: {each.reason for each in live.feed.cluster_state.problems.counted_problems} == named,
            SERVER_PATIENCE_S,
        )


def test_broker_that_was_never_reached_is_unreachable_and_no_problem(
    proxied: ProxiedCluster, consoles: Consoles
) -> None:
    plain = proxied.targets["plain"]
    # The SNI port closes a connection without TLS, as a proxy does without a backend.
    closing = replace(plain, places={**plain.places, [*plain.places][2]: (HOST, proxied.proxy.sni_port)})
    status = proxied.ktui(replace(closing, bootstrap_servers=plain.bootstrap_servers[:1]), "status", "--json")
    document = json.loads(status.stdout)

    assert status.returncode == 0, status.stdout
    assert [each["displayed_state"] for each in document["brokers"]] == ["up", "up", "unreachable"]
    assert not [each for each in document["wrong"] if each["severity"] != "note"]


def test_graceful_rolling_restart_raises_no_alert(
    proxied: ProxiedCluster, consoles: Consoles, tmp_path: Path
) -> None:
    with WatchProcess(
        tmp_path, "--json", *(f"--profile={each}" for each in ROUTES), config=proxied.config()
    ) as watcher:
        for broker in BROKERS:
            proxied.sandbox.inject_fault(FaultAction.STOP, f"broker-{broker}")
            consoles.wait(lambda state, broker=broker: not is_shown_up(state, broker), "the broker has left")
            proxied.sandbox.inject_fault(FaultAction.RESTART, f"broker-{broker}")
            consoles.wait_until_healthy()
            assert not consoles.blamed({*BROKERS} - {broker}), f"while broker {broker} restarted"
            consoles.forget_the_past()
        assert [value for name, value in watcher.samples().items() if name.startswith("ktui_up")] == [1, 1]
        assert not [line for line in watcher.printed.splitlines() if line.startswith("{")]


def test_killed_broker_is_flagged_before_it_is_fenced(proxied: ProxiedCluster, consoles: Consoles) -> None:
    proxied.sandbox.inject_fault(FaultAction.KILL, "broker-3")
    consoles.wait(lambda state: state.snapshot.broker(3).state is BrokerState.MISSING, "Kafka has dropped it")

    for route, seen in consoles.states.items():
        flagged = next(state for state in seen if not is_shown_up(state, 3))
        assert flagged.snapshot.broker(3).state is BrokerState.UP, route
        assert "broker-not-responding:3" in flagged.problems.by_key, route
    assert all(is_shown_up(state, broker) for state in consoles.every_state for broker in (1, 2))
    doctor = proxied.ktui(proxied.targets["sni"], "doctor")
    assert "no live broker" in doctor.stdout
    assert "PLAINTEXT" not in doctor.stdout


def test_nothing_says_that_writes_work_after_the_quorum_is_lost(
    proxied: ProxiedCluster, consoles: Consoles
) -> None:
    is_kraft = proxied.sandbox.zookeeper is None
    zookeeper = [node.name for node in proxied.sandbox.status().nodes if node.role == "zookeeper"]
    for name in (*zookeeper, "broker-2", "broker-3"):
        proxied.sandbox.inject_fault(FaultAction.KILL, name)
    consoles.wait(lambda state: not (is_shown_up(state, 2) or is_shown_up(state, 3)), "both are flagged")
    assert count_acknowledged_writes(proxied) == 0

    for route in ROUTES:
        status = proxied.ktui(proxied.targets[route], "status", "--json")
        document = json.loads(status.stdout)
        assert [each["displayed_state"] == "up" for each in document["brokers"]] == [True, False, False], (
            route
        )
        assert not [each for each in document["wrong"] if each["key"].endswith(":1")], route
        if is_kraft:
            assert status.returncode == 1
            consoles.wait(lambda state: state.snapshot.has_no_controller, "the quorum is lost")
            state = consoles.states[route][-1]
            summary = summarize_outage(state.snapshot, TimeFormatter(), state.problems.problems)
            assert summary.working[-1].startswith("0 of "), summary
            assert "1" not in summary.next[0], summary
            topics = json.loads(proxied.ktui(proxied.targets[route], "topic", "list", "--json").stdout)[
                "topics"
            ]
            assert [each["state"] for each in topics if each["name"] == TOPIC] in (
                ["stalled"],
                ["not-responding"],
            )


def count_acknowledged_writes(cluster: ProxiedCluster) -> int:
    """Write to each partition with librdkafka and `acks=all`."""
    errors: list[object] = []
    settings = {
        "bootstrap.servers": cluster.sandbox.bootstrap_servers,
        "message.timeout.ms": 8_000,
        "log_level": 0,
    }
    producer = Producer(settings)
    for partition in range(len(BROKERS)):
        producer.produce(
            TOPIC, b"record", partition=partition, on_delivery=lambda error, _: errors.append(error)
        )
    assert producer.flush(SERVER_PATIENCE_S) == 0
    return sum(error is None for error in errors)
