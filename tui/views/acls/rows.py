"""Formats ACLs as table rows, and shows and explains each principal's access to a topic."""

from collections.abc import Callable, Hashable, Iterable, Sequence
from functools import cache, cached_property
from typing import Final

from ktui.adapters.acls.evaluate import OPERATIONS, AccessDecision, AccessVerdict, evaluate_all_operations
from ktui.adapters.acls.indirect_grants import UNKNOWN_GRANTS, IndirectGrants
from ktui.adapters.acls.model import (
    ALL_OPERATIONS,
    ANY_HOST,
    ANY_NAME,
    ANY_PRINCIPAL,
    AclEntry,
    AclPatternType,
    Permission,
    ResourceKind,
    quote_if_padded,
)
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.tui.lists.name_filter import matches_fields
from ktui.tui.text.access import access_label
from ktui.tui.text.sanitise import safe
from ktui.widgets.tables.rows import Row
from ktui.widgets.text.cells import Align, ColumnSpec, Line, TextRun, Tone, line

ACL_COLUMNS: Final = (
    ColumnSpec("principal", "PRINCIPAL", 22, min_width=14, holds_names=True),
    ColumnSpec("permission", "TYPE", 6),
    ColumnSpec("operation", "OPERATION", 16, min_width=13),
    ColumnSpec("kind", "RESOURCE", 15, min_width=8),
    ColumnSpec("name", "NAME", 20, grow=True, min_width=12, holds_names=True),
    ColumnSpec("host", "HOST", 16, min_width=9, rank=1),
)
ACL_SORTS: Final = ("principal", "name")
_TOPIC_OPERATIONS_ON_CLUSTER: Final = (ALL_OPERATIONS, AclOperation.CREATE, AclOperation.DELETE)
_DECISION_SYMBOLS: Final = {
    AccessDecision.ALLOWED: TextRun("✓", Tone.GOOD),
    AccessDecision.DENIED: TextRun("✕", Tone.BAD),
    AccessDecision.NOT_ALLOWED: TextRun("-", Tone.MUTED),
    AccessDecision.NO_RULE: TextRun("?", Tone.MUTED),
    AccessDecision.UNKNOWN: TextRun("?", Tone.WARN),
}
_OPERATION_TITLES: Final = {
    AclOperation.DESCRIBE: "DESC",
    AclOperation.READ: "READ",
    AclOperation.WRITE: "WRITE",
    AclOperation.CREATE: "CREATE",
    AclOperation.DELETE: "DELETE",
    AclOperation.ALTER: "ALTER",
    AclOperation.DESCRIBE_CONFIGS: "CFG R",
    AclOperation.ALTER_CONFIGS: "CFG W",
}
TOPIC_COLUMNS: Final = (
    ColumnSpec("principal", "PRINCIPAL", 24, grow=True, min_width=14, holds_names=True),
    *(
        ColumnSpec(operation, _OPERATION_TITLES[operation], 6, Align.RIGHT, label=operation.lower())
        for operation in OPERATIONS[ResourceKind.TOPIC]
    ),
)
LEGEND: Final = "✓ allowed  ✕ denied  - no ACL  enter: explain"
SUPER_USERS_NOTE: Final = "Super users bypass ACLs. Brokers do not report super users."


class AclRows:
    """A row for each ACL whose principal or resource name matches, keyed by the ACL itself and built when shown."""

    def __init__(
        self, entries: Iterable[AclEntry], matches: Callable[[str], bool], column: str, *, is_reversed: bool
    ) -> None:
        """Sort the rows by resource name if `column` is "name", and otherwise keep their order."""
        matches = cache(matches)  # Many ACLs share a principal or a name.
        self._entries = [entry for entry in entries if matches_fields(matches, entry.principal, entry.name)]
        if column == "name":
            self._entries.sort(key=lambda entry: (entry.name, entry.kind, entry))
        if is_reversed:
            self._entries.reverse()

    @property
    def count(self) -> int:
        return len(self._entries)

    def row(self, index: int) -> Row:
        return _acl_row(self._entries[index])

    def index_of(self, key: Hashable) -> int | None:
        return self._indexes.get(key)

    @cached_property
    def _indexes(self) -> dict[Hashable, int]:
        return {entry: index for index, entry in enumerate(self._entries)}


def _acl_row(entry: AclEntry) -> Row:
    is_denial = entry.permission == Permission.DENY
    cells = (
        TextRun(safe(quote_if_padded(entry.principal)), value=entry.principal),
        TextRun(safe(entry.permission), Tone.BAD if is_denial else Tone.NORMAL),
        TextRun(safe(entry.operation)),
        TextRun(safe(entry.kind), Tone.MUTED),
        name_cell(entry),
        TextRun(host_text(entry), Tone.MUTED, value=entry.host),
    )
    return Row(entry, cells)


def host_text(entry: AclEntry) -> str:
    """Format an ACL's host, or "any" for the wildcard."""
    return "any" if entry.host == ANY_HOST else safe(entry.host)


def name_cell(entry: AclEntry) -> Line:
    """Return the cell for an ACL's resource name, with a highlighted `*` for a prefix or the wildcard."""
    if entry.kind == ResourceKind.CLUSTER:
        return (TextRun("", Tone.MUTED),)
    text = safe(entry.name_text)
    if entry.pattern == AclPatternType.PREFIXED or entry.name == ANY_NAME:
        return (TextRun(text.removesuffix("*"), value=entry.name_text), TextRun("*", Tone.ACCENT))
    return (TextRun(text, value=entry.name_text),)


def principals_for_topic(entries: Iterable[AclEntry], topic: str) -> list[str]:
    """Return the sorted principals whose ACLs can affect a topic, with the wildcard principal last."""
    named = {
        entry.principal
        for entry in entries
        if entry.covers(ResourceKind.TOPIC, topic)
        or (entry.kind == ResourceKind.CLUSTER and entry.operation in _TOPIC_OPERATIONS_ON_CLUSTER)
    }
    return [*sorted(named - {ANY_PRINCIPAL}), *sorted(named & {ANY_PRINCIPAL})]


def topic_rows(
    entries: Sequence[AclEntry],
    topic: str,
    matches: Callable[[str], bool],
    *,
    has_cidr: bool | None = None,
    grants: IndirectGrants = UNKNOWN_GRANTS,
) -> list[Row]:
    """Return a row for each matching principal with ACLs on a topic, showing its access for each operation.

    The rows are keyed by principal.
    """
    return [
        Row(
            principal,
            (_principal_cell(principal), *_access_cells(entries, principal, topic, has_cidr, grants)),
        )
        for principal in principals_for_topic(entries, topic)
        if matches(principal)
    ]


def _principal_cell(principal: str) -> TextRun:
    """Return the cell for a principal, showing the wildcard as "all other principals"."""
    if principal == ANY_PRINCIPAL:
        return TextRun("all other principals", Tone.MUTED, value=principal)
    return TextRun(safe(quote_if_padded(principal)), value=principal)


def _access_cells(
    entries: Sequence[AclEntry], principal: str, topic: str, has_cidr: bool | None, grants: IndirectGrants
) -> Iterable[TextRun]:
    """Yield a symbol for each topic operation that shows whether the principal may perform it.

    An asterisk means that the decision differs for some hosts.
    """
    by_operation = evaluate_all_operations(
        entries, principal, ResourceKind.TOPIC, topic, has_cidr=has_cidr, grants=grants
    )
    for verdict in by_operation.values():
        symbol = _DECISION_SYMBOLS[verdict.answer]
        if verdict.elsewhere:
            yield TextRun(f"{symbol.text}*", Tone.WARN, value=access_label(verdict))
        else:
            yield TextRun(symbol.text, symbol.tone, value=verdict.answer.value)


def access_explanation_lines(
    entries: Sequence[AclEntry],
    principal: str,
    topic: str,
    *,
    has_cidr: bool | None = None,
    grants: IndirectGrants = UNKNOWN_GRANTS,
) -> tuple[Line, ...]:
    """Return lines that explain, for each topic operation, whether a principal is allowed and which ACL decides."""
    lines: list[Line] = []
    for operation, verdict in evaluate_all_operations(
        entries, principal, ResourceKind.TOPIC, topic, has_cidr=has_cidr, grants=grants
    ).items():
        lines.append(
            line(
                _DECISION_SYMBOLS[verdict.answer],
                TextRun(f" {operation.value:<16} "),
                TextRun(describe_access_verdict(verdict), Tone.MUTED),
            )
        )
    lines += [(), line(TextRun(SUPER_USERS_NOTE, Tone.MUTED))]
    return tuple(lines)


def describe_access_verdict(verdict: AccessVerdict) -> str:
    """Return the explanation of an access decision, sanitised for the terminal."""
    return safe(verdict.explanation)


def empty_table_message(error: Exception | None, *, no_authorizer: bool, what: str) -> str:
    """Return the message for an empty table: no authorizer is configured, the read failed, or it is still loading."""
    if no_authorizer:
        return "No authorizer is configured, so all operations are allowed."
    if error is not None:
        return f"{what} could not be read: {safe(str(error)).rstrip('.')}."
    return "Loading…"
