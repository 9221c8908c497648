"""Reads the configs that a change replaces, and the values that take their place."""

from collections.abc import Iterable, Mapping, Sequence

from ktui.adapters.changes.inherited_configs import read_inherited
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.operation import PlanContext
from ktui.adapters.changes.optional_reads import best_effort, unknown_to_none
from ktui.adapters.changes.topic_checks import require_topic
from ktui.adapters.changes.topics.config_risks import config_warnings
from ktui.adapters.changes.topics.configs import ALL_BROKERS, ConfigOwner, read_configs
from ktui.adapters.client.requests.config_values import ConfigResourceType, ConfigSource, ConfigValue
from ktui.adapters.client.requests.topic_defaults import PARENTS
from ktui.adapters.client.types import TopicDescription
from ktui.adapters.common.concurrency import gather_all, gather_pair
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
    """The new value of each deleted override, as one broker reports it, or None if it is unknown.

    For a cluster-wide default, it is also None if the brokers have different `fallbacks`.
    """
    brokers: Mapping[int, Configs | None]
    """The configs of the active brokers whose own values matter, with None for those that cannot be read."""
    fallbacks: Mapping[int, Mapping[str, str | None]]
    """The values that each readable broker reverts to without the deleted cluster-wide defaults."""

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
    removed = removed_keys(owner, deletes, known)
    reading = read_inherited(context, owner, (known[key] for key in reverted if key in known))
    brokers: Mapping[int, Configs | None] = {}
    if topic and _may_revert_to_a_risk(removed, known):
        inherited, brokers = await gather_pair(reading, _read_each_broker(context, with_documentation=False))
    else:
        inherited = await reading
    fallbacks = {}
    reverts = {key: inherited[key].value if key in inherited else None for key in removed}
    if owner == ConfigOwner.all_brokers():
        brokers = await _read_each_broker(context, with_documentation=bool(removed))
        fallbacks = {
            one: await _read_fallbacks(context, configs, removed)
            for one, configs in brokers.items()
            if configs
        }
        reverts = {key: _common_value(key, fallbacks.values()) for key in removed}
    elif owner.kind is ConfigResourceType.BROKER:
        brokers = {int(owner.name): current or None}
    return ConfigState(owner, topic, current, inherited, sets, reverts, brokers, fallbacks)


def removed_keys(owner: ConfigOwner, deletes: Sequence[str], current: Configs) -> list[str]:
    """Return the deleted keys that may have an override. Deleting any other changes nothing."""
    return [key for key in deletes if key not in current or current[key].source is owner.own_source]


def _may_revert_to_a_risk(removed: Sequence[str], current: Configs) -> bool:
    """Return whether a broker's own default, which can differ from the others', could be a risk for a topic."""
    values = {key: config.value for key, config in current.items()}
    return bool(config_warnings(values, dict.fromkeys(key for key in removed if key in PARENTS)))


async def _read_each_broker(context: PlanContext, *, with_documentation: bool) -> dict[int, Configs | None]:
    ids = sorted(context.identity.brokers)
    reads = (
        _read_current(context.admin, ConfigOwner.broker(one), with_documentation=with_documentation)
        for one in ids
    )
    return {one: configs or None for one, configs in zip(ids, await gather_all(reads), strict=True)}


async def _read_fallbacks(
    context: PlanContext, configs: Configs, deletes: Sequence[str]
) -> dict[str, str | None]:
    """Return what a broker reverts to without the deleted cluster-wide defaults, unless it overrides them."""
    keys = [key for key in deletes if key not in configs or configs[key].source is not ConfigSource.BROKER]
    listed = (configs[key] for key in keys if key in configs)
    found = await read_inherited(context, ConfigOwner.all_brokers(), listed)
    return {key: found[key].value if key in found else None for key in keys}


def _common_value(key: str, fallbacks: Iterable[Mapping[str, str | None]]) -> str | None:
    values = {one[key] for one in fallbacks if key in one}
    return values.pop() if len(values) == 1 else None


async def _read_current(
    admin: BrokerAdmin, owner: ConfigOwner, *, with_documentation: bool
) -> Configs | None:
    """Return the current configs, or None if they are unknown.

    A group's configs must be readable, because only that shows that the cluster supports them.
    """
    reading = read_configs(admin, owner, with_documentation=with_documentation)
    if owner.kind is ConfigResourceType.GROUP:
        return await reading
    return unknown_to_none(await best_effort(reading))
