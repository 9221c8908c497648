from __future__ import annotations

from ktui.adapters.live.picture import ClusterPicture
from ktui.tui.console.leaving import AGAIN_S, WATCHED_S, Leaving
from ktui.tui.console.settings import ConsoleSettings
from ktui.tui.console.state import ConsoleState
from tests.tui.scripted_feed import ScriptedFeed
from tests.tui.views.events.test_rows import eventful


def watched(seconds: float, *, stories: int) -> tuple[ConsoleState, ScriptedFeed]:
    feed, timeline = ScriptedFeed(), eventful(stories).reducer.timeline.view
    now = (timeline.since or 0.0) + seconds
    state = ConsoleState(feed, ConsoleSettings("local"), clock=lambda: now, monotonic=feed.clocks.monotonic)
    state.take(ClusterPicture(timeline=timeline))
    return state, feed


def test_who_would_lose_what_happened_is_asked_once() -> None:
    (state, feed), leaving = watched(14 * 60, stories=1), Leaving()
    assert leaving.warning(state) == "q again leaves; the events of the last 14m go with this console."
    assert leaving.warning(state) is None
    feed.clocks.passed += AGAIN_S
    assert leaving.warning(state) is not None


def test_after_a_short_look_or_where_nothing_happened_nobody_is_asked() -> None:
    assert Leaving().warning(watched(WATCHED_S - 1, stories=1)[0]) is None
    assert Leaving().warning(watched(WATCHED_S, stories=0)[0]) is None
