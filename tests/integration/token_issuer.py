"""An OAuth issuer on loopback that signs RS256 tokens and publishes its key as JWKS."""

import base64
import json
import time
import urllib.parse
from collections import Counter
from typing import Final

from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import padding, rsa

from ktui.adapters.sandbox.listeners import ADMIN
from tests.support.network.http_server import HttpServer, QuietHandler

AUDIENCE: Final = "kafka"
VALID_ASSERTION: Final = "current-assertion"
LIFETIMES_S: Final = {"short": 10, "long": 3_600}
"""The lifetime of tokens for each valid scope."""


def encode(data: bytes) -> str:
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


class TokenIssuer(HttpServer):
    """The issuer, whose `url` is also its name in the tokens."""

    def __init__(self) -> None:
        self.key = rsa.generate_private_key(65_537, 2_048)
        self.issued: Counter[str] = Counter()
        """The number of tokens issued for each scope."""
        super().__init__(_Handler)

    @property
    def url(self) -> str:
        return f"{super().url}/"

    def token(self, lifetime_s: int) -> str:
        now = int(time.time())
        claims = {"sub": ADMIN, "iss": self.url, "aud": AUDIENCE, "iat": now - 600, "exp": now + lifetime_s}
        signed = ".".join(
            encode(json.dumps(part).encode()) for part in ({"alg": "RS256", "kid": "1"}, claims)
        )
        return f"{signed}.{encode(self.key.sign(signed.encode(), padding.PKCS1v15(), hashes.SHA256()))}"


class _Handler(QuietHandler):
    server: TokenIssuer

    def do_GET(self) -> None:
        modulus = encode(self.server.key.public_key().public_numbers().n.to_bytes(256))
        self._respond(200, {"keys": [{"kty": "RSA", "kid": "1", "alg": "RS256", "n": modulus, "e": "AQAB"}]})

    def do_POST(self) -> None:
        form = dict(urllib.parse.parse_qsl(self.rfile.read(int(self.headers["Content-Length"])).decode()))
        if form.get("client_assertion", VALID_ASSERTION) != VALID_ASSERTION:
            self._respond(401, {"error": "invalid_client"})
        elif (lifetime_s := LIFETIMES_S.get(form["scope"])) is None:
            self._respond(400, {"error": "invalid_scope"})
        else:
            self.server.issued[form["scope"]] += 1
            self._respond(200, {"access_token": self.server.token(lifetime_s), "expires_in": lifetime_s})

    def _respond(self, status: int, document: object) -> None:
        self.send_response(status)
        self.end_headers()
        self.wfile.write(json.dumps(document).encode())
