"""The implementation of `ktui user list`."""

from collections.abc import Iterator, Sequence
from typing import Any, Final

from ktui.adapters.acls.model import ScramUser, quote_if_padded
from ktui.adapters.acls.queries import fetch_users
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.live.oneshot import open_cluster
from ktui.adapters.polling.scope import BROKERS
from ktui.tui.cli.reports.printer import column_lines, print_report
from ktui.tui.cli.reports.report import ROWS, Column, Report, csv_only
from ktui.tui.text.sanitise import safe
from ktui.tui.views.users.rows import mechanisms_text

_COLUMNS: Final[Sequence[Column[ScramUser]]] = (
    Column("USER", "name", lambda user: safe(quote_if_padded(user.name))),
    Column("MECHANISMS (ITERATIONS)", "mechanisms", mechanisms_text, in_csv=False),
    *csv_only("mechanism", "iterations"),
)


async def list_users(target: ConnectionConfig, *, as_json: bool, as_csv: bool = False) -> int:
    """Print the SCRAM users with their mechanisms, and return the exit code."""
    async with open_cluster(target, scope=BROKERS) as cluster:
        await cluster.snapshot()
        users = await fetch_users(cluster.pool, timeout_s=target.timeout_s)
    report = Report(
        rows=users,
        gaps=(),
        document=user_document,
        envelope=lambda: {"users": ROWS},
        columns=_COLUMNS,
        csv_rows=_csv_rows,
        text=lambda: column_lines(_COLUMNS, users, is_coloured=False),
    )
    return print_report(report, as_json=as_json, as_csv=as_csv)


def _csv_rows(user: ScramUser) -> Iterator[dict[str, Any]]:
    for mechanism, iterations in sorted(user.mechanisms.items()):
        yield {"name": user.name, "mechanism": mechanism, "iterations": iterations}


def user_document(user: ScramUser) -> dict[str, Any]:
    """Return a SCRAM user's name, mechanisms and iteration counts as a JSON object."""
    return {
        "name": user.name,
        "mechanisms": [
            {"name": name, "iterations": count} for name, count in sorted(user.mechanisms.items())
        ],
    }
