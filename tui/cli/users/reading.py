"""The implementation of `ktui user list`."""

from __future__ import annotations

from typing import Any

from ktui.adapters.acls.model import ScramUser
from ktui.adapters.acls.queries import fetch_users
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.live.oneshot import open_cluster
from ktui.adapters.polling.scope import BROKERS
from ktui.tui.cli.csv_output import print_csv
from ktui.tui.cli.exits import ExitCode
from ktui.tui.cli.printing import print_json, print_lines
from ktui.tui.cli.text_table import screen_table_lines
from ktui.tui.views.users.rows import USER_COLUMNS, user_rows


async def list_users(target: ConnectionConfig, *, as_json: bool, as_csv: bool = False) -> int:
    """Print the SCRAM users with their mechanisms, and return the exit code."""
    async with open_cluster(target, scope=BROKERS) as cluster:
        await cluster.snapshot()
        users = await fetch_users(cluster.pool, timeout_s=target.timeout_s)
    if as_json:
        print_json({"users": [user_document(user) for user in users]})
    elif as_csv:
        credentials = (
            {"name": user.name, "mechanism": mechanism, "iterations": iterations}
            for user in users
            for mechanism, iterations in sorted(user.mechanisms.items())
        )
        print_csv(("name", "mechanism", "iterations"), credentials)
    else:
        print_lines(screen_table_lines(USER_COLUMNS, user_rows(users, lambda _: True)))
    return ExitCode.DONE


def user_document(user: ScramUser) -> dict[str, Any]:
    """Return a SCRAM user's name, mechanisms and iteration counts as a JSON object."""
    return {
        "name": user.name,
        "mechanisms": [
            {"name": name, "iterations": count} for name, count in sorted(user.mechanisms.items())
        ],
    }
