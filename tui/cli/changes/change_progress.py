"""Shows the progress of a long change on standard error."""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager

from ktui.adapters.changes.executor import ChangeExecutor
from ktui.adapters.changes.plan import ChangeOutcome, ChangePlan, ChangeProgress, ChangeStage
from ktui.tui.cli.exits import print_error
from ktui.tui.cli.progress_line import ProgressLine
from ktui.tui.text.sanitise import safe


@contextmanager
def terminal_progress() -> Iterator[Callable[[str], None]]:
    """Yield a function that shows a line of progress if standard error is a terminal, and clear it afterwards."""
    line = ProgressLine()
    is_terminal = sys.stderr.isatty()
    try:
        yield lambda text: line.show(safe(text) if is_terminal else "")
    finally:
        line.show("")


async def apply_with_progress(executor: ChangeExecutor, plan: ChangePlan, typed: str | None) -> ChangeOutcome:
    """Apply a plan with a line of progress. If it is interrupted, print how far it got."""
    latest = ""

    def report(progress: ChangeProgress) -> None:
        nonlocal latest
        if progress.stage not in (ChangeStage.LOST, ChangeStage.INTERRUPTED) and not progress.cancel_wait:
            latest = progress.message
            show(latest)
            return
        show("")
        print_error(safe(latest if progress.stage is ChangeStage.INTERRUPTED else progress.message))

    with terminal_progress() as show:
        return await executor.apply(plan, typed=typed, report=report)
