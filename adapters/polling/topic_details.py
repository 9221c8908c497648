"""Fetches a topic's offsets, eligible leaders and configs on demand."""

import asyncio
import time
from collections.abc import Mapping, Sequence
from dataclasses import field
from typing import Final

from ktui.adapters.client.client import KafkaClient, LinkPool, known_values
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.leaders import LeaderMap, leader_text
from ktui.adapters.client.requests.config_values import ConfigSource, ConfigValue
from ktui.adapters.client.requests.topic_partitions import describe_partitions_by_topic
from ktui.adapters.client.types import OffsetRange, TopicPartition
from ktui.adapters.cluster.model import ReadFailure
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.common.errors import AdapterError, NotSupportedError, ProtocolError
from ktui.frozen import frozen

_TOPICS_PER_REQUEST: Final = 100
"""A topic has about 2 kB of configs."""


@frozen
class TopicDetails:
    """The details of a topic that a snapshot lacks. A missing or None value is unknown, and a fault says why."""

    earliest: Mapping[int, int] = field(default_factory=dict)
    """The first offset by partition index."""
    latest: Mapping[int, int] = field(default_factory=dict)
    """The end offset (that of the next record) by partition index."""
    eligible_leaders: Mapping[int, tuple[int, ...]] | None = None
    """The eligible leader replicas by partition index, or None if the cluster does not report them."""
    configs: tuple[ConfigValue, ...] | None = None
    """The topic's configs, sorted by name."""
    faults: tuple[ReadFailure, ...] = ()

    @property
    def overrides(self) -> tuple[ConfigValue, ...]:
        """Return the configs that are set on the topic itself."""
        return tuple(value for value in self.configs or () if value.source is ConfigSource.TOPIC)


async def fetch_topic_details(pool: LinkPool, topic: Topic, *, timeout_s: float) -> TopicDetails:
    """Fetch a topic's offsets, eligible leaders and configs concurrently.

    An unresponsive broker affects only its own partitions.
    """
    return (await fetch_details_of_topics(pool, [topic], timeout_s=timeout_s))[0]


async def fetch_details_of_topics(
    pool: LinkPool, topics: Sequence[Topic], *, timeout_s: float
) -> list[TopicDetails]:
    """Return what `fetch_topic_details` does for each topic. The topics share their requests."""
    if not topics:
        return []
    client = KafkaClient(pool, timeout_s=timeout_s)
    leaders = LeaderMap(topics)
    names = [topic.name for topic in topics]
    offsets, eligible, configs = await asyncio.gather(
        client.offset_ranges((key for name in names for key in leaders.online(name)), leaders),
        _fetch_eligible_leaders(client, names),
        _fetch_configs(client, names),
    )
    by_topic: dict[str, dict[TopicPartition, OffsetRange | AdapterError]] = {name: {} for name in names}
    for key, result in offsets.items():
        by_topic[key[0]][key] = result
    omitted = ProtocolError("DescribeConfigs: the response does not include the topic")
    return [
        _build_details(name, leaders, by_topic[name], eligible.get(name), configs.get(name, omitted))
        for name in names
    ]


def _build_details(
    name: str,
    leaders: LeaderMap,
    offsets: Mapping[TopicPartition, OffsetRange | AdapterError],
    eligible: Mapping[int, tuple[int, ...]] | AdapterError | None,
    configs: Mapping[str, ConfigValue] | AdapterError,
) -> TopicDetails:
    """Combine one topic's results, with a fault for each leader or request that failed."""
    ranges = known_values(offsets)
    errors = leaders.first_errors(offsets).items()
    faults = [_fault_from_error("offsets", leader_text(name, leader), error) for leader, error in errors]
    for what, result in (("eligible leaders", eligible), ("configuration", configs)):
        if isinstance(result, AdapterError):
            faults.append(_fault_from_error(what, name, result))
    return TopicDetails(
        {index: found.first for (_, index), found in ranges.items()},
        {index: found.end for (_, index), found in ranges.items()},
        None if isinstance(eligible, AdapterError) else eligible,
        None if isinstance(configs, AdapterError) else tuple(configs[key] for key in sorted(configs)),
        tuple(faults),
    )


async def _fetch_eligible_leaders(
    client: KafkaClient, names: Sequence[str]
) -> Mapping[str, Mapping[int, tuple[int, ...]] | AdapterError]:
    """Return each topic's eligible leader replicas by partition or an error, or nothing if they are unsupported."""
    try:
        response = await client.on_any_broker(
            ApiKey.DESCRIBE_TOPIC_PARTITIONS, lambda link: describe_partitions_by_topic(link, sorted(names))
        )
    except NotSupportedError:
        return {}
    except AdapterError as error:
        return dict.fromkeys(names, error)
    return {
        name: {row.index: tuple(row.eligible) for row in rows if row.eligible is not None}
        for name, rows in response.items()
        if rows
    }


async def _fetch_configs(
    client: KafkaClient, names: Sequence[str]
) -> Mapping[str, Mapping[str, ConfigValue] | AdapterError]:
    """Return all configs or an error for each topic."""
    try:
        return await client.configs_of_topics(names, None, batch=_TOPICS_PER_REQUEST)
    except AdapterError as error:
        return dict.fromkeys(names, error)


def _fault_from_error(fault_name: str, location: str, error: AdapterError) -> ReadFailure:
    """Return a fault for an error, stamped with the current time."""
    return ReadFailure.from_error(fault_name, location, error, time.time())
