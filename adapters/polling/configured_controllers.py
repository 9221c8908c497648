"""Finds the controllers' addresses in a broker's configuration, for when no other source reports them."""

from collections.abc import Iterator, Mapping, Sequence
from typing import Final, NamedTuple

from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.requests.broker_configs import describe_broker_configs
from ktui.adapters.client.requests.config_values import ConfigValue
from ktui.adapters.common.addresses import Address, parse_addresses
from ktui.adapters.common.errors import AdapterError, ConfigError, NoResponseError
from ktui.adapters.polling.poller import QUICK_TIMEOUT_S, PollState

VOTERS: Final = "controller.quorum.voters"
BOOTSTRAP: Final = "controller.quorum.bootstrap.servers"
_MAX_BROKERS_TRIED: Final = 3
"""The number of brokers that are queried for their configuration."""


class ConfiguredControllers(NamedTuple):
    """The controller addresses in a broker's configuration.

    `by_id` comes from `controller.quorum.voters`. `others` comes from `controller.quorum.bootstrap.servers`,
    which has no IDs.
    """

    by_id: dict[int, Address]
    others: Sequence[Address]


async def fetch_configured_controllers(state: PollState) -> ConfiguredControllers:
    """Read the controllers' addresses from a broker's configuration. Raises AdapterError if no broker reports any."""
    error: AdapterError = NoResponseError("no broker reports the controllers' addresses")
    for broker in _candidate_brokers(state):
        link = state.pool.link(broker, Lane.BULK, timeout_s=QUICK_TIMEOUT_S)
        try:
            values = await describe_broker_configs(link, broker, keys=(VOTERS, BOOTSTRAP))
        except AdapterError as failure:
            error = failure
            continue
        found = configured_controllers(values)
        if found.by_id or found.others:
            return found
    raise error


def configured_controllers(configs: Mapping[str, ConfigValue]) -> ConfiguredControllers:
    """Return the controllers' addresses in a broker's configs."""
    voters, bootstrap = (configs[key].value if key in configs else None for key in (VOTERS, BOOTSTRAP))
    return ConfiguredControllers(parse_voters(voters or ""), _parse_addresses_or_empty(bootstrap or ""))


def _candidate_brokers(state: PollState) -> Iterator[int]:
    """Yield the first few brokers that are up, starting with the one that is already connected."""
    yield from state.nearest_first(state.up)[:_MAX_BROKERS_TRIED]


def parse_voters(text: str) -> dict[int, Address]:
    """Parse `1@host:port,2@host:port` into addresses by node ID, skipping malformed entries."""
    voters: dict[int, Address] = {}
    for part in text.split(","):
        node, at, address = part.strip().partition("@")
        parsed = _parse_addresses_or_empty(address) if at and node.isdecimal() else ()
        if parsed:
            voters[int(node)] = parsed[0]
    return voters


def _parse_addresses_or_empty(text: str) -> tuple[Address, ...]:
    """Parse a comma-separated address list, or return an empty tuple if it is blank or invalid."""
    try:
        return parse_addresses(text, BOOTSTRAP) if text.strip() else ()
    except ConfigError:
        return ()
