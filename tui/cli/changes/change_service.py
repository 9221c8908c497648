"""Applies changes to Schema Registry or Kafka Connect, for which a cluster address is optional."""

from collections.abc import Callable

from ktui.adapters.changes.without_cluster import create_clusterless_executor
from ktui.tui.cli.changes.run_change import change_cluster, execute_change
from ktui.tui.cli.options import has_address
from ktui.tui.cli.printing import print_change_result
lazy from ktui.adapters.changes.change import Change
lazy from ktui.adapters.client.connections.config import ConnectionConfig
lazy from ktui.adapters.connectors.worker import ConnectWorker


async def change_service(
    target: ConnectionConfig,
    change: Change,
    *,
    worker: ConnectWorker | None = None,
    confirmed: str | None = None,
    print_result: Callable[[str], None] = print_change_result,
) -> int:
    """Apply a change to Schema Registry or Kafka Connect, and return the exit code.

    If the target has no cluster address, `worker` supplies the cluster ID. `print_result` receives the success
    message.
    """
    if has_address(target):
        return await change_cluster(target, change, confirmed=confirmed, print_result=print_result)
    executor = (
        create_clusterless_executor(target)
        if worker is None
        else create_clusterless_executor(target, worker.cluster_id)
    )
    return await execute_change(executor, change, confirmed=confirmed, print_result=print_result)
