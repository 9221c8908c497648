"""The `--csv` option of the list commands."""

import sys

import click
import pytest

from ktui.tui.cli.csv_output import print_csv
from ktui.tui.cli.root import command_line
from tests.tui.cli.command_tree import COMMANDS, flags_of

LIST_COMMANDS = [
    path
    for path, command in COMMANDS.items()
    if path.endswith(" list") or (command.help or "").startswith("List ")
]


def test_csv_tests_cover_the_main_listing_commands() -> None:
    assert {"topic list", "topic producers", "schema list", "quota list"} <= set(LIST_COMMANDS)


@pytest.mark.parametrize("path", LIST_COMMANDS)
def test_every_list_command_has_a_csv_option_that_cannot_be_combined_with_json(path: str) -> None:
    assert "--csv" in flags_of(path), "add csv_option to the command"
    names = ["x" for param in COMMANDS[path].params if param.required]
    with pytest.raises(click.UsageError, match="either --json or --csv"):
        command_line().main([*path.split(), *names, "--csv", "--json"], standalone_mode=False)


@pytest.mark.parametrize(("is_terminal", "name"), [(False, "a\x1b"), (True, "a\\x1b")])
def test_csv_escapes_control_characters_only_on_a_terminal(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch, is_terminal: bool, name: str
) -> None:
    monkeypatch.setattr(sys.stdout, "isatty", lambda: is_terminal)
    print_csv(("name", "tasks.failed"), [("a\x1b", 2)])
    assert capsys.readouterr().out == f"name,tasks.failed\n{name},2\n"


def test_csv_escapes_a_formula_but_not_a_negative_number(capsys: pytest.CaptureFixture[str]) -> None:
    print_csv(("value",), ([value] for value in ("-1", "-1+2", "007", None)))
    assert capsys.readouterr().out.split() == ["value", "-1", "'-1+2", "007", '""']
