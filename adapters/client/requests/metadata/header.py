"""The parts of a Metadata response other than topics: brokers, cluster ID and controller."""

from dataclasses import replace

from ktui.adapters.client.protocol.authorized_operations import AclOperation, decode_authorized_operations
from ktui.adapters.client.protocol.error_codes import raise_for_code
from ktui.adapters.client.protocol.primitive_types import WireReader
from ktui.adapters.client.requests.metadata.layout import MetadataLayout
from ktui.frozen import frozen


@frozen
class MetadataBroker:
    """A live broker and its advertised address."""

    id: int
    host: str
    port: int
    rack: str | None


@frozen
class MetadataHeader:
    """The top-level fields of a Metadata response."""

    brokers: tuple[MetadataBroker, ...]
    cluster_id: str | None
    controller_id: int | None
    """The controller in ZooKeeper mode. In KRaft mode it is an arbitrary live broker, and means nothing."""
    throttle_ms: int
    cluster_operations: frozenset[AclOperation] | None = None
    """The principal's authorized operations on the cluster, if requested (versions 8 to 10)."""


def read_header(wire: WireReader, layout: MetadataLayout) -> MetadataHeader:
    """Read the fields that precede the topics in a Metadata response."""
    throttle_ms = wire.int32() if layout.has_throttle else 0
    brokers = []
    for _ in range(wire.array_length(item_bytes=10)):
        broker = MetadataBroker(wire.int32(), wire.string(), wire.int32(), wire.nullable_string())
        wire.tags()
        brokers.append(broker)
    cluster_id = wire.nullable_string() if layout.has_cluster_id else None
    controller_id = wire.int32()
    return MetadataHeader(
        tuple(brokers), cluster_id, controller_id if controller_id >= 0 else None, throttle_ms
    )


def read_trailer(wire: WireReader, layout: MetadataLayout, header: MetadataHeader) -> MetadataHeader:
    """Read the fields after the topics, and return the completed header. Raises RequestError for a top-level error."""
    if layout.has_cluster_operations:
        header = replace(header, cluster_operations=decode_authorized_operations(wire.int32()))
    code = wire.int16() if layout.has_error else 0
    wire.tags()
    wire.end_response()
    raise_for_code(code)
    return header
