"""Every name that a release's manual has shown still exists. The `compare` shard checks what the commands return."""

import re
import tomllib
from collections.abc import Callable, Iterable, Iterator
from functools import cache
from pathlib import Path
from typing import Final

import click
import pytest

from ktui.tui.actions.commands import BY_NAME, BY_WORD, COMMANDS
from ktui.tui.cli.root import command_line
from ktui.tui.profiles.config import SETTINGS
from ktui.tui.profiles.older_command_names import OLDER_NAMES

ROOT: Final = Path(__file__).parents[2]
DOCUMENTED: Final = tomllib.loads(Path(__file__).with_name("documented_names.toml").read_text())


def command_line_names(command: click.Command, path: str) -> Iterator[str]:
    """Yield the arguments, options, choices and subcommands of a command and those below it, each after its path."""
    context = click.Context(command)
    parameters = command.get_params(context)
    arguments = [each for each in parameters if isinstance(each, click.Argument)]
    yield from (f"{path} #{index}" for index in range(len(arguments)))
    for option in (each for each in parameters if isinstance(each, click.Option)):
        for flag in (*option.opts, *option.secondary_opts):
            yield f"{path} {flag}" if option.is_flag else f"{path} {flag}="
            yield from (f"{path} {flag}={choice}" for choice in getattr(option.type, "choices", ()))
    if isinstance(command, click.Group):
        yield from (f"{path} {alias}" for alias in getattr(command, "aliases", ()))
        for name in command.list_commands(context):
            yield f"{path} {name}"
            yield from command_line_names(command.get_command(context, name), f"{path} {name}")


@cache
def sources() -> list[str]:
    """Return the source of each module, except the one that keeps old names for recordings."""
    paths = (path for package in ("adapters", "tui") for path in (ROOT / package).rglob("*.py"))
    return [path.read_text() for path in paths if path.name != "stored_names.py"]


def strings(texts: Iterable[str]) -> set[str]:
    return {word for text in texts for word in re.findall(r"""(?<=["'])[\w-]+(?=["'])""", text)}


def field_names() -> set[str]:
    """Return the names of the classes' fields, because some become JSON through `asdict`."""
    return {name for text in sources() for name in re.findall(r"\n    (\w+): ", text)}


EXISTING: Final[dict[str, Callable[[], Iterable[str]]]] = {
    "console_commands": lambda: BY_WORD,
    "bindable_commands": lambda: (*BY_NAME, *OLDER_NAMES),
    "keys": lambda: (f"{each.aliases[0]}={key}" for each in COMMANDS for key in each.keys.split(",")),
    "settings": lambda: SETTINGS,
    "variables": lambda: strings(text for text in sources() if "KTUI_" in text),
    "metrics": lambda: strings(text for text in sources() if "MetricFamily" in text),
    "words": lambda: strings(sources()) | field_names(),
}


@pytest.mark.slow
def test_documented_commands_options_and_choices_exist() -> None:
    documented = {
        f"{path} {name}"
        for path, names in DOCUMENTED["commands"].items()
        for name in names.replace("CONNECTION", DOCUMENTED["connection"]).split()
    }
    assert sorted(documented.difference(command_line_names(command_line(), "ktui"))) == []


@pytest.mark.slow
@pytest.mark.parametrize("kind", DOCUMENTED["names"])
def test_documented_names_exist(kind: str) -> None:
    assert sorted(set(DOCUMENTED["names"][kind].split()).difference(EXISTING[kind]())) == []
