"""Shows the progress of planning and running a balance on standard error."""

import re
import shutil
import threading
import time
from collections.abc import Callable
from typing import Final, Self

from ktui.adapters.changes.plan import ChangeProgress, ChangeStage
from ktui.tui.cli.exits import print_error
from ktui.tui.cli.progress_line import ProgressLine
from ktui.tui.text.sanitise import safe

LOG_INTERVAL_S: Final = 30.0
"""The time between two progress lines in a log."""
_ROUTINE: Final = "Reassigning: "
_FIGURES: Final = re.compile(r"[\d.,]+(?: (?:bytes?|[KMGT]iB))?")


class PlanningProgress:
    """A context that shows the progress of planning on a terminal, and clears it at the end."""

    def __init__(self, *, is_terminal: bool) -> None:
        self._is_shown = is_terminal
        self._line = ProgressLine()
        self._text = ""
        self._lock = threading.Lock()

    def __enter__(self) -> Self:
        self._show("Reading the replicas and their sizes...")
        return self

    def __exit__(self, *_: object) -> None:
        self._show("", is_last=True)

    def report(self, done: float) -> None:
        """Show the fraction that is done. The planner's thread calls this."""
        self._show(f"Planning: {done:.0%}")

    def _show(self, text: str, *, is_last: bool = False) -> None:
        with self._lock:
            if self._is_shown and text != self._text:
                self._text = text
                self._line.show(text)
            self._is_shown = self._is_shown and not is_last


class RunProgress:
    """A context that shows the progress of a run: in place on a terminal, and at intervals in a log.

    Anything other than routine progress, such as a pause or a warning, is printed in full as soon as it begins.
    """

    def __init__(self, *, is_terminal: bool, monotonic: Callable[[], float] = time.monotonic) -> None:
        self._is_terminal = is_terminal
        self._monotonic = monotonic
        self._line = ProgressLine()
        self._kind: str | None = None
        self._printed_at = 0.0

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self._line.show("")

    def report(self, progress: ChangeProgress) -> None:
        """Show a progress report, unless it is too soon after a similar one."""
        if progress.stage in (ChangeStage.CHECKING, ChangeStage.SENT, ChangeStage.INTERRUPTED):
            return
        text = safe(progress.message)
        now = self._monotonic()
        status, _, warning = text.partition(". ")
        is_routine = text.startswith(_ROUTINE)
        kind = _FIGURES.sub("", warning) if is_routine else status.partition(" done")[0]
        is_new = kind != self._kind
        self._kind = kind
        is_due = not self._is_terminal and now - self._printed_at >= LOG_INTERVAL_S
        if is_due or (is_new and (kind or not self._is_terminal)):
            self._line.show("")
            print_error(text)
            self._printed_at = now
        if self._is_terminal and is_routine:
            # The time left comes last, so the label gives way first.
            fits = len(status) < shutil.get_terminal_size().columns
            self._line.show(status if fits else status.removeprefix(_ROUTINE))
