"""Generates `docs/reference/commands.md` from the help of the command line."""

import re
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping
from itertools import groupby
from typing import Final

import click

from ktui.tui.cli.examples import example_lines
from ktui.tui.cli.help_pages import command_path
from ktui.tui.cli.root import command_line
from tools.command_tree import commands, help_paragraphs, option_texts, own_options

_INTRODUCTION: Final = """\
<!-- Generated from the command-line help by `python3 dev.py man`. Do not edit. -->
# Commands

`ktui help COMMAND` prints the same text. See also the [exit codes](scripting.md#exit-codes),
the [JSON output](json.md) and the [flags of Kafka's own tools](kafka-tools.md).
"""
_CONSOLE: Final = """\
## ktui

Without a command, ktui opens the [console](../guide/console.md). The connection options among these
also apply to every command that connects, before or after its name.
"""
_COMMON: Final = """\
## Common options

Many commands have these options. Each command below names those that it accepts.
"""
_MIN_COMMON_USES: Final = 10


def commands_markdown() -> str:
    """Return the Markdown source of the "Commands" page."""
    root = command_line()
    context = click.Context(root, info_name="ktui")
    contexts = sorted((inner for inner, _ in commands(context, root)), key=command_path)
    common = _common_options(contexts)
    lines = [_INTRODUCTION, *_index(contexts)]
    lines += [_CONSOLE, *_option_table(option_texts(context, root.get_params(context)))]
    lines += [_COMMON, *_option_table(sorted(common.items()))]
    for inner in contexts:
        lines += _section(inner, common)
    return "\n".join(lines)


def _common_options(contexts: Iterable[click.Context]) -> dict[str, str]:
    """Return the usual description of each option that many commands describe in the same words."""
    uses = Counter(option for context in contexts for option in option_texts(context, own_options(context)))
    common: dict[str, str] = {}
    for (names, text), count in uses.most_common():
        if count >= _MIN_COMMON_USES:
            common.setdefault(names, text)
    return common


def _index(contexts: Iterable[click.Context]) -> Iterator[str]:
    """Yield a list with one line of links per top-level command."""
    for noun, group in groupby(map(command_path, contexts), lambda path: path.split()[0]):
        paths = list(group)
        links = ", ".join(f"[`{path.split()[-1]}`](#ktui-{path.replace(' ', '-')})" for path in paths)
        yield f"- {links}" if paths == [noun] else f"- `{noun}`: {links}"
    yield ""


def _section(context: click.Context, common: Mapping[str, str]) -> Iterator[str]:
    """Yield a command's usage, help, own options and examples."""
    usage = " ".join(context.command.collect_usage_pieces(context))
    yield f"## {context.command_path}\n"
    yield f"`{context.command_path} {usage}`\n"
    yield from (f"{_escaped(paragraph)}\n" for paragraph in help_paragraphs(context.command.help or ""))
    options = list(option_texts(context, own_options(context)))
    yield from _option_table(option for option in options if option not in common.items())
    if shared := [f"`{names}`" for names, text in options if common.get(names) == text]:
        yield f"[Common options](#common-options): {', '.join(shared)}\n"
    yield from ("```sh", *example_lines(command_path(context)), "```\n")


def _option_table(options: Iterable[tuple[str, str]]) -> Iterator[str]:
    rows = [(f"`{names}`", _escaped(text)) for names, text in options]
    if rows:
        yield from ("| Option | Description |", "|---|---|")
        yield from ("| " + " | ".join(cell.replace("|", "\\|") for cell in row) + " |" for row in rows)
        yield ""


def _escaped(text: str) -> str:
    """Escape the characters that Markdown would read as markup, except in code spans."""
    return re.sub(r"(`[^`]*`)|([\\*<~]|(?<![^\W_])_)", lambda found: found[1] or f"\\{found[2]}", text)
