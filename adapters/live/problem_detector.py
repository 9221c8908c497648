"""Runs the problem checks for the cluster, groups, connectors and transactions, and merges the results."""

from collections.abc import Callable, Iterator, Sequence
from math import inf
from operator import is_
from typing import Final

from ktui.adapters.brokers.latency.model import SlowBroker
from ktui.adapters.brokers.latency.problems import check_slow_brokers
from ktui.adapters.cluster.model import (
    MIN_ISR,
    NO_ZOOKEEPER,
    VERSIONS,
    BrokerState,
    ClusterSnapshot,
    Mode,
    is_same_except_quorum,
)
from ktui.adapters.cluster.problems.brokers import (
    check_cluster_mismatch,
    check_cluster_unreachable,
    check_cut_off_brokers,
    check_down_brokers,
    check_missing_listeners,
    check_shared_addresses,
    check_silent_brokers,
    mark_if_starting,
    mark_if_zookeeper_suspected,
)
from ktui.adapters.cluster.problems.catching_up import CatchUpProblems
from ktui.adapters.cluster.problems.controllers import check_controllers, suspect_combined_nodes
from ktui.adapters.cluster.problems.flapping import FlappingBrokers
from ktui.adapters.cluster.problems.internal_topics import check_internal_topics
from ktui.adapters.cluster.problems.node_states import is_zookeeper_suspected
from ktui.adapters.cluster.problems.notes import (
    check_blocked_deletions,
    check_mixed_versions,
    check_preferred_leaders,
    check_single_replica_topics,
    check_unfinalized_upgrade,
)
from ktui.adapters.cluster.problems.reassignments import check_stalled_reassignments
from ktui.adapters.cluster.problems.replaced_disks import ReplacedDisks
from ktui.adapters.cluster.problems.saved_configs import with_config_age
from ktui.adapters.cluster.problems.storage import check_log_directories
from ktui.adapters.cluster.problems.unclean import UncleanProblems
from ktui.adapters.cluster.problems.warnings import check_certificate_expiry, check_leftover_throttles
from ktui.adapters.cluster.problems.wrong_addresses import check_wrong_addresses
from ktui.adapters.common.ui_priority import ScreenPriority
from ktui.adapters.connectors import problems as connector_problems
from ktui.adapters.connectors.model import CONNECT_NOT_CONFIGURED, ConnectorsSnapshot
from ktui.adapters.groups.snapshot import EMPTY_GROUPS, GroupsSnapshot
from ktui.adapters.live.feasible_steps import with_feasible_step
from ktui.adapters.mirror.incoming import MIRROR_FLOWS, NO_FLOWS
from ktui.adapters.problems.limits import NO_LIMITS, ProblemLimits
from ktui.adapters.problems.model import Problem
from ktui.adapters.problems.tracker import ProblemsSnapshot, ProblemTracker
from ktui.adapters.transactions.model import NOT_SCANNED, TRANSACTIONS, TransactionsSnapshot
from ktui.adapters.transactions.problems import TransactionProblems
lazy from ktui.adapters.groups.problems import GroupProblems

TIME_DEPENDENT_CHECKS: Final[tuple[Callable[[ClusterSnapshot], Iterator[Problem]], ...]] = (
    check_controllers,
    check_certificate_expiry,
)
"""The checks that depend on the time, or on the controllers' positions in the constantly growing metadata log."""
CLUSTER_CHECKS: Final[tuple[Callable[[ClusterSnapshot], Iterator[Problem]], ...]] = (
    check_cluster_unreachable,
    check_silent_brokers,
    check_cluster_mismatch,
    check_down_brokers,
    check_missing_listeners,
    check_cut_off_brokers,
    check_shared_addresses,
    check_wrong_addresses,
    check_log_directories,
    check_internal_topics,
    check_leftover_throttles,
    check_mixed_versions,
    check_unfinalized_upgrade,
    check_preferred_leaders,
)
MAX_NAMED_BROKERS: Final = 3
"""The maximum number of unresponsive brokers to name. Above this, only their count is given."""
TOPIC_CHECKS: Final[tuple[Callable[[ClusterSnapshot, ProblemLimits], Iterator[Problem]], ...]] = (
    check_stalled_reassignments,
    check_single_replica_topics,
    check_blocked_deletions,
)
"""The per-topic checks. Each combines its excess topics into one problem, leaving out those that the user ignores."""


class ProblemDetector:
    """A detector that runs all problem checks on a cluster's state, skipping the parts that have not changed."""

    def __init__(self, screen: ScreenPriority | None = None) -> None:
        self.limits = NO_LIMITS
        """The limits that the user has set."""
        self.unclean = UncleanProblems()
        self.slow_brokers: tuple[SlowBroker, ...] = ()
        self.flows = NO_FLOWS
        self._screen = screen or ScreenPriority()
        self._tracker = ProblemTracker()
        self._catching_up = CatchUpProblems()
        self._flapping = FlappingBrokers()
        self._disks = ReplacedDisks()
        self._groups: GroupProblems | None = None
        self._transactions = TransactionProblems()
        self._last_inputs: tuple[object, ...] = ()
        self.changes_at = inf
        """The time when the problems will next change without any new data, in seconds since the epoch."""
        self._checked_snapshot: ClusterSnapshot | None = None
        self._cluster_problems: list[Problem] = []

    def check(
        self,
        snapshot: ClusterSnapshot,
        groups: GroupsSnapshot = EMPTY_GROUPS,
        connectors: ConnectorsSnapshot = CONNECT_NOT_CONFIGURED,
        transactions: TransactionsSnapshot = NOT_SCANNED,
        *,
        now: float,
    ) -> ProblemsSnapshot:
        """Return the current problems of the cluster and of its groups, connectors and transactions.

        `now` is in seconds since the epoch.
        """
        inputs = (snapshot, groups, connectors, transactions, self.slow_brokers, self.flows)
        is_same = len(self._last_inputs) == len(inputs) and all(
            map(is_, self._last_inputs, inputs, strict=False)
        )
        if is_same and now < self.changes_at:
            return self._tracker.view
        if now >= self._catching_up.expires_at:
            self._checked_snapshot = None
        if self._checked_snapshot is not snapshot:
            self._check_snapshot(snapshot, now)
        self.changes_at = connector_problems.next_escalation_time(connectors, now)
        self._last_inputs = inputs
        found = [
            with_feasible_step(snapshot, problem)
            for check in TIME_DEPENDENT_CHECKS
            for problem in check(snapshot)
        ]
        found += (
            mark_if_zookeeper_suspected(snapshot, mark_if_starting(snapshot, problem))
            for problem in self._cluster_problems
        )
        found += self.unclean.current(snapshot.unclean_elections, self.limits, now)
        found += connector_problems.connector_problems(connectors, now)
        found += check_slow_brokers(self.slow_brokers, snapshot)
        found += self.flows.problems()
        found = self._disks.add_to(found, snapshot, now, self.unclean.keep_s)
        found = self._flapping.add_to(found, snapshot, now)
        found, ages_at = with_config_age(found, snapshot, now)
        expiries = (ages_at, self.unclean.changes_at, self._disks.changes_at, self._flapping.changes_at)
        self.changes_at = min(self.changes_at, self._catching_up.expires_at, *expiries)
        found += self._transactions.current(transactions, self.limits)
        found += self._check_groups(snapshot, groups, connectors)
        gaps = [*_unchecked_parts(snapshot)]
        are_groups_known = groups is EMPTY_GROUPS if self._groups is None else self._groups.is_known
        gaps += () if are_groups_known else ("groups",)
        gaps += () if connector_problems.are_connectors_known(connectors) else ("connectors",)
        gaps += (TRANSACTIONS,) if transactions.keeps_failing else ()
        gaps += () if self.flows.is_known(self.limits) else (MIRROR_FLOWS,)
        return self._tracker.take(self.limits.filter_problems(found, now), gaps, now)

    def _check_groups(
        self, snapshot: ClusterSnapshot, groups: GroupsSnapshot, connectors: ConnectorsSnapshot
    ) -> list[Problem]:
        """Return the problems of the groups. Their detector is imported only once there is something to judge."""
        if self._groups is None:
            if not (groups.is_listed or groups.details):
                return []

            self._groups = GroupProblems()
        self._groups.limits = self.limits
        return self._groups.detect(groups, snapshot, connector_problems.problem_keys_by_group(connectors))

    def _check_snapshot(self, snapshot: ClusterSnapshot, now: float) -> None:
        """Rerun the cluster and topic checks, unless only the quorum has changed since the last snapshot."""
        self._disks.follow(snapshot, now)
        self._flapping.follow(snapshot, now)
        if self._checked_snapshot is None or not is_same_except_quorum(snapshot, self._checked_snapshot):
            paced = self._screen.iterate
            limits = self.limits
            found = [problem for check in paced(CLUSTER_CHECKS) for problem in check(snapshot)]
            found += self._catching_up.check(snapshot, limits, now)
            found += [problem for check in paced(TOPIC_CHECKS) for problem in check(snapshot, limits)]
            self._cluster_problems = [with_feasible_step(snapshot, problem) for problem in found]
        self._checked_snapshot = snapshot


def _unchecked_parts(snapshot: ClusterSnapshot) -> Sequence[str]:
    """Return the names of the parts of the cluster that could not be checked."""
    faults = (fault for fault in snapshot.faults if (fault.what, fault.where) != NO_ZOOKEEPER)
    gaps = [fault.what for fault in faults if fault.blocks]
    if not snapshot.brokers_loaded:
        gaps.append("brokers")
    gaps += _unresponsive_broker_labels(snapshot)
    if not snapshot.knows_topics or snapshot.topics.health.not_loaded:
        gaps.append("topics")
    elif snapshot.hides_topics:
        gaps.append("some topics")
    if snapshot.topics.health.without_replicas:
        gaps.append("replicas")
    is_min_isr_unread = any(fault.what == MIN_ISR for fault in snapshot.faults)
    if (is_min_isr_unread and not snapshot.knows_min_isr_counts) or snapshot.has_ambiguous_min_isr:
        gaps.append(MIN_ISR)
    if snapshot.controller is None and not snapshot.has_no_controller:
        gaps.append("controller")
    elif snapshot.mode is Mode.MIGRATING and snapshot.controller is not None and snapshot.quorum is None:
        gaps.append("quorum")  # `/controller` keeps naming a KRaft controller that has died.
    if is_zookeeper_suspected(snapshot):
        gaps.append("ZooKeeper")
    if snapshot.has_timed_out:
        gaps.append("data that timed out")
    return tuple(dict.fromkeys(gaps))


def _unresponsive_broker_labels(snapshot: ClusterSnapshot) -> Iterator[str]:
    """Yield a label for each broker that is reported as up but does not respond to ktui, or one count if there
    are many.
    """
    unresponsive = {fault.broker for fault in snapshot.faults if fault.what == VERSIONS}
    unresponsive.update(suspect_combined_nodes(snapshot))
    up = [broker.id for broker in snapshot.brokers if broker.state is BrokerState.UP]
    found = [f"broker {broker}" for broker in up if broker in unresponsive]
    yield from found if len(found) <= MAX_NAMED_BROKERS else (f"{len(found)} brokers",)
