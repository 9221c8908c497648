"""Formats the navigation history as breadcrumbs, such as `Groups › reports › lag causes`."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from ktui.tui.actions.kinds import KINDS
from ktui.tui.actions.page_stack import Place
from ktui.tui.actions.screens import BY_NAME
from ktui.tui.text.sanitise import safe
from ktui.widgets.text.cells import Line, Run, Tone
from ktui.widgets.text.fitting import cut_start

MOST: Final = 4
"""The maximum number of locations shown. A longer history is cut to its most recent entries."""
NAME: Final = 30
_THINGS: Final = frozenset(kind.page for kind in KINDS)


def breadcrumb_line(places: Sequence[Place]) -> Line:
    """Return the breadcrumbs for a navigation history, or an empty line if it has fewer than two locations."""
    if len(places) < 2:
        return ()
    words = [_words(place) for place in places[-MOST:]]
    # Avoid `Records › records`.
    if words[-1].lower() == words[-2].lower() and places[-1].subject is not None:
        words[-1] = cut_start(safe(str(places[-1].subject)), NAME)
    return (Run(" › ".join(["…", *words] if len(places) > MOST else words), Tone.MUTED),)


def _words(place: Place) -> str:
    """Return a location's label: the resource name on a resource's own screen, otherwise the screen's name."""
    if place.subject is None:
        return BY_NAME[place.screen].label
    if place.screen in _THINGS:
        kind = f"{place.screen} " if isinstance(place.subject, int) else ""  # A bare ID would be unclear.
        return kind + cut_start(safe(str(place.subject)), NAME)
    return BY_NAME[place.screen].short or place.screen
