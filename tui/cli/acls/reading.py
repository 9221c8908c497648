"""The implementation of `ktui acl list` and `ktui acl check`."""

from collections.abc import Sequence
from typing import Any, Final

from ktui.adapters.acls.evaluate import AccessVerdict, evaluate_all_operations
from ktui.adapters.acls.hosts import cluster_supports_cidr
from ktui.adapters.acls.indirect_grants import indirect_grants
from ktui.adapters.acls.model import AclEntry, ResourceKind, quote_if_padded
from ktui.adapters.acls.queries import fetch_acls
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.live.oneshot import open_cluster
from ktui.adapters.polling.scope import BROKERS
from ktui.tui.cli.exits import ExitCode
from ktui.tui.cli.printing import print_json, print_text
from ktui.tui.cli.reports.printer import column_lines, print_report
from ktui.tui.cli.reports.report import ROWS, Column, Report, csv_only
from ktui.tui.cli.text_table import table_lines
from ktui.tui.text.access import access_label
from ktui.tui.text.sanitise import safe
from ktui.tui.views.acls import rows as acl_rows
from ktui.widgets.text.cells import plain

Resource = tuple[ResourceKind, str]
_COLUMNS: Final[Sequence[Column[AclEntry]]] = (
    Column("PRINCIPAL", "principal", lambda entry: safe(quote_if_padded(entry.principal))),
    Column("TYPE", "permission", lambda entry: safe(entry.permission)),
    Column("OPERATION", "operation", lambda entry: safe(entry.operation)),
    Column("RESOURCE", "kind", lambda entry: safe(entry.kind)),
    Column("NAME", "name", lambda entry: plain(acl_rows.name_cell(entry))),
    *csv_only("pattern"),
    Column("HOST", "host", acl_rows.host_text),
)


async def list_acls(
    target: ConnectionConfig,
    principal: str | None,
    resource: Resource | None,
    *,
    as_json: bool,
    as_csv: bool = False,
) -> int:
    """Fetch and print the ACLs that match the principal and resource. A cluster without an authorizer is
    reported instead.
    """
    async with open_cluster(target, scope=BROKERS) as cluster:
        await cluster.snapshot()
        entries = await fetch_acls(cluster.pool, timeout_s=target.timeout_s)
    matching = [
        entry
        for entry in entries
        if (principal is None or entry.concerns(principal)) and (resource is None or entry.covers(*resource))
    ]
    report = Report(
        rows=matching,
        gaps=(),
        document=acl_document,
        envelope=lambda: {"acls": ROWS},
        columns=_COLUMNS,
        text=lambda: column_lines(_COLUMNS, matching, is_coloured=False),
    )
    return print_report(report, as_json=as_json, as_csv=as_csv)


async def check_access(
    target: ConnectionConfig, principal: str, resource: Resource, host: str | None, *, as_json: bool
) -> int:
    """Print whether the principal may perform each operation on the resource, and why."""
    kind, name = resource
    async with open_cluster(target, scope=BROKERS) as cluster:
        snapshot = await cluster.snapshot()
        entries = await fetch_acls(cluster.pool, timeout_s=target.timeout_s)
    by_operation = evaluate_all_operations(
        entries,
        principal,
        kind,
        name,
        host=host,
        has_cidr=cluster_supports_cidr(snapshot),
        grants=indirect_grants(snapshot),
    )
    if as_json:
        operations = [verdict_document(operation, verdict) for operation, verdict in by_operation.items()]
        print_json(
            {"principal": principal, "kind": kind, "name": name, "host": host, "operations": operations}
        )
        return ExitCode.DONE
    rows = [
        (operation.value, access_label(verdict), safe(verdict.explanation))
        for operation, verdict in by_operation.items()
    ]
    print_text([*table_lines(("OPERATION", "ANSWER", "REASON"), rows), acl_rows.SUPER_USERS_NOTE])
    return ExitCode.DONE


def acl_document(entry: AclEntry) -> dict[str, Any]:
    """Return the JSON representation of an ACL."""
    return {
        "principal": entry.principal,
        "permission": entry.permission,
        "operation": entry.operation,
        "kind": entry.kind,
        "name": entry.name,
        "pattern": entry.pattern,
        "host": entry.host,
    }


def verdict_document(operation: str, verdict: AccessVerdict) -> dict[str, Any]:
    """Return the JSON representation of the access verdict for one operation.

    `allowed` is null if the result is unknown, or if `allow.everyone.if.no.acl.found` decides.
    """
    allowed = {"allowed": True, "no rule": None, "unknown": None}.get(verdict.answer.value, False)
    return {
        "operation": operation,
        "allowed": allowed,
        "answer": verdict.answer.value,
        "decided_by": [acl_document(entry) for entry in verdict.decided_by],
        "elsewhere": [acl_document(entry) for entry in verdict.elsewhere],
    }
