"""Parses and checks example command lines."""

from typing import Any

import click

from ktui.adapters.changes.registry import OPERATIONS_BY_NAME
from ktui.tui.cli.changes.change_command import ChangeCommand, parse_field_values
from ktui.tui.cli.help_pages import command_path
from ktui.tui.cli.records.tail import build_tail_spec
from ktui.tui.cli.root import command_line

REPLACED_FIELDS: dict[str, dict[str, Any]] = {
    "group reset": {"group": "billing"},
    "topic create": {"name": "orders"},
    "config delete": {"sets": ()},
}
"""Values for the fields that these commands do not take from a parameter of the same name."""


def parse(words: list[str]) -> click.Context:
    """Parse a command line without running it, and return the context of the innermost command."""
    context = command_line().make_context("ktui", [])
    while isinstance(context.command, click.Group) and words and not words[0].startswith("-"):
        name, command, words = context.command.resolve_command(context, words)
        assert command is not None
        context = click.Context(command, info_name=name, parent=context)
    return context.command.make_context(context.info_name, words, parent=context.parent)


def check_values(context: click.Context) -> None:
    """Run the parsers that a command applies to its values before it connects."""
    command = context.command
    given = context.params
    if given.get("exports"):  # Exporting the current offsets takes no reset target.
        return
    if command.name == "delete-records" and given["file"]:  # The file has the topics and offsets.
        return
    if isinstance(command, ChangeCommand):
        if patterns := given.get("patterns"):  # The matching topics take the place of named ones.
            given = {**given, "topic": patterns, "topics": patterns}
        operation = OPERATIONS_BY_NAME[command._operation]
        if not any(getattr(field, "is_secret", False) for field in operation.fields):
            parse_field_values(operation, {**REPLACED_FIELDS.get(command_path(context), {}), **given})
    elif command.name == "tail":
        names = build_tail_spec.__annotations__.keys() & given.keys()
        build_tail_spec(topic=",".join(given["topics"]), **{name: given[name] for name in names})
