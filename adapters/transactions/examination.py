"""Identifies the transactions that hold partitions back, and gets a verdict on each."""

import asyncio
from collections.abc import Collection, Container, Mapping
from typing import Final

from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.leaders import LeaderMap
from ktui.adapters.client.requests.transactions import Transaction, open_transactions
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.common.errors import AdapterError, ConnectError, NoResponseError
from ktui.adapters.transactions.diagnosis import PartitionProducer, describe_leader_producers, diagnose
from ktui.adapters.transactions.model import PartitionTransaction
from ktui.adapters.transactions.stable_offsets import HeldRange
from ktui.adapters.transactions.verdict import listed_verdict, unknown_verdict

_PARTITIONS_PER_ROUND: Final = 100
"""A partition can have thousands of producers, and a response is decoded without yielding to the event loop."""


def coordinator_links(client: KafkaClient, brokers: Collection[int]) -> dict[int, Link]:
    """Return a link to each of these brokers for its transaction coordinator."""
    return {broker: client.link(ApiKey.LIST_TRANSACTIONS, broker) for broker in brokers}


async def examine(
    client: KafkaClient,
    brokers: Collection[int],
    held: Mapping[TopicPartition, HeldRange],
    leaders: LeaderMap,
) -> list[PartitionTransaction]:
    """Return the transactions that are still open on these partitions, each with its verdict.

    A partition whose leader does not report its producers gets one entry with an unknown verdict.
    """
    found: list[PartitionTransaction] = []
    producers: list[PartitionProducer] = []
    remaining = list(held)
    silent = dict[int, AdapterError]()
    while remaining:
        chunk = remaining[:_PARTITIONS_PER_ROUND]
        remaining = remaining[_PARTITIONS_PER_ROUND:]
        # Otherwise a leader that hangs would cost one timeout in every round.
        skipped = {key: silent[leaders.leader(key)] for key in chunk if leaders.leader(key) in silent}
        wanted = [key for key in chunk if key not in skipped]
        results = await client.on_leaders(
            ApiKey.DESCRIBE_PRODUCERS, wanted, describe_leader_producers, leaders
        )
        for key, result in (*results.items(), *skipped.items()):
            if isinstance(result, AdapterError):
                found.append(unexamined(key, held[key], f"cannot list the partition's producers: {result}"))
                if isinstance(result, ConnectError | NoResponseError):
                    silent[leaders.leader(key)] = result
            else:
                producers += (entry for entry in result if entry.producer.open_since_offset is not None)
    diagnosis = await diagnose(coordinator_links(client, brokers), producers)
    for entry in producers:
        if (verdict := diagnosis.verdicts.get(entry.key)) is not None:
            offsets = held[entry.topic, entry.partition]
            start = entry.producer.open_since_offset or 0
            # Retention raises the last stable offset to the log start offset, but does not end the transaction.
            held_back = max(0, offsets.end - max(start, offsets.stable))
            transaction = diagnosis.transactions.get(entry.producer.id)
            found.append(
                PartitionTransaction(
                    entry.topic, entry.partition, verdict, start, held_back, entry.producer.id, transaction
                )
            )
    return found


def unexamined(partition: TopicPartition, offsets: HeldRange, reason: str) -> PartitionTransaction:
    """Return the entry for a partition that is held back by a transaction that could not be identified."""
    return PartitionTransaction(*partition, unknown_verdict(reason), offsets.stable, offsets.size)


async def listed_by_coordinators(
    client: KafkaClient, brokers: Collection[int], partitions: Container[TopicPartition]
) -> list[PartitionTransaction]:
    """Return the transactions that coordinators list for partitions whose leader cannot be queried.

    This is where a transaction waits whose marker cannot be delivered. A coordinator that fails is skipped,
    because the caller reports these partitions as unread in any case.
    """

    async def query(link: Link) -> tuple[Transaction, ...]:
        try:
            return await open_transactions(link)
        except AdapterError:
            return ()

    responses = await asyncio.gather(*map(query, coordinator_links(client, brokers).values()))
    by_producer = {transaction.producer_id: transaction for response in responses for transaction in response}
    return [
        PartitionTransaction(*key, listed_verdict(transaction), producer_id=id_, transaction=transaction)
        for id_, transaction in by_producer.items()
        for key in transaction.partitions
        if key in partitions
    ]
