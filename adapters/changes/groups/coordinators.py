"""Groups as those who change them need them: where a group is kept, who is in it, and the way to its coordinator."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Awaitable, Callable, Collection, Mapping, Sequence
from functools import partial
from typing import Final, TypeVar

from ktui.adapters.changes.admin import AdminClient
from ktui.adapters.changes.extras import UNKNOWN, best_effort
from ktui.adapters.changes.topic_checks import counted
from ktui.adapters.client.client import before_change
from ktui.adapters.client.connections.link import Lane, Link
from ktui.adapters.client.protocol.error_codes import ErrorCode, name_of
from ktui.adapters.client.requests.change_result import ChangeResult
from ktui.adapters.client.requests.find_coordinator import find_coordinator
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.common.errors import AuthorizationError, ConnectFailed, RequestError, WrongCluster
from ktui.adapters.groups.model import GroupDescription, GroupListed, GroupType
from ktui.adapters.groups.past.partition_of import OFFSETS
from ktui.adapters.groups.reading import read_groups
from ktui.adapters.groups.requests.group_offsets import hidden_topics
from ktui.adapters.groups.requests.list_groups import list_groups
from ktui.frozen import frozen

T = TypeVar("T")
_PAUSE_S: Final = 0.3
_NOBODY: Final = -1
_ELSEWHERE: Final = frozenset(
    {ErrorCode.COORDINATOR_LOAD_IN_PROGRESS, ErrorCode.COORDINATOR_NOT_AVAILABLE, ErrorCode.NOT_COORDINATOR}
)
LIVE: Final = frozenset({
    ErrorCode.NON_EMPTY_GROUP, ErrorCode.UNKNOWN_MEMBER_ID, ErrorCode.ILLEGAL_GENERATION,
    ErrorCode.REBALANCE_IN_PROGRESS, ErrorCode.FENCED_MEMBER_EPOCH, ErrorCode.STALE_MEMBER_EPOCH,
})  # fmt: skip
"""Codes that say: the group has members by now."""


@frozen
class GroupThere:
    """A group as its coordinator tells of it now."""

    listed: GroupListed
    seen: GroupDescription
    offsets: Mapping[TopicPartition, int]
    """Committed ones."""
    is_new: bool = False
    """It does not exist: it will when offsets are committed for it."""
    unseen: str | None = None
    """Why it may have offsets that are not told."""

    @property
    def coordinator_text(self) -> str:
        if self.is_new:
            return "the broker that will be the coordinator of the group"
        return f"broker {self.listed.coordinator}, the coordinator of the group"


async def find_group(admin: AdminClient, name: str) -> GroupListed:
    """Who keeps it. Raises RequestError if there is none of that name."""
    group, silent = await _look_for(admin, name)
    if group is not None:
        return group
    doubt = f" (broker {', '.join(map(str, silent))} did not answer)" if silent else ""
    code = ErrorCode.GROUP_ID_NOT_FOUND
    text = f"There is no group {name}, or this principal may not Describe it{doubt}."
    raise RequestError(code, name_of(code), text)


async def _look_for(admin: AdminClient, name: str) -> tuple[GroupListed | None, list[int]]:
    """The group as one of the brokers lists it, asked all at once, and the brokers that did not answer."""
    brokers = list((await admin.identity()).brokers)
    mismatches: list[WrongCluster] = []

    async def groups_of(broker: int) -> Sequence[GroupListed]:
        try:
            return await admin.at_broker(broker, partial(list_groups, broker=broker), Lane.GROUPS)
        except WrongCluster as mismatch:
            mismatches.append(mismatch)
            raise

    told = await asyncio.gather(*(best_effort(groups_of(broker)) for broker in brokers))
    if mismatches:  # This is the true reason, and "there is no such group" would hide it.
        raise mismatches[0]
    for groups in told:
        for group in () if groups is UNKNOWN else groups:
            if group.name == name:
                return group, []
    return None, [broker for broker, groups in zip(brokers, told, strict=True) if groups is UNKNOWN]


async def group_there(admin: AdminClient, name: str) -> GroupThere:
    """Raises RequestError if there is no such group; AuthorizationError when it may not be seen."""
    return await _described(admin, await find_group(admin, name))


async def group_there_or_new(admin: AdminClient, name: str) -> GroupThere:
    """As `group_there`; a group that no broker knows is new, if all of them answered."""
    listed, silent = await _look_for(admin, name)
    if listed is not None:
        return await _described(admin, listed)
    if silent:
        return await group_there(admin, name)
    unborn = GroupListed(name, _NOBODY, GroupType.CLASSIC, "", None)
    return GroupThere(unborn, GroupDescription(name, "Empty", (), ""), {}, is_new=True)


async def _described(admin: AdminClient, listed: GroupListed) -> GroupThere:
    name = listed.name
    told = (await admin.at_broker(listed.coordinator, lambda link: read_groups(link, [listed]), Lane.GROUPS))[
        name
    ]
    if told.seen is None or told.offsets is None:
        text = f"{name} was not changed: its members or offsets could not be read ({told.reason})."
        raise AuthorizationError(
            ErrorCode.GROUP_AUTHORIZATION_FAILED, name_of(ErrorCode.GROUP_AUTHORIZATION_FAILED), text
        )
    offsets = {key: committed.offset for key, committed in told.offsets.items()}
    return GroupThere(listed, told.seen, offsets, unseen=told.reason if told.is_partial else None)


async def may_have_more(admin: AdminClient, there: GroupThere) -> bool:
    """Whether it may have offsets on topics that this principal may not describe; nobody tells them.

    So it may where that cannot be found out.
    """
    # Whoever may describe this one may mostly describe all, and it surely exists.
    ask = partial(
        hidden_topics, kind=there.listed.type or GroupType.CLASSIC, group=there.listed.name, topics=[OFFSETS]
    )
    told = await best_effort(admin.at_broker(there.listed.coordinator, ask, Lane.GROUPS))
    return told is UNKNOWN or bool(told)


async def refuse_hidden(admin: AdminClient, there: GroupThere, topics: Collection[str], undone: str) -> None:
    """Raises RequestError if a topic may not be described: it looks as if the group had no offsets there."""
    asked = set(topics) - {topic for topic, _ in there.offsets}
    if not asked:
        return
    group = there.listed
    ask = partial(hidden_topics, kind=group.type or GroupType.CLASSIC, group=group.name, topics=sorted(asked))
    hidden = await admin.at_broker(group.coordinator, ask, Lane.GROUPS)
    if hidden:
        code, names = ErrorCode.TOPIC_AUTHORIZATION_FAILED, ", ".join(sorted(hidden))
        text = f"{undone}: its offsets on {names} are not told; needs Describe on topic {names}."
        raise AuthorizationError(code, name_of(code), text)


async def at_coordinator(
    admin: AdminClient,
    name: str,
    send: Callable[[Link], Awaitable[T]],
    codes: Callable[[T], set[int]],
    wait_s: float,
) -> T:
    """Let `send` use a link to the coordinator, looked for again while it moves or loads.

    `codes`: those in an answer. What was sent and had no answer is not sent again.
    """
    deadline = time.monotonic() + wait_s
    while True:
        is_last = time.monotonic() + _PAUSE_S > deadline
        try:
            told = await admin.at_broker(await before_change(_coordinator(admin, name)), send)
        except ConnectFailed as failure:
            if is_last or not failure.is_retriable:
                raise
        except RequestError as refused:
            if is_last or refused.code not in _ELSEWHERE:
                raise
        else:
            if is_last or not codes(told) & _ELSEWHERE:
                return told
        await asyncio.sleep(_PAUSE_S)


async def _coordinator(admin: AdminClient, name: str) -> int:
    """Its id, also for a group that does not exist yet."""
    listed, _ = await _look_for(admin, name)
    if listed is not None:
        return listed.coordinator
    return await admin.at_any(partial(find_coordinator, group=name))


def refuse_live(there: GroupThere, undone: str) -> None:
    """RequestError while members are there: what they commit would undo it, and Kafka does not take it."""
    seen = there.seen
    if not seen.is_live:
        return
    clients = sorted({member.client_id for member in seen.members})
    shown = ", ".join(clients[:3]) + (", …" if len(clients) > 3 else "")
    who = f"{counted(len(seen.members), 'member')} now ({shown})" if seen.members else f"state {seen.state}"
    them = "it" if len(seen.members) == 1 else "them"
    raise RequestError(
        ErrorCode.NON_EMPTY_GROUP,
        name_of(ErrorCode.NON_EMPTY_GROUP),
        f"{undone}: it has {who}; stop {them} first. Offsets can be changed only while nobody reads. "
        "A member that was killed stays until its session times out.",
    )


def refuse_share(there: GroupThere, undone: str) -> None:
    """A share group keeps another kind of offsets."""
    if there.listed.type is GroupType.SHARE:
        text = f"{undone}: it is a share group, whose offsets are of another kind."
        raise RequestError(ErrorCode.INVALID_REQUEST, name_of(ErrorCode.INVALID_REQUEST), text)


def code_set(told: Mapping[TopicPartition, ChangeResult]) -> set[int]:
    return {one.code for one in told.values()}


def part_text(key: TopicPartition) -> str:
    return f"{key[0]} {key[1]}"
