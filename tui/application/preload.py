"""Background import of the screens and dialog code that most sessions use, so that they are ready for their keys.

Everything else is imported on first use. Each part takes a few hundredths of a second, and all take 15 MB.
"""

from __future__ import annotations

import importlib
import threading
from typing import Final

from ktui.adapters.common.ui_priority import ScreenPriority
from ktui.tui.actions.screens import BY_NAME, NUMBERED
from ktui.tui.screen_names import ScreenName

MODULES: Final = (
    *dict.fromkeys(
        f"ktui.tui.views.{view.rpartition('.')[0]}"
        for screen in (*NUMBERED, BY_NAME[ScreenName.TOPIC])
        for view in (screen.view, screen.choice)
        if view
    ),
    "ktui.tui.dialogs.quitting",
    "ktui.tui.application.help",
    "ktui.tui.dialogs.opening",
    # The first tail needs these.
    "ktui.adapters.authentication.client_properties",
    "ktui.adapters.records.matching.matcher",
    "ktui.adapters.records.reading.start",
)


def preload_screens(screen: ScreenPriority) -> None:
    """Import the common view and dialog modules on a background thread.

    Code that needs a module in the meantime imports it itself, or waits for that module's import to finish.
    """
    threading.Thread(target=_import_modules, args=(screen,), name="ktui-load", daemon=True).start()


def _import_modules(screen: ScreenPriority) -> None:
    """Import each module to preload, giving way to the UI between imports."""
    for name in screen.iterate(MODULES):
        importlib.import_module(name)
