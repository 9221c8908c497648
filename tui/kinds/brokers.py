"""Brokers: their screens, and what can be done with one."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING, Any, Final

from ktui.adapters.problems.model import Kind as ProblemKind
from ktui.frozen import frozen
from ktui.tui.actions.command_kinds import Argument, Command, HelpGroup
from ktui.tui.actions.kind import Kind
from ktui.tui.actions.page_stack import Place
from ktui.tui.actions.screen import Screen
from ktui.tui.actions.selected import Selection, Shown, Thing
from ktui.tui.screen_names import ScreenName

if TYPE_CHECKING:
    from ktui.adapters.cluster.model import ClusterSnapshot
    from ktui.tui.actions.rights import Seen


@frozen
class BrokerHere(Thing):
    """The broker under the cursor, or the one that a screen is about."""

    kind = "broker"
    id: int
    topic: str | None = None
    """Of the partition under the cursor, on the screen of that broker."""

    @property
    def values(self) -> Mapping[str, Any]:
        return {"broker": self.id}


def _ids(snapshot: ClusterSnapshot, start: str) -> Iterator[str]:
    return (str(broker.id) for broker in snapshot.brokers if str(broker.id).startswith(start))


def _id(text: str) -> int:
    if not (text.isascii() and text.isdigit()):
        raise ValueError(text)
    return int(text)


def _may_stop(view: Shown) -> Place:
    here = view.chosen().one(BrokerHere)
    return Place(ScreenName.MAY_STOP, None if here is None else here.id)


def _nodes(snapshot: ClusterSnapshot, start: str) -> Iterator[str]:
    """Brokers, and the racks that they are in."""
    yield from _ids(snapshot, start)
    racks = {broker.rack for broker in snapshot.brokers if broker.rack}
    yield from (rack for rack in sorted(racks) if rack.startswith(start))


BROKER: Final = Argument(
    "ID", "a broker's id, for example 1", read=_id, about=lambda text: Selection(thing=BrokerHere(_id(text))),
    names=_ids,
)  # fmt: skip

NODES: Final = Argument("[ID... or RACK]", names=_nodes)


def _seen() -> tuple[Seen, ...]:
    from ktui.tui.actions.rights import CONFIGS_OF_CLUSTER, DESCRIBE_CLUSTER, THE_SCREEN_SAYS_IT, Seen

    return (
        Seen("brokers, what they are and which are up", (), "brokers", ("status", "doctor"),
             without="nothing is needed"),
        Seen("the controller and the quorum (KRaft)", (DESCRIBE_CLUSTER,), "controller",
             ("status", "broker safe-to-stop"), without="not known, and why"),
        Seen("settings of brokers", (CONFIGS_OF_CLUSTER,), "broker-settings", ("config get --broker",),
             without=THE_SCREEN_SAYS_IT),
    )  # fmt: skip


_PROBLEMS: Final = (
    ProblemKind.CLUSTER_UNREACHABLE, ProblemKind.BROKER_MISSING, ProblemKind.BROKER_FENCED,
    ProblemKind.LOG_DIRECTORY_FAILED, ProblemKind.DISK_FULL, ProblemKind.CERTIFICATE_ENDS,
    ProblemKind.INTERNAL_TOPIC_MISSING, ProblemKind.CLUSTER_MISMATCH,
)  # fmt: skip
_OF_QUORUM: Final = (
    ProblemKind.NO_CONTROLLER, ProblemKind.ZOOKEEPER_UNREACHABLE, ProblemKind.CONTROLLER_MISSING,
)  # fmt: skip
KIND: Final = Kind(
    "broker",
    (
        Screen("brokers", "brokers.view.BrokersView", "2", "who is in, who left, who is controller",
               ("brokers", "sizes"), tab=("Brokers", "Broker"), problems=_PROBLEMS),
        Screen("quorum", "quorum.view.QuorumView", "9", "can the controllers elect, who lags", ("controller",),
               words=("controllers",), tab=("Quorum", "Quorum"), problems=_OF_QUORUM),
        Screen("broker", "partitions.view.BrokerView", "", "everything on one broker", ("brokers", "topics"),
               argument=BROKER, under="brokers"),
        Screen("may-stop", "may_stop.view.MayStopView", "B", "may a broker stop now, who is next",
               ("brokers", "topics", "topic-settings", "controller"), title="may it stop", short="may it stop",
               argument=NODES, in_replay=False, under="brokers", leads=_may_stop),
        Screen("broker-settings", "brokers.settings_view.BrokerSettingsView", "", "", ("broker-settings",),
               short="settings", under="brokers"),
    ),
    (
        Command("leaders-only", "l", "leaders only", "what this broker leads, or all again", HelpGroup.SHOWING,
                is_local=True),
        Command("out-of-sync", "o", "out of sync", "replicas out of sync here, or all again", HelpGroup.SHOWING,
                is_local=True),
        Command("tell-me", "m", "tell me", "rings when the next broker may stop", HelpGroup.SHOWING,
                is_local=True, in_replay=False),
        Command("unregister", "", "unregister", "a broker that is gone for good (KRaft)", HelpGroup.CHANGING,
                words=("unregister",), argument=BROKER, operation="unregister-broker", is_local=True),
    ),
    _seen,
    page=ScreenName.BROKER,
)  # fmt: skip
