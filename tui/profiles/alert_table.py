"""`alerts` of a profile: where `ktui watch` sends them. An address is a secret, unless it is a bare Alertmanager's."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator
from dataclasses import replace
from typing import Final

from ktui.adapters.common.secret import Secret
from ktui.tui.profiles.secret_values import secret_of
from ktui.tui.profiles.values import Table

NAME: Final = "alerts"
_BARE: Final = re.compile(r"https?://[^@?#\s]+/api/v2/alerts/?")
_SOURCES: Final = ("env", "file", "command")


def alert_tables(profile: Table) -> tuple[Table, ...]:
    """One for each address; no secret is read. ConfigError."""
    value = profile.values.get(NAME, [])
    entries = value if isinstance(value, list) else [value]
    for entry in entries:
        if isinstance(entry, str) and not _BARE.fullmatch(entry):
            raise profile.bad(
                NAME,
                "webhook URLs can contain tokens, so they cannot be stored in this file. Use { file "
                '= "…" } or { env = "…" }',
            )
        if not isinstance(entry, str) and not (
            isinstance(entry, dict) and [*entry] in ([one] for one in _SOURCES)
        ):
            raise profile.bad(NAME, f"each entry must have exactly one of {', '.join(_SOURCES)}")
    return tuple(replace(profile, values={NAME: entry}) for entry in entries)


def alert_addresses(tables: Iterable[Table]) -> Iterator[Secret]:
    """May run a command. ConfigError."""
    for table in tables:
        entry = table.values[NAME]
        yield Secret(entry) if isinstance(entry, str) else secret_of(table, NAME, may_ask=False)
