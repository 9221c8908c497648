from __future__ import annotations

import pytest

from ktui.adapters.common.exact_json import (
    DuplicateFieldError,
    dump_exact_json,
    parse_json,
    parse_json_last_wins,
    reject_duplicate_fields,
    restore_unchanged,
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


@pytest.mark.parametrize(
    ("given", "original", "made"),
    [
        ('{"b":1,"a":2}', '{"a":2,"b":1}', None),
        ('{"id":1234567890123456800,"n":5,"r":1.1}', '{"id":1234567890123456789,"n":5.0,"r":1.10}', None),
        ('{"sum":12345678901234567.11}', '{"sum":12345678901234567.89}', '{"sum":12345678901234567.11}'),
        ('{"id":1234567890123456800,"n":6}', '{"id":1234567890123456789,"n":5}',
         '{"id":1234567890123456789,"n":6}'),
        ('{"a":true}', '{"a":1}', '{"a":true}'),
        ('{"a":1}', '{"a":1,"b":null}', '{"a":1}'),
        ('[1,2]', '[1]', '[1,2]'),
        ('["1"]', '[1]', '["1"]'),
        ('[null,"NaN",[]]', '[null,"NaN",[]]', None),
    ],
)  # fmt: skip
def test_edited_json_keeps_the_original_form_of_unchanged_values(
    given: str, original: str, made: str | None
) -> None:
    """`made` is None if only jq's formatting differs from the original."""
    before = parse_json(original)
    found = restore_unchanged(parse_json(given), before)
    assert found is before if made is None else dump_exact_json(found) == made
