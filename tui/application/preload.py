"""Background import of the modules that the first frame does not need, so that they are ready for the first key
press.
"""

from __future__ import annotations

import importlib
import threading
from typing import Final

from ktui.adapters.common.ui_priority import ScreenPriority
from ktui.tui.actions.commands import COMMANDS
from ktui.tui.actions.screens import SCREENS

MODULES: Final = (
    *dict.fromkeys(
        f"ktui.tui.views.{view.rpartition('.')[0]}"
        for screen in SCREENS
        for view in (screen.view, screen.choice)
        if view
    ),
    "ktui.tui.dialogs._quitting",
    "ktui.tui.application._help",
    "ktui.tui.views.tail.export_matches",
    "ktui.tui.views.topics.choice",
    "ktui.tui.dialogs.opening",
    *dict.fromkeys(f"ktui.tui.{command.opens.rpartition('.')[0]}" for command in COMMANDS if command.opens),
)


def preload_screens(screen: ScreenPriority) -> None:
    """Import the view and dialog modules on a background thread.

    Code that needs a module in the meantime imports it itself, or waits for that module's import to finish.
    """
    threading.Thread(target=_import_modules, args=(screen,), name="ktui-load", daemon=True).start()


def _import_modules(screen: ScreenPriority) -> None:
    """Import each module to preload, giving way to the UI between imports."""
    for name in screen.iterate(MODULES):
        importlib.import_module(name)
