"""Selects the profiles whose safeguards and masks may apply to a connection that does not name them."""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import suppress
from dataclasses import replace
from typing import Final, NamedTuple

from ktui.adapters.client.connections.config import ConnectionConfig, is_production
from ktui.adapters.client.connections.guarded_profiles import with_masks
from ktui.adapters.common.addresses import is_loopback
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.guarded_profile import GuardedProfile
from ktui.tui.profiles.profile import Profile
from ktui.tui.profiles.remembered_clusters import clusters_of

_LOCALHOST: Final = ("localhost", "127.0.0.1", "::1")


class _Endpoint(NamedTuple):
    """An address, with what tells apart the clusters that can be behind it."""

    host: str
    port: int
    chroot: str
    is_loopback_of_tunnel: bool


def with_guarded_profiles(
    target: ConnectionConfig, profiles: Mapping[str, Profile], registry: str | None = None
) -> ConnectionConfig:
    """Return the target with the profiles to recognize. A profile at its own address is a deliberate choice.

    `registry` is the URL of a Schema Registry, which stands for its profile's cluster if the target has no address.
    """
    own = profiles.get(target.name or "")
    if target.guarded_profiles or (own is not None and is_at_own_address(target, own)):
        return target
    endpoints, guarded = _endpoints(target), []
    for profile in profiles.values():
        is_locked = is_production(profile.environment) and not profile.allows_writes
        has_safeguards = is_locked or profile.is_read_only or profile.protected_topics or profile.mask_rules
        if profile is own or not (has_safeguards and profile.enforces_safeguards):
            continue
        clusters = clusters_of(profile)
        shares_address = (
            not endpoints.isdisjoint(_endpoints(profile))
            if endpoints
            else _is_same_url(registry, profile.schema_registry)
        )
        if clusters.ids or shares_address:
            guarded.append(
                GuardedProfile(
                    profile.name,
                    clusters.ids,
                    shares_address=shares_address,
                    is_identified=clusters.is_current,
                    environment=profile.environment,
                    color=profile.color,
                    is_read_only=profile.is_read_only,
                    is_locked=is_locked,
                    protected_topics=profile.protected_topics,
                    mask_rules=profile.mask_rules,
                )
            )
    if not guarded:
        return target
    return with_masks(
        replace(target, guarded_profiles=tuple(guarded), own_mask_rules=target.mask_rules), None
    )


def is_at_own_address(target: ConnectionConfig, profile: Profile) -> bool:
    """Return whether the options leave the target one of its profile's addresses, and its tunnel if it has one."""
    if profile.via and target.via and "--via" in target.typed_words and target.via.written != profile.via:
        return False
    return not _endpoints(profile).isdisjoint(_endpoints(target))


def _endpoints(cluster: Profile | ConnectionConfig) -> set[_Endpoint]:
    found = [(address, "") for address in (*cluster.bootstrap_servers, *cluster.bootstrap_controllers)]
    if cluster.zookeeper:
        from ktui.adapters.zookeeper.connection.ensemble import parse_ensemble

        with suppress(ConfigError):  # Connecting reports it.
            ensemble = parse_ensemble(cluster.zookeeper, "zookeeper")
            found += [(address, ensemble.chroot) for address in ensemble.addresses]
    return {
        _Endpoint(
            _canonical(address.host), address.port, chroot, bool(cluster.via) and is_loopback(address.host)
        )
        for address, chroot in found
    }


def _canonical(host: str) -> str:
    name = host.lower().rstrip(".")
    return _LOCALHOST[0] if name in _LOCALHOST else name


def _is_same_url(first: str | None, second: str | None) -> bool:
    """Return whether two URLs are the same apart from their schemes and credentials."""
    if not first or not second:
        return False
    return (
        len({url.partition("://")[2].rpartition("@")[2].rstrip("/").lower() for url in (first, second)}) == 1
    )
