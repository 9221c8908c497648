"""The implementation of `ktui connector validate` and `ktui connector offsets`."""

from __future__ import annotations

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.errors import RequestError
from ktui.adapters.connectors.clusters import worker_for_new, worker_with, workers_of
from ktui.adapters.connectors.config_file import read_config
from ktui.adapters.connectors.configuration import Configuration, Values
from ktui.adapters.connectors.offsets import shown
from ktui.adapters.connectors.worker import NOT_FOUND, Worker
from ktui.tui.cli.exits import Exit, complain, note
from ktui.tui.cli.printing import print_json, print_lines
from ktui.tui.cli.text_table import table_lines
from ktui.tui.text.sanitise import safe


async def validate(target: ConnectionConfig, name: str, file: str, *, as_json: bool) -> int:
    """Have a worker validate a connector config file, print the errors and return the exit code."""
    values = read_config(file)
    worker = await worker_for_new(workers_of(target))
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
        print_lines(safe(f"{setting.name}: {setting.complaint}") for setting in invalid)
    else:
        print_lines((safe(f"{file} is a valid config for {name} (validated by {worker.url})."),))
    return Exit.REFUSED if invalid else Exit.DONE


async def _current_configuration(worker: Worker, name: str, values: Values) -> Configuration:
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
    worker = await worker_with(workers_of(target), name, note)
    offsets = await worker.offsets(name)
    if as_json:
        print_json(shown(offsets))
        return Exit.DONE
    if not offsets:
        complain(f"{safe(name)} has no offsets yet.")
        return Exit.DONE
    rows = [(safe(offset.partition_text), safe(offset.offset_text)) for offset in offsets]
    print_lines(table_lines(("PARTITION", "OFFSET"), rows))
    return Exit.DONE
