"""Write the manual page ``docs/ktui.1`` from the command line itself: ``python -m tools.manual``."""

from __future__ import annotations

import re
import textwrap
from collections.abc import Iterator
from pathlib import Path
from typing import Final

import click

import ktui
from ktui.tui.cli.examples import example_lines
from ktui.tui.cli.help_pages import command_path
from ktui.tui.cli.option_help import help_record
from ktui.tui.cli.root import command_line
from tools.permissions_page import permissions_markdown

PAGE: Final = Path(__file__).resolve().parents[1] / "docs" / "ktui.1"
CODES: Final = (
    ("0", "Success. For status: the cluster is healthy."),
    (
        "1",
        "The cluster rejected the request. For status: partitions are offline or under min ISR, "
        "there is no active controller, or a broker is missing. For broker safe-to-stop: the nodes "
        "are not safe to stop.",
    ),
    (
        "2",
        "Usage, configuration or connection error. For a connection error, the message shows which "
        "address failed, at which step, and why.",
    ),
    (
        "3",
        "Blocked by a safeguard: read-only mode, a protected topic, the wrong cluster, or a missing confirmation.",
    ),
    (
        "4",
        "The outcome is unknown. The change was sent, but the connection was lost and the result could "
        "not be verified.",
    ),
    ("129, 130, 143", "Terminated by SIGHUP, SIGINT or SIGTERM."),
)
FILES: Final = (
    ("~/.config/ktui/config.toml", "Profiles, theme and key bindings. Respects XDG_CONFIG_HOME."),
    ("~/.local/state/ktui/ktui.log", "ktui's own log. Respects XDG_STATE_HOME."),
    ("~/.local/state/ktui/audit.jsonl", "The audit log, with every requested change and its outcome."),
    ("~/.local/state/ktui/crash-*.txt", "Crash reports. They contain no names or values from your cluster."),
)


def escaped(text: str) -> str:
    """Escape text so that roff finds no request or escape sequence in it."""
    text = text.replace("\\", "\\e").replace("-", "\\-")
    return re.sub(r"^([.'])", r"\\&\1", text, flags=re.MULTILINE)


def paragraphs(text: str) -> Iterator[str]:
    """Format click help text, whose paragraphs are separated by blank lines."""
    for part in textwrap.dedent(text).strip().replace("\b\n", "").split("\n\n"):
        yield ".PP"
        yield escaped(" ".join(part.split()))


def options(context: click.Context, command: click.Command) -> Iterator[str]:
    for parameter in command.get_params(context):
        record = help_record(parameter, context)
        if record is None:
            continue
        names, help_text = record
        envvar = getattr(parameter, "envvar", None)
        suffix = f" Environment: {envvar}." if envvar else ""
        yield ".TP"
        yield f".B {escaped(names)}"
        yield escaped(" ".join(help_text.split()) + suffix)


def examples(context: click.Context) -> Iterator[str]:
    """Yield the command's examples as an indented block that is not refilled."""
    yield from (".PP", ".RS", ".nf")
    for line in example_lines(command_path(context)):
        yield escaped(line).replace("'", "\\(aq") or ".sp"
    yield from (".fi", ".RE")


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


def shared(context: click.Context, root: click.Command) -> frozenset[tuple[str | None, str | None]]:
    """Return the options that are documented once, because they mean the same in every command."""
    return frozenset(map(name_and_help, root.get_params(context)))


def name_and_help(parameter: click.Parameter) -> tuple[str | None, str | None]:
    return parameter.name, getattr(parameter, "help", None)


def section(
    context: click.Context, command: click.Command, common: frozenset[tuple[str | None, str | None]]
) -> list[str]:
    """Return a command's usage, help, own options and examples."""
    usage = " ".join(command.collect_usage_pieces(context))
    own = [p for p in command.params if isinstance(p, click.Option) and name_and_help(p) not in common]
    return [
        f".SS {escaped(context.command_path)} {escaped(usage)}",
        *paragraphs(command.help or ""),
        *options(context, click.Command(command.name, params=[*own], add_help_option=False)),
        *(".PP", "Examples:", *examples(context)),
    ]


def page() -> str:
    """Return the whole page as roff."""
    root = command_line()
    context = click.Context(root, info_name="ktui")
    lines = [
        '.\\" Generated from the command-line help by `python3 dev.py man`. Do not edit.',
        f'.TH KTUI 1 "" "ktui {ktui.__version__}" "User Commands"',
        ".SH NAME",
        "ktui \\- monitor and manage Apache Kafka clusters from the terminal",
        ".SH SYNOPSIS",
        ".B ktui",
        "[\\fIoptions\\fR] [\\fIcommand\\fR ...]",
        ".SH DESCRIPTION",
        *paragraphs(root.help or ""),
        *paragraphs(
            "Without a command, ktui opens the interactive console. It supports KRaft and ZooKeeper clusters."
        ),
        ".SH OPTIONS",
        ".PP",
        "Connection options can appear before or after the command name.",
        *options(context, root),
        ".SH COMMANDS",
    ]
    common = shared(context, root)
    for inner, command in commands(context, root):
        lines += section(inner, command, common)
    lines += [
        ".SH EXAMPLES",
        *examples(context),
        ".SH EXIT STATUS",
        *(line for code, text in CODES for line in (".TP", f".B {code}", escaped(text))),
    ]
    lines += [
        ".SH FILES",
        *(line for path, text in FILES for line in (".TP", f".I {escaped(path)}", escaped(text))),
    ]
    lines += [
        ".SH SEE ALSO",
        ".PP",
        escaped(
            "The docs/ directory of the source distribution contains the user guide, benchmarks and "
            "troubleshooting help."
        ),
    ]
    return "\n".join(line for line in lines if line) + "\n"


if __name__ == "__main__":
    PAGE.parent.mkdir(exist_ok=True)
    PAGE.write_text(page())
    PAGE.with_name("permissions.md").write_text(permissions_markdown())
