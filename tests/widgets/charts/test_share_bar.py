import pytest

from ktui.widgets.charts.share_bar import share_bar
from ktui.widgets.text.ascii_symbols import TABLE
from ktui.widgets.text.cells import plain


@pytest.mark.parametrize(
    ("share", "drawn"),
    [
        (0.0, "──────────"), (0.001, "━─────────"), (0.42, "━━━━──────"), (0.999, "━━━━━━━━━─"),
        (1.0, "━━━━━━━━━━"), (1.3, "━━━━━━━━━━"), (None, "          "),
    ],
)  # fmt: skip
def test_percentage_bar_never_rounds_a_partial_value_to_empty_or_full(
    share: float | None, drawn: str
) -> None:
    assert plain(share_bar(share, 10)) == drawn
    assert len(set(drawn.translate(TABLE))) == len(set(drawn))
    assert plain(share_bar(share, 0)) == ""
