"""Gives a changed broker default the checks of an override, for each topic that inherits it."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping

from ktui.adapters.changes.operation import PlanContext
from ktui.adapters.changes.topics.config_risks import config_warnings
from ktui.adapters.changes.topics.configs import ALL_BROKERS, ConfigOwner
from ktui.adapters.changes.topics.remote_metadata import remote_metadata_warnings
from ktui.adapters.changes.topics.warnings import min_isr_warning
from ktui.adapters.client.requests.config_values import ConfigSource
from ktui.adapters.client.requests.topic_defaults import PARENTS
from ktui.adapters.cluster.min_isr import min_isr_strictness
from ktui.adapters.common.formats import first_few

_SAME_ON_ALL_BROKERS = (ConfigSource.TOPIC, ConfigSource.BROKER_DEFAULT)


async def inheritor_warnings(
    context: PlanContext, owner: ConfigOwner, defaults: Mapping[str, str | None], min_isr: int
) -> list[str]:
    """Return each warning with the topics that it applies to. An unknown default is None. Raises AdapterError."""
    changes = {key: defaults[parents[0]] for key, parents in PARENTS.items() if parents[0] in defaults}
    if not config_warnings({}, changes):
        return []
    client, is_strict = context.admin.client, min_isr_strictness([context.identity.release])
    topics = await context.admin.describe_topics(sorted(await client.topic_names()))
    keys = sorted({*changes, "cleanup.policy", "retention.ms", "retention.bytes"})
    warned: defaultdict[str | None, list[str]] = defaultdict(list)
    for name, configs in (await client.configs_of_topics(list(topics), keys)).items():
        replicas = [row.replicas for row in topics[name].partitions]
        if not (factors := [len(ids) for ids in replicas if owner.name in (ALL_BROKERS, *map(str, ids))]):
            continue
        if not isinstance(configs, Mapping):
            warned["Not checked, because the topic's configs could not be read."].append(name)
            continue
        overridden = {key for key, config in configs.items() if config.source is ConfigSource.TOPIC}
        if "min.insync.replicas" not in overridden:
            warned[min_isr_warning(min(factors), min_isr, is_strict=is_strict)].append(name)
        inherited = {key: value for key, value in changes.items() if key not in overridden}
        if owner.name == ALL_BROKERS and set().union(*replicas) - context.identity.brokers.keys():
            shared = {key: one.value for key, one in configs.items() if one.source in _SAME_ON_ALL_BROKERS}
            if any(risk.removes_records for risk in config_warnings(shared, inherited)):
                warned["Not checked on a broker that is down, where this may delete records."].append(name)
        for risk in config_warnings({key: config.value for key, config in configs.items()}, inherited):
            for text in (risk.text, *(remote_metadata_warnings(name) if risk.removes_records else ())):
                warned[text].append(name)
    return [f"{first_few(sorted(set(names)), 5)}: {text}" for text, names in warned.items() if text]
