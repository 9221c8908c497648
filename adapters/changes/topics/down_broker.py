"""Removes the overrides of a broker that is down, which may be what keeps it from starting.

Other brokers reject a request for its configs, so only a direct request to the active KRaft controller works.
"""

from collections.abc import Awaitable, Callable, Sequence

from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.requests.change_result import ChangeResult
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import ConfigError, ConnectError, NoResponseError


async def alter_on_controllers(
    admin: BrokerAdmin,
    broker: str,
    controllers: Sequence[Address],
    send: Callable[[Link], Awaitable[ChangeResult]],
) -> ChangeResult:
    """Try each controller until the active one responds. Raises AdapterError if none does."""
    if not controllers:
        raise ConfigError(
            f"Broker {broker} is not active, so only the controller can remove its overrides. "
            "Add --bootstrap-controller with the addresses of all controllers."
        )
    failures = []
    cause = None
    for address in controllers:
        try:
            result = await admin.controller_client.on_broker(ApiKey.INCREMENTAL_ALTER_CONFIGS, address, send)
        except ConnectError as error:
            failures.append(str(error).rstrip("."))
            cause = cause or error.cause
            continue
        if result.code != ErrorCode.NOT_CONTROLLER:
            return result
        failures.append(f"{address} is not the active controller")
    message = f"{'; '.join(failures)}. List all controllers in --bootstrap-controller."
    raise NoResponseError(message).with_cause(cause)
