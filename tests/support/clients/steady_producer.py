"""librdkafka producers with steady rates, in a separate process that logs acknowledgements.

Usage: `python steady_producer.py FILE SERVERS SECONDS ACKS TOPIC=RATE…`. Every 20 ms, it appends a line `clock topic
acknowledged` to FILE for each topic. SIGTERM stops it early.
"""

import signal
import subprocess
import sys
import tempfile
import time
from bisect import bisect_right
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from threading import Event
from types import TracebackType
from typing import IO, Any, Final, Self

NOTE_S: Final = 0.02
VALUE: Final = b"x" * 100


@dataclass
class Acknowledged:
    """A topic's acknowledged record count over time, by `time.monotonic()`, which all processes share."""

    clocks: list[float] = field(default_factory=list)
    counts: list[int] = field(default_factory=list)

    def by(self, clock: float) -> int:
        """Return the count at this time. The true count is at most that of the next log entry."""
        position = bisect_right(self.clocks, clock)
        return self.counts[position - 1] if position else 0

    def between(self, first: float, last: float) -> int:
        return self.by(last) - self.by(first)


class SteadyProducers:
    """A context manager that runs the producers. Their log is complete on exit.

    `acks` is librdkafka's setting. A broker handles a connection's next request only after all replicas have the
    previous one's records. If followers fetch once per second, "all" therefore allows one record per second.
    """

    def __init__(self, servers: str, seconds: float, rates: Mapping[str, float], acks: str = "all") -> None:
        self._directory = tempfile.TemporaryDirectory()
        self._notes = Path(self._directory.name) / "notes"
        self._command = [sys.executable, __file__, str(self._notes), servers, str(seconds), acks]
        self._command += [f"{topic}={rate}" for topic, rate in rates.items()]
        self.acknowledged: dict[str, Acknowledged] = {topic: Acknowledged() for topic in rates}
        self._process: subprocess.Popen[str] | None = None

    def __enter__(self) -> Self:
        self._process = subprocess.Popen(self._command, stdout=subprocess.PIPE, text=True)
        assert self._process.stdout is not None
        assert self._process.stdout.readline() == "ready\n"
        return self

    def stop(self) -> None:
        """Stop producing early. Pending records are still delivered and logged."""
        assert self._process is not None
        self._process.terminate()

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        assert self._process is not None
        if kind is not None:
            self._process.kill()
        self._process.communicate()
        for line in self._notes.read_text().splitlines():
            clock, topic, count = line.split(" ")
            self.acknowledged[topic].clocks.append(float(clock))
            self.acknowledged[topic].counts.append(int(count))
        self._directory.cleanup()


class _Topic:
    def __init__(self, name: str, rate: float) -> None:
        self.name = name
        self.rate = rate
        self.sent = self.acknowledged = 0

    def on_delivery(self, error: Any, _message: object) -> None:
        self.acknowledged += error is None


def produce(notes: IO[str], servers: str, seconds: float, acks: str, rates: Mapping[str, float]) -> None:
    """Write a first record to each topic, then keep sending the records that are due and logging the counts."""
    from confluent_kafka import Producer

    producer = Producer({
        "bootstrap.servers": servers, "linger.ms": 5, "acks": acks, "log_level": 0,
        "queue.buffering.max.messages": 2_000_000,
    })  # fmt: skip
    topics = [_Topic(name, rate) for name, rate in rates.items()]
    for topic in topics:
        producer.produce(topic.name, VALUE, on_delivery=topic.on_delivery)
    producer.flush(120)
    stopped = Event()
    signal.signal(signal.SIGTERM, lambda *_: stopped.set())
    sys.stdout.write("ready\n")
    sys.stdout.flush()
    began = noted_at = time.monotonic()
    while (now := time.monotonic()) - began < seconds and not stopped.is_set():
        for topic in topics:
            while topic.sent < topic.rate * (now - began):
                producer.produce(topic.name, VALUE, on_delivery=topic.on_delivery)
                topic.sent += 1
        if now - noted_at >= NOTE_S:
            noted_at = now
            _log_counts(notes, topics)
        producer.poll(0.005)
    producer.flush(120)
    _log_counts(notes, topics)


def _log_counts(notes: IO[str], topics: Sequence[_Topic]) -> None:
    notes.writelines(f"{time.monotonic():.4f} {topic.name} {topic.acknowledged}\n" for topic in topics)


if __name__ == "__main__":
    file, servers, seconds, acks, *pairs = sys.argv[1:]
    with Path(file).open("w") as notes:
        produce(
            notes,
            servers,
            float(seconds),
            acks,
            {topic: float(rate) for topic, rate in (p.split("=") for p in pairs)},
        )
