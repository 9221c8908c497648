"""The screens that show whose traffic changed."""

from __future__ import annotations

import re
from dataclasses import replace

import pytest

from tests.adapters.rates.arrivals import watch
from tests.tui.builders import NOW, kraft, topic
from tests.tui.harness import console

LEVELS = {"refunds": (12, 0), "scans": (60, 20), "checkins": (8, 24)} | {
    f"busy-{number}": (900 - number,) * 2 for number in range(25)
}


@pytest.mark.parametrize("is_recorded", [False, True], ids=["live", "recorded"])
async def test_changed_topics_stay_in_sight_beside_the_busiest(is_recorded: bool) -> None:
    *_, rates = watch({name: [a] * 100 + [b] * 120 for name, (a, b) in LEVELS.items()}, NOW - 220)
    async with console(kraft([topic(name, 1) for name in LEVELS]), size=(80, 24)) as ui:
        await ui.move(replace(rates, changes=None) if is_recorded else rates, 0)
        for screen in "13":
            await ui.press(screen)
            marks = re.findall(r"(?m)^▌? *(\w+) .*[▁-█] [▲▼] (\w+) 2m", ui.text)
            assert dict(marks) == {"refunds": "stop", "scans": "drop", "checkins": "surge"}
            assert "busy-0" in ui.text
            assert "5 min" in ui.text.lower()
        assert not ui.app.state.problems.counted_problems
        ui.app.pages.view.set_sort("rate", False)
        await ui.until(lambda: "refunds" not in ui.text or "busy-24" in ui.text)
        await ui.press("7")
        await ui.until(lambda: re.search("13:58:00 scans .* 60 ", ui.text))
