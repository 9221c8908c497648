"""Creates ACLs and waits until a broker reports them."""

from collections.abc import Collection, Iterator, Sequence

from ktui.adapters.acls.hosts import supports_cidr
from ktui.adapters.acls.model import ANY_HOST, AclEntry
from ktui.adapters.acls.requests.acls import create_acls
from ktui.adapters.changes.acls.acl_fields import acl_command_args
from ktui.adapters.changes.acls.acl_operation import AclChange, AclChangeOperation
from ktui.adapters.changes.acls.entries import (
    acl_diff_lines,
    denial_warnings,
    distinct_principals,
    fetch_current_acls,
    kafka_acl_args,
)
from ktui.adapters.changes.acls.forecast import forecast_acl_change
from ktui.adapters.changes.acls.ineffective_acls import ineffective_acl_warnings
from ktui.adapters.changes.change import YES, DocumentedChange, PermissionTemplate, SubjectKind
from ktui.adapters.changes.harms import HARM_CONFIRM_OPTION, HarmKind
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.operation import PlanContext
from ktui.adapters.changes.optional_reads import UNKNOWN, best_effort
from ktui.adapters.changes.plan import PlanDraft
from ktui.adapters.changes.shell import format_ktui_command
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.client.requests.api_versions import METADATA_VERSION, api_versions
from ktui.adapters.common.errors import NothingToDoError
from ktui.adapters.common.formats import counted
from ktui.adapters.polling.releases import infer_release, metadata_version_text
from ktui.frozen import frozen


@frozen
class CreateAcls(AclChange):
    """A request to create ACLs. Planning drops the entries that already exist."""


class CreateAclsOperation(AclChangeOperation[CreateAcls]):
    """The operation that creates the requested ACLs that do not exist yet."""

    name = "create-acls"
    change = CreateAcls
    _confirmation = YES
    documented_changes = (
        DocumentedChange(
            "create ACLs", "acl create", PermissionTemplate(AclOperation.ALTER, SubjectKind.CLUSTER)
        ),
    )
    confirm_option = HARM_CONFIRM_OPTION
    done = "given ACLs"
    did = "created"
    unseen = "The ACLs were accepted, but the queried broker does not report them yet."

    def command_args(self, change: CreateAcls) -> tuple[str, ...]:
        return ("acl", "create", *acl_command_args(change.requested or change.entries)[0])

    def kafka_command_args(self, change: CreateAcls) -> tuple[str, ...]:
        args = kafka_acl_args(change.requested or change.entries)
        return ("kafka-acls.sh", "--add", *args) if args else ()

    async def plan(self, context: PlanContext, change: CreateAcls) -> PlanDraft:
        existing = await fetch_current_acls(context.admin)
        new = tuple(entry for entry in dict.fromkeys(change.entries) if entry not in existing)
        if not new:
            raise NothingToDoError("Nothing was changed: these ACLs already exist.")
        names_hosts = any(entry.host != ANY_HOST for entry in new)
        has_cidr = await _supports_cidr(context.admin) if names_hosts else None
        forecast, harm_check = await forecast_acl_change(context, existing, created=new)
        reopens = HarmKind.OPEN_ACCESS.clause if forecast.is_undo_harmful else ""
        undo = "; ".join(
            format_ktui_command(("acl", "delete", *args, "--confirm", principal + reopens), context.target)
            for principal in distinct_principals(new)
            for args in acl_command_args(entry for entry in new if entry.principal == principal)
        )
        return PlanDraft(
            CreateAcls(new, change.entries),
            request=f"CreateAcls: {counted(len(new), 'ACL')}",
            undo=undo,
            warnings=(*_plan_warnings(new, has_cidr), *forecast.warnings),
            harm_checks=(harm_check,),
            facts=acl_diff_lines(new, "+"),
        )

    async def send(self, link: Link, entries: Sequence[AclEntry]) -> Sequence[object]:
        return await create_acls(link, entries)

    def has_taken_effect(self, entries: Collection[AclEntry], there: Collection[AclEntry]) -> bool:
        """Return whether all the entries are among the cluster's current ACLs, given in `there`."""
        return set(entries) <= set(there)


async def _supports_cidr(admin: BrokerAdmin) -> bool | None:
    """Return whether the cluster supports CIDR ranges as ACL hosts, or None if the queried broker does not respond."""
    versions = await best_effort(admin.client.on_any_broker(ApiKey.API_VERSIONS, api_versions))
    if versions is UNKNOWN:
        return None
    level = versions.finalized_features.get(METADATA_VERSION)
    return supports_cidr(metadata_version_text(level) if level else None, [infer_release(versions.ranges)])


def _plan_warnings(new: Sequence[AclEntry], has_cidr: bool | None) -> Iterator[str]:
    """Yield warnings about ACLs that have no effect or deny access."""
    yield from dict.fromkeys(
        warning for entry in new for warning in ineffective_acl_warnings(entry, has_cidr=has_cidr)
    )
    yield from denial_warnings(new)
