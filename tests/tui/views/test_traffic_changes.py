"""The screens that show whose traffic changed."""

import re
from dataclasses import replace

import pytest

from ktui.adapters.rates.change_rule import TrafficChange
from ktui.adapters.rates.past.model import PastTraffic
from ktui.adapters.rates.snapshot import RatesSnapshot
from ktui.tui.text.traffic_changes import MARK_WIDTH, SHORT_MARK_WIDTH, TINY_MARK_WIDTH, change_mark
from tests.adapters.rates.arrivals import watch
from tests.tui.builders import NOW, kraft, topic, without_broker_2
from tests.tui.harness import console

LEVELS = {"refunds": (12, 0), "scans": (60, 20), "checkins": (8, 24)} | {
    f"busy-{number}": (900 - number,) * 2 for number in range(25)
}


@pytest.mark.slow
@pytest.mark.parametrize("is_recorded", [False, True], ids=["live", "recorded"])
async def test_changed_topics_stay_visible_beside_the_busiest(is_recorded: bool) -> None:
    *_, rates = watch({name: [a] * 100 + [b] * 120 for name, (a, b) in LEVELS.items()}, NOW - 220)
    async with console(kraft([topic(name, 1) for name in LEVELS]), size=(80, 24)) as ui:
        await ui.move(replace(rates, changes=None) if is_recorded else rates, 0)
        for screen in "13":
            await ui.press(screen)
            marks = re.findall(r"(?m)^▌? *(\w+) .* (stop|drop|surge)\w* 2m", ui.text)
            assert dict(marks) == {"refunds": "stop", "scans": "drop", "checkins": "surge"}
            assert "busy-0" in ui.text
            assert "5 min" in ui.text.lower()
        assert not ui.app.state.problems.counted_problems
        ui.app.pages.view.set_sort("rate", False)
        await ui.until(lambda: "refunds" not in ui.text or "busy-24" in ui.text)
        await ui.press("7")
        await ui.until(lambda: re.search("13:58:00 scans .* 60 ", ui.text))


STARTS = {f"busy-{number}": TrafficChange("new", NOW - 60, 0, 900) for number in range(12)}
STOP = TrafficChange("stop", NOW - 420, 12, 0)


def marked(changes: dict[str, TrafficChange], seconds: int = 20) -> RatesSnapshot:
    *_, rates = watch({name: [b] * seconds for name, (_, b) in LEVELS.items()}, NOW - seconds)
    return rates.with_changes(changes)


@pytest.mark.slow
async def test_late_small_stop_comes_before_many_large_starts() -> None:
    async with console(kraft([topic(name, 1) for name in LEVELS]), size=(80, 24)) as ui:
        await ui.move(marked(STARTS), 0)
        await ui.press("3")
        assert "refunds" not in ui.text
        await ui.move(marked(STARTS | {"refunds": STOP}, 21), 11)
        await ui.until(lambda: "refunds" in ui.lines[4])
        await ui.press("1")
        await ui.until(lambda: re.search(r"Changed .*\n refunds +stopped 7m", ui.text))
        await ui.press("7")
        await ui.until(lambda: ":stopped" in ui.text and ":topics" in ui.text)


@pytest.mark.slow
async def test_events_counts_the_changes_and_lists_all_that_fit() -> None:
    async with console(kraft([topic(name, 1) for name in LEVELS]), size=(160, 45)) as ui:
        await ui.move(marked(STARTS | {"refunds": STOP._replace(may_be_earlier=True)}), 0)
        await ui.press("7")
        await ui.until(lambda: ui.text.count(":started") == 12)
        assert "13 traffic" in ui.lines[2]
        assert "by then" in ui.line_with("refunds")


@pytest.mark.slow
async def test_mark_beside_long_names_keeps_the_whole_sparkline_and_the_size() -> None:
    surged, _ = names = [f"prod.{name}.logistics.fleet.vehicle-positions.v2" for name in ("scans", "orders")]
    *_, rates = watch(dict.fromkeys(names, [20] * 120), NOW - 120)
    async with console(kraft([topic(name, 1) for name in names]), size=(80, 24)) as ui:
        await ui.move(rates.with_changes({surged: TrafficChange("surge", NOW - 660, 5, 20)}), 0)
        await ui.press("3")
        await ui.until(lambda: re.search("scans.* surged 11m", ui.text) and "SIZE" in ui.text)
        first, second = (ui.line_with(name) for name in ("scans", "orders"))
        assert first.count("▅") == second.count("▅") >= 8
        assert first.index("▅") == second.index("▅")


@pytest.mark.slow
@pytest.mark.parametrize("brokers", [(1, 2), (1, 2, 3)])
async def test_mark_gives_way_to_a_long_name_in_an_outage(brokers: tuple[int, ...]) -> None:
    names = [
        f"{stage}.commerce.orders.order-{event}.v{version}"
        for stage in ("prod", "staging")
        for event in ("created", "cancelled")
        for version in (1, 2)
    ]
    *_, rates = watch({names[0]: [20] * 120}, NOW - 120)
    snapshot = without_broker_2(kraft([topic(name, 12, brokers=brokers) for name in names]))
    async with console(snapshot, size=(80, 24), first_screen="topics") as ui:
        await ui.move(rates.with_changes({names[0]: TrafficChange("new", NOW - 660, 0, 20, True)}), 0)
        await ui.until(lambda: " start" in ui.text)
        assert re.search(r"prod.*created\.v1 .*start.* ▅", ui.line_with(" start"))
        assert " min ISR " in ui.line_with(" start")


@pytest.mark.parametrize("width", [MARK_WIDTH, SHORT_MARK_WIDTH, TINY_MARK_WIDTH])
def test_mark_omits_an_unknown_age(width: int) -> None:
    assert change_mark(TrafficChange("new", NOW - 20, 0, 9, True), NOW, width).text in (" started", " start")


@pytest.mark.slow
async def test_mark_moves_beside_a_short_name_that_a_filter_leaves() -> None:
    names = ["r-drop", "r-flat", *(f"prod.fleet-{n}.logistics.vehicle-positions.v2" for n in range(9))]
    *_, rates = watch(dict.fromkeys(names, [20] * 120), NOW - 120)
    async with console(kraft([topic(name, 1) for name in names]), size=(80, 24)) as ui:
        await ui.move(rates.with_changes({"r-drop": TrafficChange("drop", NOW - 130, 60, 20)}), 0)
        await ui.press("3", "/", *"~^r-", "enter")
        await ui.until(lambda: "prod.fleet" not in ui.text and re.search("r-drop.* drop\\w* 2m", ui.text))
        assert ui.line_with("r-drop").count("▅") == ui.line_with("r-flat").count("▅") >= 8


@pytest.mark.parametrize(("width", "word"), [(SHORT_MARK_WIDTH, "started"), (TINY_MARK_WIDTH, "start")])
def test_marks_of_one_width_use_one_word(width: int, word: str) -> None:
    starts = (TrafficChange("new", NOW - ago_s, 0, 9, gap) for ago_s in (240, 660) for gap in (False, True))
    assert {change_mark(start, NOW, width).text.split()[0] for start in starts} == {word}


@pytest.mark.slow
@pytest.mark.parametrize(("ago_s", "span"), [(120, "[5 min]"), (420, "[1 h]")])
async def test_chart_opens_with_the_marked_change_in_range(ago_s: int, span: str) -> None:
    async with console(kraft([topic("refunds", 1)])) as ui:
        await ui.move(marked({"refunds": STOP._replace(at=NOW - ago_s)}), 0)
        await ui.press("3", "c")
        await ui.until(lambda: span in ui.text)
        await ui.press("[")
        await ui.until(lambda: "[5 min]" in ui.text)


@pytest.mark.parametrize(
    ("ago_s", "age"), [(28, "<1m"), (60, "1m"), (110, "1m"), (899, "14m"), (7_300, "2h")]
)
def test_mark_never_overstates_its_age(ago_s: int, age: str) -> None:
    assert change_mark(STOP, STOP.at + ago_s, TINY_MARK_WIDTH).text.strip() == f"stop {age}"


@pytest.mark.slow
async def test_hint_about_the_past_is_set_apart_from_the_order() -> None:
    async with console(kraft([topic("refunds", 1)]), size=(160, 45)) as ui:
        await ui.move(replace(marked({}), past=PastTraffic(end_ms=int(NOW * 1000))), 0)
        await ui.press("3")
        await ui.until(lambda: "the past" in ui.text)
        assert "  busiest first" in ui.line_with("the past")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("change", "mark"),
    [
        (TrafficChange("pause", NOW - 480, 20, 20, lasted_s=40), "paused 40s"),
        (STOP._replace(at=NOW - 7_300), "stopped 2h"),
    ],
    ids=["pause", "old stop"],
)
async def test_pause_and_old_stop_are_noted_but_do_not_reorder_the_list(
    change: TrafficChange, mark: str
) -> None:
    async with console(kraft([topic(name, 1) for name in LEVELS]), size=(160, 70)) as ui:
        await ui.move(marked({"scans": change}), 0)
        await ui.press("3")
        await ui.until(lambda: mark in ui.text)
        assert ui.lines.index(ui.line_with("scans")) > ui.lines.index(ui.line_with("busy-24"))
        assert "busiest first" in ui.text
        await ui.press("7")
        assert ("scans paused for 40s" in ui.text) == (change.kind == "pause")


@pytest.mark.slow
@pytest.mark.parametrize("suffix", ["", ".logistics.fleet.vehicle-positions.v2"], ids=["short", "long"])
@pytest.mark.parametrize("columns", [80, 120, 160])
async def test_marks_move_no_column_and_tell_a_stop_from_a_drop(columns: int, suffix: str) -> None:
    names = ["refunds", "scans", *(f"busy-{number}{suffix}" for number in range(25))]
    async with console(kraft([topic(name, 1) for name in names]), size=(columns, 24)) as ui:
        await ui.move(marked({}, 50), 0)
        await ui.press("3")
        await ui.until(lambda: "busiest first" in ui.text)
        headings = ui.line_with("NAME")
        assert columns < 160 or "LAST WRITE" in headings
        await ui.move(marked({"refunds": STOP, "scans": TrafficChange("drop", NOW - 780, 60, 20)}, 51), 11)
        await ui.until(lambda: re.search(r"refunds .* stop\w* 7m.*\n.*scans .* drop\w* 13m", ui.text))
        assert ui.line_with("NAME") == headings
        assert not {"▲", "▼"} & set(ui.text)


@pytest.mark.slow
async def test_spare_width_lengthens_the_sparklines() -> None:
    async with console(kraft([topic("scans", 1)]), size=(200, 24)) as ui:
        await ui.move(marked({}, 120), 0)
        await ui.press("3")
        await ui.until(lambda: "▅" * 30 in ui.line_with("scans"))


@pytest.mark.slow
async def test_nearly_equal_topics_keep_their_rows() -> None:
    async with console(kraft([topic(name, 1) for name in ("left", "right")])) as ui:
        await ui.press("3")
        for left, right, first in ((100, 105, "right"), (108, 101, "right"), (150, 101, "left")):
            *_, rates = watch({"left": [left] * 20, "right": [right] * 20}, NOW - 20)
            await ui.move(replace(rates, revision=left), 11)
            await ui.until(lambda rate=left: f" {rate} " in ui.line_with("left"))
            assert first in ui.lines[4]


@pytest.mark.slow
async def test_page_of_a_topic_shows_its_whole_mark() -> None:
    async with console(kraft([topic("refunds", 1)]), size=(80, 24)) as ui:
        await ui.move(marked({"refunds": STOP}), 0)
        await ui.command("topic refunds")
        await ui.until(lambda: "stopped 7m ago, was 12" in ui.text)


@pytest.mark.slow
async def test_sort_key_cycles_back_to_changed_first() -> None:
    async with console(kraft([topic(name, 1) for name in LEVELS]), size=(80, 24)) as ui:
        await ui.move(marked({"refunds": STOP}), 0)
        await ui.press("3")
        await ui.command("sort msg/s")
        await ui.until(lambda: "refunds" not in ui.lines[4])
        await ui.press("s", "g")
        await ui.until(lambda: "refunds" in ui.lines[4] and "changed first" in ui.lines[2])


@pytest.mark.slow
@pytest.mark.parametrize("column", ["bytes/s", "retention", "last write"])
async def test_sparklines_stay_beside_long_names_and_a_sorted_column_that_was_hidden(column: str) -> None:
    names = ["scans", *(f"busy-{number}.logistics.fleet.vehicle-positions.v2" for number in range(5))]
    async with console(kraft([topic(name, 1) for name in names]), size=(80, 24)) as ui:
        await ui.move(marked({}, 120), 0)
        await ui.press("3")
        await ui.command(f"sort {column}")
        await ui.until(lambda: column.upper() in ui.lines[3])
        assert "▅" * 5 in ui.line_with("scans")
