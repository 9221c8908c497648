"""Parses the JKS format: a header, a list of keys and trusted certificates, and a SHA-1 digest."""

import hashlib
import hmac
from typing import Final

from ktui.adapters.client.authentication.java_stores.encryption import utf_16
from ktui.adapters.client.authentication.java_stores.model import (
    Certificate,
    JavaStore,
    KeyEntry,
    PasswordError,
    StoreError,
    check_entry_count,
    parse_certificate,
)

_MAGIC_BYTES: Final = 4
_TIMESTAMP_BYTES: Final = 8
_DIGEST_BYTES: Final = 20
_DIGEST_SALT: Final = b"Mighty Aphrodite"
_KEY_ENTRY: Final = 1
_TRUSTED_ENTRY: Final = 2


class _Reader:
    """A cursor over the big-endian fields of a JKS file, which counts the entries that it reads."""

    def __init__(self, data: bytes) -> None:
        self._data = data
        self._entries = 0
        self.position = _MAGIC_BYTES
        self._version = self.number()
        if self._version not in (1, 2):
            raise StoreError(f"is damaged: unknown JKS version {self._version}")

    def take(self, count: int) -> bytes:
        """Return the next bytes. Raises StoreError if the file ends before them."""
        start = self.position
        self.position = self.position + count
        if self.position > len(self._data):
            raise StoreError("is damaged: the data is truncated")
        return self._data[start : self.position]

    def number(self, width: int = 4) -> int:
        return int.from_bytes(self.take(width), "big")

    def text(self) -> str:
        return self.take(self.number(2)).decode(errors="replace")

    def entry(self) -> bytes:
        """Return the next key or certificate. Raises StoreError if there are too many."""
        self._entries += 1
        check_entry_count(self._entries)
        return self.take(self.number())

    def certificate(self) -> Certificate:
        if self._version == 2:
            self.text()  # The certificate type, which is always X.509.
        return parse_certificate(self.entry())


def parse_jks(data: bytes, password: str | None) -> JavaStore:
    """Parse a JKS file. As in Java, its integrity is checked only if there is a password.

    Raises PasswordError, StoreError or DerError.
    """
    reader = _Reader(data)
    keys: list[KeyEntry] = []
    trusted: list[Certificate] = []
    for _ in range(reader.number()):
        kind = reader.number()
        alias = reader.text()
        reader.take(_TIMESTAMP_BYTES)
        if kind == _KEY_ENTRY:
            key = reader.entry()
            chain = tuple(reader.certificate() for _ in range(reader.number()))
            if chain:
                keys.append(KeyEntry(alias, chain, key))
        elif kind == _TRUSTED_ENTRY:
            trusted.append(reader.certificate())
        else:
            raise StoreError(f"is damaged: unknown entry type {kind}")
    content = data[: reader.position]
    digest = reader.take(_DIGEST_BYTES)
    if password is not None:
        expected = hashlib.sha1(utf_16(password) + _DIGEST_SALT + content).digest()
        if not hmac.compare_digest(digest, expected):
            raise PasswordError
    return JavaStore(tuple(keys), tuple(trusted))
