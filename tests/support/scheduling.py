"""Pytest plugin that chooses the number of xdist workers, and which tests each of them runs.

Tests on real servers mostly wait, and the others mostly compute, so both kinds run side by side. A worker keeps its
shared cluster for as long as there are tests for it, because starting one costs as much as hundreds of tests.
"""

from __future__ import annotations

import os
from collections.abc import Collection, Iterable
from typing import Any, Final, NamedTuple

import pytest
from xdist.scheduler import LoadScopeScheduling

SPARE_WORKERS: Final = 2
"""The workers beyond one per core, which use the time in which others wait."""
MAX_WORKERS: Final = 12
"""Every worker collects all tests, so more would mainly add start-up time and memory."""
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
    if not path.startswith("tests/integration/"):
        return Batch(None, path)
    parameters = name.partition("[")[2].removesuffix("]").split("-")
    return Batch(next((each for each in parameters if each in SHARED_CLUSTERS), OWN_CLUSTER), path)


def next_batch(
    queue: Iterable[Batch], current: str | None, others: Collection[str], max_clusters: int
) -> Batch | None:
    """Choose a batch for a worker that runs the cluster `current`, while other workers run the clusters `others`.

    Return None if every remaining batch would exceed `max_clusters`.
    """

    def rank(batch: Batch) -> int:
        if batch.cluster is None:
            return 2
        if batch.cluster == current:
            return 0
        # A second copy of a cluster pays off only when there is nothing else to do.
        return 3 if batch.cluster in others else 1

    allowed = (batch for batch in queue if batch.cluster is None or len(others) < max_clusters)
    return min(allowed, key=rank, default=None)


class ClusterScheduler(LoadScopeScheduling):
    """Hands out batches as `next_batch` chooses them."""

    def _split_scope(self, nodeid: str) -> Batch:
        return batch_of(nodeid)

    def _assign_work_unit(self, node: Any) -> None:
        clusters = {
            worker: next(reversed(batches)).cluster
            for worker, batches in self.assigned_work.items()
            if batches and not worker.shutting_down
        }
        current = clusters.pop(node, None)
        # With more clusters, brokers miss their heartbeats and tests fail from load.
        max_clusters = max(2, self.numnodes // 3)
        batch = next_batch(self.workqueue, current, list(filter(None, clusters.values())), max_clusters)
        if batch is None:
            node.shutdown()
        else:
            self.workqueue.move_to_end(batch, last=False)
            super()._assign_work_unit(node)


@pytest.hookimpl(optionalhook=True)
def pytest_xdist_auto_num_workers() -> int:
    """Return the number of workers for `-n auto`."""
    cores = len(os.sched_getaffinity(0)) if hasattr(os, "sched_getaffinity") else os.cpu_count() or 1
    return min(cores + SPARE_WORKERS, MAX_WORKERS)


@pytest.hookimpl(optionalhook=True)
def pytest_xdist_make_scheduler(config: pytest.Config, log: Any) -> ClusterScheduler:
    return ClusterScheduler(config, log)
