"""Wherever a record is shown, its headers identify the schema and type of its key and value."""

import json
from uuid import UUID

from ktui.adapters.records.decoding.decoder import Decoder
from ktui.adapters.records.decoding.schemas import SchemaRegistry
from ktui.tui.text.times import TimeFormatter
from ktui.tui.views.records.tail.lines import TailLineFormatter
from ktui.tui.views.records.tail.record_text import RecordDisplayOptions, record_lines
from tests.adapters.records.decoding.stub_registry import CONFLUENT_8, StubRegistry
from tests.support.record_lines import json_line, text_line
from tests.support.records import record

GUID = UUID("89791762-2336-4186-9674-299b90a802e2")
HEADERS = tuple((f"__{part}_schema_id", b"\x01" + GUID.bytes) for part in ("key", "value"))


async def test_every_record_view_decodes_keys_and_values_whose_schema_ids_are_in_headers() -> None:
    one = record(key=b"\x0e", value=b"\x10", headers=HEADERS)
    with StubRegistry(CONFLUENT_8) as stub:
        stub.add(
            str(GUID), {"type": "record", "name": "shop.Order", "fields": [{"name": "id", "type": "int"}]}
        )
        decoder = Decoder(SchemaRegistry(stub.url))
        await decoder.prepare([one])
    decoded = json.loads(json_line(one, decoder))["decoded"]
    assert {name: value for name, value in decoded.items() if not name.endswith(("fingerprint", "digest"))} == {
        "key": {"id": 7}, "key_type": "shop.Order", "value": {"id": 8}, "value_type": "shop.Order",
    }  # fmt: skip
    line = text_line(one, None, decoder)
    assert '  Order {"id":7}  ' in line
    assert line.endswith('  Order {"id":8}\n')
    options = RecordDisplayOptions(decoder, TimeFormatter())
    texts = [
        options.decode_key(one).text,
        options.decode_value(one).text,
        options.decode_value_prefix(one).text,
    ]
    assert texts == ['{"id":7}', '{"id":8}', '{"id":8}']
    row = TailLineFormatter(decoder, TimeFormatter(), 100, 0.0)
    assert row.decode_key(one).text == '{"id":7}'
    assert [run.text for run in row.line(one)[-2:]] == ["Order ", '{"id":8}']
    shown = "\n".join("".join(run.text for run in line) for line in record_lines(one, options, ""))
    assert f"avro  schema {GUID}  shop.Order" in shown
