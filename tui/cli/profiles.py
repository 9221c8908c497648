"""The `ktui profile` command, which reads only `config.toml`: no secret, client properties or cluster."""

from typing import Any

import click

from ktui.tui.cli.csv_output import csv_option
from ktui.tui.cli.help_pages import CommandGroup
lazy from ktui.adapters.client.connections.config import ConnectionConfig
lazy from ktui.tui.cli.reports.printer import print_report
lazy from ktui.tui.cli.reports.report import ROWS, Column, Report, csv_only
lazy from ktui.tui.profiles.config import read_config
lazy from ktui.tui.profiles.profile import Profile
lazy from ktui.tui.text.sanitise import safe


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
    config = read_config()
    selected = (click.get_current_context().find_root().obj or {}).get("profile")
    report: Report[dict[str, Any]] = Report(
        rows=[_document(each, selected) for each in config.profiles.values()],
        gaps=(),
        document=dict,
        envelope=lambda: {"file": config.file, "profiles": ROWS},
        columns=(
            Column("NAME", "name", lambda row: safe(row["name"])),
            Column("ENVIRONMENT", "environment", lambda row: safe(row["environment"] or "-")),
            Column("CHANGES", "changes", lambda row: row["changes"]),
            Column("ADDRESS", "bootstrap_servers", lambda row: safe(_address(row))),
            *csv_only("bootstrap_controllers", "zookeeper", "cluster_id", "tunnel", "default"),
        ),
        if_empty=f"No profiles found in {config.file}. To save one, run ktui and connect to a cluster.",
    )
    print_report(report, as_json=as_json, as_csv=as_csv)


def _document(profile: Profile, selected: str | None) -> dict[str, Any]:
    """Return the settings that cannot hold a secret, as a tunnel's command or a URL can."""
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


def _address(document: dict[str, Any]) -> str:
    addresses = document["bootstrap_servers"] or document["bootstrap_controllers"]
    address = ",".join(addresses) or f"ZooKeeper {document['zookeeper']}"
    notes = ", ".join(name for name in ("tunnel", "default") if document[name])
    return f"{address} ({notes})" if notes else address
