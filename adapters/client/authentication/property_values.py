"""Typed access to the values of a client.properties file, with errors that name the file, line and key."""

from collections.abc import Mapping
from dataclasses import replace
from enum import StrEnum
from pathlib import Path

from ktui.adapters.client.authentication.config_providers import ConfigProviders, UnsupportedProviderError
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.java_properties import PropertyEntry, java_trim, normalize_key, normalize_value
from ktui.adapters.common.text_files import read_pem_text


class PropertyValues:
    """The entries of one properties file, with typed accessors. `what` names the file in errors."""

    def __init__(self, entries: Mapping[str, PropertyEntry], what: str) -> None:
        self._entries = {normalize_key(key): entry for key, entry in entries.items()}
        self._providers = ConfigProviders(self._entries)
        self.what = what

    def with_current_files(self) -> PropertyValues:
        """Return a copy in which the values that came from files are read again. Raises ConfigError."""
        current = {
            key: replace(entry, value=read_pem_text(entry.path))
            for key, entry in self._entries.items()
            if entry.path is not None and Path(entry.path).is_file()  # A pipe can be read only once.
        }
        return PropertyValues(self._entries | current, self.what)

    def text(self, key: str) -> str | None:
        """Return a property's trimmed value, or None if it is absent or empty.

        Config providers are resolved only here, so that unrelated properties cannot fail. Raises ConfigError.
        """
        entry = self._entries.get(key)
        if entry is None or not java_trim(entry.value):
            return None
        value = normalize_value(entry, self.where(key))
        try:
            return java_trim(self._providers.resolve(value)) or None
        except UnsupportedProviderError as error:
            raise self.advised_error(key, error.problem, error.advice) from None
        except ConfigError as error:
            raise self.error(key, str(error)) from None

    def is_empty(self, key: str) -> bool:
        """Return whether the key is present with an empty value."""
        entry = self._entries.get(key)
        return entry is not None and not java_trim(entry.value)

    def flag(self, key: str) -> bool:
        """Return a boolean property, which defaults to false. Raises ConfigError for any other value."""
        value = (self.text(key) or "false").lower()
        if value not in ("true", "false"):
            raise self.error(key, f"must be true or false, not {value!r}")
        return value == "true"

    def one_of[E: StrEnum](self, key: str, choices: type[E], default: E) -> E:
        """Return a property as a member of `choices`, or `default` if it is not set. Raises ConfigError if it
        is invalid.
        """
        value = self.text(key)
        if value is None:
            return default
        try:
            return choices(value.upper())
        except ValueError:
            raise self.error(key, f"{value!r} is not one of {', '.join(choices)}") from None

    def where(self, key: str) -> str:
        """Return `FILE: line 3: key` as a prefix for error messages, without the line if it is unknown."""
        entry = self._entries.get(key)
        name = self.written_name(key)
        return f"{self.what}: line {entry.line}: {name}" if entry and entry.line else f"{self.what}: {name}"

    def written_name(self, key: str) -> str:
        """Return the name under which the user set a property."""
        entry = self._entries.get(key)
        return (entry.name if entry else "") or key

    def error(self, key: str, reason: str) -> ConfigError:
        """Build a ConfigError that names the file, line and key."""
        return ConfigError(f"{self.where(key)}: {reason}")

    def advised_error(self, key: str, problem: str, advice: str) -> ConfigError:
        """Build an `error` whose `advice`, which starts with punctuation, is to edit the file."""
        return self.error(key, problem + advice)
