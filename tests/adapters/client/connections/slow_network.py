"""Puts stub brokers behind a slow network."""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

from ktui.adapters.client.authentication.security import PLAINTEXT, Security
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.common.addresses import parse_addresses
from tests.adapters.client.connections.sasl_stubs import AUTHENTICATE, HANDSHAKE, handshake_response, verdict
from tests.adapters.client.connections.stub import METADATA, Stub, running
from tests.support.network.slow_link import SlowLink
from tests.support.patience import PATIENCE_S

SHORT_S = 0.4


@asynccontextmanager
async def pool_via_link(
    link: SlowLink, *stubs: Stub, security: Security = PLAINTEXT
) -> AsyncIterator[BrokerPool]:
    """Yield a pool that reaches the stubs through the link, as brokers 1, 2 and so on."""
    async with running(*stubs):
        with link:
            addresses = parse_addresses(link.route(",".join(str(stub.address) for stub in stubs)), "brokers")
            pool = BrokerPool(addresses, security, connect_timeout_s=PATIENCE_S)
            pool.learn(dict(enumerate(addresses, 1)))
            try:
                yield pool
            finally:
                await pool.close()


def with_sasl(lifetime_ms: int = 0) -> Stub:
    accepted = verdict(lifetime_ms=lifetime_ms)
    return Stub(responses={HANDSHAKE: handshake_response("PLAIN"), AUTHENTICATE: accepted, METADATA: b"yes"})
