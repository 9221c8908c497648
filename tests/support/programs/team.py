"""Runs ktui as many users who share nothing, as on separate laptops or in new containers."""

import os
import subprocess
import tempfile
from collections.abc import Iterable, Sequence
from contextlib import ExitStack
from itertools import islice
from pathlib import Path
from typing import Final

from ktui.adapters.client.connections.blocking.persistence import MARKER
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.programs.terminal import Terminal, ktui

TEAM_SIZE: Final = int(os.environ.get("KTUI_TEST_TEAM_SIZE", "30"))
CONCURRENT_STARTS: Final = 5
"""Starting takes a second of CPU time, so a whole team at once would run into ktui's own timeouts on two cores."""


def age_files(directory: Path, *, hours: float) -> None:
    """Make every file in a directory older."""
    for path in directory.rglob("*"):
        os.utime(path, (path.stat().st_mtime - hours * 3600,) * 2)


class Team(ExitStack):
    """A context manager that gives each process a new state directory, and closes the consoles on exit."""

    def __init__(self, directory: Path, *, has_old_state: bool = False) -> None:
        super().__init__()
        self._directory = directory
        self._has_old_state = has_old_state
        self.consoles: list[Terminal] = []

    def open_consoles(
        self, options: Iterable[Sequence[str]], *, showing: str, is_read_only: bool = True
    ) -> None:
        """Open a console for each list of options, a few at a time, and wait until they all show a text."""
        mode = ("--read-only",) if is_read_only else ()
        remaining = iter(options)
        while wave := list(islice(remaining, CONCURRENT_STARTS)):
            opened = [
                self.enter_context(Terminal(ktui(*mode, *words), columns=160, env=self._new_user()))
                for words in wave
            ]
            self.consoles += opened
            for console in opened:
                console.wait_for(showing, SERVER_PATIENCE_S)

    def run(self, *words: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run(
            ktui(*words),
            env=os.environ | self._new_user(),
            capture_output=True,
            text=True,
            timeout=SERVER_PATIENCE_S,
            check=False,
        )

    def _new_user(self) -> dict[str, str]:
        state = Path(tempfile.mkdtemp(prefix="user-", dir=self._directory))
        if self._has_old_state:
            (state / "ktui").mkdir()
            (state / "ktui" / MARKER).touch()
            age_files(state, hours=24)
        return {"XDG_STATE_HOME": str(state)}
