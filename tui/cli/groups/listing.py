"""The implementation of `ktui group list`."""

from collections.abc import Iterator, Mapping, Sequence

from ktui.adapters.client.client import LinkPool
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.cluster.model import ClusterSnapshot, ReadFailure
from ktui.adapters.common.errors import NoResponseError
from ktui.adapters.common.formats import counted
from ktui.adapters.common.name_selection import select_names
from ktui.adapters.groups.listing import GroupLister
from ktui.adapters.groups.model import GroupDetail, GroupListing
from ktui.adapters.groups.prefetch import GroupPrefetch
from ktui.adapters.live.oneshot import Need, require_topics
from ktui.adapters.polling.scope import ALL_TOPICS, COORDINATORS
from ktui.tui.cli.exits import print_error
from ktui.tui.cli.groups.json import list_row_document
from ktui.tui.cli.groups.list_text import list_columns
from ktui.tui.cli.groups.opening import open_for_groups
from ktui.tui.cli.reports.printer import print_report
from ktui.tui.cli.reports.report import ROWS, Report
from ktui.tui.cli.saved_names import save_names
from ktui.tui.cli.selection import report_unmatched, unmatched_errors
from ktui.tui.cli.status.json import fault_documents
from ktui.tui.text.internal_topics import no_groups_reason
lazy from ktui.adapters.client.client import KafkaClient
lazy from ktui.adapters.groups.oneshot import GroupReader
lazy from ktui.adapters.mirror.checkpoints import mark_standby_groups


async def list_groups(
    target: ConnectionConfig,
    patterns: Sequence[str] = (),
    *,
    with_lag: bool,
    as_json: bool,
    as_csv: bool = False,
) -> int:
    """Fetch and print the groups that match the patterns, or all groups, optionally with their lag."""
    scope = ALL_TOPICS if with_lag else COORDINATORS
    async with open_for_groups(target, scope) as (cluster, snapshot, prefetch):
        if with_lag:
            groups, details, lister = await _fetch_groups_with_lag(
                cluster.pool, require_topics(snapshot), prefetch, target.timeout_s, patterns
            )
        else:
            lister = GroupLister(cluster.pool, snapshot, timeout_s=target.timeout_s, prefetch=prefetch)
            groups = await _fetch_groups(lister)
            details = None
        reason = None if groups else no_groups_reason(await cluster.extend(snapshot, Need.INTERNAL_TOPICS))
    save_names(target, "groups", (group.name for group in groups))
    rows, unmatched = _select_groups(groups, patterns)
    notes = [*_lost_record_notes(details or {})]
    if not groups and reason is None:
        notes.append(
            "No consumer groups found. Groups that you are not authorized to describe are not listed."
        )
    report = Report(
        rows=rows,
        gaps=lister.gaps,
        document=lambda group: list_row_document(group, None if details is None else details.get(group.name)),
        envelope=lambda: {"groups": ROWS, "faults": fault_documents(lister.faults)},
        columns=list_columns(details),
        if_empty="" if patterns else None,
        faults=lister.faults,
        notes=notes,
    )
    code = print_report(report, as_json=as_json, as_csv=as_csv)
    if reason is not None:
        print_error(f"No consumer groups found. {reason}")
    return report_unmatched(unmatched_errors("Group", unmatched, [group.name for group in groups]), code)


def _select_groups(
    groups: list[GroupListing], patterns: Sequence[str]
) -> tuple[list[GroupListing], list[str]]:
    """Return the groups that match the patterns, or all groups, and the patterns that match nothing."""
    if not patterns:
        return groups, []
    selected = select_names(patterns, (group.name for group in groups))
    names = set(selected.names)
    return [group for group in groups if group.name in names], selected.unmatched


def _lost_record_notes(details: Mapping[str, GroupDetail]) -> Iterator[str]:
    """Name the groups with lost records, which are not lag. Standard error leaves the columns intact for scripts."""
    for name, detail in sorted(details.items()):
        if lost := sum(part.lost or 0 for part in detail.partitions or ()):
            yield f"note: Group {name} lost {counted(lost, 'record')}, deleted before being consumed."


async def _fetch_groups(lister: GroupLister) -> list[GroupListing]:
    """Return all groups. Raises NoResponseError if none was found and a broker failed."""
    groups = list((await lister.list_patiently()).values())
    require_response(lister.faults, groups)
    return groups


async def _fetch_groups_with_lag(
    pool: LinkPool,
    snapshot: ClusterSnapshot,
    prefetch: GroupPrefetch,
    timeout_s: float,
    patterns: Sequence[str],
) -> tuple[list[GroupListing], Mapping[str, GroupDetail], GroupLister]:
    """Return all groups, the details and lag of those that match, and the reader with its failures."""
    reader = GroupReader(pool, snapshot, timeout_s=timeout_s, prefetch=prefetch)
    groups = await _fetch_groups(reader)
    selected, _ = _select_groups(groups, patterns)
    client = KafkaClient(pool, timeout_s=timeout_s)
    names = [group.name for group in selected]
    details = await mark_standby_groups(
        client, snapshot.topics, names, await reader.details_patiently(selected)
    )
    return groups, details, reader


def require_response(faults: Sequence[ReadFailure], groups: Sequence[object]) -> None:
    """Raise NoResponseError if there are read failures and no groups, which must not be printed as an empty list."""
    if not groups and faults:
        if all(fault.is_unsupported for fault in faults):
            raise NoResponseError(faults[0].reason)  # Not NotSupportedError: scripts rely on exit code 2.
        message = "; ".join(f"{fault.where}: {fault.reason}" for fault in faults)
        raise NoResponseError(message).with_cause(faults[0].cause or faults[0].kind)
