import itertools
import json
import random
import re

import pytest

from ktui.adapters.common.decoded_text import NULL, DecodedText, RecordPart, TextForm
from ktui.adapters.common.masking import MaskRule, Masks


def masked(
    rules: list[MaskRule], text: str, topic: str = "payments", part: RecordPart = RecordPart.VALUE
) -> str:
    form = TextForm.JSON if text[:1] in "{[" else TextForm.TEXT
    return Masks(rules).apply(DecodedText(text, form), topic, part).text


@pytest.mark.parametrize(
    ("field", "before", "after"),
    [
        (".card", '{"card":{"n":1},"id":2}', {"card": "***", "id": 2}),
        (".card.number", '{"card":{"number":1,"x":2}}', {"card": {"number": "***", "x": 2}}),
        (".items[].name", '{"items":[{"name":"a"},{"name":"b","n":1},3]}',
         {"items": [{"name": "***"}, {"name": "***", "n": 1}, "***"]}),
        (".tags[]", '{"tags":["a","b"]}', {"tags": ["***", "***"]}),
        (".items.name", '{"items":[{"name":"a"}]}', {"items": [{"name": "***"}]}),
        (".name", '[{"name":"a"},[{"name":"b"}]]', [{"name": "***"}, [{"name": "***"}]]),
        (".items[].name", '{"items":{"name":"a","n":1}}', {"items": {"name": "***", "n": 1}}),
        (".[].card.number", '{"card":{"number":1}}', {"card": {"number": "***"}}),
        (".payload.card", '{"payload":"{\\"card\\": 1}"}', {"payload": "***"}),
        (".payload.card", '{"payload":"no card"}', {"payload": "***"}),
        (".email.string", '{"email":"a@b","id":1}', {"email": "***", "id": 1}),
        (".email.string", '{"email":null}', {"email": None}),
        (".tags.array", '{"tags":["a"]}', {"tags": "***"}),
        (".*.ssn", '{"user":{"ssn":1},"id":2}', {"user": {"ssn": "***"}, "id": 2}),
        ("..card_no", '[{"a":"{\\"cardNo\\": 1}","b":"[x]"}]', [{"a": "***", "b": "[x]"}]),
        (".gone", '{"id":2}', {"id": 2}),
        ("$.id", '{"id":null}', {"id": "***"}),
        ("id", '{"id":2,"id":3}', {"id": "***"}),
        (".card.number", '{"card.number":"4711","a.card.number":1}', {"card.number": "***", "a.card.number": 1}),
        (".a.card.number", '{"a":[{"card.number":"4711"}]}', {"a": [{"card.number": "***"}]}),
        (".card.number", '{"schema":null,"payload":{"card":{"number":1}}}',
         {"schema": None, "payload": {"card": {"number": "***"}}}),
        (".card", '{"schema":{"type":"string"},"payload":"{\\"card\\": 1}"}',
         {"schema": {"type": "string"}, "payload": "***"}),
        (".card", '{"schema":null,"payload":null}', {"schema": None, "payload": None}),
    ],
)  # fmt: skip
def test_record_mask_hides_the_fields_that_its_path_selects(field: str, before: str, after: object) -> None:
    assert json.loads(masked([MaskRule("pay*", field)], before)) == after


def test_unmasked_numbers_keep_their_exact_digits() -> None:
    text = '{ "card":"4711", "n":1.10, "large":12345678901234567.89, "most":1e400 }'
    assert (
        masked([MaskRule("pay*", ".card")], text)
        == '{"card":"***","n":1.10,"large":12345678901234567.89,"most":1e400}'
    )


def test_a_value_is_flagged_as_masked_only_if_something_was_hidden() -> None:
    masks = Masks([MaskRule("pay*", ".card.number")])
    for text, is_masked in (
        ('{"card": {"number": 1}}', True),
        ('{"card": {}, "id": 1}', False),
        ('{"card": {"number": 1}, "card": {}}', True),
    ):
        reading = masks.apply(DecodedText(text, TextForm.JSON), "payments", RecordPart.VALUE)
        assert (reading.is_masked, reading.shows_bytes) == (is_masked, not is_masked)
        assert is_masked or reading.text == text
        assert "1}" not in reading.text or not is_masked
    by_schema = masks.apply(DecodedText('{"id":1}', TextForm.PROTOBUF), "payments", RecordPart.VALUE)
    assert (by_schema.is_masked, by_schema.shows_bytes) == (False, False)


def test_whole_value_is_masked_if_the_rule_names_no_field_or_the_value_is_not_a_json_object() -> None:
    assert masked([MaskRule("payments")], '{"a":1}') == "***"
    assert masked([MaskRule("payments", ".")], '{"schema":null,"payload":{"a":1}}') == "***"
    for unreadable in ("card 4711", '{"card":', "4711", '"4711"'):
        assert masked([MaskRule("payments", ".card")], unreadable) == "***"


def test_mask_for_the_keys_of_one_topic_leaves_values_and_other_topics_visible() -> None:
    rule = MaskRule("pay?ents", part=RecordPart.KEY)
    assert masked([rule], "secret", part=RecordPart.KEY) == "***"
    assert masked([rule], "open") == "open"
    assert masked([rule], "open", topic="orders", part=RecordPart.KEY) == "open"
    assert Masks([rule]).apply(NULL, "payments", RecordPart.KEY) is NULL


def flatten_some(rng: random.Random, content: dict) -> dict:
    flat = {}
    for name, value in content.items():
        inner = flatten_some(rng, value) if isinstance(value, dict) else value
        is_flattened = isinstance(inner, dict) and rng.random() < 0.6
        flat |= {f"{name}.{key}": each for key, each in inner.items()} if is_flattened else {name: inner}
    return flat


@pytest.mark.slow
def test_neither_flattening_a_record_nor_widening_a_mask_reveals_a_value() -> None:
    rng = random.Random(3)
    numbers = itertools.count()

    def tree(depth: int) -> dict:
        return {
            name: tree(depth - 1) if depth and rng.random() < 0.7 else next(numbers)
            for name in rng.sample("abc", 2)
        }

    def shown(steps: list[str], content: dict) -> set[str]:
        return set(re.findall(r"\d+", masked([MaskRule("*", "".join(steps))], json.dumps(content))))

    for _ in range(1_000):
        nested = tree(3)
        steps = rng.choices([".a", ".b", ".c", "[]", "..a"], k=rng.randint(2, 3))
        flat = flatten_some(rng, nested)
        assert shown(steps, flat) <= shown(steps, nested), (steps, flat)
        assert shown(steps[:-1], flat) <= shown(steps, flat), (steps, flat)


@pytest.mark.parametrize("field", [".card", ".card.*", "..number", ".card.number", '.["card.number"]'])
@pytest.mark.parametrize("name", ["card.number", "Card.number.last", "card[0].number", "card.0.number"])
def test_mask_hides_a_flattened_field_but_not_its_neighbors(field: str, name: str) -> None:
    others = {"cards.n": 1, "1.5": 2, ".": 3}
    assert json.loads(masked([MaskRule("*", field)], json.dumps({name: 4, **others}))) == {
        name: "***",
        **others,
    }
