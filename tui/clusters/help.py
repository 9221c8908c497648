"""What the list of all clusters says, and its keys."""

from __future__ import annotations

from typing import Final

from ktui.tui.clusters.glance import Health
from ktui.tui.clusters.words import SIGNS
from ktui.widgets.forms.confirm import Notice
from ktui.widgets.text.cells import Run, Tone, line

_MEANINGS: Final = {
    Health.RED: "somebody cannot read or write",
    Health.AMBER: "the next failure does harm, or it gets worse",
    Health.SILENT: "it does not answer from here, or needs a login",
    Health.PARTLY_KNOWN: "nothing is wrong with what could be looked at",
    Health.WELL: "well; 2h+ means: for two hours at least",
}
_KEYS: Final = {
    "enter": "opens it; :clusters comes back here",
    "esc": "clears the filter, or goes back to the console",
    "n": "makes a profile of a new cluster",
    "e": "opens its profile in your editor",
    "x": "hides it until ktui ends (for good: all_clusters = false)",
    "o": "others: those left out, an address, the sandbox, the demo",
    "/ s": "filters by name, environment or verdict; sorts",
    "r": "asks all now, and tries the login of this one again",
    "y U": "copies the list as text; switches to UTC and back",
    ":": "opens a cluster by its name",
}


def clusters_help() -> Notice:
    signs = (line(SIGNS[health], f"      {words}") for health, words in _MEANINGS.items())
    keys = (line(Run(f"{key:<7}", Tone.KEY), words) for key, words in _KEYS.items())
    return Notice("Help", "All clusters, the worst first. Nothing is changed from here.", (*signs, (), *keys))
