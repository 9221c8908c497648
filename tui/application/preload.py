"""Background import of the screens and dialog code that most sessions use, so that they are ready for their keys.

Everything else is imported on first use. Each part takes a few hundredths of a second, and all take 15 MB.
"""

import threading
from collections.abc import Callable
from typing import Final

from ktui.adapters.common.ui_priority import ScreenPriority
from ktui.tui.actions.screens import BY_NAME, NUMBERED
from ktui.tui.screen_names import ScreenName
lazy from ktui.adapters.client.authentication import client_properties
lazy from ktui.adapters.records.matching import matcher
lazy from ktui.adapters.records.reading import start
lazy from ktui.tui.application import help as console_help
lazy from ktui.tui.dialogs import opening, quitting

_LOADERS: Final[tuple[Callable[[], object], ...]] = (
    *(
        load
        for screen in (*NUMBERED, BY_NAME[ScreenName.TOPIC])
        for load in (screen.view, screen.choice)
        if load
    ),
    lambda: quitting,
    lambda: console_help,
    lambda: opening,
    # The first tail needs these.
    lambda: client_properties,
    lambda: matcher,
    lambda: start,
)
"""Each of these resolves a lazy import."""


def preload_screens(screen: ScreenPriority) -> None:
    """Import the common view and dialog modules on a background thread.

    Code that needs a module in the meantime imports it itself, or waits for that module's import to finish.
    """
    threading.Thread(target=_import_modules, args=(screen,), name="ktui-load", daemon=True).start()


def _import_modules(screen: ScreenPriority) -> None:
    """Import each module to preload, giving way to the UI between imports."""
    for load in screen.iterate(_LOADERS):
        load()
