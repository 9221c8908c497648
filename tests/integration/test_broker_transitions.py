"""What ktui says about healthy brokers while they are restarted or get a new listener."""

import json
import os
import threading
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path

import pytest

from ktui.adapters.problems.model import SuggestedAction
from ktui.adapters.sandbox.spec import FaultAction, SandboxMode, SandboxSpec
from tests.integration.conftest import SharedSandboxes
from tests.integration.upgrading import running
from tests.support.clients.independent import wait_until
from tests.support.clusters.reconfiguration import add_listener
from tests.support.live import Live, target
from tests.support.network.slow_link import SlowLink
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.programs.fork_server import ForkServer

pytestmark = [pytest.mark.integration, pytest.mark.extended, pytest.mark.timeout(1_800)]

NETWORK_KINDS = ("broker-isolated", "broker-cut-off", "duplicate-address")
NETWORK_STEPS = ("check its network", "check its quorum access", "check advertised.listeners")


def two_brokers(mode: SandboxMode, directory: Path) -> SandboxSpec:
    return SandboxSpec(mode, directory / "cluster", brokers=2, controllers=1)


@pytest.mark.parametrize("mode", list(SandboxMode))
def test_broker_without_the_listener_is_named_and_stays_in_sync(
    mode: SandboxMode, sandboxes: SharedSandboxes, tmp_path: Path
) -> None:
    sandboxes.stop()
    with running(two_brokers(mode, tmp_path)) as cluster:
        external = add_listener(cluster.sandbox, "broker-1")
        cluster.client.create("orders", assignment=[[1, 2], [2, 1]])
        cluster.wait_until_in_sync()

        status = json.loads(cluster.real.ktui_at(external, "status", "--json").stdout)

        assert [(each["displayed_state"], each["in_sync"]) for each in status["brokers"]] == [
            ("up", 2),
            ("no-listener", 2),
        ]
        (problem,) = (each for each in status["wrong"] if each["severity"] != "note")
        assert (problem["key"], problem["next"]) == ("broker-missing:2", "check advertised.listeners")
        assert (problem["severity"], status["brokers"][1]["leaders"]) == ("red", None)
        assert status["controller"] is not None
        assert "EXTERNAL" in json.dumps(status["faults"])
        assert "__consumer_offsets" not in cluster.real.ktui_at(external, "doctor").stdout
        assert cluster.real.ktui_at(external, "broker", "safe-to-stop", "2").returncode != 0
        described = json.loads(cluster.real.ktui_at(external, "topic", "describe", "orders", "--json").stdout)
        assert not any(row["offline_replicas"] for row in described["topics"][0]["partitions"])
        if ensemble := cluster.sandbox.zookeeper:
            both = json.loads(cluster.real.ktui_at(external, "status", "--json", "-z", str(ensemble)).stdout)
            wrong = [(each["severity"], each["next"]) for each in both["wrong"] if each["severity"] != "note"]
            assert wrong == [("red", "check advertised.listeners")], both
        with Live(target(external)) as live:

            def wait_for_advice(*steps: SuggestedAction) -> None:
                live.wait(
                    lambda _: (
                        tuple(each.next for each in live.feed.cluster_state.problems.counted_problems)
                        == steps
                    )
                )

            wait_for_advice(SuggestedAction.ADD_LISTENER)
            cluster.sandbox.inject_fault(FaultAction.STOP, "broker-2")
            wait_for_advice(SuggestedAction.START)
            add_listener(cluster.sandbox, "broker-2")
            wait_for_advice()


@pytest.mark.parametrize(("mode", "rounds"), [(SandboxMode.KRAFT, 7), (SandboxMode.ZOOKEEPER, 3)])
def test_status_reports_no_network_fault_during_graceful_rolling_restarts(
    mode: SandboxMode, rounds: int, sandboxes: SharedSandboxes, tmp_path: Path
) -> None:
    sandboxes.stop()
    is_over = threading.Event()
    false_alarms = list[object]()
    kinds = Counter[str]()
    with (
        running(two_brokers(mode, tmp_path)) as cluster,
        closing(ForkServer(tmp_path, os.getgid())) as commands,
        SlowLink() as link,
        ThreadPoolExecutor(1) as pool,
    ):
        for name in ("orders", "payments"):
            cluster.client.create(name, assignment=[[1, 2], [2, 1]])
        servers = link.route(cluster.sandbox.bootstrap_servers)
        if controllers := cluster.sandbox.bootstrap_controllers:
            link.route(controllers)

        def keep_checking() -> None:
            while not is_over.is_set():
                command = commands.start("status", "--json", "-b", servers)
                wait_until(command.has_exited, SERVER_PATIENCE_S, "status exits")
                found = command.document.get("wrong", ())
                kinds.update([f"run at {link.rtt_s}", *(each["kind"] for each in found)])
                false_alarms.extend(
                    each for each in found if each["kind"] in NETWORK_KINDS or each["next"] in NETWORK_STEPS
                )

        checking = pool.submit(keep_checking)
        try:
            for number in range(rounds):
                link.rtt_s = 0.3 * (number % 2)
                for name in ("broker-1", "broker-2"):
                    cluster.sandbox.inject_fault(FaultAction.RESTART, name)
                    cluster.wait_until_in_sync()
                print(kinds, false_alarms, flush=True)  # noqa: T201
        finally:
            is_over.set()
        checking.result()
    assert not false_alarms
    assert kinds["broker-missing"] >= rounds
