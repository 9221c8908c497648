"""Sets and removes individual configs of a connector, leaving the others unchanged."""

from collections.abc import Iterator, Mapping
from dataclasses import field, replace
from typing import Any, Final

from ktui.adapters.changes.change import YES, DocumentedChange
from ktui.adapters.changes.connectors.config_checks import connector_config_proof, validate_connector_config
from ktui.adapters.changes.connectors.connector_operation import (
    CONNECTOR,
    ConnectorChange,
    check_worker_cluster,
)
from ktui.adapters.changes.connectors.running_operation import RunningOperation
from ktui.adapters.changes.evidence import Proof
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.operation import PlanContext
from ktui.adapters.changes.plan import PlanDraft
from ktui.adapters.changes.preconditions import Preconditions, unchanged
from ktui.adapters.changes.topic_spec import parse_configs
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.errors import ConfigError, NothingToDoError
from ktui.adapters.common.parsing.fields import Field
from ktui.adapters.common.secret import Secret
from ktui.adapters.common.shell_words import Positional
from ktui.adapters.connectors.config_file import read_settings
from ktui.adapters.connectors.configuration import ConfigSecrets, ConnectorConfig
from ktui.adapters.connectors.worker import config_request_body
from ktui.frozen import frozen

_UNKNOWN_CONFIGURATION: Final = ConnectorConfig(declared=None)


@frozen
class EditConnector(ConnectorChange):
    """A request to set and remove configs of a connector.

    `sets` maps names to new values. A value that is passed exactly as it is displayed leaves the config
    unchanged.
    """

    sets: ConfigSecrets = field(default_factory=dict)
    deletes: tuple[str, ...] = ()
    before: ConnectorConfig = _UNKNOWN_CONFIGURATION
    """The connector's configuration when the plan was made."""
    after: ConfigSecrets = field(default_factory=dict)
    """The complete configuration to send. Set during planning."""

    @property
    def shown(self) -> Mapping[str, str | Secret]:
        """Return the values in `sets` for display, with secrets hidden."""
        return self.before.masked(self.sets)


class EditConnectorOperation(RunningOperation[EditConnector]):
    """The operation that updates a connector's configuration and waits for its state to settle."""

    name = "edit-connector"
    change = EditConnector
    _confirmation = YES
    documented_changes = (DocumentedChange("change connector configs", "connector edit"),)
    done = "changed"
    verb = "edit"
    request = ("PUT", "/config")
    fields = (
        CONNECTOR,
        Field("pairs", "Configs", metavar="[KEY=VALUE]...", is_many=True),
        Field("deletes", "Remove",
              "Remove this config (repeatable).", option="--delete-config", metavar="KEY", is_many=True),
        Field("file", "File", "Read more configs from a JSON or properties file. Use this for secrets.",
              option="--file", metavar="FILE", is_file=True),
    )  # fmt: skip

    def build_change(self, values: Mapping[str, Any]) -> EditConnector:
        typed = {key: Secret(value) for key, value in parse_configs(values["pairs"]).items()}
        sets = {**(read_settings(values["file"]) if values["file"] else {}), **typed}
        return EditConnector(values["worker"], values["connector"], sets, values["deletes"])

    def check(self, change: EditConnector) -> None:
        """Raise ConfigError if the change neither sets nor removes a config."""
        if not change.sets and not change.deletes:
            raise ConfigError("No changes specified. Set or remove at least one config.")

    def command_args(self, change: EditConnector) -> tuple[str, ...]:
        pairs = (f"{name}={value}" for name, value in change.shown.items())
        deletes = (word for name in change.deletes for word in ("--delete-config", name))
        return ("connector", self.verb, Positional(change.connector), *pairs, *deletes, *change.worker.words)

    async def plan(self, context: PlanContext, change: EditConnector) -> PlanDraft:
        worker = change.worker
        prefix = f"{change.connector} was not changed"
        await check_worker_cluster(worker, context.identity.cluster_id)
        current = await worker.configuration(change.connector)
        after = current.with_changes(change.sets, change.deletes)
        if after == current.values:
            raise NothingToDoError(f"{prefix}: it already has these values.")
        await validate_connector_config(worker, change.connector, after, prefix)
        sets = {name: value for name, value in after.items() if current.values.get(name) != value}
        deletes = tuple(name for name in current.values if name not in after)
        change = replace(change, sets=sets, deletes=deletes, before=current, after=after)
        return PlanDraft(
            change,
            request=f"PUT /connectors/{change.connector}/config",
            receiver=f"{worker.url}, which forwards the request to the leader worker",
            undo=self.undo(change, context.target),
            facts=tuple(_diff_lines(change)),
        )

    def undo(self, change: EditConnector, target: ConnectionConfig) -> str:
        """Describe how to restore the previous values, without revealing secrets."""
        before = change.before.masked()
        steps = []
        for name in (*change.sets, *change.deletes):
            if name not in before:
                steps.append(f"delete {name}")
            elif str(before[name]) == change.before.values[name].reveal():
                steps.append(f"set {name}={before[name]}")
            else:
                steps.append(f"set {name} back to its previous value (secret, not shown)")
        return "; ".join(steps) + "."

    def preconditions(self, change: EditConnector) -> Preconditions:
        async def read(_: BrokerAdmin) -> ConfigSecrets:
            return (await change.worker.configuration(change.connector)).values

        yield from super().preconditions(change)
        yield unchanged("configuration", change.before.values, read, self.not_done_text(change))

    def body(self, change: EditConnector) -> Secret:
        """Return the complete new configuration as the JSON request body."""
        return config_request_body(change.after)

    def proof(self, change: EditConnector) -> Proof[ConfigSecrets]:
        """Return a `Proof` that the connector has the new configuration."""
        return connector_config_proof(change, change.after)


def _diff_lines(change: EditConnector) -> Iterator[str]:
    """Yield an "old → new" plan line for each changed config."""
    before = change.before.masked()
    for name, value in change.shown.items():
        yield f"{name}   {before.get(name, 'not set')} → {value}"
    for name in change.deletes:
        yield f"{name}   {before[name]} → not set"
