"""The screens and commands of a resource type are defined in its own module, not in the core."""

import ast
from functools import cache
from pathlib import Path

import pytest

from ktui.tui.actions.commands import BY_NAME, BY_WORD
from ktui.tui.actions.resource_type import ResourceType
from ktui.tui.actions.resource_types import KINDS, resolve_command
from ktui.tui.resources import FILES
from ktui.tui.resources.acls import SelectedAcl
from ktui.tui.resources.connectors import SelectedConnector
from ktui.tui.resources.groups import SelectedGroup
from ktui.tui.screen_names import ScreenName

TUI = Path(__file__).resolve().parents[2] / "tui"
CENTRE = sorted(
    path
    for directory in ("application", "actions", "console", "dialogs", "views")
    for path in (TUI / directory).glob("*.py")
)
OF_ALL = {"resources.cluster", "resources.topics", "overview", "problems", "events", "topic", "topics"}
"""Shared by all resource types: the cluster as a whole, and the selected topic."""
LISTS = {
    "actions/permissions.py",
    "views/keys.py",
    "views/object_keys.py",
    "views/choices.py",
}
"""Files that must list every type: the permissions, the key bar's order, and the shared keys."""
KNOWN = {
    "console/state.py": {".connectors", ".ConnectorsSnapshot"},
    "actions/selection.py": {"partitions"},
    "views/view.py": {"reassignments"},
}
"""False matches: a field of the cluster state, and a change field and a read that are named like screens."""


def names_in(path: Path) -> set[str]:
    """Return a file's strings, screens, imports and dot-prefixed identifiers, ignoring docstrings."""
    tree = ast.parse(path.read_text())
    docstrings = {id(node.value) for node in ast.walk(tree) if isinstance(node, ast.Expr)}
    found = set()
    for node in ast.walk(tree):
        match node:
            case ast.Constant(str(text)) if id(node) not in docstrings:
                found.add(text)
            case ast.Attribute(ast.Name("ScreenName"), member):
                found.add(ScreenName[member].value)
            case ast.ImportFrom(str(module)) if module.startswith("ktui.tui."):
                found.add(module.removeprefix("ktui.tui."))
            case ast.Name(name) | ast.Attribute(_, name) | ast.FunctionDef(name):
                found.add(f".{name}")
    return found


@cache
def names_in_core_modules() -> dict[str, set[str]]:
    found = {f"{path.parent.name}/{path.name}": names_in(path) for path in CENTRE}
    return {
        file: names - OF_ALL - KNOWN.get(file, set()) for file, names in found.items() if file not in LISTS
    }


@pytest.mark.slow
@pytest.mark.parametrize(("file", "kind"), list(zip(FILES, KINDS, strict=True)), ids=FILES)
def test_core_modules_do_not_reference_resource_specific_screens_or_commands(
    file: str, kind: ResourceType
) -> None:
    own = {f"resources.{file}", *(each.name for each in (*kind.screens, *kind.commands))}
    own |= {
        f".{command.name.replace('-', '_')}"
        for command in kind.commands
        if command.destination and "-" in command.name
    }
    assert {path: names & own for path, names in names_in_core_modules().items() if names & own} == {}


def test_every_screen_name_constant_belongs_to_a_registered_screen() -> None:
    assert set(ScreenName) <= {screen.name for kind in KINDS for screen in kind.screens}


def test_delete_shortcut_resolves_to_the_command_for_the_selected_resource_type() -> None:
    delete = BY_NAME["delete"]
    edit = BY_NAME["edit-config"]
    assert resolve_command(delete, None) is delete
    assert resolve_command(delete, SelectedGroup("billing")).name == "delete-group"
    assert resolve_command(delete, SelectedConnector("sink")).name == "delete-connector"
    assert resolve_command(edit, SelectedConnector("sink")).name == "edit-connector"
    assert resolve_command(edit, SelectedGroup("billing")) is edit
    assert resolve_command(delete, None, "group").name == "delete-group", "in a list without any"


def test_grant_command_runs_the_same_operation_as_the_add_acl_command() -> None:
    assert BY_WORD["grant"].name == "create-acl"
    assert resolve_command(BY_NAME["add"], None).operation == BY_WORD["grant"].operation


def test_resource_type_names_are_unique() -> None:
    assert len({kind.name for kind in KINDS}) == len(KINDS)
    assert {SelectedGroup.kind, SelectedConnector.kind, SelectedAcl.kind} <= {kind.name for kind in KINDS}
