"""A minimal Connect worker, for states that a real worker cannot be put into on demand."""

import contextlib
import json
import ssl
import threading
from http.server import BaseHTTPRequestHandler
from pathlib import Path
from typing import Any, Final
from urllib.parse import unquote, urlsplit

from tests.support.network.http_server import HttpServer, QuietHandler
from tests.support.patience import PROCESS_PATIENCE_S

WORKER: Final = "10.0.0.7:8083"
KIND: Final = "org.example.S3Sink"
TRACE: Final = (
    "org.apache.kafka.connect.errors.ConnectException: Tolerance exceeded in error handler\n"
    "\tat org.apache.kafka.connect.runtime.WorkerSinkTask.poll(WorkerSinkTask.java:358)\n"
    "Caused by: org.apache.kafka.common.errors.SerializationException: com.example.LoginException: no bucket orders\n"
    "\tat com.example.S3.put(S3.java:1)\n"
    "\t... 14 more\n"
)
CLUSTER: Final = "cluster-a"
GONE: Final = (
    "Failed to find any class that implements Connector and which name matches org.example.Gone, "
    "available connectors are: PluginDesc{…}"
)
HttpResponse = tuple[int, Any]


class StubWorker(HttpServer):
    """A context manager that runs the worker. `refuses` sets an error for all requests, or by method and path."""

    def __init__(self, certificate: Path | None = None) -> None:
        """With a `certificate`, which includes its key, the worker serves HTTPS."""
        self.connectors: dict[str, dict[str, Any]] = {}
        self.passwords: list[str] = []
        """The configs that connectors declare as passwords."""
        self.refuses: dict[str, HttpResponse] = {}
        self.login: str | None = None
        self.received: list[str] = []
        self.sent: list[Any] = []
        """The JSON bodies of the received requests."""
        self.required: dict[str, str] = {}
        """The required configs, with the error message for each missing one."""
        self.offsets: list[dict[str, Any]] = [{"partition": {"file": "a.csv"}, "offset": {"position": 7}}]
        self.takes_effect = True
        self.without_class: set[str] = set()
        """Connectors whose plugin is missing. Workers before Kafka 4 omit them."""
        self.without_status: set[str] = set()
        """Connectors that no worker has started yet. The expanded list omits them."""
        self.restarts_alone = False
        """Whether a restart excludes the connector's tasks, as before Kafka 3.0."""
        self.unanswered: set[str] = set()
        """Requests that are received, but have no effect and get no response."""
        self.rejects_slashes = False
        """Whether it rejects URLs with a slash in a name, as workers do since Kafka 4."""
        self.goes_on = threading.Event()
        self.goes_on.set()
        stub = self

        class Handler(QuietHandler):
            def _respond(self) -> None:
                stub._respond(self)

            do_GET = do_PUT = do_POST = do_PATCH = do_DELETE = _respond

        tls = None
        if certificate is not None:
            tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            tls.load_cert_chain(certificate)
        super().__init__(Handler, tls)

    def stop(self) -> None:
        self.goes_on.set()
        super().stop()

    @property
    def changes(self) -> list[str]:
        """Return the received requests that change something."""
        return [
            each for each in self.received if not each.startswith("GET") and not each.endswith("/validate")
        ]

    def put(self, name: str, *tasks: str, state: str = "RUNNING", kind: str = "sink", **config: str) -> None:
        """Add a connector with tasks in these states."""
        self.connectors[name] = {
            "status": {
                "name": name,
                "connector": {"state": state, "worker_id": WORKER}
                | ({"trace": TRACE} if state == "FAILED" else {}),
                "tasks": [
                    {"id": number, "state": task, "worker_id": WORKER}
                    | ({"trace": TRACE} if task == "FAILED" else {})
                    for number, task in enumerate(tasks)
                ],
                "type": kind,
            },
            "info": {
                "name": name,
                "config": {"connector.class": KIND, "topics": "orders", **config},
                "type": kind,
            },
        }

    def _respond(self, request: BaseHTTPRequestHandler) -> None:
        path = unquote(urlsplit(request.path).path)
        request_line = f"{request.command} {path}"
        self.received.append(f"{request.command} {unquote(request.path)}")
        sent = json.loads(request.rfile.read(int(request.headers.get("Content-Length", 0))) or "null")
        if sent is not None:
            self.sent.append(sent)
        self.goes_on.wait(PROCESS_PATIENCE_S)
        refused = next(
            (response for what, response in self.refuses.items() if request_line.startswith(what)), None
        )
        if self.login is not None and request.headers.get("Authorization") != self.login:
            refused = (401, "User cannot access the resource.")
        if request_line in self.unanswered:
            request.close_connection = True
            return
        if self.rejects_slashes and "%2F" in request.path:
            refused = (400, "<html><td>Ambiguous URI path separator</td></html>")
        is_whole = "expand" in request.path
        if any(f"/connectors/{name}" in path or is_whole for name in self.without_class):
            refused = refused or (500, {"message": GONE}) if request.command == "GET" else refused
        status, body = refused or self._found(request.command, path, sent)
        if path == "/connectors" and request.command == "GET" and not is_whole and refused is None:
            body = list(self.connectors)
        data = b"" if body is None else body.encode() if isinstance(body, str) else json.dumps(body).encode()
        with contextlib.suppress(ConnectionError):  # the client may have disconnected
            request.send_response(status)
            request.send_header("Content-Length", str(len(data)))
            request.end_headers()
            request.wfile.write(data)

    def _found(self, method: str, path: str, sent: Any) -> HttpResponse:
        if path == "/":
            return 200, {"version": "4.3.0", "kafka_cluster_id": CLUSTER}
        if path == "/connector-plugins":
            return 200, [{"class": KIND, "type": "sink"}]
        if path.endswith("/config/validate"):
            missing = [(name, None) for name in self.required.keys() - sent]
            return 200, {"configs": [self._checked(name, value) for name, value in [*sent.items(), *missing]]}
        if path.startswith("/connector-plugins/"):
            return 200, [{"name": name, "type": "PASSWORD"} for name in self.passwords]
        if path == "/connectors" and method == "POST":
            state = sent.get("initial_state", "RUNNING")
            self.put(sent["name"], *(() if state == "STOPPED" else (state,)), state=state)
            self.connectors[sent["name"]]["info"]["config"] = sent["config"]
            return 201, {}
        if path == "/connectors":
            return 200, {
                name: each for name, each in self.connectors.items() if name not in self.without_status
            }
        _, _, name, *action = path.split("/")
        if name not in self.connectors or (action == ["status"] and name in self.without_status):
            return 404, {"error_code": 404, "message": f"Connector {name} not found"}
        what = action[0] if action else ""
        if method == "GET":
            return 200, self._about(name, what)
        if self.takes_effect and what == "offsets":
            self.offsets = [] if method == "DELETE" else sent["offsets"]
        elif self.takes_effect and what == "config":
            self.connectors[name]["info"]["config"] = sent
        elif what == "restart" and self.restarts_alone:
            return 204, None
        elif what == "tasks":
            status = self.connectors[name]["status"]
            status["tasks"][int(action[1])] = {"id": int(action[1]), "state": "RUNNING", "worker_id": WORKER}
            return 204, None
        elif self.takes_effect:
            self._change(name, method, what)
        return (202, {}) if what == "restart" else (202 if action else 204, None)

    def _about(self, name: str, what: str) -> Any:
        if what == "offsets":
            return {"offsets": self.offsets}
        if what == "topics":
            return {name: {"topics": ["orders", "seen"]}}
        info = self.connectors[name]["info"]
        return info["config"] if what == "config" else self.connectors[name]["status"] if what else info

    def _checked(self, name: str, value: str | None) -> Any:
        """Validate a numeric config. As on a real worker, the error quotes the rejected value."""
        errors = [f"Missing required configuration {name}"] if value is None else []
        if name.endswith(".max") and not (value or "").isdecimal():
            errors = [f"Invalid value {value} for configuration {name}: Not a number"]
        fields = {"name": name, "value": value, "errors": errors}
        return {"definition": {"documentation": self.required.get(name, "")}, "value": fields}

    def _change(self, name: str, method: str, action: str) -> None:
        if method == "DELETE":
            del self.connectors[name]
            return
        status = self.connectors[name]["status"]
        state = {"pause": "PAUSED", "stop": "STOPPED"}.get(action, "RUNNING")
        status["connector"] = {"state": state, "worker_id": WORKER}
        status["tasks"] = [
            {"id": task["id"], "state": state, "worker_id": WORKER}
            for task in status["tasks"]
            if action != "stop"
        ]
