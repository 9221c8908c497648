"""A program that runs the console on a fake cluster. Each SIGUSR1 stops or restarts a broker."""

import signal
import sys
from itertools import cycle
from typing import Any, Final

from ktui.tui.tty import terminal
from ktui.tui.tty.splash import first_frame

WORDS: Final = "made up…"


def run(screen: str) -> None:
    """Start the console as ktui does, but with a scripted feed."""
    terminal.prepare()
    with first_frame("local", WORDS):
        from ktui.tui.application.app import KtuiApp
        from ktui.tui.console.settings import ConsoleSettings
        from tests.tui.builders import small, without_broker_2
        from tests.tui.scripted_feed import ScriptedFeed

        snapshots = cycle((small(), without_broker_2(small())))

        class MovingFeed(ScriptedFeed):
            def start(self, *listeners: Any) -> None:
                super().start(*listeners)
                self.publish(next(snapshots))

        feed = MovingFeed()
        app = KtuiApp(
            feed,
            ConsoleSettings("local", first_screen=screen),
            clock=feed.clocks.wall,
            monotonic=feed.clocks.monotonic,
        )
    signal.signal(signal.SIGUSR1, lambda *_: feed.publish(next(snapshots)))
    app.run()
    terminal.leave(app.return_code or 0)


if __name__ == "__main__":
    run(sys.argv[1])
