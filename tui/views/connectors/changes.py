"""The console commands that change connectors.

Pause, resume and restart are applied immediately, because they are harmless or reversible. The other changes
open a dialog, and so does any change to marked connectors.
"""

from collections.abc import Awaitable, Callable
from functools import partial
from typing import Any, Final

from ktui.adapters.changes.batch import ChangeBatch, batch_or_single
from ktui.adapters.changes.change import NO_CONFIRMATION
from ktui.adapters.changes.connectors.connector_operation import ConnectorChange
from ktui.adapters.changes.operations.create_connector import CreateConnector
from ktui.adapters.changes.operations.delete_connector import DeleteConnector
from ktui.adapters.changes.operations.edit_connector import EditConnector
from ktui.adapters.changes.operations.pause_connector import PauseConnector
from ktui.adapters.changes.operations.restart_connector import RestartConnector
from ktui.adapters.changes.operations.resume_connector import ResumeConnector
from ktui.adapters.changes.operations.stop_connector import StopConnector
from ktui.adapters.changes.plan import ChangeOutcome
from ktui.adapters.changes.registry import operation_for
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.connectors.clusters import worker_at
from ktui.adapters.connectors.configuration import ConnectorConfig
from ktui.adapters.connectors.worker import ConnectWorker
from ktui.tui.actions.command import DialogOpener
from ktui.tui.actions.selection import Selection
from ktui.tui.console.feed_calls import run_on_feed
from ktui.tui.dialogs.form_flow import run_form_flow
from ktui.tui.dialogs.host import DialogHost, show_change
from ktui.tui.resources.connectors import SelectedConnector
from ktui.tui.text.sanitise import safe
from ktui.tui.views.connectors.forms import (
    CLASS_FIELD,
    NAME_FIELD,
    ConfigValidator,
    CreateConnectorForm,
    EditConnectorForm,
    changed_configs,
    classes_by_short_name,
    cleared_configs,
)
from ktui.widgets.forms.form import FormScreen, Values
lazy from ktui.adapters.live.connect import LiveCluster

type ConnectorCommand = Callable[[DialogHost, Selection], Awaitable[Any]]
type ConnectorChangeFactory = Callable[[ConnectWorker, str], ConnectorChange]
NO_CONNECTOR_SELECTED: Final = "No connector is selected."


def _selected_connector(chosen: Selection) -> SelectedConnector:
    """Return the selected connector. Raises ConfigError if no connector is selected."""
    selected = chosen.resource_as(SelectedConnector)
    if selected is None:
        raise ConfigError(NO_CONNECTOR_SELECTED)
    return selected


def _immediate_command(
    create_change: ConnectorChangeFactory, progress_label: str, action: str
) -> ConnectorCommand:
    """Return a command that applies a change to the selected connector without asking for confirmation."""

    async def change(app: DialogHost, selection: Selection) -> None:
        """Plan and apply the change, then report its outcome in a notification."""
        if selection.marked:  # Even a single marked connector may have scrolled off the screen.
            await _confirmed_command(create_change, action)(app, selection)
            return
        selected = _selected_connector(selection)

        async def plan_and_apply(cluster: LiveCluster) -> ChangeOutcome:
            plan = await cluster.operator.plan(
                create_change(worker_at(cluster.target, selected.connect), selected.name)
            )
            return await cluster.operator.apply(plan)

        app.release_keys()
        with app.progress_notification(f"{progress_label} {selected.name}…"):
            outcome = await run_on_feed(app.state.feed, plan_and_apply)
        notify = app.show_notification if outcome.is_done else partial(app.refuse, was_made=True)
        notify(safe(" ".join((outcome.message, *outcome.notes))))

    return change


def _confirmed_command(create_change: ConnectorChangeFactory, action: str) -> ConnectorCommand:
    """Return a command that opens a confirmation dialog for a change to the selected connector."""

    async def change(app: DialogHost, selection: Selection) -> None:
        """Open the confirmation dialog for the selected connector, or for all marked connectors."""
        connectors = selection.resources_as(SelectedConnector) or (_selected_connector(selection),)

        async def create_changes(cluster: LiveCluster) -> list[ConnectorChange]:
            return [create_change(worker_at(cluster.target, one.connect), one.name) for one in connectors]

        title = f"{action} a connector" if len(connectors) == 1 else f"{action} {len(connectors)} connectors"
        changes = await run_on_feed(app.state.feed, create_changes)
        # A batch always requires a confirmation, which a single pause, resume or restart does not.
        needs_batch = operation_for(changes[0]).confirmation(changes[0]) == NO_CONFIRMATION
        await show_change(
            app, ChangeBatch(tuple(changes)) if needs_batch else batch_or_single(changes), title, action
        )

    return change


async def edit(app: DialogHost, chosen: Selection) -> None:
    """Open a form for editing the selected connector's config, then show the plan for confirmation."""
    selected = _selected_connector(chosen)

    async def fetch_config(cluster: LiveCluster) -> tuple[ConnectWorker, ConnectorConfig]:
        """Return the connector's Connect worker and its current config."""
        worker = worker_at(cluster.target, selected.connect)
        return worker, await worker.configuration(selected.name)

    worker, current = await run_on_feed(app.state.feed, fetch_config)

    def build_change(form_values: Values) -> EditConnector:
        """Build the config change from the form's values."""
        return EditConnector(
            worker,
            selected.name,
            changed_configs(form_values, current),
            cleared_configs(form_values, current),
        )

    await _run_config_form(
        app,
        lambda attempt: EditConnectorForm(selected.name, current, attempt),
        build_change,
        "Change a connector",
    )


async def create(app: DialogHost, chosen: Selection) -> None:
    """Open a form for creating a connector, then show the plan for confirmation."""
    selected = chosen.resource_as(SelectedConnector)

    async def fetch_classes(cluster: LiveCluster) -> tuple[ConnectWorker, tuple[str, ...]]:
        """Return the Connect worker and the connector classes that it provides."""
        worker = worker_at(cluster.target, None if selected is None else selected.connect)
        return worker, await worker.plugin_classes()

    worker, classes = await run_on_feed(app.state.feed, fetch_classes)

    def build_change(form_values: Values) -> CreateConnector:
        """Build the change from the form's values, expanding a short class name."""
        class_name = classes_by_short_name(classes).get(
            form_values[CLASS_FIELD].strip(), form_values[CLASS_FIELD]
        )
        return CreateConnector(
            worker, form_values[NAME_FIELD].strip(), changed_configs({**form_values, CLASS_FIELD: class_name})
        )

    await _run_config_form(
        app, lambda attempt: CreateConnectorForm(classes, attempt), build_change, "Create a connector"
    )


async def _run_config_form(
    app: DialogHost,
    make_form: Callable[[ConfigValidator], FormScreen],
    build_change: Callable[[Values], ConnectorChange],
    title: str,
) -> None:
    """Show a connector form until its values pass validation, then show the plan for confirmation."""

    async def validate(form_values: Values) -> None:
        """Validate the form's values by planning the change. Raises AdapterError if they are rejected."""
        to_change = build_change(form_values)
        operation_for(to_change).check(to_change)
        await run_on_feed(app.state.feed, lambda cluster: cluster.operator.plan(to_change))

    async def to_change(form_values: Values) -> ConnectorChange:
        """Convert the accepted form values to a change."""
        return build_change(form_values)

    action = title.partition(" ")[0]
    await run_form_flow(app, lambda: make_form(validate), to_change, title=title, action=action)


restart: Final[DialogOpener] = _immediate_command(
    RestartConnector, "Restarting the failed instances of", "Restart"
)
pause: Final[DialogOpener] = _immediate_command(PauseConnector, "Pausing", "Pause")
resume: Final[DialogOpener] = _immediate_command(ResumeConnector, "Resuming", "Resume")
stop: Final[DialogOpener] = _confirmed_command(StopConnector, "Stop")
delete: Final[DialogOpener] = _confirmed_command(DeleteConnector, "Delete")
