import pytest

from ktui.tui.actions.command import CommandError
from ktui.tui.views.records.tail.lines import rate_limit_message
from ktui.tui.views.records.tail.read_options import parse_rate_limit


@pytest.mark.parametrize(
    ("text", "budget"),
    [("20", 20_000_000), ("0.5", 500_000), ("500k", 500_000), ("20 MB", 20_000_000), ("none", None)],
)
def test_tail_rate_limit_is_in_megabytes_unless_a_unit_is_given(text: str, budget: int | None) -> None:
    assert parse_rate_limit(text) == budget


@pytest.mark.parametrize("text", ["", "much", "0.01", "5000", "-1"])
def test_invalid_tail_rate_limit_is_refused(text: str) -> None:
    with pytest.raises(CommandError, match=":rate-limit accepts a rate from"):
        parse_rate_limit(text)


@pytest.mark.parametrize("text", ["0.1", "20", "999.5", "1000"])
def test_tail_rate_limit_message_shows_the_entered_number_without_rounding(text: str) -> None:
    assert f" {text} MB/s" in rate_limit_message(parse_rate_limit(text))
