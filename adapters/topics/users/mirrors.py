"""Finds the topics that MirrorMaker copies or writes, and the groups that it has checkpoints for."""

import asyncio
from collections import defaultdict
from collections.abc import Callable, Collection, Iterator, Mapping
from dataclasses import replace
from functools import partial
from typing import Any, Final, NamedTuple

from ktui.adapters.client.types import TopicPartition
from ktui.adapters.cluster.mirror_topics import (
    MirrorLog,
    MirrorTopic,
    is_flow_topic,
    parse_mirror_topic,
    remote_topic,
)
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.groups.standby import Checkpointed, GroupActivity
from ktui.adapters.records.decoding.mirror_records import (
    OffsetSync,
    decode_checkpoint,
    decode_position,
    decode_sync,
)
from ktui.adapters.topics.users.model import Check, Gap, MirrorProgress, Role, TopicUser, UserKind
from ktui.adapters.topics.users.names import BY_NAME
from ktui.adapters.topics.users.sources import UserSources
lazy from ktui.adapters.records.reading.compacted_log import CompactedLog, LogEntry, read_compacted

_MAX_RECORDS: Final = 50_000
_MAX_QUICK_RECORDS: Final = 2_000
_DECODERS: Final[Mapping[MirrorLog, Callable[[bytes, bytes], Any]]] = {
    MirrorLog.SYNCS: decode_sync,
    MirrorLog.POSITIONS: decode_position,
    MirrorLog.CHECKPOINTS: decode_checkpoint,
}


class GroupCheckpoints(NamedTuple):
    """The offsets that MirrorMaker commits for a group, if it syncs group offsets."""

    aliases: tuple[str, ...]
    offsets: Mapping[TopicPartition, int]

    def explain(self, committed: Mapping[TopicPartition, int]) -> bool:
        """Return whether MirrorMaker can have made all these commits. A checkpoint that was not read explains none."""
        return Checkpointed(self.aliases[0], self.offsets).is_standby(GroupActivity(committed))


class MirrorScan:
    """One pass over MirrorMaker's internal topics. It keeps what it has found, even if it is cancelled."""

    def __init__(self, sources: UserSources, kinds: Collection[MirrorLog]) -> None:
        self._kinds = _DECODERS.keys() & kinds
        self._sources = sources
        self._names: Collection[str] = ()
        self._aliases: Collection[str] = ()
        self._logs: dict[MirrorTopic, CompactedLog[Any]] = {}
        self._users: defaultdict[str, list[TopicUser]] = defaultdict(list)
        self.gaps: list[Gap] = []

    async def run(self, topic_names: Collection[str]) -> None:
        """Read the internal topics among the names."""
        self._names = topic_names
        found = sorted(
            topic for topic in map(parse_mirror_topic, topic_names) if topic and topic.log in self._kinds
        )
        self._aliases = {topic.alias for topic in found}
        await asyncio.gather(*map(self._read, found))

    def users_of(self, topic: str) -> Iterator[TopicUser]:
        """Yield the flows that use the topic. A flow may be yielded more than once."""
        yield from self._users.get(topic, ())
        for log, alias, separator in self._logs:
            is_named_like_copy = log is not MirrorLog.SYNCS and topic.startswith(
                remote_topic(alias, "", separator)
            )
            if is_named_like_copy and parse_mirror_topic(topic) is None:
                yield _copy(alias, BY_NAME, is_guess=True)

    def checkpoints_of(self, group: str, topics: Collection[str]) -> GroupCheckpoints | None:
        """Return the group's checkpoints on these topics, or None if none was found."""
        found = [
            (internal.alias, entry.value)
            for internal, log in self._logs.items()
            for entry in (log.entries if internal.log is MirrorLog.CHECKPOINTS else ())
            if entry.value.group == group and entry.value.topic in topics
        ]
        offsets = {(one.topic, one.partition): one.downstream for _, one in found}
        return GroupCheckpoints(tuple(sorted({alias for alias, _ in found})), offsets) if found else None

    async def _read(self, internal: MirrorTopic) -> None:
        sources = self._sources
        name = internal.name
        limit = _MAX_QUICK_RECORDS if sources.is_quick else _MAX_RECORDS
        try:
            log = await sources.once(
                name, partial(read_compacted, sources.client, name, _DECODERS[internal.log], limit)
            )
        except AdapterError as error:
            self.gaps.append(Gap(Check.MIRROR_MAKER, f"cannot read {name}: {error}"))
            return
        if not log.is_complete:
            self.gaps.append(Gap(Check.MIRROR_MAKER, f"only the start and the end of {name} were read"))
        self._logs[internal] = log
        if log.entries:
            owner = TopicUser(UserKind.MIRROR_MAKER, Role.OWNER, internal.alias, "the topic's records")
            self._users[name].append(replace(owner, holds=internal.log.value))
        for topic, user in self._find_users(internal, log):
            if not is_flow_topic(topic, self._aliases):
                self._users[topic].append(user)

    def _find_users(self, internal: MirrorTopic, log: CompactedLog[Any]) -> Iterator[tuple[str, TopicUser]]:
        """Yield each topic that one internal topic names, with MirrorMaker's use of it."""
        by_topic: defaultdict[str, list[LogEntry[Any]]] = defaultdict(list)
        for entry in log.entries:
            by_topic[entry.value.topic].append(entry)
        alias = internal.alias
        evidence = f"{internal.log} in {internal.name}"
        for topic, entries in by_topic.items():
            if internal.log is MirrorLog.SYNCS:
                progress = _progress(entries, is_complete=log.is_complete)
                yield (
                    topic,
                    TopicUser(UserKind.MIRROR_MAKER, Role.CONSUMER, alias, evidence, progress=progress),
                )
            elif internal.log is MirrorLog.CHECKPOINTS:
                yield topic, _copy(alias, evidence)
            elif (copy := remote_topic(alias, topic)) in self._names:
                yield copy, _copy(alias, evidence)
            else:  # IdentityReplicationPolicy keeps the name, but the copy may also have been deleted.
                yield topic, _copy(alias, f"{evidence} for a topic with the same name", is_guess=True)


def _copy(alias: str, evidence: str, *, is_guess: bool = False) -> TopicUser:
    return TopicUser(UserKind.MIRROR_MAKER, Role.PRODUCER, alias, evidence, is_guess)


def _progress(syncs: Collection[LogEntry[OffsetSync]], *, is_complete: bool) -> MirrorProgress:
    """Return the progress that the last written syncs show. Offsets go backwards after a crash."""
    next_offsets = {sync.value.partition: sync.value.upstream + 1 for sync in syncs if sync.is_latest}
    return MirrorProgress(next_offsets, max(sync.timestamp_ms for sync in syncs), is_complete)
