"""The names that `--screen` accepts match the catalogue of screens."""

from __future__ import annotations

from ktui.tui.actions.screens import SCREENS as CATALOGUE
from ktui.tui.cli.screens import RECORDED, SCREENS

TOP_LEVEL = [
    screen for screen in CATALOGUE if screen.help and (screen.takes_no_subject or screen.key.isdigit())
]


def test_the_console_accepts_every_top_level_screen() -> None:
    assert list(SCREENS) == [screen.name for screen in TOP_LEVEL]


def test_a_replay_accepts_the_screens_that_are_recorded() -> None:
    assert list(RECORDED) == [screen.name for screen in TOP_LEVEL if screen.in_replay is not False]
