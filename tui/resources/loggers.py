"""The screen, commands and required permissions for the log levels of brokers."""

from collections.abc import Mapping
from typing import Any, Final

from ktui.adapters.cluster.model import BrokerState
from ktui.frozen import frozen
from ktui.tui.actions.command import Command, CommandLocation, HelpGroup
from ktui.tui.actions.page_stack import Location
from ktui.tui.actions.resource_type import ResourceType
from ktui.tui.actions.screen import Screen
from ktui.tui.actions.selection import Resource, SelectionSource
from ktui.tui.resources.brokers import BROKER, SelectedBroker
from ktui.tui.screen_names import ScreenName
lazy from ktui.tui.actions.required_permissions import CONFIGS_OF_CLUSTER, SCREEN_NAMES_PERMISSION, DataAccess
lazy from ktui.tui.views.brokers.log_levels import changes
lazy from ktui.tui.views.brokers.log_levels.view import LogLevelsView


@frozen
class SelectedLogger(Resource):
    """The logger under the cursor."""

    kind = "logger"
    broker: int
    name: str

    @property
    def values(self) -> Mapping[str, Any]:
        """Return the broker ID and the logger's name as the fields of a change."""
        return {"broker": self.broker, "logger": self.name}


def _log_levels_location(view: SelectionSource) -> Location | None:
    """Return the location of the selected broker's log levels, or None if no running broker is selected."""
    selected = view.current_selection().resource_as(SelectedBroker)
    place = view.location_for_command(ScreenName.LOG_LEVELS)
    broker_id = selected.id if selected is not None else None if place is None else place.subject
    broker = view.cluster_state.snapshot.broker(broker_id) if isinstance(broker_id, int) else None
    if broker is None or broker.state is BrokerState.MISSING:
        return None
    return Location(ScreenName.LOG_LEVELS, broker.id)


def _read_access() -> tuple[DataAccess, ...]:
    """Return the permissions required to view log levels."""
    return (
        DataAccess("broker log levels", (CONFIGS_OF_CLUSTER,), "log-levels", ("broker log-level",),
                   without=SCREEN_NAMES_PERMISSION),
    )  # fmt: skip


RESOURCE_TYPE: Final = ResourceType(
    "logger",
    (
        Screen("log-levels", lambda: LogLevelsView, "V", "show a broker's log levels", ("log-levels",),
               title="log levels", short="log levels", argument=BROKER, in_replay=False, under="brokers",
               leads=_log_levels_location,
               keywords="loggers, broker loggers, log4j, logging, debug logging, verbosity"),
    ),
    (
        Command("set-log-level", "", "set log level", "change the selected logger's level", HelpGroup.CHANGING,
                aliases=("set-log-level",), operation="set-log-level", opens=lambda: changes.set_level,
                specializes="edit-config", is_local=True, needs_selection=True, accepts_marks=True,
                where=CommandLocation("brokers", "Open a broker's log levels")),
    ),
    _read_access,
)  # fmt: skip
