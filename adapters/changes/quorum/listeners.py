"""Parses controller listeners, and looks up those of an observer, which DescribeQuorum does not report."""

import re
from collections.abc import Iterable, Mapping
from functools import partial
from typing import Final

from ktui.adapters.changes.concurrent_reads import best_effort_each
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.optional_reads import UNKNOWN, best_effort, optional_reads_timeout
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.requests.broker_configs import describe_broker_configs
from ktui.adapters.client.requests.describe_cluster import controllers_by_id
from ktui.adapters.common.addresses import Address, parse_addresses
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.parsing.fields import FieldTimeContext
from ktui.adapters.polling.controller_roles import ROLES, has_controller_role
from ktui.adapters.upgrades.nodes import CONTROLLER_TIMEOUT_S

Listener = tuple[str, Address]
_LISTENER: Final = re.compile(r"(\w+)://([^\s,/]+:[0-9]+)", re.ASCII)
_CONFIGS: Final = ("listeners", "advertised.listeners")
"""The configs that hold a node's listeners. The second overrides the first."""
_WILDCARD_HOSTS: Final = ("0.0.0.0", "::")


def parse_listener(text: str, now: FieldTimeContext) -> Listener:
    """Parse `NAME://HOST:PORT`. Raises ValueError if that is not an address at which a node can be reached."""
    del now
    if (listener := _listener_or_none(text)) is None:
        raise ValueError("expected NAME://HOST:PORT, such as CONTROLLER://controller3:9093")
    return listener


def format_listeners(listeners: Iterable[Listener]) -> list[str]:
    return [f"{name}://{address}" for name, address in listeners]


async def look_up_listeners(
    admin: BrokerAdmin, node: int, leader_listeners: Mapping[str, Address], *, is_broker: bool
) -> dict[str, Address] | None:
    """Return a controller's listeners, an empty dict if the node is no controller, or None if that is unknown."""
    if is_broker and (configured := await _configured_listeners(admin, node, leader_listeners)) is not None:
        return configured
    return await _registered_listeners(admin, node, leader_listeners)


async def _configured_listeners(
    admin: BrokerAdmin, broker: int, names: Iterable[str]
) -> dict[str, Address] | None:
    """Read the controller listeners of a combined node from its configs. This requires DescribeConfigs on Cluster."""
    describe = partial(describe_broker_configs, broker_id=broker, keys=(ROLES, *_CONFIGS))
    configs = await best_effort(admin.client.on_broker(ApiKey.DESCRIBE_CONFIGS, broker, describe))
    if configs is UNKNOWN:
        return None
    if has_controller_role(configs) is False:
        return {}
    texts = (text for key in _CONFIGS if key in configs for text in (configs[key].value or "").split(","))
    found = dict(filter(None, map(_listener_or_none, texts)))
    return {name: found[name] for name in names} if found and all(name in found for name in names) else None


async def _registered_listeners(
    admin: BrokerAdmin, node: int, leader_listeners: Mapping[str, Address]
) -> dict[str, Address] | None:
    """Read a controller's registration from the leader, which reports only the listener that it is queried on."""
    request = partial(admin.controller_client.on_broker, ApiKey.DESCRIBE_CLUSTER, send=controllers_by_id)
    with optional_reads_timeout(CONTROLLER_TIMEOUT_S):
        responses = await best_effort_each(request, leader_listeners.values())
    known = {
        name: registered
        for name, registered in zip(leader_listeners, responses, strict=True)
        if registered is not UNKNOWN and registered
    }
    if not known:
        return None
    found = {name: registered[node] for name, registered in known.items() if node in registered}
    return found if len(found) in (0, len(leader_listeners)) else None


def _listener_or_none(text: str) -> Listener | None:
    if (match := _LISTENER.fullmatch(text.strip())) is None:
        return None
    try:
        (address,) = parse_addresses(match[2], "listener")
    except ConfigError:
        return None
    return None if address.host in _WILDCARD_HOSTS else (match[1].upper(), address)
