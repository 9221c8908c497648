"""Keeps automatic requests from repeating a handshake that a discovered controller's listener cannot complete."""

from collections.abc import Awaitable, Callable
from typing import Final

from ktui.adapters.client.connections.gate.refusals import Refusals
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import AuthenticationError, ConnectError, ConnectStep, FailureKind

_MISMATCHES: Final = frozenset({FailureKind.TLS_REQUIRED, FailureKind.SASL_REQUIRED, FailureKind.SASL})


async def unless_mismatched[T](
    mismatches: Refusals[ConnectError],
    address: Address,
    connect: Callable[[], Awaitable[T]],
    check_port: Callable[[], Awaitable[None]],
) -> T:
    """Call `connect`, or raise the address's remembered ConnectError.

    That error shows that the node is running, so `check_port` must confirm it. Kafka logs no empty connection.
    """
    if (remembered := mismatches.recall(address)) is not None:
        await check_port()
        raise remembered from None
    try:
        connection = await connect()
    except ConnectError as error:
        if _is_mismatch(error):
            mismatches.remember(address, error)
        raise
    mismatches.forget(address)
    return connection


def _is_mismatch(error: ConnectError) -> bool:
    """Return whether the listener's security differs. Rejected credentials have a backoff of their own."""
    if error.step is ConnectStep.TLS:
        return not error.is_silent
    return error.kind in _MISMATCHES and not isinstance(error, AuthenticationError)
