"""Formats client quotas as table rows."""

from collections.abc import Callable, Iterable
from typing import Final

from ktui.adapters.acls import quota_limits, quota_precedence
from ktui.adapters.acls.model import Quota
from ktui.tui.text.sanitise import safe
from ktui.widgets.tables.rows import Row
from ktui.widgets.text.cells import ColumnSpec, TextRun, Tone

QUOTA_COLUMNS: Final = (
    ColumnSpec("entity", "ENTITY", 36, grow=True, min_width=20, holds_names=True),
    ColumnSpec("limits", "LIMITS", 60, grow=True, min_width=30),
)


def quota_rows(quotas: Iterable[Quota], matches: Callable[[str], bool]) -> list[Row]:
    """Return a row for each quota whose entity matches, keyed by the entity."""
    return [
        Row(quota_row_key(quota), (TextRun(text), TextRun(limits_text(quota), Tone.MUTED)))
        for quota in quotas
        if matches(text := entity_text(quota))
    ]


def quota_row_key(quota: Quota) -> frozenset[tuple[str, str | None]]:
    """Return a quota's entity as a hashable row key."""
    return frozenset(quota.entity.items())


def entity_text(quota: Quota) -> str:
    """Format a quota's entity, such as `user alice, client-id (default)`."""
    return safe(quota_precedence.entity_text(quota.entity))


def limits_text(quota: Quota) -> str:
    """Format a quota's limits, such as `producer rate 20 MB/s, request percentage 200%`."""
    return safe(quota_limits.limits_text(quota.limits))
