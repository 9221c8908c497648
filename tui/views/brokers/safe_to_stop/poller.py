"""Keeps the safe-to-stop verdicts up to date.

A provisional verdict is computed immediately from the cluster state. It is confirmed once every broker has been
queried twice.
"""

import asyncio
from collections.abc import Callable, Mapping
from dataclasses import replace
from typing import Final

from textual.widget import Widget

from ktui.adapters.brokers.safe_to_stop.judge import assess_stop, combine_verdicts
from ktui.adapters.brokers.safe_to_stop.model import StopAssessment, StopVerdict
from ktui.adapters.brokers.safe_to_stop.probes import StopProbes
from ktui.adapters.brokers.safe_to_stop.stop_check import (
    MAX_CHECK_AGE_S,
    RECHECK_DELAY_S,
    StopCheck,
    as_unconfirmed,
)
from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.requests.describe_quorum import describe_quorum
from ktui.adapters.cluster.displaced_leaders import count_displaced_leaders
from ktui.adapters.cluster.model import ClusterSnapshot, Quorum, ReadFailure
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.problems.limits import ProblemLimits
from ktui.frozen import frozen
from ktui.tui.console.state import ConsoleState
from ktui.tui.views.periodic_reader import PeriodicReader
lazy from ktui.adapters.live.connect import LiveCluster

SNAPSHOT_PERIOD_S: Final = 1.0
QUORUM_TIMEOUT_S: Final = 2.0
DURATION_FACTOR: Final = 2.0
"""The minimum period of the broker queries, as a multiple of their duration.

Every broker returns all of its topics, so slow queries are repeated less often.
"""
OVERDUE_GRACE_S: Final = 2 * RECHECK_DELAY_S
"""This includes the delay that a check can spend waiting after the previous one."""
_FAILURE_NAME: Final = "safe-to-stop check"


@frozen
class StopVerdicts:
    """The safe-to-stop verdicts for each node on its own, and for the marked nodes together."""

    each: StopAssessment
    together: StopVerdict | None = None
    marks: frozenset[int] = frozenset()
    """The IDs of the nodes that `together` applies to."""


@frozen
class StopPollResult:
    """The safe-to-stop verdicts, with the snapshot that they were computed from.

    A "yes" is valid only once the brokers have confirmed it, as `is_sure` and `is_sure_together` indicate.
    """

    snapshot: ClusterSnapshot
    leaders_away: Mapping[int, int]
    verdicts: StopVerdicts
    is_sure: bool = False
    is_sure_together: bool = False


class StopVerdictPoller:
    """A poller that combines quick safe-to-stop verdicts from the snapshot with verdicts confirmed by the brokers.

    It sends requests only while its owner keeps refreshing it.
    """

    def __init__(self, state: ConsoleState, owner: Widget, changed: Callable[[], None]) -> None:
        self._state = state
        self._began_at = state.now()
        self._marks: frozenset[int] = frozenset()
        self._evaluated_for: tuple[ClusterSnapshot, frozenset[int]] | None = None
        """The snapshot and marks that were last evaluated, so that a large cluster is re-evaluated only on change."""
        self._checks: dict[frozenset[int] | None, StopCheck] = {}
        self._probes: StopProbes | None = None
        self._snapshot_reader: PeriodicReader[StopPollResult] = PeriodicReader(
            state, owner, changed, self._evaluate_current_snapshot, period_s=SNAPSHOT_PERIOD_S
        )
        self._broker_reader: PeriodicReader[StopVerdicts] = PeriodicReader(
            state, owner, changed, self._query_brokers, period_s=RECHECK_DELAY_S, rests=DURATION_FACTOR
        )

    def reset(self) -> None:
        """Discard the confirmed verdicts and the state of the checks, which are too old to trust, and start again."""
        self._began_at = self._state.now()
        self._checks = {}
        self._probes = None
        self._broker_reader.value = None
        self._snapshot_reader.invalidate()
        self._broker_reader.invalidate()

    def set_marked_nodes(self, marks: frozenset[int]) -> None:
        """Set the nodes that are also checked together. This takes effect only for two or more nodes."""
        if marks != self._marks:
            self._marks = marks
            self._snapshot_reader.invalidate()
            self._broker_reader.invalidate()

    def refresh_if_due(self) -> None:
        """Start the snapshot evaluation and the broker queries if they are due."""
        self._snapshot_reader.refresh_if_due()
        self._broker_reader.refresh_if_due()

    @property
    def error(self) -> AdapterError | None:
        """Return the error of the last broker query or snapshot evaluation, or None if both succeeded."""
        return self._broker_reader.error or self._snapshot_reader.error

    def faults(self) -> tuple[ReadFailure, ...]:
        """Return a read failure if the brokers could not be queried.

        It is reported even before the first response, because the provisional rows would only say "checking".
        """
        error = self._broker_reader.error
        if (
            error is not None
            and self._broker_reader.value is None
            and self._snapshot_reader.value is not None
        ):
            return (ReadFailure.from_error(_FAILURE_NAME, "cluster", error, self._began_at),)
        return self._broker_reader.faults(_FAILURE_NAME)

    @property
    def value(self) -> StopPollResult | None:
        """Return the latest verdicts, or None before the first evaluation.

        They are marked as confirmed only if the last broker query succeeded and is recent. A node that hangs
        delays the next query long before it fails anything, so that query must not be overdue either.
        """
        result = self._snapshot_reader.value
        confirmed = self._broker_reader.value
        is_stale = (self._broker_reader.age_s() or 0.0) > MAX_CHECK_AGE_S
        is_stale = is_stale or self._broker_reader.is_overdue(OVERDUE_GRACE_S)
        if result is None or confirmed is None or self._broker_reader.error is not None or is_stale:
            return result
        quick = result.verdicts
        each = tuple(
            merge_verdicts(verdict, confirmed.each.verdict_for(verdict.id)) for verdict in quick.each.verdicts
        )
        is_same = quick.marks == confirmed.marks
        together = (
            merge_verdicts(quick.together, confirmed.together)
            if quick.together and is_same
            else quick.together
        )
        verdicts = StopVerdicts(replace(quick.each, verdicts=each), together, quick.marks)
        return replace(result, verdicts=verdicts, is_sure=True, is_sure_together=is_same)

    async def _evaluate_current_snapshot(self, cluster: LiveCluster) -> StopPollResult:
        """Compute provisional verdicts from the current snapshot, or reuse them, and attach a fresh quorum state."""
        snapshot = cluster.publisher.snapshot()
        marks = self._marks
        result = self._snapshot_reader.value
        inputs = (snapshot, marks)
        if result is None or self._evaluated_for != inputs:
            result = await asyncio.to_thread(_evaluate_snapshot, snapshot, marks, cluster.target.limits)
            self._evaluated_for = inputs
        return replace(
            result, snapshot=replace(snapshot, quorum=await fetch_current_quorum(cluster, snapshot))
        )

    async def _query_brokers(self, cluster: LiveCluster) -> StopVerdicts:
        """Poll the brokers once, and return verdicts for each node and for the marked nodes together."""
        combined_nodes = _combined_nodes(self._marks)
        existing = self._checks
        node_sets = (None, combined_nodes) if combined_nodes else (None,)
        self._checks = {
            nodes: existing.get(nodes) or self._create_check(cluster, nodes) for nodes in node_sets
        }
        individual, *together = await asyncio.gather(*(check.check() for check in self._checks.values()))
        return StopVerdicts(
            individual,
            await asyncio.to_thread(combine_verdicts, together[0]) if together else None,
            combined_nodes,
        )

    def _create_check(self, cluster: LiveCluster, nodes: frozenset[int] | None) -> StopCheck:
        """Create a stop check for a set of nodes together, or for each node on its own if `nodes` is None."""
        snapshot = cluster.publisher.snapshot
        timeout_s = cluster.target.timeout_s
        self._probes = self._probes or StopProbes(cluster.pool, cluster.zookeeper, timeout_s=timeout_s)
        return StopCheck(
            cluster.pool,
            snapshot,
            nodes,
            limits=cluster.target.limits,
            timeout_s=timeout_s,
            probes=self._probes,
            polls_controllers=bool(cluster.target.bootstrap_controllers),
        )


def _combined_nodes(marks: frozenset[int]) -> frozenset[int]:
    """Return the marked nodes if there are at least two, or else an empty set."""
    return marks if len(marks) > 1 else frozenset()


async def fetch_current_quorum(cluster: LiveCluster, snapshot: ClusterSnapshot) -> Quorum | None:
    """Fetch the KRaft quorum state, falling back to the snapshot's on error. Return None if there is no quorum.

    A controller can restart within seconds, so the snapshot may miss the outage entirely.
    """
    if snapshot.quorum is None:
        return None
    client = KafkaClient(cluster.pool, timeout_s=QUORUM_TIMEOUT_S)
    try:
        return (await client.on_any_broker(ApiKey.DESCRIBE_QUORUM, describe_quorum)).quorum
    except AdapterError:
        return snapshot.quorum


def _evaluate_snapshot(
    snapshot: ClusterSnapshot, marks: frozenset[int], limits: ProblemLimits
) -> StopPollResult:
    """Compute provisional verdicts from a snapshot alone, for each node and for the marked nodes together."""
    combined_nodes = _combined_nodes(marks)
    together = (
        combine_verdicts(assess_stop(snapshot, combined_nodes, limits=limits)) if combined_nodes else None
    )
    return StopPollResult(
        snapshot,
        count_displaced_leaders(snapshot.topics),
        StopVerdicts(assess_stop(snapshot, limits=limits), together, combined_nodes),
    )


def merge_verdicts(quick: StopVerdict, from_brokers: StopVerdict | None) -> StopVerdict:
    """Combine the snapshot's verdict `quick` with the brokers' verdict `from_brokers`, preferring the brokers'.

    The snapshot's verdict wins if it is worse. It is returned as unconfirmed if the brokers gave
    no verdict, or if the node has gone down or come back since.
    """
    if from_brokers is None or quick.is_away is not from_brokers.is_away:
        return as_unconfirmed(quick)
    return quick if quick.is_worse_than(from_brokers) else from_brokers
