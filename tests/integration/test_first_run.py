"""A new user follows the README from an empty home directory, then creates, tails and deletes a topic."""

from __future__ import annotations

import os
import shutil
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Final

import pytest

from tests.support.figures import Report
from tests.support.programs.terminal import ROOT, Terminal

pytestmark = [pytest.mark.integration, pytest.mark.kraft, pytest.mark.matrix]

TOPIC: Final = "first"


@pytest.fixture
def shell(tmp_path: Path) -> Iterator[Terminal]:
    """Start a shell with an empty home directory."""
    bash = shutil.which("bash")
    assert bash is not None
    left_out = [
        name for name in os.environ if name.startswith(("XDG_", "KTUI_", "PIP_", "VIRTUAL_ENV", "PYTHON"))
    ]
    env: dict[str, str | None] = dict.fromkeys(left_out)
    env |= {"HOME": str(tmp_path), "PS1": "$ ", "PYTHONPATH": None}
    # A new user does not have this virtual environment's interpreter.
    env["PATH"] = os.pathsep.join([str(Path(sys.base_prefix) / "bin"), os.environ["PATH"]])
    with Terminal([bash, "--norc", "-i"], columns=100, rows=30, env=env) as terminal:
        terminal.wait_for("$", 20)
        terminal.send(f"cd {tmp_path}\r".encode())
        yield terminal


def test_new_user_can_clone_ktui_and_complete_the_basic_topic_tasks(shell: Terminal, report: Report) -> None:
    assert "\n    python3 dev.py run " in (ROOT / "README.md").read_text()
    began = shell.press(f"git clone -q {ROOT} ktui && cd ktui", "enter")
    shell.press("python3 dev.py run", "enter")
    live = shell.wait_for("● OK", 600, since=began)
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
    shell.wait_for("definition will be saved", 15)
    shell.send(TOPIC.encode())
    shell.press("enter")
    whole = shell.wait_for(f"Deleted {TOPIC}", 60, since=began)
    report("clone to a live cluster", f"{live:.0f} s")
    report("clone to a deleted topic", f"{whole:.0f} s")

    shell.send(b":quit\r")
    shell.wait_for(lambda lines: not shell.emulator.is_alternate, 30)
