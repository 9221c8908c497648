"""The decoders of MirrorMaker's internal records, against bytes that MirrorMaker 4.3 wrote."""

import pytest

from ktui.adapters.records.decoding.mirror_records import (
    Checkpoint,
    Heartbeat,
    OffsetSync,
    Position,
    decode_checkpoint,
    decode_heartbeat,
    decode_position,
    decode_sync,
)
from tests.support.mirror_records import checkpoint_record, heartbeat_record, position_record, sync_record

OBSERVED = [
    (
        decode_sync,
        sync_record,
        bytes.fromhex("0006 6f7264657273 00000000"),
        bytes.fromhex("0000000000000065 0000000000000065"),
        OffsetSync("orders", 0, 101, 101),
    ),
    (
        decode_checkpoint,
        checkpoint_record,
        bytes.fromhex("0004 646f6e65 0008 612e6f7264657273 00000000"),
        bytes.fromhex("0000 00000000000003e8 00000000000003e8 0000"),
        Checkpoint("done", "a.orders", 0, 1000, 1000),
    ),
    (
        decode_heartbeat,
        heartbeat_record,
        bytes.fromhex("0001 62 0001 61"),
        bytes.fromhex("0000 000001a2baf00b1e"),
        Heartbeat("b", "a", 0x1A2BAF00B1E),
    ),
    (
        decode_position,
        position_record,
        b'["MirrorSourceConnector",{"cluster":"a","partition":0,"topic":"t"}]',
        b'{"offset":999}',
        Position("a", "t", 0, 999),
    ),
]


@pytest.mark.parametrize(("decode", "encode", "key", "value", "expected"), OBSERVED)
def test_records_captured_from_mirror_maker_are_decoded_and_reencoded_to_the_same_bytes(
    decode, encode, key, value, expected
):
    assert decode(key, value) == expected
    assert encode(*expected) == (key, value)


@pytest.mark.parametrize("decode", [row[0] for row in OBSERVED])
def test_each_mirror_maker_decoder_accepts_only_complete_records_of_its_own_kind(decode):
    for own, _, key, value, _ in OBSERVED:
        assert decode(key[:-1], value) is None
        assert decode(key, value[:5]) is None
        assert (decode(key, value) is None) == (own is not decode)
