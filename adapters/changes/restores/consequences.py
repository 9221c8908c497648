"""Describes what a restore means for the topic's consumers and for its timestamp type."""

from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import Final

from ktui.adapters.changes.restores.request import LOG_APPEND_TIME, TIMESTAMP_TYPE, RestoreTopic
from ktui.adapters.topics.backups.group_offsets import TopicGroups
from ktui.adapters.topics.backups.verification import VerifiedBackup

_MAX_NAMED_GROUPS: Final = 10


def group_names(names: Collection[str]) -> str:
    """Return the first few names as a list for a sentence."""
    more = ", …" if len(names) > _MAX_NAMED_GROUPS else ""
    return ", ".join(list(names)[:_MAX_NAMED_GROUPS]) + more


def offset_warnings(backup: VerifiedBackup, topic: str, ends: Sequence[int]) -> Iterator[str]:
    """Warn about offsets that are stored outside any group. `ends` are the target's end offsets."""
    partitions = zip(backup.header.partitions, backup.trailer.records, ends, strict=True)
    for index, (source, count, start) in enumerate(partitions):
        if (source.start, source.end) != (start, start + count):
            yield (
                f"Offsets change: partition {index} will start at {start:,} and end at {start + count:,}, instead "
                f"of {source.start:,} and {source.end:,}. Offsets that are stored outside a group, such as Flink "
                "or Spark checkpoints, become invalid."
            )
            break
    if topic.endswith("-changelog"):
        yield (
            "The name suggests a Kafka Streams changelog. Clear the application's state directories before it "
            "starts, because their checkpoints refer to the old offsets."
        )


def skipped_group_warnings(change: RestoreTopic, current: TopicGroups, ends: Sequence[int]) -> Iterator[str]:
    """Say where the groups that are not restored will continue. `current` has the offsets on the target."""
    assert change.backup is not None
    selected = set(change.selected_groups)
    topic = change.topic
    kept = {name: offsets for name, offsets in sorted(current.offsets.items()) if name not in selected}
    ahead = [name for name, offsets in kept.items() if _is_ahead(offsets, ends)]
    if not_ahead := [name for name in kept if name not in ahead]:
        yield f"Groups that keep their offsets on {topic} will read all restored records: {group_names(not_ahead)}."
    if ahead:
        yield f"Groups whose offsets are past the end of {topic} may skip restored records: {group_names(ahead)}."
    if current.errors:
        yield (
            f"Some groups could not be read ({current.errors[0].rstrip('.')}). A group that keeps its offsets on "
            f"{topic} will read all restored records."
        )
    elif others := [
        name for name in change.backup.header.groups if name not in selected and name not in kept
    ]:
        yield (
            f"Skipped groups have no offsets on {topic}, so auto.offset.reset decides whether they read all "
            f"restored records or none: {group_names(others)}."
        )


def restored_group_warnings(
    change: RestoreTopic, name: str, current: Mapping[int, int], ends: Sequence[int]
) -> Iterator[str]:
    """Say which of a restored group's `current` offsets on the target are replaced, and which are kept."""
    assert change.backup is not None
    stored = change.backup.header.groups[name]
    topic = change.topic
    kept = {index: offset for index, offset in current.items() if index not in stored}
    if replaced := current.keys() - kept.keys():
        where = _partition_names(topic, replaced) if kept else topic
        yield f"The current offsets of {name} on {where} will be replaced."
    if kept:
        yield f"{name} keeps its current offsets on {_partition_names(topic, kept)}, because the backup has none."
    if ahead := [index for index, end in enumerate(ends) if kept.get(index, 0) > end]:
        yield (
            f"{name} may skip restored records, because its offsets are past the end of "
            f"{_partition_names(topic, ahead)}. Reset them to the earliest offset after the restore."
        )


def _partition_names(topic: str, indexes: Collection[int]) -> str:
    return group_names([f"{topic}-{index}" for index in sorted(indexes)])


def _is_ahead(offsets: Mapping[int, int], ends: Sequence[int]) -> bool:
    return any(offsets.get(index, 0) > end for index, end in enumerate(ends))


def loses_append_time(change: RestoreTopic, configs: Mapping[str, str]) -> bool:
    """Return whether an existing target with these configs lacks the LogAppendTime that the source had."""
    assert change.backup is not None
    wanted = {**change.backup.header.effective_configs, **change.configs}.get(TIMESTAMP_TYPE)
    return wanted == LOG_APPEND_TIME != configs.get(TIMESTAMP_TYPE)


def append_time_advice(change: RestoreTopic) -> str:
    """Return the advice on switching the target to LogAppendTime."""
    command = change.config_command(f"{TIMESTAMP_TYPE}={LOG_APPEND_TIME}")
    return f"Once the records are restored, run `{command}`."
