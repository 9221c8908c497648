"""Where the console goes after it has deleted a topic."""

import pytest

from ktui.tui.actions.page_stack import Location
from ktui.tui.views.messages import TopicGone
from tests.tui.builders import small
from tests.tui.harness import console


@pytest.mark.slow
@pytest.mark.parametrize(
    ("commands", "expected"),
    [
        (["tail payments", "topic orders"], "topics"),
        (["topic orders", "tail orders"], "topics"),
        (["topics", "topic orders", "chart orders"], "topics"),
        (["review", "topic orders"], "review"),
        (["topic orders", "partitions"], "partitions"),
    ],
)
async def test_screens_of_a_deleted_topic_are_left_and_forgotten(commands: list[str], expected: str) -> None:
    async with console(small()) as ui:
        for command in commands:
            await ui.command(command)
        ui.app.post_message(TopicGone("orders"))
        await ui.settle()
        await ui.until(lambda: ui.app.page_stack.here == Location(expected))
        assert all(place.subject != "orders" for place in ui.app.page_stack.places)
        await ui.press("8")
        assert ui.app.page_stack.here.subject != "orders"
