"""Exported certificates and keys are read, or rejected with their format and a fix."""

import random
import shlex
import ssl
import subprocess
from pathlib import Path
from typing import Final

import pytest

from ktui.adapters.client.authentication.key_stores import StoreOptions, StorePurpose, read_store
from ktui.adapters.common.errors import ConfigError

CERTIFICATES: Final = Path(__file__).parents[3] / "support" / "certificates"
CA_FILE: Final = (CERTIFICATES / "authority.pem").read_text(encoding="ascii")
CLIENT: Final = (CERTIFICATES / "client.pem").read_text(encoding="ascii")
KEY_BEGINS: Final = CLIENT.index("-----BEGIN PRIVATE KEY-----")
DER: Final = ssl.PEM_cert_to_DER_cert(CA_FILE)


def read_pem_store(path: str, what: str, role: StorePurpose) -> str:
    """Read a store that needs no password as PEM text. Raises ConfigError."""
    prefix = "ssl.truststore" if role is StorePurpose.TRUST else "ssl.keystore"
    return read_store(path, what, role, StoreOptions(prefix), None).pem.reveal()


def openssl(*words: str, given: bytes) -> bytes:
    return subprocess.run(["openssl", *words], input=given, capture_output=True, check=True).stdout


@pytest.mark.slow
def test_pem_truststore_is_loaded_regardless_of_encoding_and_line_endings(tmp_path: Path) -> None:
    chance = random.Random(3)
    file = tmp_path / "ca.cer"
    for _ in range(60):
        text = (
            chance.choice(("", "subject=Müller\n", "\n \n")) + CA_FILE + chance.choice(("", "\n\n", "# end"))
        )
        text = text.replace("\n", chance.choice(("\n", "\r\n", "\r", " \n")))
        encoding = chance.choice(("utf-8", "utf-8-sig", "latin-1"))
        file.write_bytes(text.encode(encoding))
        assert read_pem_store(str(file), "x", StorePurpose.TRUST) == CA_FILE, (encoding, text)
    file.write_bytes(DER)
    assert read_pem_store(str(file), "x", StorePurpose.TRUST) == CA_FILE


@pytest.mark.parametrize(
    ("data", "role", "message"),
    [
        (b"", StorePurpose.TRUST, "is empty"),
        (b"\n", StorePurpose.IDENTITY, "is empty"),
        (CA_FILE.split("\n", 1)[1].encode(), StorePurpose.TRUST, "the -----BEGIN …----- line is missing"),
        (CA_FILE.encode("utf-16-le"), StorePurpose.TRUST, "If it is PEM text, save it as UTF-8"),
        (CA_FILE.encode(), StorePurpose.IDENTITY,
         "a certificate but no private key; the PEM file must contain"),
        (CLIENT[KEY_BEGINS:].encode(), StorePurpose.IDENTITY, "no certificate found, only PRIVATE KEY"),
        (CLIENT[KEY_BEGINS:].encode(), StorePurpose.TRUST, "no certificate found, only PRIVATE KEY"),
        (DER, StorePurpose.IDENTITY, "is a DER certificate without a private key"),
        (b"\xfe\xed\xfe\xed\0\0\0\2", StorePurpose.TRUST, "is damaged: the data is truncated"),
        (b"\xce\xce\xce\xce\0\0\0\2", StorePurpose.IDENTITY, "is a JCEKS store, which is not supported"),
        (b"\xef\xbf\xbd\0\0\0\2", StorePurpose.TRUST, "is not a JKS, PKCS12 or PEM truststore, or it is damaged"),
        ((CERTIFICATES / "client.p12").read_bytes(), StorePurpose.IDENTITY, "set ssl.keystore.password"),
    ],
)  # fmt: skip
def test_error_for_an_unusable_keystore_says_what_is_wrong_with_the_file(
    data: bytes, role: StorePurpose, message: str, tmp_path: Path
) -> None:
    assert message in error_of(tmp_path, data, role)


def error_of(directory: Path, data: bytes, role: StorePurpose) -> str:
    file = directory / "truststore.x"  # the advice follows the role, never the name
    file.write_bytes(data)
    with pytest.raises(ConfigError) as raised:
        read_pem_store(str(file), "client.properties: line 2: ssl.x.location", role)
    return str(raised.value)


@pytest.mark.slow
def test_openssl_command_suggested_for_an_unsupported_truststore_converts_it_to_valid_pem(
    tmp_path: Path,
) -> None:
    pem = CA_FILE.encode()
    directory = tmp_path / "Application Support"
    directory.mkdir()
    for data in (
        openssl("x509", "-trustout", given=pem),
        openssl("crl2pkcs7", "-nocrl", "-certfile", "/dev/stdin", given=pem),
        openssl("crl2pkcs7", "-nocrl", "-certfile", "/dev/stdin", "-outform", "DER", given=pem),
    ):
        message = error_of(directory, data, StorePurpose.TRUST)
        command = shlex.split(message[message.index("(openssl") + 1 : message.index(".pem)") + 4])
        subprocess.run(command, check=True, capture_output=True, cwd=tmp_path)
        assert read_pem_store(str(tmp_path / command[-1]), "x", StorePurpose.TRUST) == CA_FILE
    key = openssl("pkey", "-outform", "DER", given=CLIENT.encode())
    assert "is a DER private key; convert it (openssl pkey -inform DER" in error_of(
        tmp_path, key, StorePurpose.IDENTITY
    )
