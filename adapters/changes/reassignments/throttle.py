"""The settings that throttle moves: rates on the brokers, and on the topics the replicas that count.

Source: `ReassignPartitionsCommand` (tools): the same four settings. What one move puts on and takes off again:
`move_throttle`.
"""

from __future__ import annotations

import asyncio
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import field
from typing import Final

from ktui.adapters.changes.admin import AdminClient
from ktui.adapters.changes.reassignments.throttled_replicas import ALL, entries, is_damaged
from ktui.adapters.changes.topics.configs import ConfigOwner, read_configs
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.requests.alter_configs import ConfigStep, alter_configs
from ktui.adapters.client.requests.change_result import ChangeResult
from ktui.adapters.client.requests.config_values import ConfigSource, ResourceType
from ktui.adapters.client.requests.topic_configs import describe_topic_configs
from ktui.adapters.common.errors import (
    AdapterError,
    AuthorizationError,
    ConnectionBroke,
    ProtocolError,
    RequestError,
)
from ktui.frozen import frozen

LEADER_RATE: Final = "leader.replication.throttled.rate"
FOLLOWER_RATE: Final = "follower.replication.throttled.rate"
RATES: Final = (LEADER_RATE, FOLLOWER_RATE)
LEADER_REPLICAS: Final = "leader.replication.throttled.replicas"
FOLLOWER_REPLICAS: Final = "follower.replication.throttled.replicas"
REPLICAS: Final = (LEADER_REPLICAS, FOLLOWER_REPLICAS)
CLEAR: Final = "ktui partition reassignments --clear-throttle"
Values = Mapping[str, str | None]
"""By setting, those that were set while the server ran. None: set, but the value is not told (Kafka 2.4)."""


@frozen
class Throttled:
    """What is throttled now."""

    brokers: Mapping[int, int | None]
    """Bytes a second by broker; None: throttled, to a rate that the broker does not tell."""
    topics: tuple[str, ...]
    """Those with a list of throttled replicas; one that says "all" is left out, since no move makes it."""
    unread: tuple[int, ...] = ()
    """Brokers that could not be asked."""
    down: tuple[int, ...] = ()
    """Brokers that are not up: their throttle is kept for them until they are back."""
    damaged: Mapping[str, str] = field(default_factory=dict)
    """By topic: a list with an empty entry, which keeps brokers from 2.6 to 3.2 from starting."""

    missing_right: AuthorizationError | None = None
    """Why brokers are unread, where it is for that."""

    @property
    def is_on(self) -> bool:
        return bool(self.brokers or self.topics)


async def look_at(admin: AdminClient, topics: Iterable[str], known: Collection[int] = ()) -> Throttled:
    """Which brokers are throttled, and which of these topics. `known`: brokers that should be there."""
    up = (await admin.identity()).brokers
    told = await asyncio.gather(*(rates_of(admin, broker) for broker in up), return_exceptions=True)
    brokers: dict[int, int | None] = {}
    unread: list[int] = []
    for broker, rates in zip(up, told, strict=True):
        if isinstance(rates, BaseException):
            unread.append(broker)
        elif rates:
            brokers[broker] = _least(rates)
    lists = await lists_of(admin, tuple(topics))
    return Throttled(
        brokers,
        tuple(name for name, values in lists.items() if _is_of_moves(values)),
        tuple(unread),
        tuple(sorted(set(known) - up.keys())),
        {
            name: value
            for name, values in lists.items()
            for value in values.values()
            if value is not None and is_damaged(value)
        },
        next((rates for rates in told if isinstance(rates, AuthorizationError)), None),
    )


async def rates_of(admin: AdminClient, broker: int) -> Values:
    """The broker's own, as the broker tells them."""
    values = await read_configs(admin, ConfigOwner.broker(broker))
    return {
        key: value.value
        for key in RATES
        if (value := values.get(key)) is not None and value.source is ConfigSource.BROKER
    }


async def lists_of(admin: AdminClient, topics: Sequence[str]) -> Mapping[str, Values]:
    """By topic; those that may not be read, or are not there, are left out."""
    if not topics:
        return {}
    told = await admin.client.on_any_broker(
        ApiKey.DESCRIBE_CONFIGS, lambda link: describe_topic_configs(link, topics, REPLICAS)
    )
    return {
        topic: {value.name: value.value for value in values.values() if value.source is ConfigSource.TOPIC}
        for topic, values in told.items()
        if not isinstance(values, RequestError)
    }


async def take_off(
    admin: AdminClient, brokers: Collection[int], topics: Iterable[str], timeout_s: float
) -> dict[ConfigOwner, AdapterError]:
    """All but lists that say "all". Why it could not be taken off, by broker and topic."""
    failed: dict[ConfigOwner, AdapterError] = {}
    for topic in topics:
        try:
            lists = (await lists_of(admin, (topic,))).get(topic, {})
            kept = {key for key, value in lists.items() if entries(value) == (ALL,)}
            gone = dict.fromkeys(key for key in REPLICAS if key not in kept)
            await alter(admin, ConfigOwner.topic(topic), gone, timeout_s)
        except AdapterError as error:
            failed[ConfigOwner.topic(topic)] = error
    for broker in brokers:
        try:
            await alter(admin, ConfigOwner.broker(broker), dict.fromkeys(RATES), timeout_s)
        except AdapterError as error:
            failed[ConfigOwner.broker(broker)] = error
    return failed


async def alter(admin: AdminClient, owner: ConfigOwner, values: Values, timeout_s: float) -> None:
    """Set these, and delete those that are None. Raises RequestError if the cluster says no."""
    resource = (owner.kind, owner.name)
    steps = [
        (key, ConfigStep.DELETE if value is None else ConfigStep.SET, value) for key, value in values.items()
    ]

    async def send() -> ChangeResult:
        if owner.kind is ResourceType.BROKER:
            told = await admin.client.on_broker(
                ApiKey.INCREMENTAL_ALTER_CONFIGS,
                int(owner.name),
                lambda link: alter_configs(link, {resource: steps}),
            )
        else:
            told = await admin.client.on_controller(
                lambda link: alter_configs(link, {resource: steps}), timeout_s
            )
        if told[resource].code == ErrorCode.REQUEST_TIMED_OUT:  # No refusal: it may be done all the same.
            raise ProtocolError(told[resource].sentence)
        return told[resource]

    try:
        one = await send()
    except (ConnectionBroke, ProtocolError) as lost:
        try:
            one = await send()  # Doing it twice is doing it once.
        except AdapterError:
            raise lost from None
        if one.code:
            raise lost from None
    if one.code:
        text = f"Cannot change the throttle on {owner.text}: {one.sentence}."
        raise RequestError(one.code, one.code_name, text)


def _least(rates: Values) -> int | None:
    told = [int(rate) for rate in rates.values() if rate is not None and rate.isdecimal()]
    return min(told, default=None)


def _is_of_moves(values: Values) -> bool:
    return any(value is not None and entries(value) != (ALL,) for value in values.values())
