"""Record JSON preserves every byte and contains no terminal control characters."""

import json

from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.common.masking import MaskRule, Masks
from ktui.adapters.records.decoding.decoder import Decoder
from ktui.adapters.records.record import TimestampType
from tests.support.record_lines import json_line
from tests.support.records import record


def test_record_is_serialized_to_json_together_with_its_metadata() -> None:
    assert json.loads(json_line(record())) == {
        "topic": "orders",
        "partition": 4,
        "offset": 182_711,
        "timestamp": 1_700_000_000_123,
        "timestamp_type": "CreateTime",
        "key": "c42",
        "value": '{"id": 1}',
        "headers": [["trace", "abc"], ["none", None]],
        "size": 3 + 9 + 8 + 4,
    }


def test_record_json_encodes_binary_data_as_base64_and_escapes_control_characters() -> None:
    odd = record(
        key=b"\xff\x00",
        value=None,
        timestamp=-1,
        timestamp_type=TimestampType.NONE,
        headers=(("\udcff", b"\x1b[2J"),),
    )
    line = json_line(odd)
    assert json.loads(line) == {
        "topic": "orders",
        "partition": 4,
        "offset": 182_711,
        "timestamp": None,
        "timestamp_type": "NoTimestampType",
        "key": {"base64": "/wA="},
        "value": None,
        "headers": [[{"base64": "/w=="}, "\x1b[2J"]],
        "size": 2 + 1 + 4,
    }
    hostile = record(value="\x1b]0;x\x07 \u202e \u2028 \x85 \x9b2J \x7f\n".encode(), headers=())
    line = json_line(hostile)
    assert line.isascii()
    assert line.rstrip("\n").isprintable()
    assert len(line.splitlines()) == 1
    assert json.loads(line)["value"].encode() == hostile.value


def test_record_json_replaces_masked_keys_and_fields_with_asterisks() -> None:
    rules = (MaskRule("orders", ".id"), MaskRule("orders", part=RecordPart.KEY))
    document = json.loads(json_line(record(headers=()), Decoder(masks=Masks(rules))))
    assert (document["key"], document["value"]) == ("***", '{"id":"***"}')
    assert json.loads(json_line(record(), Decoder())) == json.loads(json_line(record()))
