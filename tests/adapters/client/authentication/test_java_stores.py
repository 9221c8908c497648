"""JKS and PKCS12 stores from keytool and OpenSSL: every variant, every password error, the limits, and fuzzing."""

import random
import re
import ssl
import struct
import subprocess
import sys
import tempfile
import tracemalloc
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import Any, Final

import pytest

from ktui.adapters.client.authentication import tls
from ktui.adapters.client.authentication.client_properties import parse_security
from ktui.adapters.client.authentication.der import Element, parse_der
from ktui.adapters.client.authentication.java_stores import model
from ktui.adapters.client.authentication.java_stores.rc2 import decrypt_rc2_cbc
from ktui.adapters.client.authentication.security import OAuthLogin, TlsSettings
from ktui.adapters.client.authentication.tls import create_ssl_context
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.connections.connection import ConnectionOpener
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import ConfigError, ConnectError
from ktui.adapters.common.secret import Secret
from ktui.adapters.common.web_address import parse_web_address
from ktui.adapters.connectors.worker import ConnectWorker
from ktui.adapters.schemas.subjects import SubjectRegistry
from tests.adapters.client.connections.stub import Stub, running
from tests.adapters.client.http.http_stub import serving
from tests.support.keytool_stores import KEY_PASSWORD, PASSWORD, STORES, VARIANTS
from tests.support.patience import PATIENCE_S
from tests.support.sweeps import sweep
from tests.support.zk_config_files import read_zk_text

CERTIFICATES: Final = STORES.parent
CA: Final = (STORES / "ca.pem").read_text()
JKS_HEADER: Final = b"\xfe\xed\xfe\xed\0\0\0\2"


def settings(*lines: str) -> TlsSettings:
    return parse_security("\n".join(("security.protocol=SSL", *lines)), "client.properties").tls


def keystore(path: Path, password: str = PASSWORD) -> str:
    return f"ssl.keystore.location={path}\nssl.keystore.password={password}"


def truststore(path: Path, password: str = PASSWORD) -> str:
    return f"ssl.truststore.location={path}\nssl.truststore.password={password}"


def error_of(*lines: str) -> str:
    with pytest.raises(ConfigError) as caught:
        create_ssl_context(settings(*lines))
    assert "secret" not in str(caught.value)
    return str(caught.value)


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> ssl.SSLContext:
    """Return a server context that requires a client certificate from `ca`."""
    identity = settings(keystore(STORES / "server.jks")).identity
    assert identity is not None
    file = tmp_path_factory.mktemp("server") / "server.pem"
    file.write_text(identity.reveal())
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(file)
    context.load_verify_locations(cadata=CA)
    context.verify_mode = ssl.CERT_REQUIRED
    return context


def authenticated_name(client: ssl.SSLContext, server: ssl.SSLContext) -> str:
    """Run a handshake in memory, and return the common name that the server saw."""
    to_server = ssl.MemoryBIO()
    to_client = ssl.MemoryBIO()
    client_end = client.wrap_bio(to_client, to_server, server_hostname="localhost")
    server_end = server.wrap_bio(to_server, to_client, server_side=True)
    for end in (client_end, server_end) * 3:
        with suppress(ssl.SSLWantReadError):
            end.do_handshake()
    peer: Any = server_end.getpeercert()
    return str(peer["subject"][0][0][1])


@pytest.mark.slow
@pytest.mark.parametrize("name", VARIANTS)
def test_mtls_authentication_succeeds_with_every_java_keystore_variant(
    name: str, server: ssl.SSLContext
) -> None:
    loaded = settings(VARIANTS[name].properties())
    assert authenticated_name(create_ssl_context(loaded), server) == VARIANTS[name].common_name
    assert "PRIVATE" not in repr(loaded)


@pytest.mark.parametrize("name", ["rsa.jks", "rsa.p12"])
def test_only_the_leaf_certificate_is_trusted_if_a_keystore_is_used_as_a_truststore(name: str) -> None:
    trusted = settings(truststore(STORES / name)).trusted or ""
    assert trusted.count("BEGIN") == 1
    assert trusted != CA


@pytest.mark.slow
def test_ca_certificate_bundled_with_a_key_in_a_pkcs12_file_is_not_trusted(tmp_path: Path) -> None:
    file = tmp_path / "key.p12"
    client = CERTIFICATES / "client.pem"
    command = ["openssl", "pkcs12", "-export", "-passout", f"pass:{PASSWORD}", "-out", str(file)]
    subprocess.run([*command, "-in", str(client), "-certfile", str(STORES / "ca.pem")], check=True)
    trusted = settings(truststore(file)).trusted or ""
    assert (trusted.count("BEGIN"), CA in trusted) == (1, False)


@pytest.mark.slow
@pytest.mark.parametrize("name", ["several.jks", "several.p12"])
def test_ssl_keystore_alias_overrides_the_automatic_choice_among_several_keys(name: str) -> None:
    stores = (keystore(STORES / name), truststore(STORES / "trust.jks"))
    chosen = settings(*stores)
    named = settings(*stores, "ssl.keystore.alias=b-foreign")
    assert re.fullmatch(
        r"key 'ec' of .*'b-foreign'.*; set ssl.keystore.alias to use another", chosen.key_choice
    )
    assert (named.identity != chosen.identity, named.key_choice) == (True, "")
    assert "has no key with the alias 'x', only '" in error_of(*stores, "ssl.keystore.alias=x")


async def test_error_suggests_ssl_keystore_alias_if_the_server_rejects_the_automatically_chosen_key() -> None:
    other = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    other.load_cert_chain(CERTIFICATES / "server.pem")
    other.verify_mode = ssl.CERT_REQUIRED
    properties = f"{keystore(STORES / 'several.jks')}\n{truststore(CERTIFICATES / 'authority.pem')}"
    opener = ConnectionOpener(parse_security(f"security.protocol=SSL\n{properties}", "client.properties"))
    async with running(stub := Stub(tls=other)):
        with pytest.raises(ConnectError, match=r"client certificate.*set ssl\.keystore\.alias"):
            await opener.open(stub.address, timeout_s=PATIENCE_S)


@pytest.mark.slow
@pytest.mark.parametrize(
    "options",
    [
        "",
        "-keypbe PBE-SHA1-3DES -certpbe PBE-SHA1-3DES -macalg sha1",
        "-keypbe AES-128-CBC -certpbe DES-EDE3-CBC -macalg sha512",
        "-keypbe NONE -certpbe NONE -nomac",
    ],
)
@pytest.mark.parametrize("password", ["", "Schlüssel €"])
def test_pkcs12_stores_from_openssl_are_loaded(options: str, password: str, tmp_path: Path) -> None:
    def export(name: str, *arguments: object) -> Path:
        command = ["openssl", "pkcs12", "-export", "-passout", f"pass:{password}", *options.split()]
        subprocess.run(
            [*command, "-out", tmp_path / name, *map(str, arguments)], check=True, capture_output=True
        )
        return tmp_path / name

    authority = CERTIFICATES / "authority.pem"
    loaded = settings(
        keystore(export("key.p12", "-in", CERTIFICATES / "client.pem", "-certfile", authority), password),
        truststore(export("trust.p12", "-nokeys", "-in", authority), password),
    )
    create_ssl_context(loaded)
    assert loaded.trusted == authority.read_text()
    assert loaded.identity is not None
    assert loaded.identity.reveal().count("BEGIN CERTIFICATE") == 2


@pytest.mark.slow
def test_ber_encoded_pkcs12_truststore_is_loaded(tmp_path: Path) -> None:
    def as_ber(element: Element) -> bytes:
        if element.children:
            return bytes([element.tag, 0x80]) + b"".join(map(as_ber, element.children)) + b"\0\0"
        if element.tag != 0x04:
            return element.encoded
        return b"\x24\x80" + b"".join(bytes([4, 1, byte]) for byte in element.octets()) + b"\0\0"

    file = tmp_path / "ber.p12"
    file.write_bytes(as_ber(parse_der((STORES / "trust.p12").read_bytes())))
    assert settings(truststore(file)).trusted == CA


@pytest.mark.parametrize(
    ("key", "plain", "encrypted"),
    [
        ("ffffffffffffffff", "ffffffffffffffff", "278b27e42e2f0d49"),
        ("3000000000000000", "1000000000000001", "30649edf9be7d2c2"),
        ("88bca90e90875a7f0f79c384627bafb2", "0000000000000000", "2269552ab0f85ca6"),
    ],
)
def test_rc2_decryption_matches_the_test_vectors_of_rfc_2268(key: str, plain: str, encrypted: str) -> None:
    assert decrypt_rc2_cbc(bytes.fromhex(key), bytes(8), bytes.fromhex(encrypted)).hex() == plain


BAD_PASSWORD: Final = "is wrong, or the file is damaged"
LOCKED_KEY: Final = "has a private key that cannot be decrypted"


@pytest.mark.parametrize(
    ("properties", "message"),
    [
        (
            truststore(STORES / "trust.jks", "wrong-secret"),
            f"cannot be opened: ssl.truststore.password {BAD_PASSWORD}",
        ),
        (
            truststore(STORES / "trust.p12", "wrong-secret"),
            f"cannot be opened: ssl.truststore.password {BAD_PASSWORD}",
        ),
        (truststore(STORES / "trust.p12", ""), "cannot be opened: set ssl.truststore.password"),
        (
            keystore(STORES / "rsa.jks", "wrong-secret"),
            f"cannot be opened: ssl.keystore.password {BAD_PASSWORD}",
        ),
        (
            keystore(STORES / "rsa.p12", "wrong-secret"),
            f"cannot be opened: ssl.keystore.password {BAD_PASSWORD}",
        ),
        (
            keystore(STORES / "rsa.jks", f"{PASSWORD}\xa0"),
            "is wrong (the password contains a no-break space)",
        ),
        (keystore(STORES / "rsa.jks", ""), f"{LOCKED_KEY}: set ssl.keystore.password"),
        (keystore(STORES / "ec.jks"), f"{LOCKED_KEY}: set ssl.key.password"),
        (keystore(STORES / "ec-key-password.p12"), f"{LOCKED_KEY}: set ssl.key.password"),
        (keystore(STORES / "ec.jks") + "\nssl.key.password=wrong-secret", f"ssl.key.password {BAD_PASSWORD}"),
        (
            keystore(STORES / "ec.p12") + f"\nssl.key.password={KEY_PASSWORD}",
            f"ssl.key.password {BAD_PASSWORD}",
        ),
        (keystore(STORES / "trust.jks"), "contains no private key with a certificate"),
    ],
    ids=lambda text: re.sub(r".*/|\W+", " ", text)[:40],
)
def test_error_for_a_wrong_or_missing_keystore_password_says_which_setting_to_fix(
    properties: str, message: str
) -> None:
    error = error_of(properties)
    assert re.match(r"client.properties: line 2: ssl.\w+.location: /", error)
    assert message in error


def test_pem_truststore_loads_despite_an_unresolvable_truststore_password() -> None:
    assert settings("config.providers=file", truststore(STORES / "ca.pem", "${file:/a:b}")).trusted == CA


@pytest.mark.slow
def test_zookeeper_tls_config_loads_java_keystores(server: ssl.SSLContext, tmp_path: Path) -> None:
    (tmp_path / "password").write_text(f"{PASSWORD}\n")
    text = (
        f"ssl.trustStore.location={STORES / 'trust.p12'}\nssl.trustStore.passwordPath={tmp_path / 'password'}\n"
        f"ssl.keyStore.location={STORES / 'several.jks'}\nssl.keyStore.password={PASSWORD}\n"
    )
    config = read_zk_text(text)
    assert config.tls is not None
    assert authenticated_name(config.tls.context(), server) == "ec"
    assert PASSWORD not in repr(config)
    with pytest.raises(ConfigError, match=rf"zookeeper\.ssl\.truststore\.password {BAD_PASSWORD}"):
        read_zk_text(f"{text}ssl.trustStore.password=x")


@pytest.mark.slow
async def test_schema_registry_and_connect_clients_use_the_java_keystores_from_the_client_config(
    server: ssl.SSLContext,
) -> None:
    security = parse_security(VARIANTS["jks-ec-key-password"].properties(), "client.properties")
    target = ConnectionConfig((Address("127.0.0.1", 1),), security=security)
    with serving(server) as web:
        web.responses.update({"/subjects": b'["a"]', "/": b'{"kafka_cluster_id": "id"}'})
        url = f"https://127.0.0.1:{web.port}"
        assert SubjectRegistry(url, PATIENCE_S, None, target.registry_trust(url)).names() == ("a",)
        worker = ConnectWorker(
            parse_web_address(url, ""), timeout_s=PATIENCE_S, tls=target.registry_trust(url)
        )
        assert await worker.cluster_id() == "id"


@pytest.mark.slow
def test_truststore_for_the_oauth_token_endpoint_is_read_from_the_jaas_options() -> None:
    options = f'ssl.truststore.location="{STORES / "trust.p12"}" ssl.truststore.password="{PASSWORD}"'
    login = parse_security(
        "security.protocol=SASL_SSL\nsasl.mechanism=OAUTHBEARER\n"
        "sasl.oauthbearer.token.endpoint.url=https://127.0.0.1/token\n"
        f'sasl.jaas.config=OAuthBearerLoginModule required clientId="a" clientSecret="b" {options};',
        "client.properties",
    ).login
    assert isinstance(login, OAuthLogin)
    assert login.tls is not None
    assert login.tls.trusted == CA


@pytest.fixture
def written(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> list[str]:
    """Take the path that macOS takes, and return the content of each file that is passed to the ssl module."""
    contents: list[str] = []
    load = ssl.SSLContext.load_cert_chain

    def recording(context: ssl.SSLContext, path: str, **options: Any) -> None:
        assert Path(path).parent == tmp_path
        contents.append(Path(path).read_text())
        load(context, path, **options)

    monkeypatch.setattr(tls, "_DESCRIPTORS", tmp_path / "missing")
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))
    monkeypatch.setattr(ssl.SSLContext, "load_cert_chain", recording)
    return contents


@pytest.mark.parametrize("name", ["jks-rsa", "pkcs12-key-password"])
def test_keystore_key_is_encrypted_in_its_temporary_file_if_memfd_is_unavailable(
    name: str, server: ssl.SSLContext, written: list[str], tmp_path: Path
) -> None:
    context = create_ssl_context(settings(VARIANTS[name].properties()))
    assert authenticated_name(context, server) == VARIANTS[name].common_name
    assert re.findall(r"BEGIN (.*KEY)", "".join(written)) == ["ENCRYPTED PRIVATE KEY"]
    assert list(tmp_path.iterdir()) == []


@pytest.mark.slow
def test_pem_key_is_encrypted_in_its_temporary_file_if_memfd_is_unavailable(written: list[str]) -> None:
    plain, encrypted = ((CERTIFICATES / name).read_text() for name in ("client.pem", "client-encrypted.pem"))
    create_ssl_context(TlsSettings(identity=Secret(plain + encrypted)))
    with pytest.raises(ConfigError, match=r"the private key requires ssl\.key\.password"):
        create_ssl_context(TlsSettings(identity=Secret(encrypted + plain)))
    assert re.findall(r"BEGIN (.*KEY)", "".join(written)) == ["ENCRYPTED PRIVATE KEY"] * 2


@pytest.mark.skipif(sys.platform != "linux", reason="needs memfd_create")
@pytest.mark.parametrize("is_portable_build", [False, True])
def test_loading_a_private_key_on_linux_needs_no_temporary_directory(
    is_portable_build: bool, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    if is_portable_build:
        monkeypatch.delattr("os.memfd_create", raising=False)
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path / "missing"))
    create_ssl_context(settings(VARIANTS["jks-rsa"].properties()))


def test_private_key_is_loaded_through_an_encrypted_file_if_memfd_create_is_denied(
    written: list[str], monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    def deny(name: str) -> int:
        raise PermissionError

    monkeypatch.setattr(tls, "_DESCRIPTORS", tmp_path)
    monkeypatch.setattr("os.memfd_create", deny, raising=False)
    create_ssl_context(settings(VARIANTS["jks-rsa"].properties()))
    assert re.findall(r"BEGIN (.*KEY)", "".join(written)) == ["ENCRYPTED PRIVATE KEY"]


@pytest.mark.slow
def test_reading_a_jks_keystore_does_not_import_the_cryptography_package() -> None:
    script = (
        "import sys; from ktui.adapters.client.authentication import client_properties, tls\n"
        f"client_properties.parse_security({VARIANTS['jks-rsa'].properties()!r}, 'f')\n"
        "sys.exit('cryptography' in sys.modules)"
    )
    subprocess.run([sys.executable, "-c", script], check=True)


def encode(tag: int, *parts: bytes) -> bytes:
    content = b"".join(parts)
    return bytes([tag, 0x84]) + len(content).to_bytes(4, "big") + content


def with_mac_iterations(count: int) -> bytes:
    root = parse_der((STORES / "trust.p12").read_bytes())
    mac = encode(
        0x30, root[2][0].encoded, root[2][1].encoded, encode(2, count.to_bytes(8, "big", signed=True))
    )
    return encode(0x30, root[0].encoded, root[1].encoded, mac)


def jks_with_certificates(count: int) -> bytes:
    der = ssl.PEM_cert_to_DER_cert(CA)
    entry = struct.pack(">IHQH5sI", 2, 0, 0, 5, b"X.509", len(der)) + der
    return JKS_HEADER + struct.pack(">I", count) + entry * count + bytes(20)


OVER_A_LIMIT: Final = {
    "is larger than 2 MiB": JKS_HEADER + bytes(model.MAX_STORE_BYTES),
    "has more than 2,000 keys and certificates": jks_with_certificates(model.MAX_ENTRIES + 1),
    "needs more than 5,000,000 iterations": with_mac_iterations(2**62),
    "is damaged: an iteration count is not positive": with_mac_iterations(-1),
    "is damaged: the data is truncated": JKS_HEADER + b"\xff" * 4,
    "is damaged: the structure is too complex": b"\x30\x80\x02\x01\x03" + b"\x30\x80" * 100_000,
    "damaged: the structure is too complex": encode(0x30, b"\x02\x01\x03", b"\x05\x00" * 100_000),
}


@pytest.mark.slow
@pytest.mark.parametrize("message", OVER_A_LIMIT)
def test_truststore_is_rejected_if_it_exceeds_a_resource_limit_of_the_parser(
    message: str, tmp_path: Path
) -> None:
    (tmp_path / "store").write_bytes(OVER_A_LIMIT[message])
    assert message in error_of(truststore(tmp_path / "store"))


@pytest.mark.slow
def test_keystore_is_rejected_if_its_total_key_derivation_iterations_exceed_the_limit(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    """The MAC, the certificates and each key take 10,000 iterations each."""
    file = tmp_path / "store"
    file.write_bytes((STORES / "several.p12").read_bytes() + b"not cached")
    monkeypatch.setattr(model, "MAX_ITERATIONS", 19_999)
    assert "needs more than 19,999 iterations" in error_of(keystore(file))
    file.write_bytes(file.read_bytes() + b" again")
    monkeypatch.setattr(model, "MAX_ITERATIONS", 20_000)
    assert "needs more than 20,000 iterations" in error_of(keystore(file), "ssl.key.password=wrong")


@pytest.mark.slow
@pytest.mark.parametrize("setting", ["ssl.keystore.password", "ssl.key.password"])
def test_retrying_a_wrong_keystore_password_returns_the_cached_error(
    setting: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    lines = (keystore(STORES / "rsa.p12"), f"{setting}=outdated")
    first = error_of(*lines)
    monkeypatch.setattr(model, "MAX_ITERATIONS", 0)
    assert error_of(*lines) == first


def mutations(data: bytes, rng: random.Random, count: int) -> Iterator[bytes]:
    """Yield copies with flipped bits, extreme lengths, and removed, repeated or truncated ranges."""
    for _ in range(count):
        mutated = bytearray(data)
        for _ in range(rng.randint(1, 3)):
            at = rng.randrange(len(mutated) // rng.choice((1, 1, 20)) + 1)
            end = at + rng.choice((1, 2, 4, 64))
            match rng.randrange(6):
                case 0 | 1:
                    mutated[at : at + 1] = bytes(
                        byte ^ 1 << rng.randrange(8) for byte in mutated[at : at + 1]
                    )
                case 2:
                    mutated[at : at + 4] = rng.choice(
                        (b"\xff" * 4, b"\x7f\xff\xff\xff", bytes(4), rng.randbytes(4))
                    )
                case 3:
                    del mutated[at:end]
                case 4:
                    mutated[at:at] = mutated[at:end]
                case _:
                    del mutated[at + rng.randrange(len(data)) :]
        yield bytes(mutated)


@pytest.mark.slow
@pytest.mark.extended(unless=["0-*"])
@pytest.mark.parametrize("name", ["several.jks", "rsa.jks", "trust-open.p12", "openssl"])
@pytest.mark.parametrize("seed", range(5))
def test_randomly_corrupted_keystores_raise_only_config_errors_and_use_bounded_memory(
    name: str, seed: int, tmp_path: Path
) -> None:
    """No store password is given, so that damage gets past the integrity check and reaches the parsers."""
    file = tmp_path / "store"
    if name == "openssl":
        options = "-export -nomac -iter 2 -passout pass: -certpbe PBE-SHA1-3DES -keypbe AES-256-CBC -in"
        command = ["openssl", "pkcs12", *options.split(), str(CERTIFICATES / "client.pem")]
        data = subprocess.run(command, check=True, capture_output=True).stdout
        key_password = ""
    else:
        data = (STORES / name).read_bytes()
        key_password = PASSWORD
    store = truststore(file, "") if name.startswith("trust") else keystore(file, "")
    lines = (
        store,
        f"ssl.key.password={key_password}",
        *([] if "trust" in name else [truststore(STORES / "ca.pem")]),
    )
    file.write_bytes(data)
    create_ssl_context(settings(*lines))
    errors: set[str] = set()
    tracemalloc.start()
    try:
        for mutated in sweep(list(mutations(data, random.Random(seed), 120)), one_in=4):
            file.write_bytes(mutated)
            try:
                create_ssl_context(settings(*lines))
            except ConfigError as error:
                errors.add(str(error))
        peak = tracemalloc.get_traced_memory()[1]
    finally:
        tracemalloc.stop()
    assert len(errors) > 2
    assert [error for error in errors if not error.isprintable() or not error.startswith("client.prop")] == []
    assert peak < 20 << 20, "reading a file reserves up to 16 MiB"
