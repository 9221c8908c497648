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
def test_digits_stay_as_they_are_written(text: str) -> None:
    assert dump_exact_json(parse_json(text)) == text


class Name(str):
    """Of a field; counts how often one is compared."""

    __slots__ = ()
    compared = 0

    def __eq__(self, other: object) -> bool:
        Name.compared += 1
        return str.__eq__(self, other)

    __hash__ = str.__hash__


def test_a_field_that_is_there_twice_is_found_without_comparing_each_with_all() -> None:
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
def test_what_was_not_changed_is_as_before(given: str, original: str, made: str | None) -> None:
    """None: nothing was changed, though jq wrote it in its own way."""
    before = parse_json(original)
    found = restore_unchanged(parse_json(given), before)
    assert found is before if made is None else dump_exact_json(found) == made
