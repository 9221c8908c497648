"""Kafka's internal records in each value version. The bytes are built by hand."""

import gzip
import json
import random
import struct
from typing import Any

import pytest

from ktui.adapters.common.data_formats import AUTO_FORMATS
from ktui.adapters.common.decoded_text import RecordPart, TextForm
from ktui.adapters.common.masking import MaskRule, Masks
from ktui.adapters.records.decoding.decoder import Decoder
from ktui.adapters.records.record import Record, TimestampType
from tests.support.searches import offsets, search
from tests.support.sweeps import sweep

OFFSETS = "__consumer_offsets"
TRANSACTIONS = "__transaction_state"
COMMIT_KEY = b"\0\1\0\1g\0\1t\0\0\0\7"
GROUP_KEY = b"\0\2\0\1g"


def record(key: bytes | None, value: bytes | None, topic: str = OFFSETS) -> Record:
    return Record(topic, 0, 5, 1, TimestampType.CREATE, key, value)


def fields(key: bytes, value: bytes, topic: str = OFFSETS) -> Any:
    reading = Decoder().read_part(record(key, value, topic), RecordPart.VALUE)
    assert reading.form is TextForm.KAFKA
    return json.loads(reading.text)


@pytest.mark.parametrize(
    ("value", "more"),
    [
        (struct.pack(">hqh1sq", 0, 42, 1, b"m", 99), {}),
        (struct.pack(">hqh1sqq", 1, 42, 1, b"m", 99, 100), {"expireTimestamp": 100}),
        (struct.pack(">hqh1sq", 2, 42, 1, b"m", 99), {}),
        (struct.pack(">hqih1sq", 3, 42, 6, 1, b"m", 99), {"leaderEpoch": 6}),
        (struct.pack(">hqib1sqb", 4, 42, 6, 2, b"m", 99, 0), {"leaderEpoch": 6}),
        (
            struct.pack(">hqib1sqbbb", 4, 42, 6, 2, b"m", 99, 1, 0, 16) + bytes(16),
            {"leaderEpoch": 6, "topicId": "A" * 22},
        ),
    ],
)
def test_offset_commits_are_decoded_in_every_version(value: bytes, more: dict[str, Any]) -> None:
    assert fields(COMMIT_KEY, value) == {"offset": 42, "metadata": "m", "commitTimestamp": 99, **more}
    key = Decoder().read_part(record(COMMIT_KEY, value), RecordPart.KEY)
    assert json.loads(key.text) == {"group": "g", "topic": "t", "partition": 7, "type": "OffsetCommit"}


@pytest.mark.parametrize("version", range(4))
def test_group_metadata_is_decoded_with_subscriptions_and_assignments(version: int) -> None:
    subscription = b"\0\0" + struct.pack(">ih1si", 1, 1, b"t", -1)
    assignment = b"\0\0" + struct.pack(">ih1siii", 1, 1, b"t", 1, 7, -1)
    member = b"\0\1m" + (b"\xff\xff" if version >= 3 else b"") + b"\0\1c\0\2/h"
    member += (struct.pack(">i", 300) if version >= 1 else b"") + struct.pack(">i", 10)
    member += b"".join(struct.pack(">i", len(part)) + part for part in (subscription, assignment))
    value = struct.pack(">hh8sih5sh1s", version, 8, b"consumer", 3, 5, b"range", 1, b"m")
    value += (struct.pack(">q", 99) if version >= 2 else b"") + struct.pack(">i", 1) + member
    document = fields(GROUP_KEY, value)
    assert (document["generation"], document["protocol"], document["leader"]) == (3, "range", "m")
    (one,) = document["members"]
    assert (one["clientId"], one["clientHost"]) == ("c", "/h")
    assert one["subscription"] == ["t"]
    assert one["assignment"] == [{"topic": "t", "partitions": [7]}]


def test_transaction_status_is_decoded_as_a_name() -> None:
    value = struct.pack(">hqhibiqq", 0, 4, 1, 60_000, 1, 0, 98, 97)
    document = fields(b"\0\0\0\2tx", value, TRANSACTIONS)
    assert (document["producerId"], document["transactionStatus"]) == (4, "Ongoing")


@pytest.mark.slow
def test_unrecognized_internal_records_are_shown_raw() -> None:
    """Covers other topics, newer record types, tombstones and foreign bytes."""
    chance = random.Random(7)
    decoder = Decoder()
    assert decoder.read_part(record(COMMIT_KEY, b"x", "mine"), RecordPart.VALUE).text == "x"
    assert decoder.read_part(record(b"\0\x7f\0\1g", b"x"), RecordPart.VALUE).text == "x"
    assert decoder.read_part(record(COMMIT_KEY, None), RecordPart.VALUE).form is TextForm.NULL
    for _ in sweep(range(2_000), one_in=5):
        key = bytes((0, chance.randrange(24))) + chance.randbytes(chance.randrange(12))
        value = bytes((0, chance.randrange(5))) + chance.randbytes(chance.randrange(60))
        for made in (record(key, value), record(COMMIT_KEY, value), record(GROUP_KEY, value)):
            for part in RecordPart:
                assert decoder.read_part(made, part).text is not None


def test_masks_apply_to_fields_of_internal_records() -> None:
    rule = MaskRule(OFFSETS, "metadata")
    value = struct.pack(">hqh6sq", 0, 42, 6, b"secret", 99)
    reading = Decoder(masks=Masks((rule,))).read_part(record(COMMIT_KEY, value), RecordPart.VALUE)
    assert "secret" not in reading.text
    assert '"offset":42' in reading.text


@pytest.mark.parametrize(
    ("topic", "key", "value", "key_fields", "value_fields"),
    [
        (
            "mm2-offset-syncs.b.internal",
            "0006 6f7264657273 00000000",
            "0000000000000065 0000000000000064",
            {"topic": "orders", "partition": 0},
            {"upstreamOffset": 101, "downstreamOffset": 100},
        ),
        (
            "a.checkpoints.internal",
            "0004 646f6e65 0008 612e6f7264657273 00000000",
            "0000 00000000000003e8 00000000000003e7 0001 6d",
            {"group": "done", "topic": "a.orders", "partition": 0},
            {"upstreamOffset": 1000, "downstreamOffset": 999, "metadata": "m"},
        ),
        *(
            (
                topic,
                "0001 62 0001 61",
                "0000 000001a2baf00b1e",
                {"sourceClusterAlias": "b", "targetClusterAlias": "a"},
                {"timestamp": 0x1A2BAF00B1E},
            )
            for topic in ("heartbeats", "a.heartbeats")
        ),
    ],
)
async def test_mirror_maker_records_are_decoded_and_searchable(topic, key, value, key_fields, value_fields):
    stored = record(bytes.fromhex(key), bytes.fromhex(value), topic)
    decoded = [
        json.loads(Decoder().read_part(stored, part).text) for part in (RecordPart.KEY, RecordPart.VALUE)
    ]
    assert decoded == [key_fields, value_fields]
    name, expected = next(iter(value_fields.items()))
    assert offsets(await search(f".{name} = {expected}", [stored], AUTO_FORMATS, topic=topic)) == [5]


async def test_application_topic_named_heartbeats_is_not_decoded_as_mirror_maker_heartbeats():
    stored = record(b"node-1", gzip.compress(b'{"load": 3}'), "heartbeats")
    assert offsets(await search(".load = 3", [stored], AUTO_FORMATS, topic="heartbeats")) == [5]
