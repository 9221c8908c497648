"""The `ktui profile` command, which reads only `config.toml`: no secret, client properties or cluster."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Final

import click

from ktui.tui.cli.csv_output import csv_option, print_csv
from ktui.tui.cli.exits import print_error
from ktui.tui.cli.help_pages import CommandGroup

if TYPE_CHECKING:
    from ktui.tui.profiles.profile import Profile

_CSV_COLUMNS: Final = (
    "name", "environment", "changes", "bootstrap_servers", "bootstrap_controllers", "zookeeper", "cluster_id",
    "tunnel", "default",
)  # fmt: skip


@click.group(cls=CommandGroup)
def profile() -> None:
    """List the clusters in config.toml."""


@profile.command("list")
@click.option("--json", "as_json", is_flag=True, help="Print the result as JSON.")
@csv_option
def list_profiles(*, as_json: bool, as_csv: bool) -> None:
    """List the profiles and their addresses.

    Connects to nothing, and reads no secrets. To check the clusters, run 'ktui status --all-profiles'. To select a
    profile, use -p NAME or set KTUI_PROFILE.
    """
    from ktui.tui.cli.printing import print_json, print_lines
    from ktui.tui.cli.text_table import table_lines
    from ktui.tui.profiles.config import read_config

    config = read_config()
    selected = (click.get_current_context().find_root().obj or {}).get("profile")
    documents = [_document(each, selected) for each in config.profiles.values()]
    if as_json:
        print_json({"file": config.file, "profiles": documents})
    elif as_csv:
        print_csv(_CSV_COLUMNS, documents)
    elif documents:
        print_lines(table_lines(("NAME", "ENVIRONMENT", "CHANGES", "ADDRESS"), [*map(_row, documents)]))
    else:
        print_error(f"No profiles found in {config.file}. To save one, run ktui and connect to a cluster.")


def _document(profile: Profile, selected: str | None) -> dict[str, Any]:
    """Return the settings that cannot hold a secret, as a tunnel's command or a URL can."""
    from ktui.adapters.client.connections.config import ConnectionConfig

    is_locked = ConnectionConfig(
        environment=profile.environment, allows_writes=profile.allows_writes
    ).is_locked
    return {
        "name": profile.name,
        "environment": profile.environment,
        "changes": "read-only" if profile.is_read_only else "locked" if is_locked else "allowed",
        "bootstrap_servers": [*map(str, profile.bootstrap_servers)],
        "bootstrap_controllers": [*map(str, profile.bootstrap_controllers)],
        "zookeeper": profile.zookeeper,
        "cluster_id": profile.expect_cluster_id,
        "tunnel": profile.via is not None,
        "default": profile.name == selected,
    }


def _row(document: dict[str, Any]) -> list[str]:
    from ktui.tui.text.sanitise import safe

    addresses = document["bootstrap_servers"] or document["bootstrap_controllers"]
    address = ",".join(addresses) or f"ZooKeeper {document['zookeeper']}"
    notes = ", ".join(name for name in ("tunnel", "default") if document[name])
    cells = (document["name"], document["environment"] or "-", document["changes"])
    return [*map(safe, cells), safe(f"{address} ({notes})" if notes else address)]
