"""The `ktui help` command."""

from typing import Final

import click
from click.shell_completion import CompletionItem

from ktui.tui.cli.help_pages import CONNECTION_FLAGS, LOG_FLAGS, CliCommand, write_section
from ktui.tui.cli.option_help import help_record
from ktui.tui.cli.printing import print_lines

_CONNECTION: Final = "connection"
_CONNECTION_WORDS: Final = ((_CONNECTION,), ("connections",), ("options",), ("logging",), ("environment",))
_INTRODUCTION: Final = (
    "Every command that connects to a cluster accepts these options, before or after its name. They override the "
    "profile, which overrides the environment variables."
)


def _innermost(root: click.Context, words: list[str]) -> click.Context:
    """Return the context of the command that the words name, without parsing its arguments."""
    context = root
    while isinstance(group := context.command, click.Group) and words and not words[0].startswith("-"):
        _, command, words = group.resolve_command(context, words)
        if command is None:
            break
        context = click.Context(command, info_name=command.name, parent=context)
    return context


def _complete_command(context: click.Context, _: click.Parameter, begun: str) -> list[CompletionItem]:
    inner = _innermost(context.find_root(), list(context.params["words"] or ()))
    names = inner.command.list_commands(inner) if isinstance(inner.command, click.Group) else []
    return [
        CompletionItem(name)
        for name in (*names, *[_CONNECTION] * (not inner.parent))
        if name.startswith(begun)
    ]


@click.command(cls=CliCommand, context_settings={"ignore_unknown_options": True})
@click.argument("words", metavar="[COMMAND]...", nargs=-1, shell_complete=_complete_command)
@click.pass_context
def help(context: click.Context, words: tuple[str, ...]) -> None:
    """Show a command's help, or the connection options."""
    root = context.find_root()
    is_shared = words[:1] in _CONNECTION_WORDS
    print_lines([_connection_page(root) if is_shared else _innermost(root, list(words)).get_help()])


def _connection_page(root: click.Context) -> str:
    options = {
        flag: each for each in root.command.params if isinstance(each, click.Option) for flag in each.opts
    }
    formatter = root.make_formatter()
    formatter.write_text(_INTRODUCTION)
    for title, flags in (("Connection options", CONNECTION_FLAGS), ("Logging options", LOG_FLAGS)):
        write_section(formatter, title, (help_record(options[flag], root) for flag in flags))
    variables = ((options[flag].envvar, flag) for flag in (*CONNECTION_FLAGS, *LOG_FLAGS))
    write_section(formatter, "Environment", ((str(name), flag) for name, flag in variables if name))
    return formatter.getvalue().rstrip("\n")
