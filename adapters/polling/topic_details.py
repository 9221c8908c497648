"""Fetches a topic's offsets, eligible leaders and configs on demand."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Mapping
from dataclasses import field

from ktui.adapters.client.client import KafkaClient, LinkPool, known_values
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.leaders import LeaderMap, leader_text
from ktui.adapters.client.requests.config_values import ConfigSource, ConfigValue
from ktui.adapters.client.requests.topic_configs import describe_topic_configs_all
from ktui.adapters.client.requests.topic_partitions import describe_topic_partitions
from ktui.adapters.client.types import OffsetRange, TopicPartition
from ktui.adapters.cluster.model import ReadFailure
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.common.errors import AdapterError, NotSupportedError
from ktui.frozen import frozen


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
    client = KafkaClient(pool, timeout_s=timeout_s)
    (ranges, faults), eligible, configs = await asyncio.gather(
        _fetch_offsets(client, topic),
        _fetch_eligible_leaders(client, topic.name),
        _fetch_configs(client, topic.name),
    )
    return TopicDetails(
        {index: offsets.first for (_, index), offsets in ranges.items()},
        {index: offsets.end for (_, index), offsets in ranges.items()},
        None if isinstance(eligible, ReadFailure) else eligible,
        None if isinstance(configs, ReadFailure) else configs,
        (*faults, *(result for result in (eligible, configs) if isinstance(result, ReadFailure))),
    )


async def _fetch_offsets(
    client: KafkaClient, topic: Topic
) -> tuple[dict[TopicPartition, OffsetRange], list[ReadFailure]]:
    """Return the offsets of the partitions that have a leader, and one fault for each leader that failed."""
    leaders = LeaderMap([topic])
    results = await client.offset_ranges(leaders.online(topic.name), leaders)
    errors = leaders.first_errors(results).items()
    faults = [
        _fault_from_error("offsets", leader_text(topic.name, leader), error) for leader, error in errors
    ]
    return known_values(results), faults


async def _fetch_eligible_leaders(
    client: KafkaClient, name: str
) -> Mapping[int, tuple[int, ...]] | ReadFailure | None:
    """Return a topic's eligible leader replicas by partition, a fault on error, or None if they are unsupported."""
    try:
        response = await client.on_any_broker(
            ApiKey.DESCRIBE_TOPIC_PARTITIONS, lambda link: describe_topic_partitions(link, name)
        )
    except NotSupportedError:
        return None
    except AdapterError as error:
        return _fault_from_error("eligible leaders", name, error)
    return {row.index: tuple(row.eligible) for row in response.partitions if row.eligible is not None}


async def _fetch_configs(client: KafkaClient, name: str) -> tuple[ConfigValue, ...] | ReadFailure:
    """Return all configs of a topic sorted by name, or a fault on error."""
    try:
        response = await client.on_any_broker(
            ApiKey.DESCRIBE_CONFIGS, lambda link: describe_topic_configs_all(link, name)
        )
    except AdapterError as error:
        return _fault_from_error("configuration", name, error)
    return tuple(response[key] for key in sorted(response))


def _fault_from_error(fault_name: str, location: str, error: AdapterError) -> ReadFailure:
    """Return a fault for an error, stamped with the current time."""
    return ReadFailure.from_error(fault_name, location, error, time.time())
