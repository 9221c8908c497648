"""The brokers and topics, which all parts of the simulation share."""

from collections.abc import Callable, Sequence
from itertools import count
from typing import Any, Final
from uuid import UUID

from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.link import VersionRange
from ktui.adapters.client.types import TopicDescription
from ktui.adapters.cluster.model import Mode
from ktui.adapters.cluster.partitions import NO_LEADER
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.common.addresses import Address
from tests.support.clusters.simulated.partition import SimulatedPartition
from tests.support.clusters.simulated.releases import RELEASES, newest_release, offered_versions
from tests.support.clusters.tables import build_table

FIRST_ID: Final = bytes(range(16))
"""The ID of the first topic that a cluster gets."""
SECOND_ID: Final = bytes(range(16, 32))
"""An ID that the cluster never assigns, for a topic that was deleted and recreated."""
CONTROLLER_PORTS: Final = 9000
"""A controller listens on this port plus its ID."""


def address_of(broker: int) -> Address:
    """Return a broker's address, whose port is its ID. Nothing ever connects to it."""
    return Address("127.0.0.1", broker)


class State:
    def __init__(self) -> None:
        self.cluster_id: str | None = "cluster-a"
        self.brokers: set[int] = set()
        """The brokers that Metadata lists."""
        self.fenced: set[int] = set()
        """The brokers that are registered, but not listed."""
        self.topics: dict[str, list[SimulatedPartition]] = {}
        self.topic_ids: dict[str, bytes] = {}
        self.configs: dict[str, dict[str, str]] = {}
        """The overrides of each topic."""
        self.internal: set[str] = set()
        self.hidden: set[str] = set()
        """The topics that the principal may not describe."""
        self.may_describe: Callable[[str], bool] = lambda name: True
        """The same for groups and topics, as a rule."""
        self.leader: int | None = None
        """The broker that leads every partition that `create` makes. By default, the brokers take turns."""
        self._fill_partition: Callable[[SimulatedPartition], None] = lambda log: None
        self._ids = count(int.from_bytes(FIRST_ID))
        self._offer(Mode.KRAFT, None)

    def _offer(self, mode: Mode, release: str | None) -> None:
        self._mode = mode
        self._release = release
        self.versions = dict(offered_versions(release or newest_release(mode), mode))

    @property
    def mode(self) -> Mode:
        return self._mode

    @mode.setter
    def mode(self, mode: Mode) -> None:
        self._offer(mode, self._release)

    @property
    def release(self) -> str:
        """The release whose requests are offered, by default the newest that has the cluster's mode."""
        return self._release or newest_release(self._mode)

    @release.setter
    def release(self, release: str | None) -> None:
        self._offer(self._mode, release)

    def is_before(self, release: str) -> bool:
        return RELEASES.index(self.release) < RELEASES.index(release)

    def disable(self, *apis: ApiKey) -> None:
        """Stop offering these requests."""
        for api in apis:
            del self.versions[api]

    def disable_topic_ids(self) -> None:
        """Use the requests of Kafka 2.6, which identify a topic only by its name."""
        self.versions |= {ApiKey.METADATA: VersionRange(9, 9), ApiKey.FETCH: VersionRange(11, 11)}

    def create(self, name: str, partitions: int = 1) -> list[SimulatedPartition]:
        """Create or replace a topic that is on all brokers. Broker 1 leads partition 0, broker 2 the next, etc."""
        live = sorted(self.brokers)
        leaders = [self.leader or live[index % len(live)] for index in range(partitions)]
        return self.put(
            name,
            [sorted(self.brokers | self.fenced)] * partitions,
            topic_id=self._new_topic_id(),
            leaders=leaders,
            is_empty=True,
        )

    def put(
        self,
        name: str,
        rows: Sequence[Sequence[int]],
        *,
        topic_id: bytes | None = None,
        is_internal: bool = False,
        leaderless: Sequence[int] = (),
        leaders: Sequence[int] = (),
        is_empty: bool = False,
    ) -> list[SimulatedPartition]:
        """Place a topic's partitions on these replicas. An existing topic keeps its data, unless its ID changes."""
        if name in self.topics and topic_id not in (None, self.topic_ids[name]):
            del self.topics[name]
            self.configs.pop(name, None)
        if name not in self.topics:
            self.topics[name] = []
            self.topic_ids[name] = topic_id or self._new_topic_id()
            self.configs.setdefault(name, {})
        logs = self.topics[name]
        logs[len(rows) :] = added = [SimulatedPartition() for _ in rows[len(logs) :]]
        for log in () if is_empty else added:
            self._fill_partition(log)
        for index, (log, row) in enumerate(zip(logs, rows, strict=True)):
            log.replicas = log.isr = tuple(row)
            log.leader = NO_LEADER if index in leaderless else leaders[index] if leaders else row[0]
        if is_internal:
            self.internal.add(name)
        return logs

    def edit(self, name: str, index: int | None = None, **fields: Any) -> None:
        """Set fields of one partition, or of all partitions of a topic."""
        for log in self.topics[name] if index is None else [self.topics[name][index]]:
            assert fields.keys() <= vars(log).keys()
            vars(log).update(fields)

    def fill(self, first: int | None = None, end: int = 10, **timestamps: Any) -> None:
        """Give the records from `first` to `end` to every partition, and to those that `put` adds later."""

        def fill_partition(log: SimulatedPartition) -> None:
            log.fill(end, **timestamps)
            log.log_start = log.log_start if first is None else first

        self._fill_partition = fill_partition
        for log in self.partitions():
            fill_partition(log)

    def partitions(self) -> list[SimulatedPartition]:
        return [log for logs in self.topics.values() for log in logs]

    def describe(self, name: str) -> TopicDescription:
        """Return a topic as a client would get it now."""
        rows = tuple(log.row(index) for index, log in enumerate(self.topics[name]))
        return TopicDescription(name, self.topic_ids[name], name in self.internal, rows)

    def topic(self, name: str) -> Topic:
        """Return a topic as a cluster snapshot would hold it now."""
        return Topic(name, self.topic_ids[name], False, build_table(self.describe(name).partitions))

    def move_leaders(self) -> None:
        """Move every partition to the next broker."""
        for log in self.partitions():
            log.elect(log.leader % len(self.brokers) + 1)

    def _new_topic_id(self) -> bytes:
        return next(self._ids).to_bytes(16)

    def _topic_named_by(self, topic_id: UUID | None) -> str | None:
        wanted = topic_id and topic_id.bytes
        return next((name for name in self.topics if self.topic_ids[name] == wanted), None)

    def _find_partition(self, name: str | None, index: int) -> SimulatedPartition | None:
        logs = self.topics.get(name, ())
        return logs[index] if index < len(logs) else None
