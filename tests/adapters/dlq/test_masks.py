"""The masks of a dead-letter record's source topic apply wherever the record is shown."""

from __future__ import annotations

import json
from datetime import UTC

import pytest

from ktui.adapters.changes.groups.partition_reads import summarize_record
from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.common.masking import MaskRule
from ktui.adapters.dlq.masks import DeadLetterMasks
from ktui.adapters.records.decoding.decoder import Decoder
from ktui.adapters.records.resend.loader import create_resend_draft
from ktui.tui.cli.records import tail_text
from ktui.tui.exports import record_json
from tests.support.clients.dead_letters import connect_headers, quarkus_headers, spring_headers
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
        assert json.loads(record_json.record_line(letter, DECODER))["value"] == shown
        assert tail_text.record_line(letter, None, DECODER).endswith(f"  {shown}\n")


async def test_copy_of_the_value_in_a_dead_letter_header_is_masked() -> None:
    headers = (*quarkus_headers("orders", 0, 1, "X", "no"), ("deserialization-failure-data", ORDER))
    letter = record(topic="dlq", value=None, headers=headers)
    line = record_json.record_line(letter, DECODER)
    assert json.loads(line)["masked"] == ["value"]
    draft = await create_resend_draft(letter, DECODER, None)
    assert "4111" not in line + tail_text.record_line(letter, None, DECODER) + draft.texts["headers"]
    again = draft.apply_edits(draft.texts).record
    assert again is not None
    assert again.headers == headers


def test_the_key_of_a_dead_letter_is_masked_in_its_summary() -> None:
    letter = record(topic="dlq", headers=connect_headers("orders", 0, 1, "X", "no"))
    assert summarize_record(
        letter, DeadLetterMasks((MaskRule("orders", part=RecordPart.KEY),)), UTC
    ).endswith("key ***")
