"""Tells whether the state directory outlives a run, which the guard's limit on blocked threads depends on."""

from __future__ import annotations

import time
from typing import Final

MARKER: Final = "first-run"
_MIN_AGE_S: Final = 600.0
"""Longer than a scheduled job that runs several commands in one new container."""


def has_persistent_state() -> bool:
    """Return whether ktui used this state directory a while ago, and leave a marker for later runs."""
    import platformdirs  # not needed for KRaft clusters, and slow to import

    marker = platformdirs.user_state_path("ktui", appauthor=False) / MARKER
    try:
        if not marker.exists():
            marker.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
            marker.touch(0o600)
        return time.time() - marker.stat().st_mtime >= _MIN_AGE_S
    except OSError:
        return False
