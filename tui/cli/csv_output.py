"""The `--csv` option of the list commands, which prints the exact values of their columns."""

import sys
from collections.abc import Callable, Iterable, Mapping, Sequence
from functools import wraps
from typing import Any

import click

lazy from ktui.tui.cli.printing import print_lines
lazy from ktui.tui.exports.csv_table import csv_lines
lazy from ktui.tui.text.sanitise import safe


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


def print_csv(header: Sequence[str], rows: Iterable[Iterable[object]]) -> None:
    """Print a header and rows of exact values.

    Control characters are escaped only on a terminal, so that files and pipes get the exact values.
    """
    lines = csv_lines(header, rows)
    print_lines(map(safe, lines) if sys.stdout.isatty() else lines)
