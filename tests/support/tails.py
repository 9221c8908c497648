"""Writes records with librdkafka, reads them with a tail, and compares the two."""

import threading
import time
from collections.abc import Callable, Sequence
from concurrent.futures import Future
from types import TracebackType
from typing import Any, Final, NamedTuple, Self

from confluent_kafka import Producer

from ktui.adapters.live.feed import Feed
from ktui.adapters.records.reading.start import LiveTail, start_tail
from ktui.adapters.records.record import Record
from ktui.adapters.records.tail_snapshot import TailSnapshot
from ktui.adapters.records.tail_spec import TailSpec
from ktui.adapters.records.tail_start import EARLIEST
from ktui.adapters.sandbox.cluster import Sandbox
from tests.support.live import target
from tests.support.patience import SERVER_PATIENCE_S, patient

CODECS: Final = ("none", "gzip", "snappy", "lz4", "zstd")


class Sent(NamedTuple):
    """A record that the broker acknowledged."""

    partition: int
    offset: int
    key: bytes | None
    value: bytes | None
    headers: tuple[tuple[str, bytes | None], ...]


class TrackingProducer:
    """Writes with librdkafka, and keeps the acknowledged records."""

    def __init__(self, servers: str, topic: str, **settings: Any) -> None:
        self.topic = topic
        self.sent: list[Sent] = []
        self.failed: list[str] = []
        self.producer = Producer({
            "bootstrap.servers": servers, "log_level": 0, "linger.ms": 5, "enable.idempotence": True,
            "partitioner": "murmur2_random", "message.max.bytes": 30_000_000, **settings,
        })  # fmt: skip

    def write(
        self,
        key: bytes | None,
        value: bytes | None,
        headers: Sequence[tuple[str, bytes | None]] = (),
        **more: Any,
    ) -> None:
        def acknowledged(error: object, message: Any) -> None:
            if error is None:
                partition = message.partition()
                offset = message.offset()
                if offset is None:  # The response was lost, and a later batch proved the delivery.
                    earlier = (one.offset for one in reversed(self.sent) if one.partition == partition)
                    offset = next(earlier, -1) + 1
                self.sent.append(Sent(partition, offset, key, value, tuple(headers)))
            else:
                self.failed.append(str(error))

        while True:
            try:
                self.producer.produce(
                    self.topic, key=key, value=value, headers=list(headers), on_delivery=acknowledged, **more
                )
                break
            except BufferError:
                self.producer.poll(0.1)
        self.producer.poll(0)

    def flush(self) -> None:
        assert self.producer.flush(SERVER_PATIENCE_S) == 0
        assert not self.failed


class Watched:
    """A tail on its own feed, with its latest snapshot."""

    def __init__(self, cluster: Sandbox, spec: TailSpec) -> None:
        self._feed = Feed(target(cluster.bootstrap_servers))
        self._spec = spec
        self._updated = threading.Condition()
        self.views = 0
        self.view = TailSnapshot(spec)

    def __enter__(self) -> Self:
        self._feed.start(lambda snapshot: None)
        begun: Future[LiveTail] = self._feed.submit(
            lambda cluster: start_tail(cluster, self._spec, self._take)
        )
        self.tail = begun.result(SERVER_PATIENCE_S)
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        self.tail.stop()
        self._feed.stop()

    def _take(self, view: TailSnapshot) -> None:
        with self._updated:
            self.view = view
            self.views += 1
            self._updated.notify_all()

    def wait(
        self, fact: Callable[[TailSnapshot], object], within_s: float = SERVER_PATIENCE_S
    ) -> TailSnapshot:
        within_s = patient(within_s)
        until = time.monotonic() + within_s
        with self._updated:
            while not fact(self.view):
                if not self._updated.wait(until - time.monotonic()) and not fact(self.view):
                    raise AssertionError(f"condition not met within {within_s} s: {describe_view(self.view)}")
            return self.view

    def ended(self) -> TailSnapshot:
        return self.wait(lambda view: view.stopped is not None)


def describe_view(view: TailSnapshot) -> str:
    return f"{view.state} {view.message} {view.counts} {view.evidence} {view.places} {view.notes}"


def whole(topic: str, **more: Any) -> TailSpec:
    """Return a spec that reads the whole topic and keeps every record."""
    given: dict[str, Any] = {
        "start": EARLIEST,
        "follows": False,
        "bytes_per_s": None,
        "kept_bytes": 1 << 28,
        "longest_value": None,
        **more,
    }
    return TailSpec(topic, **given)


def read(cluster: Sandbox, spec: TailSpec) -> TailSnapshot:
    with Watched(cluster, spec) as watched:
        return watched.ended()


def as_sent(record: Record) -> Sent:
    return Sent(record.partition, record.offset, record.key, record.value, record.headers)


def assert_same(view: TailSnapshot, sent: Sequence[Sent]) -> None:
    """Assert that each record appears once, in partition order and byte for byte."""
    by_partition: dict[int, list[Sent]] = {}
    for record in view.window:
        by_partition.setdefault(record.partition, []).append(as_sent(record))
    for records in by_partition.values():
        assert [one.offset for one in records] == sorted({one.offset for one in records})
    found = sorted((one for part in by_partition.values() for one in part), key=lambda one: one[:2])
    assert found == sorted(sent, key=lambda one: one[:2])
