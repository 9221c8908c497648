"""The registry of all operations. Only a registered operation can run, and each one goes through `ChangeExecutor`.

An operation is imported on first use, because all of them together take 10 MB and a fifth of a second.
"""

from __future__ import annotations

from collections import UserDict
from collections.abc import Mapping
from importlib import import_module
from typing import Any, Final

from ktui.adapters.changes.change import Change
from ktui.adapters.changes.operation import Operation

_CLASSES: Final = {
    "create-topic": "create_topic.CreateTopicOperation",
    "delete-topic": "delete_topic.DeleteTopicOperation",
    "delete-topics": "delete_topics.DeleteTopicsOperation",
    "restore-topic": "restore_topic.RestoreTopicOperation",
    "produce": "produce.ProduceOperation",
    "send-back": "send_back.SendBackOperation",
    "add-partitions": "add_partitions.AddPartitionsOperation",
    "alter-config": "alter_config.AlterConfigOperation",
    "alter-configs": "alter_configs.AlterConfigsOperation",
    "delete-records": "delete_records.DeleteRecordsOperation",
    "elect-leaders": "elect_leaders.ElectLeadersOperation",
    "elect-unclean": "elect_unclean.ElectUncleanOperation",
    "reassign": "reassign.ReassignOperation",
    "cancel-reassignment": "cancel_reassignment.CancelReassignmentOperation",
    "clear-throttle": "clear_throttle.ClearThrottleOperation",
    "balance-disks": "balance.BalanceDisksOperation",
    "resume-balance": "resume_balance.ResumeBalanceOperation",
    "cancel-balance": "cancel_balance.CancelBalanceOperation",
    "unregister-broker": "unregister_broker.UnregisterBrokerOperation",
    "add-voter": "add_voter.AddVoterOperation",
    "remove-voter": "remove_voter.RemoveVoterOperation",
    "set-log-level": "set_log_level.SetLogLevelOperation",
    "finalize-upgrade": "finalize_upgrade.FinalizeUpgradeOperation",
    "reset-offsets": "reset_offsets.ResetOffsetsOperation",
    "delete-group": "delete_group.DeleteGroupOperation",
    "delete-groups": "delete_groups.DeleteGroupsOperation",
    "delete-group-offsets": "delete_group_offsets.DeleteGroupOffsetsOperation",
    "abort-transaction": "abort_transaction.AbortTransactionOperation",
    "fence-producer": "fence_producer.FenceProducerOperation",
    "create-acls": "create_acls.CreateAclsOperation",
    "delete-acls": "delete_acls.DeleteAclsOperation",
    "set-quota": "set_quota.SetQuotaOperation",
    "delete-quota": "delete_quota.DeleteQuotaOperation",
    "set-user": "set_user.SetUserOperation",
    "delete-user": "delete_user.DeleteUserOperation",
    "register-schema": "register_schema.RegisterSchemaOperation",
    "set-compatibility": "set_compatibility.SetCompatibilityOperation",
    "delete-schema": "delete_schema.DeleteSchemaOperation",
    "restart-connector": "restart_connector.RestartConnectorOperation",
    "pause-connector": "pause_connector.PauseConnectorOperation",
    "resume-connector": "resume_connector.ResumeConnectorOperation",
    "stop-connector": "stop_connector.StopConnectorOperation",
    "delete-connector": "delete_connector.DeleteConnectorOperation",
    "create-connector": "create_connector.CreateConnectorOperation",
    "edit-connector": "edit_connector.EditConnectorOperation",
    "set-connector-offsets": "set_connector_offsets.SetConnectorOffsetsOperation",
    "reset-connector-offsets": "reset_connector_offsets.ResetConnectorOffsetsOperation",
}
"""The module in `operations/` and the class of each operation. The class for the change `X` is `XOperation`."""
_NAMES_BY_CLASS: Final = {path.partition(".")[2]: name for name, path in _CLASSES.items()}
_INSTANCES: Final[dict[str, Operation[Any]]] = {}


class _LazyOperations(UserDict[str, Any]):
    """The operations by name. A value that is the path of a class stands for its single instance."""

    def __getitem__(self, name: str) -> Operation[Any]:
        entry: Operation[Any] | str = self.data[name]
        if not isinstance(entry, str):
            return entry
        if entry not in _INSTANCES:
            module, _, class_name = entry.partition(".")
            create = getattr(import_module(f"ktui.adapters.changes.operations.{module}"), class_name)
            _INSTANCES.setdefault(entry, create())  # Another thread may have been faster.
        return _INSTANCES[entry]


OPERATIONS_BY_NAME: Final[Mapping[str, Operation[Any]]] = _LazyOperations(_CLASSES)


def operation_for(change: Change) -> Operation[Any]:
    """Return the operation that handles this type of change. Raises KeyError if none does."""
    operation = OPERATIONS_BY_NAME[_NAMES_BY_CLASS[f"{type(change).__name__}Operation"]]
    if operation.change is not type(change):
        raise KeyError(type(change))
    return operation
