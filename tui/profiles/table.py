"""Typed access to the tables of `config.toml`, with errors that name the file, line, setting and reason."""

import difflib
import os
from collections.abc import Collection, Iterator, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any

from ktui.adapters.common.errors import ConfigError
from ktui.frozen import frozen
from ktui.tui.profiles.toml_lines import find_setting_line
lazy from ktui.adapters.common.parsing.sizes import parse_size_bytes


@frozen
class ConfigTable:
    """One table of `config.toml`, with typed accessors. `path` is its key path, and `text` is the whole file's text."""

    values: Mapping[str, Any]
    path: tuple[str, ...]
    file: str
    text: str

    def error(self, name: str, reason: str) -> ConfigError:
        """Build a ConfigError that names the file, the line and a setting of this table."""
        path = (*self.path, name) if name else self.path
        line = find_setting_line(self.text, path)
        where = f"line {line}: " if line else ""
        return ConfigError(f"{self.file}: {where}{'.'.join(path)}: {reason}")

    def reject_unknown(self, known: Collection[str]) -> None:
        """Raise ConfigError, with a suggestion, for the first setting whose name is not in `known`."""
        for name in self.values:
            if name not in known:
                suggestions = difflib.get_close_matches(name, known, n=1)
                hint = (
                    f"did you mean {suggestions[0]}?"
                    if suggestions
                    else f"valid settings: {', '.join(sorted(known))}"
                )
                raise self.error(name, f"unknown setting; {hint}")

    def get_string(self, name: str) -> str | None:
        """Return a stripped string setting, or None if it is absent. Raises ConfigError if it is blank or not a
        string.
        """
        value = self.values.get(name)
        if value is not None and not (isinstance(value, str) and value.strip()):
            raise self.error(name, "must be a non-empty string")
        return None if value is None else value.strip()

    def resolve_path(self, path: str) -> Path:
        """Resolve a path against the configuration file's directory, expanding `~`."""
        return Path(self.file).parent / os.path.expanduser(path)  # noqa: PTH111 - pathlib raises for an unknown user

    def get_bool(self, name: str) -> bool | None:
        """Return a boolean setting, or None if it is absent. Raises ConfigError for any other type."""
        value = self.values.get(name)
        if value is not None and not isinstance(value, bool):
            raise self.error(name, "must be true or false")
        return value

    def get_size(self, name: str, least: int) -> int | None:
        """Return a size in bytes, written as a number or as a string such as `200k`, or None if it is absent.

        Raises ConfigError if it is invalid or smaller than `least`.
        """
        value = self.values.get(name)
        if isinstance(value, str):
            with suppress(ValueError):
                value = parse_size_bytes(value)
        if value is not None and (not isinstance(value, int) or isinstance(value, bool) or value < least):
            raise self.error(
                name, f'must be at least {least} bytes, written as a whole number or a size such as "200k"'
            )
        return value

    def get_strings(self, name: str) -> tuple[str, ...]:
        """Return a list of strings, accepting a single string as a list of one. Raises ConfigError for any
        other type.
        """
        value = self.values.get(name, [])
        items = [value] if isinstance(value, str) else value
        if not isinstance(items, list) or not all(isinstance(item, str) and item.strip() for item in items):
            raise self.error(name, "must be a list of strings")
        return tuple(item.strip() for item in items)

    def get_table(self, name: str) -> ConfigTable | None:
        """Return a nested table, or None if it is absent. Raises ConfigError if the setting is not a table."""
        value = self.values.get(name)
        if value is None:
            return None
        if not isinstance(value, dict):
            raise self.error(name, "must be a table")
        return ConfigTable(value, (*self.path, name), self.file, self.text)

    def tables(self) -> Iterator[ConfigTable]:
        """Yield each nested table. Raises ConfigError if this table contains anything else."""
        for name in self.values:
            table = self.get_table(name)
            if table is not None:
                yield table
