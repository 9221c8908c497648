import sys

import pytest

from ktui.widgets.charts.chart_axes import AxisTick
from ktui.widgets.charts.plotting import DOCUMENTATION, AxesFrame, Curve, plot
from ktui.widgets.text.cells import Tone
from tests.support.loaded_modules import REPORT, loaded_by

FRAME = AxesFrame(
    (0.0, 10.0),
    (0.0, 4.0),
    [AxisTick(0.0, "zero"), AxisTick(10.0, "ten")],
    [AxisTick(0.0, "0"), AxisTick(4.0, "4")],
)
DIAGONAL = Curve([[(0.0, 0.0), (10.0, 4.0)]])
DRAW = """
from ktui.widgets.charts.chart import Chart
from ktui.widgets.charts.chart_data import ChartData, ChartSeries
import sys
assert "plotext" not in sys.modules
print(Chart(ChartData("x", (ChartSeries("a", (1.0, 2.0), (1.0, 2.0)),))).export_text())
"""


@pytest.mark.slow
def test_drawing_a_plot_imports_plotext_but_not_its_documentation_modules() -> None:
    printed, loaded = loaded_by(DRAW + REPORT)
    assert "┤" in printed
    assert "plotext" in loaded
    assert not [name for name in loaded if name.startswith("plotext._doc")]


def test_each_curve_is_drawn_in_a_different_colour() -> None:
    drawn = plot([DIAGONAL, Curve([[(0.0, 4.0), (10.0, 4.0)]])], FRAME, 40, 8)
    assert len(drawn) == 8
    assert {sum(len(text) for text, _ in line) for line in drawn} == {40}
    assert {ink for line in drawn for _, ink in line} == {Tone.MUTED, 0, 1}
    assert {ink for _, ink in drawn[0]} == {Tone.MUTED, 1}
    assert {ink for _, ink in drawn[-3]} == {Tone.MUTED, 0}
    assert {ink for line in drawn[-2:] for _, ink in line} == {Tone.MUTED}
    assert DOCUMENTATION not in sys.modules


@pytest.mark.slow
def test_plot_renders_identically_after_a_different_plot_was_drawn(
    capsys: pytest.CaptureFixture[str],
) -> None:
    alone = plot([DIAGONAL], FRAME, 300, 90)
    plot([Curve([[(3.0, 1.0)]], "x", [(3.0, 1.0)])] * 300, FRAME, 40, 8)
    assert plot([DIAGONAL], FRAME, 300, 90) == alone
    assert len(alone) == 90
    assert capsys.readouterr() == ("", "")


def test_plot_draws_the_series_letter_on_its_curve() -> None:
    drawn = plot([Curve(DIAGONAL.polylines, "q", [(0.0, 0.0)]), Curve([])], FRAME, 40, 8)
    label, curve, *_ = drawn[-3]
    assert label == ("0┤", Tone.MUTED)
    assert (curve[0][0], curve[1]) == ("q", 0)
