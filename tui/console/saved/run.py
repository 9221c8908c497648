"""What the console remembers of one run."""

from collections.abc import Mapping, Sequence
from dataclasses import field
from typing import Final, NamedTuple

from ktui.adapters.events.event_group import EventGroup
from ktui.frozen import frozen
from ktui.tui.console.saved.fingerprint import NO_FINGERPRINT, Fingerprint

MAX_GROUPS: Final = 500

Sort = tuple[str, bool]
"""A column's key, and whether the order is descending."""


class SortChoice(NamedTuple):
    """The order that the user chose for a table, which is None for the default order."""

    chosen_at: float
    sort: Sort | None


class FieldChoice(NamedTuple):
    """The columns that the user chose for a topic's records, as a list of fields. It is empty for automatic ones."""

    chosen_at: float
    fields: str


@frozen
class Run:
    """One run of the console. Times are in seconds since the epoch."""

    started_at: float
    saved_at: float
    has_ended: bool = False
    """Whether the console saved this as it exited. Otherwise it was killed, or is still running."""
    groups: Sequence[EventGroup] = ()
    sorts: Mapping[str, SortChoice] = field(default_factory=dict)
    """The sort orders by table, including those of earlier runs."""
    commands: Mapping[str, float] = field(default_factory=dict)
    """The time when each command was last entered, including those of earlier runs."""
    fingerprint: Fingerprint = NO_FINGERPRINT
    fields: Mapping[str, FieldChoice] = field(default_factory=dict)
    """The columns of the record list by topic, including those of earlier runs."""
