"""A full rolling restart with the documented loop, while clients produce and consume."""

import os
import re
import subprocess
import sys
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Final

import pytest

from ktui.adapters.sandbox.spec import SandboxMode, SandboxSpec
from tests.integration.real import ROOT, Real
from tests.integration.safe_to_stop_command import affected_partitions, stop_verdicts
from tests.support.clients.independent import wait_until
from tests.support.clients.rolling_restart import ActiveClients
from tests.support.clusters.factory import running_sandbox
from tests.support.figures import Report
from tests.support.patience import SERVER_PATIENCE_S

pytestmark = [pytest.mark.integration, pytest.mark.extended]

LOOP: Final = re.compile(r"^    (for b in 1 2 3; do\n(?: {8}.+\n)+    done)$", re.MULTILINE)
NAIVE: Final = "for b in 1 2 3; do restart $b; done"
PARTITIONS: Final = 10
RECORD_BYTES: Final = 2_000


@pytest.fixture
def five(tmp_path: Path) -> Iterator[Real]:
    with running_sandbox(SandboxSpec(SandboxMode.KRAFT, tmp_path / "five", 5, 3), has_faults=True) as sandbox:
        yield Real.of(sandbox, tmp_path)


def run(real: Real, loop: str, nodes: Sequence[int]) -> subprocess.CompletedProcess[str]:
    """Run the loop in a shell where `ktui` is this checkout and `restart` acts like a service manager.

    `restart` returns when the node has stopped and is starting again, not when it serves requests.
    """
    status = real.cluster.status()
    cases = " ".join(
        f"{node.id}) set -- {node.name} {node.pid} {node.host}/{node.port};;" for node in status.nodes
    )
    script = f"""
        ktui() {{ {sys.executable} -m ktui "$@"; }}
        restart() {{
            case $1 in {cases} esac
            kill $2 || exit 9
            while (: </dev/tcp/$3) 2>/dev/null; do sleep 0.2; done
            ktui sandbox fault restart $1 --data-dir {status.data_dir} >&2 &
        }}
        {loop.replace("1 2 3", " ".join(map(str, nodes)))}
        wait
    """
    env = {**real.env, "KTUI_BOOTSTRAP_SERVER": real.cluster.bootstrap_servers, "HOME": os.environ["HOME"]}
    return subprocess.run(
        ["bash", "-c", script], env=env, capture_output=True, text=True, timeout=1500, check=False
    )


def test_rolling_restart_script_from_the_manual_causes_no_rejected_writes(five: Real, report: Report) -> None:
    (loop,) = LOOP.findall((ROOT / "docs/guide/maintenance.md").read_text())
    in_a_ring = [[(index + step) % 5 + 1 for step in range(3)] for index in range(PARTITIONS)]
    five.client.create("orders", assignment=in_a_ring, settings={"min.insync.replicas": "2"})
    five.client.create("alone", assignment=[[2]])
    nodes = stop_verdicts(five, "--wait", "2m", "--accept-outage", "alone")
    offline = frozenset[str]().union(*(affected_partitions(node, "offline") for node in nodes.values()))
    assert (len(nodes), offline) == (8, {"alone-0"})
    order = sorted(nodes, key=lambda node: (nodes[node]["is_active_controller"], node))
    servers = five.cluster.bootstrap_servers
    processes = pids(five)

    ran = run(five, loop, (2, 1))
    assert pids(five) == processes, "the loop must stop before an outage"
    assert ran.stdout.startswith("broker 2: no, causes outage")
    assert ran.returncode == 1, "a loop that gives up must not report success"
    # Accept the outage of `alone`, to compare it with the prediction.
    loop = loop.replace("--margin", "--accept-outage alone --margin")

    with ActiveClients(servers, "orders", PARTITIONS, record_bytes=RECORD_BYTES) as clients:
        ran = run(five, loop, order)
    assert pids(five).isdisjoint(processes), ran.stdout + ran.stderr
    assert clients.refused == 0
    assert clients.leaderless == offline
    assert {partition for partition, _ in clients.written} == set(range(PARTITIONS))
    assert clients.written <= clients.read
    figures = f"{len(clients.written)} writes taken, none refused, not tried again: {dict(clients.failed)}"
    report("a round of 5 brokers and 3 controllers", figures)

    wait_until(lambda: all_in_sync(five), SERVER_PATIENCE_S, "all copies are in sync")
    with ActiveClients(servers, "orders", PARTITIONS, record_bytes=RECORD_BYTES) as clients:
        assert run(five, NAIVE, (1, 2, 3)).returncode == 0
    report("3 of these brokers without asking", f"{clients.refused} writes refused")
    assert clients.refused > 0
    assert "until broker" in ran.stderr, "the loop of the guide never had to wait"


def pids(real: Real) -> set[int]:
    """Return the process IDs, checking that all nodes are running."""
    found = {node.pid for node in real.cluster.status().nodes if node.pid is not None}
    assert len(found) == 8
    return found


def all_in_sync(real: Real) -> bool:
    return all(len(seen.isr) == len(seen.replicas) for seen in real.client.metadata().partitions.values())
