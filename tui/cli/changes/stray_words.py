"""Refuses a word that was meant for an option, in a change that would take it for one more name."""

import re
import shlex
from typing import Final

import click

from ktui.adapters.common.parsing.durations import parse_duration_ms
from ktui.adapters.common.parsing.sizes import parse_size_bytes
from ktui.tui.cli.help_pages import CliCommand

_BOOLEANS: Final = ("true", "false", "yes", "no")


class _Word(str):
    """An argument that remembers its position, which click's parser does not report."""

    position: int


def refuse_stray_words(command: CliCommand, ctx: click.Context, args: list[str]) -> None:
    """Raise UsageError if one of a command's names continues an option, or stands apart from the other names."""
    flags = {flag for parameter in command.get_params(ctx) for flag in parameter.opts}
    end = args.index("--") if "--" in args else len(args)
    previous = None
    for name in _names(command, ctx, args):
        at = name.position if isinstance(name, _Word) else -1
        # Another tool's option, such as --topic, says that its value is a name.
        is_labelled = at > 0 and re.fullmatch("-[^=]+", args[at - 1]) and args[at - 1] not in flags
        if 0 < at < end and at - 1 != previous and not is_labelled:
            if error := _continued_option(args[at - 1], name):
                raise click.UsageError(error, ctx)
            if previous is not None:
                raise click.UsageError(
                    f"Unexpected word {name!r} after an option. Quote a value that has spaces, repeat an option "
                    "for several values, and put all names next to each other.",
                    ctx,
                )
        previous = at


def _names(command: CliCommand, ctx: click.Context, args: list[str]) -> tuple[str, ...]:
    """Return the names, as a `_Word` if they were typed as one. Pairs such as KEY=VALUE cannot be stray words."""
    for parameter in command.params:
        if parameter.nargs == -1 and "=" not in (parameter.metavar or ""):
            words = [*map(_Word, args)]
            for position, word in enumerate(words):
                word.position = position
            values = command.make_parser(ctx).parse_args(command.native_args(ctx, [*words]))[0]
            return names if isinstance(names := values.get(parameter.name or ""), tuple) else ()
    return ()


def _continued_option(last: str, word: str) -> str | None:
    """Return an error message if the word reads as the rest of the option before it."""
    if last.startswith("-") and "=" not in last:
        is_value = last.startswith("--") and word.lower() in _BOOLEANS
        return f"{last} takes no value, so {word!r} would be read as a name." if is_value else None
    if last.endswith(",") or _is_unit(last, word):
        return f"{word!r} would be read as a name. Did you mean {shlex.quote(last + word)}?"
    if _is_other_policy(last, word):
        return f"{word!r} would be read as a name. Did you mean {shlex.quote(f'{last},{word}')}?"
    return None


def _is_other_policy(setting: str, word: str) -> bool:
    key, _, value = setting.rpartition("=")
    return key.endswith("cleanup.policy") and {value, word} == {"compact", "delete"}


def _is_unit(setting: str, word: str) -> bool:
    """Return whether the word completes a config's value as a duration or a size."""
    key, _, value = setting.rpartition("=")
    parse = {"ms": parse_duration_ms, "bytes": parse_size_bytes}.get(key.rpartition(".")[2])
    try:
        return parse is not None and parse(f"{value} {word}") >= 0
    except ValueError:
        return False
