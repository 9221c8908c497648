"""The readers that claim to have read a whole partition, with their results in one form."""

import re
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final, NamedTuple
from unittest.mock import patch

from ktui.adapters.client.protocol.error_codes import ErrorCode, error_for_code
from ktui.adapters.client.reader import PartitionReader
from ktui.adapters.records.filters.parser import parse_filter
from ktui.adapters.records.reading.record_stream import RecordStream
from ktui.adapters.records.reading.start import stream_tail
from ktui.adapters.records.tail_spec import Delivery, TailSpec
from ktui.adapters.records.tail_start import EARLIEST
from ktui.adapters.topics.backups.backup import BackupOptions, BackupResult, back_up_topic
from tests.support.clusters.simulated.partition import NOW_MS, SimulatedPartition
from tests.support.clusters.simulated.presets import TwoBrokerCluster

TOPIC: Final = "orders"


class Result(NamedTuple):
    records: int
    gaps: set[int]
    """The offsets that were reported as corrupt."""


def append(log: SimulatedPartition, count: int, padding: bytes = b"x" * 40, **options) -> None:
    """Append a batch whose keys are its offsets."""
    log.append([(b"%d" % (log.high_watermark + n), padding) for n in range(count)], **options)


def _checked(records) -> int:
    """Count records, which must be in order and at the offsets that they were written to."""
    assert [record.offset for record in records] == sorted({int(record.key) for record in records})
    return len(records)


def _named_offsets(messages) -> set[int]:
    found = re.findall(
        r"artition 0: offsets? (\d+)(?: to (\d+))? \w+ corrupt on broker 1", " ".join(messages)
    )
    return {offset for first, last in found for offset in range(int(first), int(last or first) + 1)}


async def stream(cluster: TwoBrokerCluster, fetch_bytes: int = 1 << 20, start: int = 0) -> Result:
    reader = PartitionReader(cluster.client, cluster.topic(TOPIC), read_committed=True)
    log = cluster.topics[TOPIC][0]
    records = []
    source = RecordStream(
        reader, 0, range(max(start, log.log_start), log.high_watermark), fetch_bytes=fetch_bytes
    )
    while not source.is_done:
        records += await source.read()
    return Result(_checked(records), _named_offsets(source.damage.values()))


async def tailed(cluster: TwoBrokerCluster, start=EARLIEST, **options):
    async with stream_tail(cluster, TailSpec(TOPIC, start, follows=False, **options)) as (running, chunks):
        records = [record async for chunk in chunks for record in chunk]
    return running.view, records


async def tail(cluster: TwoBrokerCluster, **options) -> Result:
    view, records = await tailed(cluster, **options)
    _checked(records)
    gaps = _named_offsets(view.notes)
    account = view.account
    (place,) = view.places
    assert [gap.kind for gap in account.gaps] == (["corrupt"] if gaps else [])
    assert (account.offsets.unreadable, sum(account.offsets)) == (len(gaps), place.end - place.start)
    return Result(view.counts.seen, gaps)


async def backed_up(cluster: TwoBrokerCluster, configs=None) -> BackupResult:
    """Back the topic up. Without `configs`, DescribeConfigs is denied."""
    described = [error_for_code(ErrorCode.TOPIC_AUTHORIZATION_FAILED) if configs is None else configs]
    with (
        TemporaryDirectory() as directory,
        patch.object(type(cluster.client), "topic_configs", side_effect=described),
    ):
        options = BackupOptions(Path(directory, "file"), timeout_s=5)
        topic = await cluster.client.describe_topic(TOPIC)
        return await back_up_topic(cluster.client, topic, options, topic_bytes=None)


async def backup(cluster: TwoBrokerCluster) -> Result:
    result = await backed_up(cluster)
    gaps = {offset for gap in result.trailer.gaps for offset in range(gap.start, gap.end)}
    assert result.is_complete == (not gaps)
    return Result(result.trailer.records[0], gaps)


READERS: Final = {
    "stream": stream,
    "single-batches": partial(stream, fetch_bytes=1),
    "small-fetches": partial(stream, fetch_bytes=1_500),
    "tail": tail,
    "count": partial(tail, delivery=Delivery.COUNT_ONLY),
    "key-search": partial(tail, filter=parse_filter("key=absent", 0)),
    "time-search": partial(tail, filter=parse_filter("time>=-1h", NOW_MS)),
    "backup": backup,
}
