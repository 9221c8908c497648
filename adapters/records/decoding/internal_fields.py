"""The record layouts of `__consumer_offsets` and `__transaction_state`, in wire order and with Kafka's field names.

The source is the `common/message` files of the group-coordinator and transaction-coordinator modules in Kafka
4.4. Older record types are identified by their key version, as on the wire.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final, NamedTuple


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
