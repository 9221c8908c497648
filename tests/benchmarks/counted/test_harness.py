import subprocess
import sys
from pathlib import Path
from types import SimpleNamespace

import pytest

from tests.benchmarks.counted import __main__ as bench
from tests.benchmarks.counted.commands import command
from tests.benchmarks.counted.process import ScenarioError
from tests.benchmarks.counted.scenarios import SESSIONS, SMALL, Session
from tests.support.patience import PROCESS_PATIENCE_S
from tests.tools.ktui_at import ROOT
from tests.tools.release_check.checks import CHECKS

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="the benchmarks need Linux")

THREADS = """
import queue, threading, time
from tests.benchmarks.counted.inside.lockstep import START, Lockstep

def work(hours, steps):
    time.sleep(3_600 * hours)
    for _ in range(steps):
        pass
    results.put(steps)

Lockstep(lambda now, deadline: deadline).install()
results = queue.SimpleQueue()
for each in (2, 0), (1, 500_000), (1, 1):
    threading.Thread(target=work, args=each).start()
print(results.get(), results.get(), results.get(), round(time.monotonic() - START))
"""

NESTED_POOLS = """
from concurrent.futures import ThreadPoolExecutor
from tests.benchmarks.counted.inside.lockstep import Lockstep

Lockstep(lambda now, deadline: deadline).install()
with ThreadPoolExecutor() as inner, ThreadPoolExecutor() as outer:
    print(*outer.map(lambda number: inner.submit(abs, number).result(), (-1, -2)))
"""


def count(scenario):
    return bench.count(Session({"one": scenario}, SMALL), {"one"}, Path(sys.executable), ["calls"])["one"]


@pytest.mark.slow
def test_threads_take_turns_by_virtual_time_however_long_they_compute():
    output = subprocess.check_output([sys.executable, "-c", THREADS], cwd=ROOT, text=True)
    assert output.split() == ["500000", "1", "0", "7200"]


@pytest.mark.slow
def test_thread_of_a_pool_can_use_another_pool():
    command = [sys.executable, "-c", NESTED_POOLS]
    assert subprocess.check_output(command, cwd=ROOT, timeout=PROCESS_PATIENCE_S).split() == [b"1", b"2"]


@pytest.mark.slow
def test_counts_of_a_command_repeat():
    first, second = (count(command("topic list", "events", 20)) for _ in range(2))
    assert first == pytest.approx(second, rel=0.001)
    assert first["calls"] > first["longest callback"] > 0
    assert first["bytes"] > first["requests"] > first["round trips"] > 0


@pytest.mark.slow
def test_scenario_fails_if_its_work_was_not_done():
    with pytest.raises(ScenarioError, match="events"):
        count(command("--version", "events"))


@pytest.mark.slow
def test_scenario_fails_if_nothing_was_counted():
    def idle(ktui):
        with ktui.measure() as counts:
            return counts

    with pytest.raises(ScenarioError, match="none were counted"):
        count(idle)


def test_release_gate_cannot_pass_without_counting_instructions(monkeypatch, capsys):
    monkeypatch.setenv("PATH", "")
    _python, _dev, _bench, *arguments = CHECKS["bench"].command
    with pytest.raises(SystemExit, match="2"):
        bench.parse(arguments)
    assert "needs valgrind" in capsys.readouterr().err


def test_instructions_are_counted_in_each_kind_of_long_running_work():
    counted = {name for each in SESSIONS for name in list(each.scenarios)[: each.with_instructions]}
    assert counted >= {"idle-topics", "metrics-response", "backup", "restore"}


@pytest.mark.parametrize(("calls", "code"), [(100, 0), (110, 1), (None, 1)])
def test_run_fails_for_a_regression_or_a_broken_scenario(monkeypatch, capsys, calls, code):
    def scripted(session, wanted, python, modes):
        if calls is None:
            raise ScenarioError
        return {"one": {"calls": 100 if python == "release" else calls}}

    monkeypatch.setattr(bench, "SESSIONS", [Session({"one": None})])
    monkeypatch.setattr(bench, "Commit", lambda _: SimpleNamespace(python=lambda: "release"))
    monkeypatch.setattr(bench, "count", scripted)
    monkeypatch.setenv("PATH", "")
    assert bench.main([]) == code
    assert "install valgrind" in capsys.readouterr().out


def test_unknown_scenario_is_a_usage_error():
    with pytest.raises(SystemExit, match="2"):
        bench.main(["start-*", "nothing"])
