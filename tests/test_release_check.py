"""The release gate records every attempt, resumes, and is green only on positive evidence."""

from __future__ import annotations

import os
import shutil
import signal
import subprocess
import sys

import psutil
import pytest

from tests.support.repository import commit
from tests.support.shards import SHARDS
from tests.support.skips import NOT_APPLICABLE
from tests.tools.ktui_at import ROOT
from tests.tools.release_check.checks import Check, release_checks
from tests.tools.release_check.gate import Gate
from tests.tools.release_check.record import RECORD, GateError, Result, read_attempts
from tests.tools.release_check.report import report

pytestmark = pytest.mark.skipif(shutil.which("git") is None, reason="git is not on PATH")


@pytest.fixture
def root(tmp_path, monkeypatch):
    for name in [each for each in os.environ if each.startswith(("KTUI_TEST_", "PYTEST_ADDOPTS"))]:
        monkeypatch.delenv(name)
    commit(tmp_path, {".gitignore": (ROOT / ".gitignore").read_text(), "tests/code": ""})
    return tmp_path


def gate_of(root, version="1.0", **scripts):
    checks = {name: Check(("sh", "-c", script), is_pytest=False) for name, script in scripts.items()}
    return Gate(root, version, checks)


def resume(gate):
    gate.run(gate.due(), lambda text: None)


def results(root):
    return [(each.check, each.result) for each in read_attempts(root)]


def test_gate_has_every_shard():
    assert list(release_checks()) == ["ci", "bench", *SHARDS]
    assert release_checks()["compare"].command[-2:] == ("--shard", "compare")


def test_gate_resumes_from_a_record_that_git_ignores(root):
    gate_of(root, first="true", second="true").run(["first"], lambda text: None)
    assert subprocess.check_output(["git", "status", "--porcelain"], cwd=root) == b""
    assert gate_of(root, first="true", second="true").due() == ["second"]


def test_failed_check_is_rerun_only_after_a_fix_and_older_passes_are_marked(root):
    gate = gate_of(root, first="test -e fix", second="true")
    resume(gate)
    assert (gate.due(), gate.is_green()) == ([], False)
    commit(root, {"fix": ""})
    resume(gate)
    assert results(root) == [("first", "failed"), ("second", "passed"), ("first", "passed")]
    assert gate.is_green()
    *table, reminder = report(gate.statuses())
    assert ["1 behind" in line for line in table] == [False, False, True]
    assert reminder.startswith("1 check ")


def test_pass_from_a_machine_with_a_fast_clock_does_not_hide_a_failure_on_newer_code(root):
    gate = gate_of(root, only="test ! -e fault")
    resume(gate)
    (passed,) = read_attempts(root)
    (root / RECORD).write_text((root / RECORD).read_text().replace(passed.started, "2999-01-01"))
    commit(root, {"fault": ""})
    gate.run(["only"], lambda text: None)
    assert gate.statuses()["only"].latest.result is Result.FAILED


def test_later_failure_replaces_a_pass_and_a_pass_without_a_fix_is_pointed_out(root):
    resume(passing := gate_of(root, only="true"))
    gate_of(root, only="false").run(["only"], lambda text: None)
    assert not passing.is_green()
    passing.run(["only"], lambda text: None)
    assert "flaky" in list(report(passing.statuses()))[-1]


def test_results_of_another_version_or_branch_do_not_count(root):
    commit(root, {"fix": ""})
    resume(gate := gate_of(root, only="true"))
    assert gate_of(root, "1.1", only="true").due() == ["only"]
    subprocess.run(["git", "checkout", "-q", "HEAD~"], cwd=root, check=True)
    assert (gate.due(), gate.is_green()) == (["only"], False)


def test_uncommitted_change_is_refused_and_is_not_green(root):
    resume(gate := gate_of(root, only="true"))
    (root / "new").touch()
    assert not gate.is_green()
    with pytest.raises(GateError, match="Commit your changes"):
        gate.run(["only"], lambda text: None)
    assert len(results(root)) == 1


def test_change_during_a_check_discards_its_result(root):
    with pytest.raises(GateError):
        resume(gate_of(root, only="echo edit > tests/code"))
    assert results(root) == [("only", Result.UNFINISHED)]


def test_interrupted_check_is_stopped_and_resumed(root, monkeypatch):
    wait = subprocess.Popen.wait
    started = []

    def interrupted_once(process, timeout=None):
        if "exec sleep 60" in process.args and not started:
            started.append(process.pid)
            raise KeyboardInterrupt
        return wait(process, timeout)

    monkeypatch.setattr(subprocess.Popen, "wait", interrupted_once)
    gate = gate_of(root, first="true", second="exec sleep 60", third="true")
    previous = signal.signal(signal.SIGINT, signal.default_int_handler)
    try:
        with pytest.raises(KeyboardInterrupt):
            resume(gate)
    finally:
        signal.signal(signal.SIGINT, previous)
    assert not psutil.pid_exists(started[0])
    assert results(root) == [("first", Result.PASSED), ("second", Result.UNFINISHED)]
    assert gate.due() == ["third", "second"]


def test_second_run_in_the_same_clone_is_refused(root):
    gate = gate_of(root, only="true")
    with pytest.raises(GateError, match="already running"):
        gate.run(["only"], lambda text: resume(gate))


def test_seed_is_recorded_but_a_setting_that_shortens_tests_is_refused(root, monkeypatch):
    monkeypatch.setenv("KTUI_TEST_SEED", "7")
    resume(gate := gate_of(root, only="true"))
    assert read_attempts(root)[0].settings == {"KTUI_TEST_SEED": "7"}
    monkeypatch.setenv("KTUI_TEST_SESSION_MINUTES", "1")
    with pytest.raises(GateError, match="KTUI_TEST_SESSION_MINUTES"):
        resume(gate)


def test_damaged_record_is_reported_and_left_alone(root):
    (root / RECORD).write_text("\n<<<<<<< HEAD\n")
    with pytest.raises(GateError, match="line 2"):
        gate_of(root, only="true").run(["only"], lambda text: None)
    assert "HEAD" in (root / RECORD).read_text()


@pytest.mark.parametrize(
    ("body", "expected"),
    [
        (f"pytest.skip('{NOT_APPLICABLE}old')", (Result.PASSED, 1, [], {f"{NOT_APPLICABLE}old": 1})),
        ("pytest.skip('needs Go')", (Result.INCOMPLETE, 1, [], {"needs Go": 1})),
        ("assert False", (Result.FAILED, 1, ["test_it::test_b"], {})),
        ("os._exit(0)", (Result.FAILED, None, [], {})),
    ],
)
def test_shard_is_judged_by_its_report(root, monkeypatch, body, expected):
    monkeypatch.setenv("PYTEST_DISABLE_PLUGIN_AUTOLOAD", "1")
    commit(root, {"test_it.py": f"import os, pytest\ndef test_a(): pass\ndef test_b(): {body}"})
    resume(Gate(root, "1.0", {"shard": Check((sys.executable, "-Bm", "pytest", "-p", "no:cacheprovider"))}))
    (attempt,) = read_attempts(root)
    assert (attempt.result, attempt.passed, attempt.failed, attempt.skipped) == expected
