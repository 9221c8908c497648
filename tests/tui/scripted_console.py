"""A program that runs the console on a fixed cluster state, for tests in a real terminal."""

from typing import Any

from ktui.tui.application.app import KtuiApp
from ktui.tui.console.settings import ConsoleSettings
from ktui.tui.profiles.config import Config
from ktui.tui.themes.palettes import resolve_appearance
from tests.tui.builders import small
from tests.tui.scripted_feed import ScriptedFeed


class OneStateFeed(ScriptedFeed):
    """A feed that publishes a single cluster state as soon as it starts."""

    def start(self, *listeners: Any) -> None:
        super().start(*listeners)
        self.publish(small())


if __name__ == "__main__":
    feed = OneStateFeed()
    KtuiApp(
        feed,
        ConsoleSettings("local", first_screen="topics", appearance=resolve_appearance(Config())),
        clock=feed.clocks.wall,
        monotonic=feed.clocks.monotonic,
    ).run()
