"""Pytest plugin that runs the listed tests in their order, and saves the ID of the latest one.

IDs on the command line would be slow to collect, and a mutant that only changes an ID would cause an error.
"""

import resource
import sys
from pathlib import Path
from typing import Final

import pytest

SELECTED: Final = "selected-tests"
LATEST: Final = "latest-test"
MAX_MEMORY_BYTES: Final = 2 << 30


def pytest_configure() -> None:
    if sys.platform == "linux":  # A mutant can turn `32 * n` into `32 ** n`.
        resource.setrlimit(resource.RLIMIT_DATA, (MAX_MEMORY_BYTES, MAX_MEMORY_BYTES))


@pytest.hookimpl(trylast=True)
def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    by_id = {item.nodeid: item for item in items}
    items[:] = [by_id[test] for test in Path(SELECTED).read_text().split("\n") if test in by_id]


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_protocol(item: pytest.Item) -> None:
    (item.config.rootpath / LATEST).write_text(item.nodeid)
