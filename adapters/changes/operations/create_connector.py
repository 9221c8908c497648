"""Creates a connector from a complete configuration."""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from ktui.adapters.changes.change import YES, DocumentedChange
from ktui.adapters.changes.connectors.config_checks import connector_config_proof, validate_connector_config
from ktui.adapters.changes.connectors.connector_operation import (
    CONNECTOR,
    ConnectorChange,
    check_worker_cluster,
)
from ktui.adapters.changes.connectors.running_operation import RunningOperation
from ktui.adapters.changes.evidence import Proof
from ktui.adapters.changes.operation import ApplyContext, PlanContext
from ktui.adapters.changes.plan import ChangePlan, PlanDraft
from ktui.adapters.common.errors import RequestError
from ktui.adapters.common.parsing.fields import Field
from ktui.adapters.common.request_errors import PreconditionError
from ktui.adapters.common.shell_words import Positional
from ktui.adapters.connectors.config_file import read_config, read_initial_state
from ktui.adapters.connectors.configuration import ConfigSecrets
from ktui.adapters.connectors.worker import NOT_FOUND
from ktui.frozen import frozen


@frozen
class CreateConnector(ConnectorChange):
    """A request to create a connector with the configuration in `values`."""

    values: ConfigSecrets
    file: str = "FILE"
    """The file that the configuration was read from, shown in the equivalent command."""
    initial_state: str | None = None
    """RUNNING, PAUSED or STOPPED, or None for the worker's default."""


class CreateConnectorOperation(RunningOperation[CreateConnector]):
    """The operation that validates a configuration, creates the connector and waits for its state to settle."""

    name = "create-connector"
    change = CreateConnector
    _confirmation = YES
    documented_changes = (DocumentedChange("create a connector", "connector create"),)
    done = "created"
    verb = "create"
    request = ("POST", "")
    undo_verb = "delete"
    fields = (
        CONNECTOR,
        Field("file", "File", metavar="FILE", is_needed=True, is_file=True, is_for_shell=True),
    )

    def build_change(self, values: Mapping[str, Any]) -> CreateConnector:
        file = values["file"]
        config = read_config(file)
        state = read_initial_state(file)
        return CreateConnector(values["worker"], values["connector"], config, file, state)

    def command_args(self, change: CreateConnector) -> tuple[str, ...]:
        return ("connector", self.verb, Positional(change.connector), change.file, *change.worker.words)

    async def plan(self, context: PlanContext, change: CreateConnector) -> PlanDraft:
        worker = change.worker
        prefix = f"{change.connector} was not created"
        await check_worker_cluster(worker, context.identity.cluster_id)
        await _check_name_is_free(change)
        configuration = await worker.declared_passwords(change.values)
        values = configuration.resolve_masked(change.values)
        await validate_connector_config(worker, change.connector, values, prefix)
        initial_state = (
            () if change.initial_state is None else (f"initial state: {change.initial_state.lower()}",)
        )
        return PlanDraft(
            replace(change, values=values),
            request="POST /connectors",
            receiver=f"{worker.url}, which forwards the request to the leader worker",
            undo=self.undo(change, context.target),
            facts=(
                *initial_state,
                *(f"{name}   {value}" for name, value in sorted(configuration.masked(values).items())),
            ),
        )

    async def send(self, context: ApplyContext, plan: ChangePlan, change: CreateConnector) -> str | None:
        """Ask the worker to create the connector. Return the reason if the response was lost, or None."""
        context.report_sent(plan)
        _, lost = await context.await_response(
            change.worker.create(change.connector, change.values, change.initial_state)
        )
        return lost

    def proof(self, change: CreateConnector) -> Proof[ConfigSecrets]:
        """Return a `Proof` that the connector exists with the requested configuration."""
        return connector_config_proof(change, change.values)


async def _check_name_is_free(change: CreateConnector) -> None:
    """Raise RequestError if a connector with this name already exists."""
    try:
        await change.worker.connector(change.connector)
    except RequestError as error:
        if error.code != NOT_FOUND:
            raise
        return
    text = (
        f"Connector {change.connector} already exists at {change.worker.url}. To change it, run `ktui "
        "connector edit`."
    )
    raise PreconditionError("ALREADY_EXISTS", text)
