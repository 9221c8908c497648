"""Finds the consumers of each topic and their problems in the loaded group and connector data, without any requests."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Final, NamedTuple

from ktui.adapters.cluster.topics import Topic
from ktui.adapters.connectors.model import NOT_ASKED, SINK, ConnectorsView
from ktui.adapters.groups.model import GroupDetail, LagStatus
from ktui.adapters.groups.view import EMPTY_GROUPS, GroupsView
from ktui.adapters.problems.book import NOT_LOOKED, ProblemsView
from ktui.adapters.problems.model import Kind, Problem, Severity
from ktui.tui.cells.lag_cells import is_late
from ktui.tui.lists.slices import Steps
from ktui.tui.problems.words import SEVERITY_SIGN, SEVERITY_TONE
from ktui.tui.text.formats import UNKNOWN
from ktui.tui.text.sanitise import safe
from ktui.widgets.text.cells import Cell, Run, Tone

NO_GROUP: Final = "none"
MOST_NAMED: Final = 4
AT_ONCE: Final = 2_000
"""The number of group partitions to process before yielding to the event loop."""
_OF_WORKERS: Final = ("connect", "sr")
"""The protocols of groups that only elect a leader: Kafka Connect and Schema Registry."""
_ORDER: Final = {severity: place for place, severity in enumerate(Severity)}
_WORDS: Final = {
    Kind.GROUP_LOSING_RECORDS: " losing records",
    Kind.GROUP_STUCK: " stuck",
    Kind.GROUP_BEHIND: " falling behind",
    Kind.OPEN_TRANSACTION: " blocked",
    Kind.CONNECTOR_FAILED: " failed",
    Kind.TASK_FAILED: " failed",
}


class Reader(NamedTuple):
    """A group that consumes a topic, or a failed sink connector that should. `problem` is its problem on that topic."""

    name: str
    problem: Problem | None = None

    @property
    def is_connector(self) -> bool:
        return self.problem is not None and self.problem.about.connector is not None

    @property
    def sign(self) -> Run:
        """Return the severity symbol of the consumer's problem, which is empty if it has none."""
        if self.problem is None:
            return Run("")
        return Run(SEVERITY_SIGN[self.problem.severity], SEVERITY_TONE[self.problem.severity])


class Readers:
    """A point-in-time index of the consumers of every topic, with their problems."""

    def __init__(
        self,
        by_topic: Mapping[str, Sequence[str]],
        late: Mapping[str, frozenset[str]],
        problems: ProblemsView,
        connectors: ConnectorsView = NOT_ASKED,
        *,
        is_complete: bool,
    ) -> None:
        self._by_topic = by_topic
        self._late = late
        self._problems: dict[str, Problem] = {}
        for problem in problems.problems:
            group = problem.about.group
            if group is not None and problem.severity is not Severity.NOTE:
                known = self._problems.get(group, problem)
                self._problems[group] = min(known, problem, key=lambda one: _ORDER[one.severity])
        wrong = {problem.about.connector: problem for problem in problems.problems}
        self._sinks = [
            (connector, wrong[connector.key])
            for connector in connectors.in_trouble
            if connector.kind == SINK and connector.key in wrong
        ]
        """The failed sink connectors. They are tracked separately, because their groups may never have consumed
        anything.
        """
        self.is_complete = is_complete
        """Whether all groups are known, so that a group that is not listed for a topic does not consume it."""

    def of(self, topic: str) -> list[Reader]:
        """Return the consumers of a topic, sorted by the severity of their problems and then by name."""
        sinks = [each for each in self._sinks if each[0].has(topic) and topic != each[0].dead_letters]
        theirs = {connector.group for connector, _ in sinks}
        found = [Reader(connector.key, problem) for connector, problem in sinks]
        found += [
            Reader(name, self._problem(name, topic))
            for name in self._by_topic.get(topic, ())
            if name not in theirs
        ]
        return sorted(found, key=_weight)

    def _problem(self, group: str, topic: str) -> Problem | None:
        """Return the group's worst problem, or None if it has none or lags only on other topics."""
        late = self._late.get(group)
        return self._problems.get(group) if not late or topic in late else None

    def cell(self, topic: Topic) -> Cell:
        """Format the topic's consumers as a table cell, such as `✕ reports stuck, billing`.

        The cell says `none` only if all groups are known.
        """
        found = self.of(topic.name)
        if not found:
            nobody = "" if topic.is_internal else NO_GROUP if self.is_complete else UNKNOWN
            return Run(nobody, Tone.MUTED)
        runs: list[Run] = []
        for reader in found[:MOST_NAMED]:
            runs.append(Run(", " if runs else ""))
            if reader.problem is None:
                runs.append(Run(safe(reader.name)))
                continue
            sign, tone = reader.sign.text, reader.sign.tone
            runs.append(Run(f"{sign} {safe(reader.name)}", tone))
            words = " stopped" if reader.problem.effect.members == 0 else _WORDS.get(reader.problem.kind, "")
            runs.append(Run(words, tone, is_spare=True))
        left = len(found) - MOST_NAMED
        return (*runs, Run(f" and {left:,} more")) if left > 0 else tuple(runs)


def _weight(reader: Reader) -> tuple[int, str]:
    """Return a sort key that puts consumers with the worst problems first, and then sorts by name."""
    return len(_ORDER) if reader.problem is None else _ORDER[reader.problem.severity], reader.name


NOT_KNOWN: Final = Readers({}, {}, NOT_LOOKED, is_complete=False)


class _Read(NamedTuple):
    """The topics that one group consumes, and those on which it lags (`late`)."""

    detail: GroupDetail
    topics: tuple[str, ...]
    late: frozenset[str]


class ReaderBook:
    """A builder of `ConsumerIndex` objects that re-examines only the groups whose details have changed."""

    def __init__(self) -> None:
        self._read: dict[str, _Read] = {}
        self._by_topic: dict[str, list[str]] = {}
        self._seen: tuple[GroupsView, ProblemsView, ConnectorsView] = (EMPTY_GROUPS, NOT_LOOKED, NOT_ASKED)
        self._readers = NOT_KNOWN

    def look(
        self, groups: GroupsView, problems: ProblemsView, connectors: ConnectorsView = NOT_ASKED
    ) -> Steps[Readers]:
        """Incrementally update and return the consumer index. It is reused if no input has changed."""
        if groups is not self._seen[0]:
            yield from self._take(groups)
        new = (groups, problems, connectors)
        if any(one is not seen for one, seen in zip(new, self._seen, strict=True)):
            self._seen = new
            late = {name: read.late for name, read in self._read.items() if read.late}
            self._readers = Readers(self._by_topic, late, problems, connectors, is_complete=knows_all(groups))
        return self._readers

    def _take(self, groups: GroupsView) -> Steps[None]:
        """Incrementally rebuild the mapping from each topic to the groups that consume it."""
        by_topic: dict[str, list[str]] = {}
        looked_at = 0
        for name, detail in groups.details.items():
            read = self._read.get(name)
            if read is None or read.detail is not detail:
                read = self._read[name] = _read(detail)
                looked_at += len(detail.parts or ())
                if looked_at >= AT_ONCE:
                    looked_at = 0
                    yield
            for topic in read.topics:
                by_topic.setdefault(topic, []).append(name)
        self._by_topic = by_topic
        self._read = {name: read for name, read in self._read.items() if name in groups.details}


def _read(detail: GroupDetail) -> _Read:
    """Return the topics that a group consumes and those on which it lags or has lost records."""
    parts = detail.parts or ()
    late = frozenset(
        part.topic for part in parts if part.status not in (None, LagStatus.OK) or part.lost or is_late(part)
    )
    return _Read(detail, tuple(dict.fromkeys(part.topic for part in parts)), late)


def knows_all(groups: GroupsView) -> bool:
    """Return whether the offsets of all consumer groups are loaded, so that no topic has unknown consumers."""
    if not groups.is_listed or groups.stale_coordinators or groups.faults:
        return False
    details = groups.details
    return all(
        (detail := details.get(name)) is not None and detail.parts is not None and not detail.is_partial
        for name, group in groups.by_name.items()
        if group.protocol not in _OF_WORKERS
    )
