"""Adds to a usage error what the user probably meant, or nothing if nothing is close."""

import re
from collections.abc import Sequence
from difflib import get_close_matches
from pathlib import Path
from typing import Final

import click

from ktui.adapters.common.errors import ConfigError
from ktui.tui.cli.examples import EXAMPLES
from ktui.tui.cli.option_help import with_limits_in_words
from ktui.tui.cli.suggestions import GUARD_OPTIONS
lazy from ktui.tui.profiles.config import read_config

_ADDRESS: Final = re.compile(r"localhost|[\d.]{7,15}|\S{1,255}:\d{3,5}")
_OPTION_SIMILARITY: Final = 0.7
_ARGUMENT_HINTS: Final = {
    "broker list": "To show one broker, use 'ktui broker describe ID'.",
    "acl list": "Filter with --principal, --topic or --group.",
    "user list": "It lists all users.",
    "quota list": "It lists all quotas.",
    "profile list": "It lists all profiles.",
    "produce": "Records come from standard input: echo VALUE | ktui produce TOPIC.",
    "watch": "It exports metrics. For a live view, use 'ktui', and for records 'ktui tail TOPIC -f'.",
    "status": "For one resource, use 'ktui topic describe', 'ktui group describe' or 'ktui broker describe'.",
}
"""What to do about an argument too many, where the command's example would not say it."""


def explain(error: click.ClickException, path: str) -> str:
    """Return the message of a usage error, with a pointer to what works. `path` names the command."""
    context: click.Context | None = getattr(error, "ctx", None)
    if isinstance(error, click.NoSuchOption) and context is not None:
        error.possibilities = _similar_options(error.option_name, context)  # type: ignore[misc]
    message = with_limits_in_words(error.format_message(), getattr(error, "param", None))
    if isinstance(error, click.MissingParameter) and context is not None and message.endswith("."):
        group = context.parent.command if context.parent else None
        if context.command.name in ("describe", "show") and "list" in getattr(group, "commands", ()):
            return f"{message} To see all, use 'ktui {path.split()[0]} list'."
        return f"{message} {example(path)}"
    return message


def _similar_options(typed: str, context: click.Context) -> list[str]:
    """Return the options that continue or resemble a flag, but none that lifts a safeguard."""
    name = typed.lstrip("-")
    flags = {
        flag.lstrip("-"): flag
        for option in context.command.get_params(context)
        if isinstance(option, click.Option) and not option.hidden
        for flag in (*option.opts, *option.secondary_opts)
        if flag.startswith("--") and flag not in GUARD_OPTIONS
    }
    related = [
        each for each in flags if f"-{name}-" in f"-{each}-" or (len(name) > 2 and each.startswith(name))
    ]
    return [flags[each] for each in related or get_close_matches(name, flags, cutoff=_OPTION_SIMILARITY)]


def example(path: str) -> str:
    """Return a sentence with the command's first example."""
    lines = EXAMPLES.get(path, ())
    return next((f"Example: {line}" for line in lines if not line.startswith("#")), "")


def extra_arguments_error(context: click.Context, path: str, extra: Sequence[str]) -> click.UsageError:
    """Return the error for arguments that the command does not take."""
    hints = (*map(address_hint, extra), _ARGUMENT_HINTS.get(path), example(path))
    start = f"Got unexpected extra argument{'s' * (len(extra) > 1)} ({' '.join(extra)})."
    return click.UsageError(f"{start} {next(filter(None, hints), '')}", context)


def address_hint(word: str) -> str | None:
    """Return how to connect, if the word looks like the address of a broker."""
    address = word.rpartition("://")[2]
    if not all(map(_ADDRESS.fullmatch, address.split(","))):
        return None
    return f"To connect to that address, use '-b {address}{'' if ':' in address else ':9092'}'."


def is_profile(name: str) -> bool:
    """Return whether `config.toml` can be read and has this profile."""
    try:
        return name in read_config().profiles
    except ConfigError:
        return False


def check_short_option(context: click.Context, flag: str, value: str) -> None:
    """Raise UsageError if `-p` or `-c` has a value that only makes sense in rpk or kcat."""
    flags = {each for option in context.command.params for each in option.opts}
    meant: list[str]
    if flag == "-p":
        meant = [each for each in ("--partitions", "--partition") if each in flags and not is_profile(value)]
        kind = "a profile"
    else:
        meant = [each for each in ["--config" if "=" in value else "--max"] if each in flags]
        meant = [] if Path(value).exists() else meant
        kind = "a file of client properties"
    if meant:
        shown = value if value.isdecimal() else "KEY=VALUE"
        raise click.UsageError(f"{flag} names {kind}. Did you mean '{meant[0]} {shown}'?", context)
