"""Has Kafka validate a planned change, where that is possible, permitted and harmless."""

from collections.abc import Collection, Sequence
from dataclasses import replace
from functools import partial
from typing import Final

from ktui.adapters.changes.broker_availability import read_fenced
from ktui.adapters.changes.change import Change
from ktui.adapters.changes.guard import GuardName
from ktui.adapters.changes.operation import Operation, PlanContext
from ktui.adapters.changes.optional_reads import best_effort, unknown_to_none
from ktui.adapters.changes.plan import ChangePlan
from ktui.adapters.changes.registry import operation_for
from ktui.adapters.changes.validate_only import might_apply_validation
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.cluster.model import Mode
from ktui.adapters.common.errors import AdapterError, AuthorizationError, RequestError, WrongClusterError
from ktui.adapters.common.request_errors import kafka_error
lazy from ktui.adapters.acls.quota_precedence import CLIENT, USER
lazy from ktui.adapters.acls.requests.client_quotas import describe_quotas
lazy from ktui.adapters.changes.executor import ChangeExecutor

NO_VALIDATION: Final = "Kafka has no way to validate this kind of change"
_NO_VERDICT: Final = frozenset({ErrorCode.REQUEST_TIMED_OUT, ErrorCode.NOT_CONTROLLER})
_CLIENT_ID: Final = "ktui"
_MAX_NEW_PARTITIONS: Final = 10_000
ONE_PARTITION: Final = (
    "Kafka validated only one partition, because validation counts toward your controller mutation quota."
)


async def validate_if_possible(executor: ChangeExecutor, plan: ChangePlan) -> tuple[ChangePlan, str | None]:
    """Return the plan with any new warning, and why Kafka gave no verdict, or None if it accepts the change.

    Raises RequestError if Kafka rejects the change.
    """
    if not operation_for(plan.change).supports_validation:
        return plan, NO_VALIDATION
    if any(refusal.guard is not GuardName.LOCKED for refusal in plan.refusals):
        return plan, "it would be blocked"
    smaller: Change | None = None
    try:
        context = executor.plan_context(await executor.admin.identity())
        if obstacle := await validation_obstacle(context):
            return plan, obstacle
        smaller = await _within_quota(context, plan)
        await executor.validate(smaller or plan.change)
    except AdapterError as error:
        if (reason := lack_of_verdict(error, is_reduced=smaller is not None)) is None:
            raise
        return plan, reason
    return plan if smaller is None else replace(plan, warnings=(*plan.warnings, ONE_PARTITION)), None


async def validation_obstacle(context: PlanContext, api: ApiKey | None = None) -> str | None:
    """Return why ktui must not send a validation of its own accord, or None if it may."""
    identity = context.identity
    if reason := might_apply_validation(identity, api):
        return reason
    if context.snapshot.has_no_controller:
        return "the cluster has no active controller"
    # Outside a dry run, the user is preparing the real request, which carries the same risk.
    may_block = context.target.is_dry_run and identity.mode is not Mode.KRAFT
    can_read = context.can_read_zookeeper
    if may_block and not (can_read and await can_read()):
        return "ktui cannot read ZooKeeper, and during an outage the request blocks a broker thread"
    return None


def lack_of_verdict(error: AdapterError, *, is_reduced: bool) -> str | None:
    """Return why a failed validation says nothing about the change, or None if the change would fail too."""
    if isinstance(error, AuthorizationError):
        return "you lack the permission to make it"
    if not isinstance(error, RequestError):
        return None if isinstance(error, WrongClusterError) else str(error).rstrip(".")
    if error.code == ErrorCode.THROTTLING_QUOTA_EXCEEDED:
        return "your controller mutation quota is used up for now"
    if error.code == ErrorCode.POLICY_VIOLATION and is_reduced:
        return (
            f"ktui tried only one partition to save your mutation quota, and a policy rejected that ({error})"
        )
    return str(error).rstrip(".") if error.code in _NO_VERDICT else None


async def _within_quota(context: PlanContext, plan: ChangePlan) -> Change | None:
    """Return a change with one partition if validating the real one is known to spend a quota.

    Raises RequestError if the real one exceeds KRaft's limit, which some releases check only after charging the quota.
    """
    operation: Operation[Change] = operation_for(plan.change)
    count = operation.new_partitions(plan, plan.change)
    if count in (0, 1) or not await is_validation_charged(context):
        return None
    if count is not None and count > _MAX_NEW_PARTITIONS:
        text = (
            f"{operation.not_done_text(plan.change)}: KRaft creates at most {_MAX_NEW_PARTITIONS:,} partitions per "
            f"request, not {count:,}. Add the partitions in several steps."
        )
        raise kafka_error(ErrorCode.POLICY_VIOLATION, text)
    factor = plan.impact.replication_factor if plan.impact else None
    fenced = await read_fenced(context) or ()
    doubt = partial(_doubt, factor=factor, active=context.identity.brokers, fenced=fenced)
    return operation.with_one_partition(plan, plan.change, doubt)


def _doubt(
    replicas: Sequence[int], *, factor: int | None, active: Collection[int], fenced: Collection[int]
) -> int:
    """Rank an assigned partition by how likely Kafka is to reject it. An inactive broker may still be registered."""
    inactive = {broker for broker in replicas if broker not in active}
    is_malformed = len(set(replicas)) < len(replicas) or factor not in (None, len(replicas))
    if is_malformed or len(inactive) == len(replicas):
        return len(replicas) + 1
    return len(inactive.difference(fenced))


async def is_validation_charged(context: PlanContext) -> bool:
    """Return whether a validation is known to count toward a mutation quota. Only KRaft charges it."""
    if context.identity.mode is Mode.ZOOKEEPER:
        return False
    reading = context.admin.client.on_any_broker(ApiKey.DESCRIBE_CLIENT_QUOTAS, describe_quotas)
    quotas = unknown_to_none(await best_effort(reading, within_s=context.target.timeout_s)) or ()
    own = {USER: context.principal and context.principal.removeprefix("User:"), CLIENT: _CLIENT_ID}
    return any(
        "controller_mutation_rate" in quota.limits
        and all(name is None or name == own.get(kind) for kind, name in quota.entity.items())
        for quota in quotas
    )
