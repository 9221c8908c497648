"""Finds the brokers that cannot take a new replica as usual, because they are cordoned or fenced."""

from collections.abc import Collection, Sequence
from functools import partial
from typing import Final

from ktui.adapters.changes.concurrent_reads import best_effort_each
from ktui.adapters.changes.operation import PlanContext
from ktui.adapters.changes.optional_reads import UNKNOWN, best_effort, optional_reads_timeout
from ktui.adapters.changes.shared_reads import shared
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.requests.describe_cluster import describe_cluster
from ktui.adapters.client.requests.log_dirs import describe_log_dirs
from ktui.adapters.cluster.cordons import is_cordoned
from ktui.adapters.cluster.model import Mode

_CORDON_TIMEOUT_S: Final = 2.0
"""One stalled broker must not hold up a plan for all of `--timeout`. The controller enforces cordons anyway."""


async def read_cordoned(context: PlanContext, sufficient: Collection[int]) -> set[int]:
    """Return the active brokers that report being cordoned. This requires Describe on Cluster.

    If the `sufficient` brokers are all open, no other is queried, so that a large cluster stays cheap.
    """
    if context.identity.mode is not Mode.KRAFT:
        return set()
    brokers = context.identity.brokers
    states = await _read_cordons(context, [one for one in brokers if one in sufficient])
    if any(state is not False for state in states.values()):
        states |= await _read_cordons(context, [one for one in brokers if one not in sufficient])
    return {broker for broker, state in states.items() if state}


async def _read_cordons(context: PlanContext, brokers: Sequence[int]) -> dict[int, bool | None]:
    """Return whether each broker is cordoned, or None for one that did not say."""
    describe = partial(describe_log_dirs, partitions={})
    request = partial(context.admin.client.on_broker, ApiKey.DESCRIBE_LOG_DIRS, send=describe)
    with optional_reads_timeout(_CORDON_TIMEOUT_S):
        read = partial(best_effort_each, request, brokers, within_s=_CORDON_TIMEOUT_S)
        responses = await shared(("cordons", *brokers), read)
    return {
        broker: None if response is UNKNOWN else is_cordoned(response.directories)
        for broker, response in zip(brokers, responses, strict=True)
    }


async def read_fenced(context: PlanContext) -> set[int] | None:
    """Return the inactive brokers on which the controller still places replicas, or None if they are unknown."""
    if context.identity.mode is Mode.ZOOKEEPER:
        return set()
    read = partial(context.admin.client.on_any_broker, ApiKey.DESCRIBE_CLUSTER, describe_cluster)
    cluster = await best_effort(shared("registered brokers", read))
    if cluster is UNKNOWN or not cluster.reports_fenced:
        return None
    return {broker.id for broker in cluster.brokers} - context.identity.brokers.keys()
