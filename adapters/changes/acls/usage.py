"""Finds the topics, groups and transactional IDs that clients use."""

from collections.abc import Callable, Collection, Iterable
from functools import partial
from typing import Final

from ktui.adapters.changes.concurrent_reads import best_effort_each
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.optional_reads import UNKNOWN, optional_timeout_s
from ktui.adapters.client.client import known_values
from ktui.adapters.client.confirmation.topics import describe_all
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.leaders import LeaderMap
from ktui.adapters.client.requests.metadata.decoder import MetadataDecoder
from ktui.adapters.client.requests.metadata.request import fetch_metadata
from ktui.adapters.client.requests.transactions import transactional_ids
from ktui.adapters.client.types import TopicDescription
from ktui.adapters.common.errors import NotSupportedError
from ktui.adapters.common.steps import run_steps
from ktui.adapters.groups.directory import GroupDirectory
from ktui.frozen import frozen

_MAX_TOPICS: Final = 1_000
_IDLE_STATES: Final = ("Empty", "Dead")


@frozen
class Usage:
    """The resources of one type that are in use."""

    names: tuple[str, ...] = ()
    is_complete: bool = False
    """Whether all the other resources that were asked about are known to be unused."""
    idle_groups: tuple[str, ...] = ()
    """The groups without members. Kafka keeps such a group only while it has offsets."""
    limit: int | None = None
    """The number of resources that were checked, if there are more."""
    is_listable: bool = True
    """False if a broker's release cannot list these resources. `is_complete` then covers only the other brokers."""


async def used_topics(
    admin: BrokerAdmin, names: Collection[str] | None, select: Callable[[list[str]], list[str]]
) -> Usage:
    """Return the topics that have been written to. `select` picks from `names`, or from all topics for None."""
    request = partial(fetch_metadata, topics=None if names is None else list(names))
    raw = await admin.client.on_any_broker(ApiKey.METADATA, request, is_large=names is None)
    response = await run_steps(MetadataDecoder().decode_named(raw))
    selected = select([topic.name for topic in response.topics if not topic.is_internal])
    described = describe_all(selected[:_MAX_TOPICS], response, None).values()
    topics = [topic for topic in described if isinstance(topic, TopicDescription)]
    led = [(topic.name, one.index) for topic in topics for one in topic.partitions if one.leader >= 0]
    ranges = known_values(await admin.client.offset_ranges(led, LeaderMap(topics))) if led else {}
    written = {name for (name, _), offsets in ranges.items() if offsets.end > 0}
    is_complete = len(topics) == len(selected) and len(ranges) == sum(len(one.partitions) for one in topics)
    limit = _MAX_TOPICS if len(selected) > _MAX_TOPICS else None
    return Usage(tuple(sorted(written)), is_complete, limit=limit)


async def used_groups(admin: BrokerAdmin, brokers: Iterable[int]) -> Usage:
    """Return the groups that have members."""
    directory = GroupDirectory(admin.client, brokers, broker_timeout_s=optional_timeout_s())
    listed = await directory.read()
    active = (name for name, group in listed.groups.items() if group.state not in _IDLE_STATES)
    idle = (name for name, group in listed.groups.items() if group.state == "Empty")
    return Usage(tuple(active), not (listed.errors or listed.unloaded), tuple(idle))


async def used_transactional_ids(admin: BrokerAdmin, brokers: Iterable[int]) -> Usage:
    """Return the transactional IDs that have not expired."""
    listing = partial(transactional_ids, producers=())

    async def list_ids(broker: int) -> Iterable[str] | None:
        try:
            return await admin.client.on_broker(ApiKey.LIST_TRANSACTIONS, broker, listing)
        except NotSupportedError:  # Before Kafka 3.0.
            return None

    results = await best_effort_each(list_ids, brokers)
    names = {name for result in results if result is not UNKNOWN for name in result or ()}
    return Usage(tuple(sorted(names)), is_complete=UNKNOWN not in results, is_listable=None not in results)
