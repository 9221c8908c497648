"""Byte rates on the screens: sparklines and marks when sorted by bytes, totals, and the Overview's heavy topics."""

from functools import cache

import pytest

from ktui.adapters.rates.snapshot import RatesSnapshot
from ktui.tui.lists.cached_order import RESORT_S
from tests.adapters.rates.logs import Logs
from tests.tui.builders import NOW, kraft, topic
from tests.tui.harness import console

pytestmark = pytest.mark.slow

SMALL = {f"shop.events{number}": (50 + number, 10) for number in range(20)}
CLUSTER = kraft(map(topic, ("media.images", *SMALL)))


@cache
def larger_images() -> RatesSnapshot:
    """Return five minutes of steady message rates. In the last two, the images are 30 times as large."""
    logs = Logs(**dict.fromkeys(("media.images", *SMALL), (1,)))
    logs.epoch = NOW - 315
    logs.run(181, **SMALL, **{"media.images": (1, 2_000)})
    return logs.run(134, **SMALL, **{"media.images": (1, 60_000)})


@pytest.mark.parametrize("size", [(80, 24), (160, 45)])
async def test_sorting_topics_by_bytes_switches_the_sparkline_and_its_mark(size: tuple[int, int]) -> None:
    async with console(CLUSTER, size=size) as ui:
        await ui.press("3")
        await ui.move(larger_images())
        assert "surge" not in ui.text
        await ui.command("sort bytes/s")
        await ui.until(lambda: "surge" in ui.lines[4])
        assert "media.images" in ui.lines[4]
        assert "60.0k" in ui.lines[4]
        assert "▇" in ui.lines[4]
        assert ui.text.count("surge") == 1
        if size[0] > 80:
            assert "PER RECORD" in ui.lines[3]
            assert ui.lines[4].count("60.0k") == 2


async def test_brokers_and_prefixes_show_the_same_bytes_with_sparklines() -> None:
    async with console(CLUSTER, size=(160, 45)) as ui:
        await ui.press("3", "tab")
        await ui.move(larger_images())
        await ui.command("sort bytes/s")
        await ui.until(lambda: "█" in ui.lines[4])
        assert "60.0k" in ui.lines[4]
        assert "11.9k" in ui.line_with("shop.")
        await ui.press("2")
        await ui.command("sort bytes/s")
        await ui.until(lambda: "▇" in ui.line_with("71.9k").partition("71.9k")[2])


async def test_overview_lists_a_topic_with_few_records_and_most_of_the_bytes() -> None:
    async with console(CLUSTER) as ui:
        await ui.move(larger_images())
        await ui.until(lambda: "media.images" in ui.text)
        assert "60 kB/s" in ui.line_with("media.images")
        assert "shop.events19" in ui.text
        assert "shop.events0 " not in ui.text


async def test_topics_sorted_by_bytes_show_a_jump_in_the_rate_at_once() -> None:
    logs = Logs(**dict.fromkeys(("media.images", *SMALL), (1,)))
    logs.epoch = NOW - 315
    async with console(CLUSTER, size=(160, 45)) as ui:
        await ui.press("3")
        await ui.command("sort bytes/s")
        await ui.pass_time(RESORT_S + 1)  # A key press keeps the rows in place for that long.
        for per_s in (500, 200):
            await ui.move(logs.run(150, **SMALL, **{"media.images": (per_s, 2_000)}))
            assert f" {per_s} " in ui.line_with("media.images")
