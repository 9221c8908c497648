"""The content of a Java store, the errors that reading one can raise, and the limits that bound the work."""

from dataclasses import field
from typing import Final

from ktui.adapters.client.authentication.certificate_fields import read_certificate_fields
from ktui.adapters.client.authentication.der import parse_der
from ktui.frozen import frozen

MAX_STORE_BYTES: Final = 2 << 20
MAX_ENTRIES: Final = 2_000
"""The limit on keys and certificates together. The JDK's own `cacerts` has about 150."""
MAX_ITERATIONS: Final = 5_000_000
"""The limit on key derivation rounds for opening a store, and again for decrypting its keys. keytool uses 10,000 to
100,000 per derivation."""


class StoreError(Exception):
    """Raised when a store cannot be used. The message is a predicate that follows the file name."""


class PasswordError(StoreError):
    """Raised when the store password is missing or does not match."""


class KeyPasswordError(StoreError):
    """Raised when the key password is missing or decrypts no key."""


@frozen
class Certificate:
    """An X.509 certificate. Its names are read on demand, because a truststore needs none.

    OpenSSL accepts some certificates whose fields cannot be read here. Those link to no other certificate.
    """

    der: bytes

    @property
    def issuer(self) -> bytes:
        """Return the issuer's encoded name."""
        fields = read_certificate_fields(self.der)
        return self.der if fields is None else fields.issuer

    @property
    def subject(self) -> bytes:
        """Return the subject's encoded name."""
        fields = read_certificate_fields(self.der)
        return self.der if fields is None else fields.subject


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
    """Wrap a certificate. Raises DerError if it is not DER."""
    parse_der(der)
    return Certificate(der)


def check_entry_count(count: int) -> None:
    """Raise StoreError if a store has too many keys and certificates."""
    if count > MAX_ENTRIES:
        raise StoreError(f"has more than {MAX_ENTRIES:,} keys and certificates, which is the limit")
