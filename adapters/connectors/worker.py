"""A client for the REST API of a Kafka Connect worker. Any worker can respond for its whole cluster.

The connector list is polled repeatedly, so parsed entries are cached and reused while they are unchanged.
"""

import asyncio
import json
import re
from collections.abc import Callable, Container, Iterable, Mapping, Sequence
from contextlib import suppress
from functools import partial
from typing import Any, Final, NamedTuple
from urllib.parse import quote

from ktui.adapters.client.authentication.security import CONNECT_HOST_CHECK, TlsSettings
from ktui.adapters.client.authentication.tls import create_https_context
from ktui.adapters.client.http.client import HttpClient
from ktui.adapters.client.http.errors import HttpError
from ktui.adapters.client.tunnels.tunnel import Tunnel
from ktui.adapters.common.backoff import Attempts
from ktui.adapters.common.daemon_thread import start
from ktui.adapters.common.errors import (
    AdapterError,
    ConnectionLostError,
    NoResponseError,
    ProtocolError,
    RequestError,
)
from ktui.adapters.common.masking import MaskRule
from ktui.adapters.common.secret import Secret
from ktui.adapters.common.web_address import WebAddress
from ktui.adapters.connectors.configuration import (
    ConfigSecrets,
    ConnectorConfig,
    SettingValidation,
    parse_validation_response,
)
from ktui.adapters.connectors.model import Connector
from ktui.adapters.connectors.offsets import SourceOffset, offsets_from_json
from ktui.adapters.connectors.responses import (
    NO_SUCH_CLASS,
    REBALANCING,
    missing_plugin_connector,
    parse_connector,
    unassigned_status,
    worker_http_error,
)
from ktui.adapters.connectors.secrets import mask_config, mask_secrets
lazy from ktui.adapters.connectors.trace_masks import with_masked_traces

type PasswordLookup = Callable[[str], frozenset[str] | None]
"""A function that returns the config names a connector class declares as passwords, or None if that is unavailable."""
_CLASS: Final = "connector.class"
_LIST_PATH: Final = "/connectors?expand=status&expand=info"
BAD_REQUEST: Final = 400
NOT_FOUND: Final = 404
_METHOD_NOT_ALLOWED: Final = 405
NOT_IN_PATH: Final = "NOT_IN_PATH"
"""The error name for a connector whose name the worker does not accept in a URL."""
_REJECTED_CHARACTERS: Final = frozenset("/%\\")
_URL_REJECTION: Final = re.compile(r"HTTP 400(\.$|: Ambiguous URI|: Suspicious Path)")
"""Matches the web server's rejection of a URL. Any other HTTP 400 message comes from the worker and is about
the request.
"""
_MIN_VERSIONS: Final = {
    ("PUT", "/stop"): "3.5",
    ("GET", "/offsets"): "3.5",
    ("PATCH", "/offsets"): "3.6",
    ("DELETE", "/offsets"): "3.6",
}
"""The first Kafka Connect release that supports each endpoint."""
_REBALANCE_TIMEOUT_S: Final = 2.0
_RETRY_INTERVAL_S: Final = 0.1


class _CacheEntry(NamedTuple):
    """A parsed connector and the JSON that it was parsed from."""

    response: Mapping[str, Any]
    connector: Connector
    is_final: bool
    """Whether parsing the same JSON again would give the same result."""


class ConnectorListParser:
    """A caching parser for one worker's connector list. Only one thread may use it at a time."""

    def __init__(self, passwords: PasswordLookup, connect: str) -> None:
        self._passwords = passwords
        self._connect = connect
        self._entries: dict[str, _CacheEntry] = {}

    def read(self, reported: Iterable[Mapping[str, Any]]) -> tuple[Connector, ...]:
        """Parse a listing into connectors, reusing unchanged ones.

        Raises LookupError, TypeError or a similar error if the listing is malformed.
        """
        self._entries = {item["status"]["name"]: self._parse_entry(item) for item in reported}
        return tuple(entry.connector for entry in self._entries.values())

    def _parse_entry(self, item: Mapping[str, Any]) -> _CacheEntry:
        """Return the cached entry for a connector if its JSON is unchanged, and parse it otherwise."""
        info = item["info"]
        status = item["status"]
        cached = self._entries.get(status["name"])
        if cached is not None and cached.is_final and cached.response == item:
            return cached
        # The list does not show configs, so the declared passwords only matter if a trace may repeat them.
        has_trace = any(part.get("trace") for part in (status["connector"], *status["tasks"]))
        declared = self._passwords(str(info["config"].get(_CLASS))) if has_trace else None
        connector = parse_connector(info, status, declared, self._connect)
        return _CacheEntry(item, connector, declared is not None or not has_trace)


class ConnectWorker:
    """An async client for one Connect worker. Each request runs in its own thread, so a hung worker blocks
    nothing else.

    `ConnectionLostError` and `UnknownOutcomeError` mean that a request was sent and its outcome is unknown. Any
    other `NoResponseError` means that it was not sent.
    """

    def __init__(
        self,
        address: WebAddress,
        *,
        timeout_s: float,
        via: Tunnel | None = None,
        tls: TlsSettings | None = None,
        words: tuple[str, ...] = (),
        mask_rules: Sequence[MaskRule] = (),
        masks_for: Callable[[str | None], Sequence[MaskRule]] | None = None,
    ) -> None:
        """Create a client. `words` are the command-line arguments that select this worker, if a command needs them.

        Raises ConfigError if the certificates are unusable.
        """
        self.url = address.url
        self.words = words
        self._mask_rules = mask_rules
        self._masks_for = masks_for
        """Narrows `mask_rules` to those of the worker's Kafka cluster, if they come from several profiles."""
        self._timeout_s = timeout_s
        self._rest = ConnectRestClient(address, timeout_s, via, tls)
        self._declared: dict[str, frozenset[str]] = {}
        """The names of the password settings, by connector class."""
        self._listing = ConnectorListParser(self._password_settings, self.url)

    async def connectors(self) -> tuple[Connector, ...]:
        """Fetch all connectors with their tasks."""
        return await self._masked(await self._run_in_thread(self._fetch_all))

    async def _masked(self, connectors: Sequence[Connector]) -> tuple[Connector, ...]:
        """Mask the traces, and request the worker's cluster ID only if the result depends on it."""
        if not self._mask_rules:
            return tuple(connectors)

        masked = tuple(with_masked_traces(connector, self._mask_rules) for connector in connectors)
        if self._masks_for is not None and masked != tuple(connectors):
            with suppress(AdapterError):
                rules = self._masks_for(await self.cluster_id())
                return tuple(with_masked_traces(connector, rules) for connector in connectors)
        return masked

    async def connector(self, name: str) -> Connector:
        """Fetch one connector with its tasks. Raises RequestError if it does not exist."""
        return (await self._masked([await self._run_in_thread(partial(self._fetch_connector, name))]))[0]

    async def cluster_id(self) -> str | None:
        """Return the ID of the Kafka cluster that the worker uses, or None if it does not report one."""
        response = await self._run_in_thread(partial(self._rest.request, "GET", "/"))
        return response.get("kafka_cluster_id") if isinstance(response, dict) else None

    async def plugin_classes(self) -> tuple[str, ...]:
        """Return the class names of the installed connector plugins."""
        return await self._run_in_thread(self._fetch_plugin_classes)

    async def configuration(self, name: str) -> ConnectorConfig:
        """Fetch a connector's config. Raises RequestError if the connector does not exist."""
        return await self._run_in_thread(partial(self._fetch_configuration, name))

    async def declared_passwords(self, values: ConfigSecrets) -> ConnectorConfig:
        """Return an empty config that lists the password settings of the connector class named in `values`."""
        return await self._run_in_thread(
            lambda: ConnectorConfig({}, self._password_settings(_connector_class(values)))
        )

    async def validate(self, name: str, values: ConfigSecrets) -> tuple[SettingValidation, ...]:
        """Validate a connector config and return the result for each setting.

        If the class is not installed, the only result is an error for `connector.class`.
        """
        return await self._run_in_thread(partial(self._validate_config, name, values))

    async def active_topics(self, name: str) -> tuple[str, ...]:
        """Return the topics that the connector has used since it was created or its active topics were reset."""
        response = await self._run_in_thread(partial(self._connector_request, "GET", name, "/topics"))
        return self._parse_response(lambda: tuple(sorted(map(str, response[name]["topics"]))))

    async def offsets(self, name: str) -> tuple[SourceOffset, ...]:
        """Fetch a connector's offsets. Raises RequestError on workers older than 3.5."""
        response = await self._run_in_thread(partial(self._connector_request, "GET", name, "/offsets"))
        return self._parse_response(lambda: offsets_from_json(response))

    async def send(self, method: str, name: str, action: str = "", sent: Secret | None = None) -> Any:
        """Send a request that changes a connector, such as `PUT …/pause`, and return the JSON response or None.

        `sent` is the JSON request body.
        """
        return await self._run_in_thread(partial(self._connector_request, method, name, action, sent))

    async def create(self, name: str, values: ConfigSecrets, initial_state: str | None = None) -> None:
        """Create a connector. Raises RequestError if the name is already in use."""
        extras = {} if initial_state is None else {"initial_state": initial_state}
        body = Secret(json.dumps({"name": name, **extras, "config": _reveal_values(values)}))
        await self._run_in_thread(partial(self._request_with_retry, "POST", "/connectors", body))

    async def _run_in_thread[T](self, work: Callable[[], T]) -> T:
        """Run a blocking request in its own thread. Raises `ConnectionLostError` if it exceeds the timeout."""
        future = start(work, f"ask {self.url}")
        await asyncio.wait([future], timeout=self._timeout_s)
        if not future.done():
            raise ConnectionLostError(f"{self.url} did not respond within {self._timeout_s:g} s")
        outcome = future.result()
        if isinstance(outcome, Exception):
            raise outcome
        return outcome

    def _request_with_retry(self, method: str, path: str, body: Secret | None = None) -> Any:
        """Send a request, retrying briefly during a rebalance, which is usually short and means that nothing
        was changed.
        """
        for _ in Attempts(min(_REBALANCE_TIMEOUT_S, self._timeout_s / 2), _RETRY_INTERVAL_S):
            try:
                return self._rest.request(method, path, body)
            except RequestError as error:
                failure = error
                if error.name != REBALANCING:
                    break
        raise failure if body is None else self._mask_error(failure, body) from None

    def _mask_error(self, error: RequestError, body: Secret) -> RequestError:
        """Return a copy of the error with the request's secrets masked, because workers quote rejected values."""
        document = json.loads(body.reveal())
        config = document.get("config", document)
        masked_config = mask_config(config, self._password_settings(str(config.get(_CLASS))))
        return type(error)(error.code, error.name, mask_secrets(str(error), masked_config))

    def _connector_request(self, method: str, name: str, action: str = "", body: Secret | None = None) -> Any:
        """Send a request to one connector's endpoint, explaining errors from old workers and rejected names.

        From 4.0 on, the worker's web server rejects URLs that contain certain characters.
        """
        try:
            return self._request_with_retry(method, f"/connectors/{quote(name, safe='')}{action}", body)
        except RequestError as error:
            min_version = _MIN_VERSIONS.get((method, action))
            if min_version is not None and _is_unsupported_endpoint(error):
                text = (
                    f"{self.url} does not support this operation, "
                    f"which requires Kafka Connect {min_version} or later."
                )
                raise RequestError(error.code, "TOO_OLD", text) from None
            if not _REJECTED_CHARACTERS.intersection(name) or not _URL_REJECTION.search(str(error)):
                raise
            text = f"{self.url} rejects /, % and \\ in URLs, so {name} can be listed but not inspected or changed."
            raise RequestError(BAD_REQUEST, NOT_IN_PATH, text) from None

    def _fetch_all(self) -> tuple[Connector, ...]:
        """Fetch all connectors in two requests, or one by one if a missing plugin breaks the listing."""
        try:
            response = self._rest.request("GET", _LIST_PATH)
        except RequestError as error:
            if NO_SUCH_CLASS not in str(error):
                raise
            return self._fetch_individually()
        if isinstance(response, list):
            raise ProtocolError(
                f"{self.url} returns only connector names. Kafka Connect 2.3 or later is required."
            )
        # A connector that is being deleted can have a status without a config.
        listed = self._parse_response(
            lambda: self._listing.read(each for each in response.values() if each["info"] is not None)
        )
        # The expanded list omits the connectors that have no status.
        return (*listed, *self._fetch_individually(known=response))

    def _fetch_individually(self, known: Container[str] = ()) -> tuple[Connector, ...]:
        """Fetch the connectors that are not `known` one by one. Workers before 4.0 list none if a plugin is missing."""
        found = []
        names = self._parse_response(lambda: list(map(str, self._rest.request("GET", "/connectors"))))
        for name in (name for name in names if name not in known):
            try:
                found.append(self._fetch_connector(name))
            except RequestError as error:
                if error.code != NOT_FOUND:  # A 404 means that the connector was just deleted.
                    raise
        return tuple(found)

    def _fetch_connector(self, name: str) -> Connector:
        """Fetch one connector, falling back to the full listing if its name is not accepted in a URL."""
        try:
            info = self._get_resource(name)
            status = self._fetch_status(name)
        except RequestError as error:
            if NO_SUCH_CLASS in str(error):
                return missing_plugin_connector(name, str(error), self.url)
            if error.name != NOT_IN_PATH:
                raise
            listed = self._parse_response(lambda: self._rest.request("GET", _LIST_PATH).get(name))
            if listed is None and name not in self._rest.request("GET", "/connectors"):
                raise
            info = listed["info"] if listed else {"config": {}}
            status = listed["status"] if listed else unassigned_status(name)
        return self._parse_response(lambda: self._build_connector(info, status))

    def _fetch_status(self, name: str) -> Any:
        """Fetch the status of an existing connector. It has none until a worker starts it, or if that was lost."""
        try:
            return self._connector_request("GET", name, "/status")
        except RequestError as error:
            if error.code != NOT_FOUND:
                raise
        self._get_resource(name)  # The connector may have been deleted just now.
        return unassigned_status(name)

    def _get_resource(self, name: str, part: str = "") -> Any:
        """GET a connector or one of its subresources. Raises RequestError with a clear message if it does not exist."""
        try:
            return self._connector_request("GET", name, part)
        except RequestError as error:
            if error.code != NOT_FOUND:
                raise
            raise RequestError(
                NOT_FOUND, error.name, f"There is no connector {name} at {self.url}."
            ) from None

    def _build_connector(self, info: Any, status: Any) -> Connector:
        """Build a connector from its info and status responses, masking its declared passwords."""
        declared = self._password_settings(str(info["config"].get(_CLASS)))
        return parse_connector(info, status, declared, self.url)

    def _fetch_configuration(self, name: str) -> ConnectorConfig:
        response = self._get_resource(name, "/config")
        values = self._parse_response(
            lambda: {key: Secret(str(value)) for key, value in response.items() if value is not None}
        )
        return ConnectorConfig(values, self._password_settings(_connector_class(values)))

    def _validate_config(self, name: str, values: ConfigSecrets) -> tuple[SettingValidation, ...]:
        """Send a config to the plugin's validation endpoint, masking secrets in the results and errors."""
        class_name = _connector_class(values)
        masked_config = ConnectorConfig({}, self._password_settings(class_name)).masked(values)
        path = f"/connector-plugins/{quote(class_name, safe='')}/config/validate"
        try:
            response = self._rest.request(
                "PUT", path, Secret(json.dumps({**_reveal_values(values), "name": name}))
            )
        except RequestError as error:
            if NO_SUCH_CLASS in str(error):
                return (
                    SettingValidation(
                        _CLASS,
                        complaint="this class is not installed on the worker. "
                        f"Installed classes: {self._format_plugin_classes()}.",
                    ),
                )
            raise RequestError(error.code, error.name, mask_secrets(str(error), masked_config)) from None
        return self._parse_response(lambda: parse_validation_response(response, masked_config))

    def _format_plugin_classes(self) -> str:
        """Return the installed connector classes, without their packages, as a comma-separated list."""
        return ", ".join(class_name.rpartition(".")[2] for class_name in self._fetch_plugin_classes())

    def _fetch_plugin_classes(self) -> tuple[str, ...]:
        response = self._rest.request("GET", "/connector-plugins")
        return self._parse_response(lambda: tuple(sorted({str(plugin["class"]) for plugin in response})))

    def _parse_response[T](self, parse: Callable[[], T]) -> T:
        """Call a response parser, and raise ProtocolError if the response has an unexpected shape."""
        try:
            return parse()
        except LookupError, TypeError, ValueError, AttributeError:
            raise ProtocolError(f"{self.url} does not look like a Connect worker.") from None

    def _password_settings(self, class_name: str) -> frozenset[str] | None:
        """Return the settings that a connector class declares as passwords (cached), or None if the lookup fails."""
        if class_name not in self._declared:
            try:
                response = self._rest.request(
                    "GET", f"/connector-plugins/{quote(class_name, safe='')}/config"
                )
                names = frozenset(
                    str(setting["name"]) for setting in response if setting["type"] == "PASSWORD"
                )
            except RequestError as error:
                if error.code != NOT_FOUND:
                    return None
                names = frozenset()  # The worker is older than 3.2, or no longer has the class.
            except NoResponseError, ProtocolError, LookupError, TypeError:
                return None
            self._declared[class_name] = names
        return self._declared[class_name]


def _is_unsupported_endpoint(error: RequestError) -> bool:
    """Return whether the error means that the endpoint does not exist. A missing connector has a different message."""
    return error.code == _METHOD_NOT_ALLOWED or (
        error.code == NOT_FOUND and "HTTP 404 Not Found" in str(error)
    )


def config_request_body(values: ConfigSecrets) -> Secret:
    """Serialize config values as the JSON body of `PUT …/config`."""
    return Secret(json.dumps(_reveal_values(values)))


def _reveal_values(values: ConfigSecrets) -> dict[str, str]:
    """Return the config values as plain strings, with secrets exposed."""
    return {name: value.reveal() for name, value in values.items()}


def _connector_class(values: ConfigSecrets) -> str:
    """Return the `connector.class` setting, or "" if it is missing."""
    return values[_CLASS].reveal() if _CLASS in values else ""


class ConnectRestClient:
    """A blocking HTTP client that exchanges JSON with a Connect worker and maps failures to adapter errors.

    `ConnectionLostError` means that a request was sent and its outcome is unknown. Any other `NoResponseError`
    means that it was not sent.
    """

    def __init__(
        self, address: WebAddress, timeout_s: float, via: Tunnel | None, tls: TlsSettings | None
    ) -> None:
        """Create a client. Raises ConfigError if the certificates are unusable."""
        self.url = address.url
        # The worker's callers give up after the timeout, and a change must not be resent after that.
        self._server = HttpClient(
            address,
            timeout_s,
            via,
            create_https_context(tls),
            throttle_limit_s=timeout_s / 2,
            host_check=CONNECT_HOST_CHECK,
        )

    def request(self, method: str, path: str, sent: Secret | None = None) -> Any:
        """Send a request with the optional JSON body `sent`, and return the parsed response, or None if it is empty."""
        try:
            body = self._server.request(path, None if sent is None else sent.reveal().encode(), method)
        except HttpError as error:
            is_change = method != "GET" and path.startswith("/connectors")
            sent_config = sent is not None and method != "PATCH"  # Only offsets are patched.
            raise worker_http_error(self.url, error, is_change=is_change, sent_config=sent_config) from None
        try:
            return json.loads(body) if body else None
        except ValueError, RecursionError:
            raise ProtocolError(
                f"{self.url} does not look like a Connect worker: the response is not JSON."
            ) from None
