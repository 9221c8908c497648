"""Updates to the browser tab in the web view: cluster health in the title and icon, and the location in the URL."""

import json
from collections.abc import Callable
from typing import Final

from ktui.tui.actions.page_stack import Location
from ktui.tui.actions.paths import location_path
from ktui.tui.text.header import HeaderContext
from ktui.tui.text.sanitise import safe
from ktui.widgets.text.cells import Tone

BEAT_INTERVAL_S: Final = 2.0
"""The interval between signs of life. The page reports a lost connection after ten seconds without one."""


class BrowserTab:
    """A controller for the title, icon and URL of the browser tab that shows the console.

    textual-serve has no message for this, so each update is sent as a `ktui:` URL to open, which the page
    intercepts.
    """

    def __init__(self, open_url: Callable[[str], None]) -> None:
        self._open_url = open_url
        self._last_sent: dict[str, object] = {}
        self.followed = 0
        """The number of times that the console has followed the browser's Back or Forward."""

    def beat(self) -> None:
        """Show the page that the console still runs, even if nothing on the screen changes."""
        self._open_url("ktui:{}")

    def follow(self, around: HeaderContext, place: Location, *, is_paused: bool, has_dialog: bool) -> None:
        """Send the cluster health and current location to the browser tab if they have changed."""
        verdict = around.verdict
        name = safe(around.name)
        tab = {
            "title": f"▲ {name}: paused" if is_paused else f"{verdict.sign} {name}: {verdict.words}",
            "tone": (Tone.WARN if is_paused else verdict.tone).name.lower(),
            "path": location_path(place),
            "has_dialog": has_dialog,
            "followed": self.followed,
        }
        if tab != self._last_sent:
            self._last_sent = tab
            self._open_url(f"ktui:{json.dumps(tab)}")
