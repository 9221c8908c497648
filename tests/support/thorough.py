"""Pytest plugin that marks some cases of a parametrized test as `thorough`, which leaves them to `test-all`.

`@pytest.mark.thorough_cases("big-*")` selects the cases whose ids match a shell pattern, and
`@pytest.mark.thorough_except("0")` all the others. Ids are used because `pytest.param(marks=...)` cannot name
one combination of stacked parameters, or a case that a fixture generates.
"""

from __future__ import annotations

from collections import defaultdict
from fnmatch import fnmatchcase

import pytest

MARKERS = {"thorough_cases": True, "thorough_except": False}
"""For each marker, whether it selects the cases that match."""


def case_id(item):
    return item.name.partition("[")[2].removesuffix("]")


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(config, items):
    """Add the marker before `-m` selects by it. A pattern that matches no case is a collection error."""
    is_matched = defaultdict(bool)
    for item in items:
        for mark in item.iter_markers():
            if mark.name not in MARKERS:
                continue
            matching = {pattern for pattern in mark.args if fnmatchcase(case_id(item), pattern)}
            for pattern in mark.args:
                is_matched[f"{item.nodeid.partition('[')[0]}[{pattern}]"] |= pattern in matching
            if bool(matching) is MARKERS[mark.name]:
                item.add_marker(pytest.mark.thorough)
    if config.getoption("lf", False) or any("::" in argument for argument in config.args):
        return  # Only some cases were collected.
    for pattern, matched in is_matched.items():
        if not matched:
            reason = f"the thorough marker's pattern matches no case: {pattern}"
            config.hook.pytest_collectreport(report=pytest.CollectReport(pattern, "failed", reason, []))
