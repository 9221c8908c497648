"""The implementation of `ktui dlq causes`."""

from collections.abc import Sequence
from typing import Any, Final

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.connections.guarded_profiles import with_masks
from ktui.adapters.dlq.causes import CauseCount, CauseCounter
from ktui.adapters.live.oneshot import open_cluster
from ktui.adapters.polling.scope import BROKERS
from ktui.tui.cli.guarded_clusters import with_known_profiles
from ktui.tui.cli.reports.printer import print_report
from ktui.tui.cli.reports.report import ROWS, Column, Report, csv_only
from ktui.tui.cli.status.json import iso_timestamp
from ktui.tui.text.dlq import cause_text
from ktui.tui.text.formats import number
from ktui.tui.text.sanitise import safe

_COLUMNS: Final[Sequence[Column[CauseCount]]] = (
    Column("ID", "id", lambda entry: entry.cause.id),
    Column("COUNT", "count", lambda entry: number(entry.count), is_right=True),
    Column("SENT BACK", "sent_back", lambda entry: number(entry.sent_back), is_right=True),
    Column("SOURCE", "topic", lambda entry: safe(entry.cause.topic or "?")),
    Column("FIRST", "first", lambda entry: _format_time(entry.first_ms) or "-"),
    Column("LAST", "last", lambda entry: _format_time(entry.last_ms) or "-"),
    Column("CAUSE", "exception", lambda entry: cause_text(entry.cause)),
    *csv_only("message"),
)


async def list_causes(target: ConnectionConfig, topic: str, *, as_json: bool, as_csv: bool = False) -> int:
    """Count the records in a dead-letter topic by cause, and print the causes, most frequent first."""
    target = with_known_profiles(target)
    async with open_cluster(target, scope=BROKERS) as cluster:
        await cluster.snapshot()
        executor = cluster.operator
        identity = await executor.admin.identity()
        masks = with_masks(target, identity.cluster_id).mask_rules
        causes = await CauseCounter(topic, masks).step(
            executor.admin, executor.state_directory, identity.cluster_id, wait_s=target.timeout_s
        )
    read = {"partitions": causes.partitions, "records": causes.records, "complete": causes.is_complete}
    report = Report(
        rows=causes.causes,
        gaps=[fault.text for fault in causes.faults],
        document=_cause_document,
        envelope=lambda: {"causes": ROWS, "read": read},
        columns=_COLUMNS,
        if_empty=f"{topic} contains no records." if causes.is_complete else "",
    )
    return print_report(report, as_json=as_json, as_csv=as_csv)


def _cause_document(entry: CauseCount) -> dict[str, Any]:
    """Return the JSON representation of one cause and its counts."""
    partition, offset, _ = entry.newest[0].id
    return {
        "id": entry.cause.id,
        "topic": entry.cause.topic,
        "exception": entry.cause.exception,
        "message": entry.cause.message,
        "root_exception": entry.cause.root_exception,
        "root_message": entry.cause.root_message,
        "outer_id": entry.cause.outer_id,
        "count": entry.count,
        "first": _format_time(entry.first_ms),
        "last": _format_time(entry.last_ms),
        "example": {"partition": partition, "offset": offset},
        "sent_back": entry.sent_back,
        "sent_to": dict(entry.sent_to),
        "came_back": entry.came_back,
        "written_by": entry.writer,
    }


def _format_time(at_ms: int | None) -> str | None:
    return None if at_ms is None else iso_timestamp(at_ms / 1000)
