"""Loads the trust stores and key stores that Java clients configure, as PEM text.

PEM, JKS and PKCS12 are read directly. For other formats, the error explains how to convert the file.
"""

import os
import re
import shlex
import ssl
from collections.abc import Callable
from enum import Enum, auto
from pathlib import Path
from typing import Final

from ktui.adapters.client.authentication.certificate_validity import parse_validity
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.password_hints import describe_stray_whitespace
from ktui.adapters.common.secret import Secret
from ktui.adapters.common.suggestions import unbroken
from ktui.adapters.common.text_files import decode_text_file, read_bytes
from ktui.frozen import frozen
lazy from ktui.adapters.client.authentication.java_stores.model import (
    KeyPasswordError,
    PasswordError,
    StoreError,
)
lazy from ktui.adapters.client.authentication.java_stores.reader import client_key, trusted_certificates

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
_HASHED_NAME: Final = "[0-9a-f]" * 8 + ".[0-9]*"
_JKS_MAGIC: Final = b"\xfe\xed\xfe\xed"
_JCEKS_MAGIC: Final = b"\xce\xce\xce\xce"
_PKCS12_HEADER: Final = re.compile(
    rb"\x30(?:[\x00-\x80]|\x81.|\x82..|\x83...|\x84....)\x02\x01\x03", re.DOTALL
)
"""A sequence of any length that starts with version 3 (RFC 7292, 4)."""
_SEQUENCE: Final = 0x30
_SIGNED_DATA: Final = b"\x06\x09\x2a\x86\x48\x86\xf7\x0d\x01\x07\x02"
_TEXT: Final = re.compile(rb"[\t\n\r\x20-\x7e]*")
_DETECTABLE_TYPES: Final = frozenset({"", "PEM", "JKS", "PKCS12"})
"""The store types that can be recognized from a file's first bytes."""


class StorePurpose(Enum):
    """The role of a store: it holds either trusted CAs or the client's own certificate and key."""

    TRUST = "trust"
    IDENTITY = "identity"


class StorePasswordError(ConfigError):
    """Raised when a JKS or PKCS12 password is missing or wrong. `setting` names the property to fix."""

    def __init__(self, message: str, setting: str) -> None:
        super().__init__(message)
        self.setting = setting


@frozen
class StoreOptions:
    """The settings that apply only to JKS and PKCS12 stores."""

    prefix: str = "ssl.keystore"
    """The start of the store's property names, for error messages."""
    read_password: Callable[[], Secret | None] = lambda: None
    """A function, so that an unusable password setting does not matter for a PEM file."""
    key_password: Secret | None = None
    """The key's password, if it differs from the store's."""
    key_password_name: str = "ssl.key.password"
    alias: str | None = None
    trusted: str | None = None
    """The trusted CAs as PEM, which help to choose among several keys."""


@frozen
class LoadedStore:
    """A store's content as PEM text."""

    pem: Secret
    key_choice: str = ""
    """A phrase that says which of several keys was chosen, or an empty string."""


def read_store(
    path: str, what: str, role: StorePurpose, options: StoreOptions, given_type: str | None = None
) -> LoadedStore:
    """Read a trust store or key store. The format is detected from the content, not from `given_type`.

    Raises ConfigError, with conversion instructions if the format is unsupported.
    """
    if role is StorePurpose.TRUST and os.path.isdir(directory := os.path.expanduser(path)):  # noqa: PTH111, PTH112
        return _read_ca_directory(Path(directory), what, options)
    try:
        data = read_bytes(path, largest=_MAX_STORE_BYTES)
        is_java = data.startswith(_JKS_MAGIC) or _PKCS12_HEADER.match(data) is not None
        is_text = not is_java and b"-----BEGIN " in data
        text = decode_text_file(data, path, errors="replace") if is_text else ""
    except ConfigError as error:
        raise ConfigError(f"{what}: {error}") from None
    if is_java:
        return _read_java_store(data, f"{what}: {path}", role, options)
    if text:
        return LoadedStore(Secret(validate_pem(text, what, role, path=path)))
    kind = detect_store_kind(data, given_type)
    if kind is StoreKind.CERTIFICATE and role is StorePurpose.TRUST:
        return LoadedStore(Secret(ssl.DER_cert_to_PEM_cert(data)))
    raise ConfigError(
        f"{what}: {path} {conversion_advice(kind, path, given_type, has_key=role is StorePurpose.IDENTITY)}"
    )


def _read_ca_directory(directory: Path, what: str, options: StoreOptions) -> LoadedStore:
    """Read the CAs that OpenSSL would trust in a directory: the readable files that are named after their hash."""
    certificates = []
    errors = []
    for file in sorted(directory.glob(_HASHED_NAME)):
        try:
            certificates.append(read_store(str(file), what, StorePurpose.TRUST, options).pem.reveal())
        except ConfigError as error:
            errors.append(error)
    if certificates:
        return LoadedStore(Secret("".join(dict.fromkeys(certificates))))
    if errors:
        raise errors[0]
    raise ConfigError(
        f"{what}: the directory {directory} has no readable certificates with hashed names. "
        f"Run `openssl rehash {shlex.quote(str(directory))}`, or name a PEM file"
    )


def _read_java_store(data: bytes, subject: str, role: StorePurpose, options: StoreOptions) -> LoadedStore:
    """Decode a JKS or PKCS12 store. Raises ConfigError, whose message starts with `subject`."""
    password = options.read_password()
    setting = f"{options.prefix}.password"
    try:
        if role is StorePurpose.TRUST:
            return LoadedStore(Secret(trusted_certificates(data, password)))
        key = client_key(data, password, options.key_password, options.alias, options.trusted)
    except PasswordError:
        raise _password_error(f"{subject} cannot be opened", setting, password) from None
    except KeyPasswordError:
        if password or options.key_password:
            setting = options.key_password_name
        failure = f"{subject} has a private key that cannot be decrypted"
        raise _password_error(failure, setting, options.key_password) from None
    except StoreError as error:
        raise ConfigError(f"{subject} {error}") from None
    return LoadedStore(key.pem, key.choice and f"{key.choice}; set {options.prefix}.alias to use another")


def _password_error(failure: str, setting: str, password: Secret | None) -> StorePasswordError:
    """Build the error for a missing or wrong password. The formats cannot distinguish a wrong one from damage."""
    if not password:
        return StorePasswordError(f"{failure}: set {setting}", setting)
    stray = describe_stray_whitespace(password)
    hint = f" (the password {stray})" if stray else ""
    return StorePasswordError(f"{failure}: {setting} is wrong{hint}, or the file is damaged", setting)


def validate_pem(text: str, what: str, role: StorePurpose, *, path: str = "FILE") -> str:
    """Check that PEM text has the certificate and key that its role requires, and return it normalized.

    Raises ConfigError that says what is missing.
    """
    labels = [label for label, _ in _PEM_BLOCK.findall(text)]
    for label in labels:
        if label in _CONVERSION_COMMANDS:
            instructions = unbroken(
                _CONVERSION_COMMANDS[label].format(
                    path=_shell_quote(path), pem=_shell_quote(f"{Path(path).stem}-plain.pem")
                )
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
    JCEKS = auto()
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
    if data.startswith(_JCEKS_MAGIC):
        return StoreKind.JCEKS
    if _PKCS12_HEADER.match(data):
        return StoreKind.PKCS12
    if data[0] == _SEQUENCE and len(data) > 1 and data[1] >= 0x80:
        return _detect_der_kind(data)
    is_detectable = (given_type or "").upper() in _DETECTABLE_TYPES
    return StoreKind.TEXT if is_detectable and _TEXT.fullmatch(data) else StoreKind.OTHER


def _detect_der_kind(data: bytes) -> StoreKind:
    """Classify DER data by the start of its outermost sequence (RFC 5958 and 2315)."""
    if parse_validity(data) is not None:
        return StoreKind.CERTIFICATE
    content = data[2 + (data[1] & 0x7F) :]
    if content.startswith((b"\x02\x01\x00", b"\x02\x01\x01")):
        return StoreKind.KEY
    return StoreKind.PKCS7 if content.startswith(_SIGNED_DATA) else StoreKind.OTHER


def conversion_advice(kind: StoreKind, path: str, given_type: str | None, *, has_key: bool) -> str:
    """Return the text that follows a store's file name in an error: what the file is and how to convert it.

    `has_key` means that the store must supply a private key.
    """
    source = _shell_quote(path)
    pem = _shell_quote(f"{Path(path).stem}.pem")
    match kind:
        case StoreKind.EMPTY:
            return "is empty"
        case StoreKind.TEXT:
            return "contains no PEM block: the -----BEGIN …----- line is missing"
        case StoreKind.CERTIFICATE:
            return "is a DER certificate without a private key; use a PEM file that contains both"
        case StoreKind.KEY:
            instructions = unbroken(f"openssl pkey -inform DER -in {source} -out {pem}")
            return f"is a DER private key; convert it ({instructions}) and append its certificate to the .pem file"
        case StoreKind.PKCS7:
            instructions = unbroken(f"openssl pkcs7 -inform DER -print_certs -in {source} -out {pem}")
            return f"is a PKCS7 file; convert it ({instructions}) and use the .pem file instead"
        case _:
            return _java_store_advice(kind, path, given_type, has_key=has_key)


def _java_store_advice(kind: StoreKind, path: str, given_type: str | None, *, has_key: bool) -> str:
    """Return instructions for converting a store of another Java type, such as JCEKS or BCFKS, to PKCS12."""
    name = kind.name if kind is StoreKind.JCEKS else (given_type or "").upper()
    if name in _DETECTABLE_TYPES:
        store = "keystore" if has_key else "truststore"
        return f"is not a JKS, PKCS12 or PEM {store}, or it is damaged. If it is PEM text, save it as UTF-8"
    source = _shell_quote(path)
    target = _shell_quote(f"{Path(path).stem}-converted.p12")
    command = unbroken(
        f"keytool -importkeystore -srckeystore {source} -srcstoretype {shlex.quote(name)} "
        f"-destkeystore {target} -deststoretype PKCS12"
    )
    return f"is a {name} store, which is not supported. Convert it ({command}) and use the .p12 file instead"
