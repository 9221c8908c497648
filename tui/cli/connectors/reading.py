"""The implementation of `ktui connector list` and `ktui connector describe`."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.cluster.model import Fault
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.connectors.causes import cause_of
from ktui.adapters.connectors.clusters import ask_all, worker_with, workers_of
from ktui.adapters.connectors.members import ConnectMembers
from ktui.adapters.connectors.model import Connector
from ktui.adapters.connectors.status_log import with_states_since
from ktui.adapters.groups.model import GroupDetail
from ktui.adapters.groups.one_look import GroupReader
from ktui.adapters.live.one_round import open_cluster, with_topics
from ktui.tui.cells.lag_cells import NONE, behind_cell, lag_cell
from ktui.tui.cli.cluster.status_json import fault_documents, iso
from ktui.tui.cli.colour import takes_colour
from ktui.tui.cli.exits import Exit, complain, note
from ktui.tui.cli.options import has_address
from ktui.tui.cli.printing import print_json, print_lines
from ktui.tui.cli.text_table import table_lines
from ktui.tui.text.formats import UNKNOWN
from ktui.tui.text.sanitise import safe
from ktui.tui.views.connectors import lines as connector_lines
from ktui.tui.views.connectors.order import by_trouble
from ktui.widgets.text.cells import Line, plain

Lags = Mapping[str, GroupDetail]


async def list_connectors(target: ConnectionConfig, *, as_json: bool) -> int:
    """Print all connectors, worst first. Returns NO_CONNECTION if any worker did not respond."""
    workers = workers_of(target)
    result = await ask_all(workers)
    lags, connectors = await _add_cluster_details(target, result.connectors)
    connectors = sorted(
        connectors, key=lambda connector: by_trouble(connector, lags.get(connector.group or ""))
    )
    if as_json:
        faults = [Fault("connectors", worker.url, str(error), time.time()) for worker, error in result.silent]
        documents = [summary(connector, lags) for connector in connectors]
        print_json({"connectors": documents, "faults": fault_documents(faults)})
    else:
        _print_table(connectors, lags, names_connect=len(workers) > 1)
    for _, error in result.silent:
        complain(f"note: {safe(str(error))}")
    if not connectors and not as_json:
        complain(f"No connectors found at {safe(' or '.join(worker.url for worker in workers))}.")
    return Exit.NO_CONNECTION if result.silent else Exit.DONE


async def describe_connector(target: ConnectionConfig, name: str, *, as_json: bool) -> int:
    """Print a connector's tasks, config and stack traces."""
    worker = await worker_with(workers_of(target), name, note)
    lags, (connector,) = await _add_cluster_details(target, [await worker.connector(name)])
    if as_json:
        print_json({"connectors": [description(connector, lags)]})
        return Exit.DONE
    lines: Iterable[Line] = (
        *connector_lines.detail_lines(connector, lambda at: iso(at) or ""),
        *connector_lines.config_lines(connector),
        *connector_lines.trace_lines(connector),
    )
    print_lines([safe(connector.name), *(plain(line) for line in lines)])
    return Exit.DONE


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
        async with open_cluster(target) as cluster:
            snapshot = with_topics(await cluster.snapshot())
            reader = GroupReader(cluster.pool, snapshot, timeout_s=target.timeout_s)
            listed = [group for name, group in (await reader.list_all()).items() if name in group_names]
            lags, with_times = await asyncio.gather(
                reader.details(listed), with_states_since(cluster.pool, snapshot.topics, connectors)
            )
            members = ConnectMembers(cluster.pool, lambda: snapshot)
            return lags, await members.mark_departed_workers(with_times)
    except AdapterError as error:
        complain(f"note: the lag is unknown: {safe(str(error))}")
        return {}, connectors


def summary(connector: Connector, lags: Lags) -> dict[str, Any]:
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
        "since": iso(connector.worst_since),
    }


def _has_committed(detail: GroupDetail) -> bool:
    """Return whether the group has committed an offset for any partition."""
    return any(part.committed is not None for part in detail.parts or ())


def description(connector: Connector, lags: Lags) -> dict[str, Any]:
    """Return the full JSON description of a connector: its summary with its tasks, errors and config."""
    return summary(connector, lags) | {
        "worker": connector.worker,
        "cause": cause_of(connector.trace),
        "trace": connector.trace,
        "tasks": [
            {
                "id": task.id,
                "state": task.state,
                "worker": task.worker,
                "cause": cause_of(task.trace),
                "trace": task.trace,
                "since": iso(task.since),
            }
            for task in connector.tasks
        ],
        "config": {name: str(value) for name, value in connector.config.items()},
    }


def _print_table(connectors: Sequence[Connector], lags: Lags, *, names_connect: bool) -> None:
    """Print the connectors as a table. `names_connect` adds a column for the Connect cluster."""
    has_times = any(connector.worst_since is not None for connector in connectors)
    optional_titles = [*(["LAG", "TIME LAG"] if lags else []), *(["SINCE"] if has_times else [])]
    titles = [
        "CONNECTOR",
        *(["CONNECT"] if names_connect else []),
        "TYPE",
        "TASKS",
        "WORKER",
        "TOPICS",
        *optional_titles,
        "STATE",
    ]
    states = [connector_lines.state_cell(connector) for connector in connectors]
    table = [
        (
            safe(connector.name),
            *((safe(connector.connect),) if names_connect else ()),
            safe(connector.kind),
            connector_lines.tasks_cell(connector).text,
            safe(connector.worker),
            connector_lines.topics_text(connector),
            *(lag_texts(lags.get(connector.group or "")) if lags else ()),
            *((iso(connector.worst_since) or UNKNOWN,) if has_times else ()),
            state.text,
        )
        for connector, state in zip(connectors, states, strict=True)
    ]
    tones = [state.tone for state in states]
    print_lines(
        table_lines(titles, table, right=("LAG", "TIME LAG"), tones=tones, is_coloured=takes_colour())
    )


def lag_texts(detail: GroupDetail | None) -> tuple[str, str]:
    """Return the text of the LAG and TIME LAG cells, or placeholders if the group has committed nothing."""
    lag = NONE if detail is None else lag_cell(detail).text
    return lag, NONE if lag == NONE else behind_cell(detail).text
