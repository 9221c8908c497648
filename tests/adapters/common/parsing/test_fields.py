from datetime import UTC

import pytest

from ktui.adapters.common.parsing.fields import (
    Field,
    FieldError,
    FieldTimeContext,
    ZonedTimestamp,
    parse_field_value,
    parse_signed_number,
    parse_whole_number,
    parse_zoned_timestamp,
    split_names,
)

NOON = 1_798_027_200_000
NOW = FieldTimeContext(lambda: NOON)
COUNT = Field("count", "Partitions", option="--partitions", read=parse_whole_number, is_needed=True)


def fault(field: Field, typed: str) -> str:
    with pytest.raises(FieldError) as caught:
        parse_field_value(field, typed, NOW)
    assert caught.value.field is field
    return str(caught.value)


def test_a_required_number_field_accepts_only_whole_numbers() -> None:
    assert parse_field_value(COUNT, " 12 ", NOW) == 12
    assert fault(COUNT, "") == "is required"
    assert fault(COUNT, "-1") == fault(COUNT, "12.5") == fault(COUNT, "١٢") == "must be a whole number"


def test_signed_number_field_accepts_at_most_one_sign() -> None:
    assert [parse_signed_number(text, NOW) for text in ("5", "+5", "-5")] == [5, 5, -5]
    for invalid in ("", "+", "+-5", "--5"):
        with pytest.raises(ValueError, match="must be a whole number"):
            parse_signed_number(invalid, NOW)


def test_empty_form_field_parses_to_none_or_its_default() -> None:
    assert parse_field_value(Field("host", "Host"), "", NOW) is None
    assert parse_field_value(Field("host", "Host", first="*"), " ", NOW) == "*"


def test_name_field_keeps_leading_and_trailing_spaces() -> None:
    """Spaces are significant: `billing ` is a different group."""
    assert parse_field_value(Field("group", "Group", is_needed=True), " billing ", NOW) == " billing "


def test_choice_field_is_case_insensitive() -> None:
    field = Field("pattern", "Pattern", choices=("literal", "prefixed"))
    assert parse_field_value(field, "Prefixed", NOW) == "prefixed"
    assert fault(field, "all") == "must be one of literal, prefixed, not 'all'"


def test_time_field_parses_a_relative_time_into_a_timestamp_with_a_time_zone() -> None:
    field = Field("time", "Time", read=parse_zoned_timestamp)
    assert parse_field_value(field, "2h", NOW) == ZonedTimestamp(NOON - 2 * 3_600_000, UTC)
    assert "expected a time such as" in fault(field, "soon")


def test_a_repeatable_field_parses_to_a_tuple() -> None:
    field = Field("partitions", "Partitions", read=parse_whole_number, is_many=True)
    assert parse_field_value(field, ["0", "3"], NOW) == (0, 3)
    assert parse_field_value(field, (), NOW) == ()
    assert parse_field_value(field, None, NOW) == ()


@pytest.mark.parametrize(
    ("typed", "names"),
    [
        ("orders", ["orders"]),
        ("orders, payments", ["orders", "payments"]),
        ("orders;payments", ["orders", "payments"]),
        ("orders:0,2 payments", ["orders:0,2", "payments"]),
        ("orders:0,2, payments:1", ["orders:0,2", "payments:1"]),
        ("orders: 0, 2", ["orders:0,2"]),
        ("orders:0;2024", ["orders:0", "2024"]),
        ("0,3", ["0", "3"]),
        (" , ;", []),
        ("", []),
    ],
)
def test_splitting_a_topic_list_keeps_partition_numbers_with_their_topic(
    typed: str, names: list[str]
) -> None:
    assert list(split_names(typed)) == names
