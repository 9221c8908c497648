import sys

import pytest

from tests.support.programs.terminal import Terminal

pytestmark = pytest.mark.slow

SCRIPT = """
import asyncio
from ktui.tui.cli.records.terminal_input import TerminalInput

async def main():
    with TerminalInput() as terminal:
        terminal.show_hint("ready")
        print({action})

asyncio.run(main())
"""


def test_unfinished_line_is_shown_again_after_a_suspension():
    script = SCRIPT.format(action="await asyncio.to_thread(terminal.read, 0)")
    with Terminal([sys.executable, "-c", script]) as terminal:
        terminal.wait_for("ready")
        terminal.type("ac\x1a")
        terminal.wait_for(lambda lines: lines[2].strip() == "ac")
        terminal.type("\x1b[Db\r")
        assert terminal.wait_exit() == 0
        assert terminal.screen().split() == ["ready", "ac", "abc", r"b'abc\n'"]


def test_question_wraps_between_words():
    script = SCRIPT.format(action="await terminal.ask('record ' * 20 + '[y/N]')")
    with Terminal([sys.executable, "-c", script], columns=80) as terminal:
        terminal.wait_for("[y/N]")
        assert terminal.screen().split().count("record") == 20
