"""What git knows about the code under test."""

from __future__ import annotations

import subprocess
from pathlib import Path

from tests.tools.release_check.record import GateError


class Checkout:
    def __init__(self, root: Path) -> None:
        self.root = root

    def head(self) -> str:
        try:
            return self._git("rev-parse", "--short=12", "HEAD")
        except (OSError, subprocess.CalledProcessError):
            raise GateError("needs git and a clone of the repository") from None

    def is_clean(self) -> bool:
        return not self._git("status", "--porcelain", "--untracked-files=normal")

    def commits_since(self, commit: str) -> int | None:
        """Return how many commits follow `commit`, or None if it is not in this branch's history."""
        try:
            self._git("merge-base", "--is-ancestor", commit, "HEAD")
        except subprocess.CalledProcessError:
            return None
        return int(self._git("rev-list", "--count", f"{commit}..HEAD"))

    def _git(self, *arguments: str) -> str:
        command = ["git", "-C", self.root, *arguments]
        return subprocess.run(command, capture_output=True, text=True, check=True).stdout.strip()
