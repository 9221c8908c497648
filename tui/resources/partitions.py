"""The screens, commands and required permissions for partitions, leader elections and reassignments."""

from dataclasses import replace
from typing import Final

from ktui.adapters.problems.model import ProblemKind
from ktui.tui.actions.command import Command, CommandLocation, HelpGroup
from ktui.tui.actions.resource_type import ResourceType
from ktui.tui.actions.screen import Screen
from ktui.tui.resources.topics import TOPIC, TOPICS_FILTER
lazy from ktui.adapters.cluster.leaderless import has_electable_replica
lazy from ktui.adapters.cluster.misreported_brokers import brokers_without_listener
lazy from ktui.adapters.cluster.model import BrokerState, ClusterSnapshot
lazy from ktui.tui.actions.required_permissions import DESCRIBE_CLUSTER, SCREEN_NAMES_PERMISSION, DataAccess
lazy from ktui.tui.views.partitions import changes, unclean
lazy from ktui.tui.views.partitions.balance import changes as balance_changes
lazy from ktui.tui.views.partitions.reassignments.view import ReassignmentsView
lazy from ktui.tui.views.partitions.view import PartitionsView


def offline_commands(snapshot: ClusterSnapshot, topic: str | None = None) -> frozenset[str]:
    """Return the commands to offer while the topic, or else the cluster, has a replica to elect uncleanly."""
    if brokers_without_listener(snapshot.faults):  # A partition may have a leader that ktui cannot see.
        return frozenset()
    scope = snapshot.topics if topic is None else snapshot.topics.get(topic)
    if scope is None or not scope.health.offline or snapshot.is_unanswered:
        return frozenset()
    up = {broker.id for broker in snapshot.brokers if broker.state is BrokerState.UP}
    return frozenset({"elect-unclean"} if has_electable_replica(scope, up) else ())


def _read_access() -> tuple[DataAccess, ...]:
    """Return the permissions required to view partition reassignments."""
    return (
        DataAccess("partition reassignments", (DESCRIBE_CLUSTER,), "moves", ("partition reassignments",),
             without=SCREEN_NAMES_PERMISSION),
    )  # fmt: skip


_PROBLEMS: Final = (
    ProblemKind.PARTITIONS_OFFLINE, ProblemKind.UNDER_MIN_ISR, ProblemKind.UNDER_REPLICATED, ProblemKind.MOVE_STUCK,
    ProblemKind.THROTTLE_LEFT,
)  # fmt: skip
_SELECT: Final = CommandLocation("partitions", "Select or mark partitions")

RESOURCE_TYPE: Final = ResourceType(
    "partition",
    (
        Screen("partitions", lambda: PartitionsView, "4", "list partitions with their leader and ISR",
               ("topics",), argument=TOPICS_FILTER, tab=("Partitions",), problems=_PROBLEMS,
               keywords="isr, in-sync replicas, replicas, leaders, followers, replica assignment, elr, shards, "
               "partition leader, leader epoch, eligible leader replicas"),
        Screen("reassignments", lambda: ReassignmentsView, "", "show the progress of reassignments",
               ("moves",), in_replay=False, problems=(ProblemKind.MOVE_STUCK,),
               keywords="reassignment status, reassignment progress, running moves, throttle, replication throttle"),
    ),
    (
        Command("elect", "E", "elect leaders", "elect preferred leaders", HelpGroup.CHANGING,
                aliases=("elect",), operation="elect-leaders", opens=lambda: changes.elect, is_local=True,
                where=_SELECT,
                keywords="leader election, preferred leader election, preferred replica election, ple, "
                "rebalance leaders, balance leadership, leader imbalance, change leader, rebalance partition leaders",
                accepts_marks=True, needs_leaders=True),
        Command("elect-unclean", "O", "unclean election", "elect an out-of-sync replica, losing data",
                HelpGroup.CHANGING, aliases=("elect-unclean",), argument=replace(TOPIC, value="[TOPIC]", needed=""),
                operation="elect-unclean", opens=lambda: unclean.elect, is_local=True,
                where=CommandLocation("partitions", "Select an offline partition"), needs_leaders=True,
                keywords="unclean leader election, force leader, recover offline partition"),
        Command("reassign", "M", "reassign", "move replicas or change replication factor", HelpGroup.CHANGING,
                aliases=("reassign", "move"), operation="reassign", opens=lambda: changes.move,
                is_local=True, where=_SELECT,
                keywords="reassign partitions, replication factor, rf, increase replication factor, add replicas, "
                "move partitions, rebalance partitions, drain, drain broker, evacuate broker, decommission, "
                "decommission broker, migrate partitions, decrease replication factor, move replicas, "
                "rack-aware placement, throttle reassignment, scale down"),
        Command("balance", "Z", "balance disks", "even out disk usage, or fill a new broker", HelpGroup.CHANGING,
                aliases=("balance",), operation="balance-disks", opens=lambda: balance_changes.balance, is_local=True,
                accepts_marks=True, where=CommandLocation("brokers"),
                keywords="balance disks, rebalance disks, rebalance cluster, balance brokers, uneven disks, "
                "new broker, empty broker, add broker, scale out, expand cluster, cruise control, resume balance"),
        Command("cancel-balance", "", "cancel balance", "stop a running or unfinished balance", HelpGroup.CHANGING,
                aliases=("cancel-balance",), operation="cancel-balance", opens=lambda: balance_changes.cancel,
                is_local=True, where=CommandLocation("reassignments"), keywords="stop balance, abort balance"),
        Command("cancel-reassignment", "X", "cancel", "cancel the selected reassignments", HelpGroup.CHANGING,
                aliases=("cancel-reassignment",), operation="cancel-reassignment", is_local=True, needs_selection=True,
                where=CommandLocation("reassignments", "Select a reassignment"), keywords="abort reassignment, "
                "stop reassignment"),
        Command("clear-throttle", "T", "clear throttle", "remove a leftover replication throttle", HelpGroup.CHANGING,
                aliases=("clear-throttle",), operation="clear-throttle", is_local=True,
                where=CommandLocation("reassignments"), keywords="unthrottle"),
    ),
    _read_access,
)  # fmt: skip
