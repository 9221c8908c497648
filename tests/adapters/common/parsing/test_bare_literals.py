import pytest

from ktui.adapters.common.parsing.json_field_syntax import parse_bare_literal


@pytest.mark.parametrize("word", ["2026-02-30", "2026-13-01", "2026-03-01T25:00"])
def test_impossible_date_cannot_be_a_bound_but_can_be_searched_for(word: str) -> None:
    with pytest.raises(ValueError, match="no such date"):
        parse_bare_literal(word, is_ordered=True)
    assert parse_bare_literal(word, is_ordered=False) == word


@pytest.mark.parametrize("word", ["2024-02-29", "2026-03", "2026-03-01_batch7"])
def test_other_dates_are_bounds(word: str) -> None:
    assert parse_bare_literal(word, is_ordered=True) == word
