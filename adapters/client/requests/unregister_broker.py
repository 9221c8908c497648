"""UnregisterBroker (64): removes a broker's registration from a KRaft cluster."""

from ktui.adapters.client.connections.codec import ApiKey, exchange
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.requests.change_result import ChangeResult


async def unregister_broker(link: Link, broker_id: int) -> ChangeResult:
    """Unregister a broker. Raises NotSupportedError in ZooKeeper mode."""
    return ChangeResult.from_entry(await exchange(link, ApiKey.UNREGISTER_BROKER, {"broker_id": broker_id}))
