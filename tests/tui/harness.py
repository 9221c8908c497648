"""Runs the console without a terminal: tests send keys, read lines of text and advance the clock."""

import asyncio
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from datetime import UTC
from typing import Any

from textual import events
from textual.pilot import Pilot

from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.rates.snapshot import RatesSnapshot
from ktui.tui.application.app import KtuiApp
from ktui.tui.console.settings import ConsoleSettings
from ktui.widgets.text.cells import SELECTED_MARK
from tests.support.patience import patient
from tests.tui.scripted_feed import Clocks, ScriptedFeed

SMALL = (80, 24)


class Console:
    def __init__(self, app: KtuiApp, feed: ScriptedFeed, pilot: Pilot[None]) -> None:
        self.app = app
        self.feed = feed
        self.pilot = pilot

    @property
    def lines(self) -> list[str]:
        """The lines on the screen, without trailing spaces."""
        return [strip.text.rstrip() for strip in self.app.screen._compositor.render_strips()]

    @property
    def text(self) -> str:
        return "\n".join(self.lines)

    @property
    def header(self) -> str:
        return self.lines[0]

    @property
    def keys(self) -> str:
        return self.lines[-1]

    def line_with(self, part: str) -> str:
        """Return the first line that contains this text, without the selection mark."""
        found = [line.replace(SELECTED_MARK, " ") for line in self.lines if part in line]
        assert found, f"{part!r} is nowhere in\n{self.text}"
        return found[0]

    async def press(self, *keys: str) -> None:
        await self.pilot.press(*keys)
        await self.settle()

    async def type(self, text: str) -> None:
        """Paste text into the focused widget."""
        focused = self.app.screen.focused
        assert focused is not None
        focused.post_message(events.Paste(text))
        await self.settle()

    async def command(self, text: str) -> None:
        """Run a command on the `:` command line."""
        await self.press("colon")
        await self.type(text)
        await self.press("enter")

    async def publish(self, snapshot: ClusterSnapshot) -> None:
        self.feed.publish(snapshot)
        await self.settle()

    async def move(self, rates: RatesSnapshot, seconds: float = 1.0) -> None:
        """Advance the clock and publish new rates."""
        self.feed.clocks.passed += seconds
        self.feed.publish(rates=rates)
        await self.pass_time(0)

    async def settle(self) -> None:
        await self.pilot.pause()

    async def pass_time(self, seconds: float) -> None:
        """Advance the clock and refresh the screen."""
        self.feed.clocks.passed += seconds
        self.app.tick()
        await self.settle()

    async def until(self, condition: Callable[[], bool]) -> None:
        """Wait until the condition holds. On timeout, the error quotes the screen."""
        try:
            async with asyncio.timeout(patient()):
                while not condition():
                    await asyncio.sleep(0.005)
                    await self.settle()
        except TimeoutError as error:
            error.add_note(self.text)
            raise


@asynccontextmanager
async def console(
    snapshot: ClusterSnapshot | None = None,
    *,
    size: tuple[int, int] = SMALL,
    cluster: Any = None,
    ticks: bool = False,
    **settings: Any,
) -> AsyncIterator[Console]:
    """Run the console, and show the snapshot if one is given."""
    clocks = Clocks()
    feed = ScriptedFeed(clocks, cluster)
    values = {"name": "local", **settings}
    app = KtuiApp(
        feed,
        ConsoleSettings(**values),
        clock=clocks.wall,
        monotonic=clocks.monotonic,
        zone=UTC,
        ticks=ticks,
    )
    async with app.run_test(size=size, notifications=True) as pilot:
        running = Console(app, feed, pilot)
        await running.until(lambda: feed.on_state is not None)
        if snapshot is not None:
            await running.publish(snapshot)
        yield running
