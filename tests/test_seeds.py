"""Only `test-all` takes a new seed each day, and every run says which seed it used."""

import os
from datetime import UTC, datetime

import pytest

from tests.support import seeds, sweeps

FAILING_TEST = """
from tests.support.seeds import chosen_seed

SEED = chosen_seed()

def test_it():
    raise AssertionError(f"used {SEED}.")
"""


class LongAgo(datetime):
    @classmethod
    def now(cls, tz=None):
        return datetime(2001, 2, 3, 23, 59, 59, tzinfo=UTC)


@pytest.fixture
def run(pytester, pytestconfig, monkeypatch):
    """Run a failing test, on a day that only this process knows."""
    monkeypatch.setattr(seeds, "datetime", LongAgo)
    monkeypatch.delenv(seeds.SEED_VARIABLE, raising=False)
    monkeypatch.setenv("PYTEST_DISABLE_PLUGIN_AUTOLOAD", "1")
    monkeypatch.setenv("PYTHONPATH", str(pytestconfig.rootpath))
    pytester.makepyfile(test_it=FAILING_TEST)
    plugins = "-p", "tests.support.tiers", "-p", "tests.support.seeds"
    monkeypatch.setattr(sweeps, "has_every_case", sweeps.has_every_case)  # The inner run sets it.
    return lambda *options: pytester.runpytest_inprocess("--assert=plain", *plugins, *options)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("argument", "given", "expected"),
    [
        ("--tier=quick", "", 1),
        ("--tier=ci", "", 1),
        ("test_it.py::test_it", "", 1),
        ("--tier=all", "", 20010203),
        ("--tier=all", "0", 0),
        ("--tier=quick", "7", 7),
    ],
)
def test_seed_depends_on_the_tier_unless_it_is_given(run, monkeypatch, argument, given, expected):
    monkeypatch.setenv(seeds.SEED_VARIABLE, given)
    run(argument).stdout.fnmatch_lines([f"seed: KTUI_TEST_SEED={expected}", f"E*used {expected}."])
    assert os.environ[seeds.SEED_VARIABLE] == given


@pytest.mark.slow
def test_worker_that_starts_on_a_later_day_uses_the_same_seed_and_prints_it_with_a_failure(run):
    output = run("--tier=all", "-p", "xdist.plugin", "-n1").stdout
    output.fnmatch_lines(["[[]gw0[]]*", "E*used 20010203.", "To replay *KTUI_TEST_SEED=20010203"])


@pytest.mark.slow
def test_seed_that_is_not_a_number_is_a_usage_error(run, monkeypatch):
    monkeypatch.setenv(seeds.SEED_VARIABLE, "today")
    result = run("--tier=all")
    assert result.ret == pytest.ExitCode.USAGE_ERROR
    result.stderr.fnmatch_lines(["*KTUI_TEST_SEED must be a whole number, not 'today'"])
