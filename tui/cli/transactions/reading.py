"""The implementation of `ktui transaction list`."""

from __future__ import annotations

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
from ktui.adapters.live.oneshot import OpenCluster, open_cluster, require_topics
from ktui.adapters.transactions.model import PartitionTransaction, TransactionsSnapshot
from ktui.adapters.transactions.poller import TransactionPoller
from ktui.adapters.transactions.verdict import TransactionStatus
from ktui.tui.cli.cluster.status_json import fault_documents, iso_timestamp
from ktui.tui.cli.csv_output import print_csv
from ktui.tui.cli.exits import ExitCode, print_error, print_note
from ktui.tui.cli.printing import print_json, print_lines, print_read_failures
from ktui.tui.cli.text_table import table_lines
from ktui.tui.text.formats import number
from ktui.tui.text.sanitise import safe
from ktui.tui.text.transactions import abort_command, format_groups, format_transactional_id, verdict_reason

_TITLES: Final = (
    "TOPIC", "PARTITION", "START OFFSET", "HELD BACK", "PRODUCER", "TRANSACTIONAL ID", "WAITING GROUPS", "VERDICT",
)  # fmt: skip
_CSV_COLUMNS: Final = (
    "topic", "partition", "producer_id", "start_offset", "transactional_id", "verdict", "reason", "held_back",
    "groups", "started",
)  # fmt: skip
_MAX_NOTES: Final = 5
_UNDETERMINED: Final = ExitCode.NO_CONNECTION


async def list_transactions(
    target: ConnectionConfig, *, topics: Sequence[str], only_hanging: bool, as_json: bool, as_csv: bool
) -> int:
    """Print the open transactions on these topics, or on all of them, and return the exit code."""
    async with open_cluster(target, counts_hidden=not topics, with_timeline=False) as cluster:
        snapshot = require_topics(await cluster.snapshot())
        if missing := [name for name in dict.fromkeys(topics) if snapshot.topics.get(name) is None]:
            from ktui.tui.cli.missing_names import missing_messages

            for message in missing_messages("Topic", missing, [topic.name for topic in snapshot.topics]):
                print_error(message)
            return _UNDETERMINED  # Exit code 1 would report a hanging transaction.
        scan = await _scan(cluster, snapshot, topics)
    hanging, unknown = (
        scan.with_status(TransactionStatus.HANGING),
        scan.with_status(TransactionStatus.UNKNOWN),
    )
    listed, is_complete = hanging if only_hanging else scan.transactions, not (scan.faults or unknown)
    if as_json:
        documents = list(map(transaction_document, listed))
        print_json(
            {"complete": is_complete, "transactions": documents, "faults": fault_documents(scan.faults)}
        )
    else:
        if as_csv:
            print_csv(_CSV_COLUMNS, map(transaction_document, listed))
        elif listed:
            print_lines(_table_lines(listed))
        else:
            where = "" if is_complete else " among those that could be checked"
            print_error(f"No {'hanging' if only_hanging else 'open'} transactions were found{where}.")
        for note in _notes(hanging, unknown):
            print_note(note)
        print_read_failures(scan.faults)
    return ExitCode.UNHEALTHY if hanging else ExitCode.DONE if is_complete else _UNDETERMINED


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


def _table_lines(transactions: Sequence[PartitionTransaction]) -> Iterator[str]:
    """Return the lines of a table with one row per transaction and partition. Offsets can be pasted as they are."""
    rows = [
        (
            safe(transaction.topic),
            str(transaction.partition),
            "?" if transaction.start_offset is None else str(transaction.start_offset),
            number(transaction.held_back),
            "?" if transaction.producer_id is None else str(transaction.producer_id),
            format_transactional_id(transaction),
            format_groups(transaction.groups),
            str(transaction.status),
        )
        for transaction in transactions
    ]
    return table_lines(_TITLES, rows, right=_TITLES[1:5])


def _notes(hanging: Sequence[PartitionTransaction], unknown: Sequence[PartitionTransaction]) -> Iterator[str]:
    """Yield the abort command for the first few hanging transactions, and the reasons for unknown verdicts."""
    for transaction in hanging[:_MAX_NOTES]:
        yield f"to abort: {abort_command(transaction.topic, transaction.partition, transaction.start_offset)}"
    for reason, count in Counter(map(verdict_reason, unknown)).most_common(_MAX_NOTES):
        yield f"{counted(count, 'unknown verdict')}: {reason}"
