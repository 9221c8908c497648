"""The table of upgrade rules. Each row names its source, and "tested" marks those that were tried on real servers."""

from typing import Final

from ktui.adapters.cluster.model import Mode
from ktui.adapters.upgrades import config_limits
from ktui.adapters.upgrades import detectors as find
from ktui.adapters.upgrades.detectors import (
    DYNAMIC,
    BrokerSetting,
    RejectedSetting,
    TopicSetting,
    above,
    always,
    below,
)
from ktui.adapters.upgrades.dynamic_lists import UNIQUE_LISTS, has_dynamic_duplicate
from ktui.adapters.upgrades.facts import Evidence
from ktui.adapters.upgrades.findings import FindingSeverity, Rule
from ktui.adapters.upgrades.levels import BRIDGE, Release
from ktui.adapters.upgrades.route import Step

_BLOCKER = FindingSeverity.BLOCKER
_WARNING = FindingSeverity.WARNING
_MANUAL = FindingSeverity.MANUAL
_BEFORE_START: Final = (Step.START_MIGRATION,)
_BEFORE_COPY: Final = (Step.START_MIGRATION, Step.COPY_METADATA)
_WHILE_MIGRATING: Final = (*_BEFORE_COPY, Step.MIGRATE_BROKERS)
_BEFORE_UPGRADE: Final = (Step.UPGRADE_NODES,)
_BEFORE_FINALIZING: Final = (Step.FINALIZE_FEATURES,)
_IN_KRAFT: Final = (Step.FINALIZE_MIGRATION, Step.UPGRADE_NODES, Step.FINALIZE_FEATURES)
_BROKERS: Final = (Evidence.BROKER_CONFIGS,)
_NODES: Final = (*_BROKERS, Evidence.QUORUM)
_TOPICS: Final = (Evidence.TOPICS, Evidence.TOPIC_CONFIGS)
_KAFKA_4: Final = Release(4, 0)
_MIGRATION_GUIDE: Final = "Kafka 3.9 documentation, ZooKeeper to KRaft Migration"
_UPGRADE_NOTES: Final = "Kafka documentation, Upgrading"
_MIN_SEGMENT_BYTES: Final = 1_048_576
_MIN_METADATA_SEGMENT_BYTES: Final = 8_388_608
_REJECTED: Final = "The new release rejects this value, and the node does not start."
_MAX_VALUE_LENGTH: Final = 32_767
_DRAIN_BROKER: Final = ("partition", "reassign", "--from-broker", "ID")
_SET_MIN_ISR: Final = ("config", "set", "--broker-defaults", "min.insync.replicas=N")

# fmt: off
RULES: Final = (
    # The migration from ZooKeeper
    Rule("zookeeper-release", _BLOCKER, (Step.START_MIGRATION,), find.brokers_before_bridge,
         effect=f"Kafka 4 has no ZooKeeper mode, and {BRIDGE} is the release to migrate on.",
         fix=f"Upgrade the broker to Kafka {BRIDGE}, and keep its inter.broker.protocol.version until every broker "
             "is upgraded.",
         source=_UPGRADE_NOTES),
    Rule("protocol-version", _BLOCKER, _WHILE_MIGRATING, find.wrong_protocol_versions, needs=_NODES,
         effect="The controllers refuse to register the broker, so the migration never starts.",
         fix="Once every broker runs that release, raise inter.broker.protocol.version in the broker's file and "
             "restart the broker. This cannot be undone. Never lower the version, or change it after the metadata "
             "is copied.",
         source="ClusterControlManager.registerBroker; tested"),
    Rule("dead-broker", _BLOCKER, _BEFORE_COPY, find.down_brokers, needs=(Evidence.TOPICS,),
         effect="The migration waits forever for every broker ID that appears in a replica list.",
         fix="Start the broker, or move its replicas with `{command}`.", command=_DRAIN_BROKER,
         source="KRaftMigrationDriver; tested"),
    Rule("generated-broker-id", _BLOCKER, _BEFORE_START, find.generated_broker_ids, needs=_BROKERS,
         effect="The broker does not start with the migration enabled.",
         fix="Set broker.id to the broker's current ID, and raise reserved.broker.max.id above it.",
         source="KafkaConfig.validateValues"),
    Rule("failed-log-dir", _BLOCKER, _WHILE_MIGRATING, find.failed_log_dirs, needs=(Evidence.LOG_DIRS,),
         effect="During a migration, a broker with a failed log directory shuts down.",
         fix="Repair or remove the directory, and restart the broker.", source=_MIGRATION_GUIDE),
    Rule("multiple-log-dirs", _BLOCKER, _WHILE_MIGRATING, find.unsupported_log_dirs, needs=_NODES,
         effect="The broker does not start, because KRaft supports them only from metadata.version 3.7-IV2.",
         fix="Revert the migration and delete the znode /migration, or the next attempt can delete all topics. "
             f"Then start again with controllers that are formatted by Kafka {BRIDGE}.",
         source="KafkaConfig.validateValues"),
    Rule("node-id-reused", _BLOCKER, _BEFORE_COPY, find.reused_node_ids, needs=_NODES,
         effect="Brokers and controllers share one ID space.",
         fix="Give the controller an ID that no broker has.", source=_MIGRATION_GUIDE),
    Rule("controller-not-migrating", _BLOCKER, _WHILE_MIGRATING, find.controllers_not_migrating,
         needs=(Evidence.QUORUM,),
         effect="Brokers in ZooKeeper mode receive no metadata from this controller.",
         fix="If the migration was finalized too early, restart the remaining brokers in KRaft mode now. Wipe the "
             "controllers and start them with the migration enabled only if the metadata was never copied: after "
             "the copy, wiping them loses metadata.",
         source="ActivationRecordsGenerator; tested"),
    Rule("migration-znode", _BLOCKER, _WHILE_MIGRATING, find.leftover_migration_znode,
         needs=(Evidence.ZOOKEEPER, Evidence.QUORUM),
         effect="With a leftover znode, the controller skips the copy and can then delete all topics. With a "
                "malformed one, it hangs.",
         fix="Stop all KRaft controllers at once, because an election can trigger the deletion. In "
             "zookeeper-shell.sh, run `delete /migration`, and `delete /controller` if a KRaft controller holds it. "
             "Then start again with newly formatted controllers, and restart each broker.",
         source=f"KAFKA-17146 (leftover), KAFKA-19480 (malformed); {_MIGRATION_GUIDE}"),
    Rule("topic-without-id", _BLOCKER, _BEFORE_COPY, find.topics_without_id, needs=(Evidence.TOPICS, *_BROKERS),
         effect="The controller cannot copy the topic, and the migration fails.",
         fix="Restart the active ZooKeeper-mode controller. Its successor assigns the missing IDs.",
         source="ZkTopicMigrationClient"),
    Rule("control-plane-listener", _BLOCKER, (Step.MIGRATE_BROKERS,),
         BrokerSetting(("control.plane.listener.name",), mode=Mode.ZOOKEEPER), needs=_BROKERS,
         effect="KRaft does not support a control plane listener.",
         fix="Remove the setting from the broker's file before you restart the broker in KRaft mode.",
         source=_MIGRATION_GUIDE),
    Rule("dynamic-advertised-listeners", _BLOCKER, _WHILE_MIGRATING,
         BrokerSetting(("advertised.listeners",), lambda config: config.source in DYNAMIC, Mode.ZOOKEEPER,
                       deletes=False), needs=_BROKERS,
         effect="KRaft does not support a dynamic value, so the broker would advertise other addresses.",
         fix="Move the value to the broker's file, restart the broker, and then delete the dynamic value.",
         source="Kafka documentation, Differences Between KRaft mode and ZooKeeper mode"),
    Rule("oversized-config", _BLOCKER, _BEFORE_COPY,
         TopicSetting(("leader.replication.throttled.replicas", "follower.replication.throttled.replicas"),
                      lambda config: len(config.value or "") > _MAX_VALUE_LENGTH), needs=_TOPICS,
         effect=f"KRaft cannot store a value of more than {_MAX_VALUE_LENGTH:,} characters.",
         fix="Delete the value.", source="Kafka documentation, Differences Between KRaft mode and ZooKeeper mode"),
    Rule("do-not-finalize", _BLOCKER, (Step.FINALIZE_MIGRATION,), find.brokers_in_zookeeper_mode,
         effect="Do not finalize the migration yet. Kafka up to 3.9.2 does not check this, and the broker would "
                "silently stop receiving metadata.",
         fix="Once the metadata is copied, restart the broker in KRaft mode.", source="KAFKA-20960; tested"),
    Rule("migration-unconfirmed", FindingSeverity.UNKNOWN, (), find.unconfirmed_migration, needs=(Evidence.QUORUM,),
         effect="If it is, keep ZooKeeper running and finalize the migration first. Both that and restarting the "
                "controllers on Kafka 4 permanently end the way back to ZooKeeper.",
         fix="Run the check with Alter on Cluster, or from a host that can reach the controllers. Or verify that no "
             "controller sets zookeeper.metadata.migration.enable.", source=_MIGRATION_GUIDE),
    Rule("controller-settings", _WARNING, (*_WHILE_MIGRATING, Step.FINALIZE_MIGRATION),
         find.settings_missing_on_controllers, needs=_BROKERS,
         effect="In KRaft, the controller's value applies when topics are created or deleted and leaders are elected.",
         fix="Copy the setting to every controller's file.", source="ControllerServer, ControllerApis; tested"),
    Rule("pending-deletion", _WARNING, _BEFORE_COPY, find.pending_deletions,
         needs=(Evidence.TOPICS, Evidence.ZOOKEEPER),
         effect="The topic is not copied to KRaft, and its files may stay on the brokers.",
         fix="Wait until the deletion has finished.", source="ZkTopicMigrationClient"),
    Rule("dynamic-password", _WARNING, _BEFORE_COPY,
         BrokerSetting(("*",), lambda config: config.is_sensitive and config.source in DYNAMIC, deletes=False),
         needs=_BROKERS, effect="The controllers must decode this value, and KRaft then stores it unencrypted.",
         fix="Give the controllers the brokers' password.encoder.secret.", source="ZkConfigMigrationClient"),
    Rule("authorizer", _WARNING, _WHILE_MIGRATING,
         BrokerSetting(("authorizer.class.name",), lambda config: bool(config.value), Mode.ZOOKEEPER),
         needs=_BROKERS, effect="KRaft needs another authorizer, and refuses forwarded requests without ClusterAction.",
         fix="Use org.apache.kafka.metadata.authorizer.StandardAuthorizer on the controllers, and on each broker when "
             "it moves to KRaft mode. Allow the brokers ClusterAction on Cluster.", source=_MIGRATION_GUIDE),
    Rule("broker-plugins", _WARNING, _WHILE_MIGRATING,
         BrokerSetting(("create.topic.policy.class.name", "alter.config.policy.class.name", "principal.builder.class"),
                       lambda config: "DefaultKafkaPrincipalBuilder" not in (config.value or ""), Mode.ZOOKEEPER),
         needs=_BROKERS, effect="In KRaft, policies run on the controllers, and principals are forwarded to them.",
         fix="Install and configure the class on the controllers. A principal builder must implement "
             "KafkaPrincipalSerde.", source="Kafka documentation, Differences Between KRaft mode and ZooKeeper mode"),
    Rule("migration-is-final", _WARNING, (Step.FINALIZE_MIGRATION,), always("finalizing the migration is permanent"),
         effect="Afterwards, the cluster cannot return to ZooKeeper.",
         fix="Run all brokers in KRaft mode until you are confident, and only then finalize.", source=_MIGRATION_GUIDE),
    Rule("controller-files", _MANUAL, _BEFORE_START, always("ktui cannot see the new controllers' files"),
         effect="A quorum that first starts without the migration enabled must be wiped.",
         fix="Use unused node IDs, this cluster's ID, the brokers' inter.broker.listener.name and zookeeper.connect, "
             "and zookeeper.metadata.migration.enable=true.", source=_MIGRATION_GUIDE),

    # Every restart and finalization
    Rule("broker-down", _BLOCKER, (Step.MIGRATE_BROKERS, *_IN_KRAFT), find.down_brokers_after_copy,
         needs=(Evidence.TOPICS,),
         effect="Its mode and release are unknown, and restarting another broker may take partitions offline.",
         fix="Start the broker, or move its replicas with `{command}`.", command=_DRAIN_BROKER,
         source="FeatureControlManager.reasonNotSupported"),
    Rule("controller-down", _BLOCKER, _IN_KRAFT, find.lagging_controllers, needs=(Evidence.QUORUM,),
         effect="Its release is unknown, and restarting another controller may lose the quorum.",
         fix="Start the controller, and wait until it has caught up.",
         source="FeatureControlManager.reasonNotSupported"),
    Rule("controller-unreachable", _MANUAL, (), find.unreachable_controllers,
         effect="Its release and its configs are unknown.",
         fix="Check both on the controller, or run the check from a host that can reach it.", source=_UPGRADE_NOTES),
    Rule("controller-configs", _MANUAL, _BEFORE_UPGRADE, find.controllers_without_configs,
         effect="Its file may have a value that the new release rejects. Reading it needs Kafka 3.7, and "
                "DescribeConfigs on Cluster.",
         fix="Compare the file with Kafka's upgrade notes, and upgrade a standby controller first.",
         source=_UPGRADE_NOTES),

    # Kafka 4.0
    Rule("metadata-version", _BLOCKER, _BEFORE_UPGRADE, find.metadata_version_too_old, since=_KAFKA_4,
         effect="Kafka 4 requires 3.3-IV3 or higher.", fix=f"Upgrade to Kafka {BRIDGE} and finalize it first.",
         source=_UPGRADE_NOTES),
    Rule("remote-log-threads", _BLOCKER, _BEFORE_UPGRADE,
         RejectedSetting(("remote.log.manager.copier.thread.pool.size",
                          "remote.log.manager.expiration.thread.pool.size"), below(1)),
         since=_KAFKA_4, needs=_BROKERS, effect=_REJECTED,
         fix="Remove the setting from the node's file, or set it to at least 1.", source=_UPGRADE_NOTES),
    Rule("removed-oauth-class", _BLOCKER, _BEFORE_UPGRADE,
         RejectedSetting(("*.class", "*.class.name"), config_limits.is_removed_oauth_class), since=_KAFKA_4,
         needs=_BROKERS, effect="Kafka 4 has removed the oauthbearer.secured package, and the node does not start.",
         fix="Remove `.secured` from the class name.", source=_UPGRADE_NOTES),
    Rule("delegation-token-key", _BLOCKER, _BEFORE_UPGRADE, find.token_keys_not_renamed, since=_KAFKA_4,
         needs=_BROKERS, effect="Kafka 4 ignores this config, so clients with delegation tokens cannot authenticate.",
         fix="Rename it to delegation.token.secret.key, and keep its value.", source=_UPGRADE_NOTES),
    Rule("removed-topic-config", _WARNING, _BEFORE_UPGRADE,
         TopicSetting(("message.format.version", "message.timestamp.difference.max.ms",
                       "message.downconversion.enable")), since=_KAFKA_4, needs=_TOPICS,
         effect="Kafka 4 has removed this config. Some releases then reject every config change on the topic. "
                "Timestamp limits are now message.timestamp.before.max.ms and message.timestamp.after.max.ms.",
         fix="Delete the config.", source="KAFKA-19851"),
    Rule("removed-broker-config", _WARNING, _BEFORE_UPGRADE,
         BrokerSetting(("log.message.format.version", "log.message.timestamp.difference.max.ms",
                        "offsets.commit.required.acks", "delegation.token.master.key")), since=_KAFKA_4,
         needs=_BROKERS, effect="Kafka 4 has removed this config, and ignores it.",
         fix="Remove it from the broker's file. delegation.token.master.key is now delegation.token.secret.key.",
         source=_UPGRADE_NOTES),
    Rule("zookeeper-config", _WARNING, _BEFORE_UPGRADE,
         BrokerSetting(("zookeeper.*", "inter.broker.protocol.version"), mode=Mode.KRAFT), since=_KAFKA_4,
         needs=_BROKERS, effect="Kafka 4 has removed this config, and ignores it.",
         fix="Remove it from the broker's file.", source=_UPGRADE_NOTES),
    Rule("future-timestamps", _WARNING, _BEFORE_UPGRADE, find.future_timestamps, since=_KAFKA_4,
         needs=(*_TOPICS, Evidence.TIMESTAMPS),
         effect="Kafka 4 rejects such records by default. Fix the producer's timestamps, or raise the limit.",
         fix="Set message.timestamp.after.max.ms on the topic, which needs Kafka 3.6 or later.", source=_UPGRADE_NOTES),
    Rule("old-clients", _WARNING, _BEFORE_UPGRADE, find.old_clients, since=_KAFKA_4, needs=(Evidence.REQUEST_METRICS,),
         effect="Kafka 4 rejects this request version. The metric counts from the broker's start.",
         fix="Upgrade the client before the brokers.", source="KIP-896"),
    Rule("client-versions", _MANUAL, _BEFORE_UPGRADE, find.unseen_clients, since=_KAFKA_4,
         effect="Kafka 4 rejects old protocol versions. Java clients need 2.1 or later.",
         fix="Check the DeprecatedRequestsPerSec metric, or add the brokers' metrics URLs to the profile.",
         source="KIP-896"),
    Rule("java-version", _MANUAL, _BEFORE_UPGRADE, always("ktui cannot see the servers' Java version"),
         since=_KAFKA_4, effect="Kafka 4 requires Java 17 or later.",
         fix="Run `java -version` on each broker and controller.", source=_UPGRADE_NOTES),
    Rule("oauth-allowed-urls", _MANUAL, _BEFORE_UPGRADE,
         BrokerSetting(("*sasl.oauthbearer.*.endpoint.url",), deletes=False), since=_KAFKA_4, needs=_BROKERS,
         effect="Kafka 4 allows no OAuth URL by default.",
         fix="List the URL in the system property org.apache.kafka.sasl.oauthbearer.allowed.urls.",
         source=_UPGRADE_NOTES),

    # Kafka 4.1
    Rule("segment-bytes", _BLOCKER, _BEFORE_UPGRADE,
         TopicSetting(("segment.bytes",), below(_MIN_SEGMENT_BYTES), str(_MIN_SEGMENT_BYTES)), since=Release(4, 1),
         needs=_TOPICS, effect="From Kafka 4.1, a broker that has a replica of the topic does not start.",
         fix=f"Set segment.bytes to at least {_MIN_SEGMENT_BYTES}.", source="LogConfig; tested"),
    Rule("log-segment-bytes", _BLOCKER, _BEFORE_UPGRADE,
         RejectedSetting(("log.segment.bytes",), below(_MIN_SEGMENT_BYTES)), since=_KAFKA_4, needs=_BROKERS,
         effect=_REJECTED, fix=f"Set log.segment.bytes to at least {_MIN_SEGMENT_BYTES} in the node's file.",
         source=f"LogConfig; {_UPGRADE_NOTES}; tested"),
    Rule("metadata-segment-bytes", _BLOCKER, _BEFORE_UPGRADE,
         RejectedSetting(("metadata.log.segment.bytes",), below(_MIN_METADATA_SEGMENT_BYTES)), since=Release(4, 1),
         needs=_BROKERS, effect=_REJECTED, fix=f"Set it to at least {_MIN_METADATA_SEGMENT_BYTES}.",
         source="KafkaConfig"),
    Rule("quorum-timeout", _BLOCKER, _BEFORE_UPGRADE, RejectedSetting(config_limits.QUORUM_TIMEOUTS, below(0)),
         since=Release(4, 1), needs=_BROKERS, effect=_REJECTED, fix="Remove the negative value.", source="KafkaConfig"),

    # Kafka 4.2
    Rule("empty-list-item", _BLOCKER, _BEFORE_UPGRADE,
         RejectedSetting(config_limits.STRICT_LISTS, config_limits.has_empty_item, deletes=False),
         since=Release(4, 2), needs=_BROKERS,
         effect="The list is empty or has an empty item. From Kafka 4.2, the node does not start.",
         fix="Remove the stray comma, or the setting if it is empty.", source="KIP-1161"),
    Rule("duplicate-list-item", _BLOCKER, _BEFORE_UPGRADE,
         RejectedSetting(UNIQUE_LISTS, has_dynamic_duplicate, deletes=False), since=Release(4, 2), needs=_BROKERS,
         effect="The upgraded broker ignores this dynamic value. If log.cleanup.policy falls back to delete, "
                "retention deletes records from compacted topics.",
         fix="Set the value again without the duplicate, with `ktui config set`.",
         source="KIP-1161; DynamicBrokerConfig"),
    Rule("replica-fetchers", _BLOCKER, _BEFORE_UPGRADE, RejectedSetting(("num.replica.fetchers",), below(1)),
         since=Release(4, 2), needs=_BROKERS, effect=_REJECTED, fix="Set it to at least 1.", source="KafkaConfig"),
    Rule("avoid-4.2.0", _MANUAL, _BEFORE_UPGRADE, find.target_is(Release(4, 2)), since=Release(4, 2),
         effect="Kafka 4.2.0 has serious bugs that later patch releases fix.", fix="Install 4.2.1 or later.",
         source="KAFKA-20254, KAFKA-20322, KAFKA-20505"),

    # Kafka 4.3
    Rule("share-record-locks", _BLOCKER, _BEFORE_UPGRADE,
         RejectedSetting(("group.share.partition.max.record.locks",), above(config_limits.MAX_RECORD_LOCKS)),
         since=Release(4, 3), needs=_BROKERS, effect=_REJECTED,
         fix=f"Set it to at most {config_limits.MAX_RECORD_LOCKS}. After the upgrade, "
             "group.share.max.partition.max.record.locks raises that limit.", source="KafkaConfig"),

    # Kafka 4.4
    Rule("oauth-claims", _BLOCKER, _BEFORE_UPGRADE, find.jwks_without_claims, since=Release(4, 4), needs=_BROKERS,
         effect="From Kafka 4.4, the node does not start.", fix="Add the setting to the node's file.",
         source=f"BrokerJwtValidator; {_UPGRADE_NOTES}"),

    # Finalizing the feature levels
    Rule("min-isr-lowered", _BLOCKER, _BEFORE_FINALIZING, find.lowered_min_isr, needs=_BROKERS,
         effect="Enabling eligible leader replicas replaces the brokers' values with the cluster-wide value, or else "
                "the active controller's. This weakens every topic that does not set its own.",
         fix="Choose one value for all brokers, set it with `{command}`, and delete the dynamic values of "
             "single brokers.", command=_SET_MIN_ISR, source="ConfigurationControlManager; tested"),
    Rule("min-isr-raised", _WARNING, _BEFORE_FINALIZING, find.raised_min_isr, needs=_BROKERS,
         effect="Topics that do not set their own value would reject writes after fewer broker failures.",
         fix="Set the value that you want with `{command}`.", command=_SET_MIN_ISR,
         source="ConfigurationControlManager"),
    Rule("controller-release", FindingSeverity.UNKNOWN, _BEFORE_FINALIZING, find.unverifiable_controllers,
         effect="Below metadata.version 3.7-IV0, Kafka does not verify the standby controllers' releases either. A "
                "controller on an older release fails once the new level is finalized.",
         fix="Run ktui from a host that can reach the controllers. Or verify each controller's release, and finalize "
             "with kafka-features.sh.", source="FeatureControlManager.reasonNotSupported"),
    Rule("upgrade-unconfirmed", FindingSeverity.UNKNOWN, _BEFORE_FINALIZING, find.controllers_of_unknown_release,
         effect="If it still runs an older release, restart it on the new one first.",
         fix="Run `ktui upgrade finalize` without --execute, which has Kafka verify every controller's release.",
         source="FeatureControlManager.reasonNotSupported"),
    Rule("stale-registration", _BLOCKER, _BEFORE_FINALIZING, find.stale_registrations,
         effect="Every registered broker must support the new feature levels.",
         fix="Start the broker. If it is gone for good, run `{command}`.", command=("broker", "unregister", "ID"),
         source="FeatureControlManager.reasonNotSupported"),
)
# fmt: on

TOPIC_KEYS: Final = tuple(
    key for rule in RULES if isinstance(rule.detect, TopicSetting) for key in rule.detect.keys
)
"""The topic configs that the rules judge."""
