"""`ktui broker may-stop` on a real cluster: a broker that has just died no longer counts."""

from collections.abc import Iterator
from pathlib import Path

import pytest

from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.spec import FaultAction
from tests.integration.real import Real
from tests.integration.safe_to_stop_command import ACCEPT_ALL, affected_partitions, stop_verdicts

pytestmark = pytest.mark.integration


@pytest.fixture
def real(healed: Sandbox, tmp_path: Path) -> Iterator[Real]:
    made = Real.of(healed, tmp_path)
    topics = {"stop-three": [[1, 2, 3]], "stop-two": [[1, 2]], "stop-one": [[1]]}
    for name, assignment in topics.items():
        made.client.create(name, assignment=assignment, settings={"min.insync.replicas": "2"})
    yield made
    healed.up()
    for name in topics:
        made.client.delete(name)


def test_broker_is_reported_as_unsafe_to_stop_immediately_after_another_broker_is_killed(real: Real) -> None:
    assert real.ktui("broker", "safe-to-stop", "1", "--accept-outage", "stop-one").returncode == 1
    node = stop_verdicts(real, "1", *ACCEPT_ALL)[1]
    assert node["may_stop"], node
    assert {"stop-one-0"} <= affected_partitions(node, "offline")
    assert {"stop-two-0"} <= affected_partitions(node, "refuses-writes")
    assert "stop-three-0" not in affected_partitions(node, "offline", "refuses-writes")
    real.cluster.inject_fault(FaultAction.KILL, "broker-3")
    node = stop_verdicts(real, "1", *ACCEPT_ALL)[1]
    assert not node["may_stop"]
    assert {"stop-three-0", "stop-two-0"} <= affected_partitions(node, "refuses-writes")
    assert real.ktui("broker", "may-stop", "1", *ACCEPT_ALL).returncode == 1
    real.cluster.inject_fault(FaultAction.RESTART, "broker-3")
    assert real.done("broker", "may-stop", "1", "--wait", "2m", *ACCEPT_ALL).startswith("broker 1: yes")
