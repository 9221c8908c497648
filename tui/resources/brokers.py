"""The screens, commands and required permissions for brokers."""

from collections.abc import Iterator, Mapping
from typing import Any, Final

from ktui.adapters.problems.model import ProblemKind
from ktui.frozen import frozen
from ktui.tui.actions.command import Argument, Command, CommandLocation, HelpGroup
from ktui.tui.actions.page_stack import Location
from ktui.tui.actions.resource_type import ResourceType
from ktui.tui.actions.screen import Screen
from ktui.tui.actions.selection import Resource, Selection, SelectionSource
from ktui.tui.screen_names import ScreenName
lazy from ktui.adapters.cluster.model import ClusterSnapshot
lazy from ktui.tui.actions.required_permissions import (
    CONFIGS_OF_CLUSTER,
    CONFIGS_OF_TOPIC,
    DESCRIBE_CLUSTER,
    DESCRIBE_TOPIC,
    SCREEN_NAMES_PERMISSION,
    DataAccess,
)
lazy from ktui.tui.views.brokers.latency.view import LatencyView
lazy from ktui.tui.views.brokers.safe_to_stop.view import SafeToStopView
lazy from ktui.tui.views.brokers.settings_view import BrokerSettingsView
lazy from ktui.tui.views.brokers.view import BrokersView
lazy from ktui.tui.views.partitions.placed import PlacedPartitionsView
lazy from ktui.tui.views.partitions.view import BrokerPartitionsView
lazy from ktui.tui.views.quorum.view import QuorumView
lazy from ktui.tui.views.upgrades.view import UpgradeView


@frozen
class SelectedBroker(Resource):
    """The broker under the cursor or shown on the current screen."""

    kind = "broker"
    id: int
    topic: str | None = None
    """The topic of the partition under the cursor on the broker's screen."""

    @property
    def values(self) -> Mapping[str, Any]:
        """Return the broker ID as the `broker` field of a change."""
        return {"broker": self.id}


@frozen
class SelectedReplica(Resource):
    """The voter or observer under the cursor on the Quorum screen."""

    kind = "broker"
    id: int
    directory_id: str | None = None

    @property
    def values(self) -> Mapping[str, Any]:
        """Return the fields that identify the replica in a change of the voters."""
        return {"controller": self.id, "directory_id": self.directory_id}

    @property
    def text(self) -> str:
        return f"controller {self.id}"


def _complete_broker_id(snapshot: ClusterSnapshot, prefix: str) -> Iterator[str]:
    """Return the broker IDs that start with the prefix."""
    return (str(broker.id) for broker in snapshot.brokers if str(broker.id).startswith(prefix))


def _parse_broker_id(text: str) -> int:
    """Parse a broker ID. Raises ValueError unless the text consists of ASCII digits."""
    if not (text.isascii() and text.isdigit()):
        raise ValueError(text)
    return int(text)


def _safe_to_stop_location(view: SelectionSource) -> Location:
    """Return the location of the safe-to-stop screen, for the selected broker if there is one."""
    broker = view.current_selection().resource_as(SelectedBroker)
    return Location(ScreenName.SAFE_TO_STOP, None if broker is None else broker.id)


def _complete_broker_or_rack(snapshot: ClusterSnapshot, prefix: str) -> Iterator[str]:
    """Yield the broker IDs and rack names that start with the prefix."""
    yield from _complete_broker_id(snapshot, prefix)
    racks = {broker.rack for broker in snapshot.brokers if broker.rack}
    yield from (rack for rack in sorted(racks) if rack.startswith(prefix))


BROKER: Final = Argument(
    "ID", "a broker ID, for example 1", read=_parse_broker_id,
    about=lambda text: Selection(resource=SelectedBroker(_parse_broker_id(text))), names=_complete_broker_id,
)  # fmt: skip

_CONTROLLER: Final = Argument(
    "ID", "a controller ID, for example 1", read=_parse_broker_id,
    about=lambda text: Selection(resource=SelectedReplica(_parse_broker_id(text))),
)  # fmt: skip

NODES: Final = Argument("[ID...|RACK]", names=_complete_broker_or_rack)


def _read_access() -> tuple[DataAccess, ...]:
    """Return the permissions required to view brokers, the quorum and broker configs."""
    return (
        DataAccess("brokers and their state", (), "brokers",
             ("status", "doctor", "broker list", "broker describe", "broker why"),
             without="no permission is required"),
        DataAccess("the controller and the quorum (KRaft)", (DESCRIBE_CLUSTER,), "controller",
             ("status", "quorum describe", "broker safe-to-stop"), without="shown as unknown, with the reason"),
        DataAccess("upgrade readiness", (DESCRIBE_CLUSTER, CONFIGS_OF_CLUSTER, DESCRIBE_TOPIC, CONFIGS_OF_TOPIC),
             "upgrade", ("upgrade check",), without="the affected checks are reported as unknown"),
        DataAccess("feature levels", (), "", ("upgrade features",),
             without="no permission is required, but controllers may be missing without Describe on Cluster"),
        DataAccess("broker configs", (CONFIGS_OF_CLUSTER,), "broker-settings", ("config get --broker",),
             without=SCREEN_NAMES_PERMISSION),
    )  # fmt: skip


_PROBLEMS: Final = (
    ProblemKind.CLUSTER_UNREACHABLE, ProblemKind.BROKER_MISSING, ProblemKind.BROKER_FENCED,
    ProblemKind.LOG_DIRECTORY_FAILED, ProblemKind.DISK_FULL, ProblemKind.CERTIFICATE_ENDS,
    ProblemKind.INTERNAL_TOPIC_MISSING, ProblemKind.CLUSTER_MISMATCH, ProblemKind.BROKER_NOT_RESPONDING,
    ProblemKind.SLOW_BROKER, ProblemKind.BROKER_CUT_OFF, ProblemKind.BROKER_DISK_REPLACED,
    ProblemKind.BROKER_FLAPPING, ProblemKind.BROKER_CATCHING_UP, ProblemKind.BROKER_ISOLATED,
    ProblemKind.DUPLICATE_ADDRESS,
    ProblemKind.WRONG_ADDRESS,
)  # fmt: skip
_QUORUM_PROBLEMS: Final = (
    ProblemKind.NO_CONTROLLER, ProblemKind.ZOOKEEPER_UNREACHABLE, ProblemKind.CONTROLLER_MISSING,
    ProblemKind.ZOOKEEPER_SERVER_MISSING,
)  # fmt: skip
_OPEN_BROKER: Final = CommandLocation("brokers", "Open a broker")

RESOURCE_TYPE: Final = ResourceType(
    "broker",
    (
        Screen("brokers", lambda: BrokersView, "2", "list brokers, their state and disk usage",
               ("brokers", "sizes"), tab=("Brokers",), problems=_PROBLEMS,
               keywords="nodes, servers, hosts, disk, disk usage, disk space, disk full, storage, capacity, log dirs, "
               "log directories, racks, fenced, broker down, broker config, listeners, leader skew, versions, "
               "rack awareness, broker.rack, free disk space, kafka version, partition skew"),
        Screen("quorum", lambda: QuorumView, "9", "show the controller quorum", ("controller",),
               words=("controllers",), tab=("Quorum",), problems=_QUORUM_PROBLEMS,
               keywords="active controller, who is the controller, "
               "kraft, raft, zookeeper, zk, ensemble, voters, observers, metadata quorum, "
               "metadata log, epoch, migration, quorum status, quorum lag, controller election, controller broker"),
        Screen("broker", lambda: BrokerPartitionsView, "", "show the partitions on one broker",
               ("brokers", "topics"),
               argument=BROKER, under="brokers", keywords="describe broker, broker details"),
        Screen("safe-to-stop", lambda: SafeToStopView, "B", "check whether a broker is safe to stop",
               ("brokers", "topics", "topic-settings", "controller"), title="safe to stop", short="safe to stop",
               argument=NODES, in_replay=False, under="brokers", leads=_safe_to_stop_location,
               keywords="rolling restart, rolling upgrade, restart broker, stop broker, shutdown, shut down, reboot, "
               "maintenance, upgrade, patch, bounce, roll, ok to stop"),
        Screen("latency", lambda: LatencyView, "", "find out which broker is slow, and why", ("brokers",),
               under="brokers",
               keywords="slow broker, kafka is slow, response time, request latency, produce latency, request queue, "
               "handler idle, gc pauses, jmx"),
        Screen("upgrade", lambda: UpgradeView, "", "check readiness for KRaft or a new release",
               ("brokers", "topics", "upgrade"), argument=Argument("[VERSION]"), in_replay=False, under="brokers",
               problems=(ProblemKind.UPGRADE_NOT_FINALIZED,),
               keywords="upgrade check, migrate to kraft, kraft migration, zookeeper migration, kafka 4, finalize, "
               "metadata.version, feature levels, inter.broker.protocol.version"),
        Screen("broker-settings", lambda: BrokerSettingsView, "", "", ("broker-settings",),
               short="configs", under="brokers"),
        Screen("placement", lambda: PlacedPartitionsView, "", "", ("brokers", "topics"),
               under="brokers"),
    ),
    (
        Command("leaders-only", "l", "leaders only", "show only partitions this broker leads", HelpGroup.SHOWING,
                aliases=("leaders-only",), is_local=True, where=_OPEN_BROKER),
        Command("out-of-sync", "o", "out of sync", "show only this broker's out-of-sync replicas", HelpGroup.SHOWING,
                aliases=("out-of-sync",), is_local=True, where=_OPEN_BROKER,
                keywords="lagging replicas, replica lag, follower lag"),
        Command("notify", "m", "notify", "ring when the next broker is safe to stop", HelpGroup.SHOWING,
                aliases=("notify",), is_local=True, in_replay=False, where=CommandLocation("safe-to-stop"),
                keywords="bell, "
                "beep"),
        Command("unregister", "", "unregister broker", "unregister a removed broker (KRaft)", HelpGroup.CHANGING,
                aliases=("unregister",), argument=BROKER, operation="unregister-broker", is_local=True,
                where=CommandLocation("brokers", "Select a stopped broker"),
                keywords="decommission node, remove broker, deregister, retire broker"),
        Command("add-voter", "", "add voter", "make a controller a voter (KRaft)", HelpGroup.CHANGING,
                aliases=("add-voter",), argument=_CONTROLLER, operation="add-voter", is_local=True,
                where=CommandLocation("quorum", "Select an observer"), keywords="add controller, grow quorum"),
        Command("delete-voter", "", "remove voter", "remove a voter from the quorum (KRaft)", HelpGroup.CHANGING,
                aliases=("delete-voter",), argument=_CONTROLLER, operation="remove-voter", is_local=True,
                where=CommandLocation("quorum", "Select a voter"),
                keywords="remove controller, replace controller, shrink quorum"),
    ),
    _read_access,
    page=ScreenName.BROKER,
)  # fmt: skip
