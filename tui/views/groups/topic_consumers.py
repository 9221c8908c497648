"""Finds the consumers of each topic and their problems in the loaded group and connector data, without any requests."""

from collections.abc import Mapping, Sequence
from typing import Final, NamedTuple

from ktui.adapters.cluster.topics import Topic
from ktui.adapters.common.formats import and_more
from ktui.adapters.common.steps import Steps
from ktui.adapters.connectors.model import CONNECT_NOT_CONFIGURED, SINK, ConnectorsSnapshot
from ktui.adapters.groups.model import GroupDetail, LagStatus
from ktui.adapters.groups.snapshot import EMPTY_GROUPS, GroupsSnapshot
from ktui.adapters.problems.model import Problem, ProblemKind, Severity
from ktui.adapters.problems.tracker import NOT_CHECKED, ProblemsSnapshot
from ktui.tui.cells.lag_cells import is_late
from ktui.tui.cells.names import names_or_count
from ktui.tui.lists.relations import has_all_group_offsets
from ktui.tui.problems.descriptions import SEVERITY_SIGN, SEVERITY_TONE
from ktui.tui.text.formats import UNKNOWN
from ktui.tui.text.sanitise import safe
from ktui.widgets.text.cells import Cell, TextRun, Tone

NO_GROUP: Final = "none"
MAX_NAMES: Final = 4
BATCH_SIZE: Final = 2_000
"""The number of group partitions to process before yielding to the event loop."""
_SEVERITY_RANK: Final = {severity: rank for rank, severity in enumerate(Severity)}
_PROBLEM_LABELS: Final = {
    ProblemKind.GROUP_LOSING_RECORDS: " losing records",
    ProblemKind.GROUP_STUCK: " stuck",
    ProblemKind.GROUP_BEHIND: " falling behind",
    ProblemKind.OPEN_TRANSACTION: " blocked",
    ProblemKind.CONNECTOR_FAILED: " failed",
    ProblemKind.TASK_FAILED: " failed",
}


class TopicConsumer(NamedTuple):
    """A group that consumes a topic, or a failed sink connector that should. `problem` is its problem on that topic."""

    name: str
    problem: Problem | None = None

    @property
    def is_connector(self) -> bool:
        return self.problem is not None and self.problem.subject.connector is not None

    @property
    def sign(self) -> TextRun:
        """Return the severity symbol of the consumer's problem, which is empty if it has none."""
        if self.problem is None:
            return TextRun("")
        return TextRun(SEVERITY_SIGN[self.problem.severity], SEVERITY_TONE[self.problem.severity])


class ConsumerIndex:
    """A point-in-time index of the consumers of every topic, with their problems."""

    def __init__(
        self,
        by_topic: Mapping[str, Sequence[str]],
        late: Mapping[str, frozenset[str]],
        problems: ProblemsSnapshot,
        connectors: ConnectorsSnapshot = CONNECT_NOT_CONFIGURED,
        *,
        is_complete: bool,
    ) -> None:
        self._by_topic = by_topic
        self._lagging_topics = late
        self._problems: dict[str, Problem] = {}
        for problem in problems.problems:
            group = problem.subject.group
            if group is not None and problem.severity is not Severity.NOTE:
                known = self._problems.get(group, problem)
                self._problems[group] = min(
                    known, problem, key=lambda candidate: _SEVERITY_RANK[candidate.severity]
                )
        connector_problems = {problem.subject.connector: problem for problem in problems.problems}
        self._sinks = [
            (connector, connector_problems[connector.key])
            for connector in connectors.unhealthy
            if connector.kind == SINK and connector.key in connector_problems
        ]
        """The failed sink connectors. They are tracked separately, because their groups may never have consumed
        anything.
        """
        self.is_complete = is_complete
        """Whether all groups are known, so that a group that is not listed for a topic does not consume it."""

    def for_topic(self, topic: str) -> list[TopicConsumer]:
        """Return the consumers of a topic, sorted by the severity of their problems and then by name."""
        sinks = [sink for sink in self._sinks if sink[0].uses_topic(topic) and topic != sink[0].dead_letters]
        sink_groups = {connector.group for connector, _ in sinks}
        consumers = [TopicConsumer(connector.key, problem) for connector, problem in sinks]
        consumers += [
            TopicConsumer(name, self._group_problem(name, topic))
            for name in self._by_topic.get(topic, ())
            if name not in sink_groups
        ]
        return sorted(consumers, key=_consumer_sort_key)

    def _group_problem(self, group: str, topic: str) -> Problem | None:
        """Return the group's worst problem, or None if it has none or lags only on other topics."""
        lagging = self._lagging_topics.get(group)
        return self._problems.get(group) if not lagging or topic in lagging else None

    def worst_first_rank(self, topic: Topic) -> int | None:
        """Return a sort key that puts topics whose consumers have problems first, and topics without any last."""
        consumers = self.for_topic(topic.name)
        if not consumers:
            return len(_SEVERITY_RANK) << 32 if self.is_complete else None
        return (_consumer_sort_key(consumers[0])[0] << 32) - len(consumers)

    def cell(self, topic: Topic) -> Cell:
        """Format the topic's consumers as a table cell, such as `✕ reports stuck, billing`.

        The cell says `none` only if all groups are known.
        """
        consumers = self.for_topic(topic.name)
        if not consumers:
            placeholder = "" if topic.belongs_to_kafka else NO_GROUP if self.is_complete else UNKNOWN
            return TextRun(placeholder, Tone.MUTED, value=() if self.is_complete else None)
        runs: list[TextRun] = []
        for consumer in consumers[:MAX_NAMES]:
            runs.append(TextRun(", ") if runs else TextRun("", value=tuple(each.name for each in consumers)))
            if consumer.problem is None:
                runs.append(TextRun(safe(consumer.name)))
                continue
            symbol = consumer.sign.text
            tone = consumer.sign.tone
            runs.append(TextRun(f"{symbol} {safe(consumer.name)}", tone))
            label = (
                " stopped"
                if consumer.problem.impact.members == 0
                else _PROBLEM_LABELS.get(consumer.problem.kind, "")
            )
            runs.append(TextRun(label, tone, is_spare=True))
        omitted = len(consumers) - MAX_NAMES
        cell = (*runs, TextRun(and_more(omitted))) if omitted > 0 else tuple(runs)
        return names_or_count(cell, [each.name for each in consumers], "group", consumers[0].sign)


def _consumer_sort_key(consumer: TopicConsumer) -> tuple[int, str]:
    """Return a sort key that puts consumers with the worst problems first, and then sorts by name."""
    return len(_SEVERITY_RANK) if consumer.problem is None else _SEVERITY_RANK[
        consumer.problem.severity
    ], consumer.name


UNKNOWN_CONSUMERS: Final = ConsumerIndex({}, {}, NOT_CHECKED, is_complete=False)


class _GroupTopics(NamedTuple):
    """The topics that one group consumes, and those on which it lags (`late`)."""

    detail: GroupDetail
    topics: tuple[str, ...]
    late: frozenset[str]


class ConsumerIndexer:
    """A builder of `ConsumerIndex` objects that re-examines only the groups whose details have changed."""

    def __init__(self) -> None:
        self._group_topics: dict[str, _GroupTopics] = {}
        self._by_topic: dict[str, list[str]] = {}
        self._seen: tuple[GroupsSnapshot, ProblemsSnapshot, ConnectorsSnapshot] = (
            EMPTY_GROUPS,
            NOT_CHECKED,
            CONNECT_NOT_CONFIGURED,
        )
        self._readers = UNKNOWN_CONSUMERS

    def update(
        self,
        groups: GroupsSnapshot,
        problems: ProblemsSnapshot,
        connectors: ConnectorsSnapshot = CONNECT_NOT_CONFIGURED,
    ) -> Steps[ConsumerIndex]:
        """Incrementally update and return the consumer index. It is reused if no input has changed."""
        if groups is not self._seen[0]:
            yield from self._index_groups(groups)
        inputs = (groups, problems, connectors)
        if any(current is not previous for current, previous in zip(inputs, self._seen, strict=True)):
            self._seen = inputs
            lagging = {name: entry.late for name, entry in self._group_topics.items() if entry.late}
            self._readers = ConsumerIndex(
                self._by_topic, lagging, problems, connectors, is_complete=has_all_group_offsets(groups)
            )
        return self._readers

    def _index_groups(self, groups: GroupsSnapshot) -> Steps[None]:
        """Incrementally rebuild the mapping from each topic to the groups that consume it."""
        by_topic: dict[str, list[str]] = {}
        processed = 0
        for name, detail in groups.details.items():
            entry = self._group_topics.get(name)
            if entry is None or entry.detail is not detail:
                entry = self._group_topics[name] = _group_topics(detail)
                processed += len(detail.partitions or ())
                if processed >= BATCH_SIZE:
                    processed = 0
                    yield
            for topic in entry.topics:
                by_topic.setdefault(topic, []).append(name)
        self._by_topic = by_topic
        self._group_topics = {
            name: entry for name, entry in self._group_topics.items() if name in groups.details
        }


def _group_topics(detail: GroupDetail) -> _GroupTopics:
    """Return the topics that a group consumes and those on which it lags or has lost records."""
    parts = detail.partitions or ()
    lagging = frozenset(
        part.topic for part in parts if part.status not in (None, LagStatus.OK) or part.lost or is_late(part)
    )
    return _GroupTopics(detail, tuple(dict.fromkeys(part.topic for part in parts)), lagging)
