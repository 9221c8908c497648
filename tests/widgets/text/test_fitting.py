import pytest

from ktui.widgets.text.cells import Align, TextRun, Tone, line, plain
from ktui.widgets.text.fitting import (
    cell_width,
    cut,
    cut_line,
    cut_middle,
    fit,
    fit_line,
    head,
    text_width,
    wrap_line,
)


@pytest.mark.parametrize(
    ("text", "width", "expected"),
    [
        ("orders", 6, "orders"),
        ("orders", 5, "orde…"),
        ("orders", 1, "…"),
        ("orders", 0, ""),
        ("日本語", 6, "日本語"),
        ("日本語", 5, "日本…"),
        ("日本語", 4, "日…"),
        ("日本語", 1, "…"),
    ],
)
def test_text_truncation_measures_width_in_terminal_cells(text: str, width: int, expected: str) -> None:
    assert cut(text, width) == expected
    assert text_width(cut(text, width)) <= width


@pytest.mark.parametrize("width", range(8))
@pytest.mark.parametrize("text", ["", "a", "orders", "日本語", "e\u0301a", "ab日"])
def test_plain_text_is_padded_or_truncated_to_exactly_the_requested_width(text: str, width: int) -> None:
    assert text_width(fit(text, width)) == width
    assert text_width(fit(text, width, Align.RIGHT)) == width


def test_padded_text_can_be_aligned_left_or_right() -> None:
    assert fit("ab", 4) == "ab  "
    assert fit("ab", 4, Align.RIGHT) == "  ab"


def test_cutting_text_to_a_width_never_splits_a_wide_character() -> None:
    assert head("日本", 3) == "日"


def test_line_truncation_keeps_styles_and_ends_with_an_ellipsis() -> None:
    whole = line("up ", TextRun("missing", Tone.BAD), " since")
    assert cut_line(whole, 8) == (TextRun("up "), TextRun("miss…", Tone.BAD))
    assert cut_line(whole, cell_width(whole)) == whole
    assert cut_line(whole, 3) == (TextRun("up…"),)


@pytest.mark.parametrize("width", range(20))
def test_styled_line_is_padded_or_truncated_to_exactly_the_requested_width(width: int) -> None:
    whole = line("up ", TextRun("missing", Tone.BAD), "", TextRun("日本", Tone.CHANGED))
    assert cell_width(fit_line(whole, width)) == width
    assert cell_width(fit_line(whole, width, Align.RIGHT)) == width


def test_underlined_style_does_not_underline_the_padding() -> None:
    assert fit_line(TextRun("a", Tone.CHANGED), 3) == (TextRun("a", Tone.CHANGED), TextRun("  "))


def test_text_wrapping_breaks_at_spaces_and_keeps_styles() -> None:
    whole = line("the broker ", TextRun("three is", Tone.BAD), " missing")
    assert [plain(part) for part in wrap_line(whole, 12)] == ["the broker", "three is", "missing"]
    assert wrap_line(whole, 12)[1] == (
        TextRun("three", Tone.BAD),
        TextRun(" ", Tone.BAD),
        TextRun("is", Tone.BAD),
    )


def test_long_name_without_spaces_is_wrapped_at_the_line_width_without_losing_characters() -> None:
    name = "n" * 249
    parts = wrap_line(line(name), 70)
    assert [len(plain(part)) for part in parts] == [70, 70, 70, 39]
    assert "".join(plain(part) for part in parts) == name


def test_wrapping_preserves_leading_spaces_and_blank_lines() -> None:
    assert wrap_line((), 10) == ((),)
    assert [plain(part) for part in wrap_line(line("  ab cd"), 5)] == ["  ab", "cd"]


def test_optional_text_segment_is_dropped_rather_than_truncated() -> None:
    whole = (TextRun("__consumer_offsets"), TextRun(" internal", Tone.MUTED, is_spare=True))
    assert plain(cut_line(whole, 27)) == "__consumer_offsets internal"
    assert plain(cut_line(whole, 26)) == "__consumer_offsets"
    assert plain(cut_line(whole, 18)) == "__consumer_offsets"
    assert plain(cut_line(whole, 10)) == "__consume…"


def test_middle_truncation_keeps_both_ends_of_a_name() -> None:
    names = ("connect-shipments-to-file", "connect-shipments-to-warehouse", "short")
    assert [cut_middle(name, 17) for name in names] == ["connect-…-to-file", "connect-…arehouse", "short"]
    assert all(text_width(cut_middle("注文と支払いの記録", width)) <= width for width in range(20))
