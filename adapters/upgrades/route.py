"""The steps that lead from a cluster's current state to a target release."""

from collections.abc import Iterator, Mapping
from enum import StrEnum
from typing import Final

from ktui.adapters.client.requests.api_versions import METADATA_VERSION
from ktui.adapters.common.suggestions import SuggestedCommand
from ktui.adapters.upgrades.facts import UpgradeFacts
from ktui.adapters.upgrades.levels import BRIDGE, LEVELS, FeatureUpdate, Release, pending_updates
from ktui.adapters.upgrades.migration_znode import records_copy, znode_fault


class Step(StrEnum):
    """A step of a migration or an upgrade, in order."""

    UPGRADE_TO_BRIDGE = "upgrade-to-3.9"
    START_MIGRATION = "start-migration"
    COPY_METADATA = "copy-metadata"
    MIGRATE_BROKERS = "migrate-brokers"
    FINALIZE_MIGRATION = "finalize-migration"
    UPGRADE_NODES = "upgrade-nodes"
    FINALIZE_FEATURES = "finalize-features"


_INSTRUCTIONS: Final[Mapping[Step, str]] = {
    Step.UPGRADE_TO_BRIDGE: f"Upgrade each broker to Kafka {BRIDGE}, still in ZooKeeper mode",
    Step.START_MIGRATION: "Start the KRaft controllers, then restart each broker, all with "
    "zookeeper.metadata.migration.enable=true",
    Step.COPY_METADATA: "Wait until the controller has copied the metadata from ZooKeeper",
    Step.MIGRATE_BROKERS: "Restart each broker in KRaft mode",
    Step.FINALIZE_MIGRATION: "Finalize the migration: restart each controller without its ZooKeeper settings",
    Step.UPGRADE_NODES: "Restart each controller and broker on Kafka {target}",
    Step.FINALIZE_FEATURES: "Finalize the feature levels: {finalize}",
}


def instruction(step: Step, target: Release) -> str:
    """Return what the user does in a step."""
    finalize = SuggestedCommand(("upgrade", "finalize", "--release-version", str(target)))
    return _INSTRUCTIONS[step].format(target=target, finalize=finalize)


def remaining_steps(facts: UpgradeFacts, target: Release) -> tuple[Step, ...]:
    """Return the steps to a known release, starting with the current one. The route always ends in KRaft mode."""
    steps = list(_migration_steps(facts))
    if _release_after_migration(facts) < target:
        steps.append(Step.UPGRADE_NODES)
    if final_updates(facts, target):
        steps.append(Step.FINALIZE_FEATURES)
    return tuple(steps)


def final_updates(facts: UpgradeFacts, target: Release) -> tuple[FeatureUpdate, ...]:
    """Return the feature levels that the last step to a known release will raise."""
    finalized = facts.finalized
    if facts.zookeeper_brokers and not finalized:
        finalized = {METADATA_VERSION: LEVELS.get(_release_after_migration(facts), 0)}
    return pending_updates(finalized, target)


def _release_after_migration(facts: UpgradeFacts) -> Release:
    return BRIDGE if Step.UPGRADE_TO_BRIDGE in _migration_steps(facts) else facts.oldest_release


def has_migration_started(facts: UpgradeFacts) -> bool:
    """Return whether any broker is configured for the migration or already runs in KRaft mode."""
    waiting = [broker for broker in facts.zookeeper_brokers if not broker.versions.is_migrating]
    return len(waiting) < len(facts.brokers)


def is_metadata_copied(facts: UpgradeFacts) -> bool:
    """Return whether the copy is known to be complete. No broker can start in KRaft mode before that."""
    return (records_copy(facts) and znode_fault(facts) is None) or len(facts.zookeeper_brokers) < len(
        facts.brokers
    )


def _migration_steps(facts: UpgradeFacts) -> Iterator[Step]:
    """Yield the remaining steps of the migration to KRaft."""
    brokers = facts.zookeeper_brokers
    if not is_metadata_copied(facts):
        if not has_migration_started(facts) and any(broker.release < BRIDGE for broker in brokers):
            yield Step.UPGRADE_TO_BRIDGE
        if not all(broker.versions.is_migrating for broker in brokers):
            yield Step.START_MIGRATION
        yield Step.COPY_METADATA
    if brokers:
        yield Step.MIGRATE_BROKERS
    if (
        brokers
        or facts.is_migration_running
        or any(controller.versions.is_migrating for controller in facts.controllers)
    ):
        yield Step.FINALIZE_MIGRATION
