"""Optional reads for a plan: a failed read returns UNKNOWN, which is neither true nor false."""

import asyncio
from collections.abc import Awaitable
from pathlib import Path

import pytest

from ktui.adapters.changes.executor import ChangeExecutor, ChangePaths
from ktui.adapters.changes.operations.delete_topic import DeleteTopic
from ktui.adapters.changes.optional_reads import UNKNOWN, best_effort, unknown_to_none
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.errors import NoResponseError
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.support.virtual_time import run_virtual


async def returns_none() -> None:
    return None


async def silent() -> None:
    await asyncio.Event().wait()


async def failing() -> None:
    raise NoResponseError("nobody is there")


@pytest.mark.parametrize(
    ("read", "expected"), [(returns_none(), None), (silent(), UNKNOWN), (failing(), UNKNOWN)]
)
async def test_best_effort_read_returns_the_unknown_sentinel_on_timeout_or_failure(
    read: Awaitable[None], expected: object
) -> None:
    assert await best_effort(read, within_s=0.01) is expected


def test_unknown_sentinel_raises_type_error_if_used_as_a_boolean() -> None:
    with pytest.raises(TypeError, match="UNKNOWN has no truth value"):
        bool(UNKNOWN)
    assert unknown_to_none(UNKNOWN) is None
    assert unknown_to_none(0) == 0


@pytest.mark.parametrize(("timeout_s", "size"), [(60, 4096), (10, None)])
def test_deletion_plan_omits_the_topic_size_if_reading_it_takes_longer_than_the_timeout(
    timeout_s: float, size: int | None, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    cluster = SimulatedCluster()
    cluster.put("orders", ((1, 2),))
    cluster.fill()
    monkeypatch.setattr(cluster.admin, "bytes_on_disk", lambda _: asyncio.sleep(30, 4096))
    paths = ChangePaths(tmp_path / "audit.jsonl", tmp_path / "deleted")
    executor = ChangeExecutor(cluster.admin, ConnectionConfig(timeout_s=timeout_s), paths=paths)
    impact = run_virtual(executor.plan(DeleteTopic("orders")), monkeypatch).impact
    assert impact is not None
    assert impact.size_bytes == size
