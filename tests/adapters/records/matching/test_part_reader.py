"""The reasons that a filter gives for data that it cannot decode."""

import pytest

from ktui.adapters.common.data_formats import DataFormat
from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.records.decoding.command_reader import CommandReader
from ktui.adapters.records.matching.part_reader import PartReader
from ktui.adapters.records.record import Record, TimestampType


@pytest.mark.parametrize(
    ("topic", "advice"),
    [
        ("a.checkpoints.internal", "--value-format auto"),
        ("__consumer_offsets", "--value-format auto"),
        ("orders", "--schema-registry"),
    ],
)
def test_auto_format_is_suggested_for_an_undecoded_value_in_an_internal_topic(topic, advice):
    reader = PartReader(topic, RecordPart.VALUE, DataFormat.TEXT, CommandReader())
    reader.read(Record(topic, 0, 0, -1, TimestampType.NONE, b"key", b"\0\0\0\0\x07\xff\xfe\0\0\0\x01"))
    [reason] = reader.reasons
    assert reason.endswith(advice)
