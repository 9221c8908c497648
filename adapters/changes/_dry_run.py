"""Has Kafka validate the change of a dry run, where that is possible, permitted and harmless."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ktui.adapters.changes._validate_only import EARLY_KRAFT
from ktui.adapters.changes.guard import GuardName
from ktui.adapters.changes.operation import Operation
from ktui.adapters.changes.plan import ChangePlan
from ktui.adapters.changes.registry import operation_for
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.cluster.compatible import KAFKA_COMPATIBLE
from ktui.adapters.cluster.model import Mode
from ktui.adapters.common.errors import AdapterError, AuthorizationError, RequestError, WrongClusterError

if TYPE_CHECKING:
    from ktui.adapters.changes.executor import ChangeExecutor

NO_VALIDATION: Final = "Kafka has no way to validate this kind of change"
_NO_VERDICT: Final = frozenset(
    {ErrorCode.REQUEST_TIMED_OUT, ErrorCode.NOT_CONTROLLER, ErrorCode.THROTTLING_QUOTA_EXCEEDED}
)


async def validate_if_possible(executor: ChangeExecutor, plan: ChangePlan) -> str | None:
    """Return None if Kafka accepts the change, or why it gave no verdict. Raises RequestError if it rejects it."""
    try:
        if obstacle := await _obstacle(executor, plan):
            return obstacle
        await executor.validate(plan.change)
    except AuthorizationError:
        return "you lack the permission to make it"
    except AdapterError as error:
        if isinstance(error, WrongClusterError) or (
            isinstance(error, RequestError) and error.code not in _NO_VERDICT
        ):
            raise
        return str(error).rstrip(".")
    return None


async def _obstacle(executor: ChangeExecutor, plan: ChangePlan) -> str | None:
    if type(operation_for(plan.change)).validate is Operation.validate:
        return NO_VALIDATION
    if any(refusal.guard is not GuardName.LOCKED for refusal in plan.refusals):
        return "it would be blocked"
    release = None if plan.mode is Mode.UNKNOWN else (await executor.admin.identity()).release
    if release in (None, KAFKA_COMPATIBLE):
        return "a server other than Apache Kafka might apply it instead"
    if plan.mode is Mode.KRAFT and release in EARLY_KRAFT:
        return f"Kafka {release} in KRaft mode might apply it instead"
    if executor.snapshot().has_no_controller:
        return "the cluster has no active controller"
    if plan.mode is not Mode.KRAFT and not await executor._can_read_zookeeper():
        return "ktui cannot read ZooKeeper, and during an outage the request blocks a broker thread"
    return None
