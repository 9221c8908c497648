"""The steps of a new user, who follows the README from an empty home directory."""

import os
import shutil
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Final

from tests.support.programs.terminal import ROOT, Terminal

TOPIC: Final = "first"


@contextmanager
def new_user_shell(home: Path) -> Iterator[Terminal]:
    """Start a shell with an empty home directory."""
    bash = shutil.which("bash")
    assert bash is not None
    left_out = [
        name for name in os.environ if name.startswith(("XDG_", "KTUI_", "PIP_", "VIRTUAL_ENV", "PYTHON"))
    ]
    env: dict[str, str | None] = dict.fromkeys(left_out)
    env |= {"HOME": str(home), "PS1": "$ ", "PYTHONPATH": None}
    # A new user does not have this virtual environment's interpreter.
    env["PATH"] = os.pathsep.join([str(Path(sys.base_prefix) / "bin"), os.environ["PATH"]])
    with Terminal([bash, "--norc", "-i"], columns=100, rows=30, env=env) as terminal:
        terminal.wait_for("$", 20)
        terminal.send(f"cd {home}\r".encode())
        yield terminal


def clone_and_use(shell: Terminal) -> None:
    """Clone ktui, and then create, tail and delete a topic."""
    assert "\n    python3 dev.py run " in (ROOT / "README.md").read_text()
    shell.press(f"git clone -q {ROOT} ktui && cd ktui", "enter")
    shell.press("python3 dev.py run", "enter")
    shell.wait_for("● OK", 600)
    shell.wait_for("live")

    shell.press("n")
    shell.wait_for("Create a topic", 15)
    shell.send(f"{TOPIC}\r".encode())
    shell.wait_for(f"ktui topic create {TOPIC}")
    shell.press("ctrl+s")
    shell.wait_gone("Create a topic", 30)
    shell.wait_for(lambda lines: lines[2].startswith(TOPIC), 30)

    for key, value in (("c41", "not this one"), ("c42", "the one that is looked for")):
        shell.press("P")
        shell.wait_for("Produce a record", 15)
        shell.send(f"{key}\t\t{value}".encode())
        shell.wait_for(value)
        shell.press("ctrl+s")
        shell.wait_gone("Produce a record", 30)

    shell.send(f":tail {TOPIC} c42\r".encode())
    shell.wait_for("key = c42", 15)
    shell.send(b":from earliest\r")
    shell.wait_for("the one that is looked for", 30)
    assert not shell.shows("not this one")

    shell.send(f":delete {TOPIC}\r".encode())
    shell.wait_for("records will be lost", 15)
    shell.send(TOPIC.encode())
    shell.press("enter")
    shell.wait_for(f"Deleted {TOPIC}", 60)

    shell.send(b":quit\r")
    shell.wait_for(lambda lines: not shell.emulator.is_alternate, 30)
