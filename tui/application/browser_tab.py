"""The tab of a browser: its title and icon say whether the cluster is well, its address what is shown."""

from __future__ import annotations

import json
from collections.abc import Callable

from ktui.tui.actions.page_stack import Place
from ktui.tui.actions.paths import path_of
from ktui.tui.text.header import Surroundings
from ktui.tui.text.sanitise import safe


class BrowserTab:
    """textual-serve has no message for this, so it goes as an address to open, which the page takes for itself."""

    def __init__(self, open_url: Callable[[str], None]) -> None:
        self._open_url = open_url
        self._told: dict[str, str] = {}

    def follow(self, around: Surroundings, place: Place) -> None:
        verdict = around.verdict
        title = f"{verdict.sign} {safe(around.name)}: {verdict.words}"
        tab = {"title": title, "tone": verdict.tone.name.lower(), "path": path_of(place)}
        if tab != self._told:
            self._told = tab
            self._open_url(f"ktui:{json.dumps(tab)}")
