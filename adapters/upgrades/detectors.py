"""The functions that find the brokers, controllers and topics that break the rules in `rules.py`."""

from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import replace
from fnmatch import fnmatchcase
from typing import Final

from ktui.adapters.client.requests.api_versions import METADATA_VERSION
from ktui.adapters.client.requests.config_values import ConfigSource, ConfigValue
from ktui.adapters.cluster.model import MIN_ISR, BrokerState, Mode
from ktui.adapters.cluster.partitions import Column, column
from ktui.adapters.cluster.replica_sets import lookup_replicas
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.common.formats import counted, first_few
from ktui.adapters.upgrades.facts import Node, UpgradeFacts
from ktui.adapters.upgrades.findings import Detector, Match
from ktui.adapters.upgrades.levels import (
    BRIDGE,
    ELR_VERSION,
    LEVELS,
    OLDEST,
    Release,
    level_text,
    pending_updates,
    protocol_level,
)
from ktui.adapters.upgrades.migration_znode import znode_fault
from ktui.adapters.upgrades.route import Step, has_migration_started, is_metadata_copied, remaining_steps
from ktui.frozen import frozen

type ConfigTest = Callable[[ConfigValue], bool]

DYNAMIC: Final = frozenset({ConfigSource.BROKER, ConfigSource.BROKER_DEFAULT})
_PROTOCOL: Final = "inter.broker.protocol.version"
_MIN_MIGRATION_LEVEL: Final = 13
"""3.6-IV1, which introduced the metadata transactions that the copy uses."""
_MIN_CONTROLLER_REGISTRATION_LEVEL: Final = 15
"""3.7-IV0, from which controllers register the feature levels that they support."""
_MIN_JBOD_LEVEL: Final = 17
"""3.7-IV2, which introduced multiple log directories in KRaft."""
_FIRST_WITH_TIMESTAMP_LIMIT: Final = Release(3, 6)
_JWKS_URL: Final = "sasl.oauthbearer.jwks.endpoint.url"
_CONTROLLER_DEFAULTS: Final = {
    "default.replication.factor": "1", "num.partitions": "1", "delete.topic.enable": "true",
    "auto.leader.rebalance.enable": "true", "leader.imbalance.check.interval.seconds": "300",
    "unclean.leader.election.enable": "false",
}  # fmt: skip
"""The broker settings that KRaft takes from the active controller's file, with their defaults."""
_MAX_SHOWN_VALUE: Final = 80
_MAX_LISTED_TOPICS: Final = 3
_LOWEST_REQUEST_VERSIONS: Final = {
    "produce": 3, "fetch": 4, "fetchconsumer": 4, "listoffsets": 1, "offsetcommit": 2, "offsetfetch": 1,
    "createtopics": 2, "deletetopics": 1, "offsetforleaderepoch": 2, "describeconfigs": 1, "describeacls": 1,
    "createacls": 1, "deleteacls": 1,
}  # fmt: skip
"""The lowest request versions that Kafka 4 accepts. Kafka 3.7 to 3.9.0 also flag versions that were later kept."""


# Settings


@frozen
class TopicSetting:
    """A detector of topics that set one of these keys. The fix sets `replacement`, or else deletes the key."""

    keys: tuple[str, ...]
    when: ConfigTest = lambda _: True
    replacement: str | None = None

    def __call__(self, facts: UpgradeFacts, _: Release) -> Iterator[Match]:
        for topic, configs in sorted(facts.topic_configs.items()):
            for key in self.keys:
                if key in configs and self.when(configs[key]):
                    command = _config_command(("--topic", topic), key, self.replacement)
                    yield Match(
                        f"topic {topic} sets {_setting_text(configs[key])}", {"topic": topic}, command
                    )


@frozen
class BrokerSetting:
    """A detector of brokers that set a key that matches one of these patterns, in their file or dynamically."""

    patterns: tuple[str, ...]
    when: ConfigTest = lambda _: True
    mode: Mode | None = None
    """If set, only brokers in this mode are checked."""
    deletes: bool = True
    """Whether deleting a dynamic value is the fix."""

    def __call__(self, facts: UpgradeFacts, _: Release) -> Iterator[Match]:
        for broker in (broker for broker in facts.brokers if self.mode in (None, broker.mode)):
            for key, config in sorted(broker.configs.items()):
                is_set = config.source is not ConfigSource.DEFAULT
                if (
                    is_set
                    and any(fnmatchcase(key, pattern) for pattern in self.patterns)
                    and self.when(config)
                ):
                    command = _delete_command(broker, config) if self.deletes else ()
                    yield _node_match(broker, f"sets {_setting_text(config)}", command)


@frozen
class RejectedSetting:
    """A detector of values with which a broker or controller does not start.

    Kafka validates a node's file before it applies the dynamic configs, so an overridden value counts too.
    """

    patterns: tuple[str, ...]
    when: ConfigTest
    deletes: bool = True
    """Whether deleting a dynamic value is the fix."""

    def __call__(self, facts: UpgradeFacts, _: Release) -> Iterator[Match]:
        for node in facts.nodes:
            for config in _explicit_values(node):
                if any(fnmatchcase(config.name, pattern) for pattern in self.patterns) and self.when(config):
                    origin = {ConfigSource.STATIC: " in its file", ConfigSource.BROKER: " dynamically"}
                    predicate = f"sets {_setting_text(config)}{origin.get(config.source, '')}"
                    yield _node_match(node, predicate, _delete_command(node, config) if self.deletes else ())


def _explicit_values(node: Node) -> Iterator[ConfigValue]:
    """Yield every value that is set on a node, including those that another source overrides."""
    for key, config in sorted(node.configs.items()):
        values = {config.source: config.value} | {
            one.source: one.value for one in config.synonyms if one.name == key
        }
        for source, value in values.items():
            if source is not ConfigSource.DEFAULT:
                yield replace(config, value=value, source=source)


def _delete_command(node: Node, config: ConfigValue) -> tuple[str, ...]:
    """Return the ktui arguments that delete a dynamic value, or none for a value in a file."""
    owner = ("--broker", str(node.id)) if config.source is ConfigSource.BROKER else ("--broker-defaults",)
    return _config_command(owner, config.name) if config.source in DYNAMIC else ()


def below(limit: int) -> ConfigTest:
    """Return a test for an integer value that is less than `limit`."""
    return lambda config: (value := _integer(config)) is not None and value < limit


def above(limit: int) -> ConfigTest:
    """Return a test for an integer value that is greater than `limit`."""
    return lambda config: (value := _integer(config)) is not None and value > limit


def _integer(config: ConfigValue) -> int | None:
    try:
        return int(config.value or "")
    except ValueError:
        return None


def always(detail: str) -> Detector:
    """Return a detector that reports one match for the whole cluster."""
    return lambda facts, target: (Match(detail),)


# Nodes


def down_brokers(facts: UpgradeFacts, _: Release) -> Iterator[Match]:
    """Yield the brokers that are down but still in a replica list."""
    snapshot = facts.snapshot
    for broker in sorted(_down_broker_ids(facts)):
        if replicas := _replica_count(facts, broker):
            topics = [topic.name for topic in snapshot.topics if _has_replica_on(topic, broker)]
            detail = f"broker {broker} is down, and is a replica of {counted(replicas, 'partition')}"
            yield Match(
                f"{detail} ({first_few(topics, _MAX_LISTED_TOPICS)})", {"broker": broker, "topics": topics}
            )


def down_brokers_after_copy(facts: UpgradeFacts, target: Release) -> Iterable[Match]:
    return down_brokers(facts, target) if is_metadata_copied(facts) else ()


def stale_registrations(facts: UpgradeFacts, _: Release) -> Iterator[Match]:
    """Yield the brokers that are registered but down, unless `down_brokers` reports them."""
    for broker in sorted(facts.fenced_brokers):
        if not _replica_count(facts, broker):
            yield Match(f"broker {broker} is down but still registered", {"broker": broker})


def lagging_controllers(facts: UpgradeFacts, _: Release) -> Iterator[Match]:
    for controller in sorted(facts.lagging_voters):
        yield Match(f"controller {controller} is down or not caught up", {"controller": controller})


def unreachable_controllers(facts: UpgradeFacts, target: Release) -> Iterator[Match]:
    """Yield the controllers that ktui could not query, unless the finalized level proves that they are done."""
    steps = remaining_steps(facts, target)
    if steps or facts.finalized.get(METADATA_VERSION, 0) <= LEVELS[BRIDGE]:
        reported_as_down = facts.lagging_voters if steps else frozenset()
        for controller in sorted(facts.unreachable_voters - reported_as_down):
            yield Match(f"ktui cannot connect to controller {controller}", {"controller": controller})


def unverifiable_controllers(facts: UpgradeFacts, target: Release) -> Iterable[Match]:
    """Return the unreachable controllers if Kafka cannot verify their releases either."""
    level = facts.finalized.get(METADATA_VERSION, _MIN_CONTROLLER_REGISTRATION_LEVEL)
    return unreachable_controllers(facts, target) if level < _MIN_CONTROLLER_REGISTRATION_LEVEL else ()


def controllers_of_unknown_release(facts: UpgradeFacts, target: Release) -> Iterable[Match]:
    """Return the unreachable controllers if the next step depends on whether they have been upgraded."""
    is_next = remaining_steps(facts, target) == (Step.FINALIZE_FEATURES,)
    is_open = _MIN_CONTROLLER_REGISTRATION_LEVEL <= facts.finalized.get(METADATA_VERSION, 0) < LEVELS[target]
    return unreachable_controllers(facts, target) if is_next and is_open else ()


def controllers_without_configs(facts: UpgradeFacts, _: Release) -> Iterator[Match]:
    for controller in facts.controllers:
        if not controller.is_broker and not controller.configs:
            yield _node_match(controller, "did not describe its configs")


# The migration


def brokers_before_bridge(facts: UpgradeFacts, _: Release) -> Iterator[Match]:
    for broker in facts.zookeeper_brokers:
        if broker.release < BRIDGE:
            yield _node_match(broker, f"runs Kafka {broker.release_text}")


def wrong_protocol_versions(facts: UpgradeFacts, _: Release) -> Iterator[Match]:
    """Yield the ZooKeeper-mode brokers whose protocol version is not the controllers', or too old to migrate."""
    quorum_level = facts.finalized.get(METADATA_VERSION)
    if not has_migration_started(facts) and facts.oldest_release < BRIDGE:
        return  # Raising one broker's version would cut it off from the brokers that are not upgraded yet.
    if quorum_level is None and is_metadata_copied(facts):
        return  # The controllers have accepted the version, and it must not change during the migration.
    for broker in facts.zookeeper_brokers:
        value = broker.value(_PROTOCOL)
        if value is None:
            continue
        required = max(quorum_level or LEVELS.get(broker.release, 0), _MIN_MIGRATION_LEVEL)
        if protocol_level(value) != required:
            yield _node_match(
                broker, f"has {_PROTOCOL}={value} instead of {level_text(METADATA_VERSION, required)}"
            )


def unsupported_log_dirs(facts: UpgradeFacts, _: Release) -> Iterator[Match]:
    """Yield the brokers with several log directories, if the quorum's metadata version predates their support."""
    if facts.finalized.get(METADATA_VERSION, _MIN_JBOD_LEVEL) < _MIN_JBOD_LEVEL:
        for broker in facts.zookeeper_brokers:
            if "," in (broker.value("log.dirs") or "").strip(", "):
                yield _node_match(broker, "has several log directories")


def failed_log_dirs(facts: UpgradeFacts, _: Release) -> Iterator[Match]:
    for broker, paths in sorted(facts.failed_log_dirs.items()):
        yield Match(f"broker {broker} has a failed log directory: {', '.join(paths)}", {"broker": broker})


def generated_broker_ids(facts: UpgradeFacts, _: Release) -> Iterator[Match]:
    for broker in facts.zookeeper_brokers:
        if broker.value("broker.id") == "-1" or _has_source(broker, "broker.id", ConfigSource.DEFAULT):
            yield _node_match(broker, "has a generated ID")


def reused_node_ids(facts: UpgradeFacts, _: Release) -> Iterator[Match]:
    for broker in facts.zookeeper_brokers:
        if broker.id in facts.voters:
            yield _node_match(broker, "has the same ID as a controller")


def controllers_not_migrating(facts: UpgradeFacts, _: Release) -> Iterator[Match]:
    """Yield the controllers that run without the migration flag although brokers are still in ZooKeeper mode."""
    for controller in facts.controllers:
        if not controller.versions.is_migrating:
            yield _node_match(controller, "runs without zookeeper.metadata.migration.enable")


def brokers_in_zookeeper_mode(facts: UpgradeFacts, _: Release) -> Iterator[Match]:
    """Yield the brokers that are still in ZooKeeper mode or may be, once the migration has started."""
    if has_migration_started(facts):
        for broker in facts.zookeeper_brokers:
            yield _node_match(broker, "is still in ZooKeeper mode")
    if is_metadata_copied(facts):
        migration = facts.snapshot.migration
        registered = migration.zookeeper_brokers if migration else ()
        down = (broker for broker in _down_broker_ids(facts) if _replica_count(facts, broker))
        for unseen in sorted(
            {*registered, *down, *facts.silent_brokers} - {node.id for node in facts.brokers}
        ):
            detail = f"broker {unseen} did not respond, and may still be in ZooKeeper mode"
            yield Match(detail, {"broker": unseen})


def unconfirmed_migration(facts: UpgradeFacts, _: Release) -> Iterator[Match]:
    if facts.is_migration_unconfirmed:
        yield Match("ktui cannot ask every controller whether a migration from ZooKeeper is still running")


def leftover_migration_znode(facts: UpgradeFacts, _: Release) -> Iterator[Match]:
    if fault := znode_fault(facts):
        yield Match(fault)


def settings_missing_on_controllers(facts: UpgradeFacts, _: Release) -> Iterator[Match]:
    """Yield each value in the brokers' files that a controller lacks, or that an unread controller may lack."""
    read = [controller for controller in facts.controllers if controller.configs]
    for key, default in _CONTROLLER_DEFAULTS.items():
        setters = (
            broker for broker in reversed(facts.brokers) if _has_source(broker, key, ConfigSource.STATIC)
        )
        for value, broker in {broker.value(key): broker for broker in setters}.items():
            if other := next((controller for controller in read if controller.value(key) != value), None):
                yield _node_match(
                    broker, f"sets {key}={value}, but {other.name} has {other.value(key) or default}"
                )
            elif value != default and len(read) < max(len(facts.voters), 1):
                yield _node_match(broker, f"sets {key}={value}, but a controller's default is {default}")


def topics_without_id(facts: UpgradeFacts, _: Release) -> Iterator[Match]:
    """Yield the topics that have no ID. Before the brokers use a protocol with topic IDs, none has one."""
    if all(protocol_level(broker.value(_PROTOCOL) or "") for broker in facts.zookeeper_brokers):
        for topic in facts.snapshot.topics:
            if topic.id is None and not topic.is_deleting:
                yield Match(f"topic {topic.name} has no topic ID", {"topic": topic.name})


def pending_deletions(facts: UpgradeFacts, _: Release) -> Iterator[Match]:
    for name in sorted(facts.pending_deletions.union(topic.name for topic in facts.snapshot.topics.deleting)):
        yield Match(f"topic {name} is pending deletion", {"topic": name})


# The upgrade


def metadata_version_too_old(facts: UpgradeFacts, _: Release) -> Iterator[Match]:
    level = facts.finalized.get(METADATA_VERSION, 0)
    if not facts.zookeeper_brokers and level < LEVELS[OLDEST]:
        running = facts.oldest_release
        command = ("upgrade", "finalize", "--release-version", str(running)) if running in LEVELS else ()
        yield Match(f"{METADATA_VERSION} is {level_text(METADATA_VERSION, level)}", command=command)


def token_keys_not_renamed(facts: UpgradeFacts, _: Release) -> Iterator[Match]:
    old = "delegation.token.master.key"
    new = "delegation.token.secret.key"
    for node in facts.nodes:
        if _has_source(node, old, ConfigSource.STATIC) and not _has_source(node, new, ConfigSource.STATIC):
            yield _node_match(node, f"sets only {old}")


def future_timestamps(facts: UpgradeFacts, _: Release) -> Iterator[Match]:
    for topic, partitions in sorted(facts.future_timestamps.items()):
        detail = f"topic {topic} has timestamps over an hour ahead in {counted(partitions, 'partition')}"
        command = _config_command(("--topic", topic), "message.timestamp.after.max.ms", str(2**63 - 1))
        yield Match(
            detail, {"topic": topic}, command if facts.oldest_release >= _FIRST_WITH_TIMESTAMP_LIMIT else ()
        )


def jwks_without_claims(facts: UpgradeFacts, _: Release) -> Iterator[Match]:
    """Yield the nodes that validate OAuth tokens with a JWKS URL, but set no expected audience or issuer."""
    for node in facts.nodes:
        overrides = (config for config in node.configs.values() if config.source is not ConfigSource.DEFAULT)
        keys = {config.name for config in overrides if config.value not in ("", "false")}
        for prefix in sorted(_prefixes(keys, _JWKS_URL)):
            for claim in ("audience", "issuer"):
                required = f"sasl.oauthbearer.expected.{claim}"
                covered = _prefixes(keys, required) | _prefixes(
                    keys, f"sasl.oauthbearer.allow.unverified.{claim}"
                )
                if not any(prefix.startswith(other) or other.startswith(prefix) for other in covered):
                    yield _node_match(node, f"has a JWKS URL but no {prefix}{required}")


def _prefixes(keys: Iterable[str], name: str) -> set[str]:
    """Return the listener prefixes with which a config is set. The prefix is empty if it is set for all listeners."""
    return {key.removesuffix(name) for key in keys if key.endswith(name)}


def old_clients(facts: UpgradeFacts, _: Release) -> Iterator[Match]:
    for broker, served in sorted(facts.requests.items()):
        named = {(request, version) for request, version, client in served if client}
        for request, version, client in sorted(served, key=str):
            is_duplicate = client is None and (request, version) in named
            if version < _LOWEST_REQUEST_VERSIONS.get(request.lower(), 0) and not is_duplicate:
                sender = f" from {client}" if client else ""
                yield Match(f"broker {broker} has served {request} v{version}{sender}", {"broker": broker})


def unseen_clients(facts: UpgradeFacts, _: Release) -> Iterator[Match]:
    if any(broker.id not in facts.requests for broker in facts.brokers):
        yield Match("client versions are visible only in the brokers' request metrics")


def target_is(release: Release) -> Detector:
    """Return a detector that matches if the target is exactly this release."""
    return lambda facts, target: (Match(f"the target is Kafka {release}"),) if target == release else ()


# Finalizing


def lowered_min_isr(facts: UpgradeFacts, target: Release) -> Iterator[Match]:
    """Yield the brokers whose default min ISR may fall when eligible leader replicas are enabled."""
    current, possible = _min_isr_change(facts, target)
    for broker, value in current:
        if value > min(possible, default=1):
            outcome = f"would lower it to {min(possible)}" if possible else "may lower it to 1"
            if len(set(possible)) > 1:
                outcome = f"may lower it to {min(possible)}"
            # If the brokers disagree, any cluster-wide value changes some of them at once, so the user must choose.
            is_uniform = all(other == value for _, other in current) and len(current) == len(facts.brokers)
            command = _config_command(("--broker-defaults",), MIN_ISR, str(value)) if is_uniform else ()
            yield _node_match(broker, f"has {MIN_ISR}={value}, and finalizing {outcome}", command)


def raised_min_isr(facts: UpgradeFacts, target: Release) -> Iterator[Match]:
    """Yield the brokers whose default min ISR may rise when eligible leader replicas are enabled."""
    current, possible = _min_isr_change(facts, target)
    for broker, value in current:
        if value < max(possible, default=1):
            yield _node_match(
                broker, f"has {MIN_ISR}={value}, and finalizing may raise it to {max(possible)}"
            )


def _min_isr_change(facts: UpgradeFacts, target: Release) -> tuple[list[tuple[Node, int]], list[int]]:
    """Return each broker's default min ISR, and the values that finalizing could replace them with.

    The cluster-wide value wins if there is one, and otherwise the file of whichever controller is active. There
    are no values if a controller's file is unknown.
    """
    if all(update.feature != ELR_VERSION for update in pending_updates(facts.finalized, target)):
        return [], []
    values = ((broker, broker.value(MIN_ISR) or "") for broker in facts.brokers)
    current = [(broker, int(value)) for broker, value in values if value.isdecimal()]
    shared = [broker.min_isr_by_source.get(ConfigSource.BROKER_DEFAULT) for broker, _ in current]
    if shared and None not in shared:
        return current, [value for value in shared if value is not None]
    if facts.unreachable_voters or not facts.voters or not all(node.configs for node in facts.controllers):
        return current, []
    return current, [node.min_isr_by_source.get(ConfigSource.STATIC, 1) for node in facts.controllers]


def _down_broker_ids(facts: UpgradeFacts) -> set[int]:
    """Return the IDs that the snapshot knows of, but that belong to no active broker."""
    down = {broker.id for broker in facts.snapshot.brokers if broker.state is not BrokerState.UP}
    return down | facts.fenced_brokers


def _replica_count(facts: UpgradeFacts, broker: int) -> int:
    share = facts.snapshot.shares.get(broker)
    return 0 if share is None else share.replicas


def _has_replica_on(topic: Topic, broker: int) -> bool:
    return any(broker in lookup_replicas(number) for number in set(column(topic.table, Column.REPLICAS)))


def _has_source(node: Node, key: str, source: ConfigSource) -> bool:
    return key in node.configs and node.configs[key].source is source


def _node_match(node: Node, predicate: str, command: tuple[str, ...] = ()) -> Match:
    about: Mapping[str, object] = {"broker" if node.is_broker else "controller": node.id}
    return Match(f"{node.name} {predicate}", about, command)


def _config_command(owner: Iterable[str], key: str, value: str | None = None) -> tuple[str, ...]:
    """Return the ktui arguments that set a config, or delete it if `value` is None."""
    return ("config", "delete", *owner, key) if value is None else ("config", "set", *owner, f"{key}={value}")


def _setting_text(config: ConfigValue) -> str:
    """Return `key=value`, or only the key if the value is hidden, long, or a URL that may contain credentials."""
    value = config.value
    is_shown = value is not None and len(value) <= _MAX_SHOWN_VALUE and "://" not in value
    return f"{config.name}={value}" if is_shown else config.name
