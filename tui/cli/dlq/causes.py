"""The implementation of `ktui dlq causes`."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, Final

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.connections.guarded_profiles import with_masks
from ktui.adapters.dlq.causes import CauseCount, CauseCounter, CauseReport
from ktui.adapters.live.oneshot import open_cluster
from ktui.adapters.polling.scope import BROKERS
from ktui.tui.cli.cluster.status_json import iso_timestamp
from ktui.tui.cli.csv_output import print_csv
from ktui.tui.cli.exits import ExitCode, print_error
from ktui.tui.cli.guarded_clusters import with_known_profiles
from ktui.tui.cli.printing import print_json, print_lines
from ktui.tui.cli.text_table import table_lines
from ktui.tui.text.dlq import cause_text
from ktui.tui.text.formats import number
from ktui.tui.text.sanitise import safe

_TITLES: Final = ("ID", "COUNT", "SENT BACK", "SOURCE", "FIRST", "LAST", "CAUSE")
_CAUSE_FIELDS: Final = ("id", "topic", "exception", "message", "root_exception", "root_message")
_CSV_COLUMNS: Final = ("id", "count", "sent_back", "topic", "first", "last", "exception", "message")


async def list_causes(target: ConnectionConfig, topic: str, *, as_json: bool, as_csv: bool = False) -> int:
    """Count the records in a dead-letter topic by cause, and print the causes, most frequent first."""
    target = with_known_profiles(target)
    async with open_cluster(target, scope=BROKERS) as cluster:
        await cluster.snapshot()
        executor = cluster.operator
        identity = await executor.admin.identity()
        masks = with_masks(target, identity.cluster_id).mask_rules
        causes = await CauseCounter(topic, masks).step(
            executor.admin, executor.state_directory, identity.cluster_id
        )
    if as_json:
        print_json(causes_document(causes))
    elif as_csv:
        print_csv(_CSV_COLUMNS, causes_document(causes)["causes"])
    elif causes.causes:
        print_lines(_cause_table_lines(causes))
    elif causes.is_complete:
        print_error(f"{topic} contains no records.")
    for fault in causes.faults:
        print_error(fault)
    return ExitCode.DONE if causes.is_complete else ExitCode.REFUSED


def causes_document(causes: CauseReport) -> dict[str, Any]:
    """Return the JSON representation of the causes. Values that the headers do not contain are null."""
    return {
        "causes": [_cause_document(entry) for entry in causes.causes],
        "read": {"partitions": causes.partitions, "records": causes.records, "complete": causes.is_complete},
    }


def _cause_document(entry: CauseCount) -> dict[str, Any]:
    """Return the JSON representation of one cause and its counts."""
    partition, offset, _ = entry.newest[0].id
    return {
        **{name: getattr(entry.cause, name) for name in _CAUSE_FIELDS},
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


def _cause_table_lines(causes: CauseReport) -> Iterator[str]:
    rows = [
        (
            entry.cause.id,
            number(entry.count),
            number(entry.sent_back),
            safe(entry.cause.topic or "?"),
            _format_time(entry.first_ms) or "-",
            _format_time(entry.last_ms) or "-",
            cause_text(entry.cause),
        )
        for entry in causes.causes
    ]
    return table_lines(_TITLES, rows, right=("COUNT", "SENT BACK"))
