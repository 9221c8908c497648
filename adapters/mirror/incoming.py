"""The state of the flows into a cluster, as its copied heartbeats show it, and the problems that follow from it."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import field, replace
from typing import TYPE_CHECKING, Final

from ktui.adapters.cluster.mirror_topics import DEFAULT_SEPARATOR, MirrorLog
from ktui.adapters.groups.standby import CheckpointedGroups
from ktui.adapters.problems.limits import ProblemLimits
from ktui.adapters.problems.model import Problem, ProblemKind, ProblemSubject, Severity, SuggestedAction
from ktui.frozen import frozen

if TYPE_CHECKING:
    from ktui.adapters.records.decoding.mirror_records import FailedTask

MIRROR_FLOWS: Final = "mirror flows"
"""The name of the gap in `not_known` while a flow's heartbeats cannot be judged."""
STOPPED_AFTER_S: Final = 60.0
"""The age of the newest copied heartbeat from which a flow counts as stopped. By default, one is due every second."""
CLOCK_TOLERANCE_S: Final = 5.0
"""How far a timestamp may be in the future, and still show that something happened just now."""
ABANDONED_AFTER_S: Final = 7 * 86_400.0


@frozen
class FlowHeartbeat:
    """The newest heartbeat that was copied from one source. Times are in seconds since the epoch."""

    source: str
    written_at: float | None = None
    """Its timestamp, by MirrorMaker's clock, or None if the topic could not be read."""
    read_at: float = 0.0
    arrived_at: float | None = None
    """When ktui last saw a newer heartbeat arrive, or None if it never has."""
    first_read_at: float = 0.0
    separator: str = DEFAULT_SEPARATOR

    def followed_by(self, written_at: float, now: float) -> FlowHeartbeat:
        """Return the state after another read, whose newest heartbeat has this timestamp."""
        if self.written_at is None:
            return replace(self, written_at=written_at, read_at=now, first_read_at=now)
        arrived_at = self.arrived_at if written_at == self.written_at else now
        return replace(self, written_at=written_at, read_at=now, arrived_at=arrived_at)

    @property
    def age_s(self) -> float | None:
        """The age by the heartbeat's timestamp, but at least the time for which ktui has seen no newer one."""
        if self.written_at is None:
            return None
        return self.read_at - min(self.written_at, self.arrived_at or self.first_read_at)

    @property
    def is_running(self) -> bool | None:
        """Return whether heartbeats arrive. An old timestamp alone could come from a wrong clock or a late flow."""
        return self.has_arrived_within(STOPPED_AFTER_S)

    def has_arrived_within(self, limit_s: float) -> bool | None:
        """Return whether a heartbeat arrived this recently, or None if only another read can tell."""
        if self.written_at is None:
            return None
        if self.arrived_at is not None:
            return self.read_at - self.arrived_at < limit_s
        if (self.age_s or 0.0) >= limit_s:
            return None if self.read_at == self.first_read_at else False
        return None if self.written_at > self.first_read_at + CLOCK_TOLERANCE_S else True


@frozen(eq=False)
class IncomingFlows:
    """The flows into a cluster, and the groups whose offsets they translate."""

    flows: tuple[FlowHeartbeat, ...] = ()
    checkpointed: CheckpointedGroups = field(default_factory=dict)
    failures: Mapping[str, tuple[FailedTask, ...] | None] = field(default_factory=dict)
    """The failed tasks by the source's alias, or None if the task states could not be read."""

    def is_known(self, limits: ProblemLimits) -> bool:
        """Return whether every flow could be judged, except for those whose problem the user ignores."""
        return all(
            flow.is_running is not None or limits.ignores(_stopped_flow(flow.source)) for flow in self.flows
        )

    def is_judged(self, source: str | None, log: MirrorLog) -> bool:
        """Return whether the heartbeats or task states of the flow from a source are known, or the flow is gone."""
        if log is MirrorLog.STATUS:
            return self.failures.get(source or "", ()) is not None
        return all(flow.is_running is not None for flow in self.flows if flow.source == source)

    def problems(self) -> Iterator[Problem]:
        """Yield a warning for each flow that has stopped or has a failed task, or a note if it stopped long ago."""
        abandoned = {flow.source for flow in self.flows if (flow.age_s or 0.0) >= ABANDONED_AFTER_S}
        for source, failures in self.failures.items():
            if failures and source not in abandoned:
                yield _failed_tasks(source, failures)
        for flow in self.flows:
            if flow.is_running is False:
                severity = Severity.NOTE if flow.source in abandoned else Severity.AMBER
                since = flow.arrived_at or min(flow.written_at or 0.0, flow.first_read_at)
                yield _stopped_flow(flow.source, severity, since)


def _failed_tasks(source: str, failures: tuple[FailedTask, ...]) -> Problem:
    more = f" ({len(failures) - 1} more failed)" if failures[1:] else ""
    return Problem(
        ProblemKind.MIRROR_TASK_FAILED,
        ProblemSubject(place=source),
        Severity.AMBER,
        None,
        next=SuggestedAction.CHECK_MIRROR,
        reason=failures[0].describe().rstrip(".") + more,
    )


def _stopped_flow(source: str, severity: Severity = Severity.AMBER, since: float | None = None) -> Problem:
    return Problem(
        ProblemKind.MIRROR_STOPPED,
        ProblemSubject(place=source),
        severity,
        since,
        next=SuggestedAction.CHECK_MIRROR,
        reason="no heartbeats arrive, so MirrorMaker or the source cluster is down",
    )


NO_FLOWS: Final = IncomingFlows()
