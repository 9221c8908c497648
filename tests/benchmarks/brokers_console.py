"""A program for a real terminal: the Brokers screen of 12 brokers with 200,000 partitions.

The arguments are `map` or `no-map`, and a file for the CPU seconds from the first key to the first row. After
SIGUSR1, the last broker dies and returns every half second.
"""

from __future__ import annotations

import asyncio
import signal
import sys
import time
from dataclasses import replace
from itertools import cycle
from pathlib import Path
from typing import Any

from textual import events

from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.cluster.topics import TopicMap
from ktui.adapters.common.gc_tuning import collect_with_short_pauses, freeze_loaded_objects
from ktui.adapters.live.state_publisher import ClusterState
from ktui.tui.application.app import KtuiApp
from ktui.tui.console.settings import ConsoleSettings
from ktui.tui.views.brokers.view import BrokersView
from tests.tui.builders import large
from tests.tui.scripted_feed import ScriptedFeed
from tests.tui.views.brokers.clusters import without

BROKERS = 12
FLAP_S = 0.5
FIRST_HOST = "10.0.0.11:9092"


def snapshots() -> tuple[ClusterSnapshot, ClusterSnapshot]:
    """Return the cluster without its last broker and with it."""
    healthy = large(10_000, 20, BROKERS)
    failed = without(large(1, 20, BROKERS), {BROKERS})
    table = failed.topics.topic_at(0).table
    return replace(failed, topics=TopicMap.of(replace(each, table=table) for each in healthy.topics)), healthy


class FlappingFeed(ScriptedFeed):
    """A feed whose states are built in advance, because the real console builds them on another thread."""

    def start(self, *listeners: Any) -> None:
        super().start(*listeners)
        self._publish = listeners[0]
        states: list[ClusterState] = []
        self.on_picture = states.append
        for snapshot in snapshots():
            self.publish(snapshot)
        freeze_loaded_objects()
        self._states = cycle(states)
        self._publish(states[-1])
        asyncio.get_running_loop().add_signal_handler(signal.SIGUSR1, self._flap)

    def _flap(self) -> None:
        self._publish(next(self._states))
        asyncio.get_running_loop().call_later(FLAP_S, self._flap)


def time_first_row(result: Path) -> None:
    """Record the CPU time from the first key until the first row is written. Other processes do not inflate it."""
    on_event = KtuiApp.on_event

    async def start(app: KtuiApp, event: events.Event) -> None:
        if isinstance(event, events.Key) and (driver := app._driver):
            KtuiApp.on_event = on_event  # type: ignore[method-assign]
            write, started = driver.write, time.thread_time()

            def stop(data: str) -> None:
                if FIRST_HOST in data:
                    result.write_text(str(time.thread_time() - started))
                    driver.write = write  # type: ignore[method-assign]
                write(data)

            driver.write = stop  # type: ignore[method-assign]
        await on_event(app, event)

    KtuiApp.on_event = start  # type: ignore[method-assign,assignment]


def remove_map() -> None:
    """Make the screen neither mount nor build the map."""
    BrokersView._has_map = False  # type: ignore[method-assign,assignment]


if __name__ == "__main__":
    if sys.argv[1] == "no-map":
        remove_map()
    time_first_row(Path(sys.argv[2]))
    collect_with_short_pauses()
    feed = FlappingFeed()
    KtuiApp(feed, ConsoleSettings("local"), clock=feed.clocks.wall, monotonic=feed.clocks.monotonic).run()
