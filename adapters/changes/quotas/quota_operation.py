"""The base operation for setting and deleting client quotas, and the text of their plans."""

from abc import abstractmethod
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import field
from functools import partial
from typing import ClassVar, Final

from ktui.adapters.acls.model import Quota, quote_if_padded
from ktui.adapters.acls.quota_limits import BY_KEY, quota_display_name, value_text
from ktui.adapters.acls.quota_precedence import (
    ADDRESS,
    CLIENT,
    USER,
    Entity,
    entity_text,
    fallback_quotas,
    is_default_entity,
)
from ktui.adapters.acls.requests.client_quotas import alter_quota, describe_quotas
from ktui.adapters.changes.change import Change, ChangeSubject, SubjectKind
from ktui.adapters.changes.evidence import ChangeEvidence, Proof
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.operation import ApplyContext, Operation
from ktui.adapters.changes.plan import ChangePlan
from ktui.adapters.changes.preconditions import Preconditions, unchanged
from ktui.adapters.changes.quotas.quota_fields import check_entity
from ktui.adapters.changes.refusals import refusal_error
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.requests.change_result import ChangeResult
from ktui.adapters.common.errors import RequestError
from ktui.adapters.common.formats import and_more
from ktui.frozen import frozen

_MAX_LISTED_QUOTAS: Final = 5
Limits = Mapping[str, float | None]


@frozen
class QuotaChange(Change):
    """The base class for changes to the quotas of a user, client ID or IP address."""

    entity: Entity
    limits: Limits = field(default_factory=dict)
    """The new quotas by Kafka key, where None removes a quota. Planning keeps only those that change."""
    before: Mapping[str, float] | None = None
    """All the entity's quotas when the plan was made."""


class QuotaOperation[Q: QuotaChange](Operation[Q]):
    """The base class for operations that send AlterClientQuotas and read the quotas back to verify."""

    supports_validation = True
    did: ClassVar[str]
    """The past-tense verb that starts the success message, such as `Set`."""

    def check(self, change: Q) -> None:
        """Raise ConfigError if the quota entity is invalid."""
        check_entity(change.entity)

    def subject(self, change: Q) -> ChangeSubject:
        return ChangeSubject(SubjectKind.QUOTA, (entity_text(change.entity),))

    def parameters(self, plan: ChangePlan, change: Q) -> Mapping[str, object]:
        return {"limits": dict(change.limits), "before": dict(change.before or {})}

    @abstractmethod
    def describe_limits(self, change: Q) -> str:
        """Return the changed quotas as text for the success message."""

    @abstractmethod
    async def limits(self, admin: BrokerAdmin, change: Q) -> Limits:
        """Return the quota values to send, even for a change that has not been planned."""

    def preconditions(self, change: Q) -> Preconditions:
        async def read(admin: BrokerAdmin) -> Limits:
            return limits_for_entity(await fetch_all_quotas(admin), change.entity)

        if change.before is not None:
            yield unchanged("quotas", change.before, read, self.not_done_text(change))

    async def validate(self, admin: BrokerAdmin, change: Q, timeout_s: float) -> ChangeResult:
        """Send the request in validate-only mode. Raises RequestError if it is rejected."""
        limits = await self.limits(admin, change)
        result = await _send_request(admin, change.entity, limits, timeout_s, validate_only=True)
        if result.code:
            raise self._request_error(change, result)
        return result

    async def apply(self, context: ApplyContext, plan: ChangePlan, change: Q) -> ChangeEvidence:
        context.report_sent(plan)
        sending = _send_request(
            context.admin, change.entity, change.limits, context.timeout_s, validate_only=False
        )
        result, lost = await context.await_result(sending)
        if result is not None and result.code:
            raise self._request_error(change, result)
        entity = entity_text(change.entity)
        return ChangeEvidence(
            lost,
            await context.wait_for_proof(
                Proof(change.limits, partial(_read_changed_limits, context.admin, change))
            ),
            done=f"{self.did} quotas for {entity}: {self.describe_limits(change)}.",
            unknown=f"It is unknown whether the quotas for {entity} were changed.",
            unconfirmed=f"The quota change for {entity} was accepted, but the broker does not report it yet.",
        )

    def _request_error(self, change: Q, result: ChangeResult) -> RequestError:
        """Convert a failed AlterClientQuotas result into a RequestError."""
        return refusal_error(result, self.not_done_text(change), needs="AlterConfigs on Cluster")


async def fetch_all_quotas(admin: BrokerAdmin) -> tuple[Quota, ...]:
    """Return all client quotas of the cluster. Raises AuthorizationError without DescribeConfigs on the cluster."""
    return await admin.client.on_any_broker(ApiKey.DESCRIBE_CLIENT_QUOTAS, describe_quotas)


def limits_for_entity(quotas: Sequence[Quota], entity: Entity) -> Mapping[str, float]:
    """Return the quota values that are set for exactly this entity, or an empty mapping."""
    return next((quota.limits for quota in quotas if quota.entity == entity), {})


async def _read_changed_limits(admin: BrokerAdmin, change: QuotaChange) -> Limits:
    """Read the current value of each quota in the change, with None for those that are not set."""
    current = limits_for_entity(await fetch_all_quotas(admin), change.entity)
    return {key: current.get(key) for key in change.limits}


async def _send_request(
    admin: BrokerAdmin, entity: Entity, limits: Limits, timeout_s: float, *, validate_only: bool
) -> ChangeResult:
    """Send AlterClientQuotas to the controller and return its result."""
    send = partial(alter_quota, entity=entity, limits=limits, validate_only=validate_only)
    return await admin.client.on_controller(send, timeout_s)


def quota_diff_lines(before: Mapping[str, float], limits: Limits) -> tuple[str, ...]:
    """Return a plan line for each quota, such as `producer rate   10 MB/s → 20 MB/s`."""
    width = max(len(quota_display_name(key)) for key in limits)
    return tuple(
        f"{quota_display_name(key):<{width}}   {value_text(key, before.get(key))} → {value_text(key, value)}"
        for key, value in limits.items()
    )


def describe_quota_scope(entity: Entity) -> str:
    """Return a sentence that says which clients a quota applies to, and whether they share it."""
    if ADDRESS in entity:
        if entity[ADDRESS] is None:
            return "The quota applies to each IP address that has no quota of its own."
        return f"The quota applies to connections from {entity[ADDRESS]}."
    user, client = (
        None if name is None else name and quote_if_padded(name)
        for name in (entity.get(USER, ""), entity.get(CLIENT, ""))
    )
    if not is_default_entity(entity):
        client_clause = f" with client ID {client}" if client else ""
        user_clause = f" of user {user}" if user else ""
        return f"The quota is shared by all clients{user_clause}{client_clause}."
    client_text = "each client ID" if client is None else f"client ID {client}" if client else ""
    user_text = "each user" if user is None else f"user {user}" if user else ""
    return (
        f"The quota applies separately to {' of '.join(filter(None, (client_text, user_text)))}, unless a more "
        "specific quota exists."
    )


def per_broker_notes(limits: Limits, brokers: int) -> Iterator[str]:
    """Yield a note that the quota is enforced per broker and not cluster-wide, where that applies."""
    is_per_broker = any(
        value is not None and (key not in BY_KEY or BY_KEY[key].is_per_broker)
        for key, value in limits.items()
    )
    if is_per_broker and brokers > 1:
        yield f"Quotas are enforced per broker, so {brokers} brokers allow up to {brokers} times this rate in total."


def fallback_quota_warnings(entity: Entity, limits: Limits, quotas: Sequence[Quota]) -> Iterator[str]:
    """Yield warnings that say which other quotas, if any, apply once these quotas are removed."""
    removed = [key for key, value in limits.items() if value is None]
    fallbacks = {key: list(fallback_quotas(entity, key, quotas)) for key in removed}
    for key, found in fallbacks.items():
        if found:
            yield (
                f"After this change, the {quota_display_name(key)} is limited only by the quota for "
                f"{format_quota_list(key, found)}."
            )
    if removed and not any(fallbacks.values()):
        yield "No other quota will apply."


def format_quota_list(key: str, quotas: Sequence[Quota]) -> str:
    """List entities with their value for one quota, as in `user alice (5 MB/s), user bob (1 MB/s) and 3 more`."""
    entries = [
        f"{entity_text(quota.entity)} ({value_text(key, quota.limits[key])})"
        for quota in quotas[:_MAX_LISTED_QUOTAS]
    ]
    more = and_more(len(quotas) - _MAX_LISTED_QUOTAS)
    return f"{', '.join(entries)}{more}"
