"""The topics as ZooKeeper told of them, and the questions that read them again. No I/O.

Topics stand in groups of about 2,000 nodes; a group is one question. Its answer is remembered as a hash, so an
answer that did not change costs no decoding, and nothing is kept for a partition but its row in the topic's table.
"""

from __future__ import annotations

from array import array
from collections.abc import Iterable, Iterator, Mapping, Sequence, Set
from dataclasses import dataclass, field
from functools import lru_cache
from operator import ge
from typing import Final

from ktui.adapters.cluster.events import TopicState
from ktui.adapters.cluster.partitions import NOT_LOADED, Column, column, count, raw_column
from ktui.adapters.cluster.replica_sets import EMPTY
from ktui.adapters.common.errors import ProtocolError
from ktui.adapters.zookeeper.connection.wire import NO_NODE, ZNode, some_nodes
from ktui.adapters.zookeeper.decode import UnreadableNode
from ktui.adapters.zookeeper.topics.partition_states import States, states_of
from ktui.adapters.zookeeper.topics.topic_nodes import TopicNode, readable, topic_of
from ktui.adapters.zookeeper.topics.topic_records import (
    NODES_AT_ONCE,
    KnownTopic,
    NodeGroup,
    NodesQuestion,
    TopicSpan,
    packed,
)

_MISSING: Final = [
    array("i", [value]).tobytes() for value in (NOT_LOADED, NOT_LOADED, EMPTY, EMPTY, EMPTY, -1)
]
"""A cell of each column for a partition that is not loaded."""


@dataclass(slots=True)
class ReadOutcome:
    """What an answer brought."""

    changed: list[TopicState] = field(default_factory=list)
    """In the order in which they were written last."""
    written: list[tuple[int, float | None]] = field(default_factory=list)
    """Of each of these: the transaction and the instant."""
    unsettled: set[str] = field(default_factory=set)
    """Topics with partitions whose state is not there yet, or was not asked for because the topic grew."""
    vanished: list[str] = field(default_factory=list)
    """Topics whose own node is gone."""
    missing: dict[str, set[int]] = field(default_factory=dict)
    """Partitions that were not asked for, because the topic grew or was made anew."""


class TopicStore:
    """All topics by name."""

    def __init__(self) -> None:
        self._records: dict[str, KnownTopic] = {}
        self._groups: list[NodeGroup] = []
        self.unreadable: dict[str, str] = {}
        """Reason by topic; such a topic stays as it was."""

    def __len__(self) -> int:
        return len(self._records)

    def __contains__(self, name: object) -> bool:
        return name in self._records

    def compare(self, listed: Iterable[str]) -> tuple[set[str], set[str]]:
        """The names that are new, and those that are gone."""
        names = set(listed)
        return names - self._records.keys(), self._records.keys() - names

    def add(self, name: str, node: ZNode) -> None:
        """A new topic by its own node; its partitions are not loaded yet. One that cannot be read is not added."""
        record = KnownTopic(name)
        if name not in self._records and self._take_node(record, node):
            self._records[name] = record
            self._place(record)

    def remove(self, names: Iterable[str]) -> None:
        """Topics that are gone."""
        for name in names:
            record = self._records.pop(name, None)
            self.unreadable.pop(name, None)
            if record is not None:
                self._displace(record)

    def forget_versions(self) -> None:
        """This is another ZooKeeper: its transactions are numbered anew, and whatever it tells is newer."""
        for record in self._records.values():
            record.version = (-1, -1)
        for group in self._groups:
            group.hashes.clear()

    def mark_deleting(self, names: Iterable[str]) -> list[TopicState]:
        """Exactly these are marked for deletion; gives the topics where that changed."""
        marked = set(names)
        changed = [
            record for record in self._records.values() if record.is_deleting != (record.name in marked)
        ]
        for record in changed:
            record.is_deleting = not record.is_deleting
        return [record.state() for record in changed]

    # -- questions --------------------------------------------------------------------------------------

    def questions(self) -> Iterator[NodesQuestion]:
        """All that there is, question by question; topics may come and go meanwhile."""
        for group in list(self._groups):
            yield from self._of_group(group)

    def unread(self, *, with_last: bool = True) -> Iterator[NodesQuestion]:
        """What was not asked for since topics came or went; the last group may still be filling."""
        for group in [group for group in self._groups[: None if with_last else -1] if group.is_due]:
            yield from self._of_group(group)

    def questions_for(self, names: Iterable[str], most_nodes: int) -> Iterator[NodesQuestion]:
        """These topics whole, as far as they need no more nodes than that."""
        spans: list[TopicSpan] = []
        for record in filter(None, map(self._records.get, names)):
            for start in range(0, max(record.partitions, 1), NODES_AT_ONCE):
                rows = range(start, min(start + NODES_AT_ONCE, record.partitions))
                most_nodes -= len(rows) + 1
                if most_nodes < 0:
                    break
                spans.append(TopicSpan(record, rows, start == 0))
        yield from packed(spans)

    def questions_of(self, rows: Mapping[str, Set[int]]) -> Iterator[NodesQuestion]:
        """Single partitions of topics by name; each topic's own node tells whether it is still the same topic."""
        spans: list[TopicSpan] = []
        for name, wanted in rows.items():
            record = self._records.get(name)
            if record is not None:
                ordered = sorted(wanted)
                starts = range(0, max(len(ordered), 1), NODES_AT_ONCE)
                spans += [TopicSpan(record, ordered[first : first + NODES_AT_ONCE]) for first in starts]
        yield from packed(spans)

    def _of_group(self, group: NodeGroup) -> Iterator[NodesQuestion]:
        group.is_due = False
        if len(group.records) > 1:
            spans = tuple(TopicSpan(record, range(record.partitions)) for record in group.records)
            yield NodesQuestion(spans, group)
            return
        for record in tuple(group.records):
            for start in range(0, max(record.partitions, 1), NODES_AT_ONCE):
                rows = range(start, min(start + NODES_AT_ONCE, record.partitions))
                yield NodesQuestion((TopicSpan(record, rows, start == 0),), group)

    def _place(self, record: KnownTopic) -> None:
        nodes = record.partitions + 1
        group = self._groups[-1] if self._groups else None
        if group is None or (group.records and group.nodes + nodes > NODES_AT_ONCE):
            group = NodeGroup()
            self._groups.append(group)
        group.records.append(record)
        group.nodes += nodes
        group.changed()
        record.group = group

    def _displace(self, record: KnownTopic) -> None:
        group = record.group
        if group is None:
            return
        record.group = None
        group.records.remove(record)
        group.nodes -= record.partitions + 1
        group.changed()
        if not group.records:
            self._groups.remove(group)

    # -- answers ----------------------------------------------------------------------------------------

    def take(self, question: NodesQuestion, answer: bytes) -> ReadOutcome:
        """Put in an answer; ProtocolError when it does not fit the question."""
        outcome = ReadOutcome()
        group, mark = question.group, hash(answer)
        if group is not None and group.hashes.get(question.mark) == mark:
            return outcome
        own, offset = some_nodes(answer, most=sum(span.with_node for span in question.spans))
        states, wanted = states_of(answer, offset), question.size
        if len(own) + len(states.leaders) != wanted:
            raise ProtocolError(
                f"ZooKeeper returned {len(own) + len(states.leaders)} of {wanted} requested znodes"
            )
        nodes, first, changed = iter(own), 0, list[KnownTopic]()
        for record, rows, with_node in question.spans:
            last = first + len(rows)
            node = next(nodes) if with_node else None
            is_held = self._records.get(record.name) is record
            if is_held and self._take_topic(record, node, rows, states.part(first, last), outcome):
                changed.append(record)
            first = last
        if group is not None and not outcome.unsettled:
            group.hashes[question.mark] = mark
        changed.sort(key=lambda record: record.newest)
        outcome.changed = [record.state() for record in changed]
        outcome.written = [(record.newest, record.written_at) for record in changed]
        return outcome

    def _take_topic(
        self, record: KnownTopic, own: ZNode | None, rows: Sequence[int], states: States, outcome: ReadOutcome
    ) -> bool:
        """Whether anything of the topic is another now, or is to be told for the first time."""
        before = (record.id, record.table, record.moving)
        partitions, incarnation = record.partitions, record.version[0]
        if own is not None and not self._take_node(record, own):
            outcome.vanished += [record.name] if own.error == NO_NODE else []
            return False
        if record.partitions != partitions:
            self._resize(record, partitions)
            outcome.unsettled.add(record.name)
        if record.partitions != partitions or record.version[0] != incarnation:
            outcome.missing[record.name] = set(range(record.partitions)).difference(rows)
        if self._put(record, rows, states):
            outcome.unsettled.add(record.name)
        if record.is_told and (record.id, record.table, record.moving) == before:
            return False
        record.is_told = True
        return True

    def _take_node(self, record: KnownTopic, node: ZNode) -> bool:
        """Whether the record says now what the topic's own node says."""
        if node.error == NO_NODE:
            self.unreadable.pop(record.name, None)
            return False
        version = (node.czxid, node.version)
        if not node.error and version <= record.version:
            return (
                version == record.version
            )  # an older one is of another time: its states are not taken either
        try:
            decoded = topic_of(record.name, readable(node))
        except UnreadableNode as error:
            self.unreadable[record.name] = f"{record.name}: {error}"
            return False
        self.unreadable.pop(record.name, None)
        is_new = node.czxid != record.version[0]
        record.newest = -1 if is_new else record.newest
        _note_write(record, node.mzxid, node.mtime)
        record.version, record.id, record.moving = version, decoded.id, decoded.moving
        record.table = _assigned(b"" if is_new else record.table, decoded)
        return True

    def _resize(self, record: KnownTopic, before: int) -> None:
        group = record.group
        if group is None:
            return
        group.nodes += record.partitions - before
        group.changed()
        if group.nodes > NODES_AT_ONCE and len(group.records) > 1:
            self._displace(record)
            self._place(record)

    def _put(self, record: KnownTopic, rows: Sequence[int], states: States) -> bool:
        """Put states into the record's table; gives whether any partition of it is not loaded."""
        table = record.table
        is_whole = rows == range(record.partitions) and not states.faults
        if not is_whole or not all(map(ge, states.versions, column(table, Column.VERSION))):
            return self._patch(record, rows, states)
        if rows:
            newest = max(states.written)
            _note_write(record, newest, states.mtimes[states.written.index(newest)])
        replicas, offline = raw_column(table, Column.REPLICAS), raw_column(table, Column.OFFLINE)
        columns = (states.leaders, states.epochs, replicas, states.in_sync, offline, states.versions)
        record.put_table(b"".join(columns))
        self.unreadable.pop(record.name, None)
        return NOT_LOADED in states.leaders

    def _patch(self, record: KnownTopic, indexes: Sequence[int], states: States) -> bool:
        """The same row by row: some are missing, cannot be read or are older than what is held."""
        rows, cells = record.partitions, array("i")
        cells.frombytes(record.table)
        epochs, in_sync, versions = rows * Column.LEADER_EPOCH, rows * Column.ISR, rows * Column.VERSION
        newest = record.newest
        *columns, faults = states
        for place, (row, state) in enumerate(zip(indexes, zip(*columns, strict=True), strict=True)):
            leader, epoch, isr, version, written, mtime = state
            if row >= rows or place in faults:
                continue
            if leader == NOT_LOADED:
                if record.is_deleting:
                    continue  # how it was is of more use than that its end has begun
            elif version < cells[versions + row] and written <= newest:
                continue  # from a server that lags behind
            cells[row], cells[epochs + row], cells[in_sync + row] = leader, epoch, isr
            cells[versions + row] = version
            _note_write(record, written, mtime)
        if faults:
            place, reason = max(faults.items())
            self.unreadable[record.name] = f"{record.name}-{indexes[place]}: {reason}"
        elif isinstance(indexes, range) and indexes.start == 0:
            self.unreadable.pop(record.name, None)
        record.put_table(cells.tobytes())
        return NOT_LOADED in cells[:rows]


def _note_write(record: KnownTopic, written: int, mtime: int) -> None:
    if written > record.newest:
        record.newest, record.written_at = written, mtime / 1000 if mtime > 0 else None


def _assigned(table: bytes, node: TopicNode) -> bytes:
    """The table with the replicas of a topic's own node: rows are added as not loaded, or cut off."""
    size, held = len(node.replicas), count(table)
    if not held:
        before, after = _around_replicas(size)
        return before + node.replicas.tobytes() + after
    parts: list[bytes] = []
    for which in Column:
        if which is Column.REPLICAS:
            parts.append(node.replicas.tobytes())
            continue
        parts.append(bytes(column(table, which)[:size]))
        if size > held:
            parts.append(_MISSING[which] * (size - held))
    return b"".join(parts)


@lru_cache(maxsize=1024)
def _around_replicas(size: int) -> tuple[bytes, bytes]:
    """The columns before and behind the replicas of a topic of which no partition is loaded."""
    columns = [cell * size for cell in _MISSING]
    return b"".join(columns[: Column.REPLICAS]), b"".join(columns[Column.REPLICAS + 1 :])
