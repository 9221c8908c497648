"""A program for a real terminal that fills the screen with a counter, and saves its last value to a file.

`c` counts to 200 at fifty steps per second. `x` counts once more, exits, and prints the input left for the shell.
"""

import select
import sys
import termios
import tty
from pathlib import Path

from textual.app import ComposeResult
from textual.widgets import Static

from ktui.widgets.output.flow_control import FlowControlledApp

LAST = 200


class CountingApp(FlowControlledApp[None]):
    number = 0

    def compose(self) -> ComposeResult:
        yield Static("0")

    def count(self) -> None:
        self.number = min(LAST, self.number + 1)
        self.query_one(Static).update(f"{self.number} " * 400)
        if self.number == LAST:
            Path(sys.argv[1]).write_text(f"{self.number}")

    def key_c(self) -> None:
        self.set_interval(0.02, self.count)

    def key_x(self) -> None:
        self.count()
        self.call_after_refresh(self.exit)


def unread_input() -> str:
    tty.setcbreak(0, termios.TCSANOW)
    return sys.stdin.read(1) if select.select([0], [], [], 0.5)[0] else "nothing"


if __name__ == "__main__":
    CountingApp().run()
    print("left:", repr(unread_input()))  # noqa: T201
