"""The cluster-wide screens: overview, problems and events."""

from collections.abc import Mapping
from typing import Any, Final

from ktui.frozen import frozen
from ktui.tui.actions.command import Command, CommandLocation, HelpGroup
from ktui.tui.actions.resource_type import ResourceType
from ktui.tui.actions.screen import Screen
from ktui.tui.actions.selection import Resource
from ktui.tui.resources.topics import TOPICS_FILTER
lazy from ktui.tui.actions.required_permissions import FOLLOW_LOG, DataAccess
lazy from ktui.tui.views.events.view import EventsView
lazy from ktui.tui.views.overview.view import OverviewView
lazy from ktui.tui.views.problems.view import ProblemsView


@frozen
class SelectedRelease(Resource):
    """The Kafka release that the upgrade screen leads to."""

    kind = "cluster"
    version: str

    @property
    def values(self) -> Mapping[str, Any]:
        return {"release_version": self.version}


def _read_access() -> tuple[DataAccess, ...]:
    """Return the permission required to follow the live metadata log."""
    return (
        DataAccess("the live metadata log (`--live-log`)", (FOLLOW_LOG,), "live-log",
             without="the controllers deny access, and ktui polls the brokers instead"),
    )  # fmt: skip


RESOURCE_TYPE: Final = ResourceType(
    "cluster",
    (
        Screen("overview", lambda: OverviewView, "1", "show cluster health and throughput",
               ("brokers", "topics", "controller"), tab=("Overview",),
               keywords="home, dashboard, summary, status, health, cluster health, cluster info, cluster id, pulse, "
               "health check, cluster throughput"),
        Screen("problems", lambda: ProblemsView, "5", "list current problems, most severe first",
               ("topics", "topic-settings", "sizes", "moves"), words=("urp",), argument=TOPICS_FILTER,
               tab=("Problems",),
               keywords="alerts, issues, errors, warnings, incidents, unhealthy, outage, under-replicated partitions, "
               "under-replicated, underreplicated, offline, offline partitions, unavailable, under min isr, "
               "at min isr, certificate expiry, "
               "log directory offline, failed disk, jbod, no leader, leader not available, not enough replicas, "
               "certificate expires, partitions without leader"),
        Screen("events", lambda: EventsView, "7", "list broker, leader and ISR changes", ("topics",),
               argument=TOPICS_FILTER, tab=("Events",),
               keywords="timeline, log, activity, what happened, leader changes, isr shrink, isr expand, flapping, "
               "unclean election, failover, isr changes, isr expansion, controller changes"),
    ),
    (
        Command("raise-features", "", "raise features", "finalize an upgrade (KRaft)", HelpGroup.CHANGING,
                aliases=("raise-features",), operation="finalize-upgrade", is_local=True, needs_selection=True,
                where=CommandLocation("upgrade", "Select the step that finalizes")),
    ),
    read_access=_read_access,
)  # fmt: skip
