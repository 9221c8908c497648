"""Every reader of a whole partition returns each record or names its offset, whatever the damage."""

import random
from contextlib import suppress

import pytest

from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.fetching.failures import TRUNCATED_SEGMENT_HINT, describe_lookup_failure
from ktui.adapters.client.protocol.error_codes import ErrorCode, error_for_code
from ktui.adapters.client.reader import PartitionReader
from ktui.adapters.client.time_lookup.scan import Scan
from ktui.adapters.common.errors import AdapterError, ConnectionLostError, ProtocolError
from ktui.adapters.records.reading.record_stream import RecordStream
from ktui.adapters.records.reading.start import stream_tail
from ktui.adapters.records.tail_spec import TailSpec
from ktui.adapters.records.tail_start import EARLIEST, Offset
from ktui.tui.cli.records.tail_runner import _finish
from tests.adapters.client.fetching.whole_log_readers import (
    READERS,
    TOPIC,
    Result,
    append,
    backed_up,
    stream,
    tailed,
)
from tests.support.clusters.simulated.partition import NOW_MS, SimulatedPartition
from tests.support.clusters.simulated.segments import SegmentCluster
from tests.support.virtual_time import run_virtual

BITS = range(61 * 8)
UNCHECKED_BITS = range(17 * 8)
EPOCH_BITS = range(12 * 8, 16 * 8)
SIGN_BIT = 7
DELTA_SIGN_BIT = 23 * 8 + 7
END = 120
PLACES = {"first": 0, "middle": 20, "last": 110}
CODECS = {"none": 0, "gzip": 1, "snappy": 2, "lz4": 3, "zstd": 4}
every_place = pytest.mark.parametrize("base", PLACES.values(), ids=PLACES)
every_codec = pytest.mark.parametrize("codec", CODECS.values(), ids=CODECS)


def filled(codec: int = 0, segments: int = 1) -> tuple[SegmentCluster, SimulatedPartition]:
    """Write segments of twelve batches, which have an index entry with any codec."""
    cluster = SegmentCluster()
    chance = random.Random(codec)
    (log,) = cluster.create(TOPIC)
    for base in range(0, END * segments, 10):
        if base and base % END == 0:
            log.roll()
        log.append([(b"%d" % (base + n), chance.randbytes(50) + bytes(30)) for n in range(10)], codec=codec)
    return cluster, log


def flip(cluster: SegmentCluster, log: SimulatedPartition, base: int, bit: int) -> None:
    cluster.rewrite()
    segment, place = cluster.place_of(log, base)
    segment.data[place[bit // 8]] ^= 1 << bit % 8


def check(result: Result, log: SimulatedPartition, damaged: range, case: object) -> None:
    assert result.records + len(result.gaps) == log.high_watermark, case
    if damaged and damaged.start % END == 0:
        # Without an earlier batch in the segment, a broker may find nothing before the next index entry.
        assert set(damaged) <= result.gaps <= set(range(damaged.start, damaged.stop + 70)), case
    else:
        assert result.gaps == set(damaged), case


async def check_bits(cluster: SegmentCluster, log: SimulatedPartition, base: int, bits, names) -> None:
    for bit in bits:
        flip(cluster, log, base, bit)
        for name in names(bit):
            for cluster.looks_ahead in (True, False) if name == "single-batches" else (True,):
                if base == 0 and (bit == SIGN_BIT or (bit == DELTA_SIGN_BIT and not cluster.looks_ahead)):
                    continue  # See the test of damage that looks like compaction.
                damaged = range(0) if bit in EPOCH_BITS else range(base, base + 10)
                check(await READERS[name](cluster), log, damaged, (name, bit, cluster.looks_ahead))


@pytest.mark.slow
@every_place
def test_every_reader_reports_a_sample_of_flipped_header_bits(base: int, monkeypatch) -> None:
    chance = random.Random(base)
    bits = [6 * 8, 7 * 8 + 2, 7 * 8 + 4, 9 * 8, 11 * 8, 22 * 8 + 5, *chance.sample(BITS, 2)]
    run_virtual(check_bits(*filled(chance.randrange(5)), base, bits, lambda _: READERS), monkeypatch)


@pytest.mark.extended
@every_codec
@every_place
def test_every_flipped_header_bit_is_reported(base: int, codec: int, monkeypatch) -> None:
    """The readers take turns, so that each meets every bit with at least one codec."""
    names = list(READERS)
    run_virtual(
        check_bits(*filled(codec), base, BITS, lambda bit: names[(bit + codec) % 5 :: 5]), monkeypatch
    )


@pytest.mark.slow
@pytest.mark.extended(only=["all"])
@pytest.mark.parametrize(
    "bits", [[7 * 8, 7 * 8 + 3, 7 * 8 + 4, 9 * 8], UNCHECKED_BITS], ids=["sample", "all"]
)
def test_damage_in_the_last_batch_of_an_older_segment_is_reported(bits, monkeypatch) -> None:
    run_virtual(check_bits(*filled(segments=3), 110, bits, lambda _: ["single-batches", "tail"]), monkeypatch)


@pytest.mark.slow
@pytest.mark.parametrize("bit", [7 * 8, 7 * 8 + 7, 6 * 8 + 4, 8 * 8 + 7, 9 * 8])
def test_damage_in_the_first_batch_of_a_later_segment_is_reported(bit: int, monkeypatch) -> None:
    run_virtual(check_bits(*filled(segments=3), END, [bit], lambda _: ["tail", "backup"]), monkeypatch)


@pytest.mark.slow
def test_a_skipped_segment_with_a_compacted_end_is_reported(monkeypatch) -> None:
    cluster, log = filled()
    log.append_gap(50)
    flip(cluster, log, 0, 9 * 8)
    records, gaps = run_virtual(READERS["backup"](cluster), monkeypatch)
    assert records > 0
    assert gaps == set(range(END - records))


@pytest.mark.slow
def test_a_segment_that_overlaps_the_previous_one_is_reported(monkeypatch) -> None:
    run_virtual(check_bits(*filled(segments=2), END, [7 * 8 + 3], lambda _: READERS), monkeypatch)


@pytest.mark.slow
@pytest.mark.extended(unless=["*-none-4096"])
@pytest.mark.parametrize("size", [61, 512, 4096])
@every_codec
@every_place
def test_every_reader_delivers_both_sides_of_a_zeroed_block(
    base: int, codec: int, size: int, monkeypatch
) -> None:
    for skipped in 0, random.Random(base + codec + size).randrange(17, 300):
        cluster, log = filled(codec)
        segment, place = cluster.place_of(log, base)
        block = slice(place[skipped], min(len(segment.data), place[skipped] + size))
        segment.data[block] = bytes(block.stop - block.start)
        stop = max(offsets.stop for offsets, at in segment.positions.items() if at.start + 7 < block.stop)
        for name, read in READERS.items():
            check(run_virtual(read(cluster), monkeypatch), log, range(base, stop), (name, skipped))


@pytest.mark.slow
@pytest.mark.extended(unless=["*-20-none"])
@every_codec
@pytest.mark.parametrize("base", [10, 20, 110])
@pytest.mark.parametrize("segments", [1, 2])
def test_every_reader_reports_a_truncated_segment(segments: int, base: int, codec: int, monkeypatch) -> None:
    for kept in 9, random.Random(base + codec).randrange(12, 300):
        cluster, log = filled(codec, segments)
        segment, place = cluster.place_of(log, base)
        del segment.data[place[kept] :]
        for name, read in READERS.items():
            check(run_virtual(read(cluster), monkeypatch), log, range(base, END), (name, kept))


@pytest.mark.parametrize("bit", [6 * 8, 8 * 8 + 7, 9 * 8, 25 * 8])
@pytest.mark.parametrize("start", [15, 25, 35])
def test_a_read_that_starts_near_damage_loses_only_the_damaged_offsets(
    start: int, bit: int, monkeypatch
) -> None:
    cluster, log = filled()
    flip(cluster, log, 20, bit)
    gaps = set(range(max(start, 20), 30))
    assert run_virtual(stream(cluster, start=start), monkeypatch) == (END - start - len(gaps), gaps)


@pytest.mark.parametrize(
    ("skipped", "size", "code"), [(0, 0, 0), (100, 50, 2), (0, 61, 2), (100, 4096, 2), (0, 8, 2)]
)
@pytest.mark.parametrize("max_bytes", [1_500, 1 << 20])
def test_tail_exits_2_if_a_header_or_records_are_zeroed(
    max_bytes: int, skipped: int, size: int, code: int, monkeypatch
) -> None:
    cluster, log = filled()
    cluster.max_bytes = max_bytes
    segment, place = cluster.place_of(log, 20)
    segment.data[place[skipped] : place[skipped] + size] = bytes(size)

    async def run() -> int:
        async with stream_tail(cluster, TailSpec(TOPIC, EARLIEST, follows=False)) as (running, chunks):
            assert END - 1 in [record.offset async for chunk in chunks for record in chunk]
        return _finish(running, as_json=True, printed=())

    assert run_virtual(run(), monkeypatch) == code


def test_a_stream_names_the_offsets_behind_an_invalid_header(monkeypatch) -> None:
    cluster, log = filled()
    flip(cluster, log, 20, 8 * 8 + 7)
    reader = PartitionReader(cluster.client, cluster.topic(TOPIC), read_committed=True)
    records = RecordStream(reader, 0, range(END), fetch_bytes=1 << 20)
    run_virtual(records.read(), monkeypatch)
    records.require_intact(20)
    with pytest.raises(ProtocolError, match="20 to 29"):
        records.require_intact()


def test_a_scan_for_a_time_fails_only_if_damage_precedes_the_record(monkeypatch) -> None:
    cluster, log = filled()
    flip(cluster, log, 20, 37 * 8)
    reader = PartitionReader(cluster.client, cluster.topic(TOPIC), read_committed=False)
    fetched = run_virtual(reader.fetch(0, 0, 1 << 20), monkeypatch)
    before, inside = (Scan((TOPIC, 0), NOW_MS + offset, 0, END, last_ms=NOW_MS + END) for offset in (15, 25))
    before.add_records(fetched)
    assert before.result == (15, NOW_MS + 15)
    with pytest.raises(ProtocolError, match="20 to 29"):
        inside.add_records(fetched)


@pytest.mark.slow
def test_a_lost_abort_marker_neither_reveals_aborted_records_nor_silently_hides_committed_ones(
    monkeypatch,
) -> None:
    cluster = SegmentCluster()
    (log,) = cluster.create(TOPIC)
    for commit in False, True:
        log.begin_transaction(b"%d" % log.high_watermark)
        log.end_transaction(commit=commit)
    append(log, 3)
    flip(cluster, log, 1, 30 * 8)
    for read in READERS.values():
        assert run_virtual(read(cluster), monkeypatch) in [(3, {1, 2}), (4, {1})]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("damage", "missing"), [("negative-offset", 10), ("cut-first-batch", 120), ("clean-cut", 100)]
)
def test_backup_of_an_uncompacted_topic_warns_of_damage_that_looks_like_compaction(
    damage: str, missing: int, monkeypatch
) -> None:
    """No fetch returns a byte of these batches, so no other client can read them either."""
    cluster, log = filled()
    if damage == "negative-offset":
        flip(cluster, log, 0, SIGN_BIT)
    else:
        segment, place = cluster.place_of(log, 20)
        del segment.data[place.start if damage == "clean-cut" else 100 :]
    cluster.disable(ApiKey.DESCRIBE_LOG_DIRS)  # The size would prove the damage.
    for configs in {}, None:
        trailer = run_virtual(backed_up(cluster, configs), monkeypatch).trailer
        assert (trailer.records, trailer.gaps) == ([END - missing], [])
        assert any(f"{missing} offsets" in note for note in trailer.notes)


@pytest.mark.parametrize("looks_ahead", [True, False])
@pytest.mark.parametrize("start", [35, 41])
@pytest.mark.parametrize("fetch_bytes", [1, 1 << 20])
@pytest.mark.parametrize("value_bytes", [40, 9_000])
def test_a_read_that_starts_inside_a_shifted_batch_reports_it(
    value_bytes: int, fetch_bytes: int, start: int, looks_ahead: bool, monkeypatch
) -> None:
    cluster = SegmentCluster(looks_ahead=looks_ahead)
    (log,) = cluster.create(TOPIC)
    for index in range(8):
        append(log, 10, bytes(value_bytes))
        if index == 0:
            log.roll()
    flip(cluster, log, 40, 7 * 8 + 3)
    cluster.max_bytes = fetch_bytes
    view, records = run_virtual(tailed(cluster, Offset(start)), monkeypatch)
    assert [gap.kind for gap in view.account.gaps] == ["corrupt"]
    if fetch_bytes > 1:
        assert [int(record.key) for record in records] == [*range(start, 40), *range(50, 80)]


@pytest.mark.slow
def test_a_broker_that_drops_each_fetch_of_a_segment_costs_only_the_rest(monkeypatch) -> None:
    cluster, _ = filled(segments=2)
    serve = cluster._records

    def drop(log, offset, limit, *, is_first):
        if offset >= END:
            raise ConnectionLostError("closed")
        return serve(log, offset, limit, is_first=is_first)

    async def trouble() -> str:
        with suppress(AdapterError):
            async with stream_tail(cluster, TailSpec(TOPIC, EARLIEST, follows=False)) as (running, chunks):
                async for _ in chunks:
                    pass
        return running.view.places[0].blocked_reason

    monkeypatch.setattr(cluster, "_records", drop)
    assert run_virtual(READERS["backup"](cluster), monkeypatch) == (END, set(range(END, 2 * END)))
    assert f"offset {END}); {TRUNCATED_SEGMENT_HINT}" in run_virtual(trouble(), monkeypatch)


@pytest.mark.parametrize("code", [ErrorCode.CORRUPT_MESSAGE, ErrorCode.LEADER_NOT_AVAILABLE])
def test_only_a_lookup_that_meets_damage_suggests_another_start(code: ErrorCode) -> None:
    assert ("earliest" in describe_lookup_failure(error_for_code(code))) == (
        code == ErrorCode.CORRUPT_MESSAGE
    )
