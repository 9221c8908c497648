"""SaslHandshake (17): which mechanisms a listener offers for a login."""

from __future__ import annotations

from ktui.adapters.client.connections.codec import ApiKey, exchange
from ktui.adapters.client.connections.link import Link


async def enabled_mechanisms(link: Link) -> tuple[str, ...]:
    """Empty: this listener takes no login. Another request on the same connection would be refused."""
    response = await exchange(link, ApiKey.SASL_HANDSHAKE, {"mechanism": ""})
    return tuple(response.mechanisms)
