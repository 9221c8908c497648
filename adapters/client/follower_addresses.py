"""Tests whether a follower's address leads to a leader, for a principal that may not describe broker configs."""

from contextlib import suppress

from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.link_pool import LinkPool
from ktui.adapters.client.requests.list_offsets import list_offsets
from ktui.adapters.client.types import OffsetSpec, TopicDescription
from ktui.adapters.client.wrong_addresses import WRONG_ADDRESS_ADVICE, describe_wrong_address, leads_to
from ktui.adapters.common.errors import AuthorizationError


async def check_follower_address(
    pool: LinkPool, broker: int, topic: TopicDescription, timeout_s: float
) -> str | None:
    """Return a message if a follower's address responds as one of the topic's leaders. Raises AdapterError.

    Unlike `check_address`, this needs only Describe on the topic. A leader election can cause the same response.
    """
    addresses = pool.known()
    if (address := addresses.get(broker)) is None:
        return None
    # A gateway that routes each request has one address for all brokers.
    leaders = {
        partition.index: partition.leader
        for partition in topic.partitions
        if broker in partition.replicas and addresses.get(partition.leader, address) != address
    }
    if not leaders:
        return None
    link = pool.link(address, Lane.BULK, timeout_s=timeout_s)
    offsets = (await list_offsets(link, {topic.name: list(leaders)}, OffsetSpec.EARLIEST)).get(topic.name, {})
    reached = next((leaders[index] for index, offset in offsets.items() if isinstance(offset, int)), None)
    if reached is None:
        return None
    with suppress(AuthorizationError):  # Every node of some Kafka-compatible servers serves every partition.
        if await leads_to(link, broker):
            return None
    return f"{describe_wrong_address(broker, reached)}; {WRONG_ADDRESS_ADVICE}"
