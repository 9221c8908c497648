"""Decides which checks are due, and runs and records them."""

from __future__ import annotations

import fcntl
import time
from collections.abc import Callable, Iterable, Mapping
from dataclasses import replace
from datetime import UTC, datetime
from pathlib import Path
from typing import NamedTuple

from tests.tools.release_check.checkout import Checkout
from tests.tools.release_check.checks import Check, recorded_settings, run_check
from tests.tools.release_check.record import Attempt, GateError, Result, read_attempts, save_attempt


class Status(NamedTuple):
    """Where a check stands."""

    attempts: list[Attempt]
    latest: Attempt | None = None
    """The last attempt at the newest tested commit of this branch."""
    commits_since: int = 0

    @property
    def has_passed(self) -> bool:
        return self.latest is not None and self.latest.result is Result.PASSED

    @property
    def is_due(self) -> bool:
        """Return whether to run the check. A failure needs a fix first, because a retry could hide a race."""
        if self.latest and self.latest.result is Result.FAILED:
            return self.commits_since > 0
        return not self.has_passed


class Gate:
    def __init__(self, root: Path, version: str, checks: Mapping[str, Check]) -> None:
        self._root = root
        self._version = version
        self._checks = checks
        self._logs = root / ".release-check"
        self.checkout = Checkout(root)

    def statuses(self) -> dict[str, Status]:
        return {name: self._status(name) for name in self._checks}

    def is_green(self) -> bool:
        return self.checkout.is_clean() and all(each.has_passed for each in self.statuses().values())

    def due(self) -> list[str]:
        """Return the checks to run, starting with those that have never run."""
        due = {name: status for name, status in self.statuses().items() if status.is_due}
        return sorted(due, key=lambda name: due[name].latest is not None)

    def run(self, names: Iterable[str], say: Callable[[str], None]) -> None:
        """Run checks one at a time. A failure does not stop the rest, so that one pass finds all failures."""
        settings = recorded_settings()
        commit = self.checkout.head()
        self._logs.mkdir(exist_ok=True)
        with (self._logs / "lock").open("a") as lock:
            try:
                fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
            except BlockingIOError:
                raise GateError("it is already running in this clone. --status shows its progress") from None
            for name in names:
                self._require_code_of(commit)
                log = self._logs / f"{self._version}-{name}-{len(self._status(name).attempts) + 1}.log"
                say(f"{name}: running, with its output in {log.relative_to(self._root)}")
                started = datetime.now(UTC).isoformat(timespec="milliseconds")
                attempt = self._attempt(Attempt(self._version, name, commit, started, settings=settings), log)
                say(f"{name}: {attempt.result}")

    def _attempt(self, attempt: Attempt, log: Path) -> Attempt:
        save_attempt(self._root, attempt, self._logs)  # This entry stays if the process is killed.
        start = time.monotonic()
        try:
            finished = run_check(self._checks[attempt.check], attempt, self._root, log)
            self._require_code_of(attempt.commit)
            attempt = finished
        finally:
            save_attempt(self._root, replace(attempt, duration_s=round(time.monotonic() - start)), self._logs)
        return attempt

    def _require_code_of(self, commit: str) -> None:
        if not self.checkout.is_clean() or self.checkout.commits_since(commit) != 0:
            raise GateError(
                f"the files differ from commit {commit}, so no result can be recorded for it. Commit your "
                "changes and run this again. While it runs, make changes in another clone"
            )

    def _status(self, name: str) -> Status:
        attempts = [
            each for each in read_attempts(self._root) if (each.version, each.check) == (self._version, name)
        ]
        on_branch = [
            Status(attempts, attempt, commits)
            for attempt in reversed(attempts)
            if (commits := self.checkout.commits_since(attempt.commit)) is not None
        ]
        # The record can be copied between machines, whose clocks can differ, so time only breaks ties.
        return min(on_branch, key=lambda status: status.commits_since, default=Status(attempts))
