"""The help dialog of the cluster list."""

from __future__ import annotations

from typing import Final

from ktui.tui.clusters.glance import ClusterHealth
from ktui.tui.clusters.words import HEALTH_SYMBOLS
from ktui.widgets.forms.confirm import Notice
from ktui.widgets.text.cells import TextRun, Tone, line

_MEANINGS: Final = {
    ClusterHealth.RED: "critical: clients cannot read or write",
    ClusterHealth.AMBER: "warning: at risk from another failure, or getting worse",
    ClusterHealth.SILENT: "not responding, or authentication required",
    ClusterHealth.PARTLY_KNOWN: "no problems found, but some checks were not possible",
    ClusterHealth.WELL: "healthy (2h+ means for at least two hours)",
}
_KEYS: Final = {
    "enter": "open the cluster (:clusters returns to this list)",
    "esc": "clear the filter, or return to the console",
    "n": "create a profile for a new cluster",
    "e": "edit the cluster's profile",
    "x": "hide the cluster until ktui exits (or set all_clusters = false)",
    "o": "open a hidden profile, an address, the sandbox or the demo",
    "/ s": "filter by name, environment or status; sort",
    "r": "refresh all; retry authentication for the selected cluster",
    "y U": "copy the list as text; toggle UTC",
    ":": "open a cluster by name",
}


def clusters_help() -> Notice:
    """Build the dialog that explains the list's health symbols and keys."""
    symbols = (
        line(HEALTH_SYMBOLS[health], f"      {description}") for health, description in _MEANINGS.items()
    )
    keys = (line(TextRun(f"{key:<7}", Tone.KEY), description) for key, description in _KEYS.items())
    return Notice("Help", "All clusters, worst first. This list is read-only.", (*symbols, (), *keys))
