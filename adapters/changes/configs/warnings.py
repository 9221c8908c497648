"""Warns about the risks of a config change that are not harms, because they cannot be measured or have not struck."""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from typing import Final

from ktui.adapters.changes.configs.broker_names import unknown_keys
from ktui.adapters.changes.configs.effects import TopicEffect, Transition
from ktui.adapters.changes.configs.record_harms import name_topics
from ktui.adapters.changes.configs.reductions import RETENTION_KEYS, settings_of
from ktui.adapters.changes.configs.state import ConfigState
from ktui.adapters.changes.topics.config_risks import REMOTE_STORAGE, ConfigWarning, config_warnings
from ktui.adapters.changes.topics.config_warnings import format_risks
from ktui.adapters.changes.topics.configs import ALL_BROKERS
from ktui.adapters.changes.topics.remote_metadata import remote_metadata_warnings
from ktui.adapters.changes.topics.warnings import min_isr_warning
from ktui.adapters.client.requests.config_values import ConfigSource
from ktui.adapters.client.requests.topic_defaults import PARENTS
from ktui.adapters.cluster.model import MIN_ISR
from ktui.adapters.cluster.topic_names import REMOTE_METADATA_TOPIC
from ktui.adapters.common.formats import name_brokers
from ktui.adapters.common.parsing.duration_text import format_exact_duration
from ktui.adapters.common.suggestions import suggest

_MEASURED: Final = frozenset(
    {*RETENTION_KEYS, *(parent for key in RETENTION_KEYS for parent in PARENTS[key]), REMOTE_STORAGE}
)
"""The configs whose risks are harms if they are real."""
_SAME_ON_ALL_BROKERS: Final = (ConfigSource.TOPIC, ConfigSource.BROKER_DEFAULT)


def change_warnings(
    state: ConfigState,
    effects: Sequence[TopicEffect] | None,
    risks: Sequence[ConfigWarning],
    *,
    is_min_isr_strict: bool | None,
) -> Iterator[str]:
    """Yield the warnings about the topics that the change reaches, about its brokers and about its other risks."""
    if effects is None:
        of_topics = ["The topics that inherit this change could not be checked."]
    elif state.topic is None:
        of_topics = _inheritor_warnings(state, effects, is_min_isr_strict)
    else:
        of_topics = [
            *_min_isr_warnings(effects[0], is_min_isr_strict),
            *_named_topic_warnings(state, effects[0], risks),
        ]
    yield from of_topics
    if state.owner.name == ALL_BROKERS:
        yield from _broker_override_warnings(state)
    if state.current is None:
        yield "The current configs are unknown: DescribeConfigs was denied, returned no configs or got no response."
    for key in unknown_keys(state, state.reverts):
        yield f"No broker lists {key}, so deleting it may change nothing. Check the name."
    unmentioned = [
        one for one in _unmeasured(risks) if not any(text.endswith(one.text) for text in of_topics)
    ]
    yield from format_risks(unmentioned)
    tiering = (state.current or {}).get("remote.log.storage.system.enable")
    if tiering and tiering.value == "true" and any(risk.key == "log.retention.bytes" for risk in risks):
        # Kafka creates the index with its own retention.ms and cleanup.policy, but inherits the size limit.
        yield (
            f"{REMOTE_METADATA_TOPIC} inherits this limit, and tiered topics can lose their remote records once "
            "it is reached. Set retention.bytes=-1 on that topic first."
        )


def _unmeasured(risks: Iterable[ConfigWarning]) -> list[ConfigWarning]:
    return [risk for risk in risks if risk.key not in _MEASURED]


def _min_isr_warnings(effect: TopicEffect, is_min_isr_strict: bool | None) -> list[str]:
    factor = min((len(row.replicas) for row in effect.topic.partitions), default=0)
    values = (settings_of(one.changed).min_isr for one in effect.transitions if MIN_ISR in one.changed)
    texts = (
        min_isr_warning(factor, value, is_min_isr_strict=is_min_isr_strict)
        for value in values
        if factor and value
    )
    return list(dict.fromkeys(filter(None, texts)))


def _named_topic_warnings(
    state: ConfigState, effect: TopicEffect, risks: Sequence[ConfigWarning]
) -> Iterator[str]:
    reverted = [risk.key for risk in risks if risk.key in RETENTION_KEYS and risk.key in state.reverts]
    if reverted and state.unread_brokers:
        yield (
            f"The defaults of {name_brokers(state.unread_brokers)} could not be read. If {', '.join(reverted)} keeps "
            "less there, records will be permanently deleted."
        )
    if any(
        settings_of(one.changed).is_compacted and not settings_of(one.old).is_compacted
        for one in effect.transitions
    ):
        yield "A compacted topic rejects records without a key."
    yield from dict.fromkeys(filter(None, map(_expiry_warning, effect.transitions)))
    if any(risk.removes_records for risk in _unmeasured(risks)):
        yield from remote_metadata_warnings(effect.topic.name)


def _expiry_warning(transition: Transition) -> str | None:
    """Warn that a compacted topic starts to lose keys. Records that are still young make that no harm yet."""
    new = settings_of(transition.new)
    if settings_of(transition.old).has_retention is not False or not new.has_retention:
        return None
    if new.retention_ms is not None and new.retention_ms >= 0:
        limit = f"they are {format_exact_duration(new.retention_ms)} old"
    elif new.retention_bytes is not None and new.retention_bytes >= 0:
        limit = f"their partition exceeds {new.retention_bytes:,} bytes"
    else:
        return None
    return f"Records will be permanently deleted once {limit}, even the latest one of a key."


def _inheritor_warnings(
    state: ConfigState, effects: Sequence[TopicEffect], is_min_isr_strict: bool | None
) -> list[str]:
    """Give a changed broker default the warnings of an override, each with the topics that it applies to."""
    warned: defaultdict[str, list[str]] = defaultdict(list)
    for effect in effects:
        for text in dict.fromkeys(_inherited_risks(state, effect, is_min_isr_strict)):
            warned[text].append(effect.topic.name)
    return [f"{name_topics(sorted(names))}: {text}" for text, names in warned.items()]


def _inherited_risks(
    state: ConfigState, effect: TopicEffect, is_min_isr_strict: bool | None
) -> Iterator[str]:
    if effect.configs is None:
        yield "Not checked, because the topic's configs could not be read."
        return
    yield from _min_isr_warnings(effect, is_min_isr_strict)
    replicas = {broker for row in effect.topic.partitions for broker in row.replicas}
    has_down_broker = state.owner.name == ALL_BROKERS and not replicas <= state.brokers.keys()
    shared = {key: one.value for key, one in effect.configs.items() if one.source in _SAME_ON_ALL_BROKERS}
    for transition in effect.transitions:
        if has_down_broker and any(
            one.removes_records for one in config_warnings(shared, transition.changed)
        ):
            yield "Not checked on a broker that is down, where this may delete records."
        if warning := _expiry_warning(transition):
            yield warning
        for risk in _unmeasured(config_warnings(transition.old, transition.changed)):
            yield risk.text
            if risk.removes_records:
                yield from remote_metadata_warnings(effect.topic.name)


def _broker_override_warnings(state: ConfigState) -> Iterator[str]:
    """Warn about the brokers whose own dynamic value takes precedence over a changed cluster-wide default."""
    yield from (
        f"Broker {broker} overrides {key} and will keep its own value. "
        f"To remove the override, run: {suggest('config', 'delete', '--broker', str(broker), key)}"
        for broker, configs in state.brokers.items()
        for key in (*state.sets, *state.reverts)
        if configs and key in configs and configs[key].source is ConfigSource.BROKER
    )
    if state.unread_brokers:
        yield (
            f"Overrides were not checked on {name_brokers(state.unread_brokers)}, whose configs could not be read. "
            "A broker with an override will keep its own value."
        )
