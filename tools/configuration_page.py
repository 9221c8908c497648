"""Generates the table of environment variables in `docs/reference/configuration.md` from the commands' options."""

import click

from ktui.tui.cli.root import command_line
from tools.command_tree import commands
from tools.marked_blocks import with_table


def with_variables(page: str) -> str:
    """Return the page with a table of the variables that stand for an option."""
    root = command_line()
    every_command = (root, *(command for _, command in commands(click.Context(root), root)))
    flags = {
        option.envvar: ", ".join(f"`{flag}`" for flag in option.opts)
        for command in every_command
        for option in command.params
        if option.envvar
    }
    rows = sorted((f"`{variable}`", names) for variable, names in flags.items())
    return with_table(page, "variables", ("Variable", "Equivalent option"), rows)
