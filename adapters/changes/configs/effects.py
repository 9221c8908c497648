"""Finds the effective configs that a change gives to each topic, whether it names the topic or a broker."""

from collections.abc import Iterator, Mapping

from ktui.adapters.changes.configs.state import Configs, ConfigState
from ktui.adapters.changes.operation import PlanContext
from ktui.adapters.changes.size_bound import MAX_MESSAGE_BYTES
from ktui.adapters.changes.topics.config_risks import config_warnings
from ktui.adapters.changes.topics.configs import ALL_BROKERS
from ktui.adapters.client.protocol.topic_settings import TIERING_NAMES
from ktui.adapters.client.requests.config_values import ConfigResourceType, ConfigSource
from ktui.adapters.client.requests.topic_defaults import PARENTS, topic_defaults
from ktui.adapters.client.types import TopicDescription
from ktui.frozen import frozen

Values = Mapping[str, str | None]
"""Topic configs by name. None is an unknown value."""


@frozen
class Transition:
    """A topic's effective configs on some of its brokers, and the values that replace some of them."""

    old: Values
    changed: Values

    @property
    def new(self) -> Values:
        return {**self.old, **self.changed}


@frozen
class TopicEffect:
    """What a change does to one topic. It has several transitions if its brokers have different defaults."""

    topic: TopicDescription
    configs: Configs | None
    """The configs as one broker reports them, or None if they cannot be read."""
    transitions: tuple[Transition, ...]


def inherited_changes(state: ConfigState, broker: int | None = None) -> Values:
    """Return the new values of a broker change under the names of the topic configs that inherit them.

    With `broker`, a deleted cluster-wide default reverts to that broker's own fallback.
    """
    if state.owner.kind is not ConfigResourceType.BROKER:
        return {}
    values = {**state.new_values, **({} if broker is None else state.fallbacks.get(broker, {}))}
    return {key: values[parents[0]] for key, parents in PARENTS.items() if parents[0] in values}


def default_transitions(state: ConfigState) -> dict[int, Transition]:
    """Return how a broker change affects a topic without overrides, on each broker that could be read."""
    transitions = {}
    for broker, configs in state.brokers.items():
        if configs is not None:
            defaults = topic_defaults(configs)
            own = {key for key, config in defaults.items() if config.source is ConfigSource.BROKER}
            kept = own if state.owner.name == ALL_BROKERS else set()
            transitions[broker] = Transition(
                _values(defaults), _without(inherited_changes(state, broker), kept)
            )
    return transitions


async def read_effects(context: PlanContext, state: ConfigState) -> list[TopicEffect]:
    """Return the effects that can be a risk. Raises AdapterError if the inheriting topics cannot be read."""
    if state.topic is not None:
        return [TopicEffect(state.topic, state.current, _distinct(_own_transitions(state)))]
    changes = inherited_changes(state)
    if not config_warnings({}, changes):
        return []
    client = context.admin.client
    topics = await context.admin.describe_topics(sorted(await client.topic_names()))
    keys = sorted(
        {*changes, "cleanup.policy", "retention.ms", "retention.bytes", MAX_MESSAGE_BYTES, *TIERING_NAMES}
    )
    defaults = default_transitions(state)
    effects = []
    for name, result in (await client.configs_of_topics(list(topics), keys)).items():
        brokers = {broker for row in topics[name].partitions for broker in row.replicas}
        if state.owner.name != ALL_BROKERS:
            brokers &= {int(state.owner.name)}
        if brokers:
            configs = result if isinstance(result, Mapping) else None
            transitions = (
                _inherited_transition(configs or {}, defaults.get(one), changes) for one in brokers
            )
            effects.append(TopicEffect(topics[name], configs, _distinct(transitions)))
    return effects


def _own_transitions(state: ConfigState) -> Iterator[Transition]:
    """Yield the transitions of a named topic. A deleted override reverts to each broker's own default."""
    old = _values(state.current or {})
    readable = [_values(topic_defaults(configs)) for configs in state.brokers.values() if configs]
    for defaults in readable or [{}]:
        reverts = {key: defaults.get(key, value) for key, value in state.reverts.items()}
        yield Transition(old, {**reverts, **state.sets})


def _inherited_transition(configs: Configs, default: Transition | None, changes: Values) -> Transition:
    """Return a topic's transition on one broker. If its `default` is unknown, another broker's report stands in."""
    overridden = {key for key, config in configs.items() if config.source is ConfigSource.TOPIC}
    if default is None:
        return Transition(_values(configs), _without(changes, overridden))
    relevant = {key: default.old[key] for key in (*configs, *changes) if key in default.old}
    old = {**_values(configs), **_without(relevant, overridden)}
    return Transition(old, _without(default.changed, overridden))


def _values(configs: Configs) -> Values:
    return {key: config.value for key, config in configs.items()}


def _without(values: Values, keys: set[str]) -> Values:
    return {key: value for key, value in values.items() if key not in keys}


def _distinct(transitions: Iterator[Transition]) -> tuple[Transition, ...]:
    distinct: list[Transition] = []
    for transition in transitions:
        if transition not in distinct:
            distinct.append(transition)
    return tuple(distinct)
