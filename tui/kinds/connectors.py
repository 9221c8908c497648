"""Connectors of Kafka Connect: their screens, and what can be done with one."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Any, Final

from ktui.adapters.problems.model import Kind as ProblemKind
from ktui.frozen import frozen
from ktui.tui.actions.command_kinds import FILTER, Argument, Command, HelpGroup
from ktui.tui.actions.kind import Kind
from ktui.tui.actions.page_stack import Place
from ktui.tui.actions.screen import Screen
from ktui.tui.actions.selected import Shown, Thing
from ktui.tui.kinds.groups import GroupHere
from ktui.tui.screen_names import ScreenName

if TYPE_CHECKING:
    from ktui.adapters.live.picture import ClusterPicture
    from ktui.tui.actions.rights import Seen

CONNECTOR: Final = Argument("CONNECTOR", "a connector's name")


@frozen
class ConnectorHere(Thing):
    """The connector under the cursor, or the one that a screen is about."""

    kind = "connector"
    name: str
    connect: str | None = None
    """The address of the workers that told of it."""

    @property
    def values(self) -> Mapping[str, Any]:
        return {"connector": self.name}


def connected(view: Shown) -> Place | None:
    """None: nothing of the kind is here."""
    chosen, topic, known = view.chosen(), view.topic_here(), view.picture.connectors.by_name
    if (connector := chosen.one(ConnectorHere)) is not None:
        here = connector.name, connector.connect
        found = next((each for each in known.values() if (each.name, each.connect) == here), None)
        return None if found is None or found.group is None else Place(ScreenName.GROUP, found.group)
    if (group := chosen.one(GroupHere)) is not None:
        names = [each.key for each in known.values() if each.group == group.name]
    else:
        names = [] if topic is None else [each.key for each in known.values() if each.has(topic)]
    if len(names) > 1:
        return Place(ScreenName.CONNECTORS, topic)
    return Place(ScreenName.CONNECTOR, names[0]) if names else None


def _at(key: str, picture: ClusterPicture) -> ConnectorHere | None:
    found = picture.connectors.by_name.get(key)
    return None if found is None else ConnectorHere(found.name, found.connect)


def _are_asked(picture: ClusterPicture) -> bool:
    return picture.connectors.is_asked


def _seen() -> tuple[Seen, ...]:
    from ktui.tui.actions.rights import Seen

    return (
        Seen("connectors of Kafka Connect", (), "connectors",
             ("connector list", "connector describe", "connector offsets", "connector validate"),
             without="nothing of Kafka's is needed; the worker may want a login of its own; without Read on the "
             "topic of their states it is not known since when they hold, and without Describe on the workers' group "
             "those on a dead worker seem to run for some minutes"),
    )  # fmt: skip


def _change(
    name: str,
    title: str,
    what: str,
    *,
    key: str = "",
    word: str = "",
    stands_for: str = "",
    helps: bool = False,
) -> Command:
    """Of the connector here; its operation and its function are called like the command."""
    return Command(name, key, title, what, HelpGroup.CHANGING, words=(word or name,), operation=name,
                   opens=f"views.connectors.changes.{name.partition('-')[0]}", stands_for=stands_for, helps=helps,
                   is_local=True)  # fmt: skip


KIND: Final = Kind(
    "connector",
    (
        Screen("connectors", "connectors.view.ConnectorListView", "0", "what Kafka Connect moves, and what failed",
               ("connectors",), argument=FILTER, tab=("Connectors", "Conn"),
               problems=(ProblemKind.CONNECTOR_FAILED, ProblemKind.TASK_FAILED),
               is_useful=_are_asked, is_recorded=_are_asked),
        Screen("connector", "connectors.connector_view.ConnectorView", "",
               "why one failed, its tasks, topics, offsets", ("connectors",), argument=CONNECTOR, under="connectors",
               is_recorded=_are_asked),
    ),
    (
        Command("connected", "C", "connector", "of the group or topic here, and back", HelpGroup.MOVING,
                leads=connected),
        _change("restart-connector", "restart", "what failed of the connector here", key="A", word="restart",
                helps=True),
        _change("pause-connector", "pause", "the connector here"),
        _change("resume-connector", "resume", "the connector here"),
        _change("stop-connector", "stop", "the connector here; takes its tasks away"),
        _change("edit-connector", "edit", "the connector here; also e on it", stands_for="edit-config"),
        _change("create-connector", "new connector", "opens the form"),
        _change("delete-connector", "delete", "the connector here; also ^d on it", stands_for="delete"),
    ),
    _seen,
    page=ScreenName.CONNECTOR,
    at=_at,
)  # fmt: skip
