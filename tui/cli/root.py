"""The commands, each imported when it is asked for."""

from __future__ import annotations

import gc
import importlib
import os
import sys
from collections.abc import Callable
from io import TextIOWrapper
from typing import Any, Final

import click
from click.core import ParameterSource

from ktui import __version__
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.common.garbage import collect_in_short_steps, collect_rarely
from ktui.tui.cli.exits import complain, exit_code_of, failed_unexpectedly, leave
from ktui.tui.cli.options import VIEWING_OPTIONS, add_connection_options, ascii_option, with_options
from ktui.tui.cli.repeated_options import HANDED_ON_COUNT, ROOT_ARGUMENTS
from ktui.tui.cli.screens import SCREENS

_CONSOLE_OPTIONS: Final = (
    click.option("--screen", type=click.Choice(SCREENS), help="Open the console on this screen."),
    click.option("--topic", metavar="T", help="Open the console on this topic."),
    *VIEWING_OPTIONS,
    ascii_option,
)

_HANDED_ON: Final = {
    "screen": "--screen", "schema_registry": "--schema-registry", "connect": "--kafka-connect", "utc": "--utc",
    "topic": "--topic",
}  # fmt: skip
"""The names of these options; those of connections have a way of their own."""
_NARROWS: Final = "topic"
"""A command that passes it over may change more than was meant."""

_COMMANDS: Final = {
    "status": (
        "ktui.tui.cli.cluster.status",
        "status",
        "One picture of the cluster; exits 1 when it is not healthy.",
    ),
    "events": (
        "ktui.tui.cli.cluster.events",
        "events",
        "The stream of changes, one a line, until interrupted.",
    ),
    "topic": ("ktui.tui.cli.topics.commands", "topic", "List, describe, create, change and delete topics."),
    "config": (
        "ktui.tui.cli.settings.commands",
        "config",
        "Settings of topics and brokers: get, set, delete.",
    ),
    "partition": (
        "ktui.tui.cli.partitions.commands",
        "partition",
        "Preferred leaders; moves from broker to broker.",
    ),
    "broker": ("ktui.tui.cli.brokers.commands", "broker", "Unregister a broker that is gone."),
    "completion": ("ktui.tui.cli.completion", "completion", "The script for bash, zsh or fish."),
    "doctor": (
        "ktui.tui.cli.cluster.doctor",
        "doctor",
        "What is installed, what is reached, which step fails.",
    ),
    "tail": ("ktui.tui.cli.records.tail", "tail", "The records of topics, by key or another filter."),
    "produce": (
        "ktui.tui.cli.records.produce",
        "produce",
        "Write standard input to a topic, a record a line.",
    ),
    "dlq": ("ktui.tui.cli.dlq.commands", "dlq", "Dead letters: by cause; send them back."),
    "schema": (
        "ktui.tui.cli.schemas.commands",
        "schema",
        "Schemas of a registry: list, show, compare, check.",
    ),
    "group": ("ktui.tui.cli.groups.commands", "group", "Groups: members, offsets, lag; set offsets, delete."),
    "connector": (
        "ktui.tui.cli.connectors.commands",
        "connector",
        "Connectors of Kafka Connect: what runs, what failed, and why.",
    ),
    "watch": ("ktui.tui.cli.watch.command", "watch", "Metrics and alerts, while nobody looks."),
    "record": ("ktui.tui.cli.recordings.record", "record", "Record what the console would show to a file."),
    "replay": (
        "ktui.tui.cli.recordings.replay",
        "replay",
        "Play a recording through the screens of the console.",
    ),
    "demo": ("ktui.tui.cli.recordings.demo", "demo", "Play a recorded incident; needs nothing else."),
    "acl": ("ktui.tui.cli.acls.commands", "acl", "Access rules, and what a principal may do by them."),
    "user": ("ktui.tui.cli.users.commands", "user", "SCRAM users: list, make, new password, delete."),
    "quota": ("ktui.tui.cli.quotas.commands", "quota", "Limits of users, clients and addresses."),
    "serve": ("ktui.tui.cli.serve", "serve", "The console as a web page on this machine, read-only."),
    "sandbox": (
        "ktui.tui.cli.sandboxes.commands",
        "sandbox",
        "A real cluster on this machine, to try things on.",
    ),
}
_ONE_SHOT: Final = frozenset({"status", "topic", "group", "config", "partition", "acl", "user", "quota"})
"""The commands that neither draw a screen nor serve requests, so that a pause for garbage collection does no harm."""


class LazyGroup(click.Group):
    """Loads a command's module when the command is used; the list shows the short help kept here."""

    def list_commands(self, ctx: click.Context) -> list[str]:
        return list(_COMMANDS)

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        ctx.meta[ROOT_ARGUMENTS] = list(args)
        return super().parse_args(ctx, args)

    def invoke(self, ctx: click.Context) -> Any:
        collect_in_short_steps()
        gc.enable()
        return super().invoke(ctx)

    def resolve_command(
        self, ctx: click.Context, args: list[str]
    ) -> tuple[str | None, click.Command | None, list[str]]:
        if args[0] in _ONE_SHOT:
            collect_rarely()
        name, command, rest = super().resolve_command(ctx, args)
        if command is None or ctx.resilient_parsing:  # it completes what is typed
            return name, command, rest
        return name, command, _handed_on(ctx, command, rest)

    def get_command(self, ctx: click.Context, cmd_name: str) -> click.Command | None:
        if cmd_name not in _COMMANDS:
            return None
        module, name, _ = _COMMANDS[cmd_name]
        command: click.Command = getattr(importlib.import_module(module), name)
        return command

    def format_commands(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        with formatter.section("Commands"):
            formatter.write_dl([(name, short) for name, (_, _, short) in _COMMANDS.items()])


def _console() -> Callable[..., int | None]:
    """What is done without a command, with its options: another one each time, as click notes them on it."""

    @click.pass_context
    def run_console(context: click.Context, /, **given: Any) -> int | None:
        if context.invoked_subcommand is not None:
            context.obj = given
            return None
        from ktui.tui.cli.console import console

        return console(given)

    return with_options(*_CONSOLE_OPTIONS)(add_connection_options(run_console))


def _handed_on(context: click.Context, command: click.Command, rest: list[str]) -> list[str]:
    """The words behind a command's name, with the options of the console that were typed before it.

    One that the command does not have is passed over with a word, so that an alias may hold it.
    """
    place, name = 0, f"ktui {command.name}"
    if isinstance(command, click.Group):
        if not rest or rest[0] not in command.commands:
            return rest
        place, name, command = 1, f"{name} {rest[0]}", command.commands[rest[0]]
    taken = {
        flag
        for option in command.params
        if isinstance(option, click.Option) and not option.multiple
        for flag in option.opts
    }
    words: list[str] = []
    for option, flag in _HANDED_ON.items():
        if context.get_parameter_source(option) is not ParameterSource.COMMANDLINE:
            continue
        if flag in taken:
            value = context.params[option]
            words += [flag] if value is True else [flag, value]
        elif option == _NARROWS:
            sentence = f"{flag} before a command is for the console; write it after {name}, if that has it"
            raise click.UsageError(sentence)
        else:
            complain(f"{flag} is for the console; {name} goes on without it")
    context.meta[HANDED_ON_COUNT] = len(words)
    return [*rest[:place], *words, *rest[place:]]


def command_line() -> click.Group:
    """The parser of everything that can be typed."""
    callback = _console()
    group = LazyGroup(
        "ktui",
        callback=callback,
        params=list(reversed(getattr(callback, "__click_params__", []))),
        invoke_without_command=True,
        context_settings={"help_option_names": ["-h", "--help"], "terminal_width": _width()},
        help=(
            "A terminal console for Apache Kafka, on ZooKeeper and on KRaft.\n\n"
            "Without a command it opens the console: ktui -b HOST:PORT, or ktui -z HOST:PORT."
        ),
    )
    return click.version_option(__version__, prog_name="ktui", message="%(prog)s %(version)s")(group)


def _width() -> int | None:
    """Of the help: as click would find it, without the packers that it imports for that. None: click's own way."""
    try:
        return max(min(os.get_terminal_size().columns, 80) - 2, 50) if "COLUMNS" not in os.environ else None
    except OSError:
        return 78


def _have_home() -> None:
    """A user without an entry and without HOME gets the home that containers give: nothing need be there."""
    if os.path.expanduser("~") == "~":  # noqa: PTH111 - pathlib is not imported for the help
        os.environ["HOME"] = "/"


def run() -> None:
    """Parse the command line and end the process with the right code."""
    _have_home()
    if isinstance(sys.stdout, TextIOWrapper):
        sys.stdout.reconfigure(errors="backslashreplace")  # what the locale cannot write
    try:
        code = command_line().main(prog_name="ktui", standalone_mode=False)
    except click.ClickException as error:
        complain(_one_line(error))
        leave(2)
    except click.Abort:
        leave(130)
    except AdapterError as error:
        complain(str(error))
        leave(exit_code_of(error))
    except SystemExit as ended:  # click's own, after a completion or a help that nobody reads to its end
        from ktui.tui.cli.output import is_read

        leave(int(ended.code or 0) if is_read() else 0)
    except Exception as error:  # noqa: BLE001 - it is reported
        leave(failed_unexpectedly(error))
    leave(code if isinstance(code, int) else 0)


def _one_line(error: click.ClickException) -> str:
    context = getattr(error, "ctx", None)
    hint = f" (see {context.command_path} --help)" if context is not None else ""
    return " ".join(error.format_message().split()) + hint
