"""Finds the brokers that cannot take a new replica as usual, because they are cordoned or fenced."""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial
from typing import Final

from ktui.adapters.changes.operation import PlanContext
from ktui.adapters.changes.optional_reads import UNKNOWN, best_effort, optional_reads_timeout
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.requests.describe_cluster import describe_cluster
from ktui.adapters.client.requests.log_dirs import describe_log_dirs
from ktui.adapters.cluster.model import LogDirUsage, Mode
from ktui.adapters.common.concurrency import gather_all
from ktui.adapters.placement.disk_room import open_directories

_CORDON_TIMEOUT_S: Final = 2.0
"""One stalled broker must not hold up a plan for all of `--timeout`. The controller enforces cordons anyway."""


def is_cordoned(directories: Sequence[LogDirUsage]) -> bool:
    """Return whether cordons leave a broker no log directory for a new replica."""
    return any(directory.is_cordoned for directory in directories) and not open_directories(directories)


async def read_cordoned(context: PlanContext) -> set[int]:
    """Return the active brokers that report being cordoned. This requires Describe on Cluster."""
    if context.identity.mode is not Mode.KRAFT:
        return set()
    brokers, describe = list(context.identity.brokers), partial(describe_log_dirs, partitions={})
    request = partial(context.admin.client.on_broker, ApiKey.DESCRIBE_LOG_DIRS, send=describe)
    with optional_reads_timeout(_CORDON_TIMEOUT_S):
        responses = await gather_all(best_effort(request(one), within_s=_CORDON_TIMEOUT_S) for one in brokers)
    return {
        broker
        for broker, response in zip(brokers, responses, strict=True)
        if response is not UNKNOWN and is_cordoned(response.directories)
    }


async def read_fenced(context: PlanContext) -> set[int] | None:
    """Return the inactive brokers on which the controller still places replicas, or None if they are unknown."""
    if context.identity.mode is Mode.ZOOKEEPER:
        return set()
    cluster = await best_effort(context.admin.client.on_any_broker(ApiKey.DESCRIBE_CLUSTER, describe_cluster))
    if cluster is UNKNOWN or not cluster.tells_fenced:
        return None
    return {broker.id for broker in cluster.brokers} - context.identity.brokers.keys()
