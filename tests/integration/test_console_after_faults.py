"""The console's memory on a real cluster whose brokers fail and return repeatedly."""

from pathlib import Path

import pytest

from ktui.adapters.sandbox.spec import FaultAction, SandboxMode, SandboxSpec
from tests.support.clients.independent import Librdkafka, wait_until
from tests.support.clusters.big_cluster import FIRST_SIMULATED_ID, BigCluster
from tests.support.clusters.factory import running_sandbox
from tests.support.figures import Report
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.programs.process_costs import resident_mb
from tests.support.programs.terminal import Terminal, ktui

pytestmark = [pytest.mark.integration, pytest.mark.extended, pytest.mark.kraft, pytest.mark.timeout(3600)]

BROKERS = 30
AT_ONCE = 10
FAULTS = 2_400
STEP = 400
SESSION_S = 3.0
LIMIT_MB = 250
KILLED = 45
LEFT_MB = 0.15
"""The most that each kill may add: the events of 240 partitions, but no connection."""


def test_memory_of_the_console_levels_off_under_repeated_broker_failures(report: Report) -> None:
    """The controller fences and unfences brokers, which changes leaders and ISRs each time."""
    held_mb = []
    with BigCluster(12, 20, simulated_broker_count=BROKERS, session_timeout_s=SESSION_S) as cluster:
        client = Librdkafka(cluster.bootstrap_servers)
        with Terminal(ktui("-b", cluster.bootstrap_servers)) as terminal:
            terminal.wait_for("live")
            at_first = resident_mb(terminal.pid)
            for faults in range(AT_ONCE, FAULTS + 1, AT_ONCE):
                _fault(cluster, client, faults)
                if faults % STEP == 0:
                    held_mb.append(resident_mb(terminal.pid))
                    report(f"resident after {faults:,} dead brokers", f"{held_mb[-1]:.0f} MB")
    report("resident before", f"{at_first:.0f} MB")
    assert held_mb[-1] < LIMIT_MB
    assert held_mb[-1] < 1.05 * held_mb[-2], "it has an end"


def test_console_memory_stays_flat_when_a_broker_is_repeatedly_killed_and_restarted(
    report: Report, tmp_path: Path
) -> None:
    """A real broker is killed and restarted while the console polls it."""
    held_mb = []
    with running_sandbox(SandboxSpec(SandboxMode.KRAFT, tmp_path), has_faults=True) as sandbox:
        client = Librdkafka(sandbox.bootstrap_servers)
        client.create("some", 80, 3)
        with Terminal(ktui("-b", sandbox.bootstrap_servers)) as terminal:
            terminal.wait_for("● OK")
            for number in range(1, KILLED + 1):
                sandbox.inject_fault(FaultAction.KILL, "broker-3")
                wait_until(lambda: len(client.brokers()) == 2, SERVER_PATIENCE_S, "it is gone")
                sandbox.inject_fault(FaultAction.RESTART, "broker-3")
                wait_until(lambda: len(client.brokers()) == 3, SERVER_PATIENCE_S, "it is back")
                if number % (KILLED // 3) == 0:
                    held_mb.append(resident_mb(terminal.pid))
                    report(f"resident after a real broker was killed {number} times", f"{held_mb[-1]:.0f} MB")
    assert held_mb[-1] - held_mb[0] < KILLED * LEFT_MB


def _fault(cluster: BigCluster, client: Librdkafka, first: int) -> None:
    """Silence some brokers until they are fenced, and then bring them back."""
    assert cluster.made_up is not None
    cluster.made_up.silent = {FIRST_SIMULATED_ID + (first + number) % BROKERS for number in range(AT_ONCE)}
    wait_until(lambda: len(client.brokers()) <= 1 + BROKERS - AT_ONCE, SERVER_PATIENCE_S, "they are fenced")
    cluster.made_up.silent = set()
    wait_until(lambda: len(client.brokers()) == 1 + BROKERS, SERVER_PATIENCE_S, "they are back")
