"""Reads and changes the replication throttle configs: rates on brokers, and throttled replicas on topics.

These are the same four configs that `ReassignPartitionsCommand` uses. See `move_throttle` for the throttle of a
single reassignment.
"""

import asyncio
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import field
from typing import Final

from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.reassignments.throttled_replicas import (
    ALL_REPLICAS,
    has_empty_entry,
    split_entries,
)
from ktui.adapters.changes.topics.configs import ConfigOwner, read_configs
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.requests.alter_configs import ConfigStep, alter_configs
from ktui.adapters.client.requests.change_result import ChangeResult
from ktui.adapters.client.requests.config_values import ConfigResourceType, ConfigSource
from ktui.adapters.common.errors import (
    AdapterError,
    AuthorizationError,
    ConnectionLostError,
    ProtocolError,
    RequestError,
)
from ktui.adapters.common.suggestions import SuggestedCommand
from ktui.frozen import frozen

LEADER_RATE: Final = "leader.replication.throttled.rate"
FOLLOWER_RATE: Final = "follower.replication.throttled.rate"
RATE_CONFIGS: Final = (LEADER_RATE, FOLLOWER_RATE)
LEADER_REPLICAS: Final = "leader.replication.throttled.replicas"
FOLLOWER_REPLICAS: Final = "follower.replication.throttled.replicas"
REPLICA_CONFIGS: Final = (LEADER_REPLICAS, FOLLOWER_REPLICAS)
CLEAR_THROTTLE_COMMAND: Final = SuggestedCommand(
    ("partition", "reassignments", "--clear-throttle"), "clear-throttle", "reassignments"
)
type ThrottleConfigs = Mapping[str, str | None]
"""Dynamically set configs by name. A value is None if it is set but the broker does not report it (Kafka 2.4)."""


@frozen
class ThrottleStatus:
    """The brokers and topics that currently have a replication throttle."""

    brokers: Mapping[int, int | None]
    """The rate of each throttled broker in bytes per second, or None if the broker does not report it."""
    topics: tuple[str, ...]
    """The topics that have a list of throttled replicas. `*` does not count, because no reassignment sets it."""
    unread: tuple[int, ...] = ()
    """The brokers whose configs could not be read."""
    down: tuple[int, ...] = ()
    """The brokers that are down. Any throttle on them persists until they are back."""
    damaged: Mapping[str, str] = field(default_factory=dict)
    """The lists with an empty entry, by topic. Such a list keeps brokers from 2.6 to 3.2 from starting."""

    missing_right: AuthorizationError | None = None
    """The authorization error, if that is why a broker's configs could not be read."""

    @property
    def is_on(self) -> bool:
        """Return whether any broker or topic is throttled."""
        return bool(self.brokers or self.topics)


async def fetch_throttle_status(
    admin: BrokerAdmin, topics: Iterable[str], known: Collection[int] = ()
) -> ThrottleStatus:
    """Find out which brokers, and which of these topics, are throttled. `known` lists the brokers that should be up."""
    up = (await admin.identity()).brokers
    results = await asyncio.gather(
        *(fetch_throttle_rates(admin, broker) for broker in up), return_exceptions=True
    )
    brokers: dict[int, int | None] = {}
    unread: list[int] = []
    for broker, rates in zip(up, results, strict=True):
        if isinstance(rates, BaseException):
            unread.append(broker)
        elif rates:
            brokers[broker] = _lowest_rate(rates)
    lists = await fetch_throttled_replicas(admin, tuple(topics))
    return ThrottleStatus(
        brokers,
        tuple(name for name, values in lists.items() if _has_explicit_replicas(values)),
        tuple(unread),
        tuple(sorted(set(known) - up.keys())),
        {
            name: value
            for name, values in lists.items()
            for value in values.values()
            if value is not None and has_empty_entry(value)
        },
        next((rates for rates in results if isinstance(rates, AuthorizationError)), None),
    )


async def fetch_throttle_rates(admin: BrokerAdmin, broker: int) -> ThrottleConfigs:
    """Return the throttle rates that are set dynamically on this particular broker."""
    values = await read_configs(admin, ConfigOwner.broker(broker))
    return {
        key: value.value
        for key in RATE_CONFIGS
        if (value := values.get(key)) is not None and value.source is ConfigSource.BROKER
    }


async def fetch_throttled_replicas(
    admin: BrokerAdmin, topics: Sequence[str]
) -> Mapping[str, ThrottleConfigs]:
    """Return the throttled-replica configs by topic, omitting topics that are missing or may not be read."""
    results = await describe_throttled_replicas(admin, topics)
    return {topic: lists for topic, lists in results.items() if not isinstance(lists, RequestError)}


async def describe_throttled_replicas(
    admin: BrokerAdmin, topics: Sequence[str]
) -> Mapping[str, ThrottleConfigs | RequestError]:
    """Return each topic's throttled-replica configs, or the error that says why they cannot be read."""
    if not topics:
        return {}
    response = await admin.client.configs_of_topics(topics, REPLICA_CONFIGS)
    return {
        topic: values
        if isinstance(values, RequestError)
        else {value.name: value.value for value in values.values() if value.source is ConfigSource.TOPIC}
        for topic, values in response.items()
    }


async def clear_throttles(
    admin: BrokerAdmin, brokers: Collection[int], topics: Iterable[str], timeout_s: float
) -> dict[ConfigOwner, AdapterError]:
    """Delete the throttle configs of these brokers and topics, and return the errors by resource.

    A throttled-replica list of `*` is kept.
    """
    failed: dict[ConfigOwner, AdapterError] = {}
    for topic in topics:
        try:
            lists = (await fetch_throttled_replicas(admin, (topic,))).get(topic, {})
            retained = {key for key, value in lists.items() if split_entries(value) == (ALL_REPLICAS,)}
            deletions = dict.fromkeys(key for key in REPLICA_CONFIGS if key not in retained)
            await alter_throttle_configs(admin, ConfigOwner.topic(topic), deletions, timeout_s)
        except AdapterError as error:
            failed[ConfigOwner.topic(topic)] = error
    for broker in brokers:
        try:
            await alter_throttle_configs(
                admin, ConfigOwner.broker(broker), dict.fromkeys(RATE_CONFIGS), timeout_s
            )
        except AdapterError as error:
            failed[ConfigOwner.broker(broker)] = error
    return failed


async def alter_throttle_configs(
    admin: BrokerAdmin, owner: ConfigOwner, values: ThrottleConfigs, timeout_s: float
) -> None:
    """Set configs on a broker or topic, deleting those whose value is None. Retries once if the response is lost.

    Raises RequestError if the cluster refuses the change.
    """
    resource = (owner.kind, owner.name)
    steps = [
        (key, ConfigStep.DELETE if value is None else ConfigStep.SET, value) for key, value in values.items()
    ]

    async def send() -> ChangeResult:
        if owner.kind is ConfigResourceType.BROKER:
            response = await admin.client.on_broker(
                ApiKey.INCREMENTAL_ALTER_CONFIGS,
                int(owner.name),
                lambda link: alter_configs(link, {resource: steps}),
            )
        else:
            response = await admin.client.on_controller(
                lambda link: alter_configs(link, {resource: steps}), timeout_s
            )
        if response[resource].code == ErrorCode.REQUEST_TIMED_OUT:  # Not a refusal: it may still be applied.
            raise ProtocolError(response[resource].reason)
        return response[resource]

    try:
        result = await send()
    except (ConnectionLostError, ProtocolError) as lost:
        try:
            result = await send()  # The request is idempotent.
        except AdapterError:
            raise lost from None
        if result.code:
            raise lost from None
    if result.code:
        text = f"Cannot change the throttle on {owner.text}: {result.reason}."
        raise RequestError(result.code, result.code_name, text)


def _lowest_rate(rates: ThrottleConfigs) -> int | None:
    """Return the lowest of a broker's throttle rates, or None if none is reported."""
    reported = [int(rate) for rate in rates.values() if rate is not None and rate.isdecimal()]
    return min(reported, default=None)


def _has_explicit_replicas(values: ThrottleConfigs) -> bool:
    """Return whether a topic lists individual throttled replicas, as a reassignment does, rather than `*`."""
    return any(value is not None and split_entries(value) != (ALL_REPLICAS,) for value in values.values())
