from pathlib import Path

import pytest

from ktui.adapters.records.decoding.decoder import Decoder
from ktui.tui.views.records.tail.export import export_records
from tests.tui.builders import small
from tests.tui.harness import console
from tests.tui.rate_builders import busy, rates

pytestmark = pytest.mark.slow


async def test_chart_shortcut_charts_the_selected_topic() -> None:
    async with console(small()) as ui:
        await ui.press("3")
        await ui.move(busy())
        await ui.press("g")
        await ui.press("c")
        assert ui.lines[2].split()[:3] == ["Chart", "[messages]", "bytes"]
        assert "Messages per second: payments" in ui.text
        assert "8.1k" in ui.text
        assert ui.feed.visible_topics == {"payments"}
        await ui.press("q")
        assert ui.lines[2].startswith("Topics")


async def test_chart_title_names_the_plotted_cluster_broker_or_topics() -> None:
    async with console(small()) as ui:
        await ui.move(busy())
        await ui.press("c")
        assert "Messages per second: cluster" in ui.text
        assert "c chart" not in ui.keys
        await ui.press("2", "c")
        assert "Messages per second: broker 1" in ui.text
        await ui.press("colon")
        await ui.type("chart orders payments")
        await ui.press("enter")
        assert "Messages per second: orders payments" in ui.text
        await ui.press("colon")
        await ui.type("chart nope")
        await ui.press("enter")
        assert "Topic nope does not exist in this cluster." in ui.text


async def test_marked_topics_are_plotted_in_the_same_chart() -> None:
    async with console(small()) as ui:
        await ui.press("3")
        await ui.move(busy())
        assert ui.feed.pinned == ()
        await ui.press("g", "space", "G", "space")
        await ui.pass_time(1)
        assert ui.feed.pinned == ("audit.log", "payments")
        await ui.press("c")
        assert "Messages per second: audit.log payments" in ui.text
        await ui.press("q", "G", "space")
        await ui.pass_time(1)
        assert ui.feed.pinned == ("payments",)
        await ui.press("2")
        assert ui.feed.pinned == ("payments",)
        await ui.press("3", "u")
        await ui.pass_time(1)
        assert ui.feed.pinned == ()


@pytest.mark.extended
async def test_rate_history_is_collected_for_a_charted_topic_until_the_chart_is_closed() -> None:
    async with console(small()) as ui:
        await ui.press("3", "G", "c")
        assert ui.feed.pinned == ("payments",)
        await ui.press("colon")
        await ui.type("topic orders")
        await ui.press("enter")
        assert ui.lines[2].startswith("orders")
        assert ui.feed.pinned == ("payments",)
        await ui.press("q", "q")
        assert ui.feed.pinned == ()


@pytest.mark.extended
async def test_chart_shortcut_charts_the_marked_partitions() -> None:
    async with console(small()) as ui:
        await ui.press("4")
        await ui.move(busy())
        await ui.press("G", "k", "k", "k", "space", "up", "up", "space", "c")
        assert "Messages per second: payments-10 payments-11" in ui.text
        assert ui.feed.pinned == ("payments",)


async def test_console_warns_only_once_that_some_partitions_have_no_rate_history() -> None:
    async with console(small()) as ui:
        await ui.move(busy(pins_left_out=7_000))
        await ui.until(lambda: "no history for 7,000 partitions" in ui.text)
        assert len(ui.app._notifications) == 1
        await ui.move(busy(pins_left_out=7_000))
        assert len(ui.app._notifications) == 1


async def test_metric_and_time_range_of_a_chart_can_be_changed_from_the_keyboard() -> None:
    async with console(small()) as ui:
        await ui.move(busy())
        await ui.press("c", "tab")
        assert "Bytes per second: cluster" in ui.text
        await ui.press("tab", "]", "]", "]")
        assert ui.lines[2].endswith("[1 day]")
        await ui.press("[")
        assert "[1 h]" in ui.lines[2]


async def test_chart_updates_only_while_it_is_visible() -> None:
    async with console(small()) as ui:
        await ui.move(busy())
        await ui.press("c")
        chart = ui.app.pages.view._chart  # type: ignore[attr-defined]
        before = chart.data
        await ui.move(busy(2))
        assert chart.data.end == before.end + 1
        await ui.press("3")
        shown = chart.data
        await ui.move(busy(3))
        assert chart.data is shown


def written(directory: Path) -> list[str]:
    return sorted(path.name for path in directory.iterdir())


async def test_chart_export_writes_text_and_svg(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    async with console(small()) as ui:
        await ui.move(busy(), 0)
        await ui.press("3", "g", "c", "ctrl+e")
        name = "ktui-payments-20261123T140000Z-messages-5min"
        assert written(tmp_path) == [f"{name}.svg", f"{name}.txt"]
        assert "payments" in (tmp_path / f"{name}.txt").read_text()
        assert (tmp_path / f"{name}.svg").read_text().startswith("<svg")
        await ui.until(lambda: "Written to" in ui.text)
        await ui.press("ctrl+e")
        await ui.until(lambda: "Cannot write" in ui.text)


async def test_charts_exported_in_the_same_second_get_separate_files(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    async with console(small()) as ui:
        await ui.move(busy(), 0)
        await ui.press("p", "c", "ctrl+e", "tab", "ctrl+e")
        kinds = [name.rpartition("Z-")[2] for name in written(tmp_path)]
        assert kinds == ["bytes-5min.svg", "bytes-5min.txt", "messages-5min.svg", "messages-5min.txt"]


async def test_export_is_unavailable_in_the_web_view(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("TEXTUAL_DRIVER", "textual.drivers.web_driver:WebDriver")
    async with console(small()) as ui:
        await ui.move(busy(), 0)
        await ui.press("c", "ctrl+e")
        assert "export" not in ui.app.dispatch.offered()
    assert "Export is not available" in await export_records((), "orders", Decoder(), 0.0)
    assert written(tmp_path) == []


async def test_chart_says_no_samples_yet_until_rates_are_measured() -> None:
    async with console(small()) as ui:
        await ui.press("c")
        assert "No samples yet." in ui.text
        await ui.move(rates({}))
        await ui.press("y")
        assert "Messages per second" in ui.app.clipboard


async def test_text_typed_after_a_slash_triggers_no_shortcuts_on_the_chart_screen() -> None:
    async with console(small()) as ui:
        await ui.press("c", "slash")
        await ui.until(lambda: "This screen has no filter." in ui.text)
        await ui.type("n3")
        await ui.press("enter")
        assert ui.lines[2].startswith("Chart")
        assert not ui.app.has_dialog


async def test_chart_command_without_arguments_keeps_the_current_chart() -> None:
    async with console(small()) as ui:
        await ui.press("2", "c", "colon")
        await ui.type("chart")
        await ui.press("enter")
        assert ui.app.page_stack.here.subject == 1


async def test_text_typed_into_the_filter_bar_is_discarded_when_leaving_the_chart() -> None:
    async with console(small()) as ui:
        await ui.press("c", "slash", "x")
        chart = ui.app.pages.view
        await ui.app.dispatch.run("topics")
        assert chart.filter_text == ""


async def test_pipe_key_toggles_the_per_partition_breakdown_of_a_topic_chart():
    async with console(small()) as ui:
        await ui.move(busy())
        await ui.command("chart orders")
        chart = ui.app.pages.view._chart
        assert [series.name for series in chart.data.series] == ["orders"]
        await ui.press("vertical_line")
        assert [series.name for series in chart.data.series][:2] == ["orders", "p0"]
        await ui.press("vertical_line")
        assert len(chart.data.series) == 1
