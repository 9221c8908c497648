"""The content of a Java store, the errors that reading one can raise, and the limits that bound the work."""

from __future__ import annotations

from dataclasses import field
from typing import Final

from ktui.adapters.authentication.der import parse_der
from ktui.frozen import frozen

MAX_STORE_BYTES: Final = 2 << 20
MAX_ENTRIES: Final = 2_000
"""The limit on keys and certificates together. The JDK's own `cacerts` has about 150."""
MAX_ITERATIONS: Final = 5_000_000
"""The limit on key derivation rounds for opening a store, and again for decrypting its keys. keytool uses 10,000 to
100,000 per derivation."""
_VERSION_TAG: Final = 0xA0


class StoreError(Exception):
    """Raised when a store cannot be used. The message is a predicate that follows the file name."""


class PasswordError(StoreError):
    """Raised when the store password is missing or does not match."""


class KeyPasswordError(StoreError):
    """Raised when the key password is missing or decrypts no key."""


@frozen
class Certificate:
    """An X.509 certificate, and the encoded names that link it into a chain."""

    der: bytes
    issuer: bytes
    subject: bytes


@frozen
class KeyEntry:
    """A private key and its certificate chain, which starts with the key's own certificate."""

    alias: str
    chain: tuple[Certificate, ...]
    key: bytes = field(repr=False)
    """A PKCS #8 EncryptedPrivateKeyInfo, or a PrivateKeyInfo if the key is not encrypted."""
    is_encrypted: bool = True


@frozen
class JavaStore:
    """The entries of a store, in file order."""

    keys: tuple[KeyEntry, ...]
    trusted: tuple[Certificate, ...]


class WorkBudget:
    """The iterations that may still be spent. A store declares its own counts, so they cannot be trusted."""

    def __init__(self) -> None:
        self._remaining = MAX_ITERATIONS

    def spend(self, iterations: int) -> None:
        """Reserve iterations before running them. Raises StoreError if that exceeds the limit."""
        self._remaining -= iterations
        if self._remaining < 0:
            raise StoreError(f"needs more than {MAX_ITERATIONS:,} iterations to decrypt, which is the limit")


def parse_certificate(der: bytes) -> Certificate:
    """Read a certificate's issuer and subject (RFC 5280, 4.1). Raises DerError if it is malformed."""
    fields = parse_der(der)[0]
    issuer = 3 if fields[0].tag == _VERSION_TAG else 2
    return Certificate(der, fields[issuer].encoded, fields[issuer + 2].encoded)


def check_entry_count(count: int) -> None:
    """Raise StoreError if a store has too many keys and certificates."""
    if count > MAX_ENTRIES:
        raise StoreError(f"has more than {MAX_ENTRIES:,} keys and certificates, which is the limit")
