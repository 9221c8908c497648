"""Generates the tables in `docs/reference/keys.md` from the console's commands."""

from collections.abc import Iterator, Sequence
from typing import Final

from ktui.tui.actions.commands import COMMANDS, Command, HelpGroup
from tools.marked_blocks import with_table

_TABLES: Final = {
    HelpGroup.SCREENS: "screens",
    HelpGroup.MOVING: "navigation keys",
    HelpGroup.SHOWING: "navigation keys",
    HelpGroup.REPLAY: "replay keys",
    HelpGroup.CHANGING: "change keys",
    HelpGroup.PROGRAM: "general keys",
}
_RECORDS_TABLE: Final = "record keys"
_SELF_EXPLANATORY: Final = (HelpGroup.SCREENS, HelpGroup.CHANGING)
"""The groups whose commands are named after a screen or a change. Those without a key share one row."""


def with_keys(page: str) -> str:
    """Return the page with a table for each group of commands."""
    for table in {*_TABLES.values(), _RECORDS_TABLE}:
        commands = [command for command in COMMANDS if _table_of(command) == table]
        page = with_table(page, table, ("Key and command", "Action"), _rows(commands))
    return page


def _table_of(command: Command) -> str:
    is_for_records = command.where is not None and command.where.screen == "tail"
    return _RECORDS_TABLE if is_for_records and not command.changes_cluster else _TABLES[command.group]


def _rows(commands: Sequence[Command]) -> Iterator[tuple[str, str]]:
    only_named = [each for each in commands if not each.key_text and each.group in _SELF_EXPLANATORY]
    for command in commands:
        if command not in only_named:
            yield _key_and_name(command), command.help[0].upper() + command.help[1:]
    if only_named:
        yield "Without a key", " ".join(map(_key_and_name, only_named))


def _key_and_name(command: Command) -> str:
    key = command.key_text.replace("^", "ctrl+").replace("|", r"\|")
    return f"`{key}` `:{command.name}`" if key else f"`:{command.name}`"
