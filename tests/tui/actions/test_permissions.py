"""The permission registry is complete, and agrees with the code and the manual."""

import re
from pathlib import Path

import click
import pytest

from ktui.adapters.changes.registry import OPERATIONS_BY_NAME
from ktui.tui.actions.permissions import (
    DESCRIBE_CLUSTER,
    READ_ACCESS,
    documented_changes,
)
from ktui.tui.actions.screens import SCREENS
from ktui.tui.cli.root import LazyGroup, command_line
from ktui.tui.views.help.view import permissions_lines
from ktui.widgets.text.cells import Tone
from tests.adapters.changes.examples import EXAMPLES
from tools.permissions_page import permissions_markdown

ROOT = Path(__file__).parents[3]
WIDTH = 78
WITHOUT_CLUSTER = {"serve", "completion", "profile", "help", "replay", "demo", "sandbox"}
NEEDED = re.compile(r'needs[ =]+f?"?((?:\w+) on (?:Cluster|topic|group|the topic))')


def test_permissions_page_matches_the_permission_registry() -> None:
    """`python3 dev.py man` regenerates the page."""
    assert (ROOT / "docs/reference/permissions.md").read_text() == permissions_markdown()


def test_every_screen_has_documented_permissions() -> None:
    known = {use.name for use in READ_ACCESS}
    for screen in SCREENS:
        assert screen.needs
        assert set(screen.needs) <= known


def _shown(group: click.Group) -> list[str]:
    """Return the names of the subcommands, without hidden aliases."""
    return [name for name, command in group.commands.items() if not command.hidden]


def test_every_cli_command_that_uses_a_cluster_has_documented_permissions() -> None:
    group = command_line()
    assert isinstance(group, LazyGroup)
    context = click.Context(group)
    commands = {name: group.get_command(context, name) for name in group.list_commands(context)}
    words = {
        f"{name} {below}" if below else name
        for name, command in commands.items()
        if name not in WITHOUT_CLUSTER
        for below in (_shown(command) if isinstance(command, click.Group) else [""])
    }
    documented = [*(use.shell for use in READ_ACCESS), *(use.commands for use in documented_changes())]
    named = {
        " ".join(word for word in shell.split() if word[:1] != "-") for each in documented for shell in each
    }
    assert named == words


@pytest.mark.parametrize("name", OPERATIONS_BY_NAME)
def test_every_permission_required_by_an_operation_is_documented(name: str) -> None:
    documented = {
        grant.text for use in OPERATIONS_BY_NAME[name].documented_changes for grant in use.permissions
    }
    for need in OPERATIONS_BY_NAME[name].required_permissions(EXAMPLES[name].change):
        enough = [f"{right.operation} on {right.kind.resource_type}" for right in need.any_of]
        assert ", or ".join(enough) in documented


@pytest.mark.slow
def test_every_permission_named_in_the_code_is_in_the_permission_registry() -> None:
    known = {
        grant.text for use in READ_ACCESS for grant in (*use.needs, *((use.instead,) if use.instead else ()))
    }
    known |= {grant.text.partition(",")[0] for use in documented_changes() for grant in use.permissions}
    for path in (ROOT / "adapters").rglob("*.py"):
        for right in NEEDED.findall(path.read_text()):
            operation, _, kind = right.replace("the ", "").partition(" on ")
            assert f"{operation} on {kind.title()}" in known, path


def count_entries(*, with_changes: bool) -> int:
    """Count the entries, leaving out the title and the continuation lines of wrapped entries."""
    return sum(line[0].tone is Tone.KEY for line in permissions_lines(with_changes=with_changes))


def test_the_help_lists_every_feature_that_needs_a_permission() -> None:
    lines = ["".join(run.text for run in line) for line in permissions_lines()]
    seen = sum(bool(use.needs) for use in READ_ACCESS)
    assert count_entries(with_changes=True) == seen + sum(
        bool(use.permissions) for use in documented_changes()
    )
    assert max(map(len, lines)) <= WIDTH
    assert any(DESCRIBE_CLUSTER.text in line for line in lines)
    assert count_entries(with_changes=False) == seen
