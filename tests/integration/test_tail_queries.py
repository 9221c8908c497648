"""Counts, fields and the latest record per key, compared with what kcat reads and SQLite computes."""

import asyncio
import csv
import io
import json
import random
import shutil
import sqlite3
import subprocess
import time
from collections.abc import Callable
from contextlib import closing
from pathlib import Path
from typing import Any, Final

import pytest

from ktui.adapters.live.broker_lookup import create_broker_lookup
from ktui.adapters.records.decoding.decoder import Decoder
from ktui.adapters.records.queries.live import LiveQuery
from ktui.adapters.records.tail_snapshot import TailSnapshot, TailState
from ktui.adapters.records.tail_spec import TailSpec
from ktui.adapters.records.tail_start import EARLIEST
from ktui.adapters.sandbox.cluster import Sandbox
from ktui.tui.views.records.tail.queries import counting_by
from tests.integration.ktui_process import run
from tests.support.clients.independent import wait_until
from tests.support.live import target
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.tails import TrackingProducer

pytestmark = [
    pytest.mark.integration,
    pytest.mark.skipif(shutil.which("kcat") is None, reason="needs kcat"),
]
LATEST: Final = "(select *, max(offset) from records where key is not null group by partition, key)"


class Topic:
    """A topic that is queried both with ktui and with independent tools."""

    def __init__(self, cluster: Sandbox, name: str, **producer: Any) -> None:
        self.cluster = cluster
        self.name = name
        self.pen = TrackingProducer(cluster.bootstrap_servers, name, **producer)

    def tail(self, *options: str) -> subprocess.CompletedProcess[str]:
        self.pen.flush()
        done = run(self.cluster, self.name, *options)
        assert done.returncode == 0, done.stderr
        return done

    def json(self, *options: str) -> Any:
        return json.loads(self.tail("--json", *options).stdout)

    def csv(self, *options: str) -> list[tuple[str, ...]]:
        return list(map(tuple, csv.reader(io.StringIO(self.tail("--csv", *options).stdout))))[1:]

    def sql(self, query: str, isolation: str = "read_committed") -> list[tuple[str, ...]]:
        self.pen.flush()
        command = [
            "kcat",
            "-CeqJ",
            "-b",
            self.cluster.bootstrap_servers,
            "-t",
            self.name,
            "-X",
            f"isolation.level={isolation}",
        ]
        lines = subprocess.check_output(command, timeout=120).splitlines()
        with closing(sqlite3.connect(":memory:")) as database:
            database.execute("create table records (partition, offset, ts, key, value)")
            rows = (json.loads(line.decode(errors="replace")) for line in lines)
            database.executemany(
                "insert into records values (:partition, :offset, :ts, :key, :payload)", rows
            )
            return [tuple(map(str, row)) for row in database.execute(query)]


@pytest.fixture
def topic(cluster: Sandbox, new_topic: Callable[..., str]) -> Topic:
    return Topic(cluster, new_topic(3))


@pytest.mark.extended
def test_record_count_includes_only_committed_records_by_default(
    cluster: Sandbox, new_topic: Callable[..., str]
) -> None:
    name = new_topic()
    total = "select count(*) from records"
    topic = Topic(cluster, name, **{"transactional.id": name, "transaction.timeout.ms": 300_000})
    producer = topic.pen.producer
    producer.init_transactions(SERVER_PATIENCE_S)
    for number in range(10):
        producer.begin_transaction()
        for _ in range(10):
            topic.pen.write(b"k", b"v")
        topic.pen.flush()
        (producer.abort_transaction if number == 4 else producer.commit_transaction)()
    wait_until(lambda: topic.sql(total) == [("90",)], 30, "the last commit marker")
    assert topic.json("--count") == {"count": 90, "complete": True}
    assert (
        topic.csv("--count", "--isolation-level", "read_uncommitted")
        == topic.sql(total, "read_uncommitted")
        == [("100",)]
    )
    producer.begin_transaction()
    topic.pen.write(b"k", b"v")
    done = topic.tail("--count")
    assert (done.stdout, "not committed yet" in done.stderr) == ("90\n", True)
    assert topic.json("--count") == {"count": 90, "complete": True}
    producer.abort_transaction()


@pytest.mark.extended
def test_query_for_the_latest_record_per_key_gives_the_same_result_after_compaction(
    cluster: Sandbox, new_topic: Callable[..., str]
) -> None:
    topic = Topic(
        cluster, new_topic(cleanup_policy="compact", segment_ms="60000", min_cleanable_dirty_ratio="0")
    )
    then = round(time.time() * 1000) - 600_000
    for key in (b"a", b"b", b"c"):
        topic.pen.write(key, b'{"status":"open"}', timestamp=then)
    topic.pen.write(b"a", b'{"status":"paid"}', timestamp=then - 5_000)
    topic.pen.write(b"b", None, timestamp=then)
    options = ("--latest-per-key", "--where", ".status = open", "--fields", "key")
    query = f"select key from {LATEST} where json_extract(value, '$.status') = 'open'"
    assert topic.csv(*options) == topic.sql(query) == [("c",)]
    topic.pen.write(b"rolls the segment", b"{}")
    wait_until(lambda: len(topic.sql("select 1 from records where key = 'a'")) == 1, 90, "compaction")
    assert topic.csv(*options) == topic.sql(query) == [("c",)]
    assert topic.csv("--count") == topic.sql("select count(*) from records")


def test_latest_per_key_query_warns_if_a_key_is_in_two_partitions(topic: Topic) -> None:
    for partition in (0, 2, 0):
        topic.pen.write(b"k", b"", partition=partition)
    done = topic.tail("--latest-per-key", "--key", "k", "--fields", "partition,offset")
    assert sorted(tuple(line.split()) for line in done.stdout.splitlines()) == topic.sql(
        f"select partition, offset from {LATEST}"
    )
    assert "1 key is in more than one partition" in done.stderr


def test_count_by_field_keeps_values_of_different_json_types_apart(topic: Topic) -> None:
    for copies, value in enumerate(
        (b'{"f":1}', b'{"f":"1"}', b'{"f":true}', b'{"f":null}', b"{}", b"\xff\x01\x02", None), 1
    ):
        for _ in range(copies):
            topic.pen.write(None, value)
    result = topic.json("--count-by", ".f")
    groups = result["groups"]
    kind = "case when json_valid(value) then json_type(value, '$.f') else value is null end"
    assert [(str(group["count"]),) for group in groups] == topic.sql(
        f"select count(*) from records group by {kind} order by 1 desc"
    )
    assert [group["states"][0] for group in groups] == [
        "tombstone",
        "undecodable",
        "missing",
        *["present"] * 4,
    ]
    assert json.dumps([group["values"][0] for group in groups]) == '[null, null, null, null, true, "1", 1]'
    assert result["count"] == 28


def test_count_by_field_keeps_large_integers_exact(topic: Topic) -> None:
    ids = [2**53, 2**53 + 1]
    for number in ids:
        topic.pen.write(None, b'{"id":%d}' % number)
    assert topic.csv("--count-by", ".id") == topic.sql(
        "select json_extract(value, '$.id'), count(*) from records group by 1"
    )
    assert [group["values"][0] for group in topic.json("--count-by", ".id")["groups"]] == ids
    assert [int(line.split()[0]) for line in topic.tail("--count-by", ".id").stdout.splitlines()[1:]] == ids


def use_profile(topic: Topic, settings: str, directory: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (directory / "ktui").mkdir(exist_ok=True)
    servers = topic.cluster.bootstrap_servers
    (directory / "ktui/config.toml").write_text(
        f'[profiles.test]\nbootstrap_servers = "{servers}"\n{settings}\n'
    )
    monkeypatch.setenv("XDG_CONFIG_HOME", str(directory))


def test_count_by_field_gives_the_same_counts_for_json_avro_and_protobuf_records(
    topic: Topic, new_topic: Callable[..., str], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    avro = Topic(topic.cluster, new_topic())
    proto = Topic(topic.cluster, new_topic())
    (tmp_path / "o.avsc").write_text('{"type":"record","name":"O","fields":[{"name":"s","type":"string"}]}')
    (tmp_path / "o.proto").write_text('syntax = "proto3"; message O { string s = 1; }')
    schemas = f'schemas = {{ {avro.name} = "{tmp_path}/o.avsc", {proto.name} = "{tmp_path}/o.proto" }}'
    use_profile(topic, schemas, tmp_path, monkeypatch)
    for status in (b"open", b"paid", b"open"):
        topic.pen.write(None, b'{"s":"%s"}' % status)
        avro.pen.write(None, b"\x08" + status)
        proto.pen.write(None, b"\x0a\x04" + status)
    expected = topic.sql("select json_extract(value, '$.s'), count(*) from records group by 1")
    for each in (avro, proto):
        each.pen.flush()
    rows = topic.csv(avro.name, proto.name, "-p", "test", "--count-by", "topic,.s")
    assert set(rows) == {(each.name, *row) for each in (topic, avro, proto) for row in expected}
    assert topic.json(avro.name, proto.name, "--count") == {"count": 9, "complete": True}


def test_masked_field_stays_hidden_when_records_are_counted_or_fields_are_selected(
    topic: Topic, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    use_profile(topic, 'masks = { "*" = [".card.number"] }', tmp_path, monkeypatch)
    topic.pen.write(b"a", b'{"card":{"number":"secret","brand":"visa"}}')
    topic.pen.write(b"b", b'{"card":{"number":"secret"')
    for option in ("--count-by", "--fields"):
        done = topic.tail("-p", "test", "--csv", option, ".card.number,.card,value")
        assert "visa" in done.stdout
        assert "secret" not in done.stdout + done.stderr


def test_tail_escapes_formulas_in_csv_and_control_characters_in_tables(topic: Topic) -> None:
    for value in (b'a,"b"', b"two\nlines", b"\x1b[2J", b"=1+1"):
        topic.pen.write(b"k", value)
    assert topic.csv("--fields", "value") == topic.sql("select replace(value, '=', '''=') from records")
    table = topic.tail("--count-by", "value").stdout
    assert (len(table.splitlines()), "\x1b" in table) == (5, False)


def test_record_queries_give_the_same_results_as_sqlite_on_random_data(topic: Topic) -> None:
    rng = random.Random(5)
    now = round(time.time() * 1000)
    for _ in range(5_000):
        value = None if rng.random() < 0.1 else b'{"n":%d}' % rng.randrange(9)
        topic.pen.write(b"k%d" % rng.randrange(800), value, timestamp=now - rng.randrange(600_000))
    latest = topic.sql(f"select json_extract(value, '$.n') n, count(*) from {LATEST} where n > 3 group by 1")
    assert sorted(topic.csv("--latest-per-key", "--where", ".n > 3", "--count-by", ".n")) == latest
    assert topic.csv("--latest-per-key", "--count") == topic.sql(f"select count(value) from {LATEST}")
    assert topic.csv("--count", "--from", "+77") == topic.sql(
        "select count(*) from records where offset >= 77"
    )
    minute = "strftime('%Y-%m-%dT%H:%M:00.000Z', ts / 1000, 'unixepoch')"
    assert topic.csv("--count-by", "time:1m") == topic.sql(
        f"select {minute}, count(*) from records group by 1"
    )


async def test_console_count_by_field_stays_exact_as_large_records_arrive(topic: Topic) -> None:
    brokers = create_broker_lookup(target(topic.cluster.bootstrap_servers))
    await brokers.find_once()
    views: asyncio.Queue[TailSnapshot] = asyncio.Queue()
    query = LiveQuery(brokers, counting_by(TailSpec(topic.name, EARLIEST), ".n"), Decoder(), views.put_nowait)
    try:
        for total in (20, 40):
            for number in range(20):
                topic.pen.write(None, b'{"padding":"%s","n":%d}' % (b"x" * 100_000, number % 3))
            topic.pen.flush()
            async with asyncio.timeout(SERVER_PATIENCE_S):
                while (counts := (await views.get()).groups) is None or counts.total < total:
                    pass
    finally:
        query.stop()
        while query.view.state is not TailState.ENDED:
            await views.get()
        await brokers.close()
    expected = topic.sql("select json_extract(value, '$.n'), count(*) from records group by 1")
    assert (
        [(*group.values, str(group.records)) for group in counts.groups]
        == topic.csv("--count-by", ".n")
        == expected
    )
