"""Sample connectors: a source, a working sink, and a sink that fails on its first record.

The source writes lines of text. The failing sink parses them as JSON, which is the workers' default. Setting
its `value.converter` fixes it.
"""

import http.client
import json
from collections.abc import Mapping
from pathlib import Path
from typing import Any, Final

from ktui.adapters.common.backoff import Attempts
from ktui.adapters.sandbox.connect.worker_properties import connect_replication_factor, connector_files_dir
from ktui.adapters.sandbox.errors import SandboxError
from ktui.adapters.sandbox.spec import HOST, Role
from ktui.adapters.sandbox.state import SandboxState

TOPIC: Final = "shipments"
SOURCE: Final = "shipments-from-file"
SINK: Final = "shipments-to-file"
FAILING_SINK: Final = "shipments-to-warehouse"
_FILE_STREAM_PREFIX: Final = "org.apache.kafka.connect.file.FileStream"
_STRING_CONVERTER: Final = "org.apache.kafka.connect.storage.StringConverter"
_CITIES: Final = ("Oslo", "Porto", "Gdansk", "Lyon")
_LINE_COUNT: Final = 40
_TIMEOUT_S: Final = 10.0
_REBALANCE_TIMEOUT_S: Final = 60.0
_PAUSE_S: Final = 0.2


def create_sample_connectors(data_dir: Path, state: SandboxState) -> None:
    """Create the sample connectors and their input file, if the sandbox has workers but no connectors.

    Raises SandboxError if a worker rejects a request or does not respond.
    """
    workers = state.nodes_with_role(Role.CONNECT)
    if not workers or _request(workers[0].port, "GET", "/connectors"):
        return
    directory = connector_files_dir(data_dir, state)
    directory.mkdir(parents=True, exist_ok=True)
    lines = (
        f"shipment {1_000 + number} to {_CITIES[number % len(_CITIES)]}\n" for number in range(_LINE_COUNT)
    )
    (directory / "shipments.txt").write_text("".join(lines), encoding="ascii")
    for name, config in _connector_configs(directory, connect_replication_factor(state)).items():
        _request(workers[0].port, "PUT", f"/connectors/{name}/config", config)


def _connector_configs(directory: Path, replicas: int) -> Mapping[str, Mapping[str, str]]:
    """Return the config of each sample connector by name."""
    return {
        SOURCE: {
            "connector.class": f"{_FILE_STREAM_PREFIX}SourceConnector",
            "file": str(directory / "shipments.txt"),
            "topic": TOPIC,
            "value.converter": _STRING_CONVERTER,
            "topic.creation.default.partitions": "1",
            "topic.creation.default.replication.factor": str(replicas),
        },
        SINK: {
            "connector.class": f"{_FILE_STREAM_PREFIX}SinkConnector",
            "file": str(directory / "shipped.txt"),
            "topics": TOPIC,
            "value.converter": _STRING_CONVERTER,
        },
        FAILING_SINK: {
            "connector.class": f"{_FILE_STREAM_PREFIX}SinkConnector",
            "file": str(directory / "warehouse.txt"),
            "topics": TOPIC,
        },
    }


def _request(port: int, method: str, path: str, payload: object = None) -> Any:
    """Send a REST request to a Connect worker and return the decoded JSON response.

    Retry while the workers rebalance, which they do after each new connector. Raises SandboxError on failure.
    """
    for _ in Attempts(_REBALANCE_TIMEOUT_S, _PAUSE_S):
        status, response_body = _request_once(
            port, method, path, None if payload is None else json.dumps(payload)
        )
        if status < http.client.BAD_REQUEST:
            return json.loads(response_body)
        is_rebalancing = status == http.client.CONFLICT or "rebalance" in response_body
        if not is_rebalancing:
            break
    raise SandboxError(f"the Connect worker rejected {method} {path}: {response_body}")


def _request_once(port: int, method: str, path: str, body: str | None) -> tuple[int, str]:
    """Send one HTTP request to a Connect worker, and return the status and body. Raises SandboxError if it does
    not respond.
    """
    connection = http.client.HTTPConnection(HOST, port, timeout=_TIMEOUT_S)
    try:
        connection.request(method, path, body, {"Content-Type": "application/json"})
        response = connection.getresponse()
        return response.status, response.read().decode()
    except (OSError, http.client.HTTPException) as error:
        raise SandboxError(f"the Connect worker on port {port} is not responding: {error}") from error
    finally:
        connection.close()
