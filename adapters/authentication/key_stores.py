"""Loads the trust stores and key stores that Java clients configure, as PEM text.

JKS and PKCS12 stores would need another library, so errors explain how to convert them.
"""

from __future__ import annotations

import re
import shlex
import ssl
from enum import Enum, auto
from pathlib import Path
from typing import Final

from ktui.adapters.authentication.certificate_validity import parse_validity
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.text_files import decode_text_file, is_utf_16, read_bytes

_MAX_STORE_BYTES: Final = 16 << 20
_PEM_BLOCK: Final = re.compile(r"-{5}BEGIN ([A-Z0-9 ]+)-{5}(.*?)-{5}END \1-{5}", re.DOTALL)
_PEM_LINE_LENGTH: Final = 64
_CERTIFICATE_LABELS: Final = frozenset({"CERTIFICATE", "X509 CERTIFICATE"})
_CONVERSION_COMMANDS: Final = {
    "TRUSTED CERTIFICATE": "openssl x509 -in {path} -out {pem}",
    "PKCS7": "openssl pkcs7 -print_certs -in {path} -out {pem}",
    "CMS": "openssl pkcs7 -print_certs -in {path} -out {pem}",
}
"""The conversion command for each kind of PEM certificate block that the ssl module cannot read."""
_JKS_MAGIC: Final = (b"\xfe\xed\xfe\xed", b"\xce\xce\xce\xce")
_SEQUENCE: Final = 0x30
_SIGNED_DATA: Final = b"\x06\x09\x2a\x86\x48\x86\xf7\x0d\x01\x07\x02"
_TEXT: Final = re.compile(rb"[\t\n\r\x20-\x7e]*")
_DETECTABLE_TYPES: Final = frozenset({"", "PEM", "JKS", "PKCS12"})
"""The store types that can be recognized from a file's first bytes."""


class StorePurpose(Enum):
    """The role of a store: it holds either trusted CAs or the client's own certificate and key."""

    TRUST = "trust"
    IDENTITY = "identity"


def read_pem_store(path: str, what: str, role: StorePurpose, *, given_type: str | None = None) -> str:
    """Read a trust store or key store as PEM text. The format is detected from the content, not from `given_type`.

    Raises ConfigError, with conversion instructions if the format is unsupported.
    """
    try:
        data = read_bytes(path, largest=_MAX_STORE_BYTES)
        is_text = b"-----BEGIN " in data or is_utf_16(data)
        text = decode_text_file(data, path, otherwise="latin-1") if is_text else ""
    except ConfigError as error:
        raise ConfigError(f"{what}: {error}") from None
    if text:
        return validate_pem(text, what, role, path=path)
    kind = detect_store_kind(data, given_type)
    if kind is StoreKind.CERTIFICATE and role is StorePurpose.TRUST:
        return ssl.DER_cert_to_PEM_cert(data)
    raise ConfigError(
        f"{what}: {path} {conversion_advice(kind, path, given_type, has_key=role is StorePurpose.IDENTITY)}"
    )


def validate_pem(text: str, what: str, role: StorePurpose, *, path: str = "FILE") -> str:
    """Check that PEM text has the certificate and key that its role requires, and return it normalized.

    Raises ConfigError that says what is missing.
    """
    labels = [label for label, _ in _PEM_BLOCK.findall(text)]
    for label in labels:
        if label in _CONVERSION_COMMANDS:
            instructions = _CONVERSION_COMMANDS[label].format(
                path=_shell_quote(path), pem=_shell_quote(f"{Path(path).stem}-plain.pem")
            )
            raise ConfigError(
                f"{what}: BEGIN {label} blocks are not supported; convert the file ({instructions})"
            )
    normalized = normalize_pem(text, what)
    has_certificate = not _CERTIFICATE_LABELS.isdisjoint(labels)
    has_key = any(label.endswith("PRIVATE KEY") for label in labels)
    if not has_certificate:
        raise ConfigError(f"{what}: no certificate found, only {', '.join(dict.fromkeys(labels))}")
    if role is StorePurpose.IDENTITY and not has_key:
        raise ConfigError(f"{what}: found a certificate but no private key; the PEM file must contain both")
    return normalized


def _shell_quote(path: str) -> str:
    """Quote a path for a shell command. `~` is expanded first, because a shell does not expand it inside quotes."""
    return shlex.quote(str(Path(path).expanduser()))


def normalize_pem(text: str, what: str) -> str:
    """Return the text's PEM blocks with the line breaks that OpenSSL requires.

    Properties files often have a block on one line. Raises ConfigError if there is no block.
    """
    blocks = [_format_pem_block(label, body) for label, body in _PEM_BLOCK.findall(text)]
    if not blocks:
        raise ConfigError(f"{what}: no PEM block (-----BEGIN …-----) found")
    return "".join(blocks)


def _format_pem_block(label: str, body: str) -> str:
    """Return a PEM block with its body wrapped at 64 characters."""
    if ":" in body:  # A traditional encrypted key has headers, whose line breaks matter.
        lines = body.strip().splitlines()
    else:
        packed = "".join(body.split())
        lines = [
            packed[start : start + _PEM_LINE_LENGTH] for start in range(0, len(packed), _PEM_LINE_LENGTH)
        ]
    return "\n".join([f"-----BEGIN {label}-----", *lines, f"-----END {label}-----", ""])


# Detecting the format of a non-PEM store, and explaining how to convert it.
class StoreKind(Enum):
    """The format of a store file that contains no PEM block."""

    EMPTY = auto()
    JKS = auto()
    PKCS12 = auto()
    CERTIFICATE = auto()
    """A single DER certificate, which is the default export format on Windows."""
    KEY = auto()
    PKCS7 = auto()
    TEXT = auto()
    OTHER = auto()


def detect_store_kind(data: bytes, given_type: str | None) -> StoreKind:
    """Detect the format of a non-PEM store from its bytes. `given_type` is used only if they are inconclusive."""
    if not data.strip():
        return StoreKind.EMPTY
    if data.startswith(_JKS_MAGIC):
        return StoreKind.JKS
    if data[0] == _SEQUENCE and len(data) > 1 and data[1] >= 0x80:
        return _detect_der_kind(data)
    is_detectable = (given_type or "").upper() in _DETECTABLE_TYPES
    return StoreKind.TEXT if is_detectable and _TEXT.fullmatch(data) else StoreKind.OTHER


def _detect_der_kind(data: bytes) -> StoreKind:
    """Classify DER data by the start of its outermost sequence (RFC 7292, 5958 and 2315)."""
    if parse_validity(data) is not None:
        return StoreKind.CERTIFICATE
    content = data[2 + (data[1] & 0x7F) :]
    if content.startswith((b"\x02\x01\x00", b"\x02\x01\x01")):
        return StoreKind.KEY
    return StoreKind.PKCS7 if content.startswith(_SIGNED_DATA) else StoreKind.PKCS12


def conversion_advice(kind: StoreKind, path: str, given_type: str | None, *, has_key: bool) -> str:
    """Return the text that follows a store's file name in an error: what the file is and how to convert it.

    `has_key` means that the store must supply a private key.
    """
    source, pem = _shell_quote(path), _shell_quote(f"{Path(path).stem}.pem")
    match kind:
        case StoreKind.EMPTY:
            return "is empty"
        case StoreKind.TEXT:
            return "contains no PEM block: the -----BEGIN …----- line is missing"
        case StoreKind.CERTIFICATE:
            return "is a DER certificate without a private key; use a PEM file that contains both"
        case StoreKind.KEY:
            instructions = f"openssl pkey -inform DER -in {source} -out {pem}"
            return f"is a DER private key; convert it ({instructions}) and append its certificate to the .pem file"
        case StoreKind.PKCS7:
            instructions = f"openssl pkcs7 -inform DER -print_certs -in {source} -out {pem}"
            return f"is a PKCS7 file; convert it ({instructions}) and use the .pem file instead"
        case _:
            return _java_store_advice(kind, path, given_type, pem, has_key=has_key)


def _java_store_advice(kind: StoreKind, path: str, given_type: str | None, pem: str, *, has_key: bool) -> str:
    """Return instructions for converting a JKS, PKCS12 or unrecognized store to PEM."""
    name = (given_type or "JKS").upper() if kind is StoreKind.OTHER else kind.name
    source = _shell_quote(path)
    pkcs12 = source if kind is StoreKind.PKCS12 else _shell_quote(f"{Path(path).stem}.p12")
    to_pkcs12 = f"keytool -importkeystore -srckeystore {source} -destkeystore {pkcs12} -deststoretype PKCS12"
    to_pem = f"openssl pkcs12 {'' if has_key else '-nokeys '}-in {pkcs12} -out {pem}"
    steps = to_pem if kind is StoreKind.PKCS12 else f"{to_pkcs12}; {to_pem}"
    instructions = f"Convert it ({steps}) and use the .pem file with store type PEM"
    return f'is a {name} store, which is not supported. {instructions}. If openssl reports "unsupported", add -legacy'
