"""The rule that exit code 0 means a complete result, and `--allow-incomplete`, which waives it.

A gap means that rows may be missing or that a count may be low. These are not gaps: a cell that is shown as
unknown, a limit that the user set, what Kafka hides by ACLs, and an optional read that is denied or unsupported.
`events --since` exits 0 with any gaps, because every source has some, and its first line states them.
"""

from collections.abc import Iterable
from typing import Final

import click

from ktui.tui.cli.exits import ExitCode, print_error
lazy from ktui.adapters.cluster.model import ReadFailure
lazy from ktui.adapters.live.metadata_notes import METADATA_NOTES
lazy from ktui.tui.cli.printing import print_read_failures

RETRY: Final = "Run the command again"
WAIT_FOR_TRANSACTION: Final = "Wait for the transaction with a longer --timeout"
"""The remedy for records behind an open transaction. Its producer may hold back the next run's records too."""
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


def report_gaps(
    gaps: Iterable[ReadFailure | str],
    *,
    faults: Iterable[ReadFailure] = (),
    notes: Iterable[str] = (),
    remedy: str | None = RETRY,
) -> ExitCode:
    """Print what is missing from a result to standard error, and return the command's exit code.

    `faults` and `notes` are printed too, but do not affect the code. Metadata that the brokers dispute is a gap of
    every command that has closed its cluster.
    """
    metadata_notes = METADATA_NOTES.get()
    missing = [*gaps, *(() if metadata_notes is None else metadata_notes.pop_disputes())]
    print_read_failures(dict.fromkeys([*faults, *(gap for gap in missing if not isinstance(gap, str))]))
    for message in dict.fromkeys([*notes, *(gap for gap in missing if isinstance(gap, str))]):
        print_error(message)
    return report_completeness(is_complete=not missing, remedy=remedy)


def failed_reads(faults: Iterable[ReadFailure]) -> list[ReadFailure]:
    """Return the failures of optional reads that are gaps, because they are neither denied nor unsupported."""
    return [fault for fault in faults if not (fault.is_denied or fault.is_unsupported)]


def report_completeness(*, is_complete: bool, remedy: str | None = RETRY) -> ExitCode:
    """Say so if the result is incomplete, and return the exit code. The caller has printed what is missing.

    `remedy` is an imperative clause that says how to get the rest, or None if nothing can.
    """
    code = completeness_exit_code(is_complete=is_complete)
    if not is_complete:
        lead = "Pass" if remedy is None else f"{remedy}, or pass"
        advice = "" if code is ExitCode.DONE else f" {lead} --allow-incomplete to accept it."
        print_error(f"The result is incomplete.{advice}")
    return code


def completeness_exit_code(*, is_complete: bool) -> ExitCode:
    """Return the exit code without printing, for a command whose standard error carries JSON."""
    context = click.get_current_context(silent=True)
    is_allowed = context is not None and context.meta.get(_ALLOWS_INCOMPLETE, False)
    return ExitCode.DONE if is_complete or is_allowed else ExitCode.INCOMPLETE
