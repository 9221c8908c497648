"""Parses a profile's `alerts` setting: the URLs to which `ktui watch` sends alerts.

A URL counts as a secret, unless it is an Alertmanager URL without a token or a query.
"""

import re
from collections.abc import Iterable, Iterator
from dataclasses import replace
from typing import Final

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.secret import Secret
from ktui.adapters.common.web_address import refusal_in
from ktui.tui.profiles.secret_sources import read_secret
from ktui.tui.profiles.table import ConfigTable

NAME: Final = "alerts"
_ALERTMANAGER_URL: Final = re.compile(r"https?://(?:[^/?#:@\s]*:[^/?#\s]+@)?[^@?#\s]+/api/v2/alerts/?")
_SOURCES: Final = ("env", "file", "command")


def parse_alert_tables(profile: ConfigTable) -> tuple[ConfigTable, ...]:
    """Validate the `alerts` setting, and return one table per destination without reading any secret.

    Raises ConfigError if an entry is invalid.
    """
    value = profile.values.get(NAME, [])
    entries = value if isinstance(value, list) else [value]
    for entry in entries:
        if isinstance(entry, str) and not _ALERTMANAGER_URL.fullmatch(entry):
            raise profile.error(
                NAME,
                "webhook URLs can contain tokens, so they cannot be stored in this file. Use { file "
                '= "…" } or { env = "…" }',
            )
        if not isinstance(entry, str) and not (
            isinstance(entry, dict) and [*entry] in ([source] for source in _SOURCES)
        ):
            raise profile.error(NAME, f"each entry must have exactly one of {', '.join(_SOURCES)}")
    return tuple(replace(profile, values={NAME: entry}) for entry in entries)


def resolve_alert_urls(tables: Iterable[ConfigTable]) -> Iterator[Secret]:
    """Yield the URL of each alert destination, which may run a command. Raises ConfigError if a URL cannot be read."""
    for table in tables:
        entry = table.values[NAME]
        if isinstance(entry, str) and (refusal := refusal_in(entry)):
            raise ConfigError(refusal)
        yield Secret(entry) if isinstance(entry, str) else read_secret(table, NAME, may_ask=False)
