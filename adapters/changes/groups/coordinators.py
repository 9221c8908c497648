"""Finds and describes a consumer group before a change, and sends requests to its coordinator."""

import asyncio
from collections.abc import Collection, Mapping, Sequence
from contextlib import suppress
from difflib import get_close_matches
from functools import partial
from typing import Final

from ktui.adapters.changes.change import SubjectKind
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.known_groups import batch_with_group, known_group, remember_groups
from ktui.adapters.changes.optional_reads import UNKNOWN, best_effort
from ktui.adapters.changes.shared_reads import read_together, shared
from ktui.adapters.client.client import Send, before_change
from ktui.adapters.client.connections.codec import ApiKey, supports
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.protocol.error_codes import (
    ErrorCode,
    describe_error_code,
    error_code_name,
    error_for_code,
)
from ktui.adapters.client.retries import MAY_FOLLOW_APPEND, error_codes_in
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.common.errors import (
    AdapterError,
    AuthorizationError,
    NotSupportedError,
    RequestError,
    UnknownOutcomeError,
)
from ktui.adapters.common.formats import counted
from ktui.adapters.common.request_errors import SimilarNameError, kafka_error
from ktui.adapters.common.suggestions import STATUS
from ktui.adapters.groups.history.offsets_topic import OFFSETS
from ktui.adapters.groups.listed_groups import ListedGroups
from ktui.adapters.groups.model import GroupDescription, GroupListing, GroupType
from ktui.adapters.groups.reading import GroupReport, read_groups
from ktui.adapters.groups.requests.group_offsets import hidden_topics
from ktui.frozen import frozen

_NO_COORDINATOR: Final = -1
_NAME_SIMILARITY: Final = 0.75
ACTIVE_GROUP_CODES: Final = frozenset({
    ErrorCode.NON_EMPTY_GROUP, ErrorCode.UNKNOWN_MEMBER_ID, ErrorCode.ILLEGAL_GENERATION,
    ErrorCode.REBALANCE_IN_PROGRESS, ErrorCode.FENCED_MEMBER_EPOCH, ErrorCode.STALE_MEMBER_EPOCH,
})  # fmt: skip
"""The error codes that mean that the group has active members."""


@frozen
class CurrentGroup:
    """A group's description and committed offsets, as its coordinator currently reports them."""

    listed: GroupListing
    seen: GroupDescription
    offsets: Mapping[TopicPartition, int]
    """The committed offsets."""
    is_new: bool = False
    """Whether the group does not exist yet. Committing offsets creates it."""
    unseen: str | None = None
    """The reason why the group may have offsets that were not returned, or None."""
    similar: str | None = None
    """For a new group, the existing group whose name the user may have meant."""

    @property
    def coordinator_text(self) -> str:
        """Return a phrase that names the group's coordinator."""
        if self.is_new:
            return "the broker that will coordinate the group"
        return f"broker {self.listed.coordinator}, the group coordinator"


async def search_groups(admin: BrokerAdmin, names: Collection[str]) -> ListedGroups:
    """Find the named groups. Raises RequestError if one that is not listed may exist without a coordinator.

    Any other unlisted group is absent, unless it has `possible_coordinators`.
    """
    listed = await admin.find_groups(names)
    remember_groups(listed.groups)
    for name in names:
        if (reason := listed.why_unavailable(name)) is not None:
            code = ErrorCode.COORDINATOR_NOT_AVAILABLE
            advice = "Try again." if listed.is_loading(name) else f"Check `{STATUS}`."
            raise RequestError(code, error_code_name(code), f"Cannot read group {name}: {reason}. {advice}")
    return listed


def _not_found_error(name: str, silent: Collection[int], similar: str | None = None) -> RequestError:
    """Return the error for a group that no broker lists. `silent` are the brokers that did not respond."""
    caveat = f" (broker {', '.join(map(str, silent))} did not respond)" if silent else ""
    code = ErrorCode.GROUP_ID_NOT_FOUND
    text = f"Group {name} does not exist, or you are not authorized to describe it{caveat}."
    if similar:
        return SimilarNameError(code, error_code_name(code), f"{text} Did you mean {similar}?")
    return RequestError(code, error_code_name(code), text)


async def _similar_name(name: str, names: Collection[str]) -> str | None:
    """Return the closest of the names, if any is close. Comparing thousands would block the event loop."""
    return next(iter(await asyncio.to_thread(get_close_matches, name, names, 1, _NAME_SIMILARITY)), None)


async def require_group(admin: BrokerAdmin, name: str) -> CurrentGroup:
    """Fetch the members and offsets of an existing group.

    Raises RequestError if the group does not exist, and AuthorizationError if it may not be described.
    """
    if (group := await _describe_known_group(admin, name)) is not None:
        return group
    listed = await search_groups(admin, [name])
    if name not in listed.groups:
        silent = listed.possible_coordinators(name)
        raise _not_found_error(name, silent, None if silent else await _similar_name(name, listed.groups))
    return await describe_group(admin, listed.groups[name])


async def require_groups(admin: BrokerAdmin, names: Sequence[str]) -> list[CurrentGroup]:
    """Fetch several groups like `require_group`, but share one listing among them."""
    return [await describe_group(admin, listed) for listed in await require_listings(admin, names)]


async def require_listings(admin: BrokerAdmin, names: Sequence[str]) -> list[GroupListing]:
    """Find the coordinators of several groups. Raises RequestError if one of the groups does not exist."""
    listed = await search_groups(admin, names)
    for name in names:
        if name not in listed.groups:
            raise _not_found_error(name, listed.possible_coordinators(name))
    return [listed.groups[name] for name in names]


async def fetch_group_or_new(admin: BrokerAdmin, name: str) -> CurrentGroup:
    """Fetch a group's members and offsets, or return a new empty group if no broker can have it."""
    if (group := await _describe_known_group(admin, name)) is not None:
        return group
    listed = await search_groups(admin, [name])
    if name in listed.groups:
        return await describe_group(admin, listed.groups[name])
    if silent := listed.possible_coordinators(name):
        raise _not_found_error(name, silent)
    placeholder = GroupListing(name, _NO_COORDINATOR, GroupType.CLASSIC, "", None)
    similar = await _similar_name(name, listed.groups)
    return CurrentGroup(
        placeholder, GroupDescription(name, "Empty", (), ""), {}, is_new=True, similar=similar
    )


async def _describe_known_group(admin: BrokerAdmin, name: str) -> CurrentGroup | None:
    """Describe a group by its earlier listing. Return None if only a new listing can tell what became of it."""
    listed = known_group(name)
    if listed is None:
        return None
    try:
        group = await describe_group(admin, listed)
    except RequestError:
        return None
    # A coordinator reports a group of another type as dead, like a deleted one.
    return None if group.seen.state == "Dead" else group


async def describe_group(admin: BrokerAdmin, listed: GroupListing) -> CurrentGroup:
    """Read a listed group's members and offsets from its coordinator. Raises AuthorizationError if unreadable."""
    name = listed.name

    async def read(link: Link) -> GroupReport:
        if listed.type is GroupType.SHARE and not await supports(link, ApiKey.DESCRIBE_SHARE_GROUP_OFFSETS):
            raise NotSupportedError(
                f"{name} was not changed: share group offsets require Kafka 4.1 or later."
            )
        group = (await read_groups(link, [listed]))[name]
        if group.has_moved:
            raise error_for_code(
                ErrorCode.NOT_COORDINATOR,
                f"{name} was not changed: its coordinator is moving to another broker. Try again.",
            )
        return group

    response = await _read_with_batch(admin, listed) or await read_from_coordinator(admin, listed, read)
    if response.seen is None or response.offsets is None:
        text = f"{name} was not changed: its members or offsets could not be read ({response.reason})."
        raise AuthorizationError(
            ErrorCode.GROUP_AUTHORIZATION_FAILED, error_code_name(ErrorCode.GROUP_AUTHORIZATION_FAILED), text
        )
    offsets = {key: committed.offset for key, committed in response.offsets.items()}
    return CurrentGroup(
        listed, response.seen, offsets, unseen=response.reason if response.is_partial else None
    )


async def _read_with_batch(admin: BrokerAdmin, listed: GroupListing) -> GroupReport | None:
    """Return the group's part of one read for its whole batch, or None if the group must be read on its own."""
    batch = batch_with_group(listed)
    if len(batch) < 2 or listed.type is GroupType.SHARE:
        return None

    async def read() -> Mapping[str, GroupReport]:
        try:
            reports = await read_from_coordinator(admin, listed, partial(read_groups, groups=batch))
        except RequestError:  # The error may be about any of the groups.
            return {}
        read_together(
            SubjectKind.TOPIC, (topic for one in reports.values() for topic, _ in one.offsets or ())
        )
        return reports

    report = (await shared(("groups", *(one.name for one in batch)), read)).get(listed.name)
    return None if report is None or report.seen is None or report.offsets is None else report


async def may_have_hidden_offsets(admin: BrokerAdmin, there: CurrentGroup) -> bool:
    """Return whether the group may have offsets on topics that the principal may not describe.

    Brokers omit such offsets from their responses. The result is also True if the check fails.
    """
    # This topic always exists, and a principal who may describe it can usually describe all topics.
    request = partial(
        hidden_topics, kind=there.listed.type or GroupType.CLASSIC, group=there.listed.name, topics=[OFFSETS]
    )
    probe = partial(read_from_coordinator, admin, there.listed, request)
    hidden = await best_effort(shared(("hidden offsets", there.listed.type), probe))
    return hidden is UNKNOWN or bool(hidden)


async def reject_hidden_topics(
    admin: BrokerAdmin, there: CurrentGroup, topics: Collection[str], not_done_text: str
) -> None:
    """Raise AuthorizationError if the principal may not describe one of the topics.

    The group would otherwise appear to have no offsets on that topic.
    """
    without_offsets = set(topics) - {topic for topic, _ in there.offsets}
    if not without_offsets:
        return
    group = there.listed
    request = partial(
        hidden_topics, kind=group.type or GroupType.CLASSIC, group=group.name, topics=sorted(without_offsets)
    )
    hidden = await read_from_coordinator(admin, group, request)
    if hidden:
        code = ErrorCode.TOPIC_AUTHORIZATION_FAILED
        names = ", ".join(sorted(hidden))
        text = (
            f"{not_done_text}: you are not authorized to read its offsets on {names}. "
            f"Requires Describe on topic {names}."
        )
        raise AuthorizationError(code, error_code_name(code), text)


async def change_group[T](
    admin: BrokerAdmin,
    api: ApiKey,
    name: str,
    send: Send[T],
    within_s: float,
    *,
    listed: GroupListing | None = None,
) -> T:
    """Send an idempotent change to a group's coordinator, retrying while the coordinator moves.

    Raises `UnknownOutcomeError` if no attempt succeeded and one of them may have been appended to the coordinator's
    log.
    """
    codes: list[int] = []

    async def send_and_note(link: Link) -> T:
        response = await send(link)
        codes.extend(dict.fromkeys(error_codes_in(response)))
        return response

    try:
        response = await send_to_coordinator(admin, api, name, send_and_note, within_s, listed)
    except AdapterError as error:
        if MAY_FOLLOW_APPEND.isdisjoint(codes):
            raise
        reason = str(error).rstrip(".")
    else:
        if MAY_FOLLOW_APPEND.isdisjoint(codes) or 0 in codes:
            return response
        reason = describe_error_code(codes[-1])
    raise UnknownOutcomeError(
        f"The coordinator may have stored the change, but did not confirm it ({reason})."
    )


async def send_to_coordinator[T](
    admin: BrokerAdmin, api: ApiKey, name: str, send: Send[T], within_s: float, listed: GroupListing | None
) -> T:
    """Send a request to the coordinator of a group, which may be a new one. `listed` saves a new listing.

    An existing group is found with ListGroups, because FindCoordinator can block while ZooKeeper is down.
    """
    with suppress(NotSupportedError):  # A server without ListGroups still answers FindCoordinator.
        listed = listed or await before_change(admin.listed_group(name))
    coordinator = None if listed is None else listed.coordinator
    return await admin.client.on_coordinator(api, name, send, coordinator=coordinator, within_s=within_s)


async def read_from_coordinator[T](admin: BrokerAdmin, group: GroupListing, send: Send[T]) -> T:
    """Send a read request to the coordinator of a listed group."""
    return await admin.client.on_coordinator(
        ApiKey.OFFSET_FETCH, group.name, send, coordinator=group.coordinator
    )


def reject_active_group(there: CurrentGroup, not_done: str) -> None:
    """Raise RequestError if the group is active.

    Kafka rejects offset changes for an active group, and its members' commits would overwrite them.
    """
    description = there.seen
    if not description.is_live:
        return
    clients = sorted({member.client_id for member in description.members})
    shown = ", ".join(clients[:3]) + (", …" if len(clients) > 3 else "")
    activity = (
        f"has {counted(len(description.members), 'active member')} ({shown})"
        if description.members
        else f"is in state {description.state}"
    )
    consumers = "the consumer" if len(description.members) == 1 else "the consumers"
    raise kafka_error(
        ErrorCode.NON_EMPTY_GROUP,
        f"{not_done}: the group {activity}. Stop {consumers} first, because offsets can only be changed while the "
        "group is inactive. A consumer that was killed remains a member until its session times out.",
    )


def reject_share_group(there: CurrentGroup, not_done: str) -> None:
    """Raise RequestError for a share group, which stores a different kind of offsets."""
    if there.listed.type is GroupType.SHARE:
        text = f"{not_done}: this operation is not supported for share groups."
        raise kafka_error(ErrorCode.INVALID_REQUEST, text)


def format_group_partition(key: TopicPartition) -> str:
    """Format a topic partition as `orders 3`."""
    return f"{key[0]} {key[1]}"
