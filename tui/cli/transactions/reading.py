"""The implementation of `ktui transaction list`."""

from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Any, Final

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.cluster.model import HIDDEN_TOPICS, ClusterSnapshot
from ktui.adapters.common.formats import counted
from ktui.adapters.groups.oneshot import GroupReader
from ktui.adapters.groups.snapshot import GroupsSnapshot
from ktui.adapters.groups.waiting import WaitingGroups
from ktui.adapters.live.oneshot import Need, OpenCluster, open_cluster, require_topics
from ktui.adapters.transactions.model import PartitionTransaction, TransactionsSnapshot
from ktui.adapters.transactions.poller import TransactionPoller
from ktui.adapters.transactions.verdict import TransactionStatus
from ktui.tui.cli.exits import ExitCode, print_error
from ktui.tui.cli.reports.printer import print_report
from ktui.tui.cli.reports.report import ROWS, Column, Place, Report, csv_only
from ktui.tui.cli.status.json import fault_documents, iso_timestamp
from ktui.tui.text.formats import number
from ktui.tui.text.sanitise import safe
from ktui.tui.text.transactions import abort_command, format_groups, format_transactional_id, verdict_reason
lazy from ktui.tui.cli.missing_names import missing_messages

_COLUMNS: Final[Sequence[Column[PartitionTransaction]]] = (
    Column("TOPIC", "topic", lambda row: safe(row.topic), place=Place.FIRST),
    Column("PARTITION", "partition", lambda row: str(row.partition), place=Place.FIRST, is_right=True),
    Column("PRODUCER", "producer_id", lambda row: _exact(row.producer_id), is_right=True),
    Column(
        "START OFFSET", "start_offset", lambda row: _exact(row.start_offset), place=Place.FIRST, is_right=True
    ),
    Column("TRANSACTIONAL ID", "transactional_id", format_transactional_id),
    Column("VERDICT", "verdict", lambda row: str(row.status), place=Place.LAST),
    *csv_only("reason"),
    Column("HELD BACK", "held_back", lambda row: number(row.held_back), place=Place.FIRST, is_right=True),
    Column("WAITING GROUPS", "groups", lambda row: format_groups(row.groups)),
    *csv_only("started"),
)
_MAX_NOTES: Final = 5
_UNDETERMINED: Final = ExitCode.NO_CONNECTION


async def list_transactions(
    target: ConnectionConfig, *, topics: Sequence[str], only_hanging: bool, as_json: bool, as_csv: bool
) -> int:
    """Print the open transactions on these topics, or on all of them, and return the exit code."""
    async with open_cluster(target, counts_hidden=not topics, with_timeline=False) as cluster:
        snapshot = require_topics(await cluster.snapshot())
        if missing := [name for name in dict.fromkeys(topics) if snapshot.topics.get(name) is None]:
            for message in missing_messages("Topic", missing, [topic.name for topic in snapshot.topics]):
                print_error(message)
            return _UNDETERMINED  # Exit code 1 would report a hanging transaction.
        scan = await _scan(cluster, await cluster.extend(snapshot, Need.LEADERS, topics), topics)
    code = print_report(_report(scan, only_hanging=only_hanging), as_json=as_json, as_csv=as_csv)
    return ExitCode.UNHEALTHY if scan.with_status(TransactionStatus.HANGING) else code


def _report(scan: TransactionsSnapshot, *, only_hanging: bool) -> Report[PartitionTransaction]:
    """Return the report. An unknown verdict is a gap, because that transaction may be hanging."""
    hanging = scan.with_status(TransactionStatus.HANGING)
    unknown = scan.with_status(TransactionStatus.UNKNOWN)
    is_complete = not (scan.faults or unknown)
    where = "" if is_complete else " among those that could be checked"
    failures = [fault for fault in scan.faults if (fault.what, fault.where) != HIDDEN_TOPICS]
    return Report(
        rows=hanging if only_hanging else scan.transactions,
        gaps=[*failures, *_unknown_verdicts(unknown)],
        document=transaction_document,
        envelope=lambda: {
            "complete": is_complete,
            "transactions": ROWS,
            "faults": fault_documents(scan.faults),
        },
        columns=_COLUMNS,
        if_empty=f"No {'hanging' if only_hanging else 'open'} transactions were found{where}.",
        faults=scan.faults,
        notes=[
            f"note: to abort: {abort_command(each.topic, each.partition, each.start_offset)}"
            for each in hanging[:_MAX_NOTES]
        ],
    )


async def _scan(
    cluster: OpenCluster, snapshot: ClusterSnapshot, topics: Sequence[str]
) -> TransactionsSnapshot:
    """Scan the topics and, if any transaction is open, find the groups that wait for it."""
    timeout_s = cluster.target.timeout_s
    scan = await TransactionPoller(cluster.pool, lambda: snapshot, timeout_s=timeout_s).scan(
        set(topics) or None
    )
    if not topics:
        hidden = (fault for fault in snapshot.faults if (fault.what, fault.where) == HIDDEN_TOPICS)
        scan = replace(scan, faults=(*scan.faults, *hidden))
    if not scan.transactions:
        return scan
    reader = GroupReader(cluster.pool, snapshot, timeout_s=timeout_s)
    listed = await reader.list_all()
    is_listed = not reader.faults
    details = await reader.committed_offsets(list(listed.values()))
    return WaitingGroups().attach(
        scan, GroupsSnapshot(is_listed=is_listed, by_name=listed, details=details), snapshot
    )


def transaction_document(transaction: PartitionTransaction) -> dict[str, Any]:
    """Return an open transaction on one partition as a JSON object. Unknown values are null."""
    started_at = transaction.started_at
    return {
        "topic": transaction.topic,
        "partition": transaction.partition,
        "producer_id": transaction.producer_id,
        "start_offset": transaction.start_offset,
        "transactional_id": transaction.transactional_id,
        "verdict": str(transaction.status),
        "reason": verdict_reason(transaction),
        "held_back": transaction.held_back,
        "groups": None if transaction.groups is None else list(transaction.groups),
        "started": None if started_at is None else iso_timestamp(started_at),
    }


def _exact(value: int | None) -> str:
    """Format an offset or ID without separators, so that it can be pasted."""
    return "?" if value is None else str(value)


def _unknown_verdicts(unknown: Sequence[PartitionTransaction]) -> Iterator[str]:
    """Yield the most common reasons for unknown verdicts."""
    for reason, count in Counter(map(verdict_reason, unknown)).most_common(_MAX_NOTES):
        yield f"note: {counted(count, 'unknown verdict')}: {reason}"
