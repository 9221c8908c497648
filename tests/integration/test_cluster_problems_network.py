"""Brokers that ktui cannot reach are not shown as healthy, even if the cluster itself sees no fault."""

import signal
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Final

import psutil
import pytest

from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.spec import Role, SandboxMode
from ktui.tui.problems.verdict import health_verdict
from ktui.widgets.text.cells import Tone
from tests.integration.watching import Watcher, watching_brokers
from tests.support.figures import Report
from tests.support.network import remote_network
from tests.support.network.remote_network import ROOT, RemoteNetwork

pytestmark = [
    pytest.mark.integration,
    pytest.mark.extended,
    pytest.mark.skipif(remote_network.skip_reason() is not None, reason=str(remote_network.skip_reason())),
]

KTUI: Final = (sys.executable, "-m", "ktui", "sandbox")


@pytest.fixture(
    params=[pytest.param(mode, id=mode.value, marks=getattr(pytest.mark, mode.value)) for mode in SandboxMode]
)
def watcher(
    request: pytest.FixtureRequest, tmp_path: Path, report: Report, port_forwarders: dict[int, psutil.Popen]
) -> Iterator[Watcher]:
    """Watch a cluster in its own network, with a forwarded port for each broker."""
    place = tmp_path / "cluster"
    with RemoteNetwork(tmp_path, ()) as network:

        def run(*words: str) -> None:
            command = [*network.inside, "env", f"PYTHONPATH={ROOT / 'src'}", *KTUI, *words]
            subprocess.run([*command, "--data-dir", str(place)], check=True, capture_output=True)

        try:
            run("up", "--mode", request.param.value, "--no-traffic")
            cluster = Sandbox.at(place)
            for node in cluster.status().nodes:
                if node.role is Role.BROKER:
                    port_forwarders[node.id] = network.expose_port(node.port, "forward", str(node.port))
            yield from watching_brokers(cluster, tmp_path, report)
        finally:
            run("down", "--delete")


@pytest.fixture
def port_forwarders() -> dict[int, psutil.Popen]:
    return {}


def test_unreachable_brokers_are_reported_as_not_responding(
    watcher: Watcher, port_forwarders: dict[int, psutil.Popen]
) -> None:
    """The third broker correctly reports a healthy cluster, but ktui cannot verify that."""
    cut = {"broker 2", "broker 3"}
    for broker in (2, 3):
        port_forwarders[broker].send_signal(signal.SIGSTOP)
    watcher.wait_for("two of three brokers are cut off", lambda view: cut <= {*view.not_known})
    assert health_verdict(watcher.live.snapshot, watcher.view).tone is not Tone.GOOD
    silent = ("amber broker-not-responding:2", "amber broker-not-responding:3")
    watcher.wait("both are not responding", *silent)
    watcher.check_late_console(*silent, not_known=cut)
    assert cut <= {*watcher.status_document()["not_known"]}
    for broker in (2, 3):
        port_forwarders[broker].send_signal(signal.SIGCONT)
    watcher.wait_for("they are reached again", lambda view: view.is_healthy)
