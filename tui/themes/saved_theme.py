"""The theme that was last chosen with `:theme`, stored in the state directory."""

import logging
from pathlib import Path

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.state_directory import (
    default_state_directory,
    write_private,
)
from ktui.adapters.common.text_files import read_text

log = logging.getLogger(__name__)


def _path() -> Path:
    return default_state_directory() / "theme"


def read_saved_theme() -> str | None:
    """Return the saved name, which may not be a known theme, or None if there is none or it cannot be read."""
    try:
        return read_text(_path()).strip()
    except OSError, ConfigError:
        return None


def save_theme(name: str) -> bool:
    """Save the theme's name, and return whether that succeeded."""
    try:
        write_private(_path(), f"{name}\n".encode())
    except OSError as error:
        log.warning("cannot save the theme: %s", error)
        return False
    return True
