"""Every piece of code that fetches records, against the same faults of one fake cluster.

A new reader needs a function in `READERS`. The tests run on virtual time, so throttles and timeouts cost nothing.
"""

import asyncio
import json
import struct
import tracemalloc
from collections.abc import Awaitable, Callable
from contextlib import suppress
from functools import cache
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, Final, NamedTuple
from unittest.mock import patch

import pytest

from ktui.adapters.changes.groups.partition_reads import record_to_skip
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.cluster.topics import TopicMap
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.connectors.failed_record import find_failed_record
from ktui.adapters.connectors.model import Connector
from ktui.adapters.connectors.status_log import read_state_times
from ktui.adapters.dlq.causes import CauseCounter
from ktui.adapters.dlq.dead_letter import parse_dead_letter
from ktui.adapters.dlq.journal import (
    BatchOutcome,
    JournalBatch,
    ProducedRecordLocation,
    check_batch_outcome,
)
from ktui.adapters.dlq.originals import OriginalFetcher
from ktui.adapters.groups.history.log_reader import read_group_log
from ktui.adapters.groups.model import PartitionOffset
from ktui.adapters.groups.unread import read_first_records
from ktui.adapters.groups.why.facts import PartitionFacts
from ktui.adapters.groups.why.inspector import PartitionInspector
from ktui.adapters.records.filters.parser import parse_filter
from ktui.adapters.records.key_stats.sampler import sample_keys
from ktui.adapters.records.partitioning.learner import PartitionerLearner
from ktui.adapters.records.reading.context import TailContext
from ktui.adapters.records.reading.count_back import adjust_starts_for_gaps
from ktui.adapters.records.reading.newest import fetch_recent_records
from ktui.adapters.records.reading.partition_cursor import PartitionCursor
from ktui.adapters.records.reading.record_buffer import RecordQueue
from ktui.adapters.records.reading.sampling import KeySampler
from ktui.adapters.records.reading.start import create_topic_lookup, stream_tail
from ktui.adapters.records.record import Record, TimestampType
from ktui.adapters.records.resend.lookups import fetch_full_record
from ktui.adapters.records.search.start import open_search
from ktui.adapters.records.tail_spec import TailSpec
from ktui.adapters.records.tail_start import Earliest, LastRecords
from ktui.adapters.topics.backups.backup import BackupOptions, back_up_topic, backup_warnings
from tests.adapters.records.reading.start_offsets import look_up_starts
from tests.support.clients.dead_letters import connect_headers
from tests.support.clusters.simulated.partition import (
    NOW_MS,
    PRODUCER_ID,
    ZSTD,
    SimulatedPartition,
    StoredBatch,
)
from tests.support.clusters.simulated.presets import BROKERS, TwoBrokerCluster
from tests.support.clusters.simulated.segments import SegmentCluster
from tests.support.records import record
from tests.support.virtual_time import run_virtual

TOPIC: Final = "connect-status"
OFFSETS_TOPIC: Final = "__consumer_offsets"
KEY: Final = b"status-connector-sink"
VALUE: Final = json.dumps({"state": "FAILED", "worker_id": "worker"}).encode()
SINK: Final = Connector("sink", "sink", "FAILED", "worker", topics=(TOPIC,), group="connect-sink")
COMMIT_KEY: Final = struct.pack(">hh7sh6si", 1, 7, b"billing", 6, b"orders", 0)
COMMIT_VALUE: Final = struct.pack(">hqihq", 3, 42, -1, 0, NOW_MS)
FOUND: Final = "found"


class Wanted(NamedTuple):
    """A cluster, and the offset of the record with `KEY` in it."""

    cluster: TwoBrokerCluster
    offset: int

    @property
    def log(self) -> SimulatedPartition:
        return self.cluster.topics[TOPIC][0]

    @property
    def admin(self) -> BrokerAdmin:
        return BrokerAdmin(self.cluster.pool, timeout_s=5)

    @property
    def snapshot(self) -> ClusterSnapshot:
        return ClusterSnapshot(
            topics=TopicMap.of([self.cluster.topic(TOPIC)]), is_loaded=True, brokers_loaded=True
        )


Reader = Callable[[Wanted], Awaitable[str | None]]
"""Returns FOUND, or the reason that it gives users, or None if it has neither. It may also raise AdapterError."""
READERS: dict[str, Reader] = {}


def reader(function: Reader) -> Reader:
    READERS[function.__name__] = function
    return function


@reader
async def dead_letter_causes(wanted: Wanted) -> str | None:
    causes = await CauseCounter(TOPIC, ()).step(wanted.admin, Path("/nonexistent"), "fake")
    is_counted = any(cause.first_ms == NOW_MS + wanted.offset for cause in causes.causes)
    return FOUND if is_counted else " ".join(fault.text for fault in causes.faults) or None


@reader
async def dead_letter_original(wanted: Wanted) -> str | None:
    headers = tuple(connect_headers(TOPIC, 0, wanted.offset, "DataException", "bad"))
    found = await OriginalFetcher(wanted.admin).fetch(
        parse_dead_letter(record(headers=headers)._replace(timestamp=2 * NOW_MS))
    )
    return found if isinstance(found, str) else FOUND if found.key == KEY else None


@reader
async def send_back_journal(wanted: Wanted) -> str | None:
    ending = await check_batch_outcome(
        wanted.admin, JournalBatch((), ProducedRecordLocation(TOPIC, 0, wanted.offset, PRODUCER_ID))
    )
    return {BatchOutcome.COMMITTED: FOUND, BatchOutcome.OPEN: "open transaction"}.get(ending)


@reader
async def group_why(wanted: Wanted) -> str | None:
    wanted.cluster.disable(ApiKey.DESCRIBE_PRODUCERS)
    log = wanted.log
    inspector = PartitionInspector(wanted.cluster.pool, timeout_s=5)
    facts = PartitionFacts(
        TOPIC, 0, committed=log.log_start, start=0, end=log.high_watermark, stable=log.last_stable
    )
    (part,), unknown = await inspector.inspect(wanted.snapshot, [facts], None)
    reasons = " ".join(f"{item} {reason.text}" for item, reason in unknown.items())
    return FOUND if part.unread and part.unread.key == KEY else reasons or None


@reader
async def group_history(wanted: Wanted) -> str | None:
    past = await read_group_log(wanted.cluster.pool, "billing")
    return FOUND if ("orders", 0) in past.commits else past.reason


@reader
async def time_lag(wanted: Wanted) -> str | None:
    where = PartitionOffset(TOPIC, 0, wanted.offset)
    found = (await read_first_records(wanted.cluster.client, wanted.snapshot.topics, [where])).get(where)
    return FOUND if found and found.written_ms == NOW_MS + wanted.offset else None


@reader
async def skip_record(wanted: Wanted) -> str | None:
    topic = await wanted.admin.topic(TOPIC)
    assert topic is not None
    found = await record_to_skip(wanted.admin, "billing", topic, 0, wanted.offset, wanted.log.high_watermark)
    return FOUND if found.key == KEY else None


@reader
async def connector_failed_record(wanted: Wanted) -> str | None:
    found = await find_failed_record(wanted.cluster.pool, wanted.snapshot, SINK, "Unknown magic byte")
    return FOUND if found and found.is_exact and found.place.offset == wanted.offset else None


@reader
async def connector_status_log(wanted: Wanted) -> str | None:
    found = await read_state_times(wanted.cluster.pool, wanted.snapshot.topics, [SINK])
    return FOUND if found.get(("sink", None)) == (NOW_MS + wanted.offset) / 1000 else None


@reader
async def newest(wanted: Wanted) -> str | None:
    found = await fetch_recent_records(wanted.cluster.pool, wanted.cluster.topic(TOPIC))
    return FOUND if found.records and found.records[0].offset >= wanted.offset else None


@reader
async def key_stats(wanted: Wanted) -> str | None:
    stats = await sample_keys(wanted.cluster.pool, wanted.cluster.topic(TOPIC))
    reasons = " ".join(reason.text for reason in stats.unread.values())
    return FOUND if any(key.record.key == KEY for key in stats.keys) else reasons or None


@reader
async def backup(wanted: Wanted) -> str | None:
    topic = await wanted.admin.topic(TOPIC)
    assert topic is not None
    configs = patch("ktui.adapters.client.client.describe_topic_configs_all", return_value={})
    with TemporaryDirectory() as directory, configs:
        options = BackupOptions(Path(directory, "file"), timeout_s=5)
        result = await back_up_topic(wanted.cluster.client, topic, options, topic_bytes=None)
    return FOUND if result.trailer.records[0] else " ".join(backup_warnings(result.header, result.trailer))


@reader
async def around(wanted: Wanted) -> str | None:
    at = wanted.offset
    cut = Record(TOPIC, 0, at, NOW_MS + at, TimestampType.CREATE, KEY, VALUE[:1], cut=len(VALUE) - 1)
    return FOUND if (await fetch_full_record(wanted.cluster, cut)).value == VALUE else None


async def placed(wanted: Wanted, spec: TailSpec) -> TailContext:
    run = TailContext(spec, RecordQueue())
    cluster = wanted.cluster
    run.topic_id = cluster.topic_ids[TOPIC]
    run.cursors[0] = PartitionCursor(0, leader=wanted.log.leader)
    await look_up_starts(run, cluster.pool, create_topic_lookup(cluster.pool, cluster, TOPIC))
    return run


@reader
async def key_sampling(wanted: Wanted) -> str | None:
    run = await placed(wanted, TailSpec(TOPIC, Earliest()))
    learner = PartitionerLearner(1)
    await KeySampler(run, wanted.cluster.pool, learner).sample()
    return FOUND if learner.samples else " ".join(run.view().notes) or None


@reader
async def last_records(wanted: Wanted) -> str | None:
    """The last offset is a transaction marker, so the last record is one offset further back."""
    run = await placed(wanted, TailSpec(TOPIC, LastRecords(1)))
    await adjust_starts_for_gaps(run, wanted.cluster.pool)
    return FOUND if run.cursors[0].behind == 2 else None


async def streamed(start: Callable[..., Any], wanted: Wanted) -> str | None:
    spec = TailSpec(TOPIC, Earliest(), parse_filter("value*=FAILED", 0), follows=False)
    async with start(wanted.cluster, spec) as (running, records):
        keys = [one.key async for some in records for one in some]
    return FOUND if keys == [KEY] else " ".join((*running.view.notes, running.view.message))


@reader
async def tail(wanted: Wanted) -> str | None:
    return await streamed(stream_tail, wanted)


@reader
async def search(wanted: Wanted) -> str | None:
    return await streamed(open_search, wanted)


STREAMING: Final = {"tail", "search", "backup"}
"""They wait for a quota as long as it takes."""
OPTIONAL: Final = {"connector_status_log", "last_records"}
"""They refine what is shown, and leave it unrefined after any failure."""
READ_UNCOMMITTED: Final = {
    "group_history",
    "time_lag",
    "connector_failed_record",
    "connector_status_log",
    "around",
}
"""They see past an open transaction on purpose."""
NOTHING_STABLE: Final = {"newest", "key_sampling", "last_records"}
"""They look only below the last stable offset, and make no claim about the rest."""
every_reader = pytest.mark.parametrize("name", READERS)


@cache
def padding_batches(records: int) -> tuple[StoredBatch, ...]:
    """Return compressed batches of large records, from offset 1."""
    log = SimulatedPartition(log_start=1)
    for _ in range(records // 100):
        log.append([(None, bytes(20_000))] * 100, codec=ZSTD)
    return tuple(log.batches)


def cluster_with_record(*, behind_open_transaction: bool = False, padding: int = 0) -> Wanted:
    """Write the wanted record in a committed transaction, followed by this many compressible records."""
    cluster = TwoBrokerCluster()
    for topic, first in ((TOPIC, (KEY, VALUE)), (OFFSETS_TOPIC, (COMMIT_KEY, COMMIT_VALUE))):
        (log,) = cluster.create(topic)
        if behind_open_transaction:
            log.begin_transaction(None, b"\0")
            log.append([first], producer_id=PRODUCER_ID)
        elif padding:
            log.append([first], producer_id=PRODUCER_ID, codec=ZSTD)
            log.batches += padding_batches(padding)
        else:
            log.begin_transaction(*first)
            log.end_transaction(commit=True)
    return Wanted(cluster, int(behind_open_transaction))


def outcome(
    name: str, wanted: Wanted, monkeypatch: pytest.MonkeyPatch, *, throttle_s: float = 0.0
) -> str | None:
    async def run() -> str | None:
        wanted.cluster.throttle(throttle_s)
        try:
            return await READERS[name](wanted)
        except AdapterError as error:
            return str(error)

    return run_virtual(run(), monkeypatch)


@every_reader
def test_every_record_reader_waits_out_a_brief_throttle(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    wanted = cluster_with_record()
    assert outcome(name, wanted, monkeypatch, throttle_s=0.5) == FOUND
    assert wanted.cluster.throttled_fetches == 1


@every_reader
def test_only_streaming_record_readers_wait_out_a_one_minute_quota_throttle(
    name: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    wanted = cluster_with_record()
    result = outcome(name, wanted, monkeypatch, throttle_s=60)
    if name in STREAMING:
        assert (result, wanted.cluster.throttled_fetches) == (FOUND, 1)
    elif name in OPTIONAL:
        assert result is None
    else:
        assert "over its quota" in str(result)


@every_reader
def test_every_record_reader_follows_a_moved_leader(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    wanted = cluster_with_record()
    wanted.cluster.on_next_fetch = wanted.cluster.move_leaders
    assert outcome(name, wanted, monkeypatch) == FOUND
    assert wanted.log.leader == 2


@every_reader
def test_every_record_reader_reports_an_unresponsive_broker(
    name: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    wanted = cluster_with_record()
    wanted.cluster.silent = set(BROKERS)
    result = outcome(name, wanted, monkeypatch)
    assert result is None if name in OPTIONAL else "broker 1 did not respond" in str(result)


@every_reader
def test_every_record_reader_switches_to_the_new_leader_if_the_old_leader_is_unresponsive(
    name: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    wanted = cluster_with_record()
    wanted.cluster.on_next_fetch = wanted.cluster.move_leaders
    wanted.cluster.silent = {1}
    assert outcome(name, wanted, monkeypatch) == FOUND


@every_reader
def test_read_committed_readers_report_the_open_transaction_that_blocks_a_record(
    name: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    result = outcome(name, cluster_with_record(behind_open_transaction=True), monkeypatch)
    if name in READ_UNCOMMITTED:
        assert result == FOUND
    elif name in NOTHING_STABLE:
        assert result is None
    else:
        assert "open transaction" in str(result) or "a transaction is still open" in str(result)


@pytest.mark.slow
@every_reader
def test_record_readers_do_not_decode_all_compressed_batches_at_once(
    name: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Forty megabytes in batches of two, which fit into the smallest fetch."""
    wanted = cluster_with_record(padding=2_000)
    wanted.log.begin_transaction(None, b"\0")
    wanted.log.end_transaction(commit=True)
    outcome(name, cluster_with_record(), monkeypatch)  # Loads what is imported on first use.
    tracemalloc.start()
    try:
        result = outcome(name, wanted, monkeypatch)
        _, peak = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    # The status log is read backwards, and that gives up after 8 MiB.
    assert result == (None if name == "connector_status_log" else FOUND)
    assert peak < 24 << 20


@pytest.mark.slow
@pytest.mark.parametrize("name", sorted(STREAMING))
@pytest.mark.parametrize(("local_start", "ends"), [(0, True), (10, False)])
def test_streaming_readers_skip_compacted_offsets_but_wait_for_offsets_in_tiered_storage(
    name: str, local_start: int, ends: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    wanted = cluster_with_record()
    wanted.log.append_gap(8)
    wanted.log.local_start = local_start

    async def run() -> str | None:
        with suppress(TimeoutError):
            return await asyncio.wait_for(READERS[name](wanted), 20)
        return None

    assert run_virtual(run(), monkeypatch) == (FOUND if ends else None)


@pytest.mark.extended(unless=["*-length", "*-control"])
@pytest.mark.parametrize(
    "byte",
    [6, 8, 9, 16, 22, 25, 37, 70],
    ids=["offset", "huge-size", "length", "magic", "control", "delta", "time", "key"],
)
@pytest.mark.parametrize("name", sorted(READERS.keys() - {"key_sampling", "last_records"}))
def test_no_reader_uses_or_silently_skips_a_damaged_batch(
    name: str, byte: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    cluster = SegmentCluster()
    for topic, wanted in ((TOPIC, (KEY, VALUE)), (OFFSETS_TOPIC, (COMMIT_KEY, COMMIT_VALUE))):
        (log,) = cluster.create(topic)
        log.append_emptied(NOW_MS)
        log.append([wanted], producer_id=PRODUCER_ID)
        segment, place = cluster.place_of(log, 1)
        segment.data[place[byte]] ^= 0x20
    result = outcome(name, Wanted(cluster, 1), monkeypatch)
    if name in {*OPTIONAL, "time_lag", "send_back_journal"}:
        assert result is None  # Their result is "unknown", without a reason.
    else:
        assert "corrupt on broker 1" in str(result)
