"""Sample connectors: a source, a working sink, and a sink that fails on its first record.

The source writes lines of text. The failing sink parses them as JSON, which is the workers' default. Setting
its `value.converter` fixes it.
"""

from __future__ import annotations

import http.client
import json
import time
from collections.abc import Mapping
from pathlib import Path
from typing import Any, Final

from ktui.adapters.sandbox.connect.worker_properties import connectors_folder, replicas_in
from ktui.adapters.sandbox.errors import SandboxError
from ktui.adapters.sandbox.spec import HOST, Role
from ktui.adapters.sandbox.state import SandboxState

TOPIC: Final = "shipments"
SOURCE: Final = "shipments-from-file"
SINK: Final = "shipments-to-file"
FAILING_SINK: Final = "shipments-to-warehouse"
_FILES: Final = "org.apache.kafka.connect.file.FileStream"
_TEXT: Final = "org.apache.kafka.connect.storage.StringConverter"
_PLACES: Final = ("Oslo", "Porto", "Gdansk", "Lyon")
_LINES: Final = 40
_TIMEOUT_S: Final = 10.0
_PATIENCE_S: Final = 60.0
_PAUSE_S: Final = 0.2


def make_connectors(data_dir: Path, state: SandboxState) -> None:
    """Create the sample connectors and their input file, if the sandbox has workers but no connectors.

    Raises SandboxError if a worker rejects a request or does not respond.
    """
    workers = state.of_role(Role.CONNECT)
    if not workers or _ask(workers[0].port, "GET", "/connectors"):
        return
    folder = connectors_folder(data_dir, state)
    folder.mkdir(parents=True, exist_ok=True)
    lines = (f"shipment {1_000 + number} to {_PLACES[number % len(_PLACES)]}\n" for number in range(_LINES))
    (folder / "shipments.txt").write_text("".join(lines), encoding="ascii")
    for name, config in _connectors(folder, replicas_in(state)).items():
        _ask(workers[0].port, "PUT", f"/connectors/{name}/config", config)


def _connectors(folder: Path, replicas: int) -> Mapping[str, Mapping[str, str]]:
    """Return the config of each sample connector by name."""
    return {
        SOURCE: {
            "connector.class": f"{_FILES}SourceConnector",
            "file": str(folder / "shipments.txt"),
            "topic": TOPIC,
            "value.converter": _TEXT,
            "topic.creation.default.partitions": "1",
            "topic.creation.default.replication.factor": str(replicas),
        },
        SINK: {
            "connector.class": f"{_FILES}SinkConnector",
            "file": str(folder / "shipped.txt"),
            "topics": TOPIC,
            "value.converter": _TEXT,
        },
        FAILING_SINK: {
            "connector.class": f"{_FILES}SinkConnector",
            "file": str(folder / "warehouse.txt"),
            "topics": TOPIC,
        },
    }


def _ask(port: int, method: str, path: str, sent: object = None) -> Any:
    """Send a REST request to a Connect worker and return the decoded JSON response.

    Retry while the workers rebalance, which they do after each new connector. Raises SandboxError on failure.
    """
    until = time.monotonic() + _PATIENCE_S
    while True:
        status, said = _ask_once(port, method, path, None if sent is None else json.dumps(sent))
        if status < http.client.BAD_REQUEST:
            return json.loads(said)
        is_rebalancing = status == http.client.CONFLICT or "rebalance" in said
        if not is_rebalancing or time.monotonic() > until:
            raise SandboxError(f"the Connect worker rejected {method} {path}: {said}")
        time.sleep(_PAUSE_S)


def _ask_once(port: int, method: str, path: str, body: str | None) -> tuple[int, str]:
    """Send one HTTP request to a Connect worker, and return the status and body. Raises SandboxError if it does
    not respond.
    """
    connection = http.client.HTTPConnection(HOST, port, timeout=_TIMEOUT_S)
    try:
        connection.request(method, path, body, {"Content-Type": "application/json"})
        answer = connection.getresponse()
        return answer.status, answer.read().decode()
    except (OSError, http.client.HTTPException) as error:
        raise SandboxError(f"the Connect worker on port {port} is not responding: {error}") from error
    finally:
        connection.close()
