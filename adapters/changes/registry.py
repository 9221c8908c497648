"""The registry of all operations. Only a registered operation can run, and each one goes through `ChangeExecutor`."""

from __future__ import annotations

from typing import Any, Final

from ktui.adapters.changes.change import Change
from ktui.adapters.changes.operation import Operation
from ktui.adapters.changes.operations._add_voter import AddVoterOperation
from ktui.adapters.changes.operations._remove_voter import RemoveVoterOperation
from ktui.adapters.changes.operations.abort_transaction import AbortTransactionOperation
from ktui.adapters.changes.operations.add_partitions import AddPartitionsOperation
from ktui.adapters.changes.operations.alter_config import AlterConfigOperation
from ktui.adapters.changes.operations.alter_configs import AlterConfigsOperation
from ktui.adapters.changes.operations.balance import BalanceDisksOperation
from ktui.adapters.changes.operations.cancel_balance import CancelBalanceOperation
from ktui.adapters.changes.operations.cancel_reassignment import CancelReassignmentOperation
from ktui.adapters.changes.operations.clear_throttle import ClearThrottleOperation
from ktui.adapters.changes.operations.create_acls import CreateAclsOperation
from ktui.adapters.changes.operations.create_connector import CreateConnectorOperation
from ktui.adapters.changes.operations.create_topic import CreateTopicOperation
from ktui.adapters.changes.operations.delete_acls import DeleteAclsOperation
from ktui.adapters.changes.operations.delete_connector import DeleteConnectorOperation
from ktui.adapters.changes.operations.delete_group import DeleteGroupOperation
from ktui.adapters.changes.operations.delete_group_offsets import DeleteGroupOffsetsOperation
from ktui.adapters.changes.operations.delete_groups import DeleteGroupsOperation
from ktui.adapters.changes.operations.delete_quota import DeleteQuotaOperation
from ktui.adapters.changes.operations.delete_records import DeleteRecordsOperation
from ktui.adapters.changes.operations.delete_schema import DeleteSchemaOperation
from ktui.adapters.changes.operations.delete_topic import DeleteTopicOperation
from ktui.adapters.changes.operations.delete_topics import DeleteTopicsOperation
from ktui.adapters.changes.operations.delete_user import DeleteUserOperation
from ktui.adapters.changes.operations.edit_connector import EditConnectorOperation
from ktui.adapters.changes.operations.elect_leaders import ElectLeadersOperation
from ktui.adapters.changes.operations.elect_unclean import ElectUncleanOperation
from ktui.adapters.changes.operations.fence_producer import FenceProducerOperation
from ktui.adapters.changes.operations.finalize_upgrade import FinalizeUpgradeOperation
from ktui.adapters.changes.operations.pause_connector import PauseConnectorOperation
from ktui.adapters.changes.operations.produce import ProduceOperation
from ktui.adapters.changes.operations.reassign import ReassignOperation
from ktui.adapters.changes.operations.register_schema import RegisterSchemaOperation
from ktui.adapters.changes.operations.reset_connector_offsets import ResetConnectorOffsetsOperation
from ktui.adapters.changes.operations.reset_offsets import ResetOffsetsOperation
from ktui.adapters.changes.operations.restart_connector import RestartConnectorOperation
from ktui.adapters.changes.operations.restore_topic import RestoreTopicOperation
from ktui.adapters.changes.operations.resume_balance import ResumeBalanceOperation
from ktui.adapters.changes.operations.resume_connector import ResumeConnectorOperation
from ktui.adapters.changes.operations.send_back import SendBackOperation
from ktui.adapters.changes.operations.set_compatibility import SetCompatibilityOperation
from ktui.adapters.changes.operations.set_connector_offsets import SetConnectorOffsetsOperation
from ktui.adapters.changes.operations.set_log_level import SetLogLevelOperation
from ktui.adapters.changes.operations.set_quota import SetQuotaOperation
from ktui.adapters.changes.operations.set_user import SetUserOperation
from ktui.adapters.changes.operations.stop_connector import StopConnectorOperation
from ktui.adapters.changes.operations.unregister_broker import UnregisterBrokerOperation

OPERATIONS: Final[tuple[Operation[Any], ...]] = (
    CreateTopicOperation(),
    DeleteTopicOperation(),
    DeleteTopicsOperation(),
    RestoreTopicOperation(),
    ProduceOperation(),
    SendBackOperation(),
    AddPartitionsOperation(),
    AlterConfigOperation(),
    AlterConfigsOperation(),
    DeleteRecordsOperation(),
    ElectLeadersOperation(),
    ElectUncleanOperation(),
    ReassignOperation(),
    CancelReassignmentOperation(),
    ClearThrottleOperation(),
    BalanceDisksOperation(),
    ResumeBalanceOperation(),
    CancelBalanceOperation(),
    UnregisterBrokerOperation(),
    AddVoterOperation(),
    RemoveVoterOperation(),
    SetLogLevelOperation(),
    FinalizeUpgradeOperation(),
    ResetOffsetsOperation(),
    DeleteGroupOperation(),
    DeleteGroupsOperation(),
    DeleteGroupOffsetsOperation(),
    AbortTransactionOperation(),
    FenceProducerOperation(),
    CreateAclsOperation(),
    DeleteAclsOperation(),
    SetQuotaOperation(),
    DeleteQuotaOperation(),
    SetUserOperation(),
    DeleteUserOperation(),
    RegisterSchemaOperation(),
    SetCompatibilityOperation(),
    DeleteSchemaOperation(),
    RestartConnectorOperation(),
    PauseConnectorOperation(),
    ResumeConnectorOperation(),
    StopConnectorOperation(),
    DeleteConnectorOperation(),
    CreateConnectorOperation(),
    EditConnectorOperation(),
    SetConnectorOffsetsOperation(),
    ResetConnectorOffsetsOperation(),
)

OPERATIONS_BY_NAME: Final = {operation.name: operation for operation in OPERATIONS}
_BY_CHANGE: Final = {operation.change: operation for operation in OPERATIONS}


def operation_for(change: Change) -> Operation[Any]:
    """Return the operation that handles this type of change."""
    return _BY_CHANGE[type(change)]
