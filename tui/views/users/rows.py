"""The columns and rows of the SCRAM user table."""

from collections.abc import Callable, Iterable
from typing import Final

from ktui.adapters.acls.model import ScramUser, quote_if_padded
from ktui.tui.text.formats import number
from ktui.tui.text.sanitise import safe
from ktui.widgets.tables.rows import Row
from ktui.widgets.text.cells import ColumnSpec, TextRun, Tone

USER_COLUMNS: Final = (
    ColumnSpec("user", "USER", 30, grow=True, min_width=16, holds_names=True),
    ColumnSpec("mechanisms", "MECHANISMS (ITERATIONS)", 50, min_width=24, label="mechanisms"),
)


def user_rows(users: Iterable[ScramUser], matches: Callable[[str], bool]) -> list[Row]:
    """Build a row for each user whose name matches the filter."""
    return [
        Row(
            user.name,
            (
                TextRun(safe(quote_if_padded(user.name)), value=user.name),
                TextRun(mechanisms_text(user), Tone.MUTED),
            ),
        )
        for user in users
        if matches(user.name)
    ]


def mechanisms_text(user: ScramUser) -> str:
    """Format a user's SCRAM mechanisms with their iteration counts."""
    return ", ".join(f"{safe(name)} ({number(count)})" for name, count in sorted(user.mechanisms.items()))
