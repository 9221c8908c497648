"""The implementation of `ktui connector list` and `ktui connector describe`."""

import asyncio
import time
from collections.abc import Mapping, Sequence
from typing import Any

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.cluster.model import ReadFailure
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.connectors.causes import summarize_trace
from ktui.adapters.connectors.clusters import create_workers, find_connector_worker, list_all_connectors
from ktui.adapters.connectors.members import ConnectMembers
from ktui.adapters.connectors.model import Connector
from ktui.adapters.connectors.status_log import load_state_times
from ktui.adapters.groups.model import GroupDetail
from ktui.adapters.groups.oneshot import GroupReader
from ktui.adapters.live.oneshot import open_cluster, require_topics
from ktui.adapters.polling.scope import ALL_TOPICS
from ktui.tui.cells.lag_cells import NONE, lag_cell, time_lag_cell
from ktui.tui.cli.exits import ExitCode, print_error, print_note
from ktui.tui.cli.options import has_address
from ktui.tui.cli.printing import print_json, print_lines, print_text
from ktui.tui.cli.reports.printer import print_report
from ktui.tui.cli.reports.report import ROWS, Column, Place, Report, csv_only
from ktui.tui.cli.status.json import fault_documents, iso_timestamp
from ktui.tui.text.formats import UNKNOWN
from ktui.tui.text.sanitise import safe
from ktui.tui.views.connectors import lines as connector_lines
from ktui.tui.views.connectors.order import connector_severity_key
from ktui.widgets.text.cells import plain

type Lags = Mapping[str, GroupDetail]


async def list_connectors(target: ConnectionConfig, *, as_json: bool, as_csv: bool = False) -> int:
    """Print all connectors, worst first, and return the exit code."""
    workers = create_workers(target)
    result = await list_all_connectors(workers)
    lags, connectors = await _add_cluster_details(target, result.connectors)
    connectors = sorted(
        connectors, key=lambda connector: connector_severity_key(connector, lags.get(connector.group or ""))
    )
    faults = [
        ReadFailure.from_error("connectors", worker.url, error, time.time())
        for worker, error in result.silent
    ]
    urls = " or ".join(worker.url for worker in workers)
    report = Report(
        rows=connectors,
        gaps=faults,
        document=lambda connector: connector_summary(connector, lags),
        envelope=lambda: {"connectors": ROWS, "faults": fault_documents(faults)},
        columns=_columns(connectors, lags, names_connect=len(workers) > 1),
        notes=() if connectors else [f"No connectors found at {urls}."],
    )
    return print_report(report, as_json=as_json, as_csv=as_csv)


async def describe_connector(target: ConnectionConfig, name: str, *, as_json: bool) -> int:
    """Print a connector's tasks, config and stack traces."""
    worker = await find_connector_worker(create_workers(target), name, print_note)
    lags, (connector,) = await _add_cluster_details(target, [await worker.connector(name)])
    if as_json:
        print_json({"connectors": [connector_description(connector, lags)]})
        return ExitCode.DONE
    details = connector_lines.detail_lines(connector, lambda at: iso_timestamp(at) or "")
    print_text([safe(connector.name), *map(plain, details)])
    print_lines(
        map(plain, (*connector_lines.config_lines(connector), *connector_lines.trace_lines(connector)))
    )
    return ExitCode.DONE


async def _add_cluster_details(
    target: ConnectionConfig, connectors: Sequence[Connector]
) -> tuple[Lags, Sequence[Connector]]:
    """Return the lag of the sinks, and the connectors with the start times of their states, if the target has a
    cluster.

    A read failure is printed as a note and does not fail the command.
    """
    if not connectors or not has_address(target):
        return {}, connectors
    group_names = {connector.group for connector in connectors}
    try:
        async with open_cluster(target, scope=ALL_TOPICS) as cluster:
            snapshot = require_topics(await cluster.snapshot())
            reader = GroupReader(cluster.pool, snapshot, timeout_s=target.timeout_s)
            listed = [group for name, group in (await reader.list_all()).items() if name in group_names]
            lags, with_times = await asyncio.gather(
                reader.details(listed), load_state_times(cluster.pool, snapshot.topics, connectors)
            )
            members = ConnectMembers(cluster.pool, lambda: snapshot)
            return lags, await members.mark_departed_workers(with_times)
    except AdapterError as error:
        print_error(f"note: the lag is unknown: {safe(str(error))}")
        return {}, connectors


def connector_summary(connector: Connector, lags: Lags) -> dict[str, Any]:
    """Return the JSON summary of a connector.

    `state` is Kafka Connect's state for the connector itself. `lag` and `behind_s` are null if they are
    unknown.
    """
    lag = lags.get(connector.group or "")
    return {
        "name": connector.name,
        "connect": connector.connect,
        "type": connector.kind,
        "state": connector.state,
        "tasks": {
            "running": connector.running,
            "failed": len(connector.failed),
            "total": len(connector.tasks),
        },
        "lag": lag.lag if lag is not None and _has_committed(lag) else None,
        "behind_s": None if lag is None or lag.behind_s is None else round(lag.behind_s, 3),
        "topics": list(connector.topics),
        "since": iso_timestamp(connector.worst_since),
    }


def _has_committed(detail: GroupDetail) -> bool:
    """Return whether the group has committed an offset for any partition."""
    return any(part.committed is not None for part in detail.partitions or ())


def connector_description(connector: Connector, lags: Lags) -> dict[str, Any]:
    """Return the full JSON description of a connector: its summary with its tasks, errors and config."""
    return connector_summary(connector, lags) | {
        "worker": connector.worker,
        "cause": summarize_trace(connector.trace),
        "trace": connector.trace,
        "tasks": [
            {
                "id": task.id,
                "state": task.state,
                "worker": task.worker,
                "cause": summarize_trace(task.trace),
                "trace": task.trace,
                "since": iso_timestamp(task.since),
            }
            for task in connector.tasks
        ],
        "config": {name: str(value) for name, value in connector.config.items()},
    }


def _columns(connectors: Sequence[Connector], lags: Lags, *, names_connect: bool) -> list[Column[Connector]]:
    """Return the columns. The table omits those without data, and has the Connect cluster only if `names_connect`."""
    has_lags = bool(lags)
    has_times = any(connector.worst_since is not None for connector in connectors)

    def lag_cells(connector: Connector) -> tuple[str, str]:
        return lag_texts(lags.get(connector.group or ""))

    return [
        Column("CONNECTOR", "name", lambda row: safe(row.name)),
        Column("CONNECT", "connect", lambda row: safe(row.connect), in_table=names_connect),
        Column("TYPE", "type", lambda row: safe(row.kind)),
        Column("STATE", "state", connector_lines.state_cell, place=Place.LAST),
        Column("TASKS", "tasks", lambda row: connector_lines.tasks_cell(row).text, in_csv=False),
        Column("WORKER", "worker", lambda row: safe(row.worker), value=lambda row: row.worker),
        *csv_only("tasks.running", "tasks.failed", "tasks.total"),
        Column("TOPICS", "topics", connector_lines.topics_text),
        Column("LAG", "lag", lambda row: lag_cells(row)[0], in_table=has_lags, is_right=True),
        Column("TIME LAG", "behind_s", lambda row: lag_cells(row)[1], in_table=has_lags, is_right=True),
        Column("SINCE", "since", lambda row: iso_timestamp(row.worst_since) or UNKNOWN, in_table=has_times),
    ]


def lag_texts(detail: GroupDetail | None) -> tuple[str, str]:
    """Return the text of the LAG and TIME LAG cells, or placeholders if the group has committed nothing."""
    lag = NONE if detail is None else lag_cell(detail).text
    return lag, NONE if lag == NONE else time_lag_cell(detail).text
