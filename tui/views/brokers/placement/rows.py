"""Orders the topics of the placement map, worst first, and builds their rows on demand."""

from bisect import bisect_left
from collections import Counter
from collections.abc import Hashable, Sequence
from typing import Final, NamedTuple

from ktui.adapters.cluster.partition_states import State, summarize_topic
from ktui.adapters.cluster.partitions import partitions
from ktui.adapters.cluster.problems.stalls import Stalls
from ktui.adapters.cluster.topics import Topic, TopicChunk, TopicMap
from ktui.adapters.common.formats import counted
from ktui.adapters.common.steps import Steps, sorted_in_steps
from ktui.tui.cells.names import topic_names
from ktui.tui.cells.partition_cells import BrokerStates
from ktui.tui.lists.slices import run_steps_sync
from ktui.tui.text.partition_states import topic_state_text
from ktui.tui.text.sanitise import safe
from ktui.tui.views.brokers.placement import cells
from ktui.tui.views.brokers.placement.columns import Layout
from ktui.tui.views.brokers.placement.replicas import Role, RolesByBroker, count_topic, partition_roles
from ktui.widgets.tables.names import NamedRows, NameParts
from ktui.widgets.tables.rows import Row
from ktui.widgets.text.cells import Line, TextRun, Tone
from ktui.widgets.text.fitting import fit
from ktui.widgets.text.labels import Labels
from ktui.widgets.text.name_index import NameIndex

ALL_TOPICS: Final = ("all topics",)
"""The key of the row of totals. The key of any other row is its topic's name."""
_RANKS: Final = {
    **{state: rank for rank, state in enumerate(State, 1)},
    State.DELETING: len(State) + 1,
}
_SIGNS: Final = {Tone.BAD: "✕", Tone.WARN: "▲"}
_TOPICS_PER_STEP: Final = 32

type _SortKey = tuple[int, int, bool, str]


def _sort_key(topic: Topic, stalls: Stalls | None) -> _SortKey:
    """Order by the worst state, then by the number of partitions in it. Internal topics follow their equals."""
    state, count = summarize_topic(topic, stalls)
    return _RANKS[state], 0 if state is State.OK else -count, topic.belongs_to_kafka, topic.name


class WorstFirst:
    """A sorter of topics that examines only the chunks that have changed since its last run."""

    def __init__(self) -> None:
        self._stalls: Stalls | None = None
        self._by_chunk: dict[TopicChunk, list[_SortKey]] = {}
        self._order: Sequence[_SortKey] = ()

    def sort(self, topics: TopicMap, stalls: Stalls | None) -> Steps[Sequence[_SortKey]]:
        """Incrementally return the sorted keys of the topics."""
        known = self._by_chunk if stalls == self._stalls else {}
        if known and tuple(known) == topics.chunks:
            return self._order
        by_chunk = {chunk: known.get(chunk, []) for chunk in topics.chunks}
        for chunk, keys in by_chunk.items():
            for start in range(len(keys), len(chunk.topics), _TOPICS_PER_STEP):
                keys += (_sort_key(topic, stalls) for topic in chunk.topics[start : start + _TOPICS_PER_STEP])
                yield
        order = yield from sorted_in_steps(
            [key for keys in by_chunk.values() for key in keys], lambda key: key
        )
        self._stalls = stalls
        self._by_chunk = by_chunk
        self._order = order
        return order


class MapInput(NamedTuple):
    """Everything that the rows depend on. Rows are rebuilt only if it changes."""

    topics: TopicMap
    states: BrokerStates
    layout: Layout
    totals: RolesByBroker | None
    """The counts for the first row, or None to omit it."""


class PlacementRows(NamedRows):
    """The row model of the map. A topic's replicas are counted when its row is first needed."""

    def __init__(self, source: MapInput, order: Sequence[_SortKey]) -> None:
        self.source = source
        self._order = order
        self._first_topic = int(source.totals is not None)
        self._counts: dict[int, RolesByBroker] = {} if source.totals is None else {0: source.totals}
        self._prepared: dict[int, Row] = {}
        self._labels = Labels(NameIndex(topic_names(source.topics)))
        self.prefix = self._labels.prefix(source.layout.name_width - 1)
        """The start of all names, which the heading shows instead of the rows."""

    @property
    def count(self) -> int:
        return self._first_topic + len(self._order)

    def column_names(self, key: str) -> NameParts:
        """Return nothing, because the rows already have their labels."""
        return ()

    def index_of(self, key: Hashable) -> int | None:
        """Return the index of the row with this key, or None if there is none."""
        if not isinstance(key, str):
            return 0 if self._first_topic else None
        if (topic := self.source.topics.get(key)) is None:
            return None
        return self._first_topic + bisect_left(self._order, _sort_key(topic, self.source.states.stalls))

    def _topic_at(self, index: int) -> Topic | None:
        position = index - self._first_topic
        return self.source.topics.get(self._order[position][-1]) if position >= 0 else None

    def prepare_row(self, index: int) -> Steps[None]:
        """Incrementally build a row in advance, so that showing the model takes little time."""
        yield from self._count_row(index)
        self._prepared[index] = self.row(index)
        yield

    def _count_row(self, index: int) -> Steps[RolesByBroker]:
        """Incrementally count the replicas of a row, unless that has been done."""
        if index not in self._counts and (topic := self._topic_at(index)) is not None:
            self._counts[index] = yield from count_topic(topic, self.source.states)
        return self._counts[index]

    def counts(self, index: int, brokers: Sequence[int] | None = None) -> Counter[Role]:
        """Return the number of a row's replicas in each role, on these brokers or on all."""
        by_broker = run_steps_sync(self._count_row(index))
        total: Counter[Role] = Counter()
        for broker in by_broker if brokers is None else by_broker.keys() & brokers:
            total.update(by_broker[broker])
        return +total

    def row(self, index: int) -> Row:
        if index in self._prepared:
            return self._prepared[index]
        layout = self.source.layout
        topic = self._topic_at(index)
        drawn = (topic and self._partition_cells(topic)) or self._summary_cells(index)
        replicas = ((*layout.margin, *cell) for cell in drawn)
        if topic is None:
            size = TextRun(counted(self.source.topics.partition_count, "partition"), Tone.MUTED)
            return Row(ALL_TOPICS, (self._first_cell(TextRun("all topics", Tone.TITLE), size), *replicas))
        state = topic_state_text(topic, self.source.states.stalls)
        name = self._labels.label(safe(topic.name), layout.name_width - 1, self.prefix)
        first = self._first_cell(TextRun(name, Tone.MUTED if topic.belongs_to_kafka else Tone.NORMAL), state)
        return Row(topic.name, (first, *replicas), sign=TextRun(_SIGNS.get(state.tone, ""), state.tone))

    def _first_cell(self, name: TextRun, state: TextRun) -> Line:
        padded = TextRun(fit(name.text, self.source.layout.name_width), name.tone)
        return (padded, state) if self.source.layout.has_state else (padded,)

    def _partition_cells(self, topic: Topic) -> list[Line] | None:
        """Draw partition N at position N of each broker's cell, or return None if the partitions do not fit."""
        layout = self.source.layout
        # Without dividers, the gaps would make it hard to tell which column a symbol belongs to.
        if topic.partition_count > layout.cell_width or layout.has_groups or not layout.margin:
            return None
        roles = [dict(partition_roles(topic, each, self.source.states)) for each in partitions(topic.table)]
        return [cells.symbols(of.get(each.brokers[0]) for of in roles) for each in layout.columns]

    def _summary_cells(self, index: int) -> list[Line]:
        """Draw each column's replicas sorted by role: one symbol each if they fit, and otherwise as a bar."""
        layout = self.source.layout
        counts = [self.counts(index, each.brokers) for each in layout.columns]
        most = max((count.total() for count in counts), default=0)
        if most <= layout.cell_width and index >= self._first_topic:
            return [cells.symbols(sorted(count.elements())) for count in counts]
        return [cells.bar(count, most, layout.cell_width) for count in counts]
