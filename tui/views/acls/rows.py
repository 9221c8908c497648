"""Rules and users as rows; what a principal may do with a topic as marks, and why as sentences."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from typing import Final

from ktui import old_names_of
from ktui.adapters.acls.evaluate import OPERATIONS, AccessAnswer, AccessVerdict, verdicts
from ktui.adapters.acls.model import (
    ANY_HOST,
    ANY_NAME,
    ANY_PRINCIPAL,
    AclEntry,
    Pattern,
    Permission,
    ResourceKind,
    exact,
)
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.tui.text.sanitise import safe
from ktui.widgets.tables.rows import Row
from ktui.widgets.text.cells import Align, ColumnSpec, Line, Run, Tone, line

ACL_COLUMNS: Final = (
    ColumnSpec("principal", "PRINCIPAL", 22, min_width=14),
    ColumnSpec("permission", "TYPE", 6),
    ColumnSpec("operation", "OPERATION", 16, min_width=13),
    ColumnSpec("kind", "RESOURCE", 15, min_width=8),
    ColumnSpec("name", "NAME", 20, grow=True, min_width=12, holds_names=True),
    ColumnSpec("host", "HOST", 16, min_width=9, rank=1),
)
ACL_SORTS: Final = ("principal", "name")
_MARKS: Final = {
    AccessAnswer.ALLOWED: Run("✓", Tone.GOOD),
    AccessAnswer.DENIED: Run("✕", Tone.BAD),
    AccessAnswer.NOT_ALLOWED: Run("-", Tone.MUTED),
    AccessAnswer.NO_RULE: Run("?", Tone.MUTED),
    AccessAnswer.UNKNOWN: Run("?", Tone.WARN),
}
_SHORT: Final = {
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
    ColumnSpec("principal", "PRINCIPAL", 24, grow=True, min_width=14),
    *(ColumnSpec(which, _SHORT[which], 6, Align.RIGHT) for which in OPERATIONS[ResourceKind.TOPIC]),
)
LEGEND: Final = "✓ allowed  ✕ denied  - no ACL  enter: explain"
SUPER_USERS: Final = "Super users bypass ACLs. Brokers do not report who they are."


def acl_rows(entries: Iterable[AclEntry], matches: Callable[[str], bool], column: str) -> list[Row]:
    """The key of a row is the rule itself."""
    shown = [entry for entry in entries if matches(entry.principal) or matches(entry.name)]
    if column == "name":
        shown.sort(key=lambda entry: (entry.kind, entry.name, entry))
    return [_acl_row(entry) for entry in shown]


def _acl_row(entry: AclEntry) -> Row:
    is_denial = entry.permission == Permission.DENY
    cells = (
        Run(safe(exact(entry.principal))),
        Run(safe(entry.permission), Tone.BAD if is_denial else Tone.NORMAL),
        Run(safe(entry.operation)),
        Run(safe(entry.kind), Tone.MUTED),
        name_cell(entry),
        Run("any" if entry.host == ANY_HOST else safe(entry.host), Tone.MUTED),
    )
    return Row(entry, cells)


def name_cell(entry: AclEntry) -> Line:
    """A prefix ends in `*`, which alone stands for every name."""
    if entry.kind == ResourceKind.CLUSTER:
        return (Run("", Tone.MUTED),)
    text = safe(entry.name_text)
    if entry.pattern == Pattern.PREFIXED or entry.name == ANY_NAME:
        return (Run(text.removesuffix("*")), Run("*", Tone.ACCENT))
    return (Run(text),)


def principals_about(entries: Iterable[AclEntry], topic: str) -> list[str]:
    """Whom rules about the topic name; everybody last."""
    named = {entry.principal for entry in entries if entry.covers(ResourceKind.TOPIC, topic)}
    return [*sorted(named - {ANY_PRINCIPAL}), *sorted(named & {ANY_PRINCIPAL})]


def topic_rows(
    entries: Sequence[AclEntry], topic: str, matches: Callable[[str], bool], *, has_cidr: bool | None = None
) -> list[Row]:
    """A row a principal, with a mark for each operation; the key is the principal."""
    return [
        Row(principal, (_principal(principal), *_marks(entries, principal, topic, has_cidr)))
        for principal in principals_about(entries, topic)
        if matches(principal)
    ]


def _principal(principal: str) -> Run:
    if principal == ANY_PRINCIPAL:
        return Run("all other principals", Tone.MUTED)
    return Run(safe(exact(principal)))


def _marks(entries: Sequence[AclEntry], principal: str, topic: str, has_cidr: bool | None) -> Iterable[Run]:
    told = verdicts(entries, principal, ResourceKind.TOPIC, topic, has_cidr=has_cidr)
    for verdict in told.values():
        mark = _MARKS[verdict.answer]
        yield Run(f"{mark.text}*", Tone.WARN) if verdict.elsewhere else mark


def why_lines(
    entries: Sequence[AclEntry], principal: str, topic: str, *, has_cidr: bool | None = None
) -> tuple[Line, ...]:
    """What may be done, and which rule decides, a line or two for each operation."""
    lines: list[Line] = []
    for which, verdict in verdicts(entries, principal, ResourceKind.TOPIC, topic, has_cidr=has_cidr).items():
        lines.append(
            line(_MARKS[verdict.answer], Run(f" {which.value:<16} "), Run(sentence(verdict), Tone.MUTED))
        )
    lines += [(), line(Run(SUPER_USERS, Tone.MUTED))]
    if any(entry.kind == ResourceKind.CLUSTER and entry.concerns(principal) for entry in entries):
        lines.append(line(Run("Create and Delete can also be granted on the Cluster resource.", Tone.MUTED)))
    return tuple(lines)


def sentence(verdict: AccessVerdict) -> str:
    return safe(verdict.sentence)


def absence(error: Exception | None, *, no_authorizer: bool, what: str) -> str:
    """What stands where no row does."""
    if no_authorizer:
        return "No authorizer is configured, so all operations are allowed."
    if error is not None:
        return f"{what} could not be read: {safe(str(error))}."
    return "Loading…"


__getattr__ = old_names_of(__name__)
