"""One look of `ktui status` at a cluster, and the exit code that follows from it."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Collection
from typing import TYPE_CHECKING, NamedTuple

from ktui.tui.cli.exits import Exit

if TYPE_CHECKING:
    from ktui.adapters.cluster.model import ClusterSnapshot
    from ktui.adapters.connections.target import Target
    from ktui.adapters.groups.view import GroupsView
    from ktui.adapters.live.one_round import OpenCluster
    from ktui.adapters.live.problems import ProblemWatch
    from ktui.adapters.problems.book import ProblemsView
    from ktui.tui.cli.cluster.status_connectors import ConnectorsSeen, Dated


class Look(NamedTuple):
    """What one look at a cluster has found."""

    snapshot: ClusterSnapshot
    connectors: ConnectorsSeen | None
    groups: GroupsView
    wrong: ProblemsView

    def code(self, *, is_strict: bool) -> Exit:
        codes = {verdict(self.snapshot), Exit.DONE if self.connectors is None else self.connectors.verdict}
        return worst_code(codes | ({_strict_verdict(self.wrong, self.groups)} if is_strict else set()))


async def look_at(
    target: Target, cluster: OpenCluster, watch: ProblemWatch, dated: Dated, groups_s: float | None
) -> Look:
    """`watch` and `dated` remember from one look to the next. Errors as for `OpenCluster.snapshot`."""
    from ktui.adapters.connectors.model import NOT_ASKED
    from ktui.adapters.groups.view import EMPTY_GROUPS

    asking = None if not target.connect else asyncio.create_task(_connectors(target))
    snapshot = await cluster.as_reached(await cluster.snapshot())
    seen = None if asking is None else await _with_members(await asking, cluster, snapshot, dated)
    connectors = NOT_ASKED if seen is None else seen.view
    groups = EMPTY_GROUPS if groups_s is None else await _groups(cluster, snapshot, groups_s)
    return Look(snapshot, seen, groups, watch.look(snapshot, groups, connectors, now=time.time()))


async def _connectors(target: Target) -> ConnectorsSeen:
    from ktui.tui.cli.cluster.status_connectors import look_at_connectors

    return await look_at_connectors(target)


async def _groups(cluster: OpenCluster, snapshot: ClusterSnapshot, seconds: float) -> GroupsView:
    from ktui.tui.cli.cluster.status_groups import look_at_groups

    return await look_at_groups(cluster, snapshot, seconds)


async def _with_members(
    seen: ConnectorsSeen, cluster: OpenCluster, snapshot: ClusterSnapshot, dated: Dated
) -> ConnectorsSeen:
    from ktui.tui.cli.cluster.status_connectors import with_members

    return await with_members(seen, cluster, snapshot, dated)


def _strict_verdict(wrong: ProblemsView, groups: GroupsView) -> Exit:
    """Of groups whose broker does not answer nobody knows whether one is stuck; who may not see some is not ill."""
    from ktui.adapters.groups.jobs import JobKind

    if wrong.has_red:
        return Exit.UNHEALTHY
    unanswered = frozenset(JobKind)
    return Exit.NO_CONNECTION if any(fault.what in unanswered for fault in groups.faults) else Exit.DONE


def worst_code(codes: Collection[Exit]) -> Exit:
    """What is known to be ill counts more than what is not known."""
    return Exit.UNHEALTHY if Exit.UNHEALTHY in codes else max(codes)


def _lacks_controller(snapshot: ClusterSnapshot) -> bool:
    """There is none, or nobody said anything; who may not know it, or asks a server that does not tell, is not ill."""
    is_unheard = snapshot.controller is None and snapshot.controller_reason is None
    return snapshot.has_no_controller or (is_unheard and not snapshot.is_partial)


def verdict(snapshot: ClusterSnapshot) -> Exit:
    """Healthy enough, or not; a picture that is not whole proves only what is bad."""
    from ktui.adapters.cluster.model import BrokerState

    health = snapshot.topics.health
    is_missing = any(broker.state is BrokerState.MISSING for broker in snapshot.brokers)
    is_missing = is_missing or snapshot.is_unanswered
    if health.offline or health.under_min_isr or is_missing or _lacks_controller(snapshot):
        return Exit.UNHEALTHY
    return Exit.NO_CONNECTION if snapshot.is_partial else Exit.DONE
