"""Pytest plugin that runs one xdist worker per core, and gives all tests on real servers to one of them.

That worker runs one cluster at a time. With more workers or clusters, the tests' timeouts would measure the wait for a
core, and brokers would miss their heartbeats.
"""

from __future__ import annotations

import os
from itertools import takewhile
from operator import countOf
from pathlib import Path
from typing import Any, Final

import pytest
from xdist.scheduler import LoadScopeScheduling

INTEGRATION: Final = "tests/integration"
MAX_WORKERS: Final = 12
"""More would mainly add start-up time and memory."""


class FileScheduler(LoadScopeScheduling):
    """Hands out whole files, and `INTEGRATION` as if it were one."""

    def _split_scope(self, nodeid: str) -> str:
        return INTEGRATION if nodeid.startswith(INTEGRATION) else nodeid.partition("::")[0]

    def _pending_of(self, workload: dict[str, dict[str, bool]]) -> int:
        """Count only in the latest files. After each test, xdist would go through all finished ones."""
        return sum(takewhile(bool, (countOf(tests.values(), False) for tests in reversed(workload.values()))))


def may_start_servers(config: pytest.Config) -> bool:
    """Return whether the command line can select tests on real servers."""
    if "not integration" in config.option.markexpr or config.getoption("shard", None) == ["unit"]:
        return False
    integration = config.rootpath / INTEGRATION
    return any(
        path.is_relative_to(integration) or integration.is_relative_to(path) for path in _paths(config)
    )


def _paths(config: pytest.Config) -> set[Path]:
    return {(config.invocation_params.dir / each.partition("::")[0]).resolve() for each in config.args}


@pytest.hookimpl(optionalhook=True)
def pytest_xdist_auto_num_workers(config: pytest.Config) -> int:
    """Return the number of workers for `-n auto`. Work that cannot be split runs in pytest's own process."""
    paths = _paths(config)
    shards = config.getoption("shard", None)
    is_one_file = [path.is_file() for path in paths] == [True]
    is_only_integration = (shards and "unit" not in shards) or all(
        path.is_relative_to(config.rootpath / INTEGRATION) for path in paths
    )
    return 0 if is_one_file or is_only_integration else min(os.process_cpu_count() or 1, MAX_WORKERS)


@pytest.hookimpl(optionalhook=True)
def pytest_xdist_make_scheduler(config: pytest.Config, log: Any) -> FileScheduler:
    return FileScheduler(config, log)
