"""Build cluster events from the changes of one batch, or from a complete metadata state."""

from __future__ import annotations

from ktui.adapters.client.requests.api_versions import METADATA_VERSION
from ktui.adapters.cluster.events import (
    AclsChanged,
    BrokersChanged,
    ClusterEvent,
    ClusterIdentified,
    ConfigsChanged,
    ControllerChanged,
    FeaturesChanged,
    SettingsChanged,
    Stamp,
    TopicsReplaced,
)
from ktui.adapters.cluster.model import Controller
from ktui.adapters.metadata_log.journal import BatchJournal, ConfigResource
from ktui.adapters.metadata_log.state import MetadataState
from ktui.adapters.metadata_log.topics_image import TopicsChange
from ktui.adapters.polling.releases import metadata_version_text


def build_events(
    stamp: Stamp,
    journal: BatchJournal,
    state: MetadataState,
    topics: TopicsChange,
    *,
    is_complete: bool = False,
) -> list[ClusterEvent]:
    """Return the cluster events for a journal and a set of topic changes. Settings come before their topics."""
    events: list[ClusterEvent] = []
    if journal.has_new_mode or METADATA_VERSION in journal.features:
        events.append(build_identity_event(stamp, state))
    if journal.features:
        events.append(FeaturesChanged(stamp, journal.features))
    if journal.has_new_leader:
        events.append(ControllerChanged(stamp, active_controller(state)))
    if journal.has_new_brokers:
        events.append(BrokersChanged(stamp, state.members.list_brokers(), is_whole=True))
    events.extend(
        ConfigsChanged(stamp, kind, name, changes) for (kind, name), changes in journal.configs.items()
    )
    if journal.acls_added or journal.acls_removed:
        events.append(AclsChanged(stamp, journal.acls_added, journal.acls_removed))
    affected = _topics_with_new_settings(journal, state, topics)
    if affected:
        events.append(SettingsChanged(stamp, state.settings.resolve_all(affected)))
    if topics or is_complete:
        replaced = TopicsReplaced(
            stamp, topics.changed, topics.removed, is_complete, topics.unclean, topics.steps
        )
        events.append(replaced)
    return events


def build_identity_event(stamp: Stamp, state: MetadataState) -> ClusterIdentified:
    """Return the event that reports the cluster's mode and metadata version. The log has no cluster ID."""
    level = state.features.get(METADATA_VERSION)
    return ClusterIdentified(stamp, None, state.mode, metadata_version_text(level) if level else None)


def active_controller(state: MetadataState) -> Controller | None:
    """Return the most recently elected controller, or None if no election was seen."""
    if state.leader is None:
        return None
    node, epoch = state.leader
    return Controller(node, epoch, "quorum", state.members.controller_endpoint(node))


def initial_changes(state: MetadataState) -> tuple[BatchJournal, TopicsChange]:
    """Return the changes that describe a complete state, for the first load.

    Configs, ACLs and features are omitted, because their initial values are not changes.
    """
    journal = BatchJournal(
        has_new_brokers=True,
        has_new_leader=state.leader is not None,
        has_new_mode=True,
    )
    states = list(state.topics.by_id.values())
    return journal, TopicsChange(states, created=[topic.name for topic in states])


def diff_states(older: MetadataState, newer: MetadataState) -> tuple[BatchJournal, TopicsChange]:
    """Return the changes between two metadata states, for when the records between them are unavailable."""
    journal = BatchJournal(
        has_new_brokers=True,
        has_new_leader=newer.leader is not None and newer.leader != older.leader,
        has_new_mode=newer.migration_state != older.migration_state,
        has_new_defaults=True,
        features={
            name: newer.features.get(name, 0)
            for name in older.features.keys() | newer.features.keys()
            if older.features.get(name, 0) != newer.features.get(name, 0)
        },
        configs=_diff_configs(older.configs, newer.configs),
        acls_added=[acl for key, acl in newer.acls.items() if key not in older.acls],
        acls_removed=[acl for key, acl in older.acls.items() if key not in newer.acls],
    )
    old_topics = older.topics.by_id
    names = {topic.name for topic in newer.topics.by_id.values()}
    changed = [topic for key, topic in newer.topics.by_id.items() if old_topics.get(key) != topic]
    removed = [topic.name for topic in old_topics.values() if topic.name not in names]
    return journal, TopicsChange(changed, removed)


def _diff_configs(
    older: dict[ConfigResource, dict[str, str]], newer: dict[ConfigResource, dict[str, str]]
) -> dict[ConfigResource, dict[str, str | None]]:
    """Return the changed config values by resource, with None for removed values."""
    by_resource: dict[ConfigResource, dict[str, str | None]] = {}
    for resource in older.keys() | newer.keys():
        old_values, new_values = older.get(resource, {}), newer.get(resource, {})
        changes = {
            name: new_values.get(name)
            for name in old_values.keys() | new_values.keys()
            if old_values.get(name) != new_values.get(name)
        }
        if changes:
            by_resource[resource] = changes
    return by_resource


def _topics_with_new_settings(journal: BatchJournal, state: MetadataState, topics: TopicsChange) -> list[str]:
    """Return the names of the topics whose effective settings may have changed."""
    if journal.has_new_defaults:
        return [topic.name for topic in state.topics.by_id.values()]
    named = [name for kind, name in journal.configs if kind == "topic"]
    return [*topics.created, *named]
