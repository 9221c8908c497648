"""Compares an existing topic with a request to create it. Only what the request specifies counts."""

from collections.abc import Awaitable, Callable, Iterator, Mapping
from typing import NamedTuple

from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.optional_reads import UNKNOWN, Unknown, best_effort, unknown_to_none
from ktui.adapters.changes.topic_spec import CreateTopic, format_assignment
from ktui.adapters.changes.topics.configs import mask_secret_config
from ktui.adapters.client.requests.config_values import ConfigValue
from ktui.adapters.client.requests.reassignments import Reassignment
from ktui.adapters.client.retries import may_repeat_read
from ktui.adapters.client.types import TopicDescription
from ktui.adapters.cluster.config_comparison import normalize_config_value
from ktui.adapters.common.errors import AdapterError

Moves = Mapping[int, Reassignment] | Unknown


class Difference(NamedTuple):
    setting: str
    requested: str
    actual: str | None
    """None if the value is unknown."""


async def find_differences(
    admin: BrokerAdmin,
    change: CreateTopic,
    read_moves: Callable[[TopicDescription], Awaitable[Moves]],
    *,
    reads_configs: bool,
) -> list[Difference]:
    """Return the requested settings that the topic is not known to have."""
    topic = await _read(lambda: admin.topic(change.name))
    configs = await _read(lambda: admin.client.topic_configs(change.name)) if reads_configs else None
    moves = await read_moves(topic) if topic and (change.replication_factor or change.assignment) else {}
    return [*_layout_differences(change, topic, moves), *_config_differences(change, configs or {})]


async def _read[T](request: Callable[[], Awaitable[T]]) -> T | None:
    """Return the response, or None. The failed plan has cancelled its reads, which can close a shared connection."""

    async def with_one_retry() -> T:
        try:
            return await request()
        except AdapterError as error:
            if not may_repeat_read(error):
                raise
            return await request()

    return unknown_to_none(await best_effort(with_one_retry()))


def _layout_differences(
    change: CreateTopic, topic: TopicDescription | None, moves: Moves
) -> Iterator[Difference]:
    """Compare the layout. A partition that is being reassigned lists its old and new replicas together."""
    rows = sorted(topic.partitions if topic else (), key=lambda row: row.index)
    factors = set[int]()
    targets = []
    for row in rows:
        move = None if moves is UNKNOWN else moves.get(row.index)
        targets.append(tuple(one for one in row.replicas if not (move and one in move.removing)))
        may_move = moves is UNKNOWN and len(row.isr) < len(row.replicas) != change.replication_factor
        if not may_move:
            factors.add(len(set(row.replicas).difference(move.adding if move else ())))
    for setting, requested, actual in (
        ("partitions", change.partitions, str(len(rows))),
        ("replication-factor", change.replication_factor, ",".join(map(str, sorted(factors)))),
        ("replica-assignment", format_assignment(change.assignment or ()), format_assignment(tuple(targets))),
    ):
        if requested and str(requested) != actual:
            yield Difference(setting, str(requested), actual if topic and actual else None)


def _config_differences(change: CreateTopic, configs: Mapping[str, ConfigValue]) -> Iterator[Difference]:
    for key, requested in change.configs.items():
        actual = configs[key].value if key in configs else None
        if actual is None or normalize_config_value(actual) != normalize_config_value(requested):
            shown = actual and mask_secret_config(key, actual, ())
            yield Difference(key, mask_secret_config(key, requested, ()), shown)
