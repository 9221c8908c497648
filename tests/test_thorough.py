"""The markers that leave some cases of a test to `test-all` select the right ones."""

from __future__ import annotations

CASES = """
import pytest

@pytest.mark.thorough_cases("1", "2*")
@pytest.mark.parametrize("size", [1, 20, 3])
def test_listed_cases(size): pass

@pytest.mark.thorough_except("1", "9")
@pytest.mark.parametrize("size", [1, 20, 3])
def test_unlisted_cases(size): pass
"""


def test_individual_test_cases_can_be_marked_as_thorough_by_id(pytester):
    pytester.makeini("[pytest]\nmarkers =\n thorough\n thorough_cases\n thorough_except")
    pytester.makepyfile(test_cases=CASES)
    collected, hooks = pytester.inline_genitems("-p", "tests.support.thorough", "-p", "no:asyncio")
    items = [item for item in collected if item.get_closest_marker("thorough")]
    assert [item.name for item in items] == [
        "test_listed_cases[1]",
        "test_listed_cases[20]",
        "test_unlisted_cases[20]",
        "test_unlisted_cases[3]",
    ]
    assert [report.nodeid for report in hooks.getfailedcollections()] == [
        "test_cases.py::test_unlisted_cases[9]"
    ]
