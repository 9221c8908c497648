"""With both replicas of a partition down, the advice never starts the stale one first."""

from pathlib import Path

import pytest

from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.spec import FaultAction
from tests.integration.real import Real
from tests.support.clients.independent import wait_until
from tests.support.patience import SERVER_PATIENCE_S

pytestmark = [pytest.mark.integration, pytest.mark.extended]


def test_status_advises_starting_the_last_leader_first_if_all_replicas_of_a_partition_are_down(
    healed: Sandbox, tmp_path: Path
) -> None:
    real = Real.of(healed, tmp_path)
    name = "start-order"
    real.client.create(name, assignment=[[2, 3]])
    try:
        for stopped, leader in ((2, 3), (3, -1)):
            healed.inject_fault(FaultAction.KILL, f"broker-{stopped}")
            wait_until(
                lambda to=leader: real.client.topic(name)[0].leader == to,
                SERVER_PATIENCE_S,
                "the leader changes",
            )
        lines = real.ktui("status").stdout.splitlines()
        stale = next(line for line in lines if "broker 2 is down" in line or "broker 2 is fenced" in line)
        assert "start broker 3 first" in stale
    finally:
        healed.up()
        real.client.delete(name)
