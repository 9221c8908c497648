"""The registry of all operations. Only a registered operation can run, and each one goes through `ChangeExecutor`.

An operation is imported on first use, because all of them together take 10 MB and a fifth of a second.
"""

import re
from collections import UserDict
from collections.abc import Callable, Mapping
from functools import cache
from typing import Any, Final

from ktui.adapters.changes.change import Change
from ktui.adapters.changes.operation import Operation
lazy from ktui.adapters.changes.operations.abort_transaction import AbortTransactionOperation
lazy from ktui.adapters.changes.operations.add_partitions import AddPartitionsOperation
lazy from ktui.adapters.changes.operations.add_voter import AddVoterOperation
lazy from ktui.adapters.changes.operations.alter_config import AlterConfigOperation
lazy from ktui.adapters.changes.operations.alter_configs import AlterConfigsOperation
lazy from ktui.adapters.changes.operations.balance import BalanceDisksOperation
lazy from ktui.adapters.changes.operations.cancel_balance import CancelBalanceOperation
lazy from ktui.adapters.changes.operations.cancel_reassignment import CancelReassignmentOperation
lazy from ktui.adapters.changes.operations.clear_throttle import ClearThrottleOperation
lazy from ktui.adapters.changes.operations.create_acls import CreateAclsOperation
lazy from ktui.adapters.changes.operations.create_connector import CreateConnectorOperation
lazy from ktui.adapters.changes.operations.create_topic import CreateTopicOperation
lazy from ktui.adapters.changes.operations.delete_acls import DeleteAclsOperation
lazy from ktui.adapters.changes.operations.delete_connector import DeleteConnectorOperation
lazy from ktui.adapters.changes.operations.delete_group import DeleteGroupOperation
lazy from ktui.adapters.changes.operations.delete_group_offsets import DeleteGroupOffsetsOperation
lazy from ktui.adapters.changes.operations.delete_groups import DeleteGroupsOperation
lazy from ktui.adapters.changes.operations.delete_quota import DeleteQuotaOperation
lazy from ktui.adapters.changes.operations.delete_records import DeleteRecordsOperation
lazy from ktui.adapters.changes.operations.delete_schema import DeleteSchemaOperation
lazy from ktui.adapters.changes.operations.delete_topic import DeleteTopicOperation
lazy from ktui.adapters.changes.operations.delete_topics import DeleteTopicsOperation
lazy from ktui.adapters.changes.operations.delete_user import DeleteUserOperation
lazy from ktui.adapters.changes.operations.edit_connector import EditConnectorOperation
lazy from ktui.adapters.changes.operations.elect_leaders import ElectLeadersOperation
lazy from ktui.adapters.changes.operations.elect_unclean import ElectUncleanOperation
lazy from ktui.adapters.changes.operations.fence_producer import FenceProducerOperation
lazy from ktui.adapters.changes.operations.finalize_upgrade import FinalizeUpgradeOperation
lazy from ktui.adapters.changes.operations.pause_connector import PauseConnectorOperation
lazy from ktui.adapters.changes.operations.produce import ProduceOperation
lazy from ktui.adapters.changes.operations.reassign import ReassignOperation
lazy from ktui.adapters.changes.operations.register_schema import RegisterSchemaOperation
lazy from ktui.adapters.changes.operations.remove_voter import RemoveVoterOperation
lazy from ktui.adapters.changes.operations.reset_connector_offsets import ResetConnectorOffsetsOperation
lazy from ktui.adapters.changes.operations.reset_offsets import ResetOffsetsOperation
lazy from ktui.adapters.changes.operations.restart_connector import RestartConnectorOperation
lazy from ktui.adapters.changes.operations.restore_topic import RestoreTopicOperation
lazy from ktui.adapters.changes.operations.resume_balance import ResumeBalanceOperation
lazy from ktui.adapters.changes.operations.resume_connector import ResumeConnectorOperation
lazy from ktui.adapters.changes.operations.send_back import SendBackOperation
lazy from ktui.adapters.changes.operations.set_compatibility import SetCompatibilityOperation
lazy from ktui.adapters.changes.operations.set_connector_offsets import SetConnectorOffsetsOperation
lazy from ktui.adapters.changes.operations.set_log_level import SetLogLevelOperation
lazy from ktui.adapters.changes.operations.set_quota import SetQuotaOperation
lazy from ktui.adapters.changes.operations.set_user import SetUserOperation
lazy from ktui.adapters.changes.operations.stop_connector import StopConnectorOperation
lazy from ktui.adapters.changes.operations.unregister_broker import UnregisterBrokerOperation

type _Loader = Callable[[], type[Operation[Any]]]

_CLASSES: Final[Mapping[str, _Loader]] = {
    "create-topic": lambda: CreateTopicOperation,
    "delete-topic": lambda: DeleteTopicOperation,
    "delete-topics": lambda: DeleteTopicsOperation,
    "restore-topic": lambda: RestoreTopicOperation,
    "produce": lambda: ProduceOperation,
    "send-back": lambda: SendBackOperation,
    "add-partitions": lambda: AddPartitionsOperation,
    "alter-config": lambda: AlterConfigOperation,
    "alter-configs": lambda: AlterConfigsOperation,
    "delete-records": lambda: DeleteRecordsOperation,
    "elect-leaders": lambda: ElectLeadersOperation,
    "elect-unclean": lambda: ElectUncleanOperation,
    "reassign": lambda: ReassignOperation,
    "cancel-reassignment": lambda: CancelReassignmentOperation,
    "clear-throttle": lambda: ClearThrottleOperation,
    "balance-disks": lambda: BalanceDisksOperation,
    "resume-balance": lambda: ResumeBalanceOperation,
    "cancel-balance": lambda: CancelBalanceOperation,
    "unregister-broker": lambda: UnregisterBrokerOperation,
    "add-voter": lambda: AddVoterOperation,
    "remove-voter": lambda: RemoveVoterOperation,
    "set-log-level": lambda: SetLogLevelOperation,
    "finalize-upgrade": lambda: FinalizeUpgradeOperation,
    "reset-offsets": lambda: ResetOffsetsOperation,
    "delete-group": lambda: DeleteGroupOperation,
    "delete-groups": lambda: DeleteGroupsOperation,
    "delete-group-offsets": lambda: DeleteGroupOffsetsOperation,
    "abort-transaction": lambda: AbortTransactionOperation,
    "fence-producer": lambda: FenceProducerOperation,
    "create-acls": lambda: CreateAclsOperation,
    "delete-acls": lambda: DeleteAclsOperation,
    "set-quota": lambda: SetQuotaOperation,
    "delete-quota": lambda: DeleteQuotaOperation,
    "set-user": lambda: SetUserOperation,
    "delete-user": lambda: DeleteUserOperation,
    "register-schema": lambda: RegisterSchemaOperation,
    "set-compatibility": lambda: SetCompatibilityOperation,
    "delete-schema": lambda: DeleteSchemaOperation,
    "restart-connector": lambda: RestartConnectorOperation,
    "pause-connector": lambda: PauseConnectorOperation,
    "resume-connector": lambda: ResumeConnectorOperation,
    "stop-connector": lambda: StopConnectorOperation,
    "delete-connector": lambda: DeleteConnectorOperation,
    "create-connector": lambda: CreateConnectorOperation,
    "edit-connector": lambda: EditConnectorOperation,
    "set-connector-offsets": lambda: SetConnectorOffsetsOperation,
    "reset-connector-offsets": lambda: ResetConnectorOffsetsOperation,
}
"""The class of each operation, which is named after its change: `delete-topic` applies a `DeleteTopic`."""
_INSTANCES: Final[dict[_Loader, Operation[Any]]] = {}


class _LazyOperations(UserDict[str, Any]):
    """The operations by name. A value that is a loader stands for the single instance of its class."""

    def __getitem__(self, name: str) -> Operation[Any]:
        entry: Operation[Any] | _Loader = self.data[name]
        if isinstance(entry, Operation):
            return entry
        if entry not in _INSTANCES:
            _INSTANCES.setdefault(entry, entry()())  # Another thread may have been faster.
        return _INSTANCES[entry]


OPERATIONS_BY_NAME: Final[Mapping[str, Operation[Any]]] = _LazyOperations(_CLASSES)


def operation_for(change: Change) -> Operation[Any]:
    """Return the operation that handles this type of change. Raises KeyError if none does."""
    operation = OPERATIONS_BY_NAME[_operation_name(type(change).__name__)]
    if operation.change is not type(change):
        raise KeyError(type(change))
    return operation


@cache
def _operation_name(class_name: str) -> str:
    return re.sub(r"\B(?=[A-Z])", "-", class_name).lower()
