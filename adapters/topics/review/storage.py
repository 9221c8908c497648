"""Reads the size of every replica and the log configs of the topics under review."""

import asyncio
import time
from collections.abc import Callable, Sequence
from functools import partial
from typing import Final

from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.requests.log_dirs import LogDirs, describe_log_dirs
from ktui.adapters.client.requests.topic_configs import TOPICS_PER_REQUEST
from ktui.adapters.client.requests.topic_settings import fetch_parsed_configs
from ktui.adapters.cluster.model import (
    HIDDEN_TOPICS,
    ClusterSnapshot,
    DiskSizes,
    ReadFailure,
    broker_location,
)
from ktui.adapters.common.errors import AdapterError, FailureKind
from ktui.adapters.groups.reading import batches
from ktui.adapters.polling.hidden_topics import (
    classify_missing_in_batches,
    hidden_topics_message,
    unlisted_names,
)
from ktui.adapters.topics.review.facts import TopicFacts
from ktui.adapters.topics.review.log_config import KEYS, parse_log_config

_INCOMPLETE_CONFIGS: Final = "the server does not report the topic's retention and segment configs"


async def read_sizes(client: KafkaClient, brokers: Sequence[int]) -> tuple[DiskSizes, list[ReadFailure]]:
    """Return the current size of every replica on these brokers, and a failure for each broker that omits some."""
    responses: dict[int, LogDirs] = {}
    faults: list[ReadFailure] = []

    async def read_broker(broker: int) -> None:
        try:
            responses[broker] = await client.on_broker(ApiKey.DESCRIBE_LOG_DIRS, broker, describe_log_dirs)
        except AdapterError as error:
            reason = str(error)
            kind = error.kind
        else:
            kind = FailureKind.OTHER
            reason = ", ".join(f"{d.path}: {d.error}" for d in responses[broker].directories if d.error)
        if reason:
            faults.append(ReadFailure("log dirs", broker_location(broker), reason, time.time(), kind=kind))

    await asyncio.gather(*map(read_broker, brokers))
    sizes = DiskSizes(
        directories={broker: response.directories for broker, response in responses.items()},
        replicas={broker: response.replica_bytes for broker, response in responses.items()},
    )
    return sizes, faults


async def check_hidden_topics(
    client: KafkaClient, snapshot: ClusterSnapshot, sizes: DiskSizes, is_selected: Callable[[str], bool]
) -> list[ReadFailure]:
    """Return a failure if the disks hold selected topics that the principal may not describe."""
    listed = {topic.name for topic in snapshot.topics}
    names = list(filter(is_selected, await unlisted_names(sizes.replicas.values(), listed)))
    if not names:
        return []
    link = partial(client.link, ApiKey.METADATA, min(sizes.replicas))
    try:
        hidden = (await classify_missing_in_batches(link, names)).hidden
    except AdapterError as error:
        return [ReadFailure.from_error(*HIDDEN_TOPICS, error, time.time())]
    reason = hidden_topics_message(len(hidden), is_any=bool(listed))
    return [ReadFailure(*HIDDEN_TOPICS, reason, time.time(), kind=FailureKind.DENIED)] if hidden else []


async def read_configs(
    client: KafkaClient, topics: Sequence[TopicFacts], on_progress: Callable[[int], None]
) -> None:
    """Add each topic's log config or the reason why it is unknown, and report the number of topics read so far."""
    for number, batch in enumerate(batches(topics, TOPICS_PER_REQUEST)):
        on_progress(done := number * TOPICS_PER_REQUEST)
        fetch = partial(
            fetch_parsed_configs, names=[facts.name for facts in batch], keys=KEYS, parse=parse_log_config
        )
        try:
            results = await client.on_any_broker(ApiKey.DESCRIBE_CONFIGS, fetch)
        except AdapterError as error:
            # While ZooKeeper is down, each further request would block another thread of the broker.
            for facts in topics[done:]:
                facts.config_error = str(error)
                facts.note_failure(error)
            return
        for facts in batch:
            result = results.get(facts.name)
            if result is None:
                facts.config_error = _INCOMPLETE_CONFIGS
            elif isinstance(result, AdapterError):
                facts.config_error = str(result)
                facts.note_failure(result)
            else:
                facts.config = result
