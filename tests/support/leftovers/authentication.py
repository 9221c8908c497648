"""Functions that ktui no longer has. Point their tests at the live code, and delete this file."""

from __future__ import annotations

from ktui.adapters.authentication.key_stores import StoreOptions, StorePurpose, read_store


def read_pem_store(path: str, what: str, role: StorePurpose, *, given_type: str | None = None) -> str:
    """Read a store that needs no password as PEM text. Raises ConfigError."""
    return read_store(path, what, role, StoreOptions(f"ssl.{_store_name(role)}"), given_type).pem.reveal()


def _store_name(role: StorePurpose) -> str:
    return "truststore" if role is StorePurpose.TRUST else "keystore"
