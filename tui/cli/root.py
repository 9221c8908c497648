"""The root `ktui` command, which imports each subcommand on demand."""

import gc
import importlib
import os
import sys
from collections.abc import Callable, Mapping
from io import TextIOWrapper
from typing import Any, ClassVar, Final

import click
from click.core import ParameterSource

from ktui import __version__
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.common.gc_tuning import collect_rarely, collect_with_short_pauses
from ktui.tui.cli.context_keys import COMPLETION_HOOK, FORWARDED_ARG_COUNT, ROOT_ARGUMENTS
from ktui.tui.cli.exits import exit_code_for, exit_process, print_error, report_internal_error
from ktui.tui.cli.help_pages import CommandGroup, command_path, write_section
from ktui.tui.cli.metrics_option import metrics_option
from ktui.tui.cli.options import VIEWING_OPTIONS, add_connection_options, ascii_option, with_options
from ktui.tui.cli.screens import SCREENS, SYNONYMS
lazy from ktui.tui.cli.completing.values import add_completions
lazy from ktui.tui.cli.console import console
lazy from ktui.tui.cli.guesses.commands import interpret
lazy from ktui.tui.cli.guesses.errors import explain

_CONSOLE_OPTIONS: Final = (
    click.option(
        "--screen",
        type=click.Choice((*SCREENS, *SYNONYMS), case_sensitive=False),
        metavar="NAME",
        help=f"Start on this screen: {', '.join(SCREENS)}.",
    ),
    click.option("--topic", metavar="TOPIC", help="Start on this topic."),
    *VIEWING_OPTIONS,
    metrics_option,
    ascii_option,
)

_FORWARDED_OPTIONS: Final = {
    "screen": "--screen", "schema_registry": "--schema-registry", "connect": "--kafka-connect", "utc": "--utc",
    "broker_metrics": "--broker-metrics",
    "topic": "--topic",
}  # fmt: skip
"""The flags of the console options that are forwarded to a subcommand. Connection options are passed separately."""
_NARROWING_OPTION: Final = "topic"
"""The option that must never be ignored, because the command could then change more than was intended."""

_SECTIONS: Final = {
    "Monitor": {
        "status": ("status.command", "Check cluster health (exits 1 if unhealthy)"),
        "events": ("events.command", "Stream cluster events, or list past ones"),
        "watch": ("watch.command", "Export Prometheus metrics and send alerts"),
        "mirror": ("mirror.commands", "Check MirrorMaker's lag and failover readiness"),
        "record": ("recordings.record", "Record cluster state to a file"),
        "replay": ("recordings.replay", "Replay a recording or a KRaft metadata log"),
        "serve": ("serve.command", "Serve a read-only console in the browser"),
    },
    "Manage": {
        "topic": ("topics.commands", "List, describe, create, alter and delete topics"),
        "group": ("groups.commands", "Inspect consumer groups, diagnose lag and reset offsets"),
        "partition": ("partitions.commands", "List and reassign partitions, balance disks and elect leaders"),
        "transaction": ("transactions.commands", "Find and abort hanging transactions, and fence producers"),
        "broker": ("brokers.commands", "List and diagnose brokers, check safe stops and set log levels"),
        "quorum": ("quorum.commands", "Describe the KRaft quorum, and add or remove voters"),
        "upgrade": ("upgrades.commands", "Check a migration to KRaft or an upgrade, and finalize features"),
        "config": ("configs.commands", "Get, set and delete topic, broker and group configs"),
        "connector": ("connectors.commands", "Manage Kafka Connect connectors"),
        "schema": ("schemas.commands", "Manage Schema Registry subjects and compatibility"),
    },
    "Records": {
        "tail": ("records.tail", "Consume and search records"),
        "produce": ("records.produce", "Produce records from standard input"),
        "dlq": ("dlq.commands", "Inspect dead-letter queues and send records back"),
    },
    "Access": {
        "acl": ("acls.commands", "List, create, delete and check ACLs"),
        "user": ("users.commands", "Manage SCRAM users"),
        "quota": ("quotas.commands", "Manage client quotas"),
    },
    "Set up": {
        "demo": ("recordings.demo", "Replay a sample incident (no cluster needed)"),
        "sandbox": ("sandbox.commands", "Run a local Kafka cluster"),
        "profile": ("profiles", "List the clusters in config.toml"),
        "doctor": ("doctor.command", "Diagnose installation, connection and permission problems"),
        "completion": ("completion", "Print a shell completion script"),
        "help": ("help", "Show a command's help, or the connection options"),
    },
}
"""The module and summary of each command. The summary repeats the command's help, so that `--help` imports none."""
_MODULES: Final = {name: module for section in _SECTIONS.values() for name, (module, _) in section.items()}
_USAGE: Final = """\
Usage: ktui [OPTIONS]            Open the interactive console
       ktui COMMAND [OPTIONS]    Run one command
"""
_COMMON_OPTIONS: Final = (
    "--bootstrap-server",
    "--command-config",
    "--profile",
    "--zookeeper",
    "--via",
    "--read-only",
)
_ONE_SHOT: Final = frozenset(
    {"status", "topic", "group", "config", "partition", "acl", "user", "quota", "mirror"}
)
"""The commands that neither draw a screen nor serve requests, so that a pause for garbage collection does no harm."""


class LazyGroup(CommandGroup):
    """The `ktui` command. It imports a subcommand's module only when that subcommand is used."""

    sections: ClassVar[Mapping[str, tuple[str, ...]]] = {
        "Common options": (*_COMMON_OPTIONS, "--version", "--help"),
        "Console options": (
            "--screen",
            "--topic",
            "--schema-registry",
            "--kafka-connect",
            "--broker-metrics",
            "--utc",
            "--ascii",
        ),
    }

    def list_commands(self, ctx: click.Context) -> list[str]:
        return list(_MODULES)

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        if ctx.resilient_parsing:
            ctx.meta[COMPLETION_HOOK] = add_completions
        ctx.meta[ROOT_ARGUMENTS] = self.native_args(ctx, list(args))
        return super().parse_args(ctx, args)

    def invoke(self, ctx: click.Context) -> Any:
        collect_with_short_pauses()
        gc.enable()
        return super().invoke(ctx)

    def resolve_command(
        self, ctx: click.Context, args: list[str]
    ) -> tuple[str | None, click.Command | None, list[str]]:
        if args[0] in _ONE_SHOT:
            collect_rarely()
        if not self._names_command(ctx, args):
            try:
                args = interpret(ctx, args)
            except click.UsageError:
                if not ctx.resilient_parsing:
                    raise
        name, command, rest = super().resolve_command(ctx, args)
        if command is None or ctx.resilient_parsing:  # during shell completion
            return name, command, rest
        return name, command, _forward_console_options(ctx, command, rest)

    def _names_command(self, ctx: click.Context, args: list[str]) -> bool:
        """Return whether the arguments start with a command in ktui's own words."""
        command = self.get_command(ctx, args[0])
        if not isinstance(command, click.Group) or len(args) == 1 or args[1] in ctx.help_option_names:
            return command is not None
        is_own_option = command.invoke_without_command and args[1].startswith("-")
        return is_own_option or command.get_command(ctx, args[1]) is not None

    def get_command(self, ctx: click.Context, cmd_name: str) -> click.Command | None:
        if cmd_name not in _MODULES:
            return None
        command: click.Command = getattr(
            importlib.import_module(f"ktui.tui.cli.{_MODULES[cmd_name]}"), cmd_name
        )
        return command

    def format_help(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        formatter.write(f"{self.help}\n\n{_USAGE}")
        self.format_options(ctx, formatter)
        self.format_epilog(ctx, formatter)
        formatter.write("\nRun 'ktui help COMMAND' for details.\n")

    def format_commands(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        width = max(map(len, _MODULES))
        for title, section in _SECTIONS.items():
            write_section(
                formatter, title, ((name.ljust(width), text) for name, (_, text) in section.items())
            )


def _create_root_callback() -> Callable[..., int | None]:
    """Create the root command's callback, which opens the console if there is no subcommand.

    Each call creates a new function, because click stores the options on it.
    """

    @click.pass_context
    def run_console(context: click.Context, /, **given: Any) -> int | None:
        """Open the console, or save the options for the subcommand if there is one."""
        if context.invoked_subcommand is not None:
            context.obj = given
            return None

        return console(given)

    return with_options(*_CONSOLE_OPTIONS)(add_connection_options(run_console))


def _forward_console_options(context: click.Context, command: click.Command, rest: list[str]) -> list[str]:
    """Return the subcommand's arguments, with the console options from before its name inserted.

    An option that the subcommand does not accept is ignored with a notice, so that a shell alias may include
    it. The exception is `--topic`, which raises UsageError.
    """
    index = 0
    name = f"ktui {command.name}"
    if isinstance(command, click.Group):
        subcommand = command.get_command(context, rest[0]) if rest else None
        if subcommand is None:
            return rest
        index = 1
        name = f"{name} {rest[0]}"
        command = subcommand
    accepted = {
        flag
        for option in command.params
        if isinstance(option, click.Option) and not option.multiple
        for flag in option.opts
    }
    forwarded: list[str] = []
    for option, flag in _FORWARDED_OPTIONS.items():
        if context.get_parameter_source(option) is not ParameterSource.COMMANDLINE:
            continue
        if flag in accepted:
            value = context.params[option]
            forwarded += [flag] if value is True else [flag, value]
        elif option == _NARROWING_OPTION:
            message = (
                f"{flag} applies only to the console when it comes before the command name. If {name} accepts "
                "this option, put it after the command name."
            )
            raise click.UsageError(message)
        else:
            print_error(f"ignoring {flag}: {name} does not use this option")
    context.meta[FORWARDED_ARG_COUNT] = len(forwarded)
    return [*rest[:index], *forwarded, *rest[index:]]


def command_line() -> click.Group:
    """Build the root click group, which parses the whole command line."""
    callback = _create_root_callback()
    group = LazyGroup(
        "ktui",
        callback=callback,
        params=list(reversed(getattr(callback, "__click_params__", []))),
        invoke_without_command=True,
        context_settings={"help_option_names": ["-h", "--help"], "terminal_width": _help_width()},
        help="Monitor and manage Apache Kafka clusters from the terminal.",
    )
    return click.version_option(__version__, prog_name="ktui", message="%(prog)s %(version)s")(group)


def _help_width() -> int | None:
    """Return the width of help pages, or None to let click determine it.

    The result matches click's own, but avoids the compression modules that click would import to compute it.
    """
    try:
        return max(min(os.get_terminal_size().columns, 80) - 2, 50) if "COLUMNS" not in os.environ else None
    except OSError:
        return 78


def _ensure_home() -> None:
    """Set HOME to `/`, as containers do, if the user has neither HOME nor a passwd entry."""
    if os.path.expanduser("~") == "~":  # noqa: PTH111 - pathlib is not imported for the help
        os.environ["HOME"] = "/"


def run() -> None:
    """Run the command line, report any error and exit the process with the matching code."""
    _ensure_home()
    if isinstance(sys.stdout, TextIOWrapper):
        sys.stdout.reconfigure(errors="backslashreplace")  # escape characters that the locale cannot encode
    try:
        code = command_line().main(prog_name="ktui", standalone_mode=False)
    except click.ClickException as error:
        print_error(_format_click_error(error))
        exit_process(2)
    except click.Abort:
        exit_process(130)
    except AdapterError as error:
        print_error(str(error))
        exit_process(exit_code_for(error))
    except (
        SystemExit
    ) as exit_request:  # raised by click after completion, or when the help goes to a closed pipe
        from ktui.tui.cli.output import has_reader

        exit_process(int(exit_request.code or 0) if has_reader() else 0)
    except Exception as error:  # noqa: BLE001 - it is reported
        exit_process(report_internal_error(error))
    exit_process(code if isinstance(code, int) else 0)


def _format_click_error(error: click.ClickException) -> str:
    """Format a click error on one line, with pointers to what works and to the help."""
    context = getattr(error, "ctx", None)
    hint = f" (see {context.command_path} --help)" if context is not None else ""
    return " ".join(explain(error, command_path(context) if context else "").split()) + hint
