"""What the first frame does not need: loaded behind it, so that the first key finds it there."""

from __future__ import annotations

import importlib
import threading
from typing import Final

from ktui.adapters.common.yield_to_screen import ScreenPriority
from ktui.tui.actions.commands import COMMANDS
from ktui.tui.actions.screens import SCREENS

MODULES: Final = (
    *dict.fromkeys(
        f"ktui.tui.views.{view.rpartition('.')[0]}"
        for screen in SCREENS
        for view in (screen.view, screen.choice)
        if view
    ),
    "ktui.tui.views.help.view",
    "ktui.tui.views.topics.choice",
    "ktui.tui.dialogs.opening",
    *dict.fromkeys(f"ktui.tui.{command.opens.rpartition('.')[0]}" for command in COMMANDS if command.opens),
)


def load_behind(screen: ScreenPriority) -> None:
    """Load all of it on a thread; whoever wants one of them meanwhile loads it, or waits for that one."""
    threading.Thread(target=_load, args=(screen,), name="ktui-load", daemon=True).start()


def _load(screen: ScreenPriority) -> None:
    for name in screen.before_each(MODULES):
        importlib.import_module(name)
