"""Searches a whole topic for a key with one client: `python tail_readers.py WAY SERVERS TOPIC`.

Prints `{"records", "seconds", "resident_mb", "lags"}`. `lags` is the event loop lag of another thread, which stands
in for the console and is measured only for `ktui`.
"""

from __future__ import annotations

import asyncio
import json
import os
import shutil
import subprocess
import sys
import time
from collections.abc import Callable
from typing import Any, Final

from tests.benchmarks.process_costs import resident_mb

ABSENT: Final = b"customer-none"
AVRO_KEY: Final = {"type": "record", "name": "Key", "fields": [{"name": "id", "type": "long"}]}
WANTED_KEY: Final = {"id": 1007}
KCAT_TUNING: Final = (
    "-Xqueued.min.messages=1000000 -Xqueued.max.messages.kbytes=1000000 -Xfetch.wait.max.ms=10"
)
PERIOD_S: Final = 0.004
ENOUGH: Final = 1_500_000
"""The number of records that is enough to measure a slow client."""

Told = dict[str, Any]


def ktui(servers: str, topic: str) -> Told:
    """Search with an unlimited tail on the feed's thread, as the console does."""
    from ktui.adapters.live.feed import Feed
    from ktui.adapters.records.filters.conditions import KeyIs
    from ktui.adapters.records.filters.filter import Filter
    from ktui.adapters.records.reading.start import LiveTail, start_tail
    from ktui.adapters.records.tail_spec import TailSpec
    from ktui.adapters.records.tail_start import EARLIEST
    from ktui.tui.tty.terminal import tune_for_responsiveness
    from tests.support.live import target

    tune_for_responsiveness()
    spec = TailSpec(
        topic,
        EARLIEST,
        Filter((KeyIs(ABSENT),)),
        follows=False,
        reads_all_partitions=True,
        bytes_per_s=None,
        _detects_keys=True,
    )
    feed = Feed(target(servers))
    lags: list[tuple[float, float]] = []

    async def watch() -> tuple[LiveTail, float]:
        feed.start(lambda snapshot: None)
        await asyncio.sleep(2)
        started = time.monotonic()
        tail = await asyncio.wrap_future(feed.submit(lambda cluster: start_tail(cluster, spec)))
        while tail.view.stopped is None:
            due = time.monotonic() + PERIOD_S
            await asyncio.sleep(PERIOD_S)
            lags.append((time.monotonic(), time.monotonic() - due))
        return tail, time.monotonic() - started

    tail, seconds = asyncio.run(watch())
    counts = tail.view.counts
    assert (counts.matched, counts.lost, counts.damaged, counts.behind) == (0, 0, 0, 0), tail.view
    return {"records": counts.seen, "seconds": seconds, "lags": lags}


def aiokafka(servers: str, topic: str, at_once: int | None) -> Told:
    """Search with aiokafka's consumer on assigned partitions, comparing every key."""
    from aiokafka import AIOKafkaConsumer, TopicPartition

    async def read() -> Told:
        consumer = AIOKafkaConsumer(bootstrap_servers=servers, group_id=None, auto_offset_reset="earliest")
        await consumer.start()
        await consumer._client.set_topics([topic])
        partitions = [TopicPartition(topic, index) for index in consumer.partitions_for_topic(topic)]
        consumer.assign(partitions)
        await consumer.seek_to_beginning(*partitions)
        total, seen = min(ENOUGH, sum((await consumer.end_offsets(partitions)).values())), 0
        started = time.monotonic()
        while seen < total:
            for records in (await consumer.getmany(timeout_ms=1_000, max_records=at_once)).values():
                for record in records:
                    if record.key == ABSENT:
                        raise AssertionError(record)
                seen += len(records)
        seconds = time.monotonic() - started
        await consumer.stop()
        return {"records": seen, "seconds": seconds}

    return asyncio.run(read())


def librdkafka(servers: str, topic: str) -> Told:
    """Search with kcat and grep if they are installed, or else with librdkafka in large batches."""
    kcat = shutil.which("kcat") or shutil.which("kafkacat")
    if kcat is None:
        return _consume(servers, topic)
    started = time.monotonic()
    reading = subprocess.Popen(
        [
            kcat,
            "-C",
            "-b",
            servers,
            "-t",
            topic,
            "-o",
            "beginning",
            "-e",
            "-q",
            "-K",
            ":",
            *KCAT_TUNING.split(),
        ],
        stdout=subprocess.PIPE,
    )
    searching = subprocess.run(["grep", "-c", "^" + ABSENT.decode() + ":"], stdin=reading.stdout, check=False)
    assert reading.wait() == 0
    assert searching.returncode == 1
    return {"records": None, "seconds": time.monotonic() - started, "what": "kcat | grep"}


def _consume(servers: str, topic: str, is_wanted: Callable[[Any], bool] = ABSENT.__eq__) -> Told:
    from confluent_kafka import Consumer, TopicPartition

    consumer = Consumer({
        "bootstrap.servers": servers, "group.id": "unused", "enable.auto.commit": False,
        "queued.min.messages": 1_000_000, "fetch.queue.backoff.ms": 1, "auto.offset.reset": "earliest",
    })  # fmt: skip
    indexes = consumer.list_topics(topic).topics[topic].partitions
    partitions = [TopicPartition(topic, index, 0) for index in indexes]
    total = sum(consumer.get_watermark_offsets(partition)[1] for partition in partitions)
    consumer.assign(partitions)
    started, seen, matched = time.monotonic(), 0, 0
    while seen < total:
        messages = consumer.consume(min(5_000, total - seen), timeout=1.0)
        matched += sum(is_wanted(message.key()) for message in messages)
        seen += len(messages)
    return {
        "records": seen,
        "seconds": time.monotonic() - started,
        "what": "librdkafka consume",
        "matched": matched,
    }


def avro_script(servers: str, topic: str) -> Told:
    """Search for an Avro key as a tuned script would: with large batches, and a schema that is parsed once."""
    import io

    import fastavro

    schema = fastavro.parse_schema(AVRO_KEY)
    return _consume(
        servers,
        topic,
        lambda key: fastavro.schemaless_reader(io.BytesIO(key[5:]), schema, None) == WANTED_KEY,
    )


WAYS: Final[dict[str, Callable[[str, str], Told]]] = {
    "ktui": ktui,
    "aiokafka": lambda servers, topic: aiokafka(servers, topic, None),
    "aiokafka-500": lambda servers, topic: aiokafka(servers, topic, 500),
    "avro-script": avro_script,
    "librdkafka": librdkafka,
}


def main() -> None:
    """Run the search and print its cost."""
    way, servers, topic = sys.argv[1:]
    before = time.process_time()
    found = WAYS[way](servers, topic)
    found["resident_mb"] = resident_mb(os.getpid())
    found["cpu_s"] = time.process_time() - before
    sys.stdout.write(json.dumps(found) + "\n")
    sys.stdout.flush()
    os._exit(0)


if __name__ == "__main__":
    main()
