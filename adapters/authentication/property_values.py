"""Values of a client.properties file, with complaints that name file, line and key."""

from __future__ import annotations

from collections.abc import Mapping
from enum import StrEnum
from typing import TypeVar

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.java_properties import PropertyEntry, plain_key, plain_value, trimmed

E = TypeVar("E", bound=StrEnum)


class PropertyValues:
    """The entries of one file."""

    def __init__(self, entries: Mapping[str, PropertyEntry], what: str) -> None:
        self._entries = {plain_key(key): entry for key, entry in entries.items()}
        self.what = what

    def text(self, key: str) -> str | None:
        """A value without the blanks around it; None when it is absent or empty."""
        entry = self._entries.get(key)
        if entry is None or not trimmed(entry.value):
            return None
        if "${" in entry.value and "config.providers" in self._entries:
            raise self.bad(key, "config providers (${…}) are not supported; use the literal value")
        return plain_value(entry, self.where(key))

    def is_empty(self, key: str) -> bool:
        """Whether the key is there with nothing behind it."""
        entry = self._entries.get(key)
        return entry is not None and not trimmed(entry.value)

    def flag(self, key: str) -> bool:
        value = (self.text(key) or "false").lower()
        if value not in ("true", "false"):
            raise self.bad(key, f"must be true or false, not {value!r}")
        return value == "true"

    def one_of(self, key: str, choices: type[E], default: E) -> E:
        value = self.text(key)
        if value is None:
            return default
        try:
            return choices(value.upper())
        except ValueError:
            raise self.bad(key, f"{value!r} is not one of {', '.join(choices)}") from None

    def where(self, key: str) -> str:
        """`FILE: line 3: key`, for complaints about a value that was read; no line where there is none."""
        entry = self._entries.get(key)
        return f"{self.what}: line {entry.line}: {key}" if entry and entry.line else f"{self.what}: {key}"

    def bad(self, key: str, reason: str) -> ConfigError:
        return ConfigError(f"{self.where(key)}: {reason}")
