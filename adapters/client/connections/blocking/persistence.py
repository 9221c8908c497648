"""Tells whether the state directory outlives a run, which the guard's limit on blocked threads depends on."""

import time
from typing import Final

from ktui.adapters.common.state_directory import (
    default_state_directory,
    make_private_directory,
)

MARKER: Final = "first-run"
MIN_AGE_S: Final = 600.0
"""Longer than a scheduled job that runs several commands in one new container."""


def has_persistent_state() -> bool:
    """Return whether ktui used this state directory a while ago, and leave a marker for later runs."""
    marker = default_state_directory() / MARKER
    try:
        if not marker.exists():
            make_private_directory(marker.parent)
            marker.touch(0o600)
        return time.time() - marker.stat().st_mtime >= MIN_AGE_S
    except OSError:
        return False
