"""Hold the cluster state that results from the metadata log's records, and a journal of the current batch's changes.

The state includes the registered brokers and controllers.
"""

from collections import Counter
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field, replace
from typing import Final, assert_never

from ktui.adapters.client.protocol.topic_settings import (
    BROKER_NAMES,
    TOPIC_NAMES,
    broker_settings,
    topic_settings,
)
from ktui.adapters.cluster.model import Broker, BrokerState, Mode
from ktui.adapters.cluster.topics import UNKNOWN_SETTINGS, TopicSettings
from ktui.adapters.kraft.decoding.batch_decoder import UNKNOWN_RECORD_TYPE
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
    LeaderElected,
    MetadataChange,
    MigrationStateSet,
    PartitionChanged,
    PartitionChangeRun,
    PartitionRun,
    PartitionSet,
    RecordType,
    RegisteredListener,
    TopicCreated,
    TopicRemoved,
    TransactionMark,
    UnreadableRecord,
)
from ktui.adapters.kraft.journal import BatchJournal, ConfigResource
from ktui.adapters.kraft.topics_image import TopicsImage

PROTOCOLS: Final = ("PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL")
"""The security protocols, indexed by their `SecurityProtocol` code in kafka-clients."""

type MemberChange = (
    BrokerRegistered | BrokerUnregistered | BrokerStateChanged | ControllerRegistered | ControllerUnregistered
)
_MIGRATING: Final = (1, 2)
_ESSENTIAL_TYPES: Final = frozenset(
    (
        UNKNOWN_RECORD_TYPE, RecordType.REGISTER_BROKER, RecordType.UNREGISTER_BROKER, RecordType.TOPIC,
        RecordType.PARTITION,
        RecordType.PARTITION_CHANGE, RecordType.FENCE_BROKER, RecordType.UNFENCE_BROKER, RecordType.REMOVE_TOPIC,
        RecordType.BROKER_REGISTRATION_CHANGE,
    )
)  # fmt: skip
"""The record types without which the topics or brokers would be wrong."""


@dataclass(slots=True)
class NodeRegistry:
    """The registered brokers and controllers.

    If a broker has several listeners, `protocol` is the security protocol of the listener to report.
    """

    protocol: str | None = None
    brokers: dict[int, BrokerRegistered] = field(default_factory=dict)
    controllers: dict[int, tuple[RegisteredListener, ...]] = field(default_factory=dict)
    _registered_at: dict[int, float] = field(default_factory=dict)
    _fenced_at: dict[int, float | None] = field(default_factory=dict)
    """The time at which each fenced broker was fenced. Registering again does not reset it."""

    def apply(self, change: MemberChange, at: float | None) -> bool:
        """Apply a registration or state change made at time `at` (None if unknown). Return whether the brokers
        changed.
        """
        match change:
            case BrokerRegistered():
                self.brokers[change.id] = change
                if at is None:
                    self._registered_at.pop(change.id, None)
                else:
                    self._registered_at[change.id] = at
                self._update_fenced_at(change, at)
            case BrokerUnregistered():
                self._registered_at.pop(change.id, None)
                self._fenced_at.pop(change.id, None)
                return self.brokers.pop(change.id, None) is not None
            case BrokerStateChanged():
                return self._apply_state_change(change, at)
            case ControllerRegistered():
                self.controllers[change.id] = change.listeners
                return False
            case ControllerUnregistered():
                self.controllers.pop(change.id, None)
                return False
        return True

    def list_brokers(self) -> list[Broker]:
        """Return the registered brokers in the cluster model's form, sorted by ID."""
        return [self._to_broker(self.brokers[broker]) for broker in sorted(self.brokers)]

    def controller_endpoint(self, controller: int) -> str | None:
        """Return a controller's host:port, or None if it is not in the log (which has it from Kafka 3.7)."""
        listeners = self.controllers.get(controller)
        return f"{listeners[0].host}:{listeners[0].port}" if listeners else None

    def _update_fenced_at(self, broker: BrokerRegistered, at: float | None) -> None:
        """Record when a broker was first fenced, or clear the time if it is not fenced."""
        if broker.is_fenced:
            self._fenced_at.setdefault(broker.id, at)
        else:
            self._fenced_at.pop(broker.id, None)

    def _apply_state_change(self, change: BrokerStateChanged, at: float | None) -> bool:
        """Apply a fencing or shutdown change to a registered broker, and return whether its state changed."""
        previous = self.brokers.get(change.id)
        if previous is None:
            return False
        updated = replace(
            previous,
            is_fenced=previous.is_fenced if change.is_fenced is None else change.is_fenced,
            is_shutting_down=previous.is_shutting_down or bool(change.is_shutting_down),
        )
        self.brokers[change.id] = updated
        self._update_fenced_at(updated, at)
        return updated != previous

    def _to_broker(self, broker: BrokerRegistered) -> Broker:
        """Convert a broker registration to the cluster model's broker."""
        state = BrokerState.UP
        if broker.is_fenced:
            state = BrokerState.FENCED
        elif broker.is_shutting_down:
            state = BrokerState.SHUTTING_DOWN
        listener = self._select_listener(broker.listeners)
        return Broker(
            id=broker.id,
            host=listener.host if listener else None,
            port=listener.port if listener else None,
            rack=broker.rack,
            state=state,
            since=self._fenced_at.get(broker.id),
            registered_at=self._registered_at.get(broker.id),
            epoch=broker.epoch,
        )

    def _select_listener(self, listeners: Sequence[RegisteredListener]) -> RegisteredListener | None:
        """Return the listener that uses the configured security protocol, or else the first listener."""
        for listener in listeners:
            code = listener.security_protocol
            if self.protocol is not None and PROTOCOLS[code : code + 1] == (self.protocol,):
                return listener
        return listeners[0] if listeners else None


class MetadataState:
    """The topics, nodes, configs, ACLs and features that result from applying metadata records one by one."""

    def __init__(self, defaults: TopicSettings, protocol: str | None) -> None:
        self.topics: Final = TopicsImage()
        self.members: Final = NodeRegistry(protocol)
        self.settings: Final = TopicSettingsResolver(defaults)
        self.acls: Final[dict[bytes, str]] = {}
        self.features: Final[dict[str, int]] = {}
        self.configs: Final[dict[ConfigResource, dict[str, str]]] = {}
        self.leader: tuple[int, int] | None = None
        """The ID and epoch of the most recently elected quorum leader."""
        self.elected_at: float | None = None
        self.migration_state = 0
        self.journal = BatchJournal()
        self.unreadable: Final[Counter[tuple[int, int]]] = Counter()
        """The number of records with an unknown type or version, by type and version."""
        self.malformed = 0
        self.is_exact = True
        """Whether the topics and brokers are reliable. It becomes False once an essential record has been skipped."""

    @property
    def mode(self) -> Mode:
        """Return whether the cluster is migrating from ZooKeeper or runs in KRaft mode."""
        return Mode.MIGRATING if self.migration_state in _MIGRATING else Mode.KRAFT

    def apply(self, change: MetadataChange, epoch: int, at: float | None) -> None:
        """Apply a decoded record that was written in leader epoch `epoch` at time `at`."""
        match change:
            case PartitionRun():
                self.topics.put_run(change)
            case TopicCreated():
                self.topics.create(change.name, change.id)
            case PartitionChanged():
                self.topics.change(change)
            case PartitionChangeRun():
                self.topics.change_run(change)
            case PartitionSet():
                self.topics.put(change)
            case TopicRemoved():
                self._remove_topic(change.id)
            case BrokerRegistered() | BrokerUnregistered() | BrokerStateChanged():
                self.journal.has_new_brokers |= self.members.apply(change, at)
            case ControllerRegistered() | ControllerUnregistered():
                self.members.apply(change, at)
                self.journal.has_new_leader |= self.leader is not None and change.id == self.leader[0]
            case ConfigSet():
                self._apply_config(change)
            case FeatureSet():
                self._apply_feature(change)
            case AclAdded() | AclRemoved():
                self._apply_acl(change)
            case MigrationStateSet(state=state):
                self.migration_state = state
                self.journal.has_new_mode = True
            case LeaderElected():
                self.leader = (change.id, epoch)
                self.journal.has_new_leader = True
                self.elected_at = at
            case UnreadableRecord():
                self._count_unreadable(change)
            case TransactionMark():
                pass
            case _:
                assert_never(change)

    def _remove_topic(self, topic: bytes) -> None:
        """Remove a topic, given by its ID, together with its configs."""
        name = self.topics.remove(topic)
        if name is not None:
            self.settings.forget(name)
            self.configs.pop(("topic", name), None)

    def _apply_config(self, change: ConfigSet) -> None:
        """Set or delete a config value, and record the change in the journal."""
        resource = change.resource_type, change.resource_name
        values = self.configs.setdefault(resource, {})
        if change.value is None:
            values.pop(change.name, None)
        else:
            values[change.name] = change.value
        if not values:
            del self.configs[resource]
        self.journal.configs.setdefault(resource, {})[change.name] = change.value
        self.journal.has_new_defaults |= self.settings.apply(change)

    def _apply_feature(self, change: FeatureSet) -> None:
        """Set a feature level, or remove the feature at level 0, and record the change in the journal."""
        self.journal.features[change.name] = change.level
        if change.level:
            self.features[change.name] = change.level
        else:
            self.features.pop(change.name, None)

    def _apply_acl(self, change: AclAdded | AclRemoved) -> None:
        """Add or remove an ACL, and record the change in the journal."""
        if isinstance(change, AclAdded):
            self.acls[change.id] = change.description
            self.journal.acls_added.append(change.description)
            return
        description = self.acls.pop(change.id, None)
        if description is not None:
            self.journal.acls_removed.append(description)

    def _count_unreadable(self, record: UnreadableRecord) -> None:
        """Count an undecodable record, and mark the state as inexact if the record is essential."""
        if record.is_malformed:
            self.malformed += 1
        else:
            self.unreadable[record.type, record.version] += 1
        if record.type in _ESSENTIAL_TYPES:
            self.is_exact = False


@dataclass(slots=True)
class TopicSettingsResolver:
    """A resolver of effective topic settings: topic overrides, then cluster-wide defaults, then static broker
    configs.

    The log contains the first two. The third, `defaults`, is supplied from outside or is unknown. Dynamic
    per-broker configs are ignored, because they apply only to the partitions that one broker leads.
    """

    defaults: TopicSettings = UNKNOWN_SETTINGS
    """The settings that apply where the log has no value. None means unknown."""
    _topics: dict[str, dict[str, str]] = field(default_factory=dict)
    _brokers: dict[str, str] = field(default_factory=dict)
    _cluster_settings: TopicSettings | None = None
    _shared: dict[TopicSettings, TopicSettings] = field(default_factory=dict)

    def apply(self, change: ConfigSet) -> bool:
        """Store a topic or cluster-wide config change, and return whether it affects every topic."""
        if change.resource_type == "topic" and change.name in TOPIC_NAMES:
            values = self._topics.setdefault(change.resource_name, {})
            _set_or_delete(values, change.name, change.value)
            if not values:
                del self._topics[change.resource_name]
        elif change.resource_type == "broker" and not change.resource_name and change.name in BROKER_NAMES:
            _set_or_delete(self._brokers, change.name, change.value)
            self._cluster_settings = None
            return True
        return False

    def forget(self, topic: str) -> None:
        """Discard the overrides of a deleted topic."""
        self._topics.pop(topic, None)

    def set_defaults(self, defaults: TopicSettings) -> bool:
        """Set the defaults from the static broker configs, and return whether they changed."""
        has_changed = defaults != self.defaults
        self.defaults = defaults
        self._cluster_settings = None
        return has_changed

    def resolve(self, topic: str) -> TopicSettings:
        """Return a topic's effective settings."""
        cluster_settings = self._cluster_settings
        if cluster_settings is None:
            cluster_settings = self._cluster_settings = broker_settings(self._brokers, self.defaults)
        overrides = self._topics.get(topic)
        if overrides is None:
            return cluster_settings
        settings = topic_settings(overrides, cluster_settings)
        return self._shared.setdefault(settings, settings)

    def resolve_all(self, topics: Iterable[str]) -> dict[str, TopicSettings]:
        """Return the effective settings of these topics, by name."""
        return {name: self.resolve(name) for name in topics}


def _set_or_delete(values: dict[str, str], name: str, value: str | None) -> None:
    """Set a key, or delete it if `value` is None."""
    if value is None:
        values.pop(name, None)
    else:
        values[name] = value
