"""Converts a Connect worker's JSON responses to connectors, and its HTTP errors to exceptions."""

import json
import re
from collections.abc import Collection, Mapping
from functools import cache
from typing import Any, Final

from ktui.adapters.client.http.errors import HttpError, Outcome
from ktui.adapters.common.errors import (
    AdapterError,
    AuthorizationError,
    ConnectionLostError,
    NoResponseError,
    ProtocolError,
    RequestError,
    UnknownOutcomeError,
)
from ktui.adapters.connectors.model import FAILED, SINK, UNASSIGNED, Connector, ConnectorTask
from ktui.adapters.connectors.secrets import mask_config, mask_secrets
from ktui.adapters.connectors.topic_pattern import topic_pattern

REBALANCING: Final = "REBALANCING"
NO_SUCH_CLASS: Final = "Failed to find any class"
_CLASS_LIST_MARKER: Final = ", available "
"""The text that introduces the worker's long list of installed classes in a "class not found" error."""


def parse_connector(
    info: Mapping[str, Any], status: Mapping[str, Any], declared: Collection[str] | None, connect: str
) -> Connector:
    """Build a connector from a worker's info and status responses, with secrets masked.

    Raises LookupError, TypeError or a similar error if a response is malformed.
    """
    config = mask_config(info["config"], declared)
    connector_status = status["connector"]

    @cache  # Tasks usually fail with the same long trace.
    def mask_trace(trace: str) -> str:
        return mask_secrets(trace, config)

    def extract_trace(entry: Mapping[str, Any]) -> str | None:
        return mask_trace(str(entry["trace"])) if entry.get("trace") else None

    name = str(status["name"])
    kind = str(status.get("type") or info.get("type") or "unknown")
    topics, pattern = _configured_topics(info["config"])
    return Connector(
        name=name,
        kind=kind,
        state=str(connector_status["state"]),
        worker=str(connector_status["worker_id"]),
        tasks=tuple(
            ConnectorTask(int(task["id"]), str(task["state"]), str(task["worker_id"]), extract_trace(task))
            for task in status["tasks"]
        ),
        class_name=(_first_setting(info["config"], "connector.class") or "").rpartition(".")[2],
        topics=topics,
        pattern=pattern,
        dead_letters=_first_setting(info["config"], "errors.deadletterqueue.topic.name"),
        group=(_first_setting(info["config"], "consumer.override.group.id") or f"connect-{name}")
        if kind == SINK
        else None,
        trace=extract_trace(connector_status),
        config=config,
        connect=connect,
    )


def unassigned_status(name: str) -> Mapping[str, Any]:
    """Return the status response that stands in for a connector that has a config, but no status."""
    return {"name": name, "connector": {"state": UNASSIGNED, "worker_id": ""}, "tasks": []}


def missing_plugin_connector(name: str, message: str, connect: str) -> Connector:
    """Create a failed connector from the error message about its missing plugin.

    Workers from 4.0 on report such a connector as failed, but earlier ones reject every request about it.
    """
    return Connector(
        name,
        "unknown",
        FAILED,
        "",
        trace=message[message.index(NO_SUCH_CLASS) :].rstrip("."),
        connect=connect,
    )


def _configured_topics(config: Mapping[str, Any]) -> tuple[tuple[str, ...], str | None]:
    """Return the topics that a connector's config names, and a regex if it uses a pattern or prefix instead."""
    if names := _first_setting(config, "topics", "topic", "kafka.topic"):
        return tuple(part.strip() for part in names.split(",")), None
    if pattern := _first_setting(config, "topics.regex"):
        return (pattern,), None if topic_pattern(pattern) is None else pattern
    if prefix := _first_setting(config, "topic.prefix"):
        # Debezium adds a dot after the prefix, so `shop` covers shop.public.orders but not shopping.
        suffix = (
            r"(\..*)?"
            if (_first_setting(config, "connector.class") or "").startswith("io.debezium.")
            else ".*"
        )
        return (f"{prefix}*",), re.escape(prefix) + suffix
    return (), None


def _first_setting(config: Mapping[str, Any], *names: str) -> str | None:
    """Return the value of the first named config that is set, or None."""
    return next((str(config[name]) for name in names if config.get(name)), None)


def worker_http_error(url: str, error: HttpError, *, is_change: bool, sent_config: bool) -> AdapterError:
    """Return the exception that corresponds to a failed request to a worker."""
    if error.outcome is Outcome.NOT_SENT:
        return NoResponseError(f"Cannot connect to the Connect worker at {url}: {error}.").with_cause(
            error.cause
        )
    if error.status is None:
        return ConnectionLostError(f"{url} did not respond: {error}.").with_cause(error.cause)
    code = error.status
    body = error.body
    detail = _error_detail(body)
    timeout_class = UnknownOutcomeError if is_change else ConnectionLostError
    match code:
        case 401:
            text = (
                f"{url} requires valid credentials; use http://USER:PASSWORD@HOST:PORT and check the username and "
                "password."
            )
            return AuthorizationError(code, "UNAUTHORIZED", text)
        case 403:
            return AuthorizationError(code, "FORBIDDEN", f"{url} denied the request{detail}")
        case 404:
            return RequestError(code, "NOT_FOUND", f"{url} could not find the resource{detail}")
        case 409 if b"already exists" in body:
            return RequestError(
                code, "ALREADY_EXISTS", f"{url} reports that the connector already exists{detail}"
            )
        case 409 | 500 if code == 409 or b"rebalance is expected" in body:
            text = f"The workers at {url} are rebalancing; try again in a few seconds."
            return RequestError(code, REBALANCING, text)
        case 500 if b"Request timed out" in body:
            return timeout_class(f"{url} timed out; its workers may be rebalancing.")
        case 500 if b"forward" in body:
            text = (
                f"{url} cannot reach the leader worker, which handles this request; try again after a new leader "
                "is elected"
            )
            return timeout_class(text + detail)
        case _ if is_change and error.outcome is Outcome.UNKNOWN:
            ending = "." if sent_config else detail  # The detail may quote the config's secrets.
            return UnknownOutcomeError(f"{url} returned HTTP {code} and did not confirm the change{ending}")
        case _ if error.is_redirect:
            text = f"{url} returned {error}."
            # After a change, a ProtocolError would mean that the response was lost.
            return RequestError(code, f"HTTP_{code}", text) if is_change else ProtocolError(text)
    return RequestError(code, f"HTTP_{code}", f"{url} returned HTTP {code}{error.wait_clause}{detail}")


def _error_detail(body: bytes) -> str:
    """Return the message in a worker's error response as a sentence ending: `: message.`, or just `.` without one."""
    try:
        message = (
            " ".join(str(json.loads(body)["message"]).split()).partition(_CLASS_LIST_MARKER)[0].rstrip(".")
        )
    except ValueError, LookupError, TypeError, RecursionError:
        message = ""
    return f": {message}." if message else "."
