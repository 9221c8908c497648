"""With Kafka's default timeouts, a dead broker is flagged long before it is fenced, and keeps one start time."""

import time
from pathlib import Path
from typing import Final

import pytest

from ktui.adapters.cluster.model import BrokerState
from ktui.adapters.live.state_publisher import ClusterState
from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.spec import FaultAction, SandboxMode
from tests.support.clients.independent import Librdkafka, wait_until
from tests.support.live import Live, target
from tests.support.outages.incident import contradictions, is_shown_up
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.production.cluster import production_cluster

pytestmark = [pytest.mark.integration, pytest.mark.extended, pytest.mark.timeout(1_800)]

BROKERS: Final = (1, 2, 3)


class Outages:
    """Injects one fault at a time, and keeps every state until the cluster has recovered."""

    def __init__(self, sandbox: Sandbox, live: Live) -> None:
        self.sandbox = sandbox
        self.live = live
        self.seen: list[tuple[float, ClusterState]] = []
        live.on_state = lambda state: self.seen.append((time.time(), state))

    def wait_until_healthy(self) -> None:
        wait_until(
            lambda: (
                self.seen and not self.seen[-1][1].problems.counted_problems and self.live.snapshot.controller
            ),
            SERVER_PATIENCE_S,
            "no problem is left",
        )

    def run(self, action: FaultAction, broker: int) -> list[str]:
        """Return the contradictions during one outage."""
        self.wait_until_healthy()
        del self.seen[:-1]
        began_at = time.time()
        self.sandbox.inject_fault(action, f"broker-{broker}")
        self.live.wait(lambda now: now.broker(broker).state is BrokerState.MISSING, SERVER_PATIENCE_S)
        restarted = len(self.seen)
        self.sandbox.inject_fault(
            FaultAction.RESUME if action is FaultAction.HANG else FaultAction.RESTART, f"broker-{broker}"
        )
        self.wait_until_healthy()
        flagged_at, self.first = next(each for each in self.seen if not is_shown_up(each[1], broker))
        print(f"{action} broker {broker}: flagged after {flagged_at - began_at:.2f} s", flush=True)  # noqa: T201
        return [*dict.fromkeys(contradictions([state for _, state in self.seen], restarted, broker))]


@pytest.mark.parametrize("mode", [SandboxMode.KRAFT, SandboxMode.ZOOKEEPER])
def test_dead_broker_is_flagged_before_it_is_fenced_and_no_state_contradicts_another(
    mode: SandboxMode, tmp_path: Path
) -> None:
    with production_cluster(mode, tmp_path / "cluster") as sandbox:
        for name in ("orders", "payments"):
            assignment = [[*BROKERS[first:], *BROKERS[:first]] for first in range(3)]
            Librdkafka(sandbox.bootstrap_servers).create(
                name, assignment=assignment, settings={"min.insync.replicas": "2"}
            )
        with Live(target(sandbox.bootstrap_servers)) as live:
            outages = Outages(sandbox, live)
            live.wait(lambda now: len(now.topics) == 2)
            # The silence of a broker that ktui has never reached does not date its outage.
            live.wait(lambda now: tuple(each.id for each in now.brokers if each.version) == BROKERS)
            for broker in BROKERS:
                assert not outages.run(FaultAction.KILL, broker)
                assert outages.first.snapshot.broker(broker).is_refusing
                if mode is SandboxMode.KRAFT:  # Fencing moves the leaders in the same step.
                    assert not any(state.snapshot.topics.health.offline for _, state in outages.seen)
            assert not outages.run(FaultAction.HANG, live.snapshot.controller.id)
