import asyncio

import pytest

from ktui.tui.tty.base_app import BaseApp


class PriorityCheckApp(BaseApp[tuple[bool, bool]]):
    """Checks the screen priority while it works, and from another thread while it is idle."""

    async def on_mount(self) -> None:
        while_working = self.screen_priority.is_taken
        while_waiting = await asyncio.to_thread(self._becomes_free)
        self.exit((while_working, while_waiting))

    def _becomes_free(self) -> bool:
        while self.screen_priority.is_taken:
            pass
        return True


@pytest.mark.slow
def test_ui_thread_has_priority_over_background_work_only_while_its_event_loop_is_busy() -> None:
    app = PriorityCheckApp()
    assert app.run(headless=True) == (True, True)
    assert not app.screen_priority.is_taken
