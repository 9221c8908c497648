"""A program for a real terminal: the console on 10,000 topics with 200,000 partitions.

Its arguments are the first screen and the directory for exports.
"""

from __future__ import annotations

import os
import random
import sys
from dataclasses import replace
from typing import Any

from ktui.adapters.common.gc_tuning import collect_with_short_pauses, freeze_loaded_objects
from ktui.tui.application.app import KtuiApp
from ktui.tui.console.settings import ConsoleSettings
from tests.tui.builders import large, sizes
from tests.tui.scripted_feed import ScriptedFeed


class LargeFeed(ScriptedFeed):
    """A feed that publishes one large snapshot, whose topics have random sizes."""

    def start(self, *listeners: Any) -> None:
        super().start(*listeners)
        snapshot, generator = large(10_000, 20), random.Random(1)
        by_topic = {topic.name: generator.randrange(1 << 40) for topic in snapshot.topics}
        self.publish(replace(snapshot, sizes=sizes(by_topic)))
        freeze_loaded_objects()


if __name__ == "__main__":
    os.chdir(sys.argv[2])
    collect_with_short_pauses()
    feed = LargeFeed()
    settings = ConsoleSettings("local", first_screen=sys.argv[1])
    KtuiApp(feed, settings, clock=feed.clocks.wall, monotonic=feed.clocks.monotonic).run()
