"""The values of the `is:` qualifier that are suggested for each type of row."""

import re
from typing import Final

from ktui.tui.lists.relations import BLOCKED, PROBLEM, SINGLE_REPLICA
from ktui.tui.subject import Kind

NON_PREFERRED_STATE: Final = "non-preferred"
_PARTITION_STATES: Final = (
    "offline",
    "under-min-isr",
    "at-min-isr",
    "under-replicated",
    NON_PREFERRED_STATE,
    BLOCKED,
    "stalled",
    "reassigning",
    SINGLE_REPLICA,
    "ok",
)
_STATES: Final = {
    Kind.BROKER: ("down", "fenced", "not-responding", "up"),
    Kind.GROUP: (
        "stuck",
        "falling-behind",
        "no-consumers",
        "lagging",
        "keeping-up",
        "empty",
        "stable",
        "offline",
    ),
    Kind.CONNECTOR: ("failed", "paused", "stopped", "running"),
}
_TYPED_STATE: Final = re.compile(r"(?<!\S)!?is:!?(?:\S*,)?([\w-]*)$", re.IGNORECASE)


def suggested_states(kind: Kind) -> tuple[str, ...]:
    return PROBLEM, *_STATES.get(kind, _PARTITION_STATES)


def state_completions(text: str, kind: Kind) -> list[tuple[str, str]]:
    """If a filter ends in `is:` and the start of a state, return each such state with the filter that has it."""
    if (typed := _TYPED_STATE.search(text)) is None:
        return []
    states = (state for state in suggested_states(kind) if state.startswith(typed[1].lower()))
    return [(state, text[: typed.start(1)] + state) for state in states]
