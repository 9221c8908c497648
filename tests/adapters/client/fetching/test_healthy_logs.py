"""Logs that look most like damaged ones are read completely, and each of their offsets is accounted for."""

import asyncio
import random
from collections import Counter
from dataclasses import replace

import pytest

from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.reader import BRIEF_THROTTLE_S, MAX_THROTTLE_S, PartitionReader
from ktui.adapters.common.offset_account import OffsetAccount
from ktui.adapters.records.tail_start import Offset
from tests.adapters.client.fetching.whole_log_readers import READERS, TOPIC, append, stream, tailed
from tests.adapters.records.reading.batch_builders import SampleRecord, batch, legacy
from tests.support.clusters.simulated.partition import NOW_MS, SimulatedPartition, StoredBatch
from tests.support.clusters.simulated.presets import TwoBrokerCluster
from tests.support.clusters.simulated.segments import SegmentCluster
from tests.support.virtual_time import run_virtual


def write_history(log: SimulatedPartition, chance: random.Random, steps: int = 30) -> list[str]:
    """Write a random mix of formats, transactions and compaction, and return the kind of each offset."""
    kinds: list[str] = []
    for _ in range(steps):
        offsets = range(log.high_watermark, log.high_watermark + chance.randint(1, 9))
        kept = sorted(chance.sample(offsets, chance.randint(1, len(offsets))))
        value = bytes(chance.choice([200, 200, 200, 9_000]))
        records = [SampleRecord(offset, NOW_MS, b"%d" % offset, value, []) for offset in kept]
        match kind := chance.choice(
            ["batch", "batch", "legacy", "hole", "hole", "emptied", "records", "aborted"]
        ):
            case "batch" | "legacy":
                data = batch(records, base=offsets[0], last=offsets[-1], codec=chance.choice([0, 4]))
                if kind == "legacy":
                    data = legacy(records, magic=chance.randrange(2), codec=1)
                log.batches.append(StoredBatch(offsets, data))
                kinds += ["records" if offset in kept else "compacted" for offset in offsets]
            case "hole":
                log.append_gap(chance.choice([1, 5, 2_000]))
            case "emptied":
                log.append_emptied(NOW_MS)
            case _:
                log.begin_transaction(b"%d" % offsets[0])
                log.end_transaction(commit=kind == "records")
                kinds += [kind, "markers"]
        kinds += ["compacted"] * (log.high_watermark - len(kinds))
        if chance.random() < 0.2:
            log.roll()
    return kinds


@pytest.mark.slow
@pytest.mark.extended(unless=["[0-2]"])
@pytest.mark.parametrize("seed", range(40))
def test_compaction_transactions_and_legacy_formats_are_never_damage(seed: int, monkeypatch) -> None:
    chance = random.Random(seed)
    cluster = SegmentCluster(looks_ahead=False)
    (log,) = cluster.create(TOPIC)
    kinds = write_history(log, chance)
    cluster.max_bytes = [1 << 20, 1, chance.randrange(100, 3_000)][seed % 3]
    log.log_start = chance.randrange(10)
    for name, read in READERS.items():
        assert run_virtual(read(cluster), monkeypatch) == (kinds[log.log_start :].count("records"), set()), (
            name
        )
    for stored in chance.sample(log.batches[10:], 5):
        start = chance.choice(stored.offsets)
        account = run_virtual(tailed(cluster, Offset(start)), monkeypatch)[0].account
        assert (account.is_complete, account.offsets) == (True, OffsetAccount(**Counter(kinds[start:])))
        assert [gap.kind for gap in account.gaps] == (
            ["start-compacted"] if kinds[start] == "compacted" else []
        )


def with_holes(partitions: int = 1) -> SegmentCluster:
    """Write 30 records to each partition, with holes at the start, between segments and at the end."""
    cluster = SegmentCluster()
    for log in cluster.create(TOPIC, partitions):
        for _ in range(3):
            log.append_gap(10)
            append(log, 10)
            log.roll()
        log.append_gap(10)
    return cluster


@pytest.mark.slow
@pytest.mark.extended(unless=["[1-4]-*"])
@pytest.mark.parametrize("event", ["election", "retention", "cleaning", "append", "throttle"])
@pytest.mark.parametrize("fetches", range(1, 14))
def test_an_event_between_any_two_fetches_is_not_damage(fetches: int, event: str, monkeypatch) -> None:
    cluster = with_holes()
    (log,) = cluster.topics[TOPIC]

    def happen() -> None:
        if len(cluster.fetches) <= fetches:
            cluster.on_next_fetch = happen
        elif event == "election":
            cluster.move_leaders()
        elif event == "retention":
            log.log_start = 20
        elif event == "cleaning":
            log.batches[:4] = [stored._replace(data=b"") for stored in log.batches[:4]]
        elif event == "append":
            append(log, 10)
        else:
            cluster.throttle(30)
        cluster.rewrite()

    cluster.on_next_fetch = happen
    view, records = run_virtual(tailed(cluster), monkeypatch)
    assert view.account.gaps == ()
    assert len(records) in ((20, 30) if event == "cleaning" else (30,))


@pytest.mark.slow
def test_partitions_share_their_probes(monkeypatch) -> None:
    one = with_holes()
    many = with_holes(partitions=20)
    assert [len(run_virtual(tailed(cluster), monkeypatch)[1]) for cluster in (one, many)] == [30, 600]
    assert len(many.fetches) == len(one.fetches)


@pytest.mark.parametrize("name", ["stream", "tail", "backup"])
def test_a_log_without_holes_needs_one_fetch_per_segment(name: str, monkeypatch) -> None:
    cluster = SegmentCluster()
    (log,) = cluster.create(TOPIC)
    for _ in range(3):
        append(log, 10)
        log.begin_transaction()
        log.end_transaction(commit=False)
        log.roll()
    log.log_start = 5
    assert (run_virtual(READERS[name](cluster), monkeypatch), len(cluster.fetches)) == ((25, set()), 3)


def test_holes_within_a_segment_need_no_probes(monkeypatch) -> None:
    cluster = SegmentCluster()
    (log,) = cluster.create(TOPIC)
    for _ in range(5):
        append(log, 10)
        log.append_gap(10)
    append(log, 1)
    append(log, 1)
    assert run_virtual(stream(cluster, fetch_bytes=900), monkeypatch) == (52, set())
    assert len(cluster.fetches) == 5


class CompatibleCluster(TwoBrokerCluster):
    """A server that returns whole objects from their start, and reports neither a log start nor a stable offset."""

    def _read(self, broker, name, wanted, request):
        batches = self.topics[name][0].batches
        index = (
            next(index for index, one in enumerate(batches) if wanted.fetch_offset in one.offsets) // 3 * 3
        )
        records = b"".join(one.data for one in batches[index : index + 3])
        unknown = {"log_start_offset": -1, "last_stable_offset": -1}
        return {**super()._read(broker, name, wanted, request), **unknown, "records": records}


@pytest.mark.parametrize("name", READERS)
def test_a_server_may_return_batches_from_before_the_requested_offset(name: str, monkeypatch) -> None:
    cluster = CompatibleCluster()
    (log,) = cluster.create(TOPIC)
    for _ in range(6):
        append(log, 10)
    log.log_start = 25
    assert run_virtual(READERS[name](cluster), monkeypatch) == (35, set())


class SlowStorageCluster(SegmentCluster):
    """A server whose storage misses the deadline of one fetch, which then has neither records nor an error."""

    def __init__(self, slow_fetch: int) -> None:
        super().__init__()
        self._countdown = slow_fetch

    def _records(self, log, offset, limit, *, is_first):
        self._countdown -= 1
        return super()._records(log, offset, limit, is_first=is_first) if self._countdown else b""


@pytest.mark.parametrize("name", ["stream", "tail", "backup"])
@pytest.mark.parametrize("slow_fetch", [1, 2])
def test_an_empty_response_at_the_start_of_a_segment_is_not_damage(
    slow_fetch: int, name: str, monkeypatch
) -> None:
    cluster = SlowStorageCluster(slow_fetch)
    (log,) = cluster.create(TOPIC)
    for _ in range(2):
        for _ in range(5):
            append(log, 1)
        log.roll()
    assert run_virtual(READERS[name](cluster), monkeypatch) == (10, set())


@pytest.mark.parametrize("slow_fetch", range(1, 9))
def test_an_empty_probe_is_not_damage(slow_fetch: int, monkeypatch) -> None:
    cluster = SlowStorageCluster(slow_fetch)
    (log,) = cluster.create(TOPIC)
    for _ in range(2):
        for _ in range(10):
            append(log, 1, bytes(5_000))
        log.append_gap(10)
    assert run_virtual(stream(cluster, start=15), monkeypatch) == (10, set())


class ColdCluster(TwoBrokerCluster):
    """A server that overrides fields of its Fetch responses for a while."""

    def __init__(self, fields: dict[str, object], cold_s: float) -> None:
        super().__init__()
        self._fields = fields
        self._cold_s = cold_s
        self._ready_at = None

    def _read(self, broker, name, wanted, request):
        now = asyncio.get_running_loop().time()
        self._ready_at = self._ready_at or now + self._cold_s
        part = super()._read(broker, name, replace(wanted, partition_max_bytes=1), request)
        return part if now >= self._ready_at else {**part, **self._fields}


NO_WATERMARK = {"high_watermark": -1, "last_stable_offset": -1}


@pytest.mark.parametrize("name", READERS)
@pytest.mark.parametrize("fields", [{"records": b""}, NO_WATERMARK, {"records": b"", **NO_WATERMARK}])
def test_a_response_without_records_or_a_watermark_does_not_end_the_log(
    fields, name: str, monkeypatch
) -> None:
    cluster = ColdCluster(fields, 0.5 if "high_watermark" in fields else 3)
    (log,) = cluster.create(TOPIC)
    for _ in range(3):
        append(log, 10)
    assert run_virtual(READERS[name](cluster), monkeypatch) == (30, set())


class DistantCluster(SegmentCluster):
    """Brokers that count the round trips of fetches and the bytes of their records."""

    round_trips = sent_bytes = _in_flight = 0

    async def respond(self, broker, api, request, timeout_s):
        if api == ApiKey.FETCH:
            self.round_trips += not self._in_flight
            self._in_flight += 1
            await asyncio.sleep(0.3)
            self._in_flight -= 1
        return await super().respond(broker, api, request, timeout_s)

    def _records(self, log, offset, limit, *, is_first):
        records = super()._records(log, offset, limit, is_first=is_first)
        self.sent_bytes += len(records)
        return records


@pytest.mark.slow
@pytest.mark.parametrize("name", ["stream", "count"])
@pytest.mark.parametrize(("batches", "value_bytes", "hole"), [(30, 100, 10), (3, 8_000, 0)])
def test_a_hole_between_segments_costs_one_round_trip_and_few_bytes(
    batches: int, value_bytes: int, hole: int, name: str, monkeypatch
) -> None:
    cluster = DistantCluster()
    segments = 6
    (log,) = cluster.create(TOPIC)
    for _ in range(segments):
        log.append_gap(10)
        for _ in range(batches):
            if hole:
                log.append_gap(hole)
            append(log, 10, bytes(value_bytes))
        log.roll()
    assert run_virtual(READERS[name](cluster), monkeypatch) == (10 * batches * segments, set())
    overhead = cluster.sent_bytes / sum(len(segment.data) for segment in cluster.segments(log))
    assert cluster.round_trips <= 2 * segments + 2, overhead
    assert overhead < 1.4


@pytest.mark.parametrize(("patience_s", "is_held"), [(BRIEF_THROTTLE_S, False), (MAX_THROTTLE_S, True)])
def test_optional_read_of_a_compacted_end_does_not_block_its_connection(
    patience_s, is_held, monkeypatch
) -> None:
    waits = []

    class Recording(TwoBrokerCluster):
        def _read(self, broker, name, wanted, request):
            waits.append(request.max_wait)
            return super()._read(broker, name, wanted, request)

    cluster = Recording()
    (log,) = cluster.create(TOPIC)
    append(log, 10)
    log.append_gap(5)
    reader = PartitionReader(
        cluster.client, cluster.topic(TOPIC), read_committed=True, max_throttle_s=patience_s
    )
    assert run_virtual(reader.fetch(0, 10, 1_000), monkeypatch).next_offset == 15
    assert any(waits) is is_held
