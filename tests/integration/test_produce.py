"""`ktui produce` on KRaft and ZooKeeper clusters, verified with librdkafka."""

import json
import os
import random
import signal
import subprocess
import time
from base64 import b64encode
from pathlib import Path

import pytest
from confluent_kafka import Producer

from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.spec import FaultAction
from tests.integration.produced_topics import (
    PARTITIONS,
    OwnTopic,
    Stored,
    compacted_by_librdkafka,
    make_topic,
    new_topic,
    read_topic,
)
from tests.support.clients.independent import Librdkafka, wait_until
from tests.support.patience import SERVER_PATIENCE_S

pytestmark = pytest.mark.integration


@pytest.fixture
def own_topic(cluster: Sandbox, tmp_path: Path) -> OwnTopic:
    return new_topic(cluster, tmp_path)


@pytest.mark.kraft
def test_produce_writes_each_line_as_a_record_with_key_and_headers(own_topic: OwnTopic) -> None:
    done = own_topic.produce(
        b"k1\tv1\nk2\t\n\tv\xff\tx", "--key-separator", "\t", "--header", "a=1", "--header", "b="
    )
    assert done.returncode == 0, done.stderr
    assert done.stdout.startswith(f"Wrote 3 records to {own_topic.topic}.")
    headers = (("a", b"1"), ("b", b""))
    stored = own_topic.read()
    assert {(s.key, s.value, s.headers) for s in stored} == {
        (b"k1", b"v1", headers), (b"k2", b"", headers), (b"", b"v\xff\tx", headers),
    }  # fmt: skip
    one = own_topic.produce(b"alone\n", "--partition", "2")
    assert one.stdout.startswith(f"Wrote 1 record to {own_topic.topic}. Partition 2, offset ")


@pytest.mark.kraft
def test_produce_assigns_keys_to_the_same_partitions_as_the_java_producer(own_topic: OwnTopic) -> None:
    keys = [os.urandom(random.randrange(1, 30)).hex() for _ in range(300)]
    assert (
        own_topic.produce("\n".join(f"{key} v" for key in keys).encode(), "--key-separator", " ").returncode
        == 0
    )
    mine = {stored.key: stored.partition for stored in own_topic.read()}
    theirs = f"{own_topic.topic}-theirs"
    make_topic(own_topic.cluster, theirs)
    producer = Producer({
        "bootstrap.servers": own_topic.cluster.bootstrap_servers, "partitioner": "murmur2_random", "log_level": 0,
    })  # fmt: skip
    for key in keys:
        producer.produce(theirs, b"v", key)
    assert producer.flush(SERVER_PATIENCE_S) == 0
    assert {s.key: s.partition for s in read_topic(own_topic.cluster.bootstrap_servers, theirs)} == mine


@pytest.mark.extended
def test_producing_from_json_preserves_keys_and_values_that_are_null_or_empty_or_binary(
    own_topic: OwnTopic,
) -> None:
    lines = [
        {"partition": 3, "timestamp": 1_000, "key": None, "value": None, "headers": []},
        {"partition": 3, "timestamp": 2_000, "key": "", "value": "", "headers": [["a", None], ["a", "x"]]},
        {"partition": 0, "timestamp": 3_000, "key": {"base64": "/wA="}, "value": {"base64": "gA=="}},
    ]
    data = "\n".join(map(json.dumps, lines)).encode()
    done = own_topic.produce(data, "--json", "--keep-partition", "--keep-timestamp")
    assert done.returncode == 0, done.stderr
    assert json.loads(done.stdout) == {
        "topic": own_topic.topic, "records": 3, "harms": [], "stopped": None,
        "partitions": [
            {"partition": 0, "records": 1, "first": 0, "last": 0},
            {"partition": 3, "records": 2, "first": 0, "last": 1},
        ],
    }  # fmt: skip
    assert own_topic.read() == [
        Stored(0, b"\xff\0", b"\x80", (), 3_000),
        Stored(3, None, None, (), 1_000),
        Stored(3, b"", b"", (("a", None), ("a", b"x")), 2_000),
    ]


@pytest.mark.extended
def test_produce_fails_with_a_specific_message_for_each_kind_of_invalid_input(
    own_topic: OwnTopic,
) -> None:
    cases = [
        ((b"v",), {"topic": "never-there"}, 1, "Topic never-there does not exist"),
        ((b"v", "--partition", "9"), {}, 2, "partition 9 does not exist"),
        (
            (random.randbytes(2_000_000).hex().encode(),),
            {},
            1,
            " at most 1,048,588 bytes (max.message.bytes)",
        ),
        ((b'{"value":"a"}\nnonsense', "--json"), {}, 2, "line 2: invalid JSON"),
    ]
    for (data, *words), where, code, message in cases:
        done = own_topic.produce(data, *words, **where)  # type: ignore[arg-type]
        assert (done.returncode, message in done.stderr) == (code, True), done.stderr
        assert "Traceback" not in done.stderr
    assert [stored.value for stored in own_topic.read()] == [b"a"]
    assert "never-there" not in Librdkafka(own_topic.cluster.bootstrap_servers).metadata().topics
    audit = (own_topic.state / "ktui" / "audit.jsonl").read_text()
    assert [json.loads(line)["outcome"] for line in audit.splitlines() if '"result"' in line] == [
        "not sent", "refused", "incomplete",
    ]  # fmt: skip


@pytest.mark.extended
@pytest.mark.kraft
def test_produce_keeps_batches_within_a_small_max_message_bytes(own_topic: OwnTopic) -> None:
    """Five records would just fill a batch, and incompressible data grows when it is compressed."""
    small = f"{own_topic.topic}-small"
    make_topic(own_topic.cluster, small, **{"max.message.bytes": "2000", "compression.type": "gzip"})
    values = [{"value": {"base64": b64encode(random.randbytes(378)).decode()}} for _ in range(50)]
    done = own_topic.produce(
        "\n".join(map(json.dumps, values)).encode(), "--json", "--partition", "0", topic=small
    )
    assert done.returncode == 0, done.stderr
    assert len(read_topic(own_topic.cluster.bootstrap_servers, small)) == 50


@pytest.mark.extended
@pytest.mark.kraft
def test_produce_writes_each_line_as_soon_as_it_arrives(own_topic: OwnTopic) -> None:
    command, env = own_topic.command("produce", own_topic.topic)
    with subprocess.Popen(command, env=env, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as running:
        assert running.stdin is not None
        for count in range(1, 4):
            running.stdin.write(f"line {count}\n".encode())
            running.stdin.flush()
            wait_until(lambda count=count: len(own_topic.read()) == count, 30, "the line is stored")  # type: ignore[misc]
        running.stdin.close()
        assert running.wait(SERVER_PATIENCE_S) == 0


@pytest.mark.extended
@pytest.mark.kraft
def test_produce_reports_how_many_records_it_wrote_even_if_interrupted_or_stdout_fails(
    own_topic: OwnTopic,
) -> None:
    command, env = own_topic.command("produce", own_topic.topic, "--json")
    with subprocess.Popen(
        command, env=env, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True
    ) as running:
        assert running.stdin is not None
        running.stdin.write('{"value": "a"}\n{"value": "b"}\n')
        running.stdin.flush()
        wait_until(lambda: len(own_topic.read()) == 2, 30, "both are stored")
        running.send_signal(signal.SIGINT)
        stdout, complaint = running.communicate(timeout=SERVER_PATIENCE_S)
    assert running.returncode == 130
    assert json.loads(stdout)["records"] == 2
    assert f"Interrupted. Wrote 2 records to {own_topic.topic}." in complaint
    with Path("/dev/full").open("wb") as full:
        done = subprocess.run(
            own_topic.command("produce", own_topic.topic)[0],
            input=b"c",
            env=env,
            stdout=full,
            stderr=subprocess.PIPE,
            check=True,
        )
    assert f"Wrote 1 record to {own_topic.topic}.".encode() in done.stderr


@pytest.mark.extended
@pytest.mark.kraft
def test_produce_neither_loses_nor_duplicates_records_when_a_broker_dies(
    healed: Sandbox, tmp_path: Path
) -> None:
    own_topic = new_topic(healed, tmp_path)
    command, env = own_topic.command("produce", own_topic.topic)
    total = 60_000
    with subprocess.Popen(command, env=env, stdin=subprocess.PIPE, stderr=subprocess.PIPE) as running:
        assert running.stdin is not None
        for number in range(total):
            running.stdin.write(f"{number}\n".encode())
            if number == total // 3:
                running.stdin.flush()
                wait_until(lambda: len(own_topic.read()) > 100, 30, "the first are stored")
                healed.inject_fault(FaultAction.KILL, "broker-2")
        running.stdin.close()
        assert running.wait(90) == 0, running.stderr.read() if running.stderr else ""
    numbers = sorted(int(stored.value or b"-1") for stored in own_topic.read())
    assert numbers == list(range(total))


def test_produce_sends_tombstones_to_the_partitions_where_librdkafka_wrote_the_keys(
    cluster: Sandbox, tmp_path: Path
) -> None:
    topic = compacted_by_librdkafka(cluster, tmp_path)
    lines = b"".join(b"k%d:NULL\n" % number for number in range(40))
    options = ("--key-separator", ":", "--null-marker", "NULL")

    def live_keys() -> int:
        latest = {(record.partition, record.key): record.value for record in topic.read()}
        return sum(value is not None for value in latest.values())

    assert topic.produce(lines, *options, "--partitioner", "murmur2").returncode == 0
    assert live_keys() > 0
    inferred = topic.produce(lines, *options)
    assert (inferred.returncode, inferred.stderr, live_keys()) == (0, "", 0)


def test_producing_from_json_stops_if_records_would_expire_and_warns_if_they_land_in_a_different_partition(
    cluster: Sandbox, tmp_path: Path
) -> None:
    topic = OwnTopic(cluster, f"restored-{random.randrange(10**9)}", tmp_path)
    make_topic(cluster, topic.topic, **{"retention.ms": "86400000"})
    record = {"key": "k", "value": "v", "timestamp": round(time.time() - 2 * 86_400) * 1000}
    lines = "\n".join(json.dumps({**record, "partition": index}) for index in range(PARTITIONS))
    refused = topic.produce(lines.encode(), "--json", "--keep-timestamp")
    (harm,) = json.loads(refused.stdout)["harms"]
    assert (refused.returncode, harm["kind"], topic.read()) == (3, "lose-records", [])
    done = topic.produce(lines.encode(), "--json", "--keep-timestamp", "--confirm", topic.topic)
    assert (done.returncode, json.loads(done.stdout)["records"]) == (0, PARTITIONS)
    assert (done.stderr.count("retention.ms=86400000"), done.stderr.count("--keep-partition")) == (1, 1)
