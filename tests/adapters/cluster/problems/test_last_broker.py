"""No advice names the node that runs the last responding broker, whatever its controller does."""

import pytest

from ktui.adapters.cluster.model import Broker, BrokerState, ClusterSnapshot, ControllerProbe, Mode
from ktui.adapters.cluster.problems.controllers import check_controllers
from ktui.adapters.cluster.problems.node_states import NodeCondition, probed_voter_health


@pytest.mark.parametrize(("running", "blamed"), [({1}, (2, 3)), (set(), (1, 2, 3))])
def test_silent_controller_is_not_down_if_its_broker_is_the_last_one(
    running: set[int], blamed: tuple[int, ...]
) -> None:
    snapshot = ClusterSnapshot(
        mode=Mode.KRAFT,
        has_no_controller=True,
        brokers=tuple(
            Broker(node, "host", node, None, BrokerState.UP if node in running else BrokerState.MISSING)
            for node in (1, 2, 3)
        ),
        controllers=tuple(ControllerProbe(node, f"host:{node}", False, since=100.0) for node in (1, 2, 3)),
    )

    lost_quorum, *missing = check_controllers(snapshot)

    assert lost_quorum.subject.controllers == tuple(each.subject.controller for each in missing) == blamed
    states = {probe.id: probed_voter_health(snapshot, probe).condition for probe in snapshot.controllers}
    assert tuple(node for node, state in states.items() if state is NodeCondition.DOWN) == blamed
