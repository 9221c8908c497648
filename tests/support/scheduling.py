"""Pytest plugin that chooses the number of xdist workers, and which tests each of them runs.

Tests on real servers mostly wait, and the others mostly compute, so both kinds run side by side. A worker keeps its
shared cluster for as long as there are tests for it, because starting one costs as much as hundreds of tests.

Collecting all tests is expensive too. The first workers collect only `tests/integration`, and most other files
are collected by just one of the remaining workers.
"""

from __future__ import annotations

import os
import zlib
from collections.abc import Collection, Sequence
from itertools import takewhile
from operator import countOf
from pathlib import Path
from typing import Any, Final, NamedTuple

import pytest
from xdist.scheduler import LoadScopeScheduling

INTEGRATION: Final = "tests/integration"
SPARE_WORKERS: Final = 3
"""The workers beyond one per core, which use the time in which others wait."""
MAX_WORKERS: Final = 12
"""More would mainly add start-up time and memory."""
COMMON_SHARE: Final = 8
"""One file in this many is collected by all workers without clusters, and runs last, so that they finish together."""
SHARED_CLUSTERS: Final = ("kraft", "combined", "zookeeper")
"""The shared clusters, as they appear in test IDs."""
OWN_CLUSTER: Final = "own"


class Batch(NamedTuple):
    """The tests of one file that use the same cluster. `cluster` is None if they need no servers."""

    cluster: str | None
    path: str


def batch_of(nodeid: str) -> Batch:
    """Return a test's batch. The scheduler knows tests only by their IDs."""
    path, _, name = nodeid.partition("::")
    if not path.startswith(INTEGRATION):
        return Batch(None, path)
    parameters = name.partition("[")[2].removesuffix("]").split("-")
    return Batch(next((each for each in parameters if each in SHARED_CLUSTERS), OWN_CLUSTER), path)


def next_batch(queue: Sequence[Batch], current: str | None, others: Collection[str | None]) -> Batch:
    """Choose a batch for a worker that runs the cluster `current`, while other workers run the clusters `others`."""
    unclaimed = [batch for batch in queue if batch.cluster is None or batch.cluster not in others]
    if unclaimed:
        return next((batch for batch in unclaimed if current and batch.cluster == current), unclaimed[0])
    # The files that start clusters of their own come last, so helping with those duplicates no shared cluster.
    return [batch for batch in queue if batch.cluster == queue[0].cluster][-1]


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


def _cluster_workers(config: pytest.Config, workers: int) -> int:
    """Return how many workers run clusters. With more, brokers would miss their heartbeats."""
    if not may_start_servers(config):
        return 0
    return min(max(2, workers // 3), workers - 1)


def pytest_configure(config: pytest.Config) -> None:
    """End the run if a worker crashes, because its replacement would not collect the same files."""
    config.option.maxworkerrestart = "0"


def pytest_ignore_collect(collection_path: Path, config: pytest.Config) -> bool | None:
    """Skip the files of other workers. Every worker collects the files that the command line names."""
    if not hasattr(config, "workerinput") or not collection_path.match("test_*.py"):
        return None
    if config.getoption("lf", False):
        return None  # A worker that collects no failed test would run all of its tests.
    number = _number(config.workerinput["workerid"])
    workers = config.workerinput["workercount"]
    with_clusters = _cluster_workers(config, workers)
    path = os.path.relpath(collection_path, config.rootpath)
    if with_clusters and path.startswith(INTEGRATION):
        return number >= with_clusters or None
    lot, owner = divmod(zlib.crc32(path.encode()), workers - with_clusters)
    if lot % COMMON_SHARE == 0:
        return number < with_clusters or None
    return number != with_clusters + owner or None


def _number(worker_id: str) -> int:
    return int(worker_id.removeprefix("gw"))


class ClusterScheduler(LoadScopeScheduling):
    """Hands out batches as `next_batch` chooses them, to workers that have collected different tests."""

    def schedule(self) -> None:
        with_clusters = _cluster_workers(self.config, self.numnodes) or self.numnodes
        self._allowed: dict[Any, set[Batch]] = {}
        self._owners: dict[str | None, Any] = {}
        for node, nodeids in self.registered_collections.items():
            for nodeid in nodeids:
                self.workqueue.setdefault(batch_of(nodeid), {})[nodeid] = False
            runs_clusters = _number(node.gateway.id) < with_clusters
            self._allowed[node] = {
                each for each in map(batch_of, nodeids) if runs_clusters or not each.cluster
            }
        for batch in sorted(
            self.workqueue, key=lambda batch: sum(batch in each for each in self._allowed.values())
        ):
            self.workqueue.move_to_end(batch)
        self.collection = [nodeid for tests in self.workqueue.values() for nodeid in tests]
        # xdist takes one worker's count for the total.
        self.config.pluginmanager.get_plugin("session").testscollected = len(self.collection)
        self.config.get_terminal_writer().line(f"{len(self.collection)} tests on all workers together")
        for node in 2 * self.nodes:  # A worker starts a test only when it knows the next one.
            self._reschedule(node)

    def _split_scope(self, nodeid: str) -> Batch:
        return batch_of(nodeid)

    def _pending_of(self, workload: dict[Batch, dict[str, bool]]) -> int:
        """Count only in the latest batches. After each test, xdist would go through all finished ones."""
        return sum(takewhile(bool, (countOf(tests.values(), False) for tests in reversed(workload.values()))))

    def _assign_work_unit(self, node: Any) -> None:
        queue = [batch for batch in self.workqueue if batch in self._allowed[node]]
        if not queue:
            node.shutdown()
            return
        current = next((batch.cluster for batch in reversed(self.assigned_work[node])), None)
        batch = next_batch(
            queue, current, [name for name, owner in self._owners.items() if owner is not node]
        )
        self._owners.setdefault(batch.cluster, node)
        self.workqueue.move_to_end(batch, last=False)
        super()._assign_work_unit(node)


@pytest.hookimpl(optionalhook=True)
def pytest_xdist_auto_num_workers(config: pytest.Config) -> int:
    """Return the number of workers for `-n auto`. A single file runs in pytest's own process."""
    if [path.is_file() for path in _paths(config)] == [True]:
        return 0
    return min(usable_cores() + SPARE_WORKERS, MAX_WORKERS)


def usable_cores() -> int:
    return len(os.sched_getaffinity(0)) if hasattr(os, "sched_getaffinity") else os.cpu_count() or 1


@pytest.hookimpl(optionalhook=True)
def pytest_xdist_make_scheduler(config: pytest.Config, log: Any) -> ClusterScheduler:
    return ClusterScheduler(config, log)
