import pytest

from ktui.adapters.common.exact_json import (
    DuplicateFieldError,
    dump_exact_json,
    parse_json,
    parse_json_last_wins,
    reject_duplicate_fields,
)


@pytest.mark.parametrize(
    "text", ['{"a":1.10,"b":[12345678901234567.89,1e400,-0.0,12345678901234567890]}', '"ü\\n"']
)
def test_json_numbers_round_trip_with_their_exact_digits(text: str) -> None:
    assert dump_exact_json(parse_json(text)) == text


class Name(str):
    """A field name that counts its comparisons."""

    __slots__ = ()
    compared = 0

    def __eq__(self, other: object) -> bool:
        Name.compared += 1
        return str.__eq__(self, other)

    __hash__ = str.__hash__


def test_a_duplicate_json_field_is_detected_in_linear_time() -> None:
    with pytest.raises(DuplicateFieldError, match='the field "b" appears twice'):
        parse_json('{"a":0,"b":0,"b":1}')
    assert parse_json_last_wins('{"a":1,"a":2}') == {"a": 2}
    names = [Name(f"f{number}") for number in range(1_000)]
    with pytest.raises(DuplicateFieldError, match='the field "f999" appears twice'):
        reject_duplicate_fields([(name, 0) for name in (*names, Name("f999"))])
    assert Name.compared < 10 * len(names)
