"""Protocol versions, cipher suites and revocation lists are enforced in real handshakes."""

import ssl
from contextlib import suppress
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
from cryptography import x509
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat

from ktui.adapters.client.authentication.client_properties import parse_security
from ktui.adapters.client.authentication.tls import create_https_context, create_ssl_context
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.errors import ConfigError
from ktui.tui.connect.form_values import form_tls_settings, prefilled_fields
from ktui.tui.connect.pasted import parse_connection_text
from tests.support.zk_config_files import read_zk_text

TLS = "security.protocol=SSL\nssl.ca.location=ca.pem\n"
OLD = ssl.TLSVersion.TLSv1_2
NEW = ssl.TLSVersion.TLSv1_3
SUITE = "ssl.cipher.suites=TLS_ECDHE_ECDSA_WITH_"


@pytest.fixture(autouse=True)
def certificates(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Write a CA, a broker's certificate, and revocation lists with and without that certificate."""
    monkeypatch.chdir(tmp_path)
    key = ec.generate_private_key(ec.SECP256R1())
    issuer = x509.Name.from_rfc4514_string("CN=ca")
    start, end = (datetime.now(UTC) + timedelta(days) for days in (-1, 1))
    Path("key.pem").write_bytes(key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption()))
    for serial, name in enumerate(("ca", "broker"), 1):
        subject = x509.Name.from_rfc4514_string(f"CN={name}")
        builder = x509.CertificateBuilder(issuer, subject, key.public_key(), serial, start, end)
        builder = builder.add_extension(x509.BasicConstraints(name == "ca", None), critical=True)
        Path(f"{name}.pem").write_bytes(builder.sign(key, SHA256()).public_bytes(Encoding.PEM))
    for serial, name in enumerate(("revoked", "unrelated"), 2):
        entry = x509.RevokedCertificateBuilder(serial, start).build()
        crl = x509.CertificateRevocationListBuilder(issuer, start, end).add_revoked_certificate(entry)
        Path(f"{name}.pem").write_bytes(crl.sign(key, SHA256()).public_bytes(Encoding.PEM))


def negotiated(client: ssl.SSLContext, newest: ssl.TLSVersion = OLD) -> str:
    """Return the version and suite that the server sees, or "refused"."""
    server = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    server.load_cert_chain("broker.pem", "key.pem")
    server.maximum_version = newest
    up = ssl.MemoryBIO()
    down = ssl.MemoryBIO()
    ends = client.wrap_bio(down, up, server_hostname="broker"), server.wrap_bio(up, down, server_side=True)
    try:
        for end in ends * 3:
            with suppress(ssl.SSLWantReadError):
                end.do_handshake()
    except ssl.SSLError:
        return "refused"
    return f"{ends[1].version()} {ends[1].cipher()}"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("line", "newest", "expected"),
    [
        ("ssl.enabled.protocols=TLSv1.3", OLD, "refused"),
        ("ssl.enabled.protocols=TLSv1.3", NEW, "TLSv1.3"),
        ("ssl.enabled.protocols=TLSv1.2, TLSv1.1,TLSv1", NEW, "TLSv1.2"),
        ("ssl.protocol=TLSv1.3", OLD, "TLSv1.2"),
        (f"{SUITE}AES_128_GCM_SHA256", NEW, "ECDHE-ECDSA-AES128-GCM-SHA256"),
        (f"{SUITE}AES_256_CBC_SHA384", NEW, "ECDHE-ECDSA-AES256-SHA384"),
        (f"{SUITE}CHACHA20_POLY1305_SHA256", NEW, "ECDHE-ECDSA-CHACHA20-POLY1305"),
        ("ssl.cipher.suites=TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256", NEW, "refused"),
        ("ssl.cipher.suites=TLS_AES_256_GCM_SHA384", OLD, "refused"),
        ("ssl.cipher.suites=ECDHE+AESGCM:!AES256", OLD, "AES128-GCM"),
        ("ssl.cipher.suites=ECDHE+AESGCM", NEW, "TLSv1.3"),
        ("ssl.crl.location=revoked.pem", NEW, "refused"),
        ("ssl.crl.location=unrelated.pem", NEW, "TLSv1.3"),
    ],
)
def test_restriction_applies_from_a_file_and_from_pasted_settings(
    line: str, newest: ssl.TLSVersion, expected: str
) -> None:
    fields = prefilled_fields(parse_connection_text(TLS + line))
    for settings in (
        parse_security(TLS + line, "file").tls,
        form_tls_settings({f.key: f.value for f in fields}),
    ):
        assert expected in negotiated(create_ssl_context(settings), newest)


@pytest.mark.parametrize("name", ["missing.pem", "key.pem", "broker.pem", "ca.pem"])
def test_file_that_is_no_revocation_list_is_rejected(name: str) -> None:
    with pytest.raises(ConfigError, match=r"ssl\.crl\.location"):
        create_ssl_context(parse_security(f"{TLS}ssl.crl.location={name}", "file").tls)


@pytest.mark.slow
def test_restrictions_for_brokers_do_not_apply_to_https() -> None:
    target = ConnectionConfig(security=parse_security(f"{TLS}ssl.crl.location=revoked.pem", "file"))
    context = create_https_context(target.registry_trust("https://127.0.0.1"))
    assert context is not None
    assert negotiated(context) != "refused"


@pytest.mark.slow
@pytest.mark.parametrize("name", ["zookeeper.ssl.enabled.protocols", "ssl.enabledProtocols"])
def test_zookeeper_restrictions_apply(name: str) -> None:
    tls = read_zk_text(f"zookeeper.ssl.truststore.location=ca.pem\n{name}=TLSv1.3").tls
    assert tls is not None
    assert [negotiated(tls.context(), newest) == "refused" for newest in (OLD, NEW)] == [True, False]
