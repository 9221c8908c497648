"""Everything that looks up a time, on seeded logs of three Kafka versions, against a full scan with librdkafka.

The logs have several segments, deleted records, compaction, emptied batches, transactions and timestamps out of
order. Set KTUI_TEST_SEED to try others.
"""

import json
import random
import time
from collections.abc import Awaitable, Callable, Iterator, Mapping
from contextlib import closing
from itertools import pairwise
from pathlib import Path
from typing import Final, NamedTuple

import pytest
from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, Producer, TopicPartition
from confluent_kafka.admin import AdminClient

from ktui.adapters.changes.groups.reset_change import ResetOffsets, ResetTarget
from ktui.adapters.changes.operations.delete_records import DeleteRecords
from ktui.adapters.client.client import KafkaClient
from ktui.adapters.common.errors import AdapterError, NothingToDoError
from ktui.adapters.groups.history.past_ends import PastEnds
from ktui.adapters.live.oneshot import open_cluster
from ktui.adapters.rates.past.history import TrafficHistory, TrafficQuery
from ktui.adapters.sandbox.spec import SandboxMode, SandboxSpec
from ktui.adapters.topics.backups.backup import BackupOptions, back_up_topic
from ktui.adapters.topics.review.facts import TopicFacts
from ktui.adapters.topics.review.offsets import OffsetReader
from tests.integration.real import Real
from tests.support.clients.independent import wait_until
from tests.support.clusters.factory import running_sandbox
from tests.support.live import target
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.seeds import chosen_seed

pytestmark = [pytest.mark.integration, pytest.mark.extended, pytest.mark.timeout(900)]

SEED: Final = chosen_seed()
SETUPS: Final = [
    pytest.param((version, mode), marks=getattr(pytest.mark, mode.value), id=f"{mode.value}-{version}")
    for version, mode in (
        ("2.8.2", SandboxMode.ZOOKEEPER),
        ("3.9.2", SandboxMode.ZOOKEEPER),
        ("4.4.0", SandboxMode.KRAFT),
    )
]
PROPERTIES: Final = {
    # Retention would remove the deleted segments.
    "log.retention.check.interval.ms": "3600000",
}
FIRST_RETENTION_CHECK_S: Final = 35.0
"""A broker checks retention 30 s after its start, whatever the interval, and leaves no trace of it."""
CONFIGS: Final = {
    "purged": {"segment.bytes": "1048576"},
    "compacted": {
        "segment.bytes": "1048576",
        "cleanup.policy": "compact,delete",
        "min.compaction.lag.ms": "86400000",
        "min.cleanable.dirty.ratio": "0.01",
    },
}
DISORDER: Final = (0.0, 0.05, 0.3, 0.05)
"""The share of each partition's records that have a random timestamp. The last partition also has transactions."""
PARTITIONS: Final = range(len(DISORDER))
RECORDS = 60
PRODUCERS = 6
VALUE: Final = bytes(104_000)
"""Ten of these fill a segment, so that each producer's last batch ends one."""
STEP_MS: Final = 40_000
Offsets = Mapping[int, int]


class Record(NamedTuple):
    offset: int
    timestamp_ms: int


class Logs:
    """The topics, and what a full scan finds in them."""

    def __init__(self, real: Real) -> None:
        self.real = real
        self.rng = random.Random(SEED)
        self.start_ms = round(time.time() * 1000) - 3_600_000
        self.markers: dict[str, list[int]] = {name: [] for name in CONFIGS}
        self._servers = {"bootstrap.servers": real.cluster.bootstrap_servers, "log_level": 0}

    def prepare(self) -> None:
        retention_checked_at = time.monotonic() + FIRST_RETENTION_CHECK_S
        for name, configs in CONFIGS.items():
            self.real.client.create(name, assignment=[[1]] * len(PARTITIONS), settings=configs)
        for number in range(PRODUCERS):
            self._write(range(number * RECORDS // PRODUCERS, (number + 1) * RECORDS // PRODUCERS))
        self._write_transactions()
        self.real.done("config", "set", "--topic", "compacted", "min.compaction.lag.ms=0")
        wait_until(
            lambda: all(9 not in dict(own) for own in self.scan("compacted").values()),
            2 * SERVER_PATIENCE_S,
            "the cleaner has run",
        )
        wait_until(lambda: time.monotonic() > retention_checked_at, SERVER_PATIENCE_S, "retention has run")
        admin = AdminClient(self._servers)
        cuts = [TopicPartition("purged", index, self.rng.randrange(11, 35)) for index in PARTITIONS]
        for deletion in admin.delete_records(cuts).values():
            deletion.result()
        self.refresh()

    def _write(self, numbers: range) -> None:
        """Write with a new idempotent producer. Its last record has a key that the next producer overwrites."""
        producer = Producer({**self._servers, "enable.idempotence": True, "batch.num.messages": 1})
        for name in CONFIGS:
            for index, disorder in enumerate(DISORDER):
                for number in numbers:
                    step = self.rng.randrange(RECORDS) if self.rng.random() < disorder else number
                    is_overwritten = number >= numbers[-2] or self.rng.random() < 0.2
                    key = b"shared" if is_overwritten else b"%d" % number
                    producer.produce(name, VALUE, key, index, timestamp=self.start_ms + step * STEP_MS)
        assert producer.flush(SERVER_PATIENCE_S) == 0

    def _write_transactions(self) -> None:
        producer = Producer({**self._servers, "transactional.id": "payer"})
        index = PARTITIONS[-1]
        producer.init_transactions(SERVER_PATIENCE_S)
        for number, end in enumerate((producer.abort_transaction, producer.commit_transaction)):
            producer.begin_transaction()
            for name in CONFIGS:
                producer.produce(name, b"x", b"t%d" % number, index, timestamp=self.random_time())
                self.markers[name].append(RECORDS + 2 * number + 1)
            assert producer.flush(SERVER_PATIENCE_S) == 0
            end(SERVER_PATIENCE_S)
        wait_until(
            lambda: all(self.real.bounds(name, index)[1] == RECORDS + 4 for name in CONFIGS),
            SERVER_PATIENCE_S,
            "the markers are written",
        )

    def scan(self, name: str) -> dict[int, list[Record]]:
        """Read every record, including aborted ones."""
        records: dict[int, list[Record]] = {index: [] for index in PARTITIONS}
        settings = {"group.id": "truth", "enable.partition.eof": True, "enable.auto.commit": False}
        with closing(
            Consumer({**self._servers, **settings, "isolation.level": "read_uncommitted"})
        ) as consumer:
            consumer.assign([TopicPartition(name, index, OFFSET_BEGINNING) for index in PARTITIONS])
            unread = set(PARTITIONS)
            while unread:
                message = consumer.poll(SERVER_PATIENCE_S)
                assert message is not None
                if error := message.error():
                    assert error.code() == KafkaError._PARTITION_EOF
                    unread.discard(message.partition())
                else:
                    records[message.partition()].append(Record(message.offset(), message.timestamp()[1]))
        return records

    def refresh(self) -> None:
        self.records = {name: self.scan(name) for name in CONFIGS}
        self.bounds = {name: [self.real.bounds(name, index) for index in PARTITIONS] for name in CONFIGS}

    def random_time(self) -> int:
        """Return a time from before the first record to after the last, but before the transaction markers."""
        return self.start_ms + self.rng.randrange(-5 * STEP_MS, (RECORDS + 10) * STEP_MS)

    def cases(self, count: int) -> list[tuple[str, int]]:
        return [(name, self.random_time()) for name in CONFIGS for _ in range(count)]

    def expected(self, name: str, at_ms: int) -> dict[int, int]:
        """Return each partition's first offset at or after a time, or its end. Kafka counts markers as records."""
        offsets = {}
        for index, (first, end) in enumerate(self.bounds[name]):
            markers = self.markers[name] if index == PARTITIONS[-1] else []
            later = [record.offset for record in self.records[name][index] if record.timestamp_ms >= at_ms]
            offsets[index] = min([*later, *(marker for marker in markers if marker >= first), end])
        return offsets

    def broker_misses(self, name: str, at_ms: int) -> int:
        """Count the partitions for which ListOffsets returns -1, although they have a matching record."""
        with self.real.consumer() as consumer:
            wanted = [TopicPartition(name, index, at_ms) for index in PARTITIONS]
            found = consumer.offsets_for_times(wanted, SERVER_PATIENCE_S)
        expected = self.expected(name, at_ms)
        return sum(
            one.offset < 0 and expected[one.partition] < self.bounds[name][one.partition][1] for one in found
        )

    async def compare(self, look_up: Callable[[str, int], Awaitable[Offsets]], times: int = 20) -> None:
        """Assert that a lookup agrees with the scan. An error or a missing partition is unknown, and must be rare."""
        cases = self.cases(times)
        unknown = 0
        for name, at_ms in cases:
            try:
                found = await look_up(name, at_ms)
            except AdapterError:
                found = {}
            expected = self.expected(name, at_ms)
            assert found == {index: expected[index] for index in found}, (name, at_ms - self.start_ms)
            unknown += len(PARTITIONS) - len(found)
        assert 20 * unknown <= len(cases) * len(PARTITIONS)


@pytest.fixture(scope="module", params=SETUPS)
def logs(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Logs]:
    version, mode = request.param
    directory = tmp_path_factory.mktemp("kafka")
    is_combined = mode is SandboxMode.KRAFT
    spec = SandboxSpec(mode, directory, 1, 1, PROPERTIES, kafka_version=version, is_combined=is_combined)
    with running_sandbox(spec) as sandbox:
        logs = Logs(Real.of(sandbox, tmp_path_factory.mktemp("state")))
        logs.prepare()
        yield logs


@pytest.mark.parametrize("name", CONFIGS)
def test_fixture_topics_contain_records_that_kafkas_own_timestamp_lookup_misses(
    logs: Logs, name: str
) -> None:
    times = range(logs.start_ms, logs.start_ms + RECORDS * STEP_MS, STEP_MS)
    assert any(logs.broker_misses(name, at_ms) for at_ms in times)


async def test_plan_to_delete_records_by_time_stops_at_the_first_record_at_or_after_the_timestamp(
    logs: Logs,
) -> None:
    async def look_up(name: str, at_ms: int) -> Offsets:
        firsts = {index: first for index, (first, _) in enumerate(logs.bounds[name])}
        try:
            plan = await executor.plan(DeleteRecords(name, time_ms=at_ms))
        except NothingToDoError:
            return firsts
        return firsts | plan.change.before

    async with logs.real.operator() as executor:
        await logs.compare(look_up)


async def test_offset_reset_by_time_moves_to_the_first_record_at_or_after_the_timestamp(logs: Logs) -> None:
    async def look_up(name: str, at_ms: int) -> Offsets:
        plan = await executor.plan(ResetOffsets("new", ResetTarget.TIME, at_ms, only=((name, None),)))
        return {move.index: move.after for move in plan.change.moves}

    async with logs.real.operator() as executor:
        await logs.compare(look_up)


async def test_backup_from_a_time_starts_at_the_first_record_at_or_after_the_timestamp(
    logs: Logs, tmp_path: Path
) -> None:
    async def look_up(name: str, at_ms: int) -> Offsets:
        options = BackupOptions(tmp_path / f"{name}-{at_ms}.jsonl.gz", SERVER_PATIENCE_S, from_ms=at_ms)
        result = await back_up_topic(client, await client.describe_topic(name), options, topic_bytes=None)
        return {index: one.start for index, one in enumerate(result.header.partitions)}

    async with open_cluster(target(logs.real.cluster.bootstrap_servers)) as cluster:
        client = KafkaClient(cluster.pool)
        await logs.compare(look_up, 8)


async def test_offset_lookup_for_topic_review_finds_the_first_record_at_or_after_the_timestamp(
    logs: Logs,
) -> None:
    async def look_up(name: str, at_ms: int) -> Offsets:
        reader = OffsetReader(KafkaClient(cluster.pool), [TopicFacts(snapshot.topics.get(name), False)])
        return {
            index: found[index].offset if index in found else end
            for _, found in await reader.search(at_ms, lambda _: PARTITIONS)
            for index, (_, end) in enumerate(logs.bounds[name])
        }

    async with open_cluster(target(logs.real.cluster.bootstrap_servers)) as cluster:
        snapshot = await cluster.snapshot()
        await logs.compare(look_up)


async def test_end_offsets_looked_up_for_a_past_time_match_a_full_scan_of_the_log(logs: Logs) -> None:
    async def look_up(name: str, at_ms: int) -> Offsets:
        await past.fetch([at_ms])
        ends = {index: end for (topic, index), end in past.at(at_ms).items() if topic == name}
        # An end offset is left out on purpose if it may be that of a deleted record.
        expected = logs.expected(name, at_ms)
        return {n: first for n, (first, _) in enumerate(logs.bounds[name]) if 0 < first == expected[n]} | ends

    async with open_cluster(target(logs.real.cluster.bootstrap_servers)) as cluster:
        keys = [(name, index) for name in CONFIGS for index in PARTITIONS]
        past = PastEnds(cluster.pool, (await cluster.snapshot()).topics, keys)
        await logs.compare(look_up)


@pytest.mark.parametrize("name", CONFIGS)
async def test_traffic_history_counts_match_a_full_scan_of_the_log(logs: Logs, name: str) -> None:
    times = sorted({logs.random_time() for _ in range(25)})
    async with open_cluster(target(logs.real.cluster.bootstrap_servers)) as cluster:
        topic = (await cluster.snapshot()).topics.get(name)
        query = TrafficQuery([topic], {(name, index): [(name, index)] for index in PARTITIONS}, times)
        traffic = await TrafficHistory(cluster.pool).read(query)
    for index in PARTITIONS:
        series = traffic.series[name, index]
        offsets = [logs.expected(name, at_ms)[index] for at_ms in times]
        assert not series.errors
        # A step without offsets may be unknown, because records may have been deleted from it.
        assert [step.messages or 0 for step in series.steps] == [
            high - low for low, high in pairwise(offsets)
        ]


def test_tail_from_a_time_starts_at_the_first_record_at_or_after_the_timestamp(logs: Logs) -> None:
    for name, at_ms in logs.cases(8):
        output = logs.real.done(
            "tail", name, "--from", str(at_ms), "--isolation-level", "read_uncommitted", "--json"
        )
        printed = {(record["partition"], record["offset"]) for record in map(json.loads, output.splitlines())}
        starts = logs.expected(name, at_ms)
        assert printed == {
            (index, record.offset)
            for index, records in logs.records[name].items()
            for record in records
            if record.offset >= starts[index]
        }


@pytest.mark.parametrize("name", CONFIGS)
def test_delete_records_by_time_keeps_every_record_at_or_after_the_timestamp(logs: Logs, name: str) -> None:
    for at_ms in [logs.start_ms - 7 * 86_400_000, *sorted(logs.random_time() for _ in range(4))]:
        before = logs.records[name]
        cutoffs = logs.expected(name, at_ms)
        logs.real.ktui("topic", "delete-records", name, "--before", str(at_ms), "--confirm", name)
        logs.refresh()
        for index, records in before.items():
            assert logs.records[name][index] == [
                record for record in records if record.offset >= cutoffs[index]
            ]
