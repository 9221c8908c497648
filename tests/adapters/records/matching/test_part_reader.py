"""The reasons that a filter gives for data that it cannot decode."""

from __future__ import annotations

import pytest

from ktui._adapters.common.data_formats import DataFormat
from ktui._adapters.common.decoded_text import RecordPart
from ktui._adapters.records.decoding.command_reader import CommandReader
from ktui._adapters.records.matching.part_reader import PartReader
from ktui._adapters.records.record import Record, TimestampType


@pytest.mark.parametrize(
    ("topic", "advice"),
    [
        ("a.checkpoints.internal", "--value-format auto"),
        ("__consumer_offsets", "--value-format auto"),
        ("orders", "--schema-registry"),
    ],
)
def test_auto_format_is_suggested_for_an_undecoded_value_in_an_internal_topic(topic, advice):
    reader = PartReader(topic, RecordPart.VALUE, DataFormat.TEXT, CommandReader(), None)
    reader.read(Record(topic, 0, 0, -1, TimestampType.NONE, b"key", b"\0\0\0\0\x07\xff\xfe\0\0\0\x01"))
    [reason] = reader.reasons
    assert reason.endswith(advice)
