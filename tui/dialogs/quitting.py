"""The dialog that confirms quitting or switching clusters while a change, backup or export is running."""

import re
from collections.abc import Iterator
from typing import Final

from ktui.adapters.common.running_work import running_work
from ktui.tui.text.sanitise import safe
from ktui.widgets.forms.confirm import ConfirmName
from ktui.widgets.text.cells import Line, TextRun, Tone, line

_REDRAW_INTERVAL_S: Final = 0.5


class QuitDialog(ConfirmName):
    """A dialog that lists the running work and what interrupting it leaves behind. Its result is whether to leave.

    It stays open when the work ends, because the keys that the user is typing would otherwise run as commands.
    """

    def __init__(self, *, is_replay: bool, is_switch: bool = False) -> None:
        """Create the dialog. `is_replay` means that it covers a replay, and the work belongs to the live console."""
        self._is_replay = is_replay
        self._verb = "switch clusters" if is_switch else "quit"
        self._lines = tuple(self._describe_work())
        super().__init__(
            "Switch clusters" if is_switch else "Quit ktui",
            self._lines,
            expected="yes",
            action="Switch" if is_switch else "Quit",
            prompt=f"Type yes to {self._verb}:",
            wanted="yes",
        )

    def on_mount(self) -> None:
        super().on_mount()
        self.set_interval(_REDRAW_INTERVAL_S, self._redraw)

    def _redraw(self) -> None:
        if (lines := tuple(self._describe_work())) != self._lines:
            self._lines = lines
            self.set_body(lines)

    def _describe_work(self) -> Iterator[Line]:
        if not (running := running_work()):
            yield line("Nothing is running any more. Press esc to stay.")
            return
        yield line(
            TextRun(f"▲ ktui is still working. If you {self._verb} now, this is interrupted:", Tone.WARN)
        )
        for title, progress, message in (work.interruption() for work in running):
            yield line("")
            yield line(TextRun(safe(title), Tone.ACCENT))
            if progress:
                yield line(TextRun(safe(progress), Tone.MUTED))
            yield line(safe(re.sub(r"^Interrupted[:.] ", "If interrupted: ", message)))
        yield line("")
        yield line(f"To let it finish, press esc{' and return to the live console' * self._is_replay}.")
