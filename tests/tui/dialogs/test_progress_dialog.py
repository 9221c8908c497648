"""Cancelling the work behind a progress dialog."""

import asyncio

import pytest

from ktui.adapters.common.errors import AdapterError
from ktui.tui.dialogs.progress_dialog import run_with_progress
from tests.tui.builders import small
from tests.tui.harness import console


@pytest.mark.slow
@pytest.mark.parametrize(("key", "is_confirmed"), [("q", False), ("enter", False), ("escape", True)])
async def test_progress_dialog_requires_confirmation_before_cancelling_its_operation(
    key: str, is_confirmed: bool
) -> None:
    work: asyncio.Future[str] = asyncio.Future()
    results: list[str] = []
    async with console(small()) as ui:

        async def run() -> None:
            try:
                results.append(
                    await run_with_progress(ui.app, "Back up", "Writing", lambda _: work, loss="Lost.")
                )
            except AdapterError:
                results.append("cancelled")

        ui.app.run_worker(run())
        await ui.until(lambda: "Writing" in ui.text)
        await ui.press(key)
        await ui.until(lambda: "Lost." in ui.text)
        assert not work.done()
        if is_confirmed:
            await ui.press("y", "e", "s", "enter")
        else:
            await ui.press("escape")
            work.set_result("finished")
        await ui.until(lambda: bool(results))
        assert (results, work.cancelled()) == (["cancelled" if is_confirmed else "finished"], is_confirmed)
