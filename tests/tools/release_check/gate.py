"""Decides which checks are due, and runs and records them."""

from __future__ import annotations

import fcntl
import time
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import contextmanager
from datetime import UTC, datetime
from pathlib import Path
from typing import Final, NamedTuple

from tests.support.scheduling import usable_cores
from tests.tools.release_check.checkout import Checkout
from tests.tools.release_check.checks import Check, Load, RunningCheck, recorded_settings
from tests.tools.release_check.record import Attempt, GateError, Result, read_attempts, save_attempt
from tests.tools.release_check.schedule import longest_first, may_start

_POLL_S: Final = 0.05
_STOP_TIMEOUT_S: Final = 120
"""How long interrupted checks may take to stop their clusters."""
_SIDE_BY_SIDE_SETTINGS: Final = {"KTUI_TEST_PATIENCE_FACTOR": "3"}

Log = Callable[[str], None]


class Status(NamedTuple):
    """Where a check stands."""

    attempts: list[Attempt]
    latest: Attempt | None = None
    """The last attempt at the newest tested commit of this branch."""
    commits_since: int = 0
    is_outdated: bool = False
    """Whether the product has changed since `latest`."""

    @property
    def has_passed(self) -> bool:
        """Return whether the check has passed on the current product."""
        return self.latest is not None and self.latest.result is Result.PASSED and not self.is_outdated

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
        self._running: list[RunningCheck] = []
        self._is_interrupted = False
        self._stops_at_once = False
        self.checkout = Checkout(root)

    def statuses(self) -> dict[str, Status]:
        return {name: self._status(name) for name in self._checks}

    def is_green(self, names: Iterable[str] = ()) -> bool:
        """Return whether the named checks, or else all, have passed on the current product."""
        return self.checkout.is_clean() and all(
            self._status(name).has_passed for name in names or self._checks
        )

    def due(self) -> list[str]:
        """Return the checks to run: first those that have never run, and last those that passed on an older product."""
        due = {name: status.latest for name, status in self.statuses().items() if status.is_due}
        return sorted(
            due, key=lambda name: 0 if due[name] is None else 1 + (due[name].result is Result.PASSED)
        )

    def interrupt(self, *, may_skip_cleanup: bool = False) -> None:
        """Make `run` stop its checks. A signal handler calls this, because an exception could lose a new process."""
        self._stops_at_once |= self._is_interrupted and may_skip_cleanup
        self._is_interrupted = True

    def run(self, names: Iterable[str], log: Log, jobs: int = 1) -> None:
        """Run up to `jobs` checks at a time. Raises KeyboardInterrupt after `interrupt`.

        A failure does not stop the rest, so that one pass finds all failures. Only this process writes the record.
        """
        settings = recorded_settings()
        commit = self.checkout.head()
        queue = list(dict.fromkeys(names))
        if jobs > 1:
            queue = longest_first(queue, self._checks, read_attempts(self._root))
        with self._lock():
            try:
                while (queue or self._running) and not self._is_interrupted:
                    if name := self._next(queue, jobs):
                        queue.remove(name)
                        is_shared = jobs > 1 and self._checks[name].load is not Load.ALONE
                        self._start(
                            name, commit, (_SIDE_BY_SIDE_SETTINGS if is_shared else {}) | settings, log
                        )
                    elif not self._record_finished(log):
                        time.sleep(_POLL_S)
            finally:
                self._stop_all()
        if self._is_interrupted:
            raise KeyboardInterrupt

    @contextmanager
    def _lock(self) -> Iterator[None]:
        self._logs.mkdir(exist_ok=True)
        with (self._logs / "lock").open("a") as lock:
            try:
                fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
            except BlockingIOError:
                raise GateError("it is already running in this clone. --status shows its progress") from None
            yield

    def _next(self, queue: list[str], jobs: int) -> str | None:
        running = [each.check.load for each in self._running]
        cores = usable_cores()
        return next(
            (name for name in queue if may_start(self._checks[name].load, running, jobs=jobs, cores=cores)),
            None,
        )

    def _start(self, name: str, commit: str, settings: dict[str, str], log: Log) -> None:
        self._require_code_of(commit)
        output = self._logs / f"{self._version}-{name}-{len(self._status(name).attempts) + 1}.log"
        started = datetime.now(UTC).isoformat(timespec="milliseconds")
        attempt = Attempt(self._version, name, commit, started, settings=settings)
        save_attempt(self._root, attempt, self._logs)  # This entry stays if the gate is killed.
        self._running.append(RunningCheck(self._checks[name], attempt, self._root, output))
        log(f"{name}: running, with its output in {output.relative_to(self._root)}")

    def _record_finished(self, log: Log) -> bool:
        """Record the result of a check that has ended, and return whether there was one."""
        for running in self._running:
            # A shutdown signals the checks too, so an exit code after an interruption is not a result.
            if (exit_code := running.processes.poll()) is not None and not self._is_interrupted:
                running.processes.kill()
                self._require_code_of(running.attempt.commit)
                attempt = running.judged(exit_code)
                save_attempt(self._root, attempt, self._logs)
                self._running.remove(running)
                log(f"{attempt.check}: {attempt.result}")
                return True
        return False

    def _stop_all(self) -> None:
        """End the running checks and record them as unfinished. This prints nothing, as the terminal may be gone."""
        stopping = self._running
        self._running = []
        for running in stopping:
            running.processes.interrupt()
        deadline = time.monotonic() + _STOP_TIMEOUT_S
        while None in [each.processes.poll() for each in stopping]:
            if self._stops_at_once or time.monotonic() > deadline:
                break
            time.sleep(_POLL_S)
        for running in stopping:
            running.processes.kill()
        for running in stopping:
            save_attempt(self._root, running.unfinished(), self._logs)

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
        status = min(on_branch, key=lambda status: status.commits_since, default=Status(attempts))
        if status.latest and status.commits_since:
            return status._replace(is_outdated=not self.checkout.has_product_of(status.latest.commit))
        return status
