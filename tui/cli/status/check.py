"""Runs one health check for `ktui status` and derives the exit code."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Collection
from typing import TYPE_CHECKING, NamedTuple

from ktui.tui.cli.exits import ExitCode
from ktui.tui.cli.reports.gaps import failed_reads
lazy from ktui.adapters.client.connections.config import ConnectionConfig
lazy from ktui.adapters.cluster.misreported_brokers import never_reached_brokers
lazy from ktui.adapters.cluster.model import MIN_ISR, Mode
lazy from ktui.adapters.cluster.problems.brokers import is_drained
lazy from ktui.adapters.common.errors import FailureKind
lazy from ktui.adapters.connectors.model import CONNECT_NOT_CONFIGURED
lazy from ktui.adapters.groups.availability import OFFLINE_FAILURE_KEY
lazy from ktui.adapters.groups.jobs import JobKind
lazy from ktui.adapters.groups.snapshot import EMPTY_GROUPS
lazy from ktui.adapters.live.oneshot import Need, OpenCluster
lazy from ktui.adapters.live.problem_detector import ProblemDetector
lazy from ktui.adapters.problems.model import Problem, ProblemKind, Severity, SuggestedAction
lazy from ktui.tui.cli.status.connectors import add_cluster_details, fetch_connector_report
lazy from ktui.tui.cli.status.groups import check_groups

if TYPE_CHECKING:
    from ktui.adapters.cluster.model import ClusterSnapshot
    from ktui.adapters.groups.snapshot import GroupsSnapshot
    from ktui.adapters.problems.tracker import ProblemsSnapshot
    from ktui.tui.cli.status.connectors import ConnectorReport, ConnectorTimesCache


class StatusReport(NamedTuple):
    """The result of one health check of a cluster."""

    snapshot: ClusterSnapshot
    connectors: ConnectorReport | None
    groups: GroupsSnapshot
    wrong: ProblemsSnapshot
    """The problems that the check found."""

    def code(self, *, is_strict: bool) -> ExitCode:
        """Return the exit code for this report. With `is_strict`, doubts about ZooKeeper fail the check."""
        if unreachable_listeners(self.wrong) is not None:
            return ExitCode.NO_CONNECTION
        codes = {health_exit_code(self.snapshot, self.wrong)}
        if self.connectors is not None and self.connectors.reason is not None:
            codes.add(ExitCode.NO_CONNECTION)
        if self.groups.faults and _has_unread_groups(self.snapshot, self.groups):
            codes.add(ExitCode.INCOMPLETE)
        if is_strict and (_may_zookeeper_be_down(self.snapshot, self.wrong) or _lacks_min_isr(self.snapshot)):
            codes.add(ExitCode.NO_CONNECTION)
        return worst_code(codes)


async def check_status(
    target: ConnectionConfig,
    cluster: OpenCluster,
    watch: ProblemDetector,
    dated: ConnectorTimesCache,
    groups_s: float | None,
) -> StatusReport:
    """Check the cluster, its connectors and optionally its groups, and return the report.

    `watch` and `dated` carry state from one check to the next. Raises the same errors as
    `OpenCluster.snapshot`.
    """
    connectors_task = None if not target.connect else asyncio.create_task(_fetch_connectors(target))
    snapshot = await cluster.snapshot(needs=Need.HEALTH)
    connector_report = (
        None
        if connectors_task is None
        else await _add_cluster_details(await connectors_task, cluster, snapshot, dated)
    )
    connectors = CONNECT_NOT_CONFIGURED if connector_report is None else connector_report.view
    groups = EMPTY_GROUPS if groups_s is None else await _check_groups(cluster, snapshot, groups_s)
    return StatusReport(
        snapshot, connector_report, groups, watch.check(snapshot, groups, connectors, now=time.time())
    )


async def _fetch_connectors(target: ConnectionConfig) -> ConnectorReport:
    """Fetch the connector report, importing the connector code only when it is needed."""
    return await fetch_connector_report(target)


async def _check_groups(cluster: OpenCluster, snapshot: ClusterSnapshot, seconds: float) -> GroupsSnapshot:
    """Check the consumer groups, importing the group code only when it is needed."""
    return await check_groups(cluster, snapshot, seconds)


async def _add_cluster_details(
    report: ConnectorReport, cluster: OpenCluster, snapshot: ClusterSnapshot, dated: ConnectorTimesCache
) -> ConnectorReport:
    """Add departed workers and failure times to the connector report, importing that code only when it is needed."""
    return await add_cluster_details(report, cluster, snapshot, dated)


def _may_zookeeper_be_down(snapshot: ClusterSnapshot, problems: ProblemsSnapshot) -> bool:
    zookeeper = problems.of(ProblemKind.ZOOKEEPER_UNREACHABLE)
    is_unreachable = any(problem.affects_health and not problem.may_be_running for problem in zookeeper)
    return is_unreachable or snapshot.discovered_outage is not None


def _lacks_min_isr(snapshot: ClusterSnapshot) -> bool:
    """Return whether ZooKeeper has kept ktui from reading a min ISR that decides whether a topic accepts writes."""
    kinds = (FailureKind.WITHHELD, FailureKind.ZOOKEEPER_SUSPECTED, FailureKind.TIMEOUT)
    return snapshot.mode is not Mode.KRAFT and any(
        fault.what == MIN_ISR and fault.kind in kinds for fault in snapshot.faults
    )


def _has_unread_groups(snapshot: ClusterSnapshot, groups: GroupsSnapshot) -> bool:
    """Return whether a broker has failed to report on its groups, which may be stuck."""
    subjects = {*JobKind, OFFLINE_FAILURE_KEY[0]}
    never_reached = never_reached_brokers(snapshot.faults)
    return any(
        fault.what in subjects and fault.broker not in never_reached for fault in failed_reads(groups.faults)
    )


def worst_code(codes: Collection[ExitCode]) -> ExitCode:
    """Return the most serious exit code. A cluster that is known to be unhealthy outranks an unknown state."""
    return ExitCode.UNHEALTHY if ExitCode.UNHEALTHY in codes else max(codes)


def health_exit_code(snapshot: ClusterSnapshot, problems: ProblemsSnapshot) -> ExitCode:
    """Return the exit code for a cluster. An incomplete snapshot can only prove that the cluster is unhealthy.

    `problems` is the list of problems that is printed, so problems that the profile ignores do not count.
    """
    if unreachable_listeners(problems) is not None or problems.of(ProblemKind.CLUSTER_MISMATCH):
        return ExitCode.NO_CONNECTION
    if snapshot.authentication_fault is not None:
        return ExitCode.NO_CONNECTION
    if any(map(_fails_health_check, problems.problems)) or _is_controller_unreported(snapshot):
        return ExitCode.UNHEALTHY
    silent = [
        each for each in problems.of(ProblemKind.BROKER_NOT_RESPONDING) if _holds_replicas(snapshot, each)
    ]
    if any(problem.failure is FailureKind.REFUSED for problem in silent):
        return ExitCode.UNHEALTHY
    never_reached = never_reached_brokers(snapshot.faults)
    has_stopped = any(problem.subject.broker not in never_reached for problem in silent)
    return (
        ExitCode.NO_CONNECTION
        if has_stopped or snapshot.is_partial or snapshot.is_unanswered
        else ExitCode.DONE
    )


def unreachable_listeners(problems: ProblemsSnapshot) -> Problem | None:
    """Return the problem raised when no broker is reachable at its advertised address, or None if it is absent."""
    return next(
        (problem for problem in problems.problems if problem.next is SuggestedAction.CHECK_LISTENERS), None
    )


def _fails_health_check(problem: Problem) -> bool:
    """Return whether the problem is critical, or is one of the warnings that have exit code 1."""
    fatal = (
        ProblemKind.CLUSTER_UNREACHABLE,
        ProblemKind.NO_CONTROLLER,
        ProblemKind.BROKER_MISSING,
        ProblemKind.BROKER_CUT_OFF,
        ProblemKind.DUPLICATE_ADDRESS,
        ProblemKind.CONNECTOR_FAILED,
        ProblemKind.TASK_FAILED,
    )
    stops_clients = problem.impact.offline > 0 or problem.impact.refuse_writes > 0
    # Such a broker is fenced, but keeps directing its clients to itself.
    stops_clients |= problem.next is SuggestedAction.CHECK_QUORUM_ACCESS
    return problem.affects_health and (
        problem.severity is Severity.RED or problem.kind in fatal or stops_clients
    )


def _holds_replicas(snapshot: ClusterSnapshot, problem: Problem) -> bool:
    """Return whether the problem's broker may hold replicas."""
    return problem.subject.broker is not None and not is_drained(snapshot, problem.subject.broker)


def _is_controller_unreported(snapshot: ClusterSnapshot) -> bool:
    """Return whether there is neither a controller nor a reason for that, such as a missing permission."""
    is_unreported = snapshot.controller is None and snapshot.controller_reason is None
    return is_unreported and not snapshot.has_no_controller and not snapshot.is_partial
