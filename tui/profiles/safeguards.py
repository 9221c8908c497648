"""Selects the profiles whose safeguards and masks may apply to a connection that does not name them."""

from collections.abc import Iterable, Mapping
from contextlib import suppress
from dataclasses import replace
from typing import Final, NamedTuple
from urllib.parse import urlsplit

from ktui.adapters.client.connections.config import ConnectionConfig, is_production
from ktui.adapters.client.connections.guarded_profiles import with_masks
from ktui.adapters.common.addresses import Address, canonical_address, canonical_host, is_loopback
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.guarded_profile import GuardedProfile
from ktui.adapters.common.web_address import parse_web_addresses
from ktui.tui.profiles.profile import Profile
from ktui.tui.profiles.remembered_clusters import clusters_of
lazy from ktui.adapters.zookeeper.connection.ensemble import parse_ensemble

_DEFAULT_WEB_PORTS: Final = (80, 443)


class _Endpoint(NamedTuple):
    """An address, with what tells apart the clusters that can be behind it."""

    host: str
    port: int
    path: str
    """The chroot of ZooKeeper, or the path of a URL."""
    is_loopback_of_tunnel: bool


def with_guarded_profiles(
    target: ConnectionConfig, profiles: Mapping[str, Profile], registry: str | None = None
) -> ConnectionConfig:
    """Return the target with the profiles to recognize. A profile at its own address is a deliberate choice.

    `registry` is the URL of a Schema Registry that is about to be changed. It reports no cluster ID, so its
    address always counts. The URL of a Connect worker counts like that of a broker.
    """
    own = profiles.get(target.name or "")
    is_chosen = own is not None and is_at_own_address(target, own)
    endpoints = set[_Endpoint]() if is_chosen else _endpoints(target)
    workers = _workers(target)
    registries = _services(target, [registry])
    if own is not None:
        workers -= _workers(own)
        registries -= _services(own, [own.schema_registry])
    guarded = []
    for profile in profiles.values():
        if profile is own or not has_enforced_safeguards(profile):
            continue
        shares_registry = bool(registries & _services(profile, [profile.schema_registry]))
        shares_service = shares_registry or bool(workers & _workers(profile))
        if is_chosen and (not shares_service or _endpoints(profile) & _endpoints(target)):
            continue
        clusters = clusters_of(profile)
        shares_address = shares_service or bool(endpoints & _endpoints(profile))
        is_settled = is_chosen or clusters.is_current
        brokers = frozenset[Address]() if is_settled else _comparable_brokers(profile, target)
        if clusters.ids or shares_address or brokers:
            guarded.append(
                GuardedProfile(
                    profile.name,
                    clusters.ids,
                    shares_address=shares_address,
                    is_identified=clusters.is_current and not shares_registry,
                    brokers=brokers,
                    shares_route=profile.via == _tunnel(target),
                    environment=profile.environment,
                    color=profile.color,
                    is_read_only=profile.is_read_only,
                    is_locked=_is_locked(profile),
                    protected_topics=profile.protected_topics,
                    mask_rules=profile.mask_rules,
                )
            )
    if not guarded:
        return target
    own_rules = target.own_mask_rules if target.guarded_profiles else target.mask_rules
    return with_masks(replace(target, guarded_profiles=tuple(guarded), own_mask_rules=own_rules), None)


def has_enforced_safeguards(profile: Profile) -> bool:
    """Return whether the profile has safeguards or masks that apply to other connections to its cluster."""
    return profile.enforces_safeguards and bool(
        _is_locked(profile) or profile.is_read_only or profile.protected_topics or profile.mask_rules
    )


def _is_locked(profile: Profile) -> bool:
    return is_production(profile.environment) and not profile.allows_writes


def is_at_own_address(target: ConnectionConfig, profile: Profile) -> bool:
    """Return whether the options leave the target one of its profile's addresses, and its tunnel if it has one."""
    if profile.via and target.via and "--via" in target.typed_words and target.via.written != profile.via:
        return False
    return not _endpoints(profile).isdisjoint(_endpoints(target))


def _tunnel(target: ConnectionConfig) -> str | None:
    return None if target.via is None else target.via.written


def _comparable_brokers(profile: Profile, target: ConnectionConfig) -> frozenset[Address]:
    """Return those of the profile's brokers whose addresses can mean the same on the target's route."""
    tunnel = _tunnel(target)
    if profile.via and tunnel and profile.via != tunnel:  # Staging and production often use the same names.
        return frozenset()
    return frozenset(
        canonical_address(address)
        for address in profile.bootstrap_servers
        if profile.via == tunnel or not is_loopback(address.host)
    )


def _endpoints(cluster: Profile | ConnectionConfig) -> set[_Endpoint]:
    found = [(address, "") for address in (*cluster.bootstrap_servers, *cluster.bootstrap_controllers)]
    if cluster.zookeeper:
        with suppress(ConfigError):  # Connecting reports it.
            ensemble = parse_ensemble(cluster.zookeeper, "zookeeper")
            found += [(address, ensemble.chroot) for address in ensemble.addresses]
    return {
        _Endpoint(
            canonical_host(address.host),
            address.port,
            chroot,
            bool(cluster.via) and is_loopback(address.host),
        )
        for address, chroot in found
    }


def _workers(cluster: Profile | ConnectionConfig) -> set[_Endpoint]:
    return _services(cluster, (worker.url for worker in cluster.connect))


def _services(cluster: Profile | ConnectionConfig, texts: Iterable[str | None]) -> set[_Endpoint]:
    """Return the servers in lists of URLs, whatever their schemes and credentials."""
    found = set()
    for text in filter(None, texts):
        with suppress(ConfigError):  # Using the URL reports it.
            for url in (urlsplit(address.url) for address in parse_web_addresses([text], "invalid URL")):
                host = url.hostname or ""
                is_tunneled = bool(cluster.via) and is_loopback(host)
                port = 0 if url.port is None or url.port in _DEFAULT_WEB_PORTS else url.port
                found.add(_Endpoint(canonical_host(host), port, url.path, is_tunneled))
    return found
