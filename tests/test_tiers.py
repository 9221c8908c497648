"""Each command runs the tests of its tiers, and a run lists the unmarked tests that are slow."""

import pytest

from tests.support import slow_tests, sweeps

pytestmark = pytest.mark.slow

CASES = """
import pytest

def test_unmarked(): pass

@pytest.mark.slow
def test_slow(): pass

@pytest.mark.integration
def test_on_servers(): pass

@pytest.mark.integration
@pytest.mark.core
def test_core(): pass

@pytest.mark.extended
@pytest.mark.integration
def test_other_version(): pass

@pytest.mark.slow(unless=["1"])
@pytest.mark.extended(only=["3*"])
@pytest.mark.parametrize("size", [1, 2, 30])
def test_size(size): pass
"""
QUICK = {"unmarked", "core", "size[1]"}
SLOW = {"slow", "on_servers", "size[2]"}
EXTENDED = {"other_version", "size[30]"}
PLUGINS = ("-p", "tests.support.tiers", "--disable-plugin-autoload")


@pytest.fixture(autouse=True)
def project(pytester, monkeypatch):
    monkeypatch.setattr(sweeps, "has_every_case", sweeps.has_every_case)  # The inner runs set it.
    pytester.makeini("[pytest]\nmarkers =\n slow\n extended\n integration\n core")
    pytester.makepyfile(test_cases=CASES)


@pytest.mark.parametrize(
    ("arguments", "expected"),
    [
        ("", QUICK),
        ("--tier slow", SLOW),
        ("--tier ci", QUICK | SLOW),
        ("--tier all", QUICK | SLOW | EXTENDED),
        ("test_cases.py", QUICK | SLOW),
        ("test_cases.py --tier quick", QUICK),
        ("-k size", {"size[1]", "size[2]"}),
        ("test_cases.py::test_other_version", {"other_version"}),
    ],
)
def test_command_line_selects_the_tiers(pytester, arguments, expected):
    passed, _, failed = pytester.inline_run(*PLUGINS, *arguments.split()).listoutcomes()
    assert {report.nodeid.partition("::test_")[2] for report in passed} == expected
    assert not failed
    assert sweeps.has_every_case is ("other_version" in expected)


def test_pattern_that_matches_no_case_is_an_error(pytester):
    pytester.makepyfile(test_cases=CASES.replace('"3*"', '"9"'))
    failures = pytester.inline_run(*PLUGINS).getfailedcollections()
    assert [report.nodeid for report in failures] == ["test_cases.py::test_size[9]"]


@pytest.mark.parametrize(("limit_s", "expected"), [(0, {"unmarked", "size"}), (3_600, set())])
def test_only_unmarked_tests_over_the_limit_are_listed_as_slow(pytester, monkeypatch, limit_s, expected):
    monkeypatch.setattr(slow_tests, "SLOW_S", limit_s)
    result = pytester.runpytest_inprocess(*PLUGINS, "--tier", "all", plugins=[slow_tests])
    assert {line.partition("::test_")[2] for line in result.outlines if " s  test_cases" in line} == expected
