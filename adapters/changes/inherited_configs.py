"""Finds the values that configs inherit: in a new topic, or once their overrides are deleted."""

from collections.abc import Iterable, Sequence
from dataclasses import replace
from functools import partial
from typing import Final

from ktui.adapters.changes.operation import PlanContext
from ktui.adapters.changes.optional_reads import best_effort, unknown_to_none
from ktui.adapters.changes.topics.config_risks import REMOTE_STORAGE
from ktui.adapters.changes.topics.configs import ConfigOwner
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.requests.broker_configs import describe_broker_configs
from ktui.adapters.client.requests.config_values import ConfigSource, ConfigSynonym, ConfigValue
from ktui.adapters.client.requests.topic_defaults import PARENTS, inherited_value

BUILT_IN_DEFAULTS: Final = dict.fromkeys(
    (REMOTE_STORAGE, "remote.log.delete.on.disable", "remote.log.copy.disable"), "false"
)
"""The values that these topic configs revert to, because they inherit from no broker config."""
_UNLISTED_PARENTS: Final = {key: PARENTS[key] for key in ("retention.ms", "segment.ms", "segment.jitter.ms")}
"""The broker configs that a topic's synonyms omit unless the first one is set, in order of precedence."""
_NEW_TOPIC_KEYS: Final = (
    "retention.ms", "retention.bytes", "cleanup.policy", "compression.type", "max.message.bytes", "segment.bytes",
    *(f"message.timestamp.{name}" for name in ("type", "before.max.ms", "after.max.ms", "difference.max.ms")),
)  # fmt: skip
_NEW_TOPIC_PARENTS: Final = {key: PARENTS[key] for key in _NEW_TOPIC_KEYS}


async def read_inherited(
    context: PlanContext, owner: ConfigOwner, configs: Iterable[ConfigValue]
) -> dict[str, ConfigValue]:
    """Return the known inherited values by key, as one broker reports them. The configs must have their synonyms."""
    inherited = {}
    for config in configs:
        if config.source is not owner.own_source:
            inherited[config.name] = config
        elif config.name in BUILT_IN_DEFAULTS:
            inherited[config.name] = replace(
                config, value=BUILT_IN_DEFAULTS[config.name], source=ConfigSource.DEFAULT
            )
        elif parents := await _read_parents(context, config):
            inherited[config.name] = replace(
                config, value=inherited_value(parents[0], config.name), source=parents[0].source
            )
    return inherited


async def read_new_topic_defaults(context: PlanContext) -> dict[str, str]:
    """Return the inherited configs that decide which records a new topic accepts and keeps. Raises AdapterError."""
    broker = min(context.identity.brokers, default=None)
    if broker is None:
        return {}
    keys = [parent for parents in _NEW_TOPIC_PARENTS.values() for parent in parents]
    describe = partial(describe_broker_configs, broker_id=broker, keys=keys)
    found = await context.admin.client.on_broker(ApiKey.DESCRIBE_CONFIGS, broker, describe)
    return {
        key: value
        for key, parents in _NEW_TOPIC_PARENTS.items()
        for parent in reversed(parents)
        if parent in found and (value := inherited_value(found[parent], key)) is not None
    }


async def _read_parents(context: PlanContext, config: ConfigValue) -> Sequence[ConfigSynonym | ConfigValue]:
    """Return the values that an override hides, in order of precedence."""
    listed = [one for one in config.synonyms if one.name != config.name or one.source is not config.source]
    keys = _UNLISTED_PARENTS.get(config.name)
    broker = min(context.identity.brokers, default=None)
    if listed or keys is None or broker is None:
        return listed
    describe = partial(describe_broker_configs, broker_id=broker, keys=keys)
    reading = context.admin.client.on_broker(ApiKey.DESCRIBE_CONFIGS, broker, describe)
    found = unknown_to_none(await best_effort(reading)) or {}
    return [found[key] for key in keys if key in found and found[key].value is not None]
