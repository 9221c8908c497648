"""Switching from a live console to a replay of its recording and back. The live feed keeps running throughout."""

from dataclasses import replace

lazy from ktui.adapters.groups.snapshot import NO_INTEREST
lazy from ktui.adapters.recordings.replay_feed import ReplayFeed
lazy from ktui.tui.actions.screens import BY_NAME as SCREENS
lazy from ktui.tui.application.app import KtuiApp
lazy from ktui.tui.console.recordings import OpenedRecording
lazy from ktui.tui.console.settings import ConsoleSettings


def run_with_replays(app: KtuiApp) -> KtuiApp:
    """Run the console and every replay that it opens, and return the application that was shown last."""
    app.run()
    while app.failure is None and app.state.wanted_past is not None:
        replay = _create_replay_app(app, app.state.wanted_past)
        replay.run()
        replay.state.feed.stop()
        if replay.failure is not None or not replay.wants_another_cluster:
            return replay
        app = _recreate_app(app)
        app.run()
    return app


def _create_replay_app(live: KtuiApp, past: OpenedRecording) -> KtuiApp:
    """Create a read-only replay application for a recording, with the live console's current settings."""
    state = live.state
    screen = _root_screen(live)
    state.feed.set_group_interest(NO_INTEREST)
    keys = (
        f"Press {state.key('pause')} to play or {state.key('quit')} to return to the live console. Use :seek to "
        "jump to a time."
    )
    feed = ReplayFeed(past.player, is_running=False, greeting=f"{past.note or 'This is a recording.'} {keys}")
    settings = replace(
        _current_settings(live),
        is_read_only=True,
        first_screen=screen if SCREENS[screen].in_replay is None else "events",
        leads_back=True,
    )
    return KtuiApp(feed, settings, player=feed)


def _current_settings(app: KtuiApp) -> ConsoleSettings:
    """Return the application's settings with the theme and time zone that the user has chosen since startup."""
    settings = app.state.settings
    appearance = replace(settings.appearance, theme=app.theme)
    return replace(settings, appearance=appearance, uses_utc=app.state.times.is_utc, first_topic=None)


def _root_screen(app: KtuiApp) -> str:
    """Return the screen at the bottom of the page stack, or the topic list if that screen has a subject."""
    place = app.page_stack.places[0]
    return place.screen if place.subject is None else "topics"


def _recreate_app(exited: KtuiApp) -> KtuiApp:
    """Create a new application that continues with the feed and state of one that has exited.

    A Textual application can run only once.
    """
    state = exited.state
    app = KtuiApp(state.feed, replace(_current_settings(exited), first_screen=_root_screen(exited)))
    app.state.times = state.times
    app.state.pace = state.pace
    app.state.take(state.cluster_state)
    return app
