"""Certificates and server contexts for TLS tests."""

import ssl
from pathlib import Path

CERTIFICATES = Path(__file__).parents[3] / "support" / "certificates"
CA_FILE = CERTIFICATES / "authority.pem"
TRUST = f"ssl.truststore.type=PEM\nssl.truststore.location={CA_FILE}\n"


def server(certificate: str = "server.pem", *, wants_client: bool = False) -> ssl.SSLContext:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(CERTIFICATES / certificate)
    if wants_client:
        context.verify_mode = ssl.CERT_REQUIRED
        context.load_verify_locations(CA_FILE)
    return context
