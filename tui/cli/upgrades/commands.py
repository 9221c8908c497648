"""The `ktui upgrade` commands, which check and finalize migrations to KRaft and upgrades."""

import click

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.tui.cli.changes.change_command import ChangeCommand
from ktui.tui.cli.exits import run_command
from ktui.tui.cli.help_pages import CommandGroup
from ktui.tui.cli.options import connection_options, require_address
from ktui.tui.cli.repeated_options import StrictCommand
from ktui.tui.cli.reports.gaps import allow_incomplete_option
lazy from ktui.adapters.upgrades.levels import NEWEST, parse_release
lazy from ktui.tui.cli.upgrades.finalizing import handle_finalize
lazy from ktui.tui.cli.upgrades.reading import check_upgrade, show_features


@click.group(cls=CommandGroup)
def upgrade() -> None:
    """Check a migration to KRaft or an upgrade, and finalize features."""


@upgrade.command(cls=StrictCommand)
@click.option(
    "--to", "version", metavar="VERSION", help="The target release.  [default: the newest that ktui knows]"
)
@click.option("--json", "as_json", is_flag=True, help="Print the result as JSON.")
@connection_options
def check(target: ConnectionConfig, *, version: str | None, as_json: bool) -> None:
    """Check if the cluster is ready to migrate to KRaft or to upgrade.

    Shows the steps to the target release, the current step, and each blocker and warning with its fix. Run the
    check again after every step. It changes nothing. It reads ZooKeeper at the brokers' zookeeper.connect, or at -z.

    Exits 1 if there is a blocker, 2 if a check could not run, and otherwise 0. Manual checks do not affect the exit
    code.
    """
    require_address(target)
    release = NEWEST if version is None else parse_release(version)
    run_command(lambda: check_upgrade(target, release, as_json=as_json))


@upgrade.command(cls=StrictCommand)
@click.option("--json", "as_json", is_flag=True, help="Print the result as JSON.")
@allow_incomplete_option
@connection_options
def features(target: ConnectionConfig, *, as_json: bool) -> None:
    """Show each node's supported and finalized feature levels.

    Controllers are included if ktui can connect to them. Exits 2 if a broker is down or does not respond.
    """
    require_address(target)
    run_command(lambda: show_features(target, as_json=as_json))


finalize = ChangeCommand(
    "finalize",
    "finalize-upgrade",
    """Finalize the feature levels of a release (KRaft only).

    Run this once every broker and controller is on the new release. Without --execute, it only shows the plan,
    which says whether the step can be undone. It refuses while there is a blocker (exit code 3).
    """,
    runs=lambda: handle_finalize,
    besides=(
        click.Option(["--execute"], is_flag=True, help="Finalize instead of only showing the plan."),
        click.Option(
            ["--confirm", "confirmed"],
            metavar="VERSION",
            help="Confirm without a prompt by repeating the release version.",
        ),
        click.Option(["--json", "as_json"], is_flag=True, help="Print the plan as JSON."),
    ),
)
upgrade.add_command(finalize)
