"""The lines that show a running balance's progress, or offer to resume an unfinished one."""

import asyncio
import contextlib
from typing import Final

from ktui.adapters.common.state_directory import (
    default_state_directory,
)
from ktui.tui.actions.commands import BY_NAME, how_to_run
from ktui.tui.console.running_balance import RUNNING
from ktui.tui.console.state import ConsoleState
from ktui.tui.text.sanitise import safe
from ktui.widgets.lines.lines_panel import LinesPanel
from ktui.widgets.text.cells import Line, TextRun, Tone, line
lazy from ktui.adapters.changes.reassignments.batched.journal import journal_path

_CHECK_INTERVAL_S: Final = 5.0


class BalanceBanner(LinesPanel):
    """A panel about the cluster's balance, which is hidden while there is none."""

    def __init__(self, state: ConsoleState) -> None:
        super().__init__(wrap=True, classes="banner")
        self.display = False
        self._state = state
        self._is_saved = False
        self._checked: tuple[float, int] | None = None
        """The time of the last check for a journal, and the number of refreshes until then."""

    @property
    def has_balance(self) -> bool:
        """Return whether a balance is running or unfinished."""
        return self._is_saved or self._state.feed in RUNNING

    def update_status(self) -> None:
        """Show the current status, and check for an unfinished balance in the background if that is due."""
        state = self._state
        now = self._state.monotonic()
        checked = self._checked
        is_due = checked is None or now - checked[0] >= _CHECK_INTERVAL_S or checked[1] != state.refreshes
        if is_due and state.player is None and (cluster_id := state.newest.cluster_id) is not None:
            self._checked = now, state.refreshes
            self.run_worker(self._check(cluster_id), group="balance", exclusive=True, exit_on_error=False)
        self._draw()

    async def _check(self, cluster_id: str) -> None:
        # Starting a balance reports a state directory that cannot be read.
        with contextlib.suppress(OSError):
            self._is_saved = await asyncio.to_thread(_has_journal, cluster_id)
        self._draw()

    def _draw(self) -> None:
        lines = self._status_lines()
        self.display = bool(lines)
        if lines != self.lines:
            self.show(lines)

    def _status_lines(self) -> tuple[Line, ...]:
        state = self._state
        if (running := RUNNING.get(state.feed)) is not None:
            is_routine = running.progress.startswith("Reassigning") and ". " not in running.progress
            progress = TextRun(safe(running.progress), Tone.NORMAL if is_routine else Tone.WARN)
            hint = TextRun(
                f"{running.activity}. Keep ktui running, or stop with :cancel-balance.", Tone.ACCENT
            )
            return line(hint), line(progress)
        if not self._is_saved:
            return ()
        found = line(
            TextRun("▲ A disk balance is unfinished, and this console is not running it.", Tone.WARN)
        )
        if state.settings.is_read_only:
            return (found,)
        key = TextRun(how_to_run(BY_NAME["balance"], state.settings.keymap), Tone.KEY)
        return found, line(
            "  ", key, " resumes it, and ", TextRun(":cancel-balance", Tone.KEY), " cancels it."
        )


def _has_journal(cluster_id: str) -> bool:
    """Return whether a balance of this cluster is saved. The imports are kept off the UI thread."""
    return journal_path(default_state_directory(), cluster_id).exists()
