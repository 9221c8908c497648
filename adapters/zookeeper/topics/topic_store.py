"""Caches the topics read from ZooKeeper, and builds the requests that read them again. No I/O.

Topics are arranged in groups of about 2,000 znodes, and one request reads a group. The hash of each response is
kept, so an unchanged response needs no decoding. A partition costs no memory beyond its row in the topic's
table.
"""

from array import array
from collections.abc import Iterable, Iterator, Mapping, Sequence, Set
from dataclasses import dataclass, field
from functools import lru_cache
from operator import ge
from typing import Final

from ktui.adapters.cluster.events import TopicState
from ktui.adapters.cluster.partitions import NOT_LOADED, Column, column, count_partitions, raw_column
from ktui.adapters.cluster.replica_sets import EMPTY_REPLICA_SET
from ktui.adapters.common.errors import ProtocolError
from ktui.adapters.zookeeper.connection.wire import NO_NODE, ZNode, decode_node_batch
from ktui.adapters.zookeeper.decode import UnreadableNodeError
from ktui.adapters.zookeeper.topics.partition_states import PartitionStateColumns, decode_partition_states
from ktui.adapters.zookeeper.topics.topic_nodes import TopicNode, parse_topic_node, require_data
from ktui.adapters.zookeeper.topics.topic_records import (
    NODES_PER_REQUEST,
    KnownTopic,
    NodeGroup,
    NodesRequest,
    TopicSpan,
    pack_requests,
)

_MISSING: Final = [
    array("i", [value]).tobytes()
    for value in (NOT_LOADED, NOT_LOADED, EMPTY_REPLICA_SET, EMPTY_REPLICA_SET, EMPTY_REPLICA_SET, -1)
]
"""The cell of each column for a partition that is not loaded."""


@dataclass(slots=True)
class ReadOutcome:
    """The changes that one response made to the topic store."""

    changed: list[TopicState] = field(default_factory=list)
    """The changed topics, ordered by their last write."""
    written: list[tuple[int, float | None]] = field(default_factory=list)
    """The transaction ID and time of the last write to each topic in `changed`."""
    unsettled: set[str] = field(default_factory=set)
    """The topics with a partition whose state does not exist yet, or was not requested because the topic grew."""
    vanished: list[str] = field(default_factory=list)
    """The topics whose znode has been deleted."""
    missing: dict[str, set[int]] = field(default_factory=dict)
    """The partitions that were not requested because their topic grew or was recreated."""


class TopicStore:
    """A cache of all topics by name, which builds bulk read requests and applies their responses."""

    def __init__(self) -> None:
        self._records: dict[str, KnownTopic] = {}
        self._groups: list[NodeGroup] = []
        self.unreadable: dict[str, str] = {}
        """The reason why a topic is unreadable, by name. Such a topic keeps its last state."""

    def __len__(self) -> int:
        return len(self._records)

    def __contains__(self, name: object) -> bool:
        return name in self._records

    def compare(self, listed: Iterable[str]) -> tuple[set[str], set[str]]:
        """Return the names in `listed` that are new, and the stored names that it lacks."""
        names = set(listed)
        return names - self._records.keys(), self._records.keys() - names

    def add(self, name: str, node: ZNode) -> None:
        """Add a new topic from its znode, without partition states. An unreadable topic is not added."""
        record = KnownTopic(name)
        if name not in self._records and self._apply_topic_node(record, node):
            self._records[name] = record
            self._add_to_group(record)

    def remove(self, names: Iterable[str]) -> None:
        """Remove deleted topics from the store."""
        for name in names:
            record = self._records.pop(name, None)
            self.unreadable.pop(name, None)
            if record is not None:
                self._remove_from_group(record)

    def forget_versions(self) -> None:
        """Reset all versions and hashes, so that any later response counts as newer.

        Use this when the ZooKeeper data was replaced, because its transaction IDs start again.
        """
        for record in self._records.values():
            record.version = (-1, -1)
        for group in self._groups:
            group.hashes.clear()

    def mark_deleting(self, names: Iterable[str]) -> list[TopicState]:
        """Mark exactly these topics as being deleted, and return the topics whose mark changed."""
        marked = set(names)
        changed = [
            record for record in self._records.values() if record.is_deleting != (record.name in marked)
        ]
        for record in changed:
            record.is_deleting = not record.is_deleting
        return [record.state() for record in changed]

    # -- requests ---------------------------------------------------------------------------------------

    def all_requests(self) -> Iterator[NodesRequest]:
        """Yield the requests that read every topic. Topics may be added or removed during iteration."""
        for group in list(self._groups):
            yield from self._group_requests(group)

    def due_requests(self, *, with_last: bool = True) -> Iterator[NodesRequest]:
        """Yield the requests for the groups that have not been read since their topics changed.

        Set `with_last` to False to skip the last group, which may still be filling.
        """
        for group in [group for group in self._groups[: None if with_last else -1] if group.is_due]:
            yield from self._group_requests(group)

    def requests_for_topics(self, names: Iterable[str], most_nodes: int) -> Iterator[NodesRequest]:
        """Yield requests for all partitions of the named topics, up to `most_nodes` znodes in total."""
        spans: list[TopicSpan] = []
        for record in filter(None, map(self._records.get, names)):
            for start in range(0, max(record.partitions, 1), NODES_PER_REQUEST):
                rows = range(start, min(start + NODES_PER_REQUEST, record.partitions))
                most_nodes -= len(rows) + 1
                if most_nodes < 0:
                    break
                spans.append(TopicSpan(record, rows, start == 0))
        yield from pack_requests(spans)

    def requests_for_partitions(self, rows: Mapping[str, Set[int]]) -> Iterator[NodesRequest]:
        """Yield requests for specific partitions, given by topic name.

        Each topic's znode is read too, to detect whether the topic was recreated.
        """
        spans: list[TopicSpan] = []
        for name, partitions in rows.items():
            record = self._records.get(name)
            if record is not None:
                ordered = sorted(partitions)
                starts = range(0, max(len(ordered), 1), NODES_PER_REQUEST)
                spans += [TopicSpan(record, ordered[first : first + NODES_PER_REQUEST]) for first in starts]
        yield from pack_requests(spans)

    def _group_requests(self, group: NodeGroup) -> Iterator[NodesRequest]:
        """Yield the requests that read one group, and mark the group as no longer due."""
        group.is_due = False
        if len(group.records) > 1:
            spans = tuple(TopicSpan(record, range(record.partitions)) for record in group.records)
            yield NodesRequest(spans, group)
            return
        for record in tuple(group.records):
            for start in range(0, max(record.partitions, 1), NODES_PER_REQUEST):
                rows = range(start, min(start + NODES_PER_REQUEST, record.partitions))
                yield NodesRequest((TopicSpan(record, rows, start == 0),), group)

    def _add_to_group(self, record: KnownTopic) -> None:
        """Add a topic to the last group, or to a new group if it does not fit."""
        nodes = record.partitions + 1
        group = self._groups[-1] if self._groups else None
        if group is None or (group.records and group.nodes + nodes > NODES_PER_REQUEST):
            group = NodeGroup()
            self._groups.append(group)
        group.records.append(record)
        group.nodes += nodes
        group.invalidate()
        record.group = group

    def _remove_from_group(self, record: KnownTopic) -> None:
        """Remove a topic from its group, and drop the group if it becomes empty."""
        group = record.group
        if group is None:
            return
        record.group = None
        group.records.remove(record)
        group.nodes -= record.partitions + 1
        group.invalidate()
        if not group.records:
            self._groups.remove(group)

    # -- responses --------------------------------------------------------------------------------------

    def apply_response(self, question: NodesRequest, answer: bytes) -> ReadOutcome:
        """Apply a response to the store and return the changes. Raises ProtocolError if it does not match the
        request.
        """
        outcome = ReadOutcome()
        group = question.group
        response_hash = hash(answer)
        if group is not None and group.hashes.get(question.mark) == response_hash:
            return outcome
        topic_nodes, offset = decode_node_batch(answer, most=sum(span.with_node for span in question.spans))
        states = decode_partition_states(answer, offset)
        expected = question.size
        if len(topic_nodes) + len(states.leaders) != expected:
            raise ProtocolError(
                f"ZooKeeper returned {len(topic_nodes) + len(states.leaders)} of {expected} requested znodes"
            )
        nodes = iter(topic_nodes)
        first = 0
        changed = list[KnownTopic]()
        for record, rows, with_node in question.spans:
            last = first + len(rows)
            node = next(nodes) if with_node else None
            is_current = self._records.get(record.name) is record
            if is_current and self._apply_topic(record, node, rows, states.part(first, last), outcome):
                changed.append(record)
            first = last
        if group is not None and not outcome.unsettled:
            group.hashes[question.mark] = response_hash
        changed.sort(key=lambda record: record.newest)
        outcome.changed = [record.state() for record in changed]
        outcome.written = [(record.newest, record.written_at) for record in changed]
        return outcome

    def _apply_topic(
        self,
        record: KnownTopic,
        node: ZNode | None,
        rows: Sequence[int],
        states: PartitionStateColumns,
        outcome: ReadOutcome,
    ) -> bool:
        """Apply one topic's znode and partition states. Return whether the topic changed or has not been
        reported yet.
        """
        before = (record.id, record.table, record.moving, record.adding)
        partitions = record.partitions
        incarnation = record.version[0]
        if node is not None and not self._apply_topic_node(record, node):
            outcome.vanished += [record.name] if node.error == NO_NODE else []
            return False
        if record.partitions != partitions:
            self._resize_group(record, partitions)
            outcome.unsettled.add(record.name)
        if record.partitions != partitions or record.version[0] != incarnation:
            outcome.missing[record.name] = set(range(record.partitions)).difference(rows)
        if self._apply_states(record, rows, states):
            outcome.unsettled.add(record.name)
        if record.is_reported and (record.id, record.table, record.moving, record.adding) == before:
            return False
        record.is_reported = True
        return True

    def _apply_topic_node(self, record: KnownTopic, node: ZNode) -> bool:
        """Update a record from the topic's znode, and return whether the record now matches that znode."""
        if node.error == NO_NODE:
            self.unreadable.pop(record.name, None)
            return False
        version = (node.czxid, node.version)
        if not node.error and version <= record.version:
            # An older version is stale, so its states are not applied either.
            return version == record.version
        try:
            decoded = parse_topic_node(record.name, require_data(node))
        except UnreadableNodeError as error:
            self.unreadable[record.name] = f"{record.name}: {error}"
            return False
        self.unreadable.pop(record.name, None)
        is_new = node.czxid != record.version[0]
        record.newest = -1 if is_new else record.newest
        _record_write(record, node.mzxid, node.mtime)
        record.version = version
        record.id = decoded.id
        record.moving = decoded.moving
        record.adding = decoded.adding
        record.table = _with_assignment(b"" if is_new else record.table, decoded)
        return True

    def _resize_group(self, record: KnownTopic, before: int) -> None:
        """Update a group's size after a topic's partition count changed, and move the topic if the group overflows."""
        group = record.group
        if group is None:
            return
        group.nodes += record.partitions - before
        group.invalidate()
        if group.nodes > NODES_PER_REQUEST and len(group.records) > 1:
            self._remove_from_group(record)
            self._add_to_group(record)

    def _apply_states(self, record: KnownTopic, rows: Sequence[int], states: PartitionStateColumns) -> bool:
        """Write partition states to a topic's table, and return whether any partition is still not loaded."""
        table = record.table
        is_complete = rows == range(record.partitions) and not states.faults
        if not is_complete or not all(map(ge, states.versions, column(table, Column.VERSION), strict=False)):
            return self._apply_states_by_row(record, rows, states)
        if rows:
            newest = max(states.written)
            _record_write(record, newest, states.mtimes[states.written.index(newest)])
        replicas = raw_column(table, Column.REPLICAS)
        offline = raw_column(table, Column.OFFLINE)
        columns = (states.leaders, states.epochs, replicas, states.in_sync, offline, states.versions)
        record.put_table(b"".join(columns))
        self.unreadable.pop(record.name, None)
        return NOT_LOADED in states.leaders

    def _apply_states_by_row(
        self, record: KnownTopic, indexes: Sequence[int], states: PartitionStateColumns
    ) -> bool:
        """Write partition states row by row, and return whether any partition is still not loaded.

        This is the slow path for states that are incomplete, unreadable or older than the stored ones.
        """
        rows = record.partitions
        cells = array("i")
        cells.frombytes(record.table)
        epochs = rows * Column.LEADER_EPOCH
        in_sync = rows * Column.ISR
        versions = rows * Column.VERSION
        newest = record.newest
        *columns, faults = states
        for position, (row, state) in enumerate(zip(indexes, zip(*columns, strict=True), strict=True)):
            leader, epoch, isr, version, written, mtime = state
            if row >= rows or position in faults:
                continue
            if leader == NOT_LOADED:
                if record.is_deleting:
                    continue  # The last known state is more useful than a half-deleted one.
            elif version < cells[versions + row] and written <= newest:
                continue  # The state comes from a lagging server.
            cells[row] = leader
            cells[epochs + row] = epoch
            cells[in_sync + row] = isr
            cells[versions + row] = version
            _record_write(record, written, mtime)
        if faults:
            position, reason = max(faults.items())
            self.unreadable[record.name] = f"{record.name}-{indexes[position]}: {reason}"
        elif isinstance(indexes, range) and indexes.start == 0:
            self.unreadable.pop(record.name, None)
        record.put_table(cells.tobytes())
        return NOT_LOADED in cells[:rows]


def _record_write(record: KnownTopic, mzxid: int, mtime: int) -> None:
    """Store the transaction ID and time of a write if it is the topic's newest."""
    if mzxid > record.newest:
        record.newest = mzxid
        record.written_at = mtime / 1000 if mtime > 0 else None


def _with_assignment(table: bytes, node: TopicNode) -> bytes:
    """Return the partition table with the replica assignment of `node`.

    New partitions are added as not loaded, and surplus ones are dropped.
    """
    size = len(node.replicas)
    current_size = count_partitions(table)
    if not current_size:
        before, after = _unloaded_columns(size)
        return before + node.replicas.tobytes() + after
    parts: list[bytes] = []
    for column_id in Column:
        if column_id is Column.REPLICAS:
            parts.append(node.replicas.tobytes())
            continue
        parts.append(bytes(column(table, column_id)[:size]))
        if size > current_size:
            parts.append(_MISSING[column_id] * (size - current_size))
    return b"".join(parts)


@lru_cache(maxsize=1024)
def _unloaded_columns(size: int) -> tuple[bytes, bytes]:
    """Return the columns before and after the replicas column for a table of `size` unloaded partitions."""
    columns = [cell * size for cell in _MISSING]
    return b"".join(columns[: Column.REPLICAS]), b"".join(columns[Column.REPLICAS + 1 :])
