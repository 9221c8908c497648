"""The record layouts of `__consumer_offsets` and `__transaction_state`, and their parsing into dicts of fields.

The layouts are in wire order and use Kafka's field names. The source is the `common/message` files of the
group-coordinator and transaction-coordinator modules in Kafka 4.4. Older record types are identified by their
key version, as on the wire.
"""

from collections.abc import Mapping
from typing import Any, Final, NamedTuple
from uuid import UUID

from ktui.adapters.client.protocol.primitive_types import WireReader, decoding, uvarint
from ktui.adapters.cluster.topic_names import OFFSETS_TOPIC, TRANSACTION_TOPIC
from ktui.adapters.common.errors import ProtocolError

_INTEGERS: Final = {"int8": 1, "int16": 2, "uint16": 2, "int32": 4, "int64": 8}

type Fields = dict[str, Any]


class SinceVersion(NamedTuple):
    """A field that exists only in versions `first` to `last` of a value."""

    first: int
    shape: Shape
    last: int = 1 << 15


class Tagged(NamedTuple):
    """A tagged field (KIP-482)."""

    tag: int
    shape: Shape


class Nullable(NamedTuple):
    """An optional struct, preceded by a byte that indicates whether it is present."""

    shape: Mapping[str, Shape]


Shape = str | list["Shape"] | Mapping[str, "Shape"] | SinceVersion | Tagged | Nullable
"""The type of a field: a primitive type name, an array, a struct, or one of the wrappers above."""


class RecordKind(NamedTuple):
    """The name and the key and value layouts of one type of internal record."""

    name: str
    key: Mapping[str, Shape]
    value: Mapping[str, Shape]
    flexible_from: int = 0
    """The first value version that uses compact lengths and tagged fields. Keys never use them."""


_GROUP: Final[Mapping[str, Shape]] = {"groupId": "string"}
_MEMBER: Final[Mapping[str, Shape]] = {"groupId": "string", "memberId": "string"}
_COMMIT: Final[Mapping[str, Shape]] = {"group": "string", "topic": "string", "partition": "int32"}
_PARTITIONS: Final[list[Shape]] = [{"topicId": "uuid", "partitions": ["int32"]}]
_OWNED: Final[list[Shape]] = [
    {"topicId": "uuid", "partitions": ["int32"], "assignmentEpochs": Tagged(0, ["int32"])}
]
_TASKS: Final[list[Shape]] = [{"subtopologyId": "string", "partitions": ["int32"]}]
_OWNED_TASKS: Final[list[Shape]] = [
    {"subtopologyId": "string", "partitions": ["int32"], "assignmentEpochs": Tagged(0, ["int32"])}
]
_TARGET: Final[Mapping[str, Shape]] = {"assignmentEpoch": "int32", "assignmentTimestamp": Tagged(0, "int64")}
_TOPICS: Final[list[Shape]] = [{"topicId": "uuid", "topicName": "string"}]
_TOPIC_PARTITIONS: Final[list[Shape]] = [{"topicId": "uuid", "topicName": "string", "partitions": ["int32"]}]
_RACKS: Final[Mapping[str, Shape]] = {
    "topics": [
        {
            "topicId": "uuid",
            "topicName": "string",
            "numPartitions": "int32",
            "partitionMetadata": [{"partition": "int32", "racks": ["string"]}],
        }
    ]
}
_CREATED_TOPICS: Final[list[Shape]] = [
    {
        "name": "string",
        "partitions": "int32",
        "replicationFactor": "int16",
        "topicConfigs": [{"key": "string", "value": "string"}],
    }
]
_OFFSET: Final[Mapping[str, Shape]] = {
    "offset": "int64",
    "leaderEpoch": SinceVersion(3, "int32"),
    "metadata": "string",
    "commitTimestamp": "int64",
    "expireTimestamp": SinceVersion(1, "int64", last=1),
    "topicId": Tagged(0, "uuid"),
}

GROUP_RECORDS: Final[Mapping[int, RecordKind]] = {
    0: RecordKind("OffsetCommit", _COMMIT, _OFFSET, 4),
    1: RecordKind("OffsetCommit", _COMMIT, _OFFSET, 4),
    2: RecordKind(
        "GroupMetadata",
        {"group": "string"},
        {
            "protocolType": "string",
            "generation": "int32",
            "protocol": "string",
            "leader": "string",
            "currentStateTimestamp": SinceVersion(2, "int64"),
            "members": [
                {
                    "memberId": "string",
                    "groupInstanceId": SinceVersion(3, "string"),
                    "clientId": "string",
                    "clientHost": "string",
                    "rebalanceTimeout": SinceVersion(1, "int32"),
                    "sessionTimeout": "int32",
                    "subscription": "bytes",
                    "assignment": "bytes",
                }
            ],
        },
        4,
    ),
    3: RecordKind("ConsumerGroupMetadata", _GROUP, {"epoch": "int32", "metadataHash": Tagged(0, "int64")}),
    4: RecordKind("ConsumerGroupPartitionMetadata", _GROUP, _RACKS),
    5: RecordKind(
        "ConsumerGroupMemberMetadata",
        _MEMBER,
        {
            "instanceId": "string",
            "rackId": "string",
            "clientId": "string",
            "clientHost": "string",
            "subscribedTopicNames": ["string"],
            "subscribedTopicRegex": "string",
            "rebalanceTimeoutMs": "int32",
            "serverAssignor": "string",
            "classicMemberMetadata": Tagged(
                0,
                Nullable(
                    {
                        "sessionTimeoutMs": "int32",
                        "supportedProtocols": [{"name": "string", "metadata": "bytes"}],
                    }
                ),
            ),
        },
    ),
    6: RecordKind("ConsumerGroupTargetAssignmentMetadata", _GROUP, _TARGET),
    7: RecordKind("ConsumerGroupTargetAssignmentMember", _MEMBER, {"topicPartitions": _PARTITIONS}),
    8: RecordKind(
        "ConsumerGroupCurrentMemberAssignment",
        _MEMBER,
        {
            "memberEpoch": "int32",
            "previousMemberEpoch": "int32",
            "state": "int8",
            "assignedPartitions": _OWNED,
            "partitionsPendingRevocation": _OWNED,
        },
    ),
    9: RecordKind("ShareGroupPartitionMetadata", _GROUP, _RACKS),
    10: RecordKind(
        "ShareGroupMemberMetadata",
        _MEMBER,
        {
            "rackId": "string",
            "clientId": "string",
            "clientHost": "string",
            "subscribedTopicNames": ["string"],
        },
    ),
    11: RecordKind("ShareGroupMetadata", _GROUP, {"epoch": "int32", "metadataHash": "int64"}),
    12: RecordKind("ShareGroupTargetAssignmentMetadata", _GROUP, _TARGET),
    13: RecordKind("ShareGroupTargetAssignmentMember", _MEMBER, {"topicPartitions": _PARTITIONS}),
    14: RecordKind(
        "ShareGroupCurrentMemberAssignment",
        _MEMBER,
        {
            "memberEpoch": "int32",
            "previousMemberEpoch": "int32",
            "state": "int8",
            "assignedPartitions": _PARTITIONS,
        },
    ),
    15: RecordKind(
        "ShareGroupStatePartitionMetadata",
        _GROUP,
        {
            "initializingTopics": _TOPIC_PARTITIONS,
            "initializedTopics": _TOPIC_PARTITIONS,
            "deletingTopics": _TOPICS,
        },
    ),
    16: RecordKind(
        "ConsumerGroupRegularExpression",
        {"groupId": "string", "regularExpression": "string"},
        {"topics": ["string"], "version": "int64", "timestamp": "int64"},
    ),
    17: RecordKind(
        "StreamsGroupMetadata",
        _GROUP,
        {
            "epoch": "int32",
            "metadataHash": "int64",
            "validatedTopologyEpoch": Tagged(0, "int32"),
            "lastAssignmentConfigs": Tagged(1, [{"key": "string", "value": "string"}]),
            "storedDescriptionTopologyEpoch": Tagged(2, "int32"),
            "failedDescriptionTopologyEpoch": Tagged(3, "int32"),
        },
    ),
    19: RecordKind(
        "StreamsGroupMemberMetadata",
        _MEMBER,
        {
            "instanceId": "string",
            "rackId": "string",
            "clientId": "string",
            "clientHost": "string",
            "rebalanceTimeoutMs": "int32",
            "topologyEpoch": "int32",
            "processId": "string",
            "userEndpoint": Nullable({"host": "string", "port": "uint16"}),
            "clientTags": [{"key": "string", "value": "string"}],
        },
    ),
    20: RecordKind("StreamsGroupTargetAssignmentMetadata", _GROUP, _TARGET),
    21: RecordKind(
        "StreamsGroupTargetAssignmentMember",
        _MEMBER,
        {"activeTasks": _TASKS, "standbyTasks": _TASKS, "warmupTasks": _TASKS},
    ),
    22: RecordKind(
        "StreamsGroupCurrentMemberAssignment",
        _MEMBER,
        {
            "memberEpoch": "int32",
            "previousMemberEpoch": "int32",
            "state": "int8",
            "activeTasks": _OWNED_TASKS,
            "standbyTasks": _OWNED_TASKS,
            "warmupTasks": _OWNED_TASKS,
            "activeTasksPendingRevocation": _OWNED_TASKS,
            "standbyTasksPendingRevocation": _OWNED_TASKS,
            "warmupTasksPendingRevocation": _OWNED_TASKS,
        },
    ),
    23: RecordKind(
        "StreamsGroupTopology",
        _GROUP,
        {
            "epoch": "int32",
            "subtopologies": [
                {
                    "subtopologyId": "string",
                    "sourceTopics": ["string"],
                    "sourceTopicRegex": ["string"],
                    "stateChangelogTopics": _CREATED_TOPICS,
                    "repartitionSinkTopics": ["string"],
                    "repartitionSourceTopics": _CREATED_TOPICS,
                    "copartitionGroups": [
                        {
                            "sourceTopics": ["int16"],
                            "sourceTopicRegex": ["int16"],
                            "repartitionSourceTopics": ["int16"],
                        }
                    ],
                }
            ],
        },
    ),
}
"""The record types of `__consumer_offsets`, keyed by the number at the start of the record key."""

TRANSACTION_RECORDS: Final[Mapping[int, RecordKind]] = {
    0: RecordKind(
        "Transaction",
        {"transactionalId": "string"},
        {
            "producerId": "int64",
            "previousProducerId": Tagged(0, "int64"),
            "nextProducerId": Tagged(1, "int64"),
            "producerEpoch": "int16",
            "nextProducerEpoch": Tagged(3, "int16"),
            "transactionTimeoutMs": "int32",
            "transactionStatus": "int8",
            "transactionPartitions": [{"topic": "string", "partitionIds": ["int32"]}],
            "transactionLastUpdateTimestampMs": "int64",
            "transactionStartTimestampMs": "int64",
            "clientTransactionVersion": Tagged(2, "int16"),
        },
        1,
    ),
}
"""The record types of `__transaction_state`, keyed by the number at the start of the record key."""

EMBEDDED: Final[Mapping[str, Mapping[str, Shape]]] = {
    "subscription": {"topics": ["string"]},
    "assignment": {"topics": [{"topic": "string", "partitions": ["int32"]}]},
}
"""The fields that follow the version in ConsumerProtocolSubscription and ConsumerProtocolAssignment, in all versions.
"""
_KINDS: Final = {OFFSETS_TOPIC: GROUP_RECORDS, TRANSACTION_TOPIC: TRANSACTION_RECORDS}


class KeyFields(NamedTuple):
    """The parsed key of an internal record: its type number, its record type and its fields."""

    number: int
    kind: RecordKind
    fields: Fields


def read_key(topic: str, key: bytes) -> KeyFields | None:
    """Parse the key of an internal record, or return None for other topics and unknown record types.

    Raises ProtocolError if the key is malformed.
    """
    kind = _KINDS.get(topic, {}).get(int.from_bytes(key[:2], "big", signed=True))
    if kind is None or len(key) < 2:
        return None
    with decoding(kind.name):
        wire = WireReader(key, is_flexible=False)
        number = wire.int16()
        fields = _read_struct(wire, kind.key, 0)
        wire.end()
    return KeyFields(number, kind, fields)


def read_value(kind: RecordKind, value: bytes) -> Fields:
    """Parse the value of an internal record, omitting fields that its version lacks.

    Raises ProtocolError if the value is malformed.
    """
    with decoding(kind.name):
        version = int.from_bytes(value[:2], "big", signed=True)
        wire = WireReader(value, is_flexible=version >= kind.flexible_from, position=2)
        fields = _read_struct(wire, kind.value, version)
        wire.end()
    return fields


def read_embedded(name: str, data: bytes | None) -> Any:
    """Parse the subscription or assignment of a classic group member.

    Returns None for empty data, and the bytes unchanged if they cannot be parsed.
    """
    if not data:
        return None
    wire = WireReader(data, is_flexible=False, position=2)
    try:
        with decoding(name):
            return _read_struct(wire, EMBEDDED[name], 0)["topics"]
    except ProtocolError:
        return data


def _read_struct(wire: WireReader, shapes: Mapping[str, Shape], version: int) -> Fields:
    """Read the fields of a struct that exist in this version, including its tagged fields."""
    values: Fields = {}
    tagged: dict[int, tuple[str, Shape]] = {}
    for name, shape in shapes.items():
        if isinstance(shape, Tagged):
            tagged[shape.tag] = (name, shape.shape)
        elif not isinstance(shape, SinceVersion):
            values[name] = _read_field(wire, shape, version)
        elif shape.first <= version <= shape.last:
            values[name] = _read_field(wire, shape.shape, version)
    if wire.is_flexible:
        values |= _read_tagged_fields(wire, tagged, version)
    return values


def _read_tagged_fields(wire: WireReader, known: Mapping[int, tuple[str, Shape]], version: int) -> Fields:
    """Read the tagged fields of a struct, skipping unknown tags."""
    values: Fields = {}
    count, wire.position = uvarint(wire.data, wire.position)
    for _ in range(count):
        tag, wire.position = uvarint(wire.data, wire.position)
        size, wire.position = uvarint(wire.data, wire.position)
        content = WireReader(wire.take(size), is_flexible=True)
        if tag in known:
            name, shape = known[tag]
            values[name] = _read_field(content, shape, version)
    return values


def _read_field(wire: WireReader, shape: Shape, version: int) -> Any:
    """Read one value of the given shape from the wire."""
    if isinstance(shape, str):
        return _read_primitive(wire, shape)
    if isinstance(shape, list):
        return [_read_field(wire, shape[0], version) for _ in range(wire.array_length(item_bytes=1))]
    if isinstance(shape, Nullable):
        return _read_struct(wire, shape.shape, version) if wire.take(1) == b"\x01" else None
    assert isinstance(shape, Mapping)
    return _read_struct(wire, shape, version)


def _read_primitive(wire: WireReader, name: str) -> Any:
    """Read an integer, string, UUID or byte array, selected by its Kafka type name."""
    if name in _INTEGERS:
        return int.from_bytes(wire.take(_INTEGERS[name]), "big", signed=name != "uint16")
    if name == "string":
        return wire.nullable_string()
    if name == "uuid":
        return UUID(bytes=wire.take(16))
    assert name == "bytes"
    length = -1
    if wire.is_flexible:
        length, wire.position = uvarint(wire.data, wire.position)
        length -= 1
    else:
        length = wire.int32()
    return wire.take(length) if length >= 0 else None
