"""The implementation of `ktui connector validate` and `ktui connector offsets`."""

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.errors import RequestError
from ktui.adapters.connectors.clusters import choose_worker_for_create, create_workers, find_connector_worker
from ktui.adapters.connectors.config_file import read_config
from ktui.adapters.connectors.configuration import ConfigSecrets, ConnectorConfig
from ktui.adapters.connectors.offsets import masked_offsets_document
from ktui.adapters.connectors.worker import NOT_FOUND, ConnectWorker
from ktui.tui.cli.exits import ExitCode, print_error, print_note
from ktui.tui.cli.printing import print_json, print_lines, print_text
from ktui.tui.cli.text_table import table_lines
from ktui.tui.text.sanitise import safe


async def validate_config_file(target: ConnectionConfig, name: str, file: str, *, as_json: bool) -> int:
    """Have a worker validate a connector config file, print the errors and return the exit code."""
    values = read_config(file)
    worker = await choose_worker_for_create(create_workers(target))
    known = await _current_configuration(worker, name, values)
    invalid = [
        setting
        for setting in await worker.validate(name, known.resolve_masked(values))
        if setting.complaint is not None
    ]
    if as_json:
        errors = [{"setting": setting.name, "reason": setting.complaint} for setting in invalid]
        print_json({"name": name, "connect": worker.url, "valid": not invalid, "errors": errors})
    elif invalid:
        print_text(safe(f"{setting.name}: {setting.complaint}") for setting in invalid)
    else:
        print_text((safe(f"{file} is a valid config for {name} (validated by {worker.url})."),))
    return ExitCode.REFUSED if invalid else ExitCode.DONE


async def _current_configuration(worker: ConnectWorker, name: str, values: ConfigSecrets) -> ConnectorConfig:
    """Return the connector's current config, or the config that the worker declares for `values` if it does not
    exist.

    In a file that was exported from a connector, `***` stands for the current value.
    """
    try:
        return await worker.configuration(name)
    except RequestError as error:
        if error.code != NOT_FOUND:
            raise
        return await worker.declared_passwords(values)


async def show_offsets(target: ConnectionConfig, name: str, *, as_json: bool) -> int:
    """Fetch and print a connector's offsets."""
    worker = await find_connector_worker(create_workers(target), name, print_note)
    offsets = await worker.offsets(name)
    if as_json:
        print_json(masked_offsets_document(offsets))
        return ExitCode.DONE
    if not offsets:
        print_error(f"{safe(name)} has no offsets yet.")
        return ExitCode.DONE
    rows = [(safe(offset.partition_text), safe(offset.offset_text)) for offset in offsets]
    print_lines(table_lines(("PARTITION", "OFFSET"), rows))
    return ExitCode.DONE
