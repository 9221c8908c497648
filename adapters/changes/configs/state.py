"""Reads the configs that a change replaces, and the values that take their place."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from ktui.adapters.changes.admin import AdminClient
from ktui.adapters.changes.inherited_configs import read_inherited
from ktui.adapters.changes.operation import PlanContext
from ktui.adapters.changes.optional_reads import best_effort, unknown_to_none
from ktui.adapters.changes.topic_checks import require_topic
from ktui.adapters.changes.topics.config_risks import config_warnings
from ktui.adapters.changes.topics.configs import ALL_BROKERS, ConfigOwner, read_configs
from ktui.adapters.client.requests.config_values import ConfigResourceType, ConfigValue
from ktui.adapters.client.requests.topic_defaults import PARENTS
from ktui.adapters.client.types import TopicDescription
from ktui.adapters.common.concurrency import gather_all
from ktui.frozen import frozen

Configs = Mapping[str, ConfigValue]


@frozen
class ConfigState:
    """The configs of a topic, a group or brokers, before and after a change."""

    owner: ConfigOwner
    topic: TopicDescription | None
    current: Configs | None
    """None if the configs cannot be read."""
    inherited: Configs
    """The known values that the deleted keys revert to."""
    sets: Mapping[str, str]
    reverts: Mapping[str, str | None]
    """The new value of each deleted override, as one broker reports it, or None if it is unknown."""
    brokers: Mapping[int, Configs | None]
    """The configs of the active brokers whose own values matter, with None for those that cannot be read."""

    @property
    def new_values(self) -> Mapping[str, str | None]:
        return {**self.reverts, **self.sets}

    @property
    def unread_brokers(self) -> list[int]:
        """Return the brokers whose own values are unknown, including those of the topic that are down."""
        replicas = {one for row in self.topic.partitions for one in row.replicas} if self.topic else set()
        return sorted(one for one in {*self.brokers, *replicas} if self.brokers.get(one) is None)


async def read_config_state(
    context: PlanContext,
    owner: ConfigOwner,
    sets: Mapping[str, str],
    deletes: Sequence[str],
    topic_id: bytes | None,
) -> ConfigState:
    """Read the state for a change. Raises RequestError if its topic is missing or has been recreated."""
    topic = None
    if owner.kind is ConfigResourceType.TOPIC:
        topic = await require_topic(context.admin, owner.name, topic_id)
    reverted = () if owner.name == ALL_BROKERS else deletes
    # The synonyms, which hold the inherited values, come with the documentation.
    current = await _read_current(context.admin, owner, with_documentation=bool(reverted))
    known = current or {}
    inherited = await read_inherited(context, owner, (known[key] for key in reverted if key in known))
    removed = removed_keys(owner, deletes, known)
    brokers: Mapping[int, Configs | None] = {}
    if owner == ConfigOwner.all_brokers() or (topic and _may_revert_to_a_risk(removed, known)):
        brokers = await _read_each_broker(context)
    elif owner.kind is ConfigResourceType.BROKER:
        brokers = {int(owner.name): current or None}
    fallbacks = inherited or await _read_fallbacks(context, owner, deletes)
    reverts = {key: fallbacks[key].value if key in fallbacks else None for key in removed}
    return ConfigState(owner, topic, current, inherited, sets, reverts, brokers)


def removed_keys(owner: ConfigOwner, deletes: Sequence[str], current: Configs) -> list[str]:
    """Return the deleted keys that may have an override. Deleting any other changes nothing."""
    return [key for key in deletes if key not in current or current[key].source is owner.own_source]


def _may_revert_to_a_risk(removed: Sequence[str], current: Configs) -> bool:
    """Return whether a broker's own default, which can differ from the others', could be a risk for a topic."""
    values = {key: config.value for key, config in current.items()}
    return bool(config_warnings(values, dict.fromkeys(key for key in removed if key in PARENTS)))


async def _read_each_broker(context: PlanContext) -> dict[int, Configs | None]:
    ids = sorted(context.identity.brokers)
    reads = (_read_current(context.admin, ConfigOwner.broker(one), with_documentation=False) for one in ids)
    return {one: configs or None for one, configs in zip(ids, await gather_all(reads), strict=True)}


async def _read_fallbacks(context: PlanContext, owner: ConfigOwner, deletes: Sequence[str]) -> Configs:
    """Return what one broker reverts to without the deleted cluster-wide defaults. Other brokers may differ."""
    if owner != ConfigOwner.all_brokers() or not (deletes and context.identity.brokers):
        return {}
    broker = ConfigOwner.broker(min(context.identity.brokers))
    known = await _read_current(context.admin, broker, with_documentation=True) or {}
    return await read_inherited(context, owner, (known[key] for key in deletes if key in known))


async def _read_current(
    admin: AdminClient, owner: ConfigOwner, *, with_documentation: bool
) -> Configs | None:
    """Return the current configs, or None if they are unknown.

    A group's configs must be readable, because only that shows that the cluster supports them.
    """
    reading = read_configs(admin, owner, with_documentation=with_documentation)
    if owner.kind is ConfigResourceType.GROUP:
        return await reading
    return unknown_to_none(await best_effort(reading))
