"""The topic and broker config changes that can remove records or stop writes.

`tests/integration/test_config_risks.py` compares this table with Kafka's own config definitions, and lists the
configs that need no warning.
"""

import re
from collections.abc import Callable, Iterator, Mapping
from decimal import Decimal
from typing import Final, NamedTuple

from ktui.adapters.client.protocol.topic_settings import BROKER_NAMES
from ktui.adapters.cluster.config_comparison import normalize_config_value
from ktui.adapters.cluster.topics import TopicSettings
from ktui.adapters.common.formats import counted
from ktui.adapters.common.parsing.duration_text import format_exact_duration

REMOTE_STORAGE: Final = "remote.storage.enable"
_POLICY: Final = "cleanup.policy"
_LISTENER_PREFIX: Final = re.compile(r"^listener\.name\.[^.]+\.(?:[^.]+\.(?=sasl\.))?")
_TOPIC_NAMES: Final = {
    **{key: name for key, (name, _) in BROKER_NAMES.items()},
    "message.max.bytes": "max.message.bytes",
    "log.cleaner.delete.retention.ms": "delete.retention.ms",
    "log.cleaner.max.compaction.lag.ms": "max.compaction.lag.ms",
    "log.cleaner.min.compaction.lag.ms": "min.compaction.lag.ms",
    "log.cleaner.min.cleanable.ratio": "min.cleanable.dirty.ratio",
    "log.index.size.max.bytes": "segment.index.bytes",
    "log.roll.ms": "segment.ms",
    "log.roll.jitter.ms": "segment.jitter.ms",
}
"""The topic config that inherits each broker config. Other names differ only by the prefix `log.`."""

type _Test = Callable[[str | None, str | None], bool]
"""A function that says whether going from an old to a new value is risky. None is an unknown value."""


def _limit(text: str | None) -> Decimal | None:
    """Parse a limit, in which any negative number means unlimited. Returns None for anything but a number."""
    value = normalize_config_value(text or "")[0]
    if not isinstance(value, Decimal):
        return None
    return Decimal("Infinity") if value < 0 else value


def _lowered(old: str | None, new: str | None) -> bool:
    before = _limit(old)
    after = _limit(new)
    return after is None or (after.is_finite() and (before is None or after < before))


def _raised(old: str | None, new: str | None) -> bool:
    return _lowered(new, old)


def _changed(old: str | None, new: str | None) -> bool:
    return old is None or new is None or normalize_config_value(old) != normalize_config_value(new)


def _unless(safe: str) -> _Test:
    """Return a test that accepts only the safe value and the current one."""
    return lambda old, new: _changed(safe, new) and _changed(old, new)


class _Risk(NamedTuple):
    applies: _Test
    text: str
    removes_records: bool = False
    policy: str | None = None
    """The cleanup policy without which the config has no effect."""


_TIMESTAMP_LIMIT: Final = _Risk(
    _lowered, "Records whose timestamps are further from the broker's clock will be rejected."
)
_EARLIER_COMPACTION: Final = _Risk(
    _lowered, "A lower value lets compaction remove each key's older records sooner.", True, "compact"
)
_SMALL_SEGMENTS: Final = (
    "Smaller segments let retention and compaction remove records sooner, and very many can crash a broker."
)
_SEGMENT_SIZE: Final = _Risk(
    _lowered, f"{_SMALL_SEGMENTS} A batch that exceeds a segment will be rejected.", True
)
_TIME_INDEX_ENTRY_BYTES: Final = 12
_UNUSABLE_INDEX: Final = _Risk(
    _changed,
    f"Brokers cannot create an index below {_TIME_INDEX_ENTRY_BYTES} bytes, so writes to any new segment will fail "
    "although the partition looks healthy.",
    True,
)
_CONNECTION_LIMIT: Final = _Risk(
    _lowered, "Clients beyond this limit cannot connect, so their writes may fail."
)
_SECURITY: Final = _Risk(_changed, "Clients and brokers that rely on the current value may lose access.")
_RISKS: Final = {
    _POLICY: _Risk(
        _unless(""),
        "Changing the cleanup policy may permanently delete or compact old records. A compacted topic rejects "
        "records without a key.",
        True,
    ),
    "retention.ms": _Risk(
        _lowered, "Records older than the new limit will be permanently deleted.", True, "delete"
    ),
    "retention.bytes": _Risk(
        _lowered, "The oldest records beyond the new size limit will be permanently deleted.", True, "delete"
    ),
    REMOTE_STORAGE: _Risk(
        _unless("true"),
        "All records in remote storage will be permanently deleted. To keep them and only stop uploads, set "
        "remote.log.copy.disable=true instead.",
        True,
    ),
    "remote.log.delete.on.disable": _Risk(
        _unless("false"),
        "If this is true, turning tiered storage off permanently deletes all remote records.",
    ),
    "remote.log.copy.disable": _Risk(
        _unless("false"),
        "Without uploads, new records stay on the brokers' disks until they expire, and may fill them.",
    ),
    "remote.log.manager.copy.max.bytes.per.second": _Risk(
        _lowered, "If uploads are slower than producers, the brokers' disks will fill up."
    ),
    "delete.retention.ms": _Risk(
        _lowered,
        "A consumer that lags by more than this may miss tombstones and keep deleted keys.",
        True,
        "compact",
    ),
    "min.compaction.lag.ms": _EARLIER_COMPACTION,
    "max.compaction.lag.ms": _EARLIER_COMPACTION,
    "min.cleanable.dirty.ratio": _EARLIER_COMPACTION,
    "segment.bytes": _SEGMENT_SIZE,
    "internal.segment.bytes": _SEGMENT_SIZE,
    "segment.ms": _Risk(_lowered, _SMALL_SEGMENTS, True),
    "segment.index.bytes": _Risk(_lowered, _SMALL_SEGMENTS, True),
    "segment.jitter.ms": _Risk(_raised, _SMALL_SEGMENTS, True),
    "message.timestamp.type": _Risk(
        _unless("LogAppendTime"),
        "With CreateTime, new records with old timestamps may be deleted at once, and those outside the timestamp "
        "limits will be rejected.",
        True,
    ),
    "message.timestamp.after.max.ms": _TIMESTAMP_LIMIT,
    "message.timestamp.before.max.ms": _TIMESTAMP_LIMIT,
    "message.timestamp.difference.max.ms": _TIMESTAMP_LIMIT,
    "message.format.version": _Risk(
        _changed, "Formats before 0.11 reject idempotent and transactional writes."
    ),
    "min.insync.replicas": _Risk(
        _changed,
        "Writes with acks=all will be rejected whenever the ISR is smaller than this value. With 1, one broker "
        "failure can lose acknowledged records.",
    ),
    "unclean.leader.election.enable": _Risk(
        _unless("false"), "An unclean leader election can lose acknowledged records.", True
    ),
    "max.message.bytes": _Risk(
        _changed, "Larger records will be rejected. Consumers must be able to fetch records of this size."
    ),
    "max.decompressed.message.bytes": _Risk(
        _lowered,
        "Larger records will be rejected. If any are stored already, compaction and lookups by time will fail.",
    ),
    "compression.type": _Risk(
        _unless("producer"),
        "A batch that exceeds max.message.bytes after the broker recompresses it will be rejected.",
    ),
    "errors.deadletterqueue.group.enable": _Risk(
        _unless("true"), "Share groups will be unable to write their undeliverable records to this topic."
    ),
    "errors.deadletterqueue.auto.create.topics.enable": _Risk(
        _unless("true"), "Share groups cannot write to a dead-letter topic that does not exist yet."
    ),
    "errors.deadletterqueue.topic.name.prefix": _Risk(
        _unless(""), "Share groups cannot write to dead-letter topics without this prefix."
    ),
    "producer.id.expiration.ms": _Risk(
        _lowered, "Producers that pause for longer may fail or write duplicates."
    ),
    "cordoned.log.dirs": _Risk(
        # Deleting the override is the usual way to uncordon.
        lambda old, new: new is not None and _unless("")(old, new),
        "Cordoned directories get no new replicas, so creating topics or partitions may fail.",
    ),
    "max.connections": _CONNECTION_LIMIT,
    "max.connections.per.ip": _CONNECTION_LIMIT,
    "max.connection.creation.rate": _CONNECTION_LIMIT,
    "max.connections.per.ip.overrides": _CONNECTION_LIMIT._replace(applies=_changed),
    "listeners": _SECURITY,
    "advertised.listeners": _SECURITY,
    "listener.security.protocol.map": _SECURITY,
    "principal.builder.class": _SECURITY,
    "config.providers": _SECURITY,
}


class ConfigWarning(NamedTuple):
    """The possible harm of changing one config."""

    key: str
    text: str
    removes_records: bool


def config_warnings(
    current: Mapping[str, str | None], changes: Mapping[str, str | None]
) -> list[ConfigWarning]:
    """Return a warning for each change that is not known to be harmless.

    An unknown value is None, such as the one that a config inherits once its override is deleted.
    """
    policy = changes.get(_POLICY, current.get(_POLICY))
    policies = TopicSettings(cleanup_policy=policy).policies
    warnings = []
    for key, new in changes.items():
        risk = _find_risk(key, new)
        if risk is None or (risk.policy and policy is not None and risk.policy not in policies):
            continue
        if risk.applies(current.get(key), new):
            text = _retention_text(key, new) or risk.text
            if key == _POLICY:
                text = " ".join((*_activated_limits(current, changes), text))
            warnings.append(ConfigWarning(key, text, risk.removes_records))
    return warnings


def _activated_limits(current: Mapping[str, str | None], changes: Mapping[str, str | None]) -> Iterator[str]:
    """Describe the retention limits that have had no effect so far, and that a new cleanup policy enforces."""
    old, new = (TopicSettings(cleanup_policy=side.get(_POLICY)).has_retention for side in (current, changes))
    if old is not False or new is False:
        return
    condition = " if the inherited policy includes delete" if new is None else ""
    for key in ("retention.ms", "retention.bytes"):
        if text := _retention_text(key, changes.get(key, current.get(key))):
            yield f"{key} takes effect{condition}: {text}"


def _find_risk(key: str, value: str | None) -> _Risk | None:
    name = _TOPIC_NAMES.get(key) or _LISTENER_PREFIX.sub("", key).removeprefix("log.")
    if name == "segment.index.bytes" and (size := _limit(value)) and size < _TIME_INDEX_ENTRY_BYTES:
        return _UNUSABLE_INDEX
    return _SECURITY if name.startswith(("ssl.", "sasl.")) else _RISKS.get(name)


def _retention_text(key: str, value: str | None) -> str | None:
    """Spell out a new retention limit, so that a user who types 7 for a week sees that it means 7 ms."""
    name, factor = BROKER_NAMES.get(key, (key, 1))
    if value is None or not (value.isascii() and value.isdigit()):
        return None
    if name == "retention.ms":
        return f"Records older than {format_exact_duration(int(value) * factor)} will be permanently deleted."
    if name == "retention.bytes":
        size = counted(int(value), "byte")
        return f"The oldest records beyond {size} per partition will be permanently deleted."
    return None
