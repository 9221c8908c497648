"""Runs the console on a recording."""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from datetime import UTC
from pathlib import Path
from typing import Any

from ktui.adapters.recordings.player import Player
from ktui.adapters.recordings.recording import Recording
from ktui.adapters.recordings.replay_feed import ReplayFeed
from ktui.tui.application.app import KtuiApp
from ktui.tui.console.settings import ConsoleSettings
from tests.tui.harness import SMALL, Console


@asynccontextmanager
async def replay(path: Path, **options: Any) -> AsyncIterator[Console]:
    feed = ReplayFeed(Player(Recording(path)), is_running=False)
    settings = ConsoleSettings(name="made-up", is_read_only=True, uses_utc=True, **options)
    app = KtuiApp(feed, settings, player=feed, zone=UTC, ticks=False)
    async with app.run_test(size=SMALL, notifications=True) as pilot:
        running = Console(app, feed, pilot)  # type: ignore[arg-type]

        await running.until(lambda: app.state.snapshot.is_loaded)
        yield running


async def wait_for_header(console: Console, part: str) -> None:
    """Wait until the header contains this text."""
    await console.until(lambda: part in console.header)
