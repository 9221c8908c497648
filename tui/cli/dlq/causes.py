"""The implementation of `ktui dlq causes`."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, Final

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.dead_letters.causes import CauseCount, CauseCounter, Causes
from ktui.adapters.live.one_round import open_cluster
from ktui.tui.cli.cluster.status_json import iso
from ktui.tui.cli.exits import Exit, complain
from ktui.tui.cli.printing import print_json, print_lines
from ktui.tui.cli.text_table import table_lines
from ktui.tui.text.dead_letters import cause_text
from ktui.tui.text.formats import number
from ktui.tui.text.sanitise import safe

_TITLES: Final = ("ID", "COUNT", "SENT BACK", "SOURCE", "FIRST", "LAST", "CAUSE")


async def list_causes(target: ConnectionConfig, topic: str, *, as_json: bool) -> int:
    """Count the records in a dead-letter topic by cause, and print the causes, most frequent first."""
    async with open_cluster(target) as cluster:
        await cluster.snapshot()
        operator = cluster.operator
        identity = await operator.admin.identity()
        causes = await CauseCounter(topic).step(operator.admin, operator.state_folder, identity.cluster_id)
    if as_json:
        print_json(causes_document(causes))
    elif causes.causes:
        print_lines(_lines(causes))
    elif causes.is_complete:
        complain(f"{topic} contains no records.")
    for fault in causes.faults:
        complain(fault)
    return Exit.DONE if causes.is_complete else Exit.REFUSED


def causes_document(causes: Causes) -> dict[str, Any]:
    """Return the JSON representation of the causes. Values that the headers do not contain are null."""
    return {
        "causes": [_document(each) for each in causes.causes],
        "read": {"partitions": causes.partitions, "records": causes.records, "complete": causes.is_complete},
    }


def _document(counted: CauseCount) -> dict[str, Any]:
    """Return the JSON representation of one cause and its counts."""
    partition, offset, _ = counted.newest[0].id
    return {
        **counted.cause._asdict(),
        "outer_id": counted.cause.outer_id,
        "count": counted.count,
        "first": _time(counted.first_ms),
        "last": _time(counted.last_ms),
        "example": {"partition": partition, "offset": offset},
        "sent_back": counted.sent_back,
        "sent_to": dict(counted.sent_to),
        "came_back": counted.came_back,
        "written_by": counted.writer,
    }


def _time(at_ms: int | None) -> str | None:
    return None if at_ms is None else iso(at_ms / 1000)


def _lines(causes: Causes) -> Iterator[str]:
    rows = [
        (
            each.cause.id,
            number(each.count),
            number(each.sent_back),
            safe(each.cause.topic or "?"),
            _time(each.first_ms) or "-",
            _time(each.last_ms) or "-",
            cause_text(each.cause),
        )
        for each in causes.causes
    ]
    return table_lines(_TITLES, rows, right=("COUNT", "SENT BACK"))
