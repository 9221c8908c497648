"""Recognizes the cluster of a profile with safeguards on a connection that does not use that profile."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from ktui.adapters.client.connections.config import ConnectionConfig

if TYPE_CHECKING:
    from ktui.adapters.common.guarded_profile import GuardedProfile


def recognize(target: ConnectionConfig, cluster_id: str | None) -> tuple[GuardedProfile, ...]:
    """Return the profiles of this cluster, strictest first. An address counts only if an ID is missing."""
    found = []
    for profile in target.guarded_profiles:
        if cluster_id and profile.cluster_id:
            if profile.cluster_id == cluster_id:
                found.append(profile)
        elif profile.shares_address:
            found.append(profile)
    return tuple(sorted(found, key=lambda profile: (not profile.is_enforced, not profile.is_locked)))


def with_masks(target: ConnectionConfig, cluster_id: str | None) -> ConnectionConfig:
    """Return the target with the masks that are enforced on this cluster. While its ID is unknown, all of them are."""
    enforced = [profile for profile in target.guarded_profiles if profile.is_enforced]
    if not enforced:  # Only a target without a profile, and so without masks of its own, has any.
        return target
    rules = (rule for one in enforced if cluster_id in (None, one.cluster_id) for rule in one.mask_rules)
    return replace(target, mask_rules=tuple(dict.fromkeys(rules)))


def with_safeguards(target: ConnectionConfig, cluster_id: str | None) -> ConnectionConfig:
    """Return the target with the combined safeguards of the profiles that are enforced on this cluster."""
    target = with_masks(target, cluster_id)
    for profile in recognize(target, cluster_id):
        if profile.is_enforced:
            target = replace(
                target,
                environment=profile.environment if profile.is_locked else target.environment,
                is_read_only=target.is_read_only or (profile.is_read_only and not target.allows_writes),
                protected_topics=tuple(dict.fromkeys((*target.protected_topics, *profile.protected_topics))),
            )
    return target
