"""Finds all commands of the CLI, so that tests cover a new command without being edited."""

from collections.abc import Iterator

import click

from ktui.tui.cli.root import command_line


def _leaves(command: click.Command, path: str) -> Iterator[tuple[str, click.Command]]:
    if not isinstance(command, click.Group):
        yield path.strip(), command
        return
    context = click.Context(command)
    for name in command.list_commands(context):
        subcommand = command.get_command(context, name)
        assert subcommand is not None
        yield from _leaves(subcommand, f"{path} {name}")


COMMANDS = dict(_leaves(command_line(), ""))
"""Every command without subcommands, by a path such as `topic list`."""


def flags_of(path: str) -> set[str]:
    """Return all option flags of a command."""
    command = COMMANDS[path]
    return {flag for param in command.get_params(click.Context(command)) for flag in param.opts}
