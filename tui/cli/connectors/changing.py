"""Applies changes to a connector. With `--json`, prints its resulting state in the format of `ktui connector list`."""

import time
from dataclasses import replace
from typing import Any

from ktui.adapters.changes.change import Change
from ktui.adapters.changes.operation import Operation
from ktui.adapters.changes.operations.create_connector import CreateConnector
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.cluster.model import ReadFailure
from ktui.adapters.common.errors import AdapterError, NothingToDoError, RequestError
from ktui.adapters.connectors.clusters import choose_worker_for_create, create_workers, find_connector_worker
from ktui.adapters.connectors.worker import NOT_FOUND, ConnectWorker
from ktui.tui.cli.changes.change_command import CONFIRMED, parse_field_values
from ktui.tui.cli.changes.change_service import change_service
from ktui.tui.cli.connect_option import with_connect
from ktui.tui.cli.connectors.reading import connector_summary
from ktui.tui.cli.exits import ExitCode, print_error, print_note, run_command
from ktui.tui.cli.printing import print_json
from ktui.tui.cli.status.json import fault_documents


def handle_connector_change(
    operation: Operation[Any], target: ConnectionConfig, given: dict[str, Any]
) -> None:
    """Run a connector change command with the parsed options, and exit the process.

    The options are validated before any worker is queried for the connector.
    """
    target = with_connect(target, given["connect"])
    workers = create_workers(target)
    is_new = operation.change is CreateConnector
    change = operation.build_change({**parse_field_values(operation, given), "worker": workers[0]})
    name = change.connector
    confirmed = given.get(CONFIRMED)

    async def run() -> int:
        """Find the worker that is responsible for the connector, and apply the change there."""
        worker = await (
            choose_worker_for_create(workers) if is_new else find_connector_worker(workers, name, print_note)
        )
        change_on_worker = replace(change, worker=worker)
        return await change_connector(
            target, worker, name, change_on_worker, confirmed=confirmed, as_json=given["as_json"]
        )

    run_command(run)


async def change_connector(
    target: ConnectionConfig,
    worker: ConnectWorker,
    name: str,
    change: Change,
    *,
    confirmed: str | None,
    as_json: bool,
) -> int:
    """Apply a change to a connector, and print its resulting state if `as_json` is set.

    Returns the exit code of the change, even if the state cannot be read afterwards.
    """
    if not as_json:
        return await change_service(target, change, worker=worker, confirmed=confirmed)
    try:
        code = await change_service(
            target, change, worker=worker, confirmed=confirmed, print_result=print_error
        )
    except NothingToDoError as nothing:
        print_error(str(nothing))
        code = ExitCode.DONE
    documents = []
    faults = []
    try:
        documents.append(connector_summary(await worker.connector(name), {}))
    except AdapterError as error:
        if not isinstance(error, RequestError) or error.code != NOT_FOUND:
            faults.append(ReadFailure.from_error("connectors", worker.url, error, time.time()))
    print_json({"connectors": documents, "faults": fault_documents(faults)})
    return code
