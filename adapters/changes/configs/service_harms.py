"""Finds the config changes that stop writes, cut off clients, or lose records other than by retention. No I/O."""

from collections.abc import Callable, Iterator, Sequence
from typing import Final

from ktui.adapters.changes.configs.effects import TopicEffect, Transition
from ktui.adapters.changes.configs.record_harms import name_topics
from ktui.adapters.changes.configs.reductions import settings_of
from ktui.adapters.changes.configs.state import ConfigState
from ktui.adapters.changes.harms import Harm, HarmKind
from ktui.adapters.changes.reassignments.batched.verdicts import name_partitions
from ktui.adapters.changes.topics.config_risks import REMOTE_STORAGE
from ktui.adapters.client.requests.config_values import ConfigResourceType
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.cluster.model import MIN_ISR
from ktui.adapters.cluster.partitions import Partition
from ktui.adapters.common.suggestions import STATUS

_LEAST_USABLE: Final = {
    # One entry of the time index.
    "segment.index.bytes": (
        12,
        "Brokers cannot create so small an index, so writes to any new segment will fail",
    ),
    # A batch with one empty record.
    "max.message.bytes": (68, "No record is that small, so every write will be rejected"),
    "segment.bytes": (68, "No batch fits into so small a segment, so every write will be rejected"),
}
_CONNECTION_LIMITS: Final = ("max.connections", "max.connections.per.ip", "max.connection.creation.rate")
_LISTENER_LISTS: Final = ("listeners", "advertised.listeners")


def topic_harms(
    state: ConfigState, effects: Sequence[TopicEffect], *, is_min_isr_strict: bool
) -> Iterator[Harm]:
    """Yield the harms to topics. `is_min_isr_strict` says whether a min ISR above the replica count rejects writes."""

    def harm(kind: HarmKind, key: str, text: str, topics: Sequence[str]) -> Harm:
        inheriting = () if state.topic else tuple(dict.fromkeys(topics))
        return Harm(kind, text, f"{state.owner.name} {key}", inheriting)

    # A topic whose configs cannot be read may override the default.
    effects = [one for one in effects if state.topic or one.configs is not None]
    if short := _partitions(
        effects, lambda change, row: _stops_writes(change, row, is_min_isr_strict=is_min_isr_strict)
    ):
        text = f"{name_partitions(short)} will reject acks=all writes immediately"
        reason = f"because fewer replicas are in sync than the new {MIN_ISR} requires."
        yield harm(HarmKind.STOP_WRITES, MIN_ISR, f"{text}, {reason}", [name for name, _ in short])
    if offline := _partitions(effects, _allows_stale_leader):
        text = (
            f"Offline now: {name_partitions(offline)}. Kafka may elect a stale replica at once, or the first one that "
            f"returns, and lose acknowledged records. Start the brokers that `{STATUS}` names instead, if you can."
        )
        yield harm(HarmKind.LOSE_RECORDS, "unclean", text, [name for name, _ in offline])
    for key, (least, effect) in _LEAST_USABLE.items():
        names = [
            one.topic.name
            for one in effects
            if any(_falls_below(each, key, least) for each in one.transitions)
        ]
        if names:
            yield harm(
                HarmKind.STOP_WRITES, key, f"{key} is below {least}. {effect} in {name_topics(names)}.", names
            )
    for one in effects:
        if any(map(_disables_tiering, one.transitions)):
            text = (
                f"All records of {one.topic.name} in remote storage will be permanently deleted. To keep them and only "
                "stop uploads, set remote.log.copy.disable=true instead."
            )
            yield harm(HarmKind.LOSE_RECORDS, REMOTE_STORAGE, text, [one.topic.name])


def _partitions(
    effects: Sequence[TopicEffect], is_harmed: Callable[[Transition, Partition], bool]
) -> list[TopicPartition]:
    keys = (MIN_ISR, "unclean.leader.election.enable")
    return [
        (effect.topic.name, row.index)
        for effect in effects
        if (changes := [one for one in effect.transitions if not one.changed.keys().isdisjoint(keys)])
        for row in effect.topic.partitions
        if any(is_harmed(change, row) for change in changes)
    ]


def _stops_writes(change: Transition, row: Partition, *, is_min_isr_strict: bool) -> bool:
    def accepts_writes(text: str | None) -> bool:
        needed = _number(text) or 1
        return len(row.isr) >= (needed if is_min_isr_strict else min(needed, len(row.replicas)))

    if row.leader < 0 or MIN_ISR not in change.changed:
        return False
    return accepts_writes(change.old.get(MIN_ISR)) and not accepts_writes(change.changed[MIN_ISR])


def _allows_stale_leader(change: Transition, row: Partition) -> bool:
    # A lone replica has every record that any replica has.
    if row.leader >= 0 or len(row.replicas) == 1:
        return False
    return (
        settings_of(change.new).allows_unclean_election
        and not settings_of(change.old).allows_unclean_election
    )


def _falls_below(change: Transition, key: str, least: int) -> bool:
    old = _number(change.old.get(key))
    new = _number(change.changed.get(key))
    return new is not None and new < least and (old is None or old >= least)


def _disables_tiering(change: Transition) -> bool:
    if REMOTE_STORAGE not in change.changed or _is(change.old.get(REMOTE_STORAGE), "false"):
        return False
    return not _is(change.changed[REMOTE_STORAGE], "true")


def client_harms(state: ConfigState) -> Iterator[Harm]:
    """Yield the harms of broker configs that leave clients no way to connect."""
    if state.owner.kind is not ConfigResourceType.BROKER:
        return
    for key, value in state.sets.items():
        old = [configs[key].value for configs in state.brokers.values() if configs and key in configs]
        is_limit = key in _CONNECTION_LIMITS or key.endswith(tuple(f".{name}" for name in _CONNECTION_LIMITS))
        if is_limit and _number(value) == 0 and {*map(_number, old)} != {0}:
            text = f"With {key}=0, clients cannot open new connections to {state.owner.text}. That may include ktui."
            yield Harm(HarmKind.CUT_OFF_CLIENTS, text, key)
        if key in _LISTENER_LISTS and (
            removed := set().union(*map(_listener_names, old)) - _listener_names(value)
        ):
            text = f"{key} no longer has {', '.join(sorted(removed))}, so its clients cannot reach {state.owner.text}."
            yield Harm(HarmKind.CUT_OFF_CLIENTS, text, key)


def _listener_names(text: str | None) -> set[str]:
    return {item.partition("://")[0].strip().upper() for item in (text or "").split(",") if "://" in item}


def _is(text: str | None, word: str) -> bool:
    return (text or "").strip().lower() == word


def _number(text: str | None) -> int | None:
    try:
        return int(text or "")
    except ValueError:
        return None
