"""The cached state of each topic, and the bulk requests that read it again. No I/O."""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from typing import Final, NamedTuple

from ktui.adapters.cluster.events import TopicState
from ktui.adapters.cluster.partitions import count_partitions
from ktui.adapters.cluster.reassigning import AddingReplicas
from ktui.adapters.cluster.topic_names import INTERNAL_TOPICS
from ktui.adapters.zookeeper.decode import TOPICS
from ktui.adapters.zookeeper.interned import Interned
from ktui.frozen import frozen

NODES_PER_REQUEST: Final = 2_000
"""The size of one request. It takes a server about 6 ms, and is far below its 1 MB limit even with long names."""


_state_suffixes: Final = Interned[int, str]("{}/state".format)


@dataclass(slots=True, eq=False)
class KnownTopic:
    """The last state of a topic that was read from ZooKeeper."""

    name: str
    id: bytes | None = None
    version: tuple[int, int] = (-1, -1)
    """The czxid and data version of the topic's znode."""
    table: bytes = b""
    moving: tuple[int, ...] = ()
    is_deleting: bool = False
    is_reported: bool = False
    """Whether the topic has been reported at least once."""
    group: NodeGroup | None = None
    newest: int = -1
    """The highest mzxid among the topic's znodes that were read."""
    written_at: float | None = None
    """The time of the write that `newest` identifies."""
    adding: AddingReplicas = ()

    @property
    def partitions(self) -> int:
        """Return the number of partitions."""
        return count_partitions(self.table)

    def put_table(self, table: bytes) -> None:
        """Replace the partition table, but keep the existing object if the two are equal."""
        if table != self.table:
            self.table = table

    def state(self) -> TopicState:
        """Return the topic as an immutable `TopicState`."""
        return TopicState(
            self.name,
            self.id,
            self.name in INTERNAL_TOPICS,
            self.table,
            self.moving,
            self.is_deleting,
            adding=self.adding,
        )


@dataclass(slots=True, eq=False)
class NodeGroup:
    """A group of topics that are read with one request, or a single large topic that needs several."""

    records: list[KnownTopic] = field(default_factory=list)
    nodes: int = 0
    hashes: dict[int, int] = field(default_factory=dict)
    """The hash of the last response to each request, by the request's first partition."""
    is_due: bool = True
    """Whether the group has not been read since its topics changed."""

    def invalidate(self) -> None:
        """Clear the response hashes and mark the group as due, after its topics or partition counts changed."""
        self.hashes.clear()
        self.is_due = True


class TopicSpan(NamedTuple):
    """The partitions of one topic that a request reads."""

    record: KnownTopic
    rows: Sequence[int]
    """The partition indexes, in ascending order."""
    with_node: bool = True
    """Whether the topic's znode is read as well."""


@frozen
class NodesRequest:
    """A bulk request for topic znodes and partition states."""

    spans: tuple[TopicSpan, ...]
    group: NodeGroup | None = None
    """The group that the request reads, or None for an ad hoc request, whose response is always decoded."""

    def paths(self) -> list[str]:
        """Return the paths to read: the topics' znodes first, then all partition states."""
        topic_paths = [f"{TOPICS}/{record.name}" for record, _, with_node in self.spans if with_node]
        states: list[str] = []
        for record, rows, _ in self.spans:
            prefix = f"{TOPICS}/{record.name}/partitions/"
            states += [prefix + _state_suffixes[index] for index in rows]
        return topic_paths + states

    @property
    def size(self) -> int:
        """Return the number of znodes in the request."""
        return sum(len(span.rows) + span.with_node for span in self.spans)

    @property
    def mark(self) -> int:
        """Return the first partition index of the request, which identifies it within its group."""
        rows = self.spans[0].rows
        return rows[0] if rows else 0


def pack_requests(spans: Iterable[TopicSpan]) -> Iterator[NodesRequest]:
    """Pack topic spans into requests of about `NODES_PER_REQUEST` znodes each."""
    batch: list[TopicSpan] = []
    nodes = 0
    for span in spans:
        batch.append(span)
        nodes += len(span.rows) + 1
        if nodes >= NODES_PER_REQUEST:
            yield NodesRequest(tuple(batch))
            batch = []
            nodes = 0
    if batch:
        yield NodesRequest(tuple(batch))
