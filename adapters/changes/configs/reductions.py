"""Decides from a topic's old and new configs whether it will keep fewer records. No I/O."""

from collections.abc import Iterable
from math import inf
from typing import Final, NamedTuple

from ktui.adapters.changes.config_units import PURGE_MS
from ktui.adapters.changes.configs.effects import Transition, Values
from ktui.adapters.client.protocol.topic_settings import topic_settings
from ktui.adapters.cluster.topics import TopicSettings
from ktui.frozen import frozen

_POLICY: Final = "cleanup.policy"
_TIME: Final = "retention.ms"
_SIZE: Final = "retention.bytes"
RETENTION_KEYS: Final = (_POLICY, _TIME, _SIZE)


class Lowering(NamedTuple):
    """A limit that gets lower. An old limit that is unknown or has no effect is infinite."""

    old: float
    new: int | None
    """None if the new limit is unknown."""


@frozen
class Reduction:
    """The ways in which a topic will keep fewer records."""

    time: Lowering | None
    size: Lowering | None
    starts_compaction: bool
    is_tiered: bool

    @property
    def purges(self) -> bool:
        return self.time is not None and self.time.new is not None and self.time.new < PURGE_MS


def find_reduction(transitions: Iterable[Transition]) -> Reduction | None:
    """Return the worst case among a topic's brokers, or None if the topic keeps everything that it keeps now."""
    relevant = [one for one in transitions if not one.changed.keys().isdisjoint(RETENTION_KEYS)]
    time = _worst(_lowering(one, _TIME) for one in relevant)
    size = _worst(_lowering(one, _SIZE) for one in relevant)
    starts_compaction = any(map(_starts_compaction, relevant))
    if time is None and size is None and not starts_compaction:
        return None
    return Reduction(time, size, starts_compaction, any(settings_of(one.old).is_tiered for one in relevant))


def settings_of(values: Values) -> TopicSettings:
    return topic_settings({key: value for key, value in values.items() if value is not None})


def _starts_compaction(transition: Transition) -> bool:
    if _POLICY not in transition.changed or settings_of(transition.old).is_compacted:
        return False
    return settings_of(transition.new).is_compacted is not False


def _lowering(transition: Transition, key: str) -> Lowering | None:
    old = settings_of(transition.old)
    new = settings_of(transition.new)
    starts_deleting = _POLICY in transition.changed and not old.has_retention
    if new.has_retention is False or not (starts_deleting or key in transition.changed):
        return None
    before = old.retention_ms if key == _TIME else old.retention_bytes
    after = new.retention_ms if key == _TIME else new.retention_bytes
    kept = inf if starts_deleting or before is None or before < 0 else before
    if after is not None:
        return Lowering(kept, after) if 0 <= after < kept else None
    # Kafka rejects a value that is not a number, and whatever is inherited after a purge keeps more.
    is_invalid = transition.new.get(key) is not None
    return None if is_invalid or (key == _TIME and kept < PURGE_MS) else Lowering(kept, None)


def _worst(lowerings: Iterable[Lowering | None]) -> Lowering | None:
    found = [one for one in lowerings if one is not None]
    if not found:
        return None
    limits = [one.new for one in found if one.new is not None]
    return Lowering(max(one.old for one in found), min(limits) if len(limits) == len(found) else None)
