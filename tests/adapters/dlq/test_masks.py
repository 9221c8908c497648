"""The masks of a dead-letter record's source topic apply wherever the record is shown."""

import json
from base64 import b64encode, encodebytes, urlsafe_b64encode
from datetime import UTC
from types import SimpleNamespace

import pytest

from ktui.adapters.changes.groups.partition_reads import summarize_record
from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.common.masking import MaskRule
from ktui.adapters.dlq.causes import CauseCounter
from ktui.adapters.dlq.dead_letter import parse_dead_letter
from ktui.adapters.dlq.masks import DeadLetterMasks
from ktui.adapters.records.decoding.decoder import Decoder
from ktui.adapters.records.resend.loader import create_resend_draft
from ktui.tui.cli.dlq.causes import _cause_document
from tests.support.clients.dead_letters import connect_headers, quarkus_headers, spring_headers
from tests.support.record_lines import json_line, text_line
from tests.support.records import record

ORDER = b'{"card":"4111","name":"Ann","id":7}'
DECODER = Decoder(masks=DeadLetterMasks((MaskRule("orders", ".card"), MaskRule("*-retry", ".name"))))


@pytest.mark.parametrize(
    ("topic", "origins", "shown"),
    [
        ("dlq", ["orders"], '{"card":"***","name":"Ann","id":7}'),
        ("orders-retry", ["orders"], '{"card":"***","name":"***","id":7}'),
        ("dlq", ["orders", "orders-retry"], '{"card":"***","name":"***","id":7}'),
        ("dlq", ["clicks"], ORDER.decode()),
    ],
)
def test_a_dead_letter_is_masked_by_the_rules_of_every_topic_it_passed_through(
    topic: str, origins: list[str], shown: str
) -> None:
    for headers_of in (connect_headers, spring_headers, quarkus_headers):
        headers = tuple(header for origin in origins for header in headers_of(origin, 0, 1, "X", "no"))
        letter = record(topic=topic, value=ORDER, headers=headers)
        assert DECODER.read_part(letter, RecordPart.VALUE).text == shown
        assert json.loads(json_line(letter, DECODER))["value"] == shown
        assert text_line(letter, None, DECODER).endswith(f"  {shown}\n")


async def test_copy_of_the_value_in_a_dead_letter_header_is_masked() -> None:
    headers = (*quarkus_headers("orders", 0, 1, "X", "no"), ("deserialization-failure-data", ORDER))
    letter = record(topic="dlq", value=None, headers=headers)
    line = json_line(letter, DECODER)
    assert json.loads(line)["masked"] == ["value"]
    draft = await create_resend_draft(letter, DECODER, None)
    assert "4111" not in line + text_line(letter, None, DECODER) + draft.texts["headers"]
    again = draft.apply_edits(draft.texts).record
    assert again is not None
    assert again.headers == headers


def test_the_key_of_a_dead_letter_is_masked_in_its_summary() -> None:
    letter = record(topic="dlq", headers=connect_headers("orders", 0, 1, "X", "no"))
    assert summarize_record(
        letter, DeadLetterMasks((MaskRule("orders", part=RecordPart.KEY),)), UTC
    ).endswith("key ***")


TRACEPARENT = ("traceparent", b"00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01")


@pytest.mark.parametrize(
    ("rule", "value", "hidden"),
    [
        (MaskRule("orders"), ORDER, {"card", "path", "name", "type", "x-request-id"}),
        (MaskRule("orders", unmasked_headers=("TY*",)), ORDER, {"card", "path", "name", "x-request-id"}),
        (MaskRule("orders", ".card"), ORDER, {"card", "path", "x-request-id"}),
        (MaskRule("orders", ".id"), ORDER, set()),
        (MaskRule("orders", ".card"), b"not JSON", {"card", "path", "name", "type"}),
        (MaskRule("orders", part=RecordPart.KEY), ORDER, {"name"}),
        (MaskRule("orders", ".card"), None, {"card", "path", "name", "type"}),
        (MaskRule("orders", part=RecordPart.KEY), None, {"name"}),
        (MaskRule("others"), ORDER, set()),
    ],
)
def test_headers_that_may_hold_a_masked_value_are_hidden(rule, value, hidden) -> None:
    headers = {
        "card": b"4111",
        "path": b"/cards/4111?v=7",
        "name": b"ANN",
        "type": b"paid",
        "x-request-id": b"r-4111",
    }
    original = record(topic="orders", key=b"ann", value=value, headers=(*headers.items(), TRACEPARENT))
    shown = Decoder(masks=DeadLetterMasks((rule,))).masked_headers(original)
    assert {name for name, text in shown if text == b"***"} == hidden


@pytest.mark.parametrize("headers_of", [connect_headers, spring_headers, quarkus_headers])
@pytest.mark.parametrize(("origin", "is_masked"), [("orders", True), ("clicks", False)])
def test_exception_that_quotes_a_value_is_masked_but_its_class_and_position_stay(
    headers_of, origin, is_masked
):
    headers = headers_of(origin, 3, 41, "java.lang.NumberFormatException", "Bad SECRET")
    letter = record(topic="dlq", value=ORDER, headers=headers)
    shown = parse_dead_letter(letter._replace(headers=DECODER.masked_headers(letter)))
    assert ("SECRET" not in json_line(letter, DECODER)) is is_masked
    assert (shown.origin, shown.cause.exception) == ((origin, 3, 41), "java.lang.NumberFormatException")

    counter = CauseCounter("dlq", DECODER.masks.rules)
    counter._count_dead_letter(unmasked := parse_dead_letter(letter))
    (cause,) = counter._accumulators
    assert ("SECRET" not in str(cause)) is is_masked
    assert (cause.id, cause.outer_id) == (unmasked.cause.id, unmasked.cause.outer_id)


@pytest.mark.parametrize(
    ("field", "data", "copy"),
    [
        (None, b'"ann@example.com"', b"ann@example.com"),
        (None, b"\x01\xff\xfe\x80abc", b"\x01\xff\xfe\x80abc"),
        (".email", b'{"email":"ann+1@example.com"}', b"user=ann%2B1%40example.com"),
        (".name", b'{"name":"Ann Lee"}', b"name=Ann+Lee"),
        (".name", rb'{"name":"Ann \"A\" Lee"}', rb'{"user":"Ann \"A\" Lee"}'),
        (".outbox.card", rb'{"outbox":"{\"card\":\"4111\"}"}', b"4111"),
        (".account", b'{"account":123456789}', (123456789).to_bytes(8)),
        (".account", b'{"account":123456789}', b64encode((123456789).to_bytes(8))),
        (".id", ORDER, b64encode(b"7")),
        (".card", ORDER, b64encode(ORDER)),
        (".card", ORDER, encodebytes(b" " * 46 + ORDER)),
        (".name", b'{"name":"Ann>>>???"}', urlsafe_b64encode(b"Ann>>>???")),
        (".name", b'{"name":"Ann>>>???"}', b"QW5uPj4%2BPz8%2F"),
        *((".card", ORDER, b"x" * n + b"." + b64encode(b"4111").rstrip(b"=") + b".sig") for n in range(4)),
    ],
)
def test_header_with_a_masked_value_in_another_notation_is_hidden(field, data, copy) -> None:
    decoder = Decoder(masks=DeadLetterMasks((MaskRule("orders", field, RecordPart.KEY),)))
    original = record(topic="orders", key=data, headers=(("copy", copy), ("type", b"paid")))
    assert decoder.masked_headers(original) == (("copy", b"***"), ("type", b"paid"))


@pytest.mark.parametrize(
    "header",
    [b"", b"A", b"=", b"\xff%", b64encode(b"another value"), b"0b7f6a52-9d0c-4c1e-8a55-3f2e7d41c9ab"],
)
def test_header_that_only_looks_like_base64_stays_visible(header) -> None:
    original = record(topic="orders", value=ORDER, headers=(("id", header),))
    assert DECODER.masked_headers(original) == original.headers


def test_headers_are_hidden_if_a_dead_letter_has_null_for_a_value_that_could_not_be_deserialized() -> None:
    failure = (*quarkus_headers("orders", 0, 1, "X", "no"), ("deserialization-failure-data", ORDER))
    letter = record(topic="dlq", value=None, headers=(*failure, ("card", b"4111")))
    assert dict(DECODER.masked_headers(letter))["card"] == b"***"


@pytest.mark.parametrize("origin", ["orders", "clicks"])
def test_json_of_a_cause_has_only_the_documented_fields(origin) -> None:
    counter = CauseCounter("dlq", DECODER.masks.rules)
    letter = record(topic="dlq", value=ORDER, headers=connect_headers(origin, 0, 1, "X", "no"))
    counter._count_dead_letter(parse_dead_letter(letter))
    ((cause, totals),) = counter._accumulators.items()
    assert set(_cause_document(totals.summarize(cause, SimpleNamespace(record_ids=(), by_target={})))) == {
        "id", "outer_id", "topic", "exception", "message", "root_exception", "root_message", "count", "first",
        "last", "example", "sent_back", "sent_to", "came_back", "written_by",
    }  # fmt: skip
