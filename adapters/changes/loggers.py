"""Reads a broker's loggers, and works out which loggers inherit their level from which."""

from collections.abc import Mapping
from functools import partial
from typing import Final

from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.client.client import before_change
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.requests.broker_loggers import describe_loggers
from ktui.adapters.client.requests.describe_cluster import describe_cluster
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import NotSupportedError
from ktui.adapters.common.request_errors import kafka_error

ROOT: Final = "root"
LEVELS: Final = ("TRACE", "DEBUG", "INFO", "WARN", "ERROR", "FATAL")
"""The levels that brokers accept, most verbose first. A logging config file can also set OFF and ALL."""
INHERIT: Final = "INHERIT"
"""The pseudo-level that removes a logger's own level."""


async def locate_broker(admin: BrokerAdmin, broker: int) -> int | Address:
    """Return the node to send a request to. Raises RequestError if the cluster does not list the broker.

    A fenced broker may still be running. Metadata leaves it out, but from Kafka 4.0 DescribeCluster has its address.
    """
    if any(node.id == broker for node in (await before_change(admin.client.metadata())).brokers):
        return broker
    described = await before_change(admin.client.on_any_broker(ApiKey.DESCRIBE_CLUSTER, describe_cluster))
    for node in described.brokers:
        if node.id == broker:
            return Address(node.host, node.port)
    text = f"Broker {broker} is not up. Only a running broker has log levels."
    raise kafka_error(ErrorCode.BROKER_NOT_AVAILABLE, text)


async def read_loggers(admin: BrokerAdmin, broker: int) -> dict[str, str]:
    """Return the effective level of each logger of a broker, with the root logger first and the others by name.

    Raises RequestError if the broker is not up, and NotSupportedError if it reports no loggers.
    """
    node = await locate_broker(admin, broker)
    levels = await admin.client.on_broker(
        ApiKey.DESCRIBE_CONFIGS, node, partial(describe_loggers, broker=broker)
    )
    if not levels:
        raise NotSupportedError(
            f"Broker {broker} reports no loggers. Log levels can be changed only if the broker logs with Log4j."
        )
    return dict(sorted(levels.items(), key=lambda entry: (entry[0] != ROOT, entry[0])))


def parent_logger(levels: Mapping[str, str], logger: str) -> str | None:
    """Return the nearest existing ancestor of a logger, or None for the root logger."""
    name = logger
    while name := name.rpartition(".")[0]:
        if name in levels:
            return name
    return ROOT if logger != ROOT and ROOT in levels else None


def matches_parent(levels: Mapping[str, str], logger: str) -> bool:
    """Return whether a logger has its parent's level, which is the only sign that it inherits the level."""
    parent = parent_logger(levels, logger)
    return parent is not None and levels.get(logger) == levels[parent]


def count_inheritors(levels: Mapping[str, str], logger: str) -> int:
    """Return the number of loggers that appear to inherit their level from this logger."""

    def inherits(name: str) -> bool:
        parent = parent_logger(levels, name)
        return (
            parent is not None and levels[name] == levels[parent] and (parent == logger or inherits(parent))
        )

    return sum(map(inherits, levels))
