"""Checks that a drained broker is empty. Topics can get replicas there at any time, unless it is cordoned."""

import asyncio
from collections.abc import Collection, Iterable
from dataclasses import replace
from functools import partial
from typing import Final

from ktui.adapters.changes.evidence import ChangeEvidence
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.operation import ApplyContext
from ktui.adapters.changes.optional_reads import UNKNOWN, best_effort
from ktui.adapters.changes.reassignments.batched.verdicts import name_partitions
from ktui.adapters.changes.reassignments.hidden_replicas import check_hidden_replicas
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.requests.metadata.decoder import MetadataDecoder
from ktui.adapters.client.requests.metadata.request import fetch_metadata
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.cluster.events import TopicState
from ktui.adapters.cluster.partitions import Column, column
from ktui.adapters.cluster.replica_sets import lookup_replicas
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.common.formats import counted
from ktui.adapters.common.steps import run_steps
from ktui.adapters.common.suggestions import suggest
from ktui.adapters.partitions.model import Replicas

_MAX_LISTED: Final = 20
_Held = dict[TopicPartition, Replicas]


async def require_empty(
    context: ApplyContext, evidence: ChangeEvidence, broker: int, moved: Collection[TopicPartition]
) -> ChangeEvidence:
    """Return the evidence of a drain, as incomplete unless the broker is seen to have no replicas left."""
    # A broker's metadata may still list a replica that has just moved.
    held = await context.patience.poll_until(
        lambda: best_effort(_read_replicas(context.admin, broker), within_s=context.timeout_s),
        lambda found: found is not UNKNOWN and found.keys().isdisjoint(moved),
    )
    hidden = await check_hidden_replicas(context.admin, broker, {topic for topic, _ in moved}.__contains__)
    notes = [] if hidden is None else [hidden.message]
    again = suggest("partition", "reassign", "--from-broker", str(broker))
    if held is UNKNOWN:
        notes.append(
            f"It is unknown whether broker {broker} is empty, because the topics cannot be read. To check, run: {again}"
        )
    elif held:
        notes.append(f"{describe_remaining(broker, held)} To move the rest, run: {again}")
    is_empty = held == {} and (hidden is None or hidden.is_down)
    return replace(evidence, is_complete=evidence.is_complete and is_empty, notes=(*evidence.notes, *notes))


def replicas_on(broker: int, topics: Iterable[Topic | TopicState]) -> _Held:
    """Return the replicas of each partition that has one on the broker."""
    return {
        (topic.name, index): replicas
        for topic in topics
        if not topic.is_deleting
        for index, replicas in enumerate(map(lookup_replicas, column(topic.table, Column.REPLICAS)))
        if broker in replicas
    }


def describe_remaining(broker: int, held: _Held) -> str:
    """List the replicas that remain on a broker, and those that are their partition's only one."""
    count = counted(len(held), "replica")
    names = name_partitions(held, _MAX_LISTED)
    text = f"Broker {broker} is not empty: it still has {count} ({names})."
    only = [key for key, replicas in held.items() if len(replicas) == 1]
    return f"{text} No other broker has {name_partitions(only)}." if only else text


async def _read_replicas(admin: BrokerAdmin, broker: int) -> _Held:
    raw = await admin.client.on_any_broker(
        ApiKey.METADATA, partial(fetch_metadata, topics=None), is_large=True
    )
    topics = await run_steps(MetadataDecoder().decode_all(raw))
    return await asyncio.to_thread(replicas_on, broker, topics.changed)
