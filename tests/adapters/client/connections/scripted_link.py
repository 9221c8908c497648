"""A link that returns scripted responses, and a function that encodes them with kio."""

import io
from collections.abc import Mapping, Sequence
from dataclasses import MISSING, fields
from datetime import timedelta
from functools import cache
from typing import Any, NamedTuple, get_args

from kio.schema.errors import ErrorCode
from kio.serial import entity_reader, entity_writer

from ktui.adapters.client.connections.link import VersionRange
from tests.support.clusters.stubs import StubLink
from tests.support.kio_schemas import load_request_schema, load_response_schema


class Sent(NamedTuple):
    """A request as the link received it."""

    api_key: int
    version: int
    body: bytes
    is_flexible: bool

    def read(self) -> Any:
        """Decode the request with kio."""
        entity, size = entity_reader(load_request_schema(self.api_key, self.version))(self.body, 0)
        assert size == len(self.body)
        return entity


class ScriptedLink(StubLink):
    """A stand-in for a connection."""

    def __init__(self, ranges: Mapping[int, VersionRange], responses: Sequence[bytes]) -> None:
        self.ranges = ranges
        self.responses = list(responses)
        self.sent: list[Sent] = []

    async def versions(self) -> Mapping[int, VersionRange]:
        return self.ranges

    async def request(self, api_key: int, version: int, body: bytes, *, is_flexible: bool) -> bytes:
        self.sent.append(Sent(api_key, version, body, is_flexible))
        return self.responses.pop(0)


def scripted(api_key: int, version: int, *responses: Mapping[str, Any]) -> ScriptedLink:
    """Return a link to a node that supports only this version of this request."""
    encoded = [response(api_key, version, one) for one in responses]
    return ScriptedLink({api_key: VersionRange(version, version)}, encoded)


def response(api_key: int, version: int, values: Mapping[str, Any]) -> bytes:
    """Encode a response. Omitted fields are empty, 0 or false, and fields that the version lacks are ignored."""
    cls = load_response_schema(api_key, version)
    stream = io.BytesIO()
    entity_writer(cls)(stream, build_entity(cls, values))
    return stream.getvalue()


def build_entity(cls: type[Any], values: Mapping[str, Any]) -> Any:
    given = {}
    for field, nested in _fields_of(cls):
        if field.name in values:
            value = values[field.name]
            if nested is not None and value is not None:
                value = (
                    build_entity(nested, value)
                    if isinstance(value, Mapping)
                    else tuple(build_entity(nested, v) for v in value)
                )
            elif field.type is ErrorCode:
                value = _error_code(value)
            given[field.name] = value
        elif field.default is MISSING:
            given[field.name] = _empty(field.metadata.get("kafka_type"), field.type)
    return cls(**given)


class _UnknownCode(int):
    value = property(int)


@cache
def _error_code(code: int) -> Any:
    """Return kio's member, or a stand-in for a code that kio does not know."""
    return ErrorCode(code) if code in set(ErrorCode) else _UnknownCode(code)


@cache
def _fields_of(cls: type[Any]) -> list[tuple[Any, Any]]:
    return [(field, _entity_in(field.type)) for field in fields(cls)]


def _entity_in(annotation: Any) -> Any:
    if isinstance(annotation, type) and hasattr(annotation, "__version__"):
        return annotation
    return next((found for part in get_args(annotation) if (found := _entity_in(part))), None)


@cache
def _empty(kafka_type: str | None, annotation: Any) -> Any:
    if type(None) in get_args(annotation):
        return None
    if annotation is ErrorCode:
        return ErrorCode(0)
    if kafka_type is None or str(annotation).startswith("tuple"):
        return ()
    empties: dict[str, Any] = {
        "string": "",
        "bytes": b"",
        "bool": False,
        "uuid": None,
    }
    return timedelta(0) if kafka_type.startswith("timedelta") else empties.get(kafka_type, 0)
