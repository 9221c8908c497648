"""The console commands that change connectors.

Pause, resume and restart are applied immediately, because they are harmless or reversible. The other changes
open a dialog.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from functools import partial
from typing import TYPE_CHECKING, Any, Final

from ktui.adapters.changes.connectors.connector_operation import ConnectorChange
from ktui.adapters.changes.operations.create_connector import CreateConnector
from ktui.adapters.changes.operations.delete_connector import DeleteConnector
from ktui.adapters.changes.operations.edit_connector import EditConnector
from ktui.adapters.changes.operations.pause_connector import PauseConnector
from ktui.adapters.changes.operations.restart_connector import RestartConnector
from ktui.adapters.changes.operations.resume_connector import ResumeConnector
from ktui.adapters.changes.operations.stop_connector import StopConnector
from ktui.adapters.changes.plan import Outcome
from ktui.adapters.changes.registry import operation_of
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.connectors.clusters import worker_at
from ktui.adapters.connectors.configuration import Configuration
from ktui.adapters.connectors.worker import Worker
from ktui.tui.actions.selected import Selection
from ktui.tui.console.asking import on_feed
from ktui.tui.dialogs.asking import ask_and_show
from ktui.tui.dialogs.host import DialogHost, show_change
from ktui.tui.kinds.connectors import ConnectorHere
from ktui.tui.text.sanitise import safe
from ktui.tui.views.connectors.forms import (
    CLASS,
    NAME,
    CreateConnectorForm,
    EditConnectorForm,
    Try,
    emptied,
    short_names,
    values_of,
)
from ktui.widgets.forms.form import FormScreen, Values

if TYPE_CHECKING:
    from ktui.adapters.live.connect import Cluster

Open = Callable[[DialogHost, Selection], Awaitable[Any]]
Kind = Callable[[Worker, str], ConnectorChange]
NONE_HERE: Final = "No connector is selected."


def _connector(chosen: Selection) -> ConnectorHere:
    """Return the selected connector. Raises ConfigError if no connector is selected."""
    here = chosen.one(ConnectorHere)
    if here is None:
        raise ConfigError(NONE_HERE)
    return here


def _at_once(kind: Kind, doing: str) -> Open:
    """Return a command that applies a change to the selected connector without asking for confirmation."""

    async def change(app: DialogHost, chosen: Selection) -> None:
        """Plan and apply the change, then report its outcome in a notification."""
        here = _connector(chosen)

        async def make(cluster: Cluster) -> Outcome:
            plan = await cluster.operator.plan(kind(worker_at(cluster.target, here.connect), here.name))
            return await cluster.operator.apply(plan)

        app.opens_no_more()
        with app.saying(f"{doing} {here.name}…"):
            outcome = await on_feed(app.state.feed, make)
        tell = app.say if outcome.is_done else partial(app.refuse, was_made=True)
        tell(safe(" ".join((outcome.sentence, *outcome.notes))))

    return change


def _confirmed(kind: Kind, title: str, action: str) -> Open:
    """Return a command that opens a confirmation dialog for a change to the selected connector."""

    async def change(app: DialogHost, chosen: Selection) -> None:
        """Open the confirmation dialog for the selected connector."""
        here = _connector(chosen)

        async def worker(cluster: Cluster) -> Worker:
            return worker_at(cluster.target, here.connect)

        await show_change(app, kind(await on_feed(app.state.feed, worker), here.name), title, action)

    return change


async def edit(app: DialogHost, chosen: Selection) -> None:
    """Open a form for editing the selected connector's config, then show the plan for confirmation."""
    here = _connector(chosen)

    async def ask(cluster: Cluster) -> tuple[Worker, Configuration]:
        """Return the connector's Connect worker and its current config."""
        worker = worker_at(cluster.target, here.connect)
        return worker, await worker.configuration(here.name)

    worker, now = await on_feed(app.state.feed, ask)

    def change_of(typed: Values) -> EditConnector:
        """Build the config change from the form's values."""
        return EditConnector(worker, here.name, values_of(typed, now), emptied(typed, now))

    await _ask_for(
        app, lambda attempt: EditConnectorForm(here.name, now, attempt), change_of, "Change a connector"
    )


async def create(app: DialogHost, chosen: Selection) -> None:
    """Open a form for creating a connector, then show the plan for confirmation."""
    here = chosen.one(ConnectorHere)

    async def ask(cluster: Cluster) -> tuple[Worker, tuple[str, ...]]:
        """Return the Connect worker and the connector classes that it provides."""
        worker = worker_at(cluster.target, None if here is None else here.connect)
        return worker, await worker.kinds()

    worker, kinds = await on_feed(app.state.feed, ask)

    def change_of(typed: Values) -> CreateConnector:
        """Build the change from the form's values, expanding a short class name."""
        kind = short_names(kinds).get(typed[CLASS].strip(), typed[CLASS])
        return CreateConnector(worker, typed[NAME].strip(), values_of({**typed, CLASS: kind}))

    await _ask_for(app, lambda attempt: CreateConnectorForm(kinds, attempt), change_of, "Create a connector")


async def _ask_for(
    app: DialogHost,
    make_form: Callable[[Try], FormScreen],
    change_of: Callable[[Values], ConnectorChange],
    title: str,
) -> None:
    """Show a connector form until its values pass validation, then show the plan for confirmation."""

    async def attempt(typed: Values) -> None:
        """Validate the form's values by planning the change. Raises AdapterError if they are rejected."""
        change = change_of(typed)
        operation_of(change).check(change)
        await on_feed(app.state.feed, lambda cluster: cluster.operator.plan(change))

    async def change(typed: Values) -> ConnectorChange:
        """Convert the accepted form values to a change."""
        return change_of(typed)

    action = title.partition(" ")[0]
    await ask_and_show(app, lambda: make_form(attempt), change, title=title, action=action)


restart: Final = _at_once(RestartConnector, "Restarting the failed instances of")
pause: Final = _at_once(PauseConnector, "Pausing")
resume: Final = _at_once(ResumeConnector, "Resuming")
stop: Final = _confirmed(StopConnector, "Stop a connector", "Stop")
delete: Final = _confirmed(DeleteConnector, "Delete a connector", "Delete")
