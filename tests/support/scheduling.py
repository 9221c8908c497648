"""Pytest plugin that divides the test files among the xdist workers, for `--dist each`.

The first worker runs the tests on real servers, with one cluster at a time, and mostly waits. The other files go to one
worker per core. With more workers or clusters, the tests' timeouts would measure the wait for a core, and brokers would
miss their heartbeats. Each worker collects only its own files, because collecting them all takes up to a minute.
"""

import os
import zlib
from pathlib import Path
from typing import Final

import pytest

INTEGRATION: Final = "tests/integration"
MAX_WORKERS: Final = 12
"""More would mainly add start-up time and memory."""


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
    """Return the number of workers for `-n auto`. Work that cannot be divided runs in pytest's own process."""
    paths = _paths(config)
    shards = config.getoption("shard", None)
    if (
        [path.is_file() for path in paths] == [True]
        or all(path.is_relative_to(config.rootpath / INTEGRATION) for path in paths)
        or (shards and "unit" not in shards)
        or config.getoption("lf", False)  # A worker without a failed test would run all of its tests.
        or config.getoption("maxfail", 0)  # A failure would not stop the other workers.
        or config.getoption("stepwise", False)
    ):
        return 0
    return min((os.process_cpu_count() or 1) + may_start_servers(config), MAX_WORKERS)


class Share:
    """The plugin of a worker, which drops the files of the other workers."""

    def __init__(self, config: pytest.Config) -> None:
        self._root = config.rootpath
        self._number = int(config.workerinput["workerid"].removeprefix("gw"))
        self._workers = config.workerinput["workercount"]
        self._server_workers = int(may_start_servers(config) and self._workers > 1)

    def _is_own(self, file: Path) -> bool:
        path = os.path.relpath(file, self._root)
        if path.startswith(INTEGRATION):
            return self._number == 0
        owner = zlib.crc32(path.encode()) % (self._workers - self._server_workers)
        return self._number == self._server_workers + owner

    def pytest_ignore_collect(self, collection_path: Path) -> bool | None:
        return (collection_path.match("test_*.py") and not self._is_own(collection_path)) or None

    def pytest_collection_modifyitems(self, items: list[pytest.Item]) -> None:
        """Drop the other workers' files that the command line names, which pytest always collects."""
        own = set(filter(self._is_own, {item.path for item in items}))
        items[:] = [item for item in items if item.path in own]


class Total:
    """The plugin of the controller. For the progress and the exit code, xdist would count only one worker's tests."""

    def __init__(self, session: pytest.Session) -> None:
        self._session = session
        self._count = 0

    def pytest_xdist_node_collection_finished(self, ids: list[str]) -> None:
        self._count += len(ids)

    def pytest_runtest_logstart(self) -> None:
        self._session.testscollected = self._count

    def pytest_testnodedown(self, error: object) -> None:
        """Fail the run if a worker crashed. During collection, no test would report that."""
        if error:
            self._session.testsfailed += 1


def pytest_configure(config: pytest.Config) -> None:
    if hasattr(config, "workerinput") and config.workerinput.get("has_share"):
        config.pluginmanager.register(Share(config))
    config.option.maxworkerrestart = "0"  # A crashed worker's replacement would have another share.


@pytest.hookimpl(optionalhook=True)
def pytest_configure_node(node) -> None:
    node.workerinput["has_share"] = node.config.option.dist == "each"


def pytest_sessionstart(session: pytest.Session) -> None:
    if session.config.getoption("dist", None) == "each":
        session.config.pluginmanager.register(Total(session))
