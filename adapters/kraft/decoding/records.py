"""Define the decoded metadata records, limited to the fields that ktui shows. Brokers and topics are identified
by ID.

They follow the schemas in `metadata/src/main/resources/common/metadata` up to metadata.version 4.5-IV1. The decoder
discards secrets (SCRAM credentials, tokens and passwords), so they never appear here.
"""

from collections.abc import Sequence
from enum import IntEnum
from typing import Final, NamedTuple

from ktui.adapters.cluster.replica_sets import EMPTY_REPLICA_SET
from ktui.frozen import frozen


class RecordType(IntEnum):
    """The API keys of the metadata record types."""

    REGISTER_BROKER = 0
    UNREGISTER_BROKER = 1
    TOPIC = 2
    PARTITION = 3
    CONFIG = 4
    PARTITION_CHANGE = 5
    FENCE_BROKER = 7
    UNFENCE_BROKER = 8
    REMOVE_TOPIC = 9
    DELEGATION_TOKEN = 10
    USER_SCRAM_CREDENTIAL = 11
    FEATURE_LEVEL = 12
    CLIENT_QUOTA = 14
    PRODUCER_IDS = 15
    REMOVE_FEATURE_LEVEL = 16
    BROKER_REGISTRATION_CHANGE = 17
    ACCESS_CONTROL_ENTRY = 18
    REMOVE_ACCESS_CONTROL_ENTRY = 19
    NO_OP = 20
    ZK_MIGRATION_STATE = 21
    REMOVE_USER_SCRAM_CREDENTIAL = 22
    BEGIN_TRANSACTION = 23
    END_TRANSACTION = 24
    ABORT_TRANSACTION = 25
    REMOVE_DELEGATION_TOKEN = 26
    REGISTER_CONTROLLER = 27
    CLEAR_ELR = 28
    UNREGISTER_CONTROLLER = 29
    MIRROR_TOPIC_STATE_CHANGE = 30


class RegisteredListener(NamedTuple):
    """An endpoint of a broker or controller."""

    name: str
    host: str
    port: int
    security_protocol: int
    """The `SecurityProtocol` code of kafka-clients: 0 PLAINTEXT, 1 SSL, 2 SASL_PLAINTEXT, 3 SASL_SSL, or -1 if
    unreported.
    """


@frozen
class BrokerRegistered:
    """A record of a broker registering, or registering again with a new incarnation and epoch."""

    id: int
    epoch: int
    incarnation: bytes
    listeners: tuple[RegisteredListener, ...]
    rack: str | None
    is_fenced: bool
    is_shutting_down: bool


@frozen
class BrokerUnregistered:
    """A record of a broker's registration being removed."""

    id: int


@frozen
class BrokerStateChanged:
    """A record of a broker being fenced or unfenced, or entering controlled shutdown. None means unchanged."""

    id: int
    is_fenced: bool | None
    is_shutting_down: bool | None


@frozen
class ControllerRegistered:
    """A record of a controller registering with its listeners."""

    id: int
    listeners: tuple[RegisteredListener, ...]


@frozen
class ControllerUnregistered:
    """A record of a controller's registration being removed."""

    id: int


@frozen
class TopicCreated:
    """A record of a topic's creation, with its name and ID."""

    name: str
    id: bytes


@frozen
class TopicRemoved:
    """A record of a topic's deletion."""

    id: bytes


class PartitionSet(NamedTuple):
    """A record of one partition's complete state. `replicas` and `isr` are replica set numbers."""

    topic: bytes
    partition: int
    leader: int
    leader_epoch: int
    epoch: int
    replicas: int
    isr: int
    removing: bool
    """Whether replicas are being removed."""
    adding: bool
    is_recovering: bool
    """Whether the leader was elected uncleanly and has not recovered."""
    adding_replicas: int = EMPTY_REPLICA_SET


class PartitionRun(NamedTuple):
    """The states of consecutive partitions of one topic, none of which is being reassigned or recovering."""

    topic: bytes
    first: int
    """The index of the first partition. The others follow without gaps."""
    table: bytes
    """The partitions in the format of `ktui.adapters.cluster.partitions`, without offline replicas."""


LEADER_UNCHANGED: Final = -2
"""The wire value for an unchanged leader."""
ISR_UNCHANGED: Final = -1


class PartitionChangeRun(NamedTuple):
    """A sequence of leader and ISR changes in log order, stored as columns."""

    topics: Sequence[bytes]
    partitions: Sequence[int]
    values: Sequence[tuple[int, int]]
    """For each change, the leader or `LEADER_UNCHANGED`, and the ISR's set number or `ISR_UNCHANGED`."""


class PartitionChanged(NamedTuple):
    """A record of changes to one partition. None means unchanged, and `replicas` and `isr` are replica set numbers."""

    topic: bytes
    partition: int
    leader: int | None
    replicas: int | None
    isr: int | None
    removing: bool | None
    """Whether replicas are being removed now."""
    adding: bool | None
    is_recovering: bool | None
    leader_epoch: int | None = None
    """The new leader epoch. Before version 3, a record implies it by naming a leader."""
    adding_replicas: int = EMPTY_REPLICA_SET
    """The replicas that are being added, if `adding` is true."""


@frozen
class ConfigSet:
    """A record that sets one config of a resource, or removes it if the value is None."""

    resource_type: str
    """The resource type, as in `events.ConfigsChanged`."""
    resource_name: str
    name: str
    value: str | None
    """The new value, or `events.SENSITIVE` if it must not be shown."""


@frozen
class FeatureSet:
    """A record of a finalized feature level. Level 0 removes the feature."""

    name: str
    level: int


@frozen
class AclAdded:
    """A record of a new ACL, with its ID and a readable description in `description`."""

    id: bytes
    description: str


@frozen
class AclRemoved:
    """A record of an ACL's deletion."""

    id: bytes


@frozen
class MigrationStateSet:
    """The ZooKeeper migration state: 0 none, 1 migration (dual write), 2 pre-migration, 3 post-migration."""

    state: int


@frozen
class LeaderElected:
    """A LeaderChange control record, which names the new quorum leader. Its epoch is that of the batch."""

    id: int


class TransactionMark(IntEnum):
    """A metadata transaction marker. The records after BEGIN take effect at END, or are discarded at ABORT."""

    BEGIN = 23
    END = 24
    ABORT = 25


@frozen
class UnreadableRecord:
    """A record that could not be decoded, because it is malformed or has an unknown type or version."""

    type: int
    version: int
    is_malformed: bool


type MetadataChange = (
    BrokerRegistered
    | BrokerUnregistered
    | BrokerStateChanged
    | ControllerRegistered
    | ControllerUnregistered
    | TopicCreated
    | TopicRemoved
    | PartitionSet
    | PartitionRun
    | PartitionChangeRun
    | PartitionChanged
    | ConfigSet
    | FeatureSet
    | AclAdded
    | AclRemoved
    | MigrationStateSet
    | LeaderElected
    | TransactionMark
    | UnreadableRecord
)
