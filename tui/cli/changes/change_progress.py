"""Shows the progress of a long change on standard error."""

import asyncio
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager, nullcontext
from typing import Final

from ktui.adapters.changes.plan import ChangeOutcome, ChangePlan, ChangeProgress, ChangeStage
from ktui.tui.cli.exits import print_error
from ktui.tui.cli.progress_line import ProgressLine
from ktui.tui.text.sanitise import safe
lazy from ktui.adapters.changes.executor import ChangeExecutor

LINE_INTERVAL_S: Final = 10.0


@contextmanager
def periodic_progress(describe: Callable[[], str]) -> Iterator[None]:
    """Print a line of progress at intervals during the block, so that short work prints none."""
    loop = asyncio.get_running_loop()
    timer: asyncio.TimerHandle

    def print_line() -> None:
        nonlocal timer
        timer = loop.call_later(LINE_INTERVAL_S, print_line)
        if text := describe():
            print_error(safe(text))

    timer = loop.call_later(LINE_INTERVAL_S, print_line)
    try:
        yield
    finally:
        timer.cancel()


@contextmanager
def showing_progress() -> Iterator[Callable[[str], None]]:
    """Yield a function that sets the progress. A terminal shows it in place, and a log gets it at intervals."""
    line = ProgressLine()
    is_terminal = sys.stderr.isatty()
    latest = ""

    def show(text: str) -> None:
        nonlocal latest
        latest = text
        line.show(safe(text) if is_terminal else "")

    try:
        with nullcontext() if is_terminal else periodic_progress(lambda: latest):
            yield show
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

    with showing_progress() as show:
        return await executor.apply(plan, typed=typed, report=report)
