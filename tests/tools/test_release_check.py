"""The release gate records every attempt, resumes, and is green only on positive evidence."""

from __future__ import annotations

import os
import shutil
import signal
import subprocess
import sys

import psutil
import pytest
import yaml

from tests.support.clients.independent import wait_until
from tests.support.patience import PROCESS_PATIENCE_S
from tests.support.repository import commit
from tests.support.shards import SHARDS
from tests.support.skips import NOT_APPLICABLE
from tests.tools.ktui_at import ROOT
from tests.tools.release_check.checkout import PRODUCT
from tests.tools.release_check.checks import Check, Load, release_checks
from tests.tools.release_check.gate import Gate
from tests.tools.release_check.record import RECORD, Attempt, GateError, Result, read_attempts
from tests.tools.release_check.report import report
from tests.tools.release_check.schedule import longest_first, may_start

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


def resume(gate, jobs=1):
    gate.run(gate.due(), lambda text: None, jobs)


def results(root):
    return [(each.check, each.result) for each in read_attempts(root)]


def test_gate_has_every_shard():
    assert list(release_checks()) == ["ci", "bench", *SHARDS]
    assert release_checks()["compare"].command[-2:] == ("--shard", "compare")


def test_nightly_workflow_runs_every_check_that_a_push_does_not():
    workflow = yaml.safe_load((ROOT / ".github/workflows/nightly.yml").read_text())
    assert sorted(["ci", *workflow["jobs"]["check"]["strategy"]["matrix"]["check"]]) == sorted(
        release_checks()
    )


def test_every_path_of_the_product_exists():
    assert [path for path in PRODUCT if not any(ROOT.glob(path))] == []


def test_gate_resumes_without_a_commit_of_its_record(root):
    gate_of(root, first="true", second="true").run(["first"], lambda text: None)
    gate = gate_of(root, first="true", second="true")
    assert gate.due() == ["second"]
    resume(gate)
    assert gate.is_green()


def test_gate_resumes_in_a_new_clone_from_the_committed_record(root, tmp_path_factory):
    gate_of(root, first="true", second="true").run(["first"], lambda text: None)
    commit(root, {RECORD: (root / RECORD).read_text()})
    subprocess.run(["git", "clone", "-q", root, clone := tmp_path_factory.mktemp("clone")], check=True)
    gate = gate_of(clone, first="true", second="true")
    assert gate.due() == ["second"]
    resume(gate)
    assert gate.is_green()


def test_commit_of_the_record_is_no_fix_for_a_failed_check(root):
    resume(gate := gate_of(root, only="false"))
    commit(root, {RECORD: (root / RECORD).read_text()})
    assert gate.due() == []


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


def test_gate_is_green_only_if_all_checks_have_passed_on_the_same_product(root):
    gate = gate_of(root, first="true", second="test -e tui/fix")
    resume(gate)
    commit(root, {"tui/fix": ""})
    assert gate.due() == ["second", "first"]
    gate.run(["second"], lambda text: None)
    assert (gate.is_green(["second"]), gate.is_green()) == (True, False)
    assert list(report(gate.statuses()))[1].split()[:2] == ["first", "outdated"]
    resume(gate)
    product = gate.checkout.head()
    commit(root, {"docs/page.md": "", "README.md": "", "tests/test_new.py": "", "tools/manual.py": ""})
    assert (gate.due(), gate.is_green(), gate.checkout.product_commit()) == ([], True, product)
    assert "(1 behind, same product)" in list(report(gate.statuses()))[1]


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


def test_checks_run_side_by_side_with_longer_timeouts_and_all_results_are_recorded(root):
    meet = "touch .release-check/{}; until test -e .release-check/{}; do sleep 0.01; done; "
    patient = 'test "$KTUI_TEST_PATIENCE_FACTOR" = 3'
    resume(
        gate_of(root, a=meet.format("a", "b") + patient, b=meet.format("b", "a") + "false", c="true"), jobs=2
    )
    assert results(root) == [("a", "passed"), ("b", "failed"), ("c", "passed")]


def test_check_that_runs_alone_comes_first_and_keeps_the_usual_timeouts(root):
    alone = Check(("sh", "-c", 'test -z "$KTUI_TEST_PATIENCE_FACTOR"'), is_pytest=False, load=Load.ALONE)
    lines = []
    Gate(root, "1.0", {"a": Check(("true",), is_pytest=False), "ci": alone}).run(["a", "ci"], lines.append, 2)
    assert [line.split(",")[0] for line in lines] == ["ci: running", "ci: passed", "a: running", "a: passed"]


def test_longest_check_starts_first_by_its_last_pass_or_else_its_typical_duration():
    checks = {name: Check((), typical_minutes=10) for name in ("short", "new", "failed", "long")}
    attempts = [
        Attempt("0.9", "short", "", "1", Result.PASSED, 9000),
        Attempt("0.9", "long", "", "2", Result.PASSED, 900),
        Attempt("0.9", "failed", "", "3", Result.PASSED, 700),
        Attempt("1.0", "short", "", "4", Result.PASSED, 60),
        Attempt("1.0", "failed", "", "5", Result.FAILED, 1),
    ]
    assert longest_first(checks, checks, attempts) == ["long", "failed", "new", "short"]


@pytest.mark.parametrize(
    ("load", "running", "cores", "expected"),
    [
        (Load.WAITS, [Load.WAITS, Load.COMPUTES], 2, True),
        (Load.WAITS, [Load.WAITS] * 3, 8, False),
        (Load.COMPUTES, [Load.WAITS], 1, True),
        (Load.COMPUTES, [Load.COMPUTES], 2, False),
        (Load.COMPUTES, [Load.COMPUTES], 4, True),
        (Load.ALONE, [Load.WAITS], 8, False),
        (Load.WAITS, [Load.ALONE], 8, False),
    ],
)
def test_check_starts_only_if_the_machine_has_capacity_for_it(load, running, cores, expected):
    assert may_start(load, running, jobs=3, cores=cores) is expected


SIGNALLED_GATE = """
import signal, sys
from pathlib import Path
from tests.tools.release_check.__main__ import interrupt_on_signals
from tests.tools.release_check.checks import Check
from tests.tools.release_check.gate import Gate

checks = {name: Check((sys.executable, "check.py", name), is_pytest=False) for name in ("a", "b", "queued")}
gate = Gate(Path(sys.argv[1]), "1.0", checks)
signal.signal(signal.SIGHUP, signal.SIG_DFL)  # The tests may run under nohup.
interrupt_on_signals(gate)
gate.run(gate.due(), print, jobs=2)
"""
CHECK_WITH_A_SERVER = """
import subprocess, sys
from pathlib import Path

server = subprocess.Popen(["sleep", "600"], start_new_session=True)
try:
    Path(f".release-check/{sys.argv[1]}.pid").write_text(str(server.pid))
    server.wait()
finally:
    Path(f".release-check/{sys.argv[1]}.cleaned").touch()
"""


def has_ended(pid):
    try:
        return psutil.Process(pid).status() == psutil.STATUS_ZOMBIE
    except psutil.NoSuchProcess:
        return True


@pytest.mark.extended(unless=["SIGTERM"])
@pytest.mark.parametrize("name", ["SIGTERM", "SIGINT", "SIGHUP"])
def test_signal_ends_every_check_and_its_servers_and_the_gate_resumes(root, name):
    commit(root, {"check.py": CHECK_WITH_A_SERVER})
    files = [root / f".release-check/{check}.pid" for check in "ab"]
    with subprocess.Popen([sys.executable, "-c", SIGNALLED_GATE, root], cwd=ROOT) as process:
        try:
            wait_until(
                lambda: all(each.exists() and each.read_text() for each in files),
                PROCESS_PATIENCE_S,
                "both run",
            )
            process.send_signal(signal.Signals[name])
            assert process.wait(PROCESS_PATIENCE_S) != 0
        finally:
            process.terminate()
    wait_until(
        lambda: all(has_ended(int(each.read_text())) for each in files), PROCESS_PATIENCE_S, "both end"
    )
    assert all(each.with_suffix(".cleaned").exists() for each in files)
    assert results(root) == [("a", Result.UNFINISHED), ("b", Result.UNFINISHED)]
    resume(gate := gate_of(root, a="true", b="true", queued="true"), jobs=2)
    assert gate.is_green()


def test_second_ctrl_c_kills_a_check_that_ignores_the_first(root):
    gate = gate_of(root, only="trap '' INT; echo $$ > .release-check/pid; exec sleep 600")
    pid = root / ".release-check/pid"

    def press_twice(text):
        wait_until(lambda: pid.exists() and pid.read_text(), PROCESS_PATIENCE_S, "the check runs")
        gate.interrupt(may_skip_cleanup=True)
        gate.interrupt(may_skip_cleanup=True)

    with pytest.raises(KeyboardInterrupt):
        gate.run(["only"], press_twice)
    assert has_ended(int(pid.read_text()))
    assert gate.due() == ["only"]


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
