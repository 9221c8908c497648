"""Selects the profiles whose safeguards a connection might bypass."""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import suppress
from dataclasses import replace

from ktui.adapters.client.connections.config import ConnectionConfig, is_production
from ktui.adapters.client.connections.guarded_profiles import with_masks
from ktui.adapters.common.addresses import is_loopback
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.guarded_profile import GuardedProfile
from ktui.tui.profiles.profile import Profile


def with_guarded_profiles(target: ConnectionConfig, profiles: Mapping[str, Profile]) -> ConnectionConfig:
    """Return the target with the profiles to recognize. A profile at its own address is a deliberate choice."""
    own = profiles.get(target.name or "")
    if own is not None and (own.expect_cluster_id or not _endpoints(own).isdisjoint(_endpoints(target))):
        return target
    remote = {endpoint for endpoint in _endpoints(target) if not is_loopback(endpoint[0])}
    candidates = (
        GuardedProfile(
            profile.name,
            profile.expect_cluster_id,
            shares_address=not remote.isdisjoint(_endpoints(profile)),
            is_enforced=profile.enforces_safeguards and target.name is None,
            environment=profile.environment,
            color=profile.color,
            is_read_only=profile.is_read_only,
            is_locked=is_production(profile.environment) and not profile.allows_writes,
            protected_topics=profile.protected_topics,
            mask_rules=profile.mask_rules,
        )
        for profile in profiles.values()
    )
    guarded = tuple(
        one
        for one in candidates
        if one.cluster_id or one.shares_address
        if one.is_read_only or one.is_locked or one.protected_topics or one.mask_rules
    )
    return with_masks(replace(target, guarded_profiles=guarded), None) if guarded else target


def _endpoints(cluster: Profile | ConnectionConfig) -> set[tuple[str, int, str]]:
    """Return each host and port, with the chroot that tells apart the clusters of one ZooKeeper ensemble."""
    found = [(address, "") for address in (*cluster.bootstrap_servers, *cluster.bootstrap_controllers)]
    if cluster.zookeeper:
        from ktui.adapters.zookeeper.connection.ensemble import parse_ensemble

        with suppress(ConfigError):  # Connecting reports it.
            ensemble = parse_ensemble(cluster.zookeeper, "zookeeper")
            found += [(address, ensemble.chroot) for address in ensemble.addresses]
    return {(address.host.lower().rstrip("."), address.port, chroot) for address, chroot in found}
