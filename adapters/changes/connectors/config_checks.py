"""Validates a connector configuration before it is sent, and verifies it afterwards."""

from ktui.adapters.changes.connectors.connector_operation import ConnectorChange
from ktui.adapters.changes.evidence import Proof
from ktui.adapters.connectors.configuration import ConfigSecrets, InvalidConnectorConfigError
from ktui.adapters.connectors.worker import ConnectWorker


async def validate_connector_config(
    worker: ConnectWorker, connector: str, values: ConfigSecrets, not_done_text: str
) -> None:
    """Have the worker validate a configuration.

    Raises InvalidConnectorConfigError, with `not_done_text` at the start of its message, if any value is invalid.
    """
    invalid = [
        setting for setting in await worker.validate(connector, values) if setting.complaint is not None
    ]
    if invalid:
        raise InvalidConnectorConfigError(not_done_text, invalid)


def connector_config_proof(change: ConnectorChange, values: ConfigSecrets) -> Proof[ConfigSecrets]:
    """Return a `Proof` that reads the connector's configuration back and compares it with `values`."""

    async def read() -> ConfigSecrets:
        return _without_name((await change.worker.configuration(change.connector)).values)

    return Proof(_without_name(values), read)


def _without_name(values: ConfigSecrets) -> ConfigSecrets:
    """Return the values without `name`, which workers add by themselves."""
    return {name: value for name, value in values.items() if name != "name"}
