"""Predicts the harms of an ACL change: lockouts, and a first or last ACL that changes everyone's access.

Where the value of `allow.everyone.if.no.acl.found` is not proven, clients that use a resource without ACLs are the
evidence that it is true. Only super users could do that otherwise.
"""

from collections.abc import Awaitable, Iterable, Mapping, Sequence
from dataclasses import replace
from typing import Final

from ktui.adapters.acls.evaluate import OPERATIONS, AccessDecision, evaluate_access
from ktui.adapters.acls.model import (
    ANY_NAME,
    ANY_PRINCIPAL,
    CLUSTER_NAME,
    AclEntry,
    AclPatternType,
    ResourceKind,
)
from ktui.adapters.changes.acls.authorizer import (
    ALLOW_EVERYONE,
    Authorizer,
    AuthorizerSettings,
    Observation,
    fetch_settings,
    infer_authorizer,
    observe_cluster,
    observe_topics,
)
from ktui.adapters.changes.acls.entries import describe_acl_resource, fetch_current_acls, uncovered_acls
from ktui.adapters.changes.acls.lockouts import ClusterAclChange
from ktui.adapters.changes.acls.usage import Usage, used_groups, used_topics, used_transactional_ids
from ktui.adapters.changes.harm_evidence import Unread, read_evidence
from ktui.adapters.changes.harms import (
    HARMLESS,
    Findings,
    Harm,
    HarmCheck,
    HarmKind,
    IfUnmeasured,
    Unmeasured,
    harms_to_confirm,
    unconfirmed_harms,
)
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.operation import PlanContext
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.cluster.topic_names import topic_name_error
from ktui.adapters.common.concurrency import gather_all, gather_pair
from ktui.adapters.common.formats import first_few
from ktui.frozen import frozen

_CLIENT_OPERATIONS: Final[Mapping[str, Sequence[AclOperation]]] = {
    ResourceKind.TOPIC: (AclOperation.READ, AclOperation.WRITE),
    ResourceKind.GROUP: (AclOperation.READ,),
    ResourceKind.TRANSACTIONAL_ID: (AclOperation.WRITE,),
    ResourceKind.CLUSTER: OPERATIONS[ResourceKind.CLUSTER],
}
"""If ACLs allow everyone these operations, clients do not notice whether the resource has ACLs."""
_HIDDEN_BY_ACLS: Final = (ResourceKind.TOPIC, ResourceKind.TRANSACTIONAL_ID)
"""Groups are not among these, because Describe on Cluster lists them all."""
_SETTINGS: Final = ("the authorizer's settings", "DescribeConfigs on Cluster")
_USAGE: Final = ("which resources are in use", "Describe on Cluster and on the resources")
_MEASURABLE: Final = (ResourceKind.TOPIC, ResourceKind.GROUP, ResourceKind.TRANSACTIONAL_ID)
_UNLISTABLE: Final = Usage(is_complete=True, is_listable=False)


@frozen
class AclForecast:
    """The predicted effects of an ACL change."""

    findings: Findings = HARMLESS
    warnings: tuple[str, ...] = ()
    """The effects that are possible, although the evidence shows no harm."""
    is_undo_harmful: bool = False
    """Whether the undo may change everyone's access, so that its command has to confirm that."""


async def forecast_acl_change(
    context: PlanContext,
    existing: Sequence[AclEntry],
    *,
    created: Sequence[AclEntry] = (),
    deleted: Sequence[AclEntry] = (),
) -> tuple[AclForecast, HarmCheck]:
    """Predict the effects of creating or deleting ACLs, and return the check that repeats the prediction."""

    async def forecast(admin: BrokerAdmin, acls: Sequence[AclEntry]) -> AclForecast:
        gone = set(deleted)
        after = [acl for acl in dict.fromkeys((*acls, *created)) if acl not in gone]
        change = _Change(acls, after, created or deleted, is_creation=bool(created))
        return await _forecast(admin, change, context.principal, context.identity.brokers)

    async def measure(admin: BrokerAdmin) -> Findings:
        return (await forecast(admin, await fetch_current_acls(admin))).findings

    found = await forecast(context.admin, existing)
    return found, HarmCheck(found.findings, measure)


@frozen
class _Change:
    """All ACLs before and after a change, and those that it creates or deletes."""

    before: Sequence[AclEntry]
    after: Sequence[AclEntry]
    entries: Sequence[AclEntry]
    is_creation: bool

    @property
    def fewer(self) -> Sequence[AclEntry]:
        return self.before if self.is_creation else self.after

    @property
    def effect(self) -> str:
        """Return what a first or last ACL does on an open cluster, as a clause that a resource completes."""
        return "clients without ACLs lose access to" if self.is_creation else "everyone gains access to"

    @property
    def touches_cluster(self) -> bool:
        return any(entry.kind == ResourceKind.CLUSTER for entry in self.entries)

    def switched(self, entry: AclEntry, names: Iterable[str]) -> list[str]:
        """Return the resources for which the entry is a first or last ACL that does not let everyone in."""
        kind = ResourceKind(entry.kind)
        more = self.after if self.is_creation else self.before
        public = [acl for acl in more if acl.principal == ANY_PRINCIPAL]

        def is_public(name: str) -> bool:
            verdicts = (
                evaluate_access(public, ANY_PRINCIPAL, one, kind, name) for one in _CLIENT_OPERATIONS[kind]
            )
            return all(verdict.answer is AccessDecision.ALLOWED for verdict in verdicts)

        matching = (name for name in names if entry.covers(kind, name))
        return [name for name in _without_acls(kind, matching, self.fewer) if not is_public(name)]


def _without_acls(kind: str, names: Iterable[str], acls: Sequence[AclEntry]) -> list[str]:
    # A large cluster has too many names and ACLs to compare each with each.
    literal = {acl.name for acl in acls if acl.kind == kind and acl.pattern == AclPatternType.LITERAL}
    prefixes = tuple(
        {acl.name for acl in acls if acl.kind == kind and acl.pattern == AclPatternType.PREFIXED}
    )
    if ANY_NAME in literal:
        return []
    return [name for name in names if name not in literal and not name.startswith(prefixes)]


async def _forecast(
    admin: BrokerAdmin, change: _Change, caller: str | None, brokers: Mapping[int, str]
) -> AclForecast:
    edges = uncovered_acls(change.entries, change.fewer)
    if not edges and not change.touches_cluster:
        return AclForecast()
    authorizer, unread_settings, usage = await _investigate(admin, change, edges, caller, brokers)
    unguarded = [
        name for kind, used in usage.items() for name in _without_acls(kind, used.names, change.before)
    ]
    seems_open = bool(unguarded) if authorizer.allows_everyone is None else authorizer.allows_everyone
    lacks_witness = not seems_open and authorizer.allows_everyone is None
    may_be_open = lacks_witness and not all(used.is_complete for used in usage.values())
    unread = _why_incomplete(usage.values())
    findings: list[Harm | Unmeasured] = []
    warnings: list[str] = []
    if change.touches_cluster:
        cluster = ClusterAclChange(
            _on_cluster(change.before), _on_cluster(change.after), authorizer, seems_open
        )
        findings += _lockouts(cluster, unread if may_be_open else None, unread_settings)
        warnings += () if findings else cluster.warnings()
    if authorizer.allows_everyone is False:
        return AclForecast(tuple(findings), tuple(warnings))
    unproven = []
    for entry in edges:
        used = (
            Usage((CLUSTER_NAME,), True)
            if entry.kind == ResourceKind.CLUSTER
            else usage.get(entry.kind, Usage() if entry.kind in _MEASURABLE else _UNLISTABLE)
        )
        names = change.switched(entry, used.names) if used.names else []
        is_hidden = _is_hidden(change, entry, authorizer)
        if names and seems_open:
            findings.append(_access_harm(change, entry, names, authorizer, unguarded))
        elif authorizer.allows_everyone and is_hidden:
            # An ACL that hides a resource from the caller is itself evidence that it protects something.
            findings.append(_access_harm(change, entry, (), authorizer, unguarded))
        elif not used.is_complete or (may_be_open and (names or is_hidden)):
            findings.append(Unmeasured(_possible_harm(change, entry), unread, IfUnmeasured.CONFIRM))
        elif names or is_hidden or not used.is_listable:
            unproven.append(describe_acl_resource(entry))
        elif change.is_creation and (idle := change.switched(entry, used.idle_groups)):
            warnings.append(_idle_group_warning(idle, authorizer))
    if unproven:
        warnings.append(
            f"The effect could not be measured. If {ALLOW_EVERYONE} is true, {change.effect} {first_few(unproven, 5)}."
        )
    kinds = {harm.kind for harm in harms_to_confirm(findings)}
    is_switched = not kinds.isdisjoint((HarmKind.CUT_OFF_CLIENTS, HarmKind.OPEN_ACCESS))
    # A first ACL can hide even an unused resource from the caller, whose undo then cannot be measured.
    may_hide = bool(edges and change.is_creation and authorizer.allows_everyone)
    return AclForecast(tuple(findings), tuple(warnings), is_undo_harmful=is_switched or may_hide)


def _why_incomplete(usages: Iterable[Usage]) -> Unread:
    for limit in (one.limit for one in usages if one.limit is not None):
        return Unread(*_USAGE, f"it checks at most {limit:,} topics")
    return Unread.unreported(*_USAGE)


def _lockouts(
    cluster: ClusterAclChange, unread_usage: Unread | None, unread_settings: Unread | None
) -> Findings:
    """Return the lockouts, and those that the missing evidence would have had to rule out."""
    findings: Findings = tuple(cluster.harms())
    for unread, harms in (
        (unread_usage, replace(cluster, seems_open=True).harms()),
        (unread_settings, cluster.unproven_harms()),
    ):
        if unread is not None:
            possible = unconfirmed_harms(harms, harms_to_confirm(findings))
            findings += tuple(Unmeasured(harm, unread, IfUnmeasured.CONFIRM) for harm in possible)
    return findings


def _possible_harm(change: _Change, entry: AclEntry) -> Harm:
    resource = describe_acl_resource(entry)
    kind = HarmKind.CUT_OFF_CLIENTS if change.is_creation else HarmKind.OPEN_ACCESS
    return Harm(
        kind, f"If {ALLOW_EVERYONE} is true, {change.effect} {resource}, which may be in use.", resource
    )


def _idle_group_warning(names: Sequence[str], authorizer: Authorizer) -> str:
    condition = "" if authorizer.allows_everyone else f", if {ALLOW_EVERYONE} is true"
    return (
        f"Groups with offsets but no members: {first_few(names, 3)}. A scheduled job, or a consumer such as Flink, "
        f"loses access unless it has an ACL{condition}."
    )


def _is_hidden(change: _Change, entry: AclEntry, authorizer: Authorizer) -> bool:
    """Return whether the ACLs that are deleted keep the caller from seeing whether their resource is in use."""
    if change.is_creation or authorizer.is_caller_super or entry.kind not in _HIDDEN_BY_ACLS:
        return False
    caller = authorizer.caller or ANY_PRINCIPAL
    verdict = evaluate_access(
        change.before, caller, AclOperation.DESCRIBE, ResourceKind(entry.kind), entry.name
    )
    return verdict.answer is not AccessDecision.ALLOWED and not verdict.elsewhere


def _on_cluster(acls: Iterable[AclEntry]) -> list[AclEntry]:
    return [acl for acl in acls if acl.kind == ResourceKind.CLUSTER]


def _access_harm(
    change: _Change, entry: AclEntry, names: Sequence[str], authorizer: Authorizer, unguarded: Sequence[str]
) -> Harm:
    resource = describe_acl_resource(entry)
    is_named = bool(names) and entry.kind != ResourceKind.CLUSTER
    use = f" Clients use {first_few(names, 3)}." if is_named else ""
    if authorizer.allows_everyone:
        reason = f"{ALLOW_EVERYONE} is true.{use}"
    else:
        witnesses = names if is_named and change.is_creation else unguarded
        reason = f"{ALLOW_EVERYONE} cannot be read, but clients use {first_few(witnesses, 3)} without ACLs."
    if change.is_creation:
        message = f"The first ACL on {resource} cuts off clients that have no ACL for it. {reason}"
        return Harm(HarmKind.CUT_OFF_CLIENTS, message, resource)
    message = f"Deleting the last ACL on {resource} gives everyone full access. {reason}"
    return Harm(HarmKind.OPEN_ACCESS, message, resource)


async def _investigate(
    admin: BrokerAdmin,
    change: _Change,
    edges: Sequence[AclEntry],
    caller: str | None,
    brokers: Mapping[int, str],
) -> tuple[Authorizer, Unread | None, dict[str, Usage]]:
    """Read the evidence in at most three round trips, and stop as soon as the change is known to be harmless.

    Returns what is proven, why the brokers' settings are missing if they are, and the resources in use.
    """

    async def read_settings() -> AuthorizerSettings | Unread:
        if not brokers:
            return Unread.unreported(*_SETTINGS)
        return await read_evidence(fetch_settings(admin, brokers), *_SETTINGS)

    async def observe(reading: Awaitable[list[Observation]]) -> list[Observation]:
        # Without an observation, less is proven, and so fewer changes are harmless.
        found = await read_evidence(reading, "your own access", "Describe on Cluster")
        return [] if isinstance(found, Unread) else found

    found, seen = await gather_pair(read_settings(), observe(observe_cluster(admin)))
    unread = found if isinstance(found, Unread) else None
    settings = AuthorizerSettings() if isinstance(found, Unread) else found
    authorizer = infer_authorizer(settings, seen, change.before, caller)
    if authorizer.allows_everyone is False:
        if not change.touches_cluster or not _on_cluster(change.before):
            return authorizer, unread, {}
        edges = ()
    on_topics, usage = await gather_pair(
        observe(observe_topics(admin, change.before, caller)),
        _read_usage(admin, change, edges, authorizer, brokers),
    )
    return infer_authorizer(settings, (*seen, *on_topics), change.before, caller), unread, usage


async def _read_usage(
    admin: BrokerAdmin,
    change: _Change,
    edges: Sequence[AclEntry],
    authorizer: Authorizer,
    brokers: Mapping[int, str],
) -> dict[str, Usage]:
    """Find which of the affected resources are in use, and others without ACLs if those are needed as evidence."""
    kinds = {entry.kind for entry in edges}
    is_own_witness = change.is_creation and ResourceKind.CLUSTER not in kinds
    needs_witness = bool(edges) and authorizer.allows_everyone is None and not is_own_witness
    on_topics = [entry for entry in edges if entry.kind == ResourceKind.TOPIC]

    def select(names: list[str]) -> list[str]:
        affected = [name for entry in on_topics for name in change.switched(entry, names)]
        others = _without_acls(ResourceKind.TOPIC, names, change.before) if needs_witness else []
        return list(dict.fromkeys((*affected, *others)))

    async def read(kind: str) -> Usage:
        if kind == ResourceKind.GROUP:
            return await used_groups(admin, brokers)
        if kind == ResourceKind.TRANSACTIONAL_ID:
            return await used_transactional_ids(admin, brokers)
        named: list[str] | None = [one.name for one in on_topics if topic_name_error(one.name) is None]
        if needs_witness or any(
            one.pattern == AclPatternType.PREFIXED or one.name == ANY_NAME for one in on_topics
        ):
            named = None
        found = await read_evidence(used_topics(admin, named, select), "the topics", "Describe on the topics")
        return Usage(is_complete=False) if isinstance(found, Unread) else found

    if needs_witness:
        kinds |= {ResourceKind.TOPIC, ResourceKind.GROUP}
    measurable: list[str] = [kind for kind in _MEASURABLE if kind in kinds]
    return dict(zip(measurable, await gather_all(map(read, measurable)), strict=True))
