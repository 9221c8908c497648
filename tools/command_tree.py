"""Walks the command line, for the pages that are generated from its help."""

import textwrap
from collections.abc import Iterable, Iterator

import click

from ktui.tui.cli.option_help import help_record


def commands(context: click.Context, group: click.Group) -> Iterator[tuple[click.Context, click.Command]]:
    """Yield all runnable commands, depth first."""
    for name in group.list_commands(context):
        command = group.get_command(context, name)
        assert command is not None
        if command.hidden:
            continue
        inner = click.Context(command, info_name=name, parent=context)
        if isinstance(command, click.Group):
            if command.invoke_without_command:
                yield inner, command
            yield from commands(inner, command)
        else:
            yield inner, command


def own_options(context: click.Context) -> list[click.Parameter]:
    """Return a command's options, except those that are documented once because every command shares them."""
    root = context.find_root()
    common = set(map(_name_and_help, root.command.get_params(root)))
    options = (each for each in context.command.params if isinstance(each, click.Option))
    return [option for option in options if _name_and_help(option) not in common]


def _name_and_help(parameter: click.Parameter) -> tuple[str | None, str | None]:
    return parameter.name, getattr(parameter, "help", None)


def option_texts(context: click.Context, parameters: Iterable[click.Parameter]) -> Iterator[tuple[str, str]]:
    """Yield the names and the one-line description of each option that the help shows."""
    for parameter in parameters:
        record = help_record(parameter, context)
        if record is None:
            continue
        names, help_text = record
        envvar = getattr(parameter, "envvar", None)
        yield names, " ".join(help_text.split()) + (f" Environment: {envvar}." if envvar else "")


def help_paragraphs(text: str) -> list[str]:
    """Split click help text at its blank lines, and return each paragraph as one line."""
    return [
        " ".join(part.split()) for part in textwrap.dedent(text).strip().replace("\b\n", "").split("\n\n")
    ]
