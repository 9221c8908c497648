"""Converts a JKS or PKCS12 store to PEM text: its trusted certificates, or one private key and its chain.

Results and failures are cached by the store's content, because key derivation is slow. A certificate that is about to
expire is reloaded for every new connection, on the event loop.

As in Java, a store's trusted certificates and each key's own certificate are trusted, but not the rest of a chain.
"""

import base64
import re
import ssl
import time
from collections.abc import Callable, Hashable, Iterator, Sequence
from contextlib import contextmanager, suppress
from copy import copy
from functools import cache, lru_cache
from typing import Final

from ktui.adapters.client.authentication.certificate_fields import read_certificate_fields
from ktui.adapters.client.authentication.der import SEQUENCE, DerError, parse_der
from ktui.adapters.client.authentication.java_stores.encryption import decrypt
from ktui.adapters.client.authentication.java_stores.jks import parse_jks
from ktui.adapters.client.authentication.java_stores.model import (
    MAX_STORE_BYTES,
    Certificate,
    JavaStore,
    KeyEntry,
    KeyPasswordError,
    StoreError,
    WorkBudget,
    parse_certificate,
)
from ktui.adapters.client.authentication.java_stores.pkcs12 import parse_pkcs12
from ktui.adapters.common.formats import format_limit
from ktui.adapters.common.secret import Secret
from ktui.frozen import frozen

_CERTIFICATE_BODY: Final = re.compile(r"BEGIN CERTIFICATE-{5}([^-]*)")
_MAX_LISTED_ALIASES: Final = 8
_MAX_ALIAS_LENGTH: Final = 60
_CACHED_STORES: Final = 16


@frozen
class ChosenKey:
    """A private key and its certificate chain as PEM text."""

    pem: Secret
    choice: str
    """A phrase that names the key among the others, or an empty string if there was nothing to choose."""


def trusted_certificates(data: bytes, password: Secret | None) -> str:
    """Return a store's trusted certificates as PEM. As in Java, each key's own certificate is trusted too.

    Raises StoreError.
    """
    store = _open_store(data, password)
    certificates = dict.fromkeys((*store.trusted, *(key.chain[0] for key in store.keys)))
    if not certificates:
        raise StoreError("contains no certificates")
    return "".join(ssl.DER_cert_to_PEM_cert(certificate.der) for certificate in certificates)


def client_key(
    data: bytes, password: Secret | None, key_password: Secret | None, alias: str | None, trusted: str | None
) -> ChosenKey:
    """Return the key with this alias, or else the best key that the key password decrypts.

    `trusted` is the trust store as PEM. Raises StoreError.
    """
    keys = _open_store(data, password).keys
    if not keys:
        raise StoreError("contains no private key with a certificate. Check that it is not a truststore")
    if alias is None:
        candidates = _rank_keys(keys, trusted or "") if len(keys) > 1 else keys
    elif not (candidates := tuple(key for key in keys if key.alias.casefold() == alias.casefold())):
        raise StoreError(f"has no key with the alias {alias!r}, only {_list_aliases(keys)}")
    key, pem = _decrypt_first(candidates, key_password or password)
    is_chosen = alias is None and len(keys) > 1
    return ChosenKey(pem, f"key {_list_aliases([key])} of {_list_aliases(keys)}" if is_chosen else "")


@contextmanager
def _reporting_damage() -> Iterator[None]:
    """Turn a DerError into a StoreError."""
    try:
        yield
    except DerError as error:
        raise StoreError(f"is damaged: {error}") from None


def _cached[K: Hashable, T](read: Callable[[K, Secret | None], T]) -> Callable[[K, Secret | None], T]:
    """Cache a function's results and the StoreErrors that it raises."""

    @lru_cache(maxsize=_CACHED_STORES)
    def outcome(content: K, password: Secret | None) -> T | StoreError:
        try:
            return read(content, password)
        except StoreError as error:
            return copy(error)  # A copy has no traceback, which would keep the parsed store in memory.

    def cached(content: K, password: Secret | None) -> T:
        if isinstance(result := outcome(content, password), StoreError):
            raise copy(result)
        return result

    return cached


def _open_store(data: bytes, password: Secret | None) -> JavaStore:
    """Check a store's size, so that an oversized one is not cached, and parse it. Raises StoreError."""
    if len(data) > MAX_STORE_BYTES:
        raise StoreError(f"is larger than {format_limit(MAX_STORE_BYTES)}, which is the limit")
    return _parse_store(data, password)


@_cached
def _parse_store(data: bytes, password: Secret | None) -> JavaStore:
    """Parse a store of either format. Raises StoreError."""
    parse = parse_pkcs12 if data[0] == SEQUENCE else parse_jks
    with _reporting_damage():
        return parse(data, password.reveal() if password else None)


@_cached
def _decrypt_first(keys: tuple[KeyEntry, ...], password: Secret | None) -> tuple[KeyEntry, Secret]:
    """Return the first key that the password decrypts, and that key with its chain as PEM. Raises StoreError."""
    budget = WorkBudget()
    for key in keys:
        plain: bytes | None = key.key
        if key.is_encrypted:
            with _reporting_damage():
                info = parse_der(key.key)
                plain = decrypt(info[0], info[1].octets(), password.reveal() if password else "", budget)
        if plain is not None:
            body = base64.encodebytes(plain).decode("ascii")
            chain = "".join(ssl.DER_cert_to_PEM_cert(certificate.der) for certificate in key.chain)
            return key, Secret(f"-----BEGIN PRIVATE KEY-----\n{body}-----END PRIVATE KEY-----\n{chain}")
    raise KeyPasswordError


def _rank_keys(keys: Sequence[KeyEntry], trusted: str) -> tuple[KeyEntry, ...]:
    """Sort keys by how likely the server is to accept them, keeping the file order among equals.

    Java picks a key by the CAs that the server names in the handshake. The ssl module does not expose those, so the
    client's own trusted CAs stand in for them.
    """
    authorities: set[bytes] = set()
    for body in _CERTIFICATE_BODY.findall(trusted):
        with suppress(ValueError):  # Creating the SSL context reports a malformed CA certificate.
            authorities.add(parse_certificate(base64.b64decode(body)).subject)
    now = time.time()

    @cache  # Many keys can share one large certificate.
    def drawbacks(chain: tuple[Certificate, ...]) -> tuple[bool, ...]:
        leaf = chain[0]
        fields = read_certificate_fields(leaf.der)
        return (
            fields is None or not fields.allows_clients,
            fields is None or not fields.begins <= now <= fields.ends,
            authorities.isdisjoint(certificate.issuer for certificate in chain),
            leaf.issuer == leaf.subject,
        )

    return tuple(sorted(keys, key=lambda key: drawbacks(key.chain)))


def _list_aliases(keys: Sequence[KeyEntry]) -> str:
    """Return the first few aliases, quoted and with control characters escaped."""
    listed = ", ".join(repr(key.alias[:_MAX_ALIAS_LENGTH]) for key in keys[:_MAX_LISTED_ALIASES])
    return listed if len(keys) <= _MAX_LISTED_ALIASES else f"{listed}, …"
