"""The release gate passes only on positive evidence, and only if every failure has a cause."""

import os
import shutil
import signal
import subprocess
import sys

import psutil
import pytest

from tests.support.clients.independent import wait_until
from tests.support.patience import PROCESS_PATIENCE_S
from tests.support.repository import commit
from tests.support.shards import SHARDS
from tests.support.skips import NOT_APPLICABLE
from tests.tools.ktui_at import ROOT
from tests.tools.release_check import __main__ as release_check
from tests.tools.release_check.__main__ import Gate, GateError
from tests.tools.release_check.checks import CHECKS, GATE, Check, Result, judge

pytestmark = pytest.mark.skipif(shutil.which("git") is None, reason="git is not on PATH")


def shell(script, **options):
    return Check(("sh", "-c", script), runs_tests=False, **options)


@pytest.fixture
def root(tmp_path, monkeypatch):
    for name in [each for each in os.environ if each.startswith(("KTUI_TEST_", "PYTEST_ADDOPTS"))]:
        monkeypatch.delenv(name)
    commit(tmp_path, {".gitignore": (ROOT / ".gitignore").read_text(), "tests/code": ""})
    return tmp_path


@pytest.fixture
def run(root, monkeypatch, capsys):
    """Run the command with stand-in checks, and return its exit code and its lines."""

    def run(*arguments, **checks):
        monkeypatch.setattr(release_check, "CHECKS", checks)
        monkeypatch.setattr(release_check, "GATE", tuple(checks))
        return release_check.main(arguments, root), capsys.readouterr().out.splitlines()

    return run


def causes(root):
    return sorted(root.glob(".release-check/*/*.cause"))


def test_gate_starts_with_ci_alone_and_every_shard_can_be_named(capsys):
    assert release_check.main(["--list"]) == 0
    assert capsys.readouterr().out.split() == ["ci", "bench", *SHARDS]
    assert set(GATE) < set(CHECKS)
    assert [name for name, check in CHECKS.items() if check.runs_alone] == [GATE[0]] == ["ci"]
    assert "test-all --shard compare" in " ".join(CHECKS["compare"].command)


@pytest.mark.slow
def test_gate_lists_its_checks_and_reports_each_with_the_commit(run, root):
    head = subprocess.check_output(["git", "rev-parse", "--short=12", "HEAD"], cwd=root, text=True).strip()
    code, lines = run(first=shell("echo one"), second=shell("echo two >&2"))
    assert code == 0
    assert lines[0].endswith(f" at {head}: first, second")
    rows = [line.split() for line in lines[-3:-1]]
    assert [(row[0], row[1], (root / row[-1]).read_text()) for row in rows] == [
        ("first", "passed", "one\n"),
        ("second", "passed", "two\n"),
    ]
    assert lines[-1].endswith(f" at {head} has passed the release gate.")


@pytest.mark.slow
def test_named_checks_run_without_the_others_and_are_not_called_the_gate(run):
    code, lines = run("good", good=shell("true"), bad=shell("false"))
    assert code == 0
    assert lines[-1].endswith("has passed the named checks.")


def test_unknown_check_is_a_usage_error(run):
    with pytest.raises(SystemExit, match="2"):
        run("other", only=shell("true"))


@pytest.mark.slow
def test_ci_runs_alone_and_the_others_two_at_a_time_with_the_usual_timeouts(run):
    usual = 'test -z "$KTUI_TEST_PATIENCE_FACTOR"'
    code, lines = run(
        ci=shell(usual, runs_alone=True),
        long=shell("until grep -qs passed .release-check/*/last.log; do sleep 0.01; done"),
        short=shell(usual),
        last=shell("echo passed"),
    )
    assert code == 0
    assert [" ".join(line.split()[:2]) for line in lines[1:7]] == [
        "ci: started,",
        "ci: passed",
        "long: started,",
        "short: started,",
        "short: passed",
        "last: started,",
    ]


@pytest.mark.slow
def test_failure_does_not_stop_the_other_checks_and_its_tests_are_listed(run):
    failing = shell("echo 'FAILED tests/test_it.py::test_b[x y] - assert 0'; false", runs_alone=True)
    code, lines = run(bad=failing, good=shell("true"))
    assert code == 1
    assert [line.split()[:2] for line in lines[-5:-3]] == [["bad", "failed"], ["good", "passed"]]
    assert lines[-3] == "bad: failed: tests/test_it.py::test_b[x y] - assert 0"
    assert lines[-1].endswith("has not passed the release gate.")


@pytest.mark.slow
def test_nothing_passes_until_a_failure_has_a_written_cause(run, root):
    run(only=shell("echo broken; false"))
    (cause,) = causes(root)
    cause.write_text(" \n")
    commit(root, {"fix": ""})

    with pytest.raises(GateError, match=str(cause.relative_to(root))):
        run(only=shell("true"))
    code, lines = run("only", only=shell("true"))
    assert code == 1
    assert lines[-2].endswith(str(cause.relative_to(root)))

    cause.write_text("The consumer was closed twice.")
    assert run(only=shell("true"))[0] == 0
    assert cause.with_suffix(".log").read_text() == "broken\n"


@pytest.mark.slow
def test_skip_for_a_missing_program_is_no_pass_but_needs_no_cause(run, root):
    summary = "echo 'SKIPPED [1] test_it.py:3: needs Go'; echo '== 1 passed, 1 skipped in 0.1s =='"
    code, lines = run(only=Check(("sh", "-c", summary)))
    assert (code, lines[-2], causes(root)) == (1, "only: skipped: needs Go", [])


@pytest.mark.slow
def test_uncommitted_change_is_refused_before_any_check_runs(run, root):
    (root / "new").touch()
    with pytest.raises(GateError, match="Commit your changes"):
        run(only=shell("true"))
    assert not any(root.glob(".release-check/*/*.log"))


@pytest.mark.slow
@pytest.mark.parametrize(
    "change",
    [
        "echo edit > tests/code",
        "git -c user.name=a -c user.email=a@example.com commit --no-gpg-sign --allow-empty -m Change",
    ],
    ids=["edit", "commit"],
)
def test_change_during_a_check_discards_its_result(run, change):
    with pytest.raises(GateError, match="the files differ from commit"):
        run(only=shell(change))


@pytest.mark.parametrize("name", ["KTUI_TEST_SESSION_MINUTES", "KTUI_TEST_PATIENCE_FACTOR", "PYTEST_ADDOPTS"])
def test_setting_that_changes_the_tests_is_refused(run, monkeypatch, name):
    monkeypatch.setenv(name, "3")
    with pytest.raises(GateError, match=name):
        run(only=shell("true"))


@pytest.mark.slow
def test_seed_is_passed_to_the_checks(run, monkeypatch):
    monkeypatch.setenv("KTUI_TEST_SEED", "7")
    assert run(only=shell('test "$KTUI_TEST_SEED" = 7'))[0] == 0


@pytest.mark.slow
def test_second_run_in_the_same_clone_is_refused(run, root):
    with release_check._lock(root), pytest.raises(GateError, match="already running"):
        run(only=shell("true"))


SIGNALLED_GATE = """
import signal, sys
from pathlib import Path
from tests.tools.release_check import __main__ as gate

gate.CHECKS = {name: gate.Check((sys.executable, "check.py", name)) for name in ("a", "b", "queued")}
signal.signal(signal.SIGHUP, signal.SIG_DFL)  # The tests may run under nohup.
gate.main(list(gate.CHECKS), Path(sys.argv[1]))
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
    if sys.argv[1] == "b":
        print("FAILED test_it.py::test_before_the_interruption")
"""


def has_ended(pid):
    try:
        return psutil.Process(pid).status() == psutil.STATUS_ZOMBIE
    except psutil.NoSuchProcess:
        return True


@pytest.mark.slow
@pytest.mark.extended(unless=["SIGTERM"])
@pytest.mark.parametrize("name", ["SIGTERM", "SIGINT", "SIGHUP"])
def test_signal_ends_every_check_and_its_servers_and_keeps_the_failures_so_far(root, name):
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
    assert not (root / ".release-check/queued.pid").exists()
    assert [each.name for each in causes(root)] == ["b.cause"]


@pytest.mark.slow
def test_second_ctrl_c_kills_a_check_that_ignores_the_first(root, monkeypatch):
    gate = Gate(root, {"only": shell("trap '' INT; echo $$ > .release-check/pid; exec sleep 600")})
    pid = root / ".release-check/pid"

    def press_twice():
        wait_until(lambda: pid.exists() and pid.read_text(), PROCESS_PATIENCE_S, "the check runs")
        gate.interrupt(may_skip_cleanup=True)
        gate.interrupt(may_skip_cleanup=True)

    monkeypatch.setattr(gate, "_judge_ended", press_twice)
    monkeypatch.setattr(release_check, "_STOP_TIMEOUT_S", float("inf"))
    with pytest.raises(KeyboardInterrupt):
        gate.run()
    assert has_ended(int(pid.read_text()))


@pytest.mark.slow
@pytest.mark.parametrize(
    ("body", "expected"),
    [
        (f"pytest.skip('{NOT_APPLICABLE}old')", (Result.PASSED, 1, 1, [])),
        ("pytest.skip('needs: Go')", (Result.INCOMPLETE, 1, 1, ["skipped: needs: Go"])),
        ("assert False", (Result.FAILED, 1, 0, ["failed: test_it.py::test_b - assert False"])),
        ("os._exit(0)", (Result.FAILED, 0, 0, [])),
    ],
    ids=["inapplicable", "skipped", "failed", "exited"],
)
def test_check_is_judged_by_the_summary_of_pytest(root, monkeypatch, body, expected):
    monkeypatch.setenv("PYTEST_DISABLE_PLUGIN_AUTOLOAD", "1")
    monkeypatch.setenv("FORCE_COLOR", "1")
    commit(root, {"test_it.py": f"import os, pytest\ndef test_a(): pass\ndef test_b(): {body}"})
    outcomes = Gate(root, {"shard": Check((sys.executable, "-m", "pytest", "-v", "-raR"))}).run()
    assert outcomes["shard"].verdict == expected


@pytest.mark.parametrize(
    ("output", "expected"),
    [
        ("=== 2 passed, 9 deselected in 1.00s ===\n3 passed in 61.00s (0:01:01)", (Result.PASSED, 5, 0)),
        ("=== 2 passed, 1 skipped in 1.00s ===\n=== 3 passed in 2.00s ===", (Result.INCOMPLETE, 5, 1)),
        (f"SKIPPED [2] a.py:1: {NOT_APPLICABLE}old\n=== 2 skipped in 1.00s ===", (Result.INCOMPLETE, 0, 2)),
        ("=== 2 passed, 1 rerun in 1.00s ===", (Result.FAILED, 2, 0)),
    ],
    ids=["two-runs", "skip-without-a-reason", "nothing-passed", "rerun"],
)
def test_every_run_of_pytest_in_a_check_counts(output, expected):
    assert judge(CHECKS["ci"], 0, output)[:3] == expected
