"""A minimal read-only schema registry, which imitates different registry versions."""

import json
import re
import threading
from dataclasses import dataclass
from http.server import BaseHTTPRequestHandler
from typing import Any, Final
from urllib.parse import parse_qsl, unquote, urlsplit

from tests.support.network.http_server import HttpServer, QuietHandler
from tests.support.patience import PROCESS_PATIENCE_S


@dataclass(frozen=True)
class Generation:
    """The differences between registry versions, according to their source code."""

    name: str
    kinds: frozenset[str] = frozenset(("AVRO", "JSON", "PROTOBUF"))
    refuse_serialized: frozenset[str] = frozenset()
    """The schema types for which `format=serialized` causes an internal error."""
    gives_descriptors: bool = True
    """Whether that parameter returns a Protobuf descriptor instead of the schema's text."""
    has_guids: bool = False
    base: str = ""
    lost: str = '{"error_code":404,"message":"HTTP 404 Not Found"}'
    """The response for an unknown path."""


CONFLUENT_5_4: Final = Generation("Confluent 5.4", frozenset(("AVRO",)), gives_descriptors=False)
CONFLUENT_7_3: Final = Generation("Confluent 5.5 to 7.3", refuse_serialized=frozenset(("AVRO", "JSON")))
CONFLUENT_7_5: Final = Generation("Confluent 7.4 to 7.8", refuse_serialized=frozenset(("AVRO", "JSON")))
CONFLUENT_8: Final = Generation("Confluent 8.0", refuse_serialized=frozenset(("JSON",)), has_guids=True)
KARAPACE: Final = Generation("Karapace", lost="404: Not Found")
APICURIO: Final = Generation(
    "Apicurio", gives_descriptors=False, base="/apis/ccompat/v7",
    lost='{"message":"RESTEASY003210: Could not find resource for full path","error_code":0}',
)  # fmt: skip
GENERATIONS: Final = (CONFLUENT_5_4, CONFLUENT_7_3, CONFLUENT_7_5, CONFLUENT_8, KARAPACE, APICURIO)
_KNOWN: Final = "/schemas/ids/|/subjects|/config|/compatibility/subjects/[^/]+/versions/"


class StubRegistry(HttpServer):
    """A context manager that runs the registry.

    `responses` maps paths to responses. An int is a status code, and bytes are sent unchanged. A path with
    `?subject=NAME` looks up an ID in that subject's context.
    """

    def __init__(self, generation: Generation = CONFLUENT_7_5) -> None:
        self.generation = generation
        self.responses: dict[str, Any] = {}
        self.descriptors: dict[str, str] = {}
        """The response for a Protobuf schema with `format=serialized`, by path."""
        self.deleted: set[str] = set()
        """Paths that are found only with `deleted=true`."""
        self.limits_to_subject = False
        """Whether an ID is unknown if the request names a subject that does not use it."""
        self.received: list[str] = []
        self.sent: list[Any] = []
        """The bodies of the POST requests."""
        self.unanswered: set[str] = set()
        """The method and path of requests that never get a response."""
        self.logins: list[str | None] = []
        self.pause = threading.Event()
        self.pause.set()
        stub = self

        class Handler(QuietHandler):
            def do_GET(self) -> None:
                stub._respond(self)

            def do_POST(self) -> None:
                stub.sent.append(json.loads(self.rfile.read(int(self.headers["Content-Length"]))))
                stub._respond(self)

        super().__init__(Handler)

    def stop(self) -> None:
        self.pause.set()
        super().stop()

    @property
    def url(self) -> str:
        return f"{super().url}{self.generation.base}"

    def add(self, number: object, schema: object, kind: str = "AVRO", references: object = ()) -> None:
        """Add a schema. `number` is its ID, or its GUID as text."""
        text = schema if isinstance(schema, str) else json.dumps(schema)
        response: dict[str, object] = {"schema": text}
        if kind != "AVRO":
            response["schemaType"] = kind
        if references:
            response["references"] = references
        self.responses[f"/schemas/{'guids' if isinstance(number, str) else 'ids'}/{number}"] = response

    def add_subject(
        self,
        name: str,
        *schemas: object,
        kind: str = "AVRO",
        rule: str | None = None,
        references: object = (),
    ) -> None:
        """Add a subject with a version for each schema. Without `rule`, the global compatibility level applies."""
        path = f"/subjects/{name}/versions"
        self.responses[path] = list(range(1, len(schemas) + 1))
        for number, schema in enumerate(schemas, 1):
            text = schema if isinstance(schema, str) else json.dumps(schema)
            response = {"subject": name, "version": number, "id": 100 + number, "schema": text}
            if kind != "AVRO":
                response["schemaType"] = kind
            if references:
                response["references"] = references
            self.responses[f"{path}/{number}"] = self.responses[f"{path}/latest"] = response
        self.responses["/subjects"] = [*self.responses.get("/subjects", ()), name]
        self.responses.setdefault("/config", {"compatibilityLevel": "BACKWARD"})
        if rule is not None:
            self.responses[f"/config/{name}"] = {"compatibilityLevel": rule}

    def _respond(self, request: BaseHTTPRequestHandler) -> None:
        parts = urlsplit(request.path)
        path = unquote(parts.path)
        self.received.append(path)
        self.logins.append(request.headers.get("Authorization"))
        self.pause.wait(PROCESS_PATIENCE_S)
        if f"{request.command} {path}" in self.unanswered:
            return
        status, body = self._found(path, dict(parse_qsl(parts.query)))
        request.send_response(status)
        request.send_header("Content-Length", str(len(body)))
        request.end_headers()
        request.wfile.write(body)

    def _found(self, path: str, query: dict[str, str]) -> tuple[int, bytes]:
        kind = self.generation
        inner = path.removeprefix(kind.base)
        is_known = re.match(_KNOWN + ("|/schemas/guids/" if kind.has_guids else ""), inner)
        if not path.startswith(kind.base) or not is_known:
            return 404, kind.lost.encode()
        response = None if "subject" in query and self.limits_to_subject else self.responses.get(inner)
        response = self.responses.get(f"{inner}?subject={query.get('subject')}", response)
        if response is None or (inner in self.deleted and query.get("deleted") != "true"):
            return 404, b'{"error_code":40403,"message":"Schema not found"}'
        if query.get("format") == "serialized" and isinstance(response, dict):
            schema_type = response.get("schemaType", "AVRO")
            if schema_type in kind.refuse_serialized:
                return 500, b'{"error_code":500,"message":"Internal Server Error"}'
            if kind.gives_descriptors and inner in self.descriptors:
                response = {**response, "schema": self.descriptors[inner]}
        status = response if isinstance(response, int) else 200
        return status, response if isinstance(response, bytes) else json.dumps(response).encode()
