"""The dialog that confirms quitting while this process is running moves."""

from __future__ import annotations

from ktui.adapters.changes.reassignments.batched.journal import RESUME_COMMAND
from ktui.adapters.changes.reassignments.batched.outcome import WHAT_CONTINUES
from ktui.widgets.forms.confirm import ConfirmName
from ktui.widgets.text.cells import TextRun, Tone, line


class QuitDialog(ConfirmName):
    """A dialog that says what quitting does to the moves. Its result is whether to quit."""

    def __init__(self, *, is_replay: bool) -> None:
        """Create the dialog. `is_replay` means that it covers a replay, where no change can be made."""
        way_back = "press esc, return to the live console" if is_replay else "press esc"
        body = (
            line(TextRun("▲ ktui is still moving partitions in batches. If you quit now:", Tone.WARN)),
            line(WHAT_CONTINUES),
            line(""),
            line("To resume later, run ", TextRun(":balance", Tone.KEY), " in the console, or:"),
            line("  ", TextRun(RESUME_COMMAND, Tone.KEY)),
            line(
                f"To stop the moves instead, {way_back} and run ", TextRun(":cancel-balance", Tone.KEY), "."
            ),
        )
        super().__init__(
            "Quit ktui", body, expected="yes", action="Quit", prompt="Type yes to quit:", wanted="yes"
        )
