"""A typed character neither lays out the screen nor builds rows that have not changed."""

from unittest.mock import Mock

import pytest

from ktui.tui.views.partitions import rows as partitions
from ktui.tui.views.topics import rows as topics
from tests.tui import production_builders
from tests.tui.harness import console

pytestmark = pytest.mark.slow


@pytest.mark.parametrize(
    ("screen", "prompt", "text"),
    [("3", "colon", "tail prod"), ("3", "slash", "dbz.postg"), ("4", "slash", "dbz.postg")],
)
async def test_typing_reuses_the_layout_and_the_rows(
    monkeypatch: pytest.MonkeyPatch, screen: str, prompt: str, text: str
) -> None:
    async with console(production_builders.snapshot(), size=(160, 45)) as ui:
        ui.feed.publish(rates=production_builders.rates(), groups=production_builders.groups())
        await ui.press(screen, prompt, *text[:5])
        await ui.pilot.pause(0.2)
        spies = {}
        for owner, name in (
            (topics, "topic_row"),
            (partitions, "partition_row"),
            (ui.app.screen, "_refresh_layout"),
        ):
            spies[name] = Mock(wraps=getattr(owner, name))
            monkeypatch.setattr(owner, name, spies[name])
        await ui.press(*text[5:])
        await ui.pilot.pause(0.2)
        assert text in ui.lines[-2]
        assert {name: spy.call_count for name, spy in spies.items() if spy.called} == {}


async def test_long_command_scrolls_with_the_cursor_and_back() -> None:
    async with console(production_builders.snapshot()) as ui:
        await ui.press("colon")
        await ui.type("start" + "x" * 70)
        await ui.press(*"the-end")
        assert ui.lines[-2].endswith("the-end")
        await ui.press(*["backspace"] * 7)
        await ui.until(lambda: "start" in ui.lines[-2])
