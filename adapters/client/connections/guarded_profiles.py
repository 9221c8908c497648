"""Applies the safeguards and masks of a cluster's profiles to a connection that does not name them."""

from dataclasses import replace

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.addresses import is_loopback
lazy from ktui.adapters.client.connections.advertised_brokers import Advertisement
lazy from ktui.adapters.common.guarded_profile import GuardedProfile


def recognize(target: ConnectionConfig, cluster_id: str | None) -> tuple[GuardedProfile, ...]:
    """Return the profiles of this cluster, locked ones first."""
    advertised = target.advertised.of(cluster_id)
    found = (
        profile
        for profile in target.guarded_profiles
        if profile.guards(cluster_id) or (advertised is not None and _is_advertised(profile, advertised))
    )
    return tuple(sorted(found, key=lambda profile: not profile.is_locked))


def _is_advertised(profile: GuardedProfile, advertised: Advertisement) -> bool:
    """Return whether a cluster advertises one of the profile's brokers, at an address that means the same to both.

    Any container may advertise `localhost:9092`, and a name behind a tunnel may exist on both of its sides.
    """
    return any(
        advertised.is_reached or (profile.shares_route and not is_loopback(address.host))
        for address in profile.brokers & advertised.addresses
    )


def added_safeguards(target: ConnectionConfig, cluster_id: str | None) -> tuple[GuardedProfile, ...]:
    """Return the profiles of this cluster, each with only the safeguards that it adds to the connection's own."""
    # A profile's `allow_writes` is meant for its own cluster.
    is_unlocked = target.allows_writes and not target.profile_allows_writes
    return tuple(
        profile._replace(
            is_read_only=profile.is_read_only and not (is_unlocked or target.is_read_only),
            is_locked=profile.is_locked and not (is_unlocked or target.is_locked),
            protected_topics=tuple(
                one for one in profile.protected_topics if one not in target.protected_topics
            ),
        )
        for profile in recognize(target, cluster_id)
    )


def with_masks(
    target: ConnectionConfig, cluster_id: str | None, *, awaits_broker: bool = False
) -> ConnectionConfig:
    """Return the target with its own masks and this cluster's. While the ID is unknown, it has every profile's.

    `awaits_broker` is for an ID that may come from ZooKeeper or a controller, before the brokers' addresses.
    """
    if not target.guarded_profiles:
        return target
    profiles = target.guarded_profiles if cluster_id is None else recognize(target, cluster_id)
    if awaits_broker and target.advertised.of(cluster_id) is None:
        profiles = (*profiles, *(profile for profile in target.guarded_profiles if profile.brokers))
    rules = (*target.own_mask_rules, *(rule for profile in profiles for rule in profile.mask_rules))
    return replace(target, mask_rules=tuple(dict.fromkeys(rules)))


def with_safeguards(target: ConnectionConfig, cluster_id: str | None) -> ConnectionConfig:
    """Return the target with the combined safeguards and masks of this cluster's profiles."""
    target = with_masks(target, cluster_id)
    for profile in added_safeguards(target, cluster_id):
        if profile.is_locked:
            target = replace(target, environment=profile.environment, allows_writes=False)
        target = replace(
            target,
            is_read_only=target.is_read_only or profile.is_read_only,
            protected_topics=tuple(dict.fromkeys((*target.protected_topics, *profile.protected_topics))),
        )
    return target
