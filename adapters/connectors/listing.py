"""Parses a worker's repeated connector listings, reusing the entries that have not changed."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from typing import Any, NamedTuple

from ktui.adapters.connectors.answers import parse_connector
from ktui.adapters.connectors.model import Connector

PasswordLookup = Callable[[str], frozenset[str] | None]
"""A function that returns the config names a connector class declares as passwords, or None if that is unavailable."""


class _CacheEntry(NamedTuple):
    """A parsed connector and the JSON that it was parsed from."""

    told: Mapping[str, Any]
    connector: Connector
    is_final: bool
    """Whether parsing the same JSON again would give the same result."""


class ConnectorListParser:
    """A caching parser for one worker's connector list. Only one thread may use it at a time."""

    def __init__(self, passwords: PasswordLookup, connect: str) -> None:
        self._passwords = passwords
        self._connect = connect
        self._entries: dict[str, _CacheEntry] = {}

    def read(self, told: Iterable[Mapping[str, Any]]) -> tuple[Connector, ...]:
        """Parse a listing into connectors, reusing unchanged ones.

        Raises LookupError, TypeError or a similar error if the listing is malformed.
        """
        self._entries = {item["status"]["name"]: self._parse_entry(item) for item in told}
        return tuple(entry.connector for entry in self._entries.values())

    def _parse_entry(self, item: Mapping[str, Any]) -> _CacheEntry:
        """Return the cached entry for a connector if its JSON is unchanged, and parse it otherwise."""
        info, status = item["info"], item["status"]
        cached = self._entries.get(status["name"])
        if cached is not None and cached.is_final and cached.told == item:
            return cached
        # The list does not show configs, so the declared passwords only matter if a trace may repeat them.
        has_trace = any(part.get("trace") for part in (status["connector"], *status["tasks"]))
        declared = self._passwords(str(info["config"].get("connector.class"))) if has_trace else None
        connector = parse_connector(info, status, declared, self._connect)
        return _CacheEntry(item, connector, declared is not None or not has_trace)
