"""Every version of the polled messages, compared with kio's writers and readers."""

import io
import random
import uuid
from collections.abc import Mapping
from dataclasses import fields, is_dataclass
from datetime import UTC, datetime, timedelta
from types import NoneType
from typing import Any, get_args, get_origin

import pytest
from kio.index import load_request_schema, load_response_schema
from kio.schema.index import api_key_map, schema_name_map
from kio.serial import entity_reader, entity_writer

from ktui.adapters.client.protocol.polled_messages import MESSAGES_BY_API_KEY

VERSIONS = [(key, version) for key, message in MESSAGES_BY_API_KEY.items() for version in message.versions]
RESPONSES = [(key, version) for key, version in VERSIONS if MESSAGES_BY_API_KEY[key].answer]
NULLABLE = {
    "configuration_keys", "value", "documentation", "error_message", "cursor", "next_cursor",
    "eligible_leader_replicas", "last_known_elr",
}  # fmt: skip
"""The fields in which null differs from an empty value."""


def random_entity(cls: Any, rng: random.Random) -> Any:
    """Return an entity with a value in every field."""
    return cls(**{field.name: _value(field, field.type, rng) for field in fields(cls)})


def _value(field: Any, kind: Any, rng: random.Random) -> Any:
    if NoneType in get_args(kind) and field.name in NULLABLE and rng.random() < 0.3:
        return None
    for part in (kind, *get_args(kind)):
        if get_origin(part) is tuple:
            return tuple(_value(field, get_args(part)[0], rng) for _ in range(rng.randrange(4)))
        if is_dataclass(part):
            return random_entity(part, rng)
    match field.metadata["kafka_type"]:
        case "string":
            return rng.choice(["", "päss", "x" * 200])
        case "bool":
            return rng.random() < 0.5
        case "uuid":
            return uuid.UUID(int=rng.getrandbits(128) | 1)
        case "timedelta_i32":
            return timedelta(milliseconds=rng.randrange(1 << 31))
        case "datetime_i64":
            return datetime.fromtimestamp(rng.randrange(1 << 31), UTC)
        case "error_code":
            from kio.schema.errors import ErrorCode

            return rng.choice(list(ErrorCode))
        case number:
            return rng.randrange(1 << int(number.removeprefix("u").removeprefix("int")) - 1)


def plain(entity: Any) -> Any:
    """Convert an entity to mappings, tuples and scalars."""
    if is_dataclass(entity):
        return {field.name: plain(getattr(entity, field.name)) for field in fields(entity)}
    if isinstance(entity, tuple):
        return tuple(map(plain, entity))
    if isinstance(entity, uuid.UUID):
        return entity.bytes
    if hasattr(entity, "__dict__") and not isinstance(entity, int | str):
        return {name: plain(value) for name, value in vars(entity).items() if name != "__version__"}
    return entity


def written(entity: Any) -> bytes:
    stream = io.BytesIO()
    entity_writer(type(entity))(stream, entity)
    return stream.getvalue()


def test_codecs_for_polling_requests_support_every_api_version_that_kio_does() -> None:
    for key, message in MESSAGES_BY_API_KEY.items():
        assert list(message.versions) == sorted(schema_name_map[api_key_map[key]])


@pytest.mark.parametrize(("key", "version"), VERSIONS)
def test_polling_request_encoders_produce_the_same_bytes_as_the_kio_library(key: int, version: int) -> None:
    request = load_request_schema(key, version)
    rng = random.Random(version)
    assert (
        MESSAGES_BY_API_KEY[key].flexible_from <= version
        if request.__flexible__
        else MESSAGES_BY_API_KEY[key].flexible_from > version
    )
    for _ in range(20):
        entity = random_entity(request, rng)
        values = plain(entity)
        assert isinstance(values, Mapping)
        assert MESSAGES_BY_API_KEY[key].encode(version, values) == written(entity)


@pytest.mark.parametrize(("key", "version"), RESPONSES)
def test_polling_response_decoders_return_the_same_values_as_the_kio_library(key: int, version: int) -> None:
    response = load_response_schema(key, version)
    rng = random.Random(version)
    for _ in range(20):
        data = written(random_entity(response, rng))
        decoded = MESSAGES_BY_API_KEY[key].decode(version, data)
        assert plain(decoded) == plain(entity_reader(response)(data, 0)[0])
        assert decoded.__version__ == version
