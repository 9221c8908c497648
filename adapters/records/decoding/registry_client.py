"""An HTTP client for Confluent-compatible schema registries.

Schemas are fetched with `GET /schemas/ids/{id}`, `/schemas/guids/{guid}` (Confluent 8 and later) and
`/subjects/{subject}/versions/{version}`. The last uses `deleted=true`, because records outlive the subjects
that their schemas refer to.

A Protobuf schema is compiled from its text. With `format=serialized`, some registries return a base64
FileDescriptorProto instead, which is only the fallback: Karapace's has wrong maps and optional fields, and no field
options. For other schema types, that parameter causes an internal error in many releases of Confluent's registry.
"""

import base64
import json
import threading
import urllib.parse
from collections.abc import Iterator
from contextlib import suppress
from functools import lru_cache
from typing import Any, Final, NamedTuple
from uuid import UUID

from ktui.adapters.client.authentication.security import REGISTRY_HOST_CHECK, TlsSettings
from ktui.adapters.client.authentication.tls import create_https_context
from ktui.adapters.client.http.client import HttpClient
from ktui.adapters.client.http.errors import HttpError, Outcome
from ktui.adapters.client.tunnels.tunnel import Tunnel
from ktui.adapters.common.web_address import WebAddress, parse_web_addresses
from ktui.frozen import frozen
lazy from ktui.adapters.records.decoding.proto_text import parse_proto

SchemaId = int | UUID
"""A numeric schema ID, or a GUID in Confluent 8 and later."""
Query = tuple[tuple[str, str], ...]
JSON: Final = "JSON"
PROTOBUF: Final = "PROTOBUF"
_INCLUDE_DELETED: Final = (("deleted", "true"),)
_CONTENT_TYPE: Final = "application/vnd.schemaregistry.v1+json"
_MAX_REFERENCES: Final = 100
_FORBIDDEN: Final = 403
_NOT_FOUND: Final = 404
_SLASH: Final = "%2F"
_BYTE_ORDER_MARK: Final = "\ufeff"
_COMPILER_LOCK: Final = threading.Lock()
"""Makes threads that need the same import compile it only once."""


class SubjectSchemaId(NamedTuple):
    """A schema ID qualified by its subject, because the same ID is a different schema in another registry context."""

    number: int
    subject: str

    def __str__(self) -> str:
        return str(self.number)


@frozen
class ReferencedSchema:
    """A schema that another schema imports, and the name under which it is imported."""

    name: str
    schema: Schema


@frozen
class Schema:
    """A schema as returned by the registry.

    `kind` is AVRO, JSON or PROTOBUF. For PROTOBUF, `text` is a base64 descriptor.
    """

    kind: str
    text: str
    references: tuple[ReferencedSchema, ...] = ()
    message: str | None = None
    """The default Protobuf message, or None for the first message."""
    writing_rules: tuple[str, ...] = ()
    """The rules that producers must apply. Only set if the schema was fetched with `is_whole`."""


class RegistryError(Exception):
    """A registry request failed.

    The message is a short reason for the user, and `server_message` is the registry's own message, if any.
    """

    def __init__(self, reason: str, server_message: str = "", *, is_silent: bool = False) -> None:
        super().__init__(reason)
        self.server_message = server_message
        self.is_silent = is_silent
        """True if the registry did not respond at all, so other requests would fail too."""


class RegistryResponseLostError(RegistryError):
    """The request was sent but no readable result arrived, so its outcome is unknown."""

    status: int | None = None
    """The HTTP status with which the registry or a gateway gave up on a change, if there was a response."""

    def __init__(
        self, reason: str, server_message: str = "", *, is_silent: bool = False, status: int | None = None
    ) -> None:
        super().__init__(reason, server_message, is_silent=is_silent)
        self.status = status


class InvalidSchemaError(RegistryError):
    """Raised when the registry has returned a schema that ktui cannot parse."""


class RegistryRejectedError(RegistryError):
    """The registry responded with an error status."""


class RegistryForbiddenError(RegistryRejectedError):
    """The registry denied access to these credentials (HTTP 403)."""


class RegistryNotFoundError(RegistryError):
    """The registry does not have the requested schema, subject or version."""


class RegistryEndpointError(RegistryRejectedError):
    """The server does not know the endpoint: it is an older registry, or not a registry."""


class LatestVersion(NamedTuple):
    """The latest version of a subject."""

    number: int
    """The schema ID."""
    guid: UUID | None
    """The schema GUID, or None before Confluent 8."""
    writing_rules: tuple[str, ...] = ()
    """The rules that producers must apply, such as field encryption. The registry does not apply them."""


class RegistryClient:
    """A blocking Schema Registry client, meant to run in a thread. Failed requests raise `RegistryError`."""

    def __init__(
        self, url: str, timeout_s: float, via: Tunnel | None = None, tls: TlsSettings | None = None
    ) -> None:
        """Create a client. Raises ConfigError if `url` is not an HTTP or HTTPS URL.

        The URL may contain a username and password. Several comma-separated URLs are servers of one registry.
        `tls` gives the CAs to trust in addition to the system's.
        """
        context = create_https_context(tls)
        self._servers = [
            HttpClient(
                address, timeout_s, via, context, media_type=_CONTENT_TYPE, host_check=REGISTRY_HOST_CHECK
            )
            for address in parse_registry_urls(url)
        ]
        self.url = ",".join(server.url for server in self._servers)
        """The server URLs without credentials."""

    def schema(self, wanted: SchemaId | SubjectSchemaId, *, is_whole: bool = False) -> Schema:
        """Fetch a schema and its references by ID or GUID.

        `is_whole` also fetches the references of a JSON Schema, which only encoding needs.
        """
        kind = "guids" if isinstance(wanted, UUID) else "ids"
        what = f"schema {wanted}"
        path = f"/schemas/{kind}/{wanted}"
        if isinstance(wanted, SubjectSchemaId):
            # Confluent's registry searches all contexts for the subject and then tries the ID alone. Others do only
            # the former, and deny users who cannot read the subject. After any other error, the bare ID may be a
            # different schema.
            with suppress(RegistryNotFoundError, RegistryEndpointError, RegistryForbiddenError):
                query = (("subject", wanted.subject),)
                return self._fetch_schema(what, path, [_MAX_REFERENCES], query, is_whole=is_whole)
        return self._fetch_schema(what, path, [_MAX_REFERENCES], is_whole=is_whole)

    def newest(self, subject: str) -> LatestVersion:
        """Fetch the schema ID, GUID and producer rules of the latest version of a subject."""
        path = f"/subjects/{urllib.parse.quote(subject, safe='')}/versions/latest"
        response = self.request_object(f"subject {subject}", path)
        try:
            guid = response.get("guid")
            rules = tuple(_producer_rules(response.get("ruleSet") or {}))
            return LatestVersion(int(response["id"]), None if guid is None else UUID(guid), rules)
        except LookupError, TypeError, ValueError, AttributeError:
            raise RegistryError("the registry's response contains no schema ID") from None

    def _fetch_schema(
        self, what: str, path: str, remaining: list[int], query: Query = (), *, is_whole: bool = False
    ) -> Schema:
        """Fetch the schema at `path` and its references recursively.

        `remaining` holds the number of schemas that may still be fetched.
        """
        remaining[0] -= 1
        if remaining[0] < 0:
            raise RegistryError(f"the schema has more than {_MAX_REFERENCES} references")
        response = self.request_object(what, path, query)
        kind = response.get("schemaType") or "AVRO"
        text = _schema_text(response)
        if not isinstance(kind, str):
            raise RegistryError("the registry's response contains no schema")
        if kind == JSON and not is_whole:
            return Schema(kind, text)  # Decoding JSON needs no schema, and its references may be gone.
        if kind == PROTOBUF:
            text = self._descriptor(what, path, query, text)
        references = []
        for reference in response.get("references") or ():
            subject = urllib.parse.quote(str(reference.get("subject")), safe="")
            path = f"/subjects/{subject}/versions/{int(reference.get('version', 0))}"
            what = "a referenced schema"
            referenced = self._fetch_schema(what, path, remaining, _INCLUDE_DELETED, is_whole=is_whole)
            references.append(ReferencedSchema(str(reference.get("name")), referenced))
        rules = tuple(_producer_rules(response.get("ruleSet") or {})) if is_whole else ()
        return Schema(kind, text, tuple(references), writing_rules=rules)

    def _descriptor(self, what: str, path: str, query: Query, text: str) -> str:
        """Return the base64 descriptor of a Protobuf schema, and ask the registry only if `text` does not compile."""
        if is_base64(text):
            return text
        try:
            with _COMPILER_LOCK:
                return _compile_descriptor(text)
        except ImportError:  # Without the extra, the text is unusable. The decoder reports that.
            return self._fetch_descriptor(what, path, query) or text
        except InvalidSchemaError:
            if serialized := self._fetch_descriptor(what, path, query):
                return serialized
            raise

    def _fetch_descriptor(self, what: str, path: str, query: Query) -> str | None:
        """Fetch the registry's base64 descriptor of a Protobuf schema, or return None if it has none."""
        try:
            serialized = _schema_text(self.request_object(what, path, (*query, ("format", "serialized"))))
        except RegistryError:
            return None
        return serialized if is_base64(serialized) else None

    def request_object(self, what: str, path: str, query: Query = (), sent: object = None) -> dict[str, Any]:
        """Send a request and return its JSON object. Raises `RegistryError` if the response is not an object."""
        response = self.request(what, path, query, sent)
        if not isinstance(response, dict):
            raise RegistryError("the registry's response is not a JSON object")
        return response

    def request(
        self, what: str, path: str, query: Query = (), sent: object = None, method: str | None = None
    ) -> object:
        """Send a request and return the parsed JSON response.

        `what` names the resource in error messages. A change gives its `method`. A read does not, and is POSTed if
        it has the JSON body `sent`.
        """
        query_string = f"?{urllib.parse.urlencode(query)}" if query else ""
        data = None if sent is None else json.dumps(sent).encode()
        try:
            return json.loads(self._send_with_failover(f"{path}{query_string}", data, method))
        except HttpError as error:
            raise _convert_http_error(
                what, path + query_string, error, is_change=method not in (None, "GET")
            ) from None
        except ValueError, RecursionError:
            raise RegistryResponseLostError("the registry's response is not valid JSON") from None

    def _send_with_failover(self, path: str, data: bytes | None, method: str | None) -> bytes:
        """Send a request to the first reachable server and return the response body.

        An unresponsive server moves to the end of the list. A request is retried on the next server only if it
        was never sent.
        """
        servers = self._servers
        for attempt, server in enumerate(servers, 1):
            try:
                return server.request(path, data, method)
            except HttpError as error:
                if error.status is not None:
                    raise
                self._servers = [*servers[attempt:], *servers[:attempt]]
                if attempt == len(servers) or error.outcome is not Outcome.NOT_SENT:
                    raise
        raise AssertionError("there is at least one address")


def _producer_rules(rules: dict[str, Any]) -> Iterator[str]:
    """Yield the name and type of each enabled rule in a rule set that producers must apply.

    According to Confluent's `Rule`, only consumers run migration rules and rules in READ mode.
    """
    for category in ("domainRules", "encodingRules"):
        for rule in rules.get(category) or ():
            if rule.get("mode") != "READ" and not rule.get("disabled"):
                yield f"{rule.get('name')} ({rule.get('type')})"


def _convert_http_error(what: str, path: str, error: HttpError, *, is_change: bool) -> RegistryError:
    """Convert an HTTP error to the matching registry exception.

    A registry reports a missing resource with an error code such as 40403, and an unknown endpoint with 404 or
    no code.
    """
    if error.status is None:
        silent_class = RegistryError if error.outcome is Outcome.NOT_SENT else RegistryResponseLostError
        return silent_class(f"no response from the registry: {error}", is_silent=True)
    if error.is_redirect:
        return RegistryRejectedError(f"the registry returned {error}")
    try:
        response = json.loads(error.body)
        code = response.get("error_code")
        message = str(response.get("message") or "")
    except ValueError, RecursionError, AttributeError:
        code = None
        message = ""
    if is_change and error.outcome is Outcome.UNKNOWN:
        return RegistryResponseLostError(
            f"the registry returned HTTP {error.status}", message, status=error.status
        )
    if error.status != _NOT_FOUND:
        error_class = RegistryForbiddenError if error.status == _FORBIDDEN else RegistryRejectedError
        return error_class(f"the registry returned HTTP {error.status}{error.wait_clause}", message)
    if isinstance(code, int) and code // 100 == _NOT_FOUND:
        return RegistryNotFoundError(f"{what} is not in the registry", message)
    if "/guids/" in path:
        return RegistryEndpointError(
            "the registry does not support schema GUIDs, or the path in its URL is wrong (HTTP 404)"
        )
    if _SLASH in path:
        return RegistryEndpointError(
            "the registry returned HTTP 404 for a name that contains a slash; a proxy may be rewriting the path"
        )
    return RegistryEndpointError("no Schema Registry at this path (HTTP 404); check the URL")


def _schema_text(response: dict[str, Any]) -> str:
    """Return the schema text of a response without a byte order mark. Raises `RegistryError` if there is none."""
    text = response.get("schema")
    if not isinstance(text, str):
        raise RegistryError("the registry's response contains no schema")
    return text.removeprefix(_BYTE_ORDER_MARK)


def is_base64(text: str) -> bool:
    try:
        base64.b64decode(text, validate=True)
    except ValueError:  # Also raised for non-ASCII text.
        return False
    return True


@lru_cache(maxsize=_MAX_REFERENCES)
def _compile_descriptor(text: str) -> str:
    """Compile `.proto` text to a base64 descriptor. Raises InvalidSchemaError, or ImportError without the extra.

    This takes several tenths of a second, so it runs in the fetching thread. The versions of a schema usually have
    the same imports, so the results are cached.
    """
    try:
        return base64.b64encode(parse_proto(text).SerializeToString()).decode()
    except ValueError as error:
        raise InvalidSchemaError(f"the schema is {error}") from None


def parse_registry_url(url: str) -> WebAddress:
    """Return the first address in a list of registry URLs. Raises ConfigError if any URL is invalid."""
    return parse_registry_urls(url)[0]


def parse_registry_urls(url: str) -> tuple[WebAddress, ...]:
    """Parse comma-separated registry URLs. Raises ConfigError unless all are HTTP or HTTPS URLs."""
    return parse_web_addresses((url,), "--schema-registry: expected a URL such as http://registry:8081")
