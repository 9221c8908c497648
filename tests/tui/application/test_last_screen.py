import pytest

from tests.tui.builders import small
from tests.tui.harness import console

pytestmark = pytest.mark.slow


async def test_minus_key_toggles_between_the_last_two_screens_and_keeps_their_back_history():
    async with console(small()) as running:
        await running.press("3", "enter")
        topic = running.app.page_stack.here
        await running.press("2", "minus")
        assert running.app.page_stack.here == topic
        await running.press("minus")
        assert running.app.page_stack.here.screen == "brokers"
        await running.press("minus", "escape")
        assert running.app.page_stack.here.screen == "topics"


async def test_minus_key_does_nothing_without_a_previous_screen():
    async with console(small()) as running:
        first = running.app.page_stack.here
        await running.press("minus")
        assert running.app.page_stack.here == first
        assert "No other screen" in running.text
