"""Gives a command that changes a cluster or reads its records the safeguards of that cluster's profiles."""

from __future__ import annotations

import os
import shlex
from collections.abc import Callable
from typing import TYPE_CHECKING

from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.connections.guarded_profiles import recognize, with_masks
from ktui.adapters.cluster.topic_names import topic_name_error
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.topic_patterns import matches
from ktui.tui.cli.exits import print_note
from ktui.tui.profiles.location import default_config_path

if TYPE_CHECKING:
    from ktui.adapters.live.broker_lookup import BrokerLookup

Warn = Callable[[str], None]


def with_known_profiles(target: ConnectionConfig, warn: Warn = print_note) -> ConnectionConfig:
    """Return the target with the profiles to recognize. A broken config file only gets a warning."""
    if not os.path.lexists(default_config_path()):
        return target
    from ktui.tui.profiles.config import read_config
    from ktui.tui.profiles.safeguards import with_guarded_profiles

    try:
        return with_guarded_profiles(target, read_config().profiles)
    except ConfigError as error:
        warn(f"no profile's safeguards are active, because the config file is unusable: {error}")
        return target


def for_reading(
    target: ConnectionConfig, cluster_id: str | None, topics: str, warn: Warn = print_note
) -> ConnectionConfig:
    """Return the target with this cluster's masks, and warn if a profile would mask more. `topics` is as typed."""
    names = topics.split(",")
    is_pattern = any(map(topic_name_error, names))
    target = with_masks(target, cluster_id)
    for profile in recognize(target, cluster_id):
        missing = (rule for rule in profile.mask_rules if rule not in target.mask_rules)
        if any(is_pattern or matches(rule.topic, name) for rule in missing for name in names):
            warn(f"Records are not masked. {profile.notice}")
    return target


def warn_of_unmasked_visitors(target: ConnectionConfig) -> None:
    """Name each profile whose masks the web view may bypass. The server never connects, so it cannot be sure."""
    # With a broken config file no console starts, so nothing is exposed.
    target = with_known_profiles(target, lambda _: None)
    is_identified = target.name or target.expect_cluster_id
    for profile in recognize(target, target.expect_cluster_id) if is_identified else target.guarded_profiles:
        if not set(profile.mask_rules) <= set(with_masks(target, profile.cluster_id or "").mask_rules):
            print_note(
                f"If this is the cluster of profile {profile.name}, visitors can read the data that the profile "
                f"masks. To apply the masks, use --profile {shlex.quote(profile.name)}."
            )


async def settle_masks(brokers: BrokerLookup, topics: str, warn: Warn = print_note) -> ConnectionConfig:
    """Give the lookup's target its masks and return it, connecting first if they depend on the cluster ID.

    Raises AdapterError, after closing the lookup.
    """
    target, identity = with_known_profiles(brokers.target, warn), brokers.pool.identity
    if any(profile.mask_rules for profile in target.guarded_profiles):
        try:
            await brokers.find_once()
            client = KafkaClient(brokers.pool, timeout_s=target.timeout_s)
            await client.on_any_broker(ApiKey.METADATA, lambda link: link.versions())  # This only connects.
        except BaseException:
            await brokers.close()
            raise
        brokers.target = for_reading(target, identity.cluster_id if identity else None, topics, warn)
    return brokers.target
