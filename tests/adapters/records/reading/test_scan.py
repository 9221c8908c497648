import random
from typing import Any

import pytest

from ktui.adapters.client.batches.aborted import AbortedTransactionFilter
from ktui.adapters.client.batches.record_batch import HEADER_BYTES
from ktui.adapters.records.filters.filter import MATCH_ALL, Filter
from ktui.adapters.records.filters.parser import parse_filter
from ktui.adapters.records.reading.scan import ScanJob, scan
from ktui.adapters.records.record import Record, TimestampType
from tests.adapters.records.reading.batch_builders import SampleRecord, batch, legacy, some_records
from tests.adapters.records.reading.scan_helpers import Wanted, job, scanned


def reference_search(
    records: list[SampleRecord], wanted: Filter, first: int = 0, stop: int | None = None
) -> list[int]:
    found = []
    for made in records:
        record = Record(
            "t", 3, made.offset, made.timestamp, TimestampType.CREATE, *made[2:4], tuple(made.headers)
        )
        if made.offset >= first and (stop is None or made.offset < stop) and wanted.matches(record):
            found.append(made.offset)
    return found


FILTERS = ["", "key=c42", "key=null", "key^=key-1", r"key~key-\d7", "value*=\"a\"", "tombstone", "header.h1",
           "key=c42 or value*=\"a\"", "key^=key-1 or header.h1 or key=k key=null", "key=null or key=c42",
           ".a == 1", "!key=c42", "time>=1500000000000", "time<1000000000000 key=c42", "c42"]  # fmt: skip


@pytest.mark.parametrize("text", FILTERS)
@pytest.mark.parametrize("codec", [0, 4])
def test_batch_scan_finds_the_same_records_as_filtering_each_record_separately(text: str, codec: int) -> None:
    chance = random.Random(codec)
    wanted = parse_filter(text, 1_700_000_000_000)
    for _ in range(15):
        records: list[SampleRecord] = []
        data = b""
        offset = 50
        for _ in range(chance.randint(1, 6)):
            part = some_records(chance, offset, chance.randint(1, 30))
            data += batch(part, codec=chance.choice([0, codec]), last=part[-1].offset + chance.randint(0, 3))
            offset = part[-1].offset + 4
            records += part
        first = chance.choice([0, records[len(records) // 3].offset])
        stop = chance.choice([None, records[2 * len(records) // 3].offset + 1])
        seen, found, damage = scanned(job(data, first=first, stop=stop), Wanted(wanted))
        assert not damage
        assert [record.offset for record in found] == reference_search(records, wanted, first, stop)
        assert seen == len(reference_search(records, MATCH_ALL, first, stop))


def test_scanned_records_keep_all_their_fields() -> None:
    made = SampleRecord(7, 99, b"k", None, [("a", b"1"), ("a", None)])
    for attributes, kind in ((0, TimestampType.CREATE), (0x08, TimestampType.LOG_APPEND)):
        _, (record,), _ = scanned(job(batch([made], attributes=attributes)), Wanted())
        assert record == Record("t", 3, 7, 99, kind, b"k", None, (("a", b"1"), ("a", None)))


@pytest.mark.parametrize(
    ("magic", "at", "kind"), [(0, -1, TimestampType.NONE), (1, 99, TimestampType.CREATE)]
)
def test_batch_scan_finds_records_in_message_formats_v0_and_v1(
    magic: int, at: int, kind: TimestampType
) -> None:
    made = [SampleRecord(10 + n, 99, b"k%d" % n, b"v", []) for n in range(10)]
    wanted = Wanted(parse_filter("key~k[3-9]", 0))
    seen, found, _ = scanned(
        job(legacy(made, magic=magic, codec=1 if magic else 0), first=12, stop=15), wanted
    )
    assert seen == 3
    assert [(r.offset, r.timestamp, r.timestamp_type) for r in found] == [(13, at, kind), (14, at, kind)]


def test_batch_scan_skips_control_batches_and_aborted_transactions() -> None:
    def of(offset: int, producer: int, attributes: int) -> bytes:
        return batch([SampleRecord(offset, 1, b"k", b"v", [])], attributes=attributes, producer_id=producer)

    transactional = 0x10
    control = 0x30
    data = (
        of(0, 7, transactional) + of(1, 8, transactional) + of(2, 7, control) + of(3, 7, transactional)
        + of(4, -1, 0) + of(5, 8, control) + of(6, 7, control) + of(7, 8, transactional)
    )  # fmt: skip
    listed = AbortedTransactionFilter(((7, 0), (8, 1)))
    assert [r.offset for r in scanned(job(data, aborted=listed), Wanted())[1]] == [3, 4, 7]
    assert [r.offset for r in scanned(job(data), Wanted())[1]] == [0, 1, 3, 4, 7]


def test_batch_scan_reports_a_corrupt_batch_and_reads_the_rest() -> None:
    parts = [batch([SampleRecord(n, 1, b"k%d" % n, b"value", [])]) for n in range(3)]
    broken = bytearray(parts[1])
    broken[-3] ^= 1
    seen, found, damage = scanned(job(parts[0] + bytes(broken) + parts[2]), Wanted())
    assert (seen, [record.offset for record in found]) == (2, [0, 2])
    assert damage == ["partition 3: the batch at offset 1 is corrupt (checksum mismatch)"]
    unknown = bytearray(batch([SampleRecord(0, 1, b"k", b"v", [])]))
    unknown[22] |= 6
    from tests.adapters.records.reading.batch_builders import with_checksum

    _, _, damage = scanned(job(with_checksum(unknown)), Wanted())
    assert damage == ["partition 3: a batch uses the unsupported compression codec 6"]


def test_key_search_reports_a_corrupt_batch_even_if_no_record_matches() -> None:
    """The response has no matching record."""
    good = batch([SampleRecord(0, 1, b"k0", b"v", [])])
    broken = bytearray(batch([SampleRecord(1, 1, b"k1", b"v", [])]))
    broken[61:64] = b"\xff\xff\xff"
    wanted = Wanted(parse_filter("key=none", 0), looks=2)
    seen, found, damage = scanned(
        job(good + bytes(broken) + batch([SampleRecord(2, 1, b"k2", b"v", [])])), wanted
    )
    assert (seen, found, wanted.heard) == (2, [], [b"k0", b"k2"])
    assert [one.startswith("partition 3: the batch at offset 1 ") for one in damage] == [True]


def test_filter_changed_during_a_scan_applies_to_the_remaining_batches() -> None:
    data = b"".join(batch([SampleRecord(n, 1, b"k%d" % n, b"v", [])], codec=2) for n in range(4))
    wanted = Wanted(parse_filter("key=k9", 0))
    steps = scan(job(data), wanted)
    assert next(steps).matched == ()
    wanted.filter = MATCH_ALL
    assert [record.offset for one in steps for record in one.matched] == [1, 2, 3]


def test_keys_are_sampled_for_partitioner_detection_even_from_batches_without_a_match() -> None:
    made = [SampleRecord(n, 1, b"k%d" % n, b"v", []) for n in range(5)]
    for codec in (0, 2):
        wanted: Any = Wanted(parse_filter("key=none", 0), looks=2)
        seen, found, _ = scanned(job(batch(made, codec=codec)), wanted)
        assert (seen, found, wanted.heard) == (5, [], [b"k0", b"k1"])


def test_key_search_skips_an_uncompressed_fetch_response_in_one_step_if_the_key_is_absent() -> None:
    made = [SampleRecord(n, 1, b"k%d" % n, b"v", []) for n in range(6)]
    for codec, steps in ((0, 1), (2, 6)):
        data = b"".join(batch([one], codec=codec) for one in made)
        wanted = Wanted(parse_filter("key=none", 0), looks=1)
        assert [one.seen for one in scan(job(data), wanted)] == [6 // steps] * steps
        assert wanted.heard == [one.key for one in made]


@pytest.mark.parametrize("key", ["c42", "c" * 100])
def test_batch_scan_finds_a_key_anywhere_in_a_fetch_response(key: str) -> None:
    made = [SampleRecord(n, 1, key.encode() if n in {3, 4, 8} else b"c%d" % n, b"v", []) for n in range(12)]
    whole = job(b"".join(batch([one]) for one in made))
    for first in range(12):
        part = ScanJob("t", 3, whole.data, whole.batches[first:], 0, None, None)
        seen, found, _ = scanned(part, Wanted(parse_filter(f"key={key}", 0)))
        assert (seen, [one.offset for one in found]) == (12 - first, [n for n in (3, 4, 8) if n >= first])


def test_batch_scan_finds_a_key_among_large_records() -> None:
    made = [SampleRecord(n, 1, b"k%d" % n, b"x" * 2_000, []) for n in range(5)]
    _, (record,), _ = scanned(job(batch(made)), Wanted(parse_filter("key=k3", 0)))
    assert record.offset == 3


def test_negated_field_operators_match_neither_tombstones_nor_non_json_values() -> None:
    values = [b'{"status":"ok"}', None, b"no json", b'{"status":"failed"}', b'{"a":1}']
    data = batch([SampleRecord(n, 1, b"k", value, []) for n, value in enumerate(values)])
    for text in (".status != failed", ".status !~ failed", ".status !~ ^f"):
        assert [found.offset for found in scanned(job(data), Wanted(parse_filter(text, 0)))[1]] == [0, 4]
    assert [found.offset for found in scanned(job(data), Wanted(parse_filter("!.status~f", 0)))[1]] == [
        0,
        1,
        2,
        4,
    ]


def single_record_batches(count: int) -> list[bytes]:
    return [batch([SampleRecord(n, 1_000 + n, b"k", b"v", [])]) for n in range(count)]


def test_batches_of_one_record_share_a_step_within_the_offset_range() -> None:
    work = job(b"".join(single_record_batches(40)), first=3, stop=30)
    assert len(work.scanned_with(3, MATCH_ALL)) == 26
    (step,) = scan(work, Wanted())
    assert (step.seen, [record.offset for record in step.matched]) == (27, list(range(3, 30)))


def test_unreadable_batch_among_small_ones_loses_only_its_own_records() -> None:
    batches = single_record_batches(9)
    batches[4] = batches[4][:HEADER_BYTES] + b"\x7e" + batches[4][HEADER_BYTES + 1 :]  # The record's length.
    work = job(b"".join(batches))
    work.is_verified = True
    seen, found, damage = scanned(work, Wanted())
    assert (seen, [record.offset for record in found]) == (8, [0, 1, 2, 3, 5, 6, 7, 8])
    assert len(damage) == 1
    assert "offset 4 " in damage[0]


def test_header_name_that_is_not_utf8_is_read_among_small_batches() -> None:
    batches = single_record_batches(3)
    batches[1] = batch([SampleRecord(1, 9, b"k", b"v", [("name", b"x")])]).replace(b"name", b"n\xffme")
    work = job(b"".join(batches))
    work.is_verified = True
    _, found, damage = scanned(work, Wanted())
    assert ([record.headers for record in found], damage) == ([(), (("n\udcffme", b"x"),), ()], [])


@pytest.mark.slow
def test_small_compressed_batches_share_a_step_only_while_they_stay_small() -> None:
    def steps(size: int) -> list[int]:
        batches = (batch([SampleRecord(n, 9, b"k", bytes(size), [])], codec=4 * (n > 0)) for n in range(8))
        return [len(step.matched) for step in scan(job(b"".join(batches)), Wanted())]

    assert steps(100) == [8]
    assert steps(1 << 20) == [1] * 8
