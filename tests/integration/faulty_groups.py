"""Consumer groups that each have a different problem."""

import time
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Final

from confluent_kafka import Producer, TopicPartition
from confluent_kafka.admin import AdminClient

from tests.support.clients.independent import wait_until
from tests.support.clients.readers import KINDS, Kind, MemberBehaviour
from tests.support.clients.unhealthy_groups import UnhealthyGroups
from tests.support.patience import SERVER_PATIENCE_S

READER: Final = KINDS[1]
HOUR_S: Final = 3_600.0


@dataclass(frozen=True)
class ExpectedProblems:
    """The problems expected for a group. The first key is the cause of the others."""

    rows: tuple[str, ...]
    """Rows in the form `red group-stuck:NAME`."""
    since: float
    heal: Callable[[], None]
    effect: Mapping[str, float] = field(default_factory=dict)
    """The minimum expected impact."""


class FaultyGroups:
    """Creates groups with problems, each with a function that fixes it."""

    def __init__(self, groups: UnhealthyGroups) -> None:
        self._groups = groups
        self._admin = AdminClient({"bootstrap.servers": groups.servers, "log_level": 0})

    def stuck(self, kind: Kind = READER) -> ExpectedProblems:
        """Create a group that is stuck at one record."""
        name, heal = self._stuck_at(kind, 7)
        return ExpectedProblems((f"red group-stuck:{name}",), time.time(), heal, {"records": 13})

    def losing(self) -> ExpectedProblems:
        """Create a stopped group whose unread records are deleted by retention."""
        name, heal = self._stuck_at(READER, 7)
        since = time.time()
        for done in self._admin.delete_records([TopicPartition(name, 1, 12)]).values():
            done.result(SERVER_PATIENCE_S)
        return ExpectedProblems((f"red group-stuck:{name}", f"red group-losing-records:{name}"), since, heal)

    def _stuck_at(self, kind: Kind, offset: int) -> tuple[str, Callable[[], None]]:
        groups = self._groups
        name = groups.topic(2)
        groups.fill(name, {0: 20, 1: 20})
        leave = groups.join(kind, name, MemberBehaviour(stuck_at=(1, offset)))
        wait_until(
            lambda: groups.committed(name, 1) == offset, SERVER_PATIENCE_S, f"{name} stands at the record"
        )
        return name, lambda: self._replace(leave, name)

    def _replace(self, leave: Callable[[], None], name: str) -> None:
        leave()
        self._groups.join(READER, name)

    def behind(self) -> ExpectedProblems:
        """Create a group that consumes more slowly than records are produced."""
        groups = self._groups
        late_s = 1_200.0
        name = groups.topic()
        since = time.time() - late_s
        self._write(name, 2_000, since)
        groups.write(name, {0: 30})
        leave = groups.join(READER, name, MemberBehaviour(pause_s=0.2))
        groups.wait_for(name, 1)

        def heal() -> None:
            groups.write_no_more(name)
            self._replace(leave, name)

        return ExpectedProblems((f"amber group-behind:{name}",), since, heal, {"behind_s": late_s})

    def creeps(self) -> ExpectedProblems:
        """Create a group that lags by an hour, and would need hours to catch up."""
        groups = self._groups
        name = groups.topic()
        since = time.time() - HOUR_S
        self._write(name, 20_000, since)
        leave = groups.join(READER, name, MemberBehaviour(pause_s=1.0))
        groups.wait_for(name, 1)

        def heal() -> None:
            leave()
            groups.join(READER, name, MemberBehaviour(batch_s=1.0))

        return ExpectedProblems((f"amber group-behind:{name}",), since, heal, {"behind_s": HOUR_S})

    def waits(self) -> ExpectedProblems:
        """Create a group that is blocked by an open transaction whose producer is gone."""
        groups = self._groups
        name = groups.open_transaction(KINDS[0]).group
        return ExpectedProblems((f"amber open-transaction:{name}",), time.time(), groups.end_transactions)

    def _write(self, topic: str, count: int, at: float) -> None:
        producer = Producer({"bootstrap.servers": self._groups.servers, "log_level": 0})
        for _ in range(count):
            producer.produce(topic, b"v", partition=0, timestamp=round(1_000 * at))
        assert producer.flush(SERVER_PATIENCE_S) == 0
