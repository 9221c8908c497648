"""What git knows about the code under test."""

from __future__ import annotations

import subprocess
from pathlib import Path
from typing import Final

from tests.tools.release_check.record import RECORD, GateError
from tools.distributions import PACKAGE_SOURCES

PRODUCT: Final = (
    *PACKAGE_SOURCES,
    "pyproject.toml",
    "locks",
    "Containerfile",
    "tools/bundle",
    "tools/single_file*",
)
"""The paths that decide what users run. Documents, tests and the other tools do not."""
_ALL_BUT_RECORD: Final = ("--", f":(exclude){RECORD}")
"""The gate's own record is never a change to what it tests."""


class Checkout:
    def __init__(self, root: Path) -> None:
        self.root = root

    def head(self) -> str:
        try:
            return self._git("rev-parse", "--short=12", "HEAD")
        except OSError, subprocess.CalledProcessError:
            raise GateError("needs git and a clone of the repository") from None

    def is_clean(self) -> bool:
        return not self._git("status", "--porcelain", "--untracked-files=normal", *_ALL_BUT_RECORD)

    def commits_since(self, commit: str) -> int | None:
        """Count the later commits that change a file other than the record. Return None for another branch's commit."""
        try:
            self._git("merge-base", "--is-ancestor", commit, "HEAD")
        except subprocess.CalledProcessError:
            return None
        return int(self._git("rev-list", "--count", f"{commit}..HEAD", *_ALL_BUT_RECORD))

    def has_product_of(self, commit: str) -> bool:
        return not self._git("diff", "--name-only", commit, "HEAD", "--", *PRODUCT)

    def product_commit(self) -> str:
        """Return the last commit that changed the product."""
        return self._git("rev-list", "-1", "--abbrev-commit", "--abbrev=12", "HEAD", "--", *PRODUCT)

    def _git(self, *arguments: str) -> str:
        command = ["git", "-C", self.root, *arguments]
        # In a session of its own, git does not get the terminal's Ctrl-C, which would look like a negative result.
        done = subprocess.run(command, capture_output=True, text=True, check=True, start_new_session=True)
        return done.stdout.strip()
