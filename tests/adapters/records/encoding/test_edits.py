import pytest

from ktui.adapters.common.exact_json import dump_exact_json, parse_json
from ktui.adapters.records.encoding.edits import restore_unchanged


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
        ('[1,1234567890123456800]', '[1234567890123456789]', '[1,1234567890123456789]'),
        ('[{"id":1234567890123456800,"n":7}]', '[{"id":1,"n":1},{"id":1234567890123456789,"n":2}]',
         '[{"id":1234567890123456789,"n":7}]'),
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


def test_removing_one_of_two_ids_that_were_rounded_alike_is_refused() -> None:
    with pytest.raises(ValueError, match="cannot tell which list items were removed"):
        restore_unchanged([1234567890123456800], [1234567890123456789, 1234567890123456790])
