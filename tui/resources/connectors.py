"""The screens, commands and required permissions for Kafka Connect connectors."""

from collections.abc import Callable, Mapping
from dataclasses import replace
from typing import Any, Final

from ktui.adapters.problems.model import ProblemKind
from ktui.frozen import frozen
from ktui.tui.actions.command import FILTER, Argument, Command, CommandLocation, DialogOpener, HelpGroup
from ktui.tui.actions.page_stack import Location
from ktui.tui.actions.resource_type import ResourceType
from ktui.tui.actions.screen import Screen
from ktui.tui.actions.selection import Resource, SelectionSource
from ktui.tui.resources.groups import SelectedGroup
from ktui.tui.screen_names import ScreenName
lazy from ktui.adapters.live.state_publisher import ClusterState
lazy from ktui.tui.actions.required_permissions import DataAccess
lazy from ktui.tui.views.connectors import changes
lazy from ktui.tui.views.connectors.connector_view import ConnectorView
lazy from ktui.tui.views.connectors.view import ConnectorListView

CONNECTOR: Final = Argument("CONNECTOR", "a connector name")


@frozen
class SelectedConnector(Resource):
    """The connector under the cursor or shown on the current screen."""

    kind = "connector"
    name: str
    connect: str | None = None
    """The URL of the Connect cluster that reported the connector."""

    @property
    def values(self) -> Mapping[str, Any]:
        """Return the connector name as the `connector` field of a change."""
        return {"connector": self.name}


def related_location(view: SelectionSource) -> Location | None:
    """Return the location of the selected connector's group, or of the connectors for the selected group or topic.

    Return None if there is no related resource.
    """
    chosen = view.current_selection()
    topic = view.current_topic()
    connectors = view.cluster_state.connectors.by_name
    if (connector := chosen.resource_as(SelectedConnector)) is not None:
        identity = connector.name, connector.connect
        found = next(
            (
                candidate
                for candidate in connectors.values()
                if (candidate.name, candidate.connect) == identity
            ),
            None,
        )
        return None if found is None or found.group is None else Location(ScreenName.GROUP, found.group)
    if (group := chosen.resource_as(SelectedGroup)) is not None:
        names = [candidate.key for candidate in connectors.values() if candidate.group == group.name]
    else:
        names = (
            []
            if topic is None
            else [candidate.key for candidate in connectors.values() if candidate.uses_topic(topic)]
        )
    if len(names) > 1:
        return Location(ScreenName.CONNECTORS, topic)
    return Location(ScreenName.CONNECTOR, names[0]) if names else None


def _find_connector(key: str, state: ClusterState) -> SelectedConnector | None:
    """Return the connector with this key as a selectable resource, or None if it is unknown."""
    found = state.connectors.by_name.get(key)
    return None if found is None else SelectedConnector(found.name, found.connect)


def _is_connect_configured(state: ClusterState) -> bool:
    """Return whether a Connect worker address was configured for this cluster state."""
    return state.connectors.is_configured


def _read_access() -> tuple[DataAccess, ...]:
    """Return the access requirements for viewing connectors."""
    return (
        DataAccess("Kafka Connect connectors", (), "connectors",
             ("connector list", "connector describe", "connector offsets", "connector validate"),
             without="no Kafka permission is required, but the Connect worker may require credentials. Without Read "
             "on the status topic, the time of the last state change is unknown. Without Describe on the workers' "
             "group, connectors on a dead worker appear to be running for a few minutes"),
    )  # fmt: skip


_SELECT: Final = CommandLocation("connectors", "Select a connector")


def _connector_command(
    name: str,
    opens: Callable[[], DialogOpener],
    help_text: str,
    *,
    specializes: str = "",
    keywords: str = "",
    where: CommandLocation = _SELECT,
) -> Command:
    """Create a change command for the selected connector, whose operation has the same name."""
    return Command(name, "", name.replace("-", " "), help_text, HelpGroup.CHANGING, aliases=(name,), operation=name,
                   opens=opens, specializes=specializes, is_local=True,
                   where=where, keywords=keywords, makes_new=name == "create-connector",
                   accepts_marks=name not in ("create-connector", "edit-connector"))  # fmt: skip


RESOURCE_TYPE: Final = ResourceType(
    "connector",
    (
        Screen("connectors", lambda: ConnectorListView, "0", "list connectors and failed tasks",
               ("connectors",), argument=FILTER, tab=("Connectors",),
               problems=(ProblemKind.CONNECTOR_FAILED, ProblemKind.TASK_FAILED),
               is_useful=_is_connect_configured, is_recorded=_is_connect_configured,
               keywords="kafka connect, connect, tasks, failed tasks, workers, sinks, sources, debezium, mirrormaker, "
               "connector status, task status"),
        Screen("connector", lambda: ConnectorView, "",
               "show a connector's tasks, errors and offsets", ("connectors",), argument=CONNECTOR, under="connectors",
               is_recorded=_is_connect_configured, keywords="describe connector, stack trace, connector offsets"),
    ),
    (
        Command("related", "C", "connector", "go to the related connector or group", HelpGroup.MOVING,
                aliases=("related",), destination=related_location, where=CommandLocation("connectors", "Select a sink "
                "connector")),
        replace(
            _connector_command("restart-connector", lambda: changes.restart, "restart a failed connector or its tasks"),
            keys="A", aliases=("restart-connector", "restart"), is_remedy=True, skips_plan=True),
        replace(_connector_command("pause-connector", lambda: changes.pause, "pause the selected connector"),
                skips_plan=True),
        replace(_connector_command("resume-connector", lambda: changes.resume, "resume the selected connector"),
                skips_plan=True),
        _connector_command("stop-connector", lambda: changes.stop, "stop the connector and shut down its tasks"),
        _connector_command("edit-connector", lambda: changes.edit, "edit the connector's config",
                           specializes="edit-config", keywords="connector config, reconfigure connector"),
        _connector_command("create-connector", lambda: changes.create, "create a connector",
                           where=CommandLocation("connectors"), keywords="deploy connector"),
        _connector_command("delete-connector", lambda: changes.delete, "delete the selected connector",
                           specializes="delete"),
    ),
    _read_access,
    page=ScreenName.CONNECTOR,
    find_resource=_find_connector,
)  # fmt: skip
