"""A change that is already in effect is not a failure, so that scripts can be rerun."""

import pytest

from ktui.adapters.changes.change import Change
from ktui.adapters.changes.operations.add_partitions import AddPartitions
from ktui.adapters.changes.operations.clear_throttle import ClearThrottle
from ktui.adapters.changes.operations.create_acls import CreateAcls
from ktui.adapters.changes.operations.delete_acls import DeleteAcls
from ktui.adapters.changes.operations.delete_group_offsets import DeleteGroupOffsets
from ktui.adapters.changes.operations.delete_records import DeleteRecords
from ktui.adapters.changes.operations.edit_connector import EditConnector
from ktui.adapters.changes.operations.elect_leaders import ElectLeaders
from ktui.adapters.changes.operations.register_schema import RegisterSchema
from ktui.adapters.changes.operations.restart_connector import RestartConnector
from ktui.adapters.changes.operations.set_compatibility import SetCompatibility
from ktui.adapters.changes.operations.set_connector_offsets import SetConnectorOffsets
from ktui.adapters.common.errors import NothingToDoError, RequestError
from ktui.adapters.common.secret import Secret
from ktui.adapters.connectors.offsets import parse_offsets
from ktui.tui.cli.exits import ExitCode, exit_code_for
from tests.adapters.changes.audit_lines import Make
from tests.adapters.changes.examples import CONNECT, REGISTRY
from tests.adapters.changes.scenarios import READ, with_groups
from tests.support.clusters.simulated.cluster import SimulatedCluster


@pytest.mark.parametrize(
    ("change", "state"),
    [
        (AddPartitions("orders", 2), ""),
        (DeleteRecords("orders", time_ms=0), ""),
        (ElectLeaders({"orders": (0,)}), ""),
        (ClearThrottle(), ""),
        (CreateAcls((READ,)), ""),
        (RestartConnector(CONNECT, "to-s3"), "RUNNING"),
        (EditConnector(CONNECT, "to-s3", {"topics": Secret("orders")}), "RUNNING"),
        (SetConnectorOffsets(CONNECT, "to-s3", tuple(parse_offsets(["orders:0=42"]))), "STOPPED"),
        (RegisterSchema(REGISTRY, "orders-value", "order.avsc", '"string"', "AVRO"), ""),
        (SetCompatibility(REGISTRY, None, "BACKWARD"), ""),
    ],
    ids=lambda value: type(value).__name__ if isinstance(value, Change) else "",
)
async def test_exit_code_is_zero_if_the_requested_change_is_already_in_effect(
    cluster: SimulatedCluster, operator_of: Make, change: Change, state: str
) -> None:
    with_groups(cluster)
    CONNECT.reset_for(cluster, state)
    REGISTRY.reset_for(cluster)
    with pytest.raises(NothingToDoError) as caught:
        await operator_of().plan(change)
    assert exit_code_for(caught.value) == ExitCode.DONE


@pytest.mark.slow
@pytest.mark.parametrize(
    "change",
    [DeleteAcls((READ,)), DeleteGroupOffsets("billing", ("others",)), AddPartitions("orders", 1)],
    ids=lambda change: type(change).__name__,
)
async def test_impossible_change_gets_the_refused_exit_code(
    cluster: SimulatedCluster, operator_of: Make, change: Change
) -> None:
    with_groups(cluster).acls = []
    with pytest.raises(RequestError) as caught:
        await operator_of().plan(change)
    assert exit_code_for(caught.value) == ExitCode.REFUSED
