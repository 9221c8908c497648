"""A simulated KRaft controller that writes the records of faults, and notes what has really happened."""

import time
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any, NamedTuple

from tests.adapters.client.connections.scripted_link import Sent
from tests.adapters.kraft import record_builders as build
from tests.adapters.kraft.quorum import Quorum
from tests.adapters.kraft.reference_log import Record, batch_of

BROKERS = (1, 2, 3)
_RECORDS_PER_BATCH = 10_000


@dataclass
class RetainingQuorum(Quorum):
    """A quorum that serves any retained offset, from the batch that holds it and up to the requested size."""

    start: int = 0
    sent_bytes: int = 0

    def fetch(self, node: int, sent: Sent) -> Mapping[str, Any]:
        answer = super().fetch(node, sent)
        partition = answer["responses"][0]["partitions"][0]
        request = sent.read()
        offset = int(request.topics[0].partitions[0].fetch_offset)
        partition["log_start_offset"] = self.start
        partition["records"] = b""
        if self.start and offset <= self.start:
            partition["snapshot_id"] = {"end_offset": self.start, "epoch": 1}
        elif not partition["error_code"] and offset < self.end:
            first = max(index for index, (base, _) in enumerate(self.log) if base <= offset)
            data = b"".join(batch for _, batch in self.log[first:])
            partition["records"] = data[: max(int(request.max_bytes), len(self.log[first][1]))]
        self.sent_bytes += len(partition["records"])
        return answer


class Fact(NamedTuple):
    """A change as it has happened. `subject` is a broker, or a topic and partition."""

    at: float
    kind: str
    subject: Any
    after: Any = None


class Controller:
    """A cluster of three brokers whose clock starts `age_s` before now, plus `skew_s`."""

    def __init__(self, age_s: float, *, skew_s: float = 0.0, topics: int = 1, partitions: int = 6) -> None:
        self.quorum = RetainingQuorum()
        self.facts: list[Fact] = []
        self.now = float(int(time.time() - age_s + skew_s))
        self._skew_s = skew_s
        self._states: dict[tuple[int, int], tuple[int, list[int]]] = {}
        self.write([Record(12, {"name": "metadata.version", "level": 20}), *map(build.broker, BROKERS)])
        for number in range(topics):
            records = [build.topic(f"t{number}", topic_id(number))]
            for index in range(partitions):
                replicas = _replicas(index)
                self._states[number, index] = replicas[0], replicas
                records.append(
                    build.partition(
                        index, topic_id(number), replicas=replicas, isr=replicas, leader=replicas[0]
                    )
                )
            self.write(records)

    def write(self, records: Sequence[Record]) -> None:
        for start in range(0, len(records), _RECORDS_PER_BATCH):
            batch = records[start : start + _RECORDS_PER_BATCH]
            self.quorum.append(batch_of(batch, self.quorum.end, at_ms=round(self.now * 1000)), len(batch))

    def wait(self, seconds: float) -> None:
        self.now += seconds
        self.write([Record(20, {})])

    def catch_up(self) -> None:
        self.wait(time.time() + self._skew_s - self.now)

    def lose(self, broker: int, *, is_graceful: bool = False) -> None:
        changes = []
        for key, (leader, isr) in self._states.items():
            rest = [each for each in isr if each != broker]
            changes.append(self._change(key, rest[0] if leader == broker else leader, rest))
        if is_graceful:
            self.write([self._state(broker, "broker-shutting-down", shutting_down=1), *changes])
            changes = []
        self.write([*changes, fence := self._state(broker, "broker-fenced", fenced=1)])
        self.write([fence])

    def recover(self, broker: int, *, has_restarted: bool = True) -> None:
        if has_restarted:
            self.facts.append(Fact(self.now, "broker-registered", broker))
            epoch = self.quorum.end
            self.write([build.broker(broker, fenced=True, epoch=epoch, incarnation=epoch.to_bytes(16))])
        self.write([self._state(broker, "broker-unfenced", fenced=-1)])
        self.wait(2)
        self.write([self._change(key, leader, [*isr, broker]) for key, (leader, isr) in self._states.items()])

    def elect_preferred(self) -> None:
        self.write(
            [
                self._change(key, _replicas(key[1])[0], isr)
                for key, (leader, isr) in self._states.items()
                if leader != _replicas(key[1])[0]
            ]
        )

    def _state(self, broker: int, kind: str, **fields: int) -> Record:
        self.facts.append(Fact(self.now, kind, broker))
        return Record(17, {"broker": broker, "epoch": 1, **fields}, 1)

    def _change(self, key: tuple[int, int], leader: int, isr: list[int]) -> Record:
        old_leader, old_isr = self._states[key]
        self._states[key] = (leader, isr)
        subject = f"t{key[0]}", key[1]
        fields: dict[str, Any] = {}
        if leader != old_leader:
            fields["leader"] = leader
            self.facts.append(Fact(self.now, "leader-moved", subject, leader))
        if isr != old_isr:
            fields["isr"] = isr
            kind = "isr-shrank" if len(isr) < len(old_isr) else "isr-expanded"
            self.facts.append(Fact(self.now, kind, subject, tuple(isr)))
        return build.change(key[1], topic_id(key[0]), **fields)


def topic_id(number: int) -> bytes:
    return (1_000 + number).to_bytes(16)


def _replicas(index: int) -> list[int]:
    return [BROKERS[(index + step) % 3] for step in range(3)]
