"""A topic's undecoded keys are all escaped text, or all hexadecimal."""

import hashlib
import struct
from random import Random

import pytest

from ktui.adapters.common.data_formats import AUTO_FORMATS
from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.records.decoding.decoder import Decoder
from ktui.adapters.records.decoding.format_sample import sample_records
from tests.tui.scripted_tail import record

WINDOW = struct.pack(">q", 1_790_000_040_000)


def readings(keys, *, is_sampled=True):
    decoder = Decoder(formats=AUTO_FORMATS)
    if is_sampled:
        decoder.samples = sample_records("orders", [record(n, key) for n, key in enumerate(keys)])
    found = (decoder.read(key, "orders", RecordPart.KEY) for key in keys)
    return [each.inner or each for each in found]


def notations(keys, **options):
    return {each.format_name for each in readings(keys, **options)}


@pytest.mark.slow
@pytest.mark.parametrize("window", [b"", WINDOW])
def test_pairs_of_numbers_are_all_hexadecimal(window):
    chance = Random(1)
    keys = [struct.pack(">qi", chance.getrandbits(40), chance.getrandbits(31)) + window for _ in range(3_000)]
    assert notations(keys, is_sampled=False) == {"hex", "binary"}
    assert notations(keys) == {"hex"}


def test_text_stays_readable_at_the_sizes_of_numbers_and_uuids():
    text = b"eu-x7\x02\x04ab\x03\x05" * 3
    keys = [b"\x01%b%d" % (text[:size], n) for size in range(2, 20) for n in range(4)]
    assert {4, 8, 16} <= set(map(len, keys))
    assert {"int32", "int64", "uuid"} <= notations(keys, is_sampled=False)
    assert notations(keys) == {"binary"}


@pytest.mark.slow
def test_text_beside_a_random_number_is_readable_in_every_key():
    chance = Random(1)
    keys = [b"acme\x01\x02" + chance.randrange(256).to_bytes(4) + b"\x05" for _ in range(500)]
    assert notations(keys, is_sampled=False) == {"hex", "binary"}
    assert all("acme" in each.text for each in readings(keys))


def test_hashes_and_longs_of_another_producer_keep_their_forms_among_text():
    texts = [b"\n\x0aorder-%d\x10\x01" % (1_000 + n) for n in range(12)]
    hashes = [hashlib.sha1(b"%d" % n).digest() for n in range(10)]
    found = [each.format_name for each in readings([*texts, *hashes, *(n.to_bytes(8) for n in range(10))])]
    assert found == ["binary"] * 12 + ["hex"] * 10 + ["int64"] * 10


def test_long_word_stays_readable_among_hexadecimal_keys():
    keys = [*(hashlib.sha1(b"%d" % n).digest() for n in range(30)), b"\x01heartbeat-eu\x02"]
    assert "heartbeat-eu" in readings(keys)[-1].text
