"""Presses ctrl+z where no shell could resume the program."""

from tests.support.clients.independent import wait_until
from tests.support.patience import PROCESS_PATIENCE_S
from tests.support.programs.terminal import Terminal

ALTERNATE_SCREEN = b"\x1b[?1049h"


def suspend_and_expect_return(console: Terminal) -> None:
    entries = console.raw.count(ALTERNATE_SCREEN)
    console.press("ctrl+z")
    wait_until(
        lambda: console.raw.count(ALTERNATE_SCREEN) > entries, PROCESS_PATIENCE_S, "the console is back"
    )
