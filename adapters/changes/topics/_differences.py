"""Compares an existing topic with a request to create it. Only what the request specifies counts."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Iterator, Mapping
from typing import NamedTuple, TypeVar

from ktui.adapters.changes.admin import AdminClient
from ktui.adapters.changes.optional_reads import best_effort, unknown_to_none
from ktui.adapters.changes.topic_spec import CreateTopic, format_assignment
from ktui.adapters.changes.topics.configs import mask_secret_config, normalize_config_value
from ktui.adapters.client.requests.config_values import ConfigValue
from ktui.adapters.client.retries import may_repeat_read
from ktui.adapters.client.types import TopicDescription
from ktui.adapters.common.errors import AdapterError

T = TypeVar("T")


class Difference(NamedTuple):
    setting: str
    requested: str
    actual: str | None
    """None if the value is unknown."""


async def find_differences(
    admin: AdminClient, change: CreateTopic, *, reads_configs: bool
) -> list[Difference]:
    """Return the requested settings that the topic is not known to have."""
    topic = await _read(lambda: admin.topic(change.name))
    configs = await _read(lambda: admin.client.topic_configs(change.name)) if reads_configs else None
    return [*_layout_differences(change, topic), *_config_differences(change, configs or {})]


async def _read(request: Callable[[], Awaitable[T]]) -> T | None:
    """Return the response, or None. The failed plan has cancelled its reads, which can close a shared connection."""

    async def with_one_retry() -> T:
        try:
            return await request()
        except AdapterError as error:
            if not may_repeat_read(error):
                raise
            return await request()

    return unknown_to_none(await best_effort(with_one_retry()))


def _layout_differences(change: CreateTopic, topic: TopicDescription | None) -> Iterator[Difference]:
    rows = sorted(topic.partitions if topic else (), key=lambda row: row.index)
    replicas = tuple(row.replicas for row in rows)
    for setting, requested, actual in (
        ("partitions", change.partitions, str(len(replicas))),
        ("replication-factor", change.replication_factor, ",".join(map(str, sorted({*map(len, replicas)})))),
        ("replica-assignment", format_assignment(change.assignment or ()), format_assignment(replicas)),
    ):
        if requested and str(requested) != actual:
            yield Difference(setting, str(requested), actual if topic else None)


def _config_differences(change: CreateTopic, configs: Mapping[str, ConfigValue]) -> Iterator[Difference]:
    for key, requested in change.configs.items():
        actual = configs[key].value if key in configs else None
        if actual is None or normalize_config_value(actual) != normalize_config_value(requested):
            shown = actual and mask_secret_config(key, actual, ())
            yield Difference(key, mask_secret_config(key, requested, ()), shown)
