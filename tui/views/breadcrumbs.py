"""Formats the navigation history as breadcrumbs, such as `Groups › reports › lag causes`."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from ktui.tui.actions.kinds import KINDS
from ktui.tui.actions.page_stack import Location
from ktui.tui.actions.screens import BY_NAME
from ktui.tui.text.sanitise import safe
from ktui.widgets.text.cells import Line, TextRun, Tone
from ktui.widgets.text.fitting import cut_start

MAX_BREADCRUMBS: Final = 4
"""The maximum number of locations shown. A longer history is cut to its most recent entries."""
MAX_NAME_WIDTH: Final = 30
_RESOURCE_SCREENS: Final = frozenset(kind.page for kind in KINDS)


def breadcrumb_line(places: Sequence[Location]) -> Line:
    """Return the breadcrumbs for a navigation history, or an empty line if it has fewer than two locations."""
    if len(places) < 2:
        return ()
    labels = [_breadcrumb_label(location) for location in places[-MAX_BREADCRUMBS:]]
    # Avoid `Records › records`.
    if labels[-1].lower() == labels[-2].lower() and places[-1].subject is not None:
        labels[-1] = cut_start(safe(str(places[-1].subject)), MAX_NAME_WIDTH)
    return (TextRun(" › ".join(["…", *labels] if len(places) > MAX_BREADCRUMBS else labels), Tone.MUTED),)


def _breadcrumb_label(location: Location) -> str:
    """Return a location's label: the resource name on a resource's own screen, otherwise the screen's name."""
    if location.subject is None:
        return BY_NAME[location.screen].label
    if location.screen in _RESOURCE_SCREENS:
        prefix = (
            f"{location.screen} " if isinstance(location.subject, int) else ""
        )  # A bare ID would be unclear.
        return prefix + cut_start(safe(str(location.subject)), MAX_NAME_WIDTH)
    return BY_NAME[location.screen].short or location.screen
