"""Write the man page ``docs/ktui.1`` and the generated reference pages: ``python -m tools.manual``."""

import re
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Final

import click

import ktui
from ktui.tui.cli.examples import example_lines
from ktui.tui.cli.help_pages import command_path
from ktui.tui.cli.root import command_line
from tools.command_tree import commands, help_paragraphs, option_texts, own_options
from tools.commands_page import commands_markdown
from tools.configuration_page import with_variables
from tools.findings_page import with_blockers
from tools.keys_page import with_keys
from tools.limits_page import with_limits
from tools.metrics_page import with_metrics
from tools.permissions_page import permissions_markdown
from tools.problems_page import with_pending_periods
from tools.records_page import with_frameworks

PAGE: Final = Path(__file__).resolve().parents[1] / "docs" / "ktui.1"
REFERENCE: Final = PAGE.with_name("reference")
CODES: Final = (
    (
        "0",
        "The command succeeded and its result is complete, there was nothing to do, or the cluster is healthy.",
    ),
    ("1", "The cluster is unhealthy or rejected the request, a resource does not exist, or a check failed."),
    (
        "2",
        "There was a usage, configuration or connection error, the command timed out, or its result is incomplete.",
    ),
    (
        "3",
        "Blocked by a safeguard: read-only mode, a protected topic, the wrong cluster, or a missing confirmation.",
    ),
    ("4", "The change was sent, but its outcome is unknown or it was only partly applied."),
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
    for paragraph in help_paragraphs(text):
        yield ".PP"
        yield escaped(paragraph)


def options(context: click.Context, parameters: Iterable[click.Parameter]) -> Iterator[str]:
    for names, description in option_texts(context, parameters):
        yield ".TP"
        yield f".B {escaped(names)}"
        yield escaped(description)


def examples(context: click.Context) -> Iterator[str]:
    """Yield the command's examples as an indented block that is not refilled."""
    yield from (".PP", ".RS", ".nf")
    for line in example_lines(command_path(context)):
        yield escaped(line).replace("'", "\\(aq") or ".sp"
    yield from (".fi", ".RE")


def section(context: click.Context, command: click.Command) -> list[str]:
    """Return a command's usage, help, own options and examples."""
    usage = " ".join(command.collect_usage_pieces(context))
    return [
        f".SS {escaped(context.command_path)} {escaped(usage)}",
        *paragraphs(command.help or ""),
        *options(context, own_options(context)),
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
        *options(context, root.get_params(context)),
        ".SH COMMANDS",
    ]
    for inner, command in commands(context, root):
        lines += section(inner, command)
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
        escaped("The docs/ directory of the source distribution contains the guides and the reference."),
    ]
    return "\n".join(line for line in lines if line) + "\n"


def generated() -> dict[Path, str]:
    """Return the text that each generated page should have."""
    partly_generated = {
        REFERENCE / "configuration.md": with_variables,
        REFERENCE / "findings.md": with_blockers,
        REFERENCE / "keys.md": with_keys,
        REFERENCE / "limits.md": with_limits,
        REFERENCE / "metrics.md": with_metrics,
        REFERENCE / "problems.md": with_pending_periods,
        REFERENCE / "records.md": with_frameworks,
    }
    return {
        PAGE: page(),
        REFERENCE / "commands.md": commands_markdown(),
        REFERENCE / "permissions.md": permissions_markdown(),
        **{path: with_tables(path.read_text()) for path, with_tables in partly_generated.items()},
    }


if __name__ == "__main__":
    for path, text in generated().items():
        path.write_text(text)
