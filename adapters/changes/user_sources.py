"""Shares the reads about topics' users among all parts of one plan, and among plans that are made together."""

from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import NamedTuple

from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.known_groups import remembering_groups
from ktui.adapters.changes.operation import PlanContext
from ktui.adapters.changes.shared_reads import MAX_CHECK_AGE_S
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.polling.scope import Scope
from ktui.adapters.topics.users.groups import MAX_TOPICS_TO_FIND, SharedGroupScan
from ktui.adapters.topics.users.sources import UserSources

_PLANNING: ContextVar[tuple[PlanContext, Scope, list[UserSources]]] = ContextVar("_PLANNING")
_SHARED: ContextVar[list[UserSources]] = ContextVar("_SHARED")


class GroupScans(NamedTuple):
    """The scans that the topics of a change share. None means that each topic scans for its own groups."""

    for_plans: SharedGroupScan | None = None
    for_checks: SharedGroupScan | None = None


_GROUP_SCANS: ContextVar[GroupScans] = ContextVar("_GROUP_SCANS")


@contextmanager
def sharing_group_scans(topic_count: int) -> Iterator[None]:
    """Make the plans in the block, and later their checks, scan the groups together if they are for many topics."""
    is_cheaper = topic_count > MAX_TOPICS_TO_FIND
    scans = GroupScans(SharedGroupScan(), SharedGroupScan(MAX_CHECK_AGE_S)) if is_cheaper else GroupScans()
    token = _GROUP_SCANS.set(scans)
    try:
        yield
    finally:
        _GROUP_SCANS.reset(token)


def group_scans() -> GroupScans:
    return _GROUP_SCANS.get(GroupScans())


@contextmanager
def planned_together() -> Iterator[None]:
    """Make all plans in the block share their sources. They must be for one cluster."""
    token = _SHARED.set([])
    try:
        with remembering_groups():
            yield
    finally:
        _SHARED.reset(token)


@contextmanager
def shared_user_sources(context: PlanContext, scope: Scope) -> Iterator[None]:
    """Make `user_sources` return one object within the block. `scope` is what the operation's command reads."""
    token = _PLANNING.set((context, scope, _SHARED.get([])))
    try:
        yield
    finally:
        _PLANNING.reset(token)


def user_sources(admin: BrokerAdmin, target: ConnectionConfig | None = None) -> UserSources:
    """Return the sources of the plan that is being made, or new ones outside of a plan."""
    if (planning := _PLANNING.get(None)) is None:
        return UserSources(admin.client, target or ConnectionConfig())
    context, scope, shared = planning
    if not shared:
        # The console has all topics. A command has none, or only those that its scope names.
        has_all = context.snapshot.is_loaded and not scope.topics
        names = frozenset(topic.name for topic in context.snapshot.topics) if has_all else None
        shared.append(UserSources(admin.client, context.target, names or None))
    return shared[0]
