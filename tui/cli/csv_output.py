"""The `--csv` option of the list commands, which prints fields of their JSON output as a table."""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterable, Mapping, Sequence
from functools import wraps
from typing import Any

import click


def csv_option[R](command: Callable[..., R]) -> Callable[..., R]:
    """Add `--csv` to a command that also has `--json`, and pass it as `as_csv`."""

    @wraps(command)
    def with_one_format(**given: Any) -> R:
        require_one_format(given)
        return command(**given)

    option = click.option("--csv", "as_csv", is_flag=True, help="Print the table as CSV, with exact values.")
    return option(with_one_format)


def require_one_format(given: Mapping[str, Any]) -> None:
    """Raise UsageError if the parsed options include both `--json` and `--csv`."""
    if given["as_csv"] and given["as_json"]:
        raise click.UsageError("Specify either --json or --csv, not both.")


def print_csv(columns: Sequence[str], documents: Iterable[Mapping[str, Any]]) -> None:
    """Print a header and one row per JSON object. A column such as `tasks.failed` selects a nested field.

    Control characters are escaped only on a terminal, so that files and pipes get the exact values.
    """
    from ktui.tui.cli.printing import print_lines
    from ktui.tui.exports.csv_table import csv_lines
    from ktui.tui.text.sanitise import safe

    lines = csv_lines(columns, ([_field(document, column) for column in columns] for document in documents))
    print_lines(map(safe, lines) if sys.stdout.isatty() else lines)


def _field(document: Mapping[str, Any], column: str) -> object:
    """Return the value of a top-level or nested field."""
    name, _, nested = column.partition(".")
    return _field(document[name], nested) if nested else document[name]
