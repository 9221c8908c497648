import sys
from math import inf, nan

import pytest

from ktui.lower_bound import LowerBound
from ktui.past_rate import PastEstimate, PastRate
from ktui.widgets.charts.sparklines import (
    Aggregation,
    Glyphs,
    SparkShape,
    Values,
    peak,
    rate_cell,
    rate_column,
    render_sparkline,
)
from ktui.widgets.tables.big_table import BigTable
from ktui.widgets.tables.rows import Row, TupleModel
from ktui.widgets.text.cells import ColumnSpec, TextRun, Tone
from ktui.widgets.text.fitting import text_width
from tests.support.programs.terminal import ROOT, Terminal
from tests.widgets.doubles import WidgetApp, shown_lines

MAX = SparkShape(fold=Aggregation.MAX)
ASCII = SparkShape(Glyphs.ASCII)


def test_sparkline_draws_a_tiny_positive_value_higher_than_zero() -> None:
    assert render_sparkline((0.0, 0.0001, 1.0, 500.0, 1000.0), 5) == "▁▂▂▅█"


def test_sparkline_draws_missing_samples_differently_from_zero() -> None:
    assert render_sparkline((0.0, None, 0.0, 3.0), 6) == "  ▁·▁█"
    assert render_sparkline((nan, inf, 0.0), 3) == "··▁"
    assert render_sparkline((), 3) == "   "
    assert render_sparkline((None, None), 2) == "··"


@pytest.mark.parametrize(
    ("values", "drawn"),
    [
        ((0.0, 0.0, 0.0), "▁▁▁"),
        ((7.0, 7.0, 7.0), "███"),
        ((1000.0, 1003.0, 998.0), "███"),
        ((1.0, 2.0, 3.0, 4.0, 5.0, 6.0, 7.0), "▂▃▄▅▆▇█"),
    ],
)
def test_sparkline_is_scaled_from_zero_to_its_highest_value(values: Values, drawn: str) -> None:
    assert render_sparkline(values, len(values)) == drawn


def test_sparklines_with_a_shared_scale_are_drawn_relative_to_the_same_maximum() -> None:
    busy = (9000.0, 4500.0)
    calm = (9.0, 0.0)
    top = max(peak(busy, 2), peak(calm, 2))
    assert (render_sparkline(busy, 2, top=top), render_sparkline(calm, 2, top=top)) == ("█▅", "▂▁")
    assert render_sparkline((20.0,), 1, top=10.0) == "█"


def test_ascii_sparkline_uses_a_different_character_for_each_height() -> None:
    assert render_sparkline((0.0, None, 1.6, 3.3, 5.0, 6.6, 8.3, 10.0), 9, shape=ASCII) == " _ .-=+*#"


def test_sparkline_aggregates_excess_samples_by_mean_or_maximum() -> None:
    values = (0.0, 8.0, 0.0, 0.0, None, 8.0, None, None)
    assert render_sparkline(values, 4) == "▅▁█·"
    assert render_sparkline(values, 4, shape=MAX) == "█▁█·"
    assert len(render_sparkline(tuple(map(float, range(301))), 18)) == 18
    assert peak((0.0, 8.0, 0.0, 0.0), 2) == 4.0


def test_aggregated_sparkline_scrolls_by_whole_cells_without_changing_older_cells() -> None:
    rates = [float(number % 7) for number in range(64)]
    drawn = {
        newest: render_sparkline(
            tuple(rates[: newest + 1][-40:]), 6, top=6.0, shape=SparkShape(per_cell=5, newest=newest)
        )
        for newest in range(49, 60)
    }
    assert {text[:-1] for newest, text in drawn.items() if newest in range(50, 55)} == {drawn[49][1:]}
    assert {text[:-1] for newest, text in drawn.items() if newest in range(55, 60)} == {drawn[54][1:]}


def test_sparkline_is_padded_rather_than_stretched_while_there_are_few_samples() -> None:
    shape = SparkShape(per_cell=5, newest=1)
    assert render_sparkline((4.0, 4.0), 4, shape=shape) == "   █"
    assert render_sparkline((0.0, 0.0, 0.0, 5.0), 4, shape=SparkShape(per_cell=2, newest=4)) == " ▁▁█"
    assert render_sparkline(tuple(map(float, range(9))), 3, shape=SparkShape(per_cell=1)) == "▇██"


@pytest.mark.parametrize("width", [0, -1])
def test_sparkline_is_empty_if_its_width_is_zero_or_negative(width: int) -> None:
    assert render_sparkline((1.0, 2.0), width) == ""


@pytest.mark.parametrize("width", [1, 5, 18, 40])
@pytest.mark.parametrize("count", [0, 1, 17, 18, 19, 300])
@pytest.mark.parametrize("per_cell", [0, 1, 3, 16])
def test_a_sparkline_always_has_the_requested_width(width: int, count: int, per_cell: int) -> None:
    shape = SparkShape(per_cell=per_cell, newest=1000)
    drawn = render_sparkline(tuple(map(float, range(count))), width, shape=shape)
    assert text_width(drawn) == width
    assert drawn.strip() == drawn.lstrip()
    assert bool(drawn.strip()) == bool(count)


@pytest.mark.slow
async def test_rates_and_sparklines_line_up_across_table_rows() -> None:
    columns = (
        ColumnSpec("name", "NAME", 6),
        rate_column("rate", "MSG/S", number_width=5, spark_width=4),
        rate_column("bytes", "BYTES/S", spark_width=4, rank=1),
    )
    rows = [
        Row(
            "a",
            (TextRun("a"), rate_cell("8.1k", (1.0, 2.0), 4, number_width=5), rate_cell("1.2M", (1.0,), 4)),
        ),
        Row(
            "b", (TextRun("b"), rate_cell("0", (0.0,) * 9, 4, number_width=5, tone=Tone.MUTED), TextRun("?"))
        ),
    ]
    table = BigTable(columns, sort=("rate", True))
    async with WidgetApp(table).run_test(size=(40, 4)) as pilot:
        table.show(TupleModel(rows))
        await pilot.pause()
        assert shown_lines(table)[:3] == [
            "   NAME   MSG/S↓     BYTES/S",
            "▌  a       8.1k   ▅█    1.2M    █",
            "   b          0 ▁▁▁▁ ?",
        ]
        await pilot.resize_terminal(22, 4)
        await pilot.pause()
        assert shown_lines(table)[1] == "▌  a       8.1k   ▅█"


def test_sparkline_draws_a_lower_bound_differently_from_an_equal_exact_value() -> None:
    assert render_sparkline((8.0, LowerBound(8), LowerBound(0), 0.0, None), 5) == "█··▁·"
    assert render_sparkline((8.0, 0.0, LowerBound(8), None), 4) == "⣿⣀⣿·"


def test_past_and_live_rates_are_drawn_in_one_style() -> None:
    assert render_sparkline((PastRate(0), PastRate(8), PastEstimate(8), 8.0), 4) == "▁███"
    assert rate_cell("8", (8.0, 8.0)) != rate_cell("8", (LowerBound(8), 8.0))


@pytest.mark.extended
def test_new_sample_in_fifty_sparklines_writes_less_than_12_kb_to_the_terminal() -> None:
    command = [sys.executable, str(ROOT / "tests/widgets/charts/sparkline_app.py")]
    with Terminal(command, env={"COLORTERM": "truecolor"}) as terminal:
        terminal.wait_for("topic-24 sample 0")
        before = terminal.bytes_received
        for sample in range(1, 11):
            terminal.press_and_wait("n", f"topic-24 sample {sample}")
        assert (terminal.bytes_received - before) / 10 < 12_000
