"""Topologies that need a cluster of their own: combined nodes, and a migration from ZooKeeper to KRaft."""

import asyncio
import json
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from ktui.adapters.cluster.model import BrokerState
from ktui.adapters.live.oneshot import open_cluster
from ktui.adapters.sandbox.spec import FaultAction, SandboxMode, SandboxSpec
from tests.integration.real import Real
from tests.integration.safe_to_stop_command import ACCEPT_ALL, stop_verdicts
from tests.support.clients.independent import wait_until
from tests.support.clusters.factory import running_sandbox
from tests.support.clusters.migration import migrate
from tests.support.live import target
from tests.support.patience import SERVER_PATIENCE_S

pytestmark = [pytest.mark.integration, pytest.mark.extended]


@contextmanager
def running(spec: SandboxSpec) -> Iterator[Real]:
    with running_sandbox(spec, has_faults=True) as sandbox:
        yield Real.of(sandbox, spec.data_dir.parent)


async def test_combined_nodes_are_reported_missing_when_their_death_breaks_the_quorum(tmp_path: Path) -> None:
    """No controller is left to fence them, so the surviving broker keeps listing them."""
    with running(SandboxSpec(SandboxMode.KRAFT, tmp_path / "cluster", is_combined=True)) as real:
        nodes = stop_verdicts(real, "--wait", "2m")
        assert [(node["role"], node["answer"]) for node in nodes.values()] == [("both", "yes")] * 3
        async with open_cluster(target(real.cluster.bootstrap_servers)) as cluster:
            await cluster.snapshot()
            for name in ("broker-1", "broker-2"):
                real.cluster.inject_fault(FaultAction.KILL, name)
            expected = [BrokerState.MISSING, BrokerState.MISSING, BrokerState.UP]
            async with asyncio.timeout(SERVER_PATIENCE_S):
                while [broker.state for broker in cluster.newest().brokers] != expected:  # noqa: ASYNC110
                    await asyncio.sleep(0.1)
        assert stop_verdicts(real, "3")[3]["answer"] == "no"
        assert real.ktui("status").returncode == 1


def test_broker_is_not_safe_to_stop_during_a_migration_if_the_kraft_controller_is_down(
    tmp_path: Path,
) -> None:
    with running(SandboxSpec(SandboxMode.ZOOKEEPER, tmp_path / "cluster", brokers=1)) as real:
        real.client.create("orders")
        status = migrate(real.cluster)
        assert stop_verdicts(real, "1", *ACCEPT_ALL)[1]["unverified"] == ["controller"]
        direct = ("-z", str(status.zookeeper), "--bootstrap-controller", str(status.bootstrap_controllers))

        def is_migrating() -> bool:
            return bool(json.loads(real.ktui("status", "--json", *direct).stdout)["mode"] == "migrating")

        wait_until(is_migrating, SERVER_PATIENCE_S, "the KRaft controller has taken over")
        assert stop_verdicts(real, "1", "--wait", "2m", *ACCEPT_ALL, *direct)[1]["answer"] == "yes"
        real.cluster.inject_fault(FaultAction.KILL, "controller-101")
        for options in ((), direct):
            assert not stop_verdicts(real, "1", *ACCEPT_ALL, *options)[1]["may_stop"]
