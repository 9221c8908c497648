"""SaslHandshake (17): the SASL mechanisms that a listener offers."""

from ktui.adapters.client.connections.codec import ApiKey, exchange
from ktui.adapters.client.connections.link import Link


async def enabled_mechanisms(link: Link) -> tuple[str, ...]:
    """Return the listener's SASL mechanisms, which are empty if it does not use SASL.

    The broker rejects any further request on the same connection.
    """
    response = await exchange(link, ApiKey.SASL_HANDSHAKE, {"mechanism": ""})
    return tuple(response.mechanisms)
