"""`ktui topic keys` on real brokers, with records from librdkafka."""

import json
import random
import time
from collections import Counter
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import Any

import pytest
from confluent_kafka import TopicPartition
from confluent_kafka.admin import AdminClient

from ktui.adapters.sandbox.cluster import Sandbox
from tests.integration.real import Real
from tests.support.clients.independent import wait_until
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.tails import CODECS, TrackingProducer

NewTopic = Callable[..., str]


@pytest.fixture
def real(cluster: Sandbox, tmp_path: Path) -> Real:
    return Real.of(cluster, tmp_path)


def write(real: Real, topic: str, keys: Iterable[bytes | None], **settings: Any) -> TrackingProducer:
    pen = TrackingProducer(real.cluster.bootstrap_servers, topic, **{"batch.size": 16_384, **settings})
    for key in keys:
        pen.write(key, b"v" * 100)
    pen.flush()
    return pen


def sample(real: Real, topic: str, *options: str) -> Any:
    return json.loads(real.done("topic", "keys", topic, "--json", *options))


def test_key_sampling_finds_a_hot_key_and_its_partition(real: Real, new_topic: NewTopic) -> None:
    topic = new_topic(12, 1)
    generator = random.Random(1)
    keys = (
        b"hot" if generator.random() < 0.6 else b"k%d" % generator.randrange(10_000) for _ in range(30_000)
    )
    partition = next(sent.partition for sent in write(real, topic, keys).sent if sent.key == b"hot")
    found = sample(real, topic, "--sample", "5000")
    top = found["keys"][0]
    assert (top["key"], top["partition"], top["share"]) == ("hot", partition, pytest.approx(0.6, abs=0.02))
    assert (found["cause"], found["skew"]) == ("hot-key", pytest.approx(7.6, abs=0.2))
    assert 4_900 <= found["records_read"] <= 5_000
    assert (found["window_s"], found["partitions_read"], found["unread"]) == (3_600, 12, [])
    assert (found["value_bytes"]["p99"], found["compacted"]) == (100, False)
    assert 100 < found["largest_batch_bytes"] < 17_000 < found["max_message_bytes"]


@pytest.mark.parametrize(("count", "cause"), [(10_000, "none"), (5, "few-keys")])
def test_key_sampling_blames_low_key_cardinality_only_if_there_are_few_distinct_keys(
    real: Real, new_topic: NewTopic, count: int, cause: str
) -> None:
    topic = new_topic(12, 1)
    write(real, topic, (b"k%d" % (number % count) for number in range(20_000)))
    found = sample(real, topic)
    assert (found["cause"], found["distinct_keys"], found["distinct_keys_exact"]) == (cause, count, True)
    assert found["keys"][0]["share"] == pytest.approx(1 / count)


def test_key_sampling_attributes_skew_to_null_keys_if_most_records_have_no_key(
    real: Real, new_topic: NewTopic
) -> None:
    topic = new_topic(3, 1, retention_ms="-1")
    found = sample(real, topic)
    assert (found["records_read"], found["keys"], found["skew"], found["cause"]) == (0, [], None, None)
    pen = TrackingProducer(real.cluster.bootstrap_servers, topic)
    for number in range(400):
        pen.write(None if number % 4 else b"", b"v" if number % 10 else None, partition=1, timestamp=10**12)
    pen.flush()
    found = sample(real, topic)
    assert (found["cause"], found["window_s"], found["null_keys"], found["tombstones"]) == (
        "no-keys",
        None,
        300,
        40,
    )
    assert [(key["key"], key["share"]) for key in found["keys"]] == [("", 0.25)]


def test_key_sampling_reads_every_compression_codec_and_skips_aborted_records(
    real: Real, new_topic: NewTopic
) -> None:
    topic = new_topic(2, 1)
    for codec in CODECS:
        write(real, topic, [codec.encode()] * 100, **{"compression.type": codec})
    pen = TrackingProducer(real.cluster.bootstrap_servers, topic, **{"transactional.id": topic})
    pen.producer.init_transactions(SERVER_PATIENCE_S)
    for key, end in (
        (b"aborted", pen.producer.abort_transaction),
        (b"committed", pen.producer.commit_transaction),
    ):
        pen.producer.begin_transaction()
        for number in range(100):
            pen.write(key, b"v", partition=number % 2)
        pen.flush()
        end(SERVER_PATIENCE_S)
    wait_until(lambda: sample(real, topic)["records_read"] == 600, SERVER_PATIENCE_S, "the commit is visible")
    found = sample(real, topic)
    assert {key["key"]: key["count"] for key in found["keys"]} == Counter((*CODECS, "committed") * 100)
    assert [key["share"] for key in found["keys"]] == pytest.approx([1 / 6] * 6)


def test_key_sampling_hides_masked_key_fields_in_every_output_format(
    real: Real, new_topic: NewTopic, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    topic = new_topic(1, 1, cleanup_policy="compact")
    write(real, topic, [b'{"shop":"berlin","card":"secret"}', b"secret"])
    (tmp_path / "ktui").mkdir()
    (tmp_path / "ktui" / "config.toml").write_text(
        f'[profiles.masked]\nbootstrap_servers = "{real.cluster.bootstrap_servers}"\n'
        f'key_masks = {{ "{topic}" = [".card"] }}\n'
    )
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path))
    outputs = [
        real.done("topic", "keys", topic, "-p", "masked", *flag) for flag in ((), ("--json",), ("--csv",))
    ]
    assert all("berlin" in output and "secret" not in output for output in outputs)
    assert "Compaction removes" in outputs[0]


def test_key_sampling_finds_a_hot_key_even_if_most_of_its_records_were_deleted(
    real: Real, new_topic: NewTopic
) -> None:
    topic = new_topic(3, 1)
    began_ms = round(time.time() * 1000) - 60_000
    pen = TrackingProducer(real.cluster.bootstrap_servers, topic)
    for number in range(5_000):
        partition = max(0, number % 10 - 7)
        pen.write(
            b"k%d" % number if partition else b"hot", b"v", partition=partition, timestamp=began_ms + number
        )
    pen.flush()
    admin = AdminClient({"bootstrap.servers": real.cluster.bootstrap_servers})
    for deletion in admin.delete_records([TopicPartition(topic, 0, 3_500)]).values():
        deletion.result(SERVER_PATIENCE_S)
    found = sample(real, topic)
    assert (found["cause"], found["skew"]) == ("hot-key", pytest.approx(2.4, abs=0.05))
    assert found["window_s"] < 3_600
