"""Decode the bodies of the infrequent metadata records, which are all except the topic and partition records.

Fields are read in wire order, and every struct ends with tagged fields.
"""

import struct
from collections.abc import Callable, Mapping
from typing import Final

from ktui.adapters.client.protocol.primitive_types import WireReader, uvarint
from ktui.adapters.cluster.events import SENSITIVE
from ktui.adapters.cluster.redaction import redact_value
from ktui.adapters.kraft.decoding.records import (
    AclAdded,
    AclRemoved,
    BrokerRegistered,
    BrokerStateChanged,
    BrokerUnregistered,
    ConfigSet,
    ControllerRegistered,
    ControllerUnregistered,
    FeatureSet,
    MetadataChange,
    MigrationStateSet,
    RecordType,
    RegisteredListener,
    TopicRemoved,
)

_UUID: Final = 16
_SCRAM: Final[Mapping[int, str]] = {1: "SCRAM-SHA-256", 2: "SCRAM-SHA-512"}
_CONFIG_TYPES: Final[Mapping[int, str]] = {2: "topic", 4: "broker", 16: "client-metrics", 32: "group"}

type BodyReader = Callable[[WireReader, int], MetadataChange | None]
"""A function that consumes the fields of a record of a given version. It returns None if the record is irrelevant."""
_RESOURCES: Final[Mapping[int, str]] = {
    1: "ANY", 2: "TOPIC", 3: "GROUP", 4: "CLUSTER", 5: "TRANSACTIONAL_ID", 6: "DELEGATION_TOKEN", 7: "USER",
}  # fmt: skip
_PATTERNS: Final[Mapping[int, str]] = {1: "ANY", 2: "MATCH", 3: "LITERAL", 4: "PREFIXED"}
_OPERATIONS: Final[Mapping[int, str]] = dict(
    enumerate(
        (
            "ANY", "ALL", "READ", "WRITE", "CREATE", "DELETE", "ALTER", "DESCRIBE", "CLUSTER_ACTION",
            "DESCRIBE_CONFIGS", "ALTER_CONFIGS", "IDEMPOTENT_WRITE", "CREATE_TOKENS", "DESCRIBE_TOKENS",
            "TWO_PHASE_COMMIT",
        ),
        1,
    )
)  # fmt: skip
_PERMISSIONS: Final[Mapping[int, str]] = {1: "ANY", 2: "DENY", 3: "ALLOW"}


def _read_tagged_fields(wire: WireReader) -> dict[int, bytes]:
    """Read the tagged fields that end a struct, by tag number. Raises ValueError if they are out of order."""
    fields: dict[int, bytes] = {}
    last = -1
    count, wire.position = uvarint(wire.data, wire.position)
    for _ in range(count):
        tag, wire.position = uvarint(wire.data, wire.position)
        size, wire.position = uvarint(wire.data, wire.position)
        if tag <= last:
            raise ValueError("tagged fields are out of order")
        fields[tag] = wire.take(size)
        last = tag
    return fields


def _read_int8(wire: WireReader) -> int:
    return int.from_bytes(wire.take(1), "big", signed=True)


def _read_listeners(wire: WireReader) -> tuple[RegisteredListener, ...]:
    """Read the array of endpoints in a broker or controller registration."""
    listeners = []
    for _ in range(wire.array_length(item_bytes=7)):
        name = wire.string()
        host = wire.string()
        port = wire.int16() & 0xFFFF
        protocol = wire.int16()
        wire.tags()
        listeners.append(RegisteredListener(name, host, port, protocol))
    return tuple(listeners)


def _skip_features(wire: WireReader) -> None:
    """Skip the array of supported features in a broker or controller registration."""
    for _ in range(wire.array_length(item_bytes=6)):
        wire.string()
        wire.take(4)
        wire.tags()


def _read_register_broker(wire: WireReader, version: int) -> MetadataChange:
    """Decode a RegisterBrokerRecord."""
    broker = wire.int32()
    if version >= 2:
        wire.boolean()
    incarnation = wire.take(_UUID)
    epoch = wire.int64()
    listeners = _read_listeners(wire)
    _skip_features(wire)
    rack = wire.nullable_string()
    is_fenced = wire.boolean()
    is_shutting_down = wire.boolean() if version >= 1 else False
    _read_tagged_fields(wire)
    return BrokerRegistered(broker, epoch, incarnation, listeners, rack, is_fenced, is_shutting_down)


def _read_unregister_broker(wire: WireReader, _version: int) -> MetadataChange:
    """Decode an UnregisterBrokerRecord."""
    broker = wire.int32()
    _ = wire.int64()
    _read_tagged_fields(wire)
    return BrokerUnregistered(broker)


def _make_fencing_reader(is_fenced: bool) -> BodyReader:
    """Return a decoder for FenceBrokerRecord, or for UnfenceBrokerRecord if `is_fenced` is false."""

    def read(wire: WireReader, _version: int) -> MetadataChange:
        """Decode a FenceBrokerRecord or UnfenceBrokerRecord into a broker state change."""
        broker = wire.int32()
        _ = wire.int64()
        _read_tagged_fields(wire)
        return BrokerStateChanged(broker, is_fenced, None)

    return read


def _read_registration_change(wire: WireReader, _version: int) -> MetadataChange:
    """Decode the fencing and controlled shutdown flags of a BrokerRegistrationChangeRecord."""
    broker = wire.int32()
    _ = wire.int64()
    tags = _read_tagged_fields(wire)
    fenced = int.from_bytes(tags.get(0, b"\0"), "big", signed=True)
    shutting_down = int.from_bytes(tags.get(1, b"\0"), "big", signed=True)
    return BrokerStateChanged(
        broker, fenced > 0 if fenced else None, shutting_down > 0 if shutting_down else None
    )


def _read_remove_topic(wire: WireReader, _version: int) -> MetadataChange:
    """Decode a RemoveTopicRecord."""
    topic_id = wire.take(_UUID)
    _read_tagged_fields(wire)
    return TopicRemoved(topic_id)


def _read_config(wire: WireReader, _version: int) -> MetadataChange:
    """Decode a ConfigRecord, masking sensitive values."""
    code = _read_int8(wire)
    resource_type = _CONFIG_TYPES.get(code, f"type {code}")
    resource_name = wire.string()
    name = wire.string()
    value = wire.nullable_string()
    _read_tagged_fields(wire)
    return ConfigSet(resource_type, resource_name, name, redact_value(resource_type, name, value))


def _read_feature_level(wire: WireReader, _version: int) -> MetadataChange:
    """Decode a FeatureLevelRecord."""
    name = wire.string()
    level = wire.int16()
    _read_tagged_fields(wire)
    return FeatureSet(name, level)


def _read_remove_feature_level(wire: WireReader, _version: int) -> MetadataChange:
    """Decode a RemoveFeatureLevelRecord as a change to level 0."""
    name = wire.string()
    _read_tagged_fields(wire)
    return FeatureSet(name, 0)


def _read_client_quota(wire: WireReader, _version: int) -> MetadataChange:
    """Decode a ClientQuotaRecord as a config change of a user, client ID or IP address."""
    entity: dict[str, str | None] = {}
    for _ in range(wire.array_length(item_bytes=3)):
        kind = wire.string()
        name = wire.nullable_string()
        wire.tags()
        entity[kind] = name
    key = wire.string()
    raw = wire.take(8)
    is_removed = wire.boolean()
    _read_tagged_fields(wire)
    value = None if is_removed else f"{_unpack_float64(raw):.15g}"
    resource_type = next((kind for kind in ("user", "client-id", "ip") if kind in entity), "user")
    names = [entity.pop(resource_type, None) or ""]
    names += [f"{kind} {name or '<default>'}" for kind, name in sorted(entity.items())]
    return ConfigSet(resource_type, ", ".join(names), key, value)


def _read_scram_credential(wire: WireReader, _version: int) -> MetadataChange:
    """Decode a UserScramCredentialRecord as a masked config change, skipping the salt, keys and iterations."""
    user = wire.string()
    mechanism = _read_int8(wire)
    for _ in range(3):
        length, wire.position = uvarint(wire.data, wire.position)
        wire.position += max(0, length - 1)
    wire.int32()
    _read_tagged_fields(wire)
    return ConfigSet("user", user, _SCRAM.get(mechanism, f"SCRAM #{mechanism}"), SENSITIVE)


def _read_remove_scram_credential(wire: WireReader, _version: int) -> MetadataChange:
    """Decode a RemoveUserScramCredentialRecord as the removal of a user's config."""
    user = wire.string()
    mechanism = _read_int8(wire)
    _read_tagged_fields(wire)
    return ConfigSet("user", user, _SCRAM.get(mechanism, f"SCRAM #{mechanism}"), None)


def _read_acl(wire: WireReader, _version: int) -> MetadataChange:
    """Decode an AccessControlEntryRecord into the ACL's ID and description."""
    acl_id = wire.take(_UUID)
    resource = _read_int8(wire)
    name = wire.string()
    pattern = _read_int8(wire)
    principal = wire.string()
    host = wire.string()
    operation = _read_int8(wire)
    permission = _read_int8(wire)
    _read_tagged_fields(wire)
    description = format_acl_record(
        principal,
        host,
        permission=permission,
        operation=operation,
        resource=resource,
        pattern=pattern,
        name=name,
    )
    return AclAdded(acl_id, description)


def _read_remove_acl(wire: WireReader, _version: int) -> MetadataChange:
    """Decode a RemoveAccessControlEntryRecord."""
    acl_id = wire.take(_UUID)
    _read_tagged_fields(wire)
    return AclRemoved(acl_id)


def _read_migration_state(wire: WireReader, _version: int) -> MetadataChange:
    """Decode a ZkMigrationStateRecord."""
    state = _read_int8(wire)
    _read_tagged_fields(wire)
    return MigrationStateSet(state)


def _read_register_controller(wire: WireReader, _version: int) -> MetadataChange:
    """Decode the ID and listeners of a RegisterControllerRecord."""
    controller = wire.int32()
    wire.take(_UUID)
    wire.boolean()
    listeners = _read_listeners(wire)
    _skip_features(wire)
    _read_tagged_fields(wire)
    return ControllerRegistered(controller, listeners)


def _read_unregister_controller(wire: WireReader, _version: int) -> MetadataChange:
    """Decode an UnregisterControllerRecord."""
    controller = wire.int32()
    _read_tagged_fields(wire)
    return ControllerUnregistered(controller)


def _skip_record(wire: WireReader, _version: int) -> None:
    """Skip the body of a record that is irrelevant or contains a secret."""
    wire.position = len(wire.data)


def _unpack_float64(raw: bytes) -> float:
    value: float = struct.unpack(">d", raw)[0]
    return value


BODY_READERS: Final[Mapping[int, tuple[int, BodyReader]]] = {
    RecordType.REGISTER_BROKER: (4, _read_register_broker),
    RecordType.UNREGISTER_BROKER: (0, _read_unregister_broker),
    RecordType.CONFIG: (0, _read_config),
    RecordType.FENCE_BROKER: (0, _make_fencing_reader(is_fenced=True)),
    RecordType.UNFENCE_BROKER: (0, _make_fencing_reader(is_fenced=False)),
    RecordType.REMOVE_TOPIC: (0, _read_remove_topic),
    RecordType.DELEGATION_TOKEN: (0, _skip_record),
    RecordType.USER_SCRAM_CREDENTIAL: (0, _read_scram_credential),
    RecordType.FEATURE_LEVEL: (0, _read_feature_level),
    RecordType.CLIENT_QUOTA: (0, _read_client_quota),
    RecordType.PRODUCER_IDS: (0, _skip_record),
    RecordType.REMOVE_FEATURE_LEVEL: (0, _read_remove_feature_level),
    RecordType.BROKER_REGISTRATION_CHANGE: (3, _read_registration_change),
    RecordType.ACCESS_CONTROL_ENTRY: (0, _read_acl),
    RecordType.REMOVE_ACCESS_CONTROL_ENTRY: (0, _read_remove_acl),
    RecordType.NO_OP: (0, _skip_record),
    RecordType.ZK_MIGRATION_STATE: (0, _read_migration_state),
    RecordType.REMOVE_USER_SCRAM_CREDENTIAL: (0, _read_remove_scram_credential),
    RecordType.REMOVE_DELEGATION_TOKEN: (0, _skip_record),
    RecordType.REGISTER_CONTROLLER: (0, _read_register_controller),
    RecordType.CLEAR_ELR: (0, _skip_record),
    RecordType.UNREGISTER_CONTROLLER: (0, _read_unregister_controller),
    RecordType.MIRROR_TOPIC_STATE_CHANGE: (0, _skip_record),
}
"""The newest supported version and the decoder of each record type."""


def format_acl_record(
    principal: str, host: str, *, permission: int, operation: int, resource: int, pattern: int, name: str
) -> str:
    """Format an ACL from its wire codes, for example "User:a ALLOW READ on TOPIC LITERAL orders from *".

    This is the format of `events.AclsChanged`. The codes are those of `ResourceType`, `PatternType`,
    `AclOperation` and `AclPermissionType` in kafka-clients.
    """
    access = f"{_code_name(_PERMISSIONS, permission)} {_code_name(_OPERATIONS, operation)}"
    target = f"{_code_name(_RESOURCES, resource)} {_code_name(_PATTERNS, pattern)} {name}"
    return f"{principal} {access} on {target} from {host}"


def _code_name(names: Mapping[int, str], code: int) -> str:
    """Return the name of a wire code, or "#code" if it is unknown."""
    return names.get(code, f"#{code}")
