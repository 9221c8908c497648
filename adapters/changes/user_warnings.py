"""Says what a change to a topic does to its users. `groups/readers.py` adds the lag of its consumer groups."""

import time
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Final

from ktui.adapters.changes.operation import PlanContext
from ktui.adapters.changes.optional_reads import optional_timeout_s
from ktui.adapters.changes.user_sources import group_scans, user_sources
from ktui.adapters.client.types import OffsetRange, TopicDescription
from ktui.adapters.cluster.mirror_topics import MirrorLog
from ktui.adapters.common.formats import counted, first_few, plural
from ktui.adapters.common.parsing.timestamps import iso_utc
from ktui.adapters.topics.users.model import Check, Gap, Role, TopicUser, TopicUsers, UserKind
from ktui.adapters.topics.users.names import CHANGELOG, REPARTITION
from ktui.adapters.topics.users.search import UserSearch
from ktui.adapters.topics.users.wording import gap_text, user_name

_MAX_NAMES: Final = 3
_STALE_SYNC_S: Final = 3_600
_LOSSES: Final[Mapping[tuple[UserKind, str | None], str]] = {
    (
        UserKind.STREAMS,
        CHANGELOG,
    ): "The application will lose the state that it restores from the deleted records.",
    (UserKind.STREAMS, REPARTITION): "The application will miss the records that it has not processed yet.",
    (UserKind.MIRROR_MAKER, MirrorLog.POSITIONS): "Without them, it copies its topics again after a restart.",
    (
        UserKind.MIRROR_MAKER,
        MirrorLog.SYNCS,
    ): "Without them, it cannot translate group offsets for a failover.",
    (UserKind.MIRROR_MAKER, MirrorLog.CHECKPOINTS): "Groups need them to resume after a failover.",
    (UserKind.SCHEMA_REGISTRY, "schemas"): "Without them, records that use these schemas cannot be decoded.",
}
_OTHER_LOSS: Final = "It may fail or lose its state without these records."


async def search_users(
    context: PlanContext, topic: TopicDescription, checks: Iterable[Check] = Check
) -> UserSearch:
    """Run a search for the topic's users. It never fails."""
    search = UserSearch(
        user_sources(context.admin, context.target), {topic.name: len(topic.partitions)}, checks
    )
    search.groups.shared = group_scans().for_plans
    await search.run(list(context.identity.brokers), within_s=optional_timeout_s())
    return search


def topic_deletion_warnings(found: TopicUsers, ranges: Mapping[int, OffsetRange] | None) -> Iterator[str]:
    """Yield the warnings for deleting a topic. `ranges` is None if its offsets are unknown."""
    everything = {index: range(part.first, part.end) for index, part in (ranges or {}).items()}
    for user in found.users:
        if user.role is Role.OWNER:
            is_recreated = user.kind is UserKind.STREAMS and user.is_running
            recreation = " It is running, and may recreate the topic empty." if is_recreated else ""
            yield f"{_ownership(user)} {_loss(user)}{recreation}"
        elif _is_mirror(user, Role.CONSUMER):
            yield f"{_mirroring(user)} {_uncopied(user, everything, ranges)}The copy will not be deleted."
        elif _is_mirror(user, Role.PRODUCER):
            yield f"{_copying(user)} MirrorMaker may recreate it, but will not copy the deleted records again."
    if applications := _select(found, UserKind.STREAMS, Role.CONSUMER):
        yield f"This topic is an input of {_names(applications)}. Kafka Streams stops if an input is missing."
    for role, verb in ((Role.PRODUCER, "written"), (Role.CONSUMER, "read")):
        if connectors := _select(found, UserKind.CONNECTOR, role):
            yield f"This topic is {verb} by {_names(connectors)}."
    if subjects := [user.name or "" for user in _select(found, UserKind.SCHEMA_REGISTRY, Role.SCHEMA)]:
        named = f"{plural(len(subjects), 'subject')} {first_few(subjects, _MAX_NAMES)}"
        yield f"Schema Registry will keep {named}, which a new topic with this name would inherit."
    yield from gap_warnings(found.gaps, Check.MIRROR_MAKER, Check.CONNECTORS, Check.SCHEMA_REGISTRY)


def record_deletion_warnings(
    found: TopicUsers, deleted: Mapping[int, range], ranges: Mapping[int, OffsetRange] | None
) -> Iterator[str]:
    """Yield the warnings for deleting these offsets of a topic."""
    for user in found.users:
        if user.role is Role.OWNER:
            yield f"{_ownership(user)} {_loss(user)}"
        elif _is_mirror(user, Role.CONSUMER):
            yield f"{_mirroring(user)} {_uncopied(user, deleted, ranges)}The copy keeps the records that it has."
        elif _is_mirror(user, Role.PRODUCER):
            yield f"{_copying(user)} MirrorMaker will not copy the deleted records again."
    if sinks := _select(found, UserKind.CONNECTOR, Role.CONSUMER):
        yield f"This topic is read by {_names(sinks)}."
    yield from gap_warnings(found.gaps, Check.MIRROR_MAKER, Check.CONNECTORS)


async def read_partition_warnings(context: PlanContext, topic: TopicDescription) -> tuple[str, ...]:
    """Return the warnings for adding partitions to a topic."""
    search = await search_users(context, topic, (Check.GROUPS, Check.MIRROR_MAKER))
    return tuple(_partition_warnings(search.result(topic.name)))


def _partition_warnings(found: TopicUsers) -> Iterator[str]:
    for user in found.users:
        if user.role is Role.OWNER and user.kind is UserKind.STREAMS:
            yield f"{_ownership(user)} Kafka Streams stops if an internal topic has an unexpected partition count."
        elif user.role is Role.OWNER:
            yield f"{_ownership(user)} It may rely on the partition count, or on each key staying in its partition."
        elif _is_mirror(user, Role.CONSUMER):
            yield f"{_mirroring(user)} It will add the partitions to the copy too."
        elif _is_mirror(user, Role.PRODUCER):
            yield f"{_copying(user)} MirrorMaker writes only to the partitions that the source has, so add them there."
    if applications := _select(found, UserKind.STREAMS, Role.CONSUMER):
        yield (
            f"This topic is an input of {_names(applications)}. An application with state or joins stops when the "
            "partition counts of its topics no longer match, and must then be reset."
        )
    if groups := _select(found, UserKind.CONSUMER_GROUP, Role.CONSUMER):
        yield (
            f"This topic is read by {_names(groups)}. With auto.offset.reset=latest, the default, a group skips "
            "the records that are written to a new partition before the group starts to read it."
        )
    yield from gap_warnings(found.gaps, Check.GROUPS, Check.MIRROR_MAKER)


def gap_warnings(gaps: Iterable[Gap], *checks: Check) -> Iterator[str]:
    """Yield one warning that lists those of the checks that could not be made this time."""
    if texts := [gap_text(gap) for gap in gaps if gap.check in checks and not gap.is_permanent]:
        yield f"Could not check {'; '.join(texts)}."


def _select(found: TopicUsers, kind: UserKind, role: Role) -> list[TopicUser]:
    return [user for user in found.users if (user.kind, user.role) == (kind, role)]


def _is_mirror(user: TopicUser, role: Role) -> bool:
    return (user.kind, user.role) == (UserKind.MIRROR_MAKER, role)


def _names(users: Sequence[TopicUser]) -> str:
    return first_few([f"{user_name(user)}{_guess_label(user)}" for user in users], _MAX_NAMES)


def _guess_label(user: TopicUser) -> str:
    return f" (a guess from {user.evidence})" if user.is_guess else ""


def _ownership(user: TopicUser) -> str:
    if user.holds is None:
        return f"This topic is internal to {_names([user])}."
    return f"This topic {'is a' if user.kind is UserKind.STREAMS else 'holds the'} {user.holds} of {_names([user])}."


def _loss(user: TopicUser) -> str:
    return _LOSSES.get((user.kind, user.holds), _OTHER_LOSS)


def _copying(user: TopicUser) -> str:
    return f"This topic is MirrorMaker's copy of a topic on cluster {user.name}{_guess_label(user)}."


def _mirroring(user: TopicUser) -> str:
    """Name the flow. Offset syncs outlive it, so an old one is dated."""
    at_ms = 0 if user.progress is None else user.progress.synced_at_ms
    is_stale = 0 < at_ms < 1000 * (time.time() - _STALE_SYNC_S)
    last = f" (last offset sync at {iso_utc(at_ms)})" if is_stale else ""
    return f"MirrorMaker copies this topic to cluster {user.name}{last}."


def _uncopied(user: TopicUser, deleted: Mapping[int, range], ranges: Mapping[int, OffsetRange] | None) -> str:
    """Return a sentence and a space if some of the deleted records may not have been copied."""
    count = None
    if user.progress is not None and ranges is not None and deleted.keys() <= ranges.keys():
        count = user.progress.uncopied(deleted, {index: part.end for index, part in ranges.items()})
    if count is None:
        return "It is unknown whether the deleted records have been copied. "
    return (
        f"Up to {counted(count, 'record')} may not have been copied yet, and would be lost. " if count else ""
    )
