"""Run the release gate on a clean checkout: .ci/run alone, and then the other checks, two at a time.

A failure needs a cause, and a passing rerun is not one. A failed check therefore leaves an empty .cause file beside its
log in .release-check/. No run passes, and the whole gate does not start, until you have written the cause there.

Ctrl-C, SIGTERM and SIGHUP give the running checks two minutes to stop their clusters, and then kill every process that
they started. A second Ctrl-C kills them at once. Under nohup, SIGHUP is ignored.
"""

import argparse
import fcntl
import os
import signal
import subprocess
import sys
import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Final, NamedTuple

import ktui
from tests.support.seeds import SEED_VARIABLE
from tests.tools.ktui_at import ROOT
from tests.tools.release_check.checks import CHECKS, GATE, Check, Result, Verdict, failed_tests, judge
from tests.tools.release_check.processes import ProcessTree

_LOGS: Final = ".release-check"
_JOBS: Final = 2
_POLL_S: Final = 0.05
_STOP_TIMEOUT_S: Final = 120


class GateError(Exception):
    """The gate cannot run. The message says what to do."""


class Outcome(NamedTuple):
    verdict: Verdict
    duration: timedelta
    log: Path


class Gate:
    """One run of some checks on the current commit."""

    def __init__(self, root: Path, checks: Mapping[str, Check]) -> None:
        self._root = root
        self._checks = checks
        self.commit = _git(root, "rev-parse", "--short=12", "HEAD")
        self._logs = root / _LOGS / f"{datetime.now(UTC):%Y%m%d-%H%M%S.%f}-{self.commit}"
        self._running: dict[str, ProcessTree] = {}
        self._outcomes: dict[str, Outcome] = {}
        self._is_interrupted = False
        self._stops_at_once = False

    def interrupt(self, *, may_skip_cleanup: bool = False) -> None:
        """Make `run` stop its checks. A signal handler calls this, because an exception could lose a new process."""
        self._stops_at_once |= self._is_interrupted and may_skip_cleanup
        self._is_interrupted = True

    def run(self) -> dict[str, Outcome]:
        """Run all checks, so that one run finds all failures. Raises GateError, or KeyboardInterrupt if interrupted."""
        queue = list(self._checks)
        with _lock(self._root):
            try:
                while (queue or self._running) and not self._is_interrupted:
                    if queue and self._may_start(queue[0]):
                        self._start(queue.pop(0))
                    else:
                        time.sleep(_POLL_S)
                        self._judge_ended()
            finally:
                self._stop_all()
        if self._is_interrupted:
            raise KeyboardInterrupt
        return {name: self._outcomes[name] for name in self._checks}

    def _may_start(self, name: str) -> bool:
        needs_machine = any(self._checks[each].runs_alone for each in (name, *self._running))
        return len(self._running) < (1 if needs_machine else _JOBS)

    def _start(self, name: str) -> None:
        self._require_unchanged_files()
        self._logs.mkdir(exist_ok=True)
        self._running[name] = ProcessTree(self._checks[name].command, self._root, self._logs / f"{name}.log")
        print(
            f"{name}: started, with its log in {self._running[name].log.relative_to(self._root)}", flush=True
        )

    def _judge_ended(self) -> None:
        for name, processes in list(self._running.items()):
            # A shutdown signals the checks too, so an exit code after an interruption is not a result.
            if (exit_code := processes.poll()) is None or self._is_interrupted:
                continue
            processes.kill()
            del self._running[name]
            verdict = judge(self._checks[name], exit_code, processes.output())
            if verdict.result is Result.FAILED:
                _require_cause(processes.log)
            self._require_unchanged_files()
            duration = timedelta(seconds=round(time.monotonic() - processes.started_at))
            self._outcomes[name] = Outcome(verdict, duration, processes.log.relative_to(self._root))
            print(f"{name}: {verdict.result} after {duration}", flush=True)

    def _stop_all(self) -> None:
        """End the running checks. This prints nothing, because the terminal may be gone."""
        stopping = self._running.values()
        for processes in stopping:
            processes.interrupt()
        deadline = time.monotonic() + _STOP_TIMEOUT_S
        while None in [each.poll() for each in stopping]:
            if self._stops_at_once or time.monotonic() > deadline:
                break
            time.sleep(_POLL_S)
        for processes in stopping:
            processes.kill()
        for processes in stopping:
            if failed_tests(processes.output()):
                _require_cause(processes.log)

    def _require_unchanged_files(self) -> None:
        changes = _git(self._root, "status", "--porcelain", "--untracked-files=normal")
        if changes or _git(self._root, "rev-parse", "--short=12", "HEAD") != self.commit:
            raise GateError(
                f"the files differ from commit {self.commit}, so no result would hold for it. Commit your "
                "changes and run this again. While it runs, make changes in another clone"
            )


def _git(root: Path, *arguments: str) -> str:
    try:
        # In a session of its own, git does not get the terminal's Ctrl-C.
        done = subprocess.run(
            ["git", "-C", root, *arguments],
            capture_output=True,
            text=True,
            check=True,
            start_new_session=True,
        )
    except OSError, subprocess.CalledProcessError:
        raise GateError("needs git and a clone of the repository") from None
    return done.stdout.strip()


@contextmanager
def _lock(root: Path) -> Iterator[None]:
    (root / _LOGS).mkdir(exist_ok=True)
    with (root / _LOGS / "lock").open("a") as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            raise GateError("it is already running in this clone") from None
        yield


def _require_cause(log: Path) -> None:
    log.with_suffix(".cause").touch()


def _missing_causes(root: Path) -> list[str]:
    """Return a request for each failure, of any run in this clone, whose cause has not been written down."""
    return [
        f"Write the cause of the failure of {file.stem} in {file.relative_to(root)}"
        for file in sorted((root / _LOGS).glob("*/*.cause"))
        if not file.read_bytes().strip()
    ]


def _refuse_test_settings() -> None:
    """Raise GateError for a setting that could shorten or replace a test, or hide a slowdown."""
    for name, value in os.environ.items():
        if value and name.startswith(("KTUI_TEST_", "PYTEST_ADDOPTS")) and name != SEED_VARIABLE:
            raise GateError(f"{name} changes what the tests check. Unset it")


def _report(outcomes: Mapping[str, Outcome]) -> Iterator[str]:
    """Yield a table of the checks, and then the failures and skips that block the release."""
    rows = [("CHECK", "RESULT", "TIME", "PASSED", "SKIPPED", "LOG")]
    for name, (verdict, duration, log) in outcomes.items():
        cells = name, verdict.result, duration, verdict.passed or "", verdict.skipped or "", log
        rows.append(tuple(map(str, cells)))
    widths = [max(map(len, column)) for column in zip(*rows, strict=True)]
    for row in rows:
        yield "  ".join(map(str.ljust, row, widths, strict=True)).rstrip()
    for name, outcome in outcomes.items():
        yield from (f"{name}: {problem}" for problem in outcome.verdict.problems)


@contextmanager
def _interrupt_on_signals(gate: Gate) -> Iterator[None]:
    # The checks would inherit an ignored signal, but they do not inherit a handler. A shell ignores SIGINT in
    # background jobs, so they could not be stopped. nohup ignores SIGHUP, which tests send to ktui.
    is_under_nohup = signal.getsignal(signal.SIGHUP) == signal.SIG_IGN
    handlers = {
        signal.SIGINT: lambda *_: gate.interrupt(may_skip_cleanup=True),
        signal.SIGTERM: lambda *_: gate.interrupt(),
        signal.SIGHUP: lambda *_: None if is_under_nohup else gate.interrupt(),
    }
    previous = {number: signal.signal(number, handler) for number, handler in handlers.items()}
    try:
        yield
    finally:
        for number, handler in previous.items():
            signal.signal(number, handler)


def _parse(arguments: Sequence[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        "dev.py release-check", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument(
        "names",
        nargs="*",
        choices=list(CHECKS),
        metavar="CHECK",
        help=f"run only these checks, which may include any shard (default: {' '.join(GATE)})",
    )
    parser.add_argument(
        "--list", action="store_true", help="list every check that can be named, and run none"
    )
    return parser.parse_args(arguments)


def main(arguments: Sequence[str], root: Path = ROOT) -> int:
    """Run the command, and return its exit code. Raises GateError or KeyboardInterrupt."""
    options = _parse(arguments)
    if options.list:
        print(*CHECKS, sep="\n")
        return 0
    _refuse_test_settings()
    if not options.names and (missing := _missing_causes(root)):
        raise GateError(
            "\n".join(["an earlier failure has no cause. To reproduce it, name its check", *missing])
        )
    checks = {name: CHECKS[name] for name in options.names or GATE}
    gate = Gate(root, checks)
    candidate = f"ktui {ktui.__version__} at {gate.commit}"
    print(f"Checks for {candidate}: {', '.join(checks)}", flush=True)
    with _interrupt_on_signals(gate):
        outcomes = gate.run()
    missing = _missing_causes(root)
    has_passed = not missing and all(each.verdict.result is Result.PASSED for each in outcomes.values())
    scope = "the named checks" if options.names else "the release gate"
    print("", *_report(outcomes), *missing, sep="\n")
    print(f"{candidate} has {'passed' if has_passed else 'not passed'} {scope}.")
    return 0 if has_passed else 1


if __name__ == "__main__":
    try:
        sys.exit(main(sys.argv[1:]))
    except GateError as error:
        print(f"dev.py: release-check: {error}", file=sys.stderr)
        sys.exit(2)
    except KeyboardInterrupt:
        with suppress(OSError):  # After SIGHUP, there is no terminal.
            print("dev.py: release-check was interrupted", file=sys.stderr)
        sys.exit(130)
