"""A program for a real terminal: the Brokers screen of 12 brokers with 200,000 partitions.

The argument is `map` or `no-map`. After SIGUSR1, the last broker dies and returns every half second.
"""

from __future__ import annotations

import asyncio
import signal
import sys
from dataclasses import replace
from itertools import cycle
from typing import Any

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
            self.give(snapshot)
        freeze_loaded_objects()
        self._states = cycle(states)
        self._publish(states[-1])
        asyncio.get_running_loop().add_signal_handler(signal.SIGUSR1, self._flap)

    def _flap(self) -> None:
        self._publish(next(self._states))
        asyncio.get_running_loop().call_later(FLAP_S, self._flap)


def remove_map() -> None:
    """Make the screen neither mount nor build the map."""
    content = BrokersView.content
    BrokersView.content = lambda view: [each for each in content(view) if each is not view._map]  # type: ignore[method-assign,assignment]
    BrokersView._has_map = False  # type: ignore[method-assign,assignment]


if __name__ == "__main__":
    if sys.argv[1] == "no-map":
        remove_map()
    collect_with_short_pauses()
    feed = FlappingFeed()
    KtuiApp(feed, ConsoleSettings("local"), clock=feed.clocks.wall, monotonic=feed.clocks.monotonic).run()
