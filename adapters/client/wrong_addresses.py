"""Tests which broker an address leads to. No response names its sender, but a broker describes only its own configs."""

from collections.abc import Iterable
from typing import Final

from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.connections.link_pool import LinkPool
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.requests.broker_configs import describe_broker_configs
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import (
    AdapterError,
    ConnectError,
    NoResponseError,
    RequestError,
)

WRONG_ADDRESS_ADVICE: Final = "check the port forwards, the proxy's routes and the profile's addresses"
_QUICK_TIMEOUT_S: Final = 2.0


async def leads_to(link: Link, broker: int) -> bool:
    """Return whether a request for this broker reaches it. Raises AdapterError if the response does not say."""
    try:
        await describe_broker_configs(link, broker, keys=("broker.id",))
    except RequestError as error:
        if error.code != ErrorCode.INVALID_REQUEST:
            raise
        return False
    return True


async def find_reached_broker(
    pool: LinkPool, broker: int, address: Address, among: Iterable[int], timeout_s: float = _QUICK_TIMEOUT_S
) -> int:
    """Return the broker that this broker's address leads to. Raises AdapterError if the responses do not say."""
    link = pool.link(address, Lane.BULK, timeout_s=timeout_s)
    for candidate in dict.fromkeys((broker, *sorted(among))):
        if await leads_to(link, candidate):
            return candidate
    raise AdapterError(f"{address} describes the configs of no broker")


def describe_wrong_address(broker: int, reached: int) -> str:
    return f"broker {broker}'s address leads to broker {reached}"


async def check_address(pool: LinkPool, broker: int, timeout_s: float = _QUICK_TIMEOUT_S) -> str | None:
    """Return what is wrong with a broker's address, or None if it is right or the responses do not say.

    Raises ConnectError or NoResponseError. A stopped broker is skipped, because its address may have been reused.
    """
    if (address := pool.known().get(broker)) is None:
        return None
    try:
        reached = await find_reached_broker(pool, broker, address, pool.known(), timeout_s)
    except ConnectError, NoResponseError:
        raise
    except AdapterError:
        return None
    return None if reached == broker else f"{describe_wrong_address(broker, reached)}; {WRONG_ADDRESS_ADVICE}"
