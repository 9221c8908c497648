"""The rule that exit code 0 means a complete result, and `--allow-incomplete`, which waives it.

A gap means that rows may be missing or that a count may be low. These are not gaps: a cell that is shown as
unknown, a limit that the user set, what Kafka hides by ACLs, and an optional read that is denied or unsupported.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final

import click

from ktui.tui.cli.exits import ExitCode, print_error

_ALLOWS_INCOMPLETE: Final = "ktui.allows_incomplete"


def _remember(context: click.Context, _: click.Parameter, is_given: bool) -> None:
    context.meta[_ALLOWS_INCOMPLETE] = is_given


allow_incomplete_option: Final = click.option(
    "--allow-incomplete",
    is_flag=True,
    expose_value=False,
    callback=_remember,
    help="Exit 0 instead of 2 if part of the result is missing.",
)
"""The option of every command that can report a gap. The command does not receive its value."""


def report_gaps(gaps: Iterable[str]) -> ExitCode:
    """Print what is missing from a result to standard error, and return the command's exit code."""
    messages = list(dict.fromkeys(gaps))
    for message in messages:
        print_error(message)
    return report_completeness(is_complete=not messages)


def report_completeness(*, is_complete: bool) -> ExitCode:
    """Say so if the result is incomplete, and return the exit code. The caller has printed what is missing."""
    code = completeness_exit_code(is_complete=is_complete)
    if not is_complete:
        advice = (
            ""
            if code is ExitCode.DONE
            else " Run the command again, or pass --allow-incomplete to accept it."
        )
        print_error(f"The result is incomplete.{advice}")
    return code


def completeness_exit_code(*, is_complete: bool) -> ExitCode:
    """Return the exit code without printing, for a command whose standard error carries JSON."""
    context = click.get_current_context(silent=True)
    is_allowed = context is not None and context.meta.get(_ALLOWS_INCOMPLETE, False)
    return ExitCode.DONE if is_complete or is_allowed else ExitCode.INCOMPLETE
