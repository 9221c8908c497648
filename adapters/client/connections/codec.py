"""Sends any request that kio knows over a link: negotiates a version, encodes, sends and decodes.

kio has one module for each API and version, and each is imported on first use. The requests sent at every
start-up do not need them.
"""

import io
from collections.abc import Callable, Mapping, Sequence
from dataclasses import fields
from enum import IntEnum
from functools import lru_cache, partial
from types import MappingProxyType
from typing import Any, Final, NamedTuple, get_args

lazy from kio.index import load_request_schema, load_response_schema
lazy from kio.schema.index import api_key_map, schema_name_map
lazy from kio.serial import entity_reader, entity_writer
lazy from kio.serial.errors import SerialError

from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.protocol.plain_messages import WireMessage
from ktui.adapters.client.protocol.polled_messages import MESSAGES_BY_API_KEY
from ktui.adapters.client.protocol.primitive_types import decoding
from ktui.adapters.common.errors import NotSupportedError, ProtocolError, VersionMismatchError
lazy from ktui.adapters.client.protocol.response_check import check_lengths

type Fields = Mapping[str, object]
"""A request's fields under kio's names. Array entries are nested mappings. Each version uses only its own fields."""


class ApiKey(IntEnum):
    """The API keys of Kafka requests."""

    PRODUCE = 0
    FETCH = 1
    LIST_OFFSETS = 2
    METADATA = 3
    LEADER_AND_ISR = 4
    STOP_REPLICA = 5
    UPDATE_METADATA = 6
    CONTROLLED_SHUTDOWN = 7
    OFFSET_COMMIT = 8
    OFFSET_FETCH = 9
    FIND_COORDINATOR = 10
    DESCRIBE_GROUPS = 15
    LIST_GROUPS = 16
    SASL_HANDSHAKE = 17
    API_VERSIONS = 18
    CREATE_TOPICS = 19
    DELETE_TOPICS = 20
    DELETE_RECORDS = 21
    INIT_PRODUCER_ID = 22
    ADD_PARTITIONS_TO_TXN = 24
    END_TXN = 26
    WRITE_TXN_MARKERS = 27
    DESCRIBE_ACLS = 29
    CREATE_ACLS = 30
    DELETE_ACLS = 31
    DESCRIBE_CONFIGS = 32
    ALTER_REPLICA_LOG_DIRS = 34
    DESCRIBE_LOG_DIRS = 35
    CREATE_PARTITIONS = 37
    DELETE_GROUPS = 42
    ELECT_LEADERS = 43
    INCREMENTAL_ALTER_CONFIGS = 44
    ALTER_PARTITION_REASSIGNMENTS = 45
    LIST_PARTITION_REASSIGNMENTS = 46
    OFFSET_DELETE = 47
    DESCRIBE_CLIENT_QUOTAS = 48
    ALTER_CLIENT_QUOTAS = 49
    DESCRIBE_USER_SCRAM_CREDENTIALS = 50
    ALTER_USER_SCRAM_CREDENTIALS = 51
    DESCRIBE_QUORUM = 55
    UPDATE_FEATURES = 57
    FETCH_SNAPSHOT = 59
    DESCRIBE_CLUSTER = 60
    DESCRIBE_PRODUCERS = 61
    UNREGISTER_BROKER = 64
    DESCRIBE_TRANSACTIONS = 65
    LIST_TRANSACTIONS = 66
    CONSUMER_GROUP_DESCRIBE = 69
    DESCRIBE_TOPIC_PARTITIONS = 75
    SHARE_GROUP_DESCRIBE = 77
    ADD_RAFT_VOTER = 80
    REMOVE_RAFT_VOTER = 81
    STREAMS_GROUP_DESCRIBE = 89
    DESCRIBE_SHARE_GROUP_OFFSETS = 90
    ALTER_SHARE_GROUP_OFFSETS = 91
    DELETE_SHARE_GROUP_OFFSETS = 92

    @property
    def title(self) -> str:
        """Kafka's name for the request, such as `ListOffsets`."""
        return self.name.title().replace("_", "")


class RequestCodec(NamedTuple):
    """The request encoder and response decoder for one version of an API."""

    is_flexible: bool
    encode: Callable[[Fields], bytes]
    decode: Callable[[bytes], Any]


async def exchange(
    link: Link, api: ApiKey, values: Fields, *, lowest: int = 0, highest: int | None = None
) -> Any:
    """Send a request at the highest version that both sides support within the bounds, and decode the response.

    The response has kio's fields for that version, so use `getattr` for fields that only newer versions have.
    Raises ProtocolError or NotSupportedError.
    """
    version = await negotiate_version(link, api, lowest=lowest, highest=highest)
    codec = get_codec(api, version)
    body = codec.encode(values)
    return codec.decode(await link.request(api, version, body, is_flexible=codec.is_flexible))


async def negotiate_version(link: Link, api: ApiKey, *, lowest: int = 0, highest: int | None = None) -> int:
    """Return the highest version that both the node and ktui support. Raises NotSupportedError if there is none."""
    offered = (await link.versions()).get(api)
    if offered is None:
        raise NotSupportedError(f"the server does not support {api.title}")
    known = _known_versions(api)
    top = known[-1] if highest is None else highest
    common = [v for v in known if max(lowest, offered.lowest) <= v <= min(top, offered.highest)]
    if not common:
        raise VersionMismatchError(
            f"{api.title}: the server supports versions {offered.lowest} to {offered.highest}, but ktui "
            f"requires {max(lowest, known[0])} to {top}"
        )
    return common[-1]


async def supports(link: Link, api: ApiKey, version: int = 0) -> bool:
    """Return whether the node supports this version of the API or a newer one."""
    offered = (await link.versions()).get(api)
    return offered is not None and offered.highest >= version


@lru_cache(maxsize=256)
def get_codec(api: ApiKey, version: int) -> RequestCodec:
    """Return the cached encoder and decoder for a known version of an API."""
    plain = MESSAGES_BY_API_KEY.get(api)
    return _kio_codec(api, version) if plain is None else _table_codec(api, plain, version)


def _table_codec(api: ApiKey, message: WireMessage, version: int) -> RequestCodec:
    """Build a codec from one of ktui's own message tables, without importing kio."""

    def decode(data: bytes) -> Any:
        with decoding(api.title):
            return message.decode(version, data)

    return RequestCodec(version >= message.flexible_from, partial(message.encode, version), decode)


def _kio_codec(api: ApiKey, version: int) -> RequestCodec:
    """Build a codec from kio's schemas for this API version."""
    request = load_request_schema(api, version)
    response = load_response_schema(api, version)
    _allow_unknown_error_codes(response)
    write = entity_writer(request)
    read = entity_reader(response)

    def encode(values: Fields) -> bytes:
        stream = io.BytesIO()
        write(stream, _build_entity(request, values))
        return stream.getvalue()

    def decode(data: bytes) -> Any:
        try:
            check_lengths(response, data)
            entity, _ = read(data, 0)
        except (SerialError, ValueError, LookupError, OverflowError, TypeError) as error:
            raise ProtocolError(f"{api.title}: malformed response ({error})") from error
        return entity

    return RequestCodec(bool(request.__flexible__), encode, decode)


def _allow_unknown_error_codes(response: type[Any]) -> None:
    """Patch a kio response class to read error codes as plain integers.

    Otherwise a newer or vendor-specific code would make the whole response unreadable.
    """
    for field in fields(response):
        entry = _find_entity_class(field.type)
        if entry is not None:
            _allow_unknown_error_codes(entry)
        elif field.metadata["kafka_type"] == "error_code":
            field.metadata = MappingProxyType({**field.metadata, "kafka_type": "int16"})


@lru_cache(maxsize=64)
def _known_versions(api: ApiKey) -> Sequence[int]:
    """Return the versions of an API that ktui can encode, in ascending order."""
    if (plain := MESSAGES_BY_API_KEY.get(api)) is not None:
        return plain.versions

    return tuple(sorted(schema_name_map[api_key_map[api]]))


def _build_entity(cls: type[Any], values: Fields) -> Any:
    """Build an instance of a kio class, ignoring values for which it has no field."""
    entries = _entry_classes(cls)
    return cls(
        **{name: _build_field_value(values[name], entry) for name, entry in entries.items() if name in values}
    )


def _build_field_value(value: object, entry: type[Any] | None) -> object:
    """Convert a mapping or a sequence of mappings to instances of `entry`. Other values pass through."""
    if entry is None or value is None:
        return value
    if isinstance(value, Mapping):
        return _build_entity(entry, value)
    assert isinstance(value, Sequence)
    return tuple(_build_entity(entry, item) for item in value)


def _entry_classes(cls: type[Any]) -> Mapping[str, type[Any] | None]:
    """Return the nested kio class of each field, or None for a field of a primitive type."""
    known = _entry_class_cache.get(cls)
    if known is None:
        known = _entry_class_cache[cls] = {
            field.name: _find_entity_class(field.type) for field in fields(cls)
        }
    return known


_entry_class_cache: Final[dict[type[Any], Mapping[str, type[Any] | None]]] = {}


def _find_entity_class(annotation: object) -> type[Any] | None:
    """Return the kio class inside a type annotation, or None if there is none."""
    for part in (annotation, *get_args(annotation)):
        if isinstance(part, type) and hasattr(part, "__version__"):
            return part
        nested = _find_entity_class(part) if part is not annotation else None
        if nested is not None:
            return nested
    return None


_NO_UUID: Final = 0


def topic_id_bytes(uuid: Any) -> bytes | None:
    """Return the 16 bytes of a topic's UUID, or None if it is missing or zero, which also means missing."""
    return uuid.bytes if uuid is not None and uuid.int != _NO_UUID else None
