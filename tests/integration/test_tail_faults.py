"""Tails during leader changes, broker failures and topic deletion, and on transactional or unusual logs."""

import time
from collections.abc import Callable, Sequence
from dataclasses import replace

import pytest
from confluent_kafka import ConsumerGroupTopicPartitions, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import AdminClient

from ktui.adapters.records.filters.filter import Filter
from ktui.adapters.records.filters.parser import parse_filter
from ktui.adapters.records.tail_snapshot import StopReason, TailSnapshot, TailState
from ktui.adapters.records.tail_spec import Isolation, TailSpec
from ktui.adapters.records.tail_start import EARLIEST, LastRecords, Offset, Since
from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.spec import FaultAction
from tests.support.clients.independent import Librdkafka, wait_until
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.tails import TrackingProducer, Watched, as_sent, assert_same, read, whole


def client(cluster: Sandbox) -> AdminClient:
    return AdminClient({"bootstrap.servers": cluster.bootstrap_servers, "log_level": 0})


@pytest.mark.extended
def test_tail_reads_every_record_exactly_once_if_a_broker_is_killed(
    new_topic: Callable[..., str], healed: Sandbox
) -> None:
    """The dead broker's partitions get new leaders during the tail."""
    check_tail_with_faults(healed, new_topic(6, 3), [(FaultAction.KILL, "broker-2")])


@pytest.mark.extended
def test_tail_reads_every_record_once_across_broker_restarts(
    new_topic: Callable[..., str], healed: Sandbox
) -> None:
    harm = [(FaultAction.STOP, "broker-1"), (FaultAction.RESTART, "broker-1"), (FaultAction.KILL, "broker-2")]
    check_tail_with_faults(healed, new_topic(6, 3), [*harm, (FaultAction.RESTART, "broker-2")])


def check_tail_with_faults(cluster: Sandbox, name: str, faults: Sequence[tuple[FaultAction, str]]) -> None:
    pen = TrackingProducer(cluster.bootstrap_servers, name)

    def write() -> None:
        for _ in range(500):
            pen.write(b"key-%d" % (len(pen.sent) % 100), b"value")
            pen.producer.poll(0.001)

    def is_whole(view: TailSnapshot) -> bool:
        is_well = all(place.blocked_reason is None for place in view.places if place.is_read)
        return view.counts.matched == len(pen.sent) and view.counts.behind == 0 and is_well

    with Watched(cluster, TailSpec(name, EARLIEST, kept_bytes=1 << 28)) as watched:
        watched.wait(lambda view: view.state is TailState.WAITING)
        write()
        for fault, node in faults:
            cluster.inject_fault(fault, node)
            write()
        pen.flush()
        assert_same(watched.wait(is_whole, 90), pen.sent)
    assert_same(read(cluster, whole(name)), pen.sent)


def test_tail_stops_when_its_topic_is_deleted(cluster: Sandbox, new_topic: Callable[..., str]) -> None:
    name = new_topic(2, 3)
    pen = TrackingProducer(cluster.bootstrap_servers, name)
    pen.write(b"k", b"v")
    pen.flush()
    with Watched(cluster, TailSpec(name, EARLIEST)) as watched:
        watched.wait(lambda view: view.counts.matched == 1)
        Librdkafka(cluster.bootstrap_servers).delete(name)
        view = watched.ended()
        assert view.stopped is StopReason.DELETED
        assert view.message == f"Topic {name} was deleted."
        assert view.counts.shown == 1


def try_create(client: Librdkafka, name: str) -> bool:
    """Try to create the topic. In ZooKeeper mode, its name stays taken until the deletion completes."""
    try:
        client.create(name, 1, 1)
    except KafkaException:
        return False
    return True


def test_tail_stops_when_its_topic_is_recreated(cluster: Sandbox, new_topic: Callable[..., str]) -> None:
    name = new_topic(1, 1)
    with Watched(cluster, TailSpec(name, EARLIEST)) as watched:
        watched.wait(lambda view: view.state is TailState.WAITING)
        librdkafka = Librdkafka(cluster.bootstrap_servers)
        librdkafka.delete(name)
        wait_until(lambda: try_create(librdkafka, name), 30, "another topic has the name")
        view = watched.ended()
        assert view.stopped is StopReason.DELETED
        assert view.message is not None


def test_tail_skips_aborted_records_and_holds_back_open_transactions(
    cluster: Sandbox, new_topic: Callable[..., str]
) -> None:
    name = new_topic(2, 3)
    committed = []
    written = 0
    producer = Producer({
        "bootstrap.servers": cluster.bootstrap_servers, "transactional.id": name, "log_level": 0, "linger.ms": 0,
    })  # fmt: skip
    producer.init_transactions(SERVER_PATIENCE_S)
    for number in range(6):
        producer.begin_transaction()
        for index in range(20):
            value = b"%d-%d" % (number, index)
            producer.produce(name, value=value, key=b"k", partition=index % 2)
            written += 1
            if number % 2 == 0:
                committed.append(value)
        producer.flush(SERVER_PATIENCE_S)
        if number % 2:
            producer.abort_transaction(SERVER_PATIENCE_S)
        else:
            producer.commit_transaction(SERVER_PATIENCE_S)
    view = read(cluster, whole(name))
    assert sorted(record.value or b"" for record in view.window) == sorted(committed)
    assert view.counts.seen == len(committed)
    raw = read(cluster, whole(name, isolation=Isolation.READ_UNCOMMITTED))
    assert raw.counts.matched == written
    key = read(cluster, whole(name, filter=parse_filter("key=k", 0)))
    assert key.counts.matched == len(committed)
    producer.begin_transaction()
    producer.produce(name, value=b"open", partition=0)
    producer.flush(SERVER_PATIENCE_S)
    with Watched(cluster, TailSpec(name, EARLIEST)) as watched:
        watched.wait(lambda view: view.counts.matched == len(committed) and view.counts.held_back == 1)
        producer.commit_transaction(SERVER_PATIENCE_S)
        watched.wait(lambda view: view.counts.matched == len(committed) + 1 and view.counts.held_back == 0)


def test_tail_reads_a_20_mb_record_in_full_but_buffers_only_64_kib_for_display(
    cluster: Sandbox, new_topic: Callable[..., str]
) -> None:
    name = new_topic(1, 1, max_message_bytes="30000000")
    pen = TrackingProducer(cluster.bootstrap_servers, name)
    pen.write(b"before", b"x")
    pen.write(b"large", bytes(range(256)) * 78_125, [(f"h{n}", b"%d" % n) for n in range(1_000)])
    pen.write(b"after", b"x")
    pen.flush()
    assert_same(read(cluster, whole(name)), pen.sent)
    with Watched(cluster, TailSpec(name, LastRecords(3))) as watched:
        view = watched.wait(lambda view: view.counts.matched == 3)
        large = next(record for record in view.window if record.key == b"large")
        assert (len(large.value or b""), large.cut) == (1 << 16, 20_000_000 - (1 << 16))
        assert large.size > 20_000_000
        (record,) = watched.tail.around(0, large.offset, before=0, after=0).result(SERVER_PATIENCE_S)
        assert as_sent(record) in pen.sent


def test_tail_starts_at_the_log_start_offset_if_the_requested_offset_was_deleted(
    cluster: Sandbox, new_topic: Callable[..., str]
) -> None:
    empty = read(cluster, whole(new_topic(3, 1)))
    assert (empty.stopped, empty.counts.seen, empty.progress.part) == (StopReason.END, 0, None)
    name = new_topic(1, 1)
    pen = TrackingProducer(cluster.bootstrap_servers, name)
    for number in range(100):
        pen.write(b"k", b"%d" % number)
    pen.flush()
    admin = client(cluster)
    admin.delete_records([TopicPartition(name, 0, 60)])[TopicPartition(name, 0)].result(SERVER_PATIENCE_S)
    late = [one for one in pen.sent if one.offset >= 60]
    assert_same(read(cluster, whole(name)), late)
    assert_same(read(cluster, whole(name, start=Offset(10))), late)
    assert_same(read(cluster, whole(name, start=Offset(95))), [one for one in late if one.offset >= 95])
    assert read(cluster, whole(name, start=Offset(1_000))).counts.seen == 0
    with Watched(cluster, TailSpec(name, EARLIEST, bytes_per_s=1)) as watched:
        watched.wait(lambda view: view.state is TailState.READING or view.counts.matched)
        admin.delete_records([TopicPartition(name, 0, -1)])[TopicPartition(name, 0)].result(SERVER_PATIENCE_S)
        pen.write(b"new", b"new")
        pen.flush()
        watched.tail.want(replace(watched.tail.spec, bytes_per_s=None))
        view = watched.wait(lambda view: any(record.key == b"new" for record in view.window))
        assert view.counts.seen + view.counts.lost == 41


@pytest.mark.extended
def test_tail_of_a_compacted_topic_reads_the_latest_record_of_every_key_and_stops_at_the_end(
    cluster: Sandbox, new_topic: Callable[..., str]
) -> None:
    name = new_topic(1, 1, cleanup_policy="compact", min_cleanable_dirty_ratio="0", segment_ms="60000")
    pen = TrackingProducer(cluster.bootstrap_servers, name)
    ten_minutes_ago = round(time.time() * 1000) - 600_000
    for number in range(600):
        pen.write(b"key-%d" % (number % 300), b"%d" % number, timestamp=ten_minutes_ago)
        pen.write(b"hot", b"%d" % number, timestamp=ten_minutes_ago)
    pen.flush()
    pen.write(b"rolls the segment", b"")
    pen.flush()
    latest = sorted({sent.key: sent for sent in pen.sent}.values())
    wait_until(lambda: read(cluster, whole(name)).counts.seen < len(pen.sent), 90, "compaction")
    view = read(cluster, whole(name))
    assert_same(view, latest)
    assert (view.stopped, view.counts.behind) == (StopReason.END, 0)
    back = read(cluster, whole(name, start=LastRecords(1)))
    assert [record.offset for record in back.window] == [1200]


def test_tail_starts_at_a_timestamp_and_filters_by_time_range(
    cluster: Sandbox, new_topic: Callable[..., str]
) -> None:
    name = new_topic(2, 1, retention_ms="-1")
    pen = TrackingProducer(cluster.bootstrap_servers, name)
    for minute in range(100):
        pen.write(b"k%d" % minute, b"v", timestamp=1_700_000_000_000 + minute * 60_000)
        pen.flush()
    since = Since(1_700_000_000_000 + 70 * 60_000)
    assert read(cluster, whole(name, start=since)).counts.matched == 30
    text = f"time>={1_700_000_000_000 + 20 * 60_000} time<{1_700_000_000_000 + 25 * 60_000}"
    view = read(cluster, whole(name, filter=parse_filter(text, 1_700_002_000_000)))
    assert sorted(record.key or b"" for record in view.window) == [
        b"k%d" % minute for minute in range(20, 25)
    ]
    assert view.counts.seen == 100
    assert read(cluster, whole(name, start=Since(4_000_000_000_000))).counts.seen == 0


def test_tail_creates_no_consumer_group_or_topic_and_commits_no_offsets(
    cluster: Sandbox, new_topic: Callable[..., str]
) -> None:
    name = new_topic(3, 3)
    pen = TrackingProducer(cluster.bootstrap_servers, name)
    for number in range(30):
        pen.write(b"%d" % number, b"v")
    pen.flush()
    admin = client(cluster)
    oracle = Librdkafka(cluster.bootstrap_servers)
    topics = oracle.metadata().topics
    with Watched(cluster, TailSpec(name, EARLIEST, Filter())) as watched:
        watched.wait(lambda view: view.counts.matched == 30)
        during = admin.list_consumer_groups(request_timeout=SERVER_PATIENCE_S).result(SERVER_PATIENCE_S).valid
    absent = read(cluster, whole(f"{name}-absent"))
    assert absent.stopped is StopReason.FAILED
    assert "does not exist" in (absent.message or "")
    groups = admin.list_consumer_groups(request_timeout=SERVER_PATIENCE_S).result(SERVER_PATIENCE_S).valid
    assert not [one.group_id for one in (*during, *groups) if "ktui" in one.group_id or name in one.group_id]
    for group in groups:
        committed = admin.list_consumer_group_offsets([ConsumerGroupTopicPartitions(group.group_id)])
        offsets = committed[group.group_id].result(SERVER_PATIENCE_S).topic_partitions
        assert name not in {one.topic for one in offsets or ()}
    wait_until(lambda: oracle.metadata().topics - {"__consumer_offsets"} <= topics, 10, "no topic was added")
    assert f"{name}-absent" not in oracle.metadata().topics
