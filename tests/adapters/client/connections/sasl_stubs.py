"""Stub brokers and token endpoints for SASL tests."""

import ssl
import struct
from collections.abc import Iterator
from contextlib import contextmanager

from tests.adapters.client.connections.stub import Responder, Stub
from tests.support.network.http_server import HttpServer, QuietHandler

HANDSHAKE = 17
AUTHENTICATE = 36
PLAIN = """
security.protocol=SASL_PLAINTEXT
sasl.mechanism=PLAIN
sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="alice" password="s3cret";
"""


def text(value: str | None) -> bytes:
    return struct.pack(">h", -1) if value is None else struct.pack(">h", len(value)) + value.encode()


def handshake_response(*mechanisms: str, error: int = 0) -> bytes:
    return struct.pack(">hi", error, len(mechanisms)) + b"".join(map(text, mechanisms))


def verdict(error: int = 0, message: str | None = None, data: bytes = b"", lifetime_ms: int = 0) -> bytes:
    return (
        struct.pack(">h", error)
        + text(message)
        + struct.pack(">i", len(data))
        + data
        + struct.pack(">q", lifetime_ms)
    )


def stub(authenticate: Responder | bytes, handshake: bytes | None = None) -> Stub:
    return Stub(
        responses={
            HANDSHAKE: handshake or handshake_response("PLAIN", "OAUTHBEARER"),
            AUTHENTICATE: authenticate,
        }
    )


class TokenEndpoint(QuietHandler):
    reply: tuple[int, bytes] = (200, b'{"access_token": "t1", "expires_in": 3600}')
    received: list[tuple[str | None, bytes]]
    url: str
    moved_to = ""

    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers["Content-Length"] or 0))
        self.received.append((self.headers["Authorization"], body))
        status, payload = self.reply
        self.send_response(status)
        if self.moved_to:
            self.send_header("Location", self.moved_to)
        self.end_headers()
        self.wfile.write(payload)

    do_GET = do_POST


@contextmanager
def another_endpoint(tls: ssl.SSLContext | None = None) -> Iterator[type[TokenEndpoint]]:
    class Endpoint(TokenEndpoint):
        pass

    Endpoint.received = []
    with HttpServer(Endpoint, tls) as server:
        Endpoint.url = f"{server.url}/token"
        yield Endpoint


def oauth(url: str) -> str:
    return f"""
security.protocol=SASL_PLAINTEXT
sasl.mechanism=OAUTHBEARER
sasl.oauthbearer.token.endpoint.url={url}
sasl.jaas.config=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required \\
  clientId="me" clientSecret="passphrase" scope="kafka" extension_logicalCluster="lkc-1";
"""
