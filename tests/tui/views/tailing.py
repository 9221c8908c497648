"""Runs the console with a scripted tail."""

from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager
from types import SimpleNamespace
from typing import Any

from ktui.adapters.records.record import Record
from ktui.tui.views.records.tail.view import TailView
from tests.tui.builders import small
from tests.tui.harness import Console, console
from tests.tui.scripted_feed import SilentPool
from tests.tui.scripted_tail import ScriptedTail, Tails


@asynccontextmanager
async def tail_of(tails: Tails, command: str = "tail orders", **settings: Any) -> AsyncIterator[Console]:
    async with console(small(), cluster=SimpleNamespace(pool=SilentPool()), **settings) as ui:
        await ui.press("colon")
        await ui.type(command)
        await ui.press("enter")
        await ui.until(lambda: tails.count == 1)
        yield ui


def screen_of(ui: Console) -> TailView:
    view = ui.app.pages.view
    assert isinstance(view, TailView)
    return view


async def publish_tail(
    ui: Console, tail: ScriptedTail, records: Sequence[Record] = (), **changes: Any
) -> None:
    tail.publish(records, **changes)
    await ui.settle()
    screen_of(ui)._pacing.draw_now()
    await ui.settle()


async def open_record(ui: Console, tail: ScriptedTail, one: Record, **changes: Any) -> None:
    await publish_tail(ui, tail, [one], **changes)
    await ui.press("enter")
