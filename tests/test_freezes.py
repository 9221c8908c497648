"""The random-input test tells a frozen program from a slow one."""

import sys

import pytest

from tests.support.programs.freezes import StepLimits, run_watched

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="only Linux shows which threads are runnable")

LIMITS = StepLimits(cpu_s=0.4, idle_s=0.4)
PRELUDE = """
import os, re, resource, subprocess, sys, threading, time
resource.setrlimit(resource.RLIMIT_CORE, (0, 0))

def compute(seconds):
    end = time.process_time() + seconds
    while time.process_time() < end:
        pass
"""
STARVED = """
os.sched_setaffinity(0, {min(os.sched_getaffinity(0))})
rival = subprocess.Popen([sys.executable, "-c", f"import os\\nwhile os.getppid() == {os.getpid()}: pass"])

def wait_for_a_core():
    end = time.monotonic() + 1
    while time.monotonic() < end and time.thread_time() < 0.3:
        os.sched_yield()

thread = threading.Thread(target=wait_for_a_core)
print()
thread.start()
thread.join()
rival.kill()
"""


def run(program):
    return run_watched(["-c", PRELUDE + program], LIMITS)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("body", "freeze"),
    [
        ("while True: pass", "busy"),
        ("re.match('(a+)+b', 'a' * 99)", "busy"),
        ("lock = threading.Lock(); lock.acquire(); lock.acquire()", "idle"),
        ("while True: print(end='.'); time.sleep(0.1)", "idle"),
    ],
    ids=["loop", "loop-that-holds-the-gil", "deadlock", "endless-polling"],
)
def test_frozen_program_is_ended_and_shows_its_stack(body, freeze):
    outcome = run(f"def planted():\n    {body}\nprint('step')\nplanted()")
    assert outcome.freeze == freeze
    assert outcome.code != 0
    assert outcome.output.startswith("step\n")
    assert "in planted" in outcome.errors


@pytest.mark.slow
def test_limits_apply_to_each_step_and_not_to_the_whole_run():
    outcome = run("for step in range(6):\n    print(step)\n    compute(0.1)\n    time.sleep(0.1)")
    assert outcome == (0, "0\n1\n2\n3\n4\n5\n", "", None)


@pytest.mark.slow
def test_thread_that_waits_for_a_core_is_not_idle():
    assert run(STARVED) == (0, "\n", "", None)
