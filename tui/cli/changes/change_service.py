"""Applies changes to Schema Registry or Kafka Connect, for which a cluster address is optional."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING

from ktui.adapters.changes.without_cluster import operator_without_cluster
from ktui.tui.cli.changes.run_change import carry_out, change_cluster
from ktui.tui.cli.options import has_address
from ktui.tui.cli.printing import tell_change

if TYPE_CHECKING:
    from ktui.adapters.changes.change import Change
    from ktui.adapters.client.connections.config import ConnectionConfig
    from ktui.adapters.connectors.worker import Worker


async def change_service(
    target: ConnectionConfig,
    change: Change,
    *,
    worker: Worker | None = None,
    confirmed: str | None = None,
    tells: Callable[[str], None] = tell_change,
) -> int:
    """Apply a change to Schema Registry or Kafka Connect, and return the exit code.

    If the target has no cluster address, `worker` supplies the cluster ID. `tells` receives the success
    message.
    """
    if has_address(target):
        return await change_cluster(target, change, confirmed=confirmed, tells=tells)
    executor = (
        operator_without_cluster(target)
        if worker is None
        else operator_without_cluster(target, worker.cluster_id)
    )
    return await carry_out(executor, change, confirmed=confirmed, tells=tells)
