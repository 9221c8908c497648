"""Derives a topic's effective configs from its overrides and a broker's configs, as Kafka 2.4 to 3.9 do. No I/O.

Source: Kafka's `KafkaConfig.extractLogConfigMap` and `ConfigHelper.createTopicConfigEntry`.
"""

import re
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import replace
from decimal import Decimal
from typing import Final

from ktui.adapters.client.requests.config_values import ConfigSource, ConfigSynonym, ConfigType, ConfigValue
from ktui.adapters.cluster.redaction import is_sensitive

_SAME_NAME: Final = (
    "compression.type", "compression.gzip.level", "compression.lz4.level", "compression.zstd.level",
    "min.insync.replicas", "unclean.leader.election.enable", "confluent.tier.enable",
)  # fmt: skip
_LOG_PREFIX: Final = (
    "cleanup.policy", "index.interval.bytes", "local.retention.bytes", "local.retention.ms",
    "message.downconversion.enable", "message.format.version", "message.timestamp.after.max.ms",
    "message.timestamp.before.max.ms", "message.timestamp.difference.max.ms", "message.timestamp.type",
    "preallocate", "retention.bytes", "segment.bytes",
)  # fmt: skip
_CLEANER_PREFIX: Final = ("delete.retention.ms", "max.compaction.lag.ms", "min.compaction.lag.ms")
PARENTS: Final[Mapping[str, tuple[str, ...]]] = {
    **{key: (key,) for key in _SAME_NAME},
    **{key: (f"log.{key}",) for key in _LOG_PREFIX},
    **{key: (f"log.cleaner.{key}",) for key in _CLEANER_PREFIX},
    "file.delete.delay.ms": ("log.segment.delete.delay.ms",),
    "flush.messages": ("log.flush.interval.messages",),
    "flush.ms": ("log.flush.interval.ms", "log.flush.scheduler.interval.ms"),
    "max.message.bytes": ("message.max.bytes",),
    "min.cleanable.dirty.ratio": ("log.cleaner.min.cleanable.ratio",),
    "retention.ms": ("log.retention.ms", "log.retention.minutes", "log.retention.hours"),
    "segment.index.bytes": ("log.index.size.max.bytes",),
    "segment.jitter.ms": ("log.roll.jitter.ms", "log.roll.jitter.hours"),
    "segment.ms": ("log.roll.ms", "log.roll.hours"),
}
"""The broker configs from which each topic config inherits, in order of precedence."""
_PROTOCOL: Final = "inter.broker.protocol.version"
BROKER_KEYS: Final = (_PROTOCOL, *(parent for parents in PARENTS.values() for parent in parents))

_WITHOUT_PARENT: Final = {
    "leader.replication.throttled.replicas": ((0, 0), "", ConfigType.LIST),
    "follower.replication.throttled.replicas": ((0, 0), "", ConfigType.LIST),
    "remote.storage.enable": ((3, 6), "false", ConfigType.BOOLEAN),
    "remote.log.copy.disable": ((3, 9), "false", ConfigType.BOOLEAN),
    "remote.log.delete.on.disable": ((3, 9), "false", ConfigType.BOOLEAN),
}
"""The first release, default and type of the other topic configs."""
_FORMAT: Final = "message.format.version"
_LAST_FORMAT: Final = "3.0-IV1"
_FULL_VERSIONS: Final = {
    version.partition("-")[0]: version
    for version in (
        "0.10.0-IV1", "0.10.1-IV2", "0.10.2-IV0", "0.11.0-IV2", "1.0-IV0", "1.1-IV0", "2.0-IV1", "2.1-IV2",
        "2.2-IV1", "2.3-IV1", "2.4-IV1", "2.5-IV0", "2.6-IV0", "2.7-IV2", "2.8-IV1", _LAST_FORMAT,
    )
}  # fmt: skip
_UNIT_MS: Final = {"minutes": 60_000, "hours": 3_600_000}
_UNLIMITED: Final = str(2**63 - 1)


def inherited_value(parent: ConfigSynonym | ConfigValue, key: str) -> str | None:
    """Return a parent's value in the unit of `key`. A negative limit is unlimited in any unit."""
    factor = _UNIT_MS.get(parent.name.rpartition(".")[2])
    text = (parent.value or "").strip()
    return str(int(text) * factor) if factor and key.endswith(".ms") and text.isdecimal() else parent.value


def topic_defaults(broker: Mapping[str, ConfigValue]) -> dict[str, ConfigValue]:
    """Return the configs of a topic without overrides, given a broker's `BROKER_KEYS` with their synonyms."""
    defaults = {}
    for key, names in PARENTS.items():
        parents = [broker[name] for name in names if name in broker]
        if (parent := next((each for each in parents if each.value is not None), None)) is not None:
            # Kafka reports the source of the first parent, even if another one supplies the value.
            first = parents[0]
            text = _canonical(key, inherited_value(parent, key) or "")
            defaults[key] = ConfigValue(key, text, first.source, False, False, first.type)
    protocol = broker.get(_PROTOCOL)
    built_in = protocol.synonyms[-1].value if protocol and protocol.synonyms else None
    has_types = any(config.type for config in defaults.values())
    for key, (since, text, kind) in _WITHOUT_PARENT.items():
        if _release(built_in) >= since:
            defaults[key] = ConfigValue(
                key, text, ConfigSource.DEFAULT, False, False, kind if has_types else None
            )
    texts = {key: config.value or "" for key, config in defaults.items()}
    corrections = _corrections(texts, _release(protocol.value if protocol else None))
    return defaults | {key: replace(defaults[key], value=text) for key, text in corrections.items()}


def effective_values(broker: Mapping[str, ConfigValue]) -> dict[str, str | None]:
    """Return a broker's topic defaults by broker config, such as the `log.retention.ms` that its hours amount to."""
    return {PARENTS[key][0]: config.value for key, config in topic_defaults(broker).items() if key in PARENTS}


def with_overrides(
    defaults: Mapping[str, ConfigValue], overrides: Mapping[str, str]
) -> dict[str, ConfigValue]:
    """Return a topic's effective configs. A key without a known default may be a vendor's."""
    configs = dict(defaults)
    for key, text in overrides.items():
        if key in defaults:
            configs[key] = replace(defaults[key], value=_canonical(key, text), source=ConfigSource.TOPIC)
        else:
            is_secret = is_sensitive("topic", key)
            configs[key] = ConfigValue(key, None if is_secret else text, ConfigSource.TOPIC, is_secret, False)
    return configs


def _corrections(texts: Mapping[str, str], protocol: tuple[int, ...]) -> dict[str, str]:
    """Return the values that a broker does not pass on to its topics as they are."""
    corrected = {}
    if texts.get("retention.ms", "").startswith("-"):
        corrected["retention.ms"] = "-1"
    for key in ("message.timestamp.before.max.ms", "message.timestamp.after.max.ms"):
        if texts.get(key) == _UNLIMITED:
            corrected[key] = texts.get("message.timestamp.difference.max.ms", _UNLIMITED)
    if version := texts.get(_FORMAT):
        short = ".".join(version.split(".")[: 3 if version.startswith("0.") else 2])
        corrected[_FORMAT] = _LAST_FORMAT if protocol >= (3, 0) else _FULL_VERSIONS.get(short, short)
    return corrected


def _release(version: str | None) -> tuple[int, ...]:
    return tuple(map(int, re.findall(r"\d{1,4}", version or "")[:2])) or (0, 0)


def _canonical(key: str, text: str) -> str:
    """Return a value as Java prints it after parsing. Znodes keep it as it was typed."""
    text = ",".join(item.strip() for item in text.split(","))
    if text.lower() in ("true", "false"):
        return text.lower()
    with suppress(ValueError):
        if not key.endswith(".ratio"):
            return str(int(text))
        if not 0 < (ratio := float(text)) < 0.001:
            return str(ratio)
        return re.sub(r"^(\d)E", r"\1.0E", f"{Decimal(str(ratio)):E}")
    return text
