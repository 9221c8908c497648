"""A command that has run for long ends normally, although nothing can be imported after an upgrade."""

import subprocess
import sys

import pytest

pytestmark = pytest.mark.slow

COMMAND = """
import sys
from ktui.tui.cli.exits import run_command
async def work():
    sys.meta_path.clear()
run_command(work)
"""
REPLAY = """
import sys
from ktui.tui.application.app import KtuiApp
from ktui.tui.cli import main
from ktui.tui.tty import terminal
terminal.unsupported_terminal_reason = lambda: None
KtuiApp.run = lambda app: sys.meta_path.clear()
sys.argv[1:] = ["demo"]
main()
"""


@pytest.mark.parametrize("program", [COMMAND, REPLAY], ids=["command", "replay"])
def test_normal_exit_imports_nothing(program: str) -> None:
    done = subprocess.run(
        [sys.executable, "-c", program], stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False
    )
    assert done.returncode == 0, done.stderr
