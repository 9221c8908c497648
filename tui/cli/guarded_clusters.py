"""Gives a command that changes a cluster or reads its records the safeguards of that cluster's profiles."""

import os
from dataclasses import replace
from typing import Final

from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.connections.guarded_profiles import with_masks
from ktui.adapters.common.errors import ConfigError
from ktui.tui.profiles.location import default_config_path
lazy from ktui.adapters.live.broker_lookup import BrokerLookup
lazy from ktui.tui.profiles.config import read_config
lazy from ktui.tui.profiles.safeguards import with_guarded_profiles

_EVERY_TOPIC: Final = "*"


def with_known_profiles(target: ConnectionConfig, registry: str | None = None) -> ConnectionConfig:
    """Return the target with the profiles to recognize. Raises ConfigError if the config file is invalid."""
    if not os.path.lexists(default_config_path()):
        return target

    try:
        profiles = read_config().profiles
    except ConfigError as error:
        raise ConfigError(
            f"{str(error).rstrip('.')}. Fix the file to make changes or read records, because its safeguards and "
            "masks may apply to this cluster."
        ) from None
    return with_guarded_profiles(target, profiles, registry)


def for_health_check(target: ConnectionConfig) -> ConnectionConfig:
    """Return the target with the profiles to recognize, or with everything masked if the config file is invalid."""
    try:
        return with_known_profiles(target)
    except ConfigError:
        from ktui.adapters.common.decoded_text import RecordPart
        from ktui.adapters.common.masking import MaskRule

        parts = (RecordPart.KEY, RecordPart.VALUE)
        return replace(target, mask_rules=tuple(MaskRule(_EVERY_TOPIC, part=part) for part in parts))


async def settle_masks(brokers: BrokerLookup) -> ConnectionConfig:
    """Give the lookup's target its masks and return it, connecting first if they depend on the cluster ID.

    Raises AdapterError, after closing the lookup.
    """
    try:
        target = with_known_profiles(brokers.target)
        if any(profile.mask_rules for profile in target.guarded_profiles):
            await brokers.find_once()
            client = KafkaClient(brokers.pool, timeout_s=target.timeout_s)
            await client.on_any_broker(ApiKey.METADATA, lambda link: link.versions())  # This only connects.
            identity = brokers.pool.identity
            brokers.target = with_masks(target, identity.cluster_id if identity else None)
    except BaseException:
        await brokers.close()
        raise
    return brokers.target
