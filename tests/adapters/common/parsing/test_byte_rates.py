import pytest

from ktui.adapters.common.parsing.fields import FieldTimeContext, parse_byte_rate

NOW = FieldTimeContext(lambda: 0)


@pytest.mark.parametrize(
    ("text", "value"),
    [("1000", 1000), ("500k", 500_000), ("20M", 20_000_000), ("1g", 10**9)],
)
def test_parse_byte_rate_accepts_unit_suffixes(text: str, value: int) -> None:
    assert parse_byte_rate(text, NOW) == value


@pytest.mark.parametrize("text", ["0", "-1", "x", "M", "1kk", "²"])
def test_non_positive_or_malformed_byte_rate_is_rejected(text: str) -> None:
    with pytest.raises(ValueError, match="expected bytes per second"):
        parse_byte_rate(text, NOW)
