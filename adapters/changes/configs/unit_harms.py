"""Finds the limits that are harmful whatever a topic holds now, most of which are numbers in the wrong unit."""

from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import Final

from ktui.adapters.changes.config_units import PURGE_MS, Meant, doubtful_number
from ktui.adapters.changes.configs.effects import (
    TopicEffect,
    Transition,
    default_transitions,
    inherited_changes,
)
from ktui.adapters.changes.configs.record_harms import name_topics
from ktui.adapters.changes.configs.reductions import find_reduction
from ktui.adapters.changes.configs.state import ConfigState
from ktui.adapters.changes.harm_evidence import Unread, read_evidence
from ktui.adapters.changes.harms import Harm, HarmKind
from ktui.adapters.client.client import KafkaClient, known_values
from ktui.adapters.client.leaders import LeaderMap
from ktui.adapters.common.formats import counted
from ktui.adapters.common.parsing.duration_text import format_exact_duration

_TIME: Final = "retention.ms"
_SIZE: Final = "retention.bytes"
_SEGMENT_TIME: Final = "segment.ms"
_MINUTE_MS: Final = 60_000
_YEAR_DAYS: Final = 365
_NEW_TOPICS: Final = ""
"""Stands for the future topics that inherit a broker's value."""


async def read_unit_harms(
    client: KafkaClient, state: ConfigState, effects: Sequence[TopicEffect]
) -> list[Harm]:
    """Return the harms, and read the topic's offsets only if they decide one."""
    harms = list(unit_harms(state, effects, is_empty=False))
    if state.topic is None or harms == (if_empty := list(unit_harms(state, effects, is_empty=True))):
        return harms
    keys = state.topic.topic_partitions
    reading = client.offset_ranges(keys, LeaderMap([state.topic]))
    ranges = await read_evidence(reading, "its offsets", "Describe on the topic")
    if isinstance(ranges, Unread):
        return harms
    empty = [log for log in known_values(ranges).values() if log.first >= log.end]
    return if_empty if len(empty) == len(keys) else harms


def unit_harms(state: ConfigState, effects: Sequence[TopicEffect], *, is_empty: bool) -> Iterator[Harm]:
    """Yield the harms. If the change names a topic that `is_empty`, a retention time with a unit is none."""
    reached: dict[str, Sequence[Transition]] = {one.topic.name: one.transitions for one in effects}
    if state.topic is None:
        defaults = list(default_transitions(state).values())
        reached[_NEW_TOPICS] = defaults or [Transition({}, inherited_changes(state))]
    reductions = {name: found for name, each in reached.items() if (found := find_reduction(each))}
    typed = _typed_values(state)
    bare = {
        key: number
        for key, value in typed.items()
        if not isinstance(value, Meant) and (number := doubtful_number(key, value)) is not None
    }

    def harm(kind: HarmKind, text: str, names: Collection[str]) -> Harm:
        existing = [name for name in names if name != _NEW_TOPICS]
        message = text.format(name_topics(existing) or "every new topic")
        return Harm(kind, message, state.owner.name, () if state.topic else tuple(existing))

    spared = {state.owner.name} if is_empty and isinstance(typed.get(_TIME), Meant) else set()
    times = {
        name: one.time.new
        for name, one in reductions.items()
        if one.time and one.time.new is not None and name not in spared
        if one.purges or one.time.new == bare.get(_TIME)
    }
    if times:
        text = f"Records in {{}} will be permanently deleted once they are {_age(min(times.values()))} old."
        yield harm(HarmKind.LOSE_RECORDS, text + _time_advice(bare.get(_TIME)), times)
    if _SIZE in bare and (names := [name for name, one in reductions.items() if one.size]):
        size = bare[_SIZE]
        advice = (
            f"Write the unit that you mean, such as {size}GiB or {size}B."
            if size
            else "For no limit, use -1."
        )
        text = f"Records in {{}} will be permanently deleted beyond {counted(size, 'byte')} per partition. {advice}"
        yield harm(HarmKind.LOSE_RECORDS, text, names)
    if (time := bare.get(_SEGMENT_TIME)) and (
        names := [n for n, each in reached.items() if _rolls_sooner(each, time)]
    ):
        text = f"Each partition of {{}} can start a segment every {time}ms, and very many segments crash a broker."
        yield harm(HarmKind.SATURATE_BROKERS, text + _time_advice(time), names)


def _typed_values(state: ConfigState) -> Mapping[str, str]:
    """Return the values that the change sets, under the names of topic configs."""
    if state.topic is not None:
        return state.sets
    inherited = inherited_changes(state).items()
    return {key: value for key, value in inherited if value is not None and value in state.sets.values()}


def _rolls_sooner(transitions: Sequence[Transition], time: int) -> bool:
    olds = (one.old.get(_SEGMENT_TIME) or "" for one in transitions if _SEGMENT_TIME in one.changed)
    return any(not old.isdecimal() or int(old) > time for old in olds)


def _age(milliseconds: int) -> str:
    if milliseconds < PURGE_MS:
        return format_exact_duration(milliseconds)
    return f"about {counted(round(milliseconds / _MINUTE_MS), 'minute')}"


def _time_advice(number: int | None) -> str:
    if not number:
        return ""
    longer = format_exact_duration(number * 1000) if number > _YEAR_DAYS else f"{number}d"
    return f" A bare number is in milliseconds. Write the unit that you mean, such as {longer} or {number}ms."
