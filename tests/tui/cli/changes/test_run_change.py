"""A CLI change waits for the full snapshot only if its plan reads the snapshot."""

import asyncio
import inspect
from dataclasses import replace
from typing import Any

import pytest

from ktui.adapters.changes.operation import Operation
from ktui.adapters.changes.registry import OPERATIONS_BY_NAME
from ktui.adapters.common.errors import WrongClusterError
from ktui.adapters.live.oneshot import open_cluster
from ktui.adapters.polling.topics import TopicsPoller
from tests.support.clusters.foreign import Foreign
from tests.support.live import target
from tests.support.patience import PATIENCE_S


@pytest.mark.parametrize("operation", OPERATIONS_BY_NAME.values(), ids=lambda each: each.name)
def test_operation_sets_reads_snapshot_exactly_when_its_code_uses_the_cluster_snapshot(
    operation: Operation[Any],
) -> None:
    modules = {inspect.getmodule(base) for base in type(operation).__mro__ if issubclass(base, Operation)}
    sources = (inspect.getsource(module) for module in modules if module is not None)
    assert operation.reads_snapshot == any("context.snapshot" in source for source in sources)


async def test_change_command_connects_to_brokers_while_topic_metadata_is_still_loading(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(TopicsPoller, "poll", lambda self: asyncio.Event().wait())
    with Foreign() as brokers:
        async with open_cluster(replace(target(str(brokers.address)), timeout_s=2 * PATIENCE_S)) as cluster:
            await asyncio.wait_for(cluster.wait_until_reachable(), PATIENCE_S)
            assert (cluster.newest().brokers_loaded, cluster.newest().is_loaded) == (True, False)


async def test_change_command_refuses_an_unexpected_cluster_id() -> None:
    with Foreign() as brokers:
        async with open_cluster(
            replace(target(str(brokers.address)), expect_cluster_id="another")
        ) as cluster:
            with pytest.raises(WrongClusterError):
                await cluster.wait_until_reachable()
