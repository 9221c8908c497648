import pytest

from ktui.adapters.common.parsing.durations import parse_duration_ms
from ktui.adapters.common.parsing.sizes import parse_size_bytes


@pytest.mark.parametrize(
    ("text", "milliseconds"),
    [
        ("500ms", 500),
        ("10s", 10_000),
        ("5 min", 300_000),
        ("1.5h", 5_400_000),
        ("36 Hours", 129_600_000),
        ("7D", 604_800_000),
        ("2\N{NO-BREAK SPACE}weeks", 1_209_600_000),
        ("1d 12h", 129_600_000),
    ],
)
def test_parse_duration_accepts_single_and_combined_units(text: str, milliseconds: int) -> None:
    assert parse_duration_ms(text) == milliseconds


@pytest.mark.parametrize("text", ["6M", "6 M", "1d 6M", "6 months", "6mo"])
def test_duration_parser_rejects_months_rather_than_reading_them_as_minutes(text: str) -> None:
    with pytest.raises(ValueError, match="use 5m for five minutes, or 30d for a month"):
        parse_duration_ms(text)


@pytest.mark.parametrize("text", ["", "7", "d", "7x", "7 d x", "-7d", "1d6", "\N{ARABIC-INDIC DIGIT SEVEN}d"])
def test_error_for_an_invalid_duration_shows_valid_examples(text: str) -> None:
    with pytest.raises(ValueError, match="such as 7d, 36h, 90m, 10s, 500ms"):
        parse_duration_ms(text)


@pytest.mark.parametrize(
    ("text", "size"),
    [
        ("1000", 1_000),
        ("500k", 500_000),
        ("20M", 20_000_000),
        ("1.5 GB", 1_500_000_000),
        ("1 GiB", 1_073_741_824),
        ("64kib", 65_536),
        ("2T", 2_000_000_000_000),
        ("100 bytes", 100),
    ],
)
def test_parse_size_accepts_decimal_and_binary_units(text: str, size: int) -> None:
    assert parse_size_bytes(text) == size


@pytest.mark.parametrize("text", ["", "M", "-5M", "5X", "5 M 3", "1,000", "1iB"])
def test_error_for_an_invalid_size_shows_valid_examples(text: str) -> None:
    with pytest.raises(ValueError, match="expected a size such as 500M, 2G, 1 GiB, or a number of bytes"):
        parse_size_bytes(text)


@pytest.mark.parametrize("text", ["500.000", "1.5 bytes"])
def test_a_fractional_byte_count_is_rejected(text: str) -> None:
    """In some locales, 500.000 means half a million."""
    with pytest.raises(ValueError, match="a whole number of bytes or add a unit"):
        parse_size_bytes(text)
