"""Shares the reads about topics' users among all parts of one plan, and among plans that are made together."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar

from ktui.adapters.changes.admin import AdminClient
from ktui.adapters.changes.known_groups import remembering_groups
from ktui.adapters.changes.operation import PlanContext
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.polling.scope import Scope
from ktui.adapters.topic_users.sources import UserSources

_PLANNING: ContextVar[tuple[PlanContext, Scope, list[UserSources]]] = ContextVar("_PLANNING")
_SHARED: ContextVar[list[UserSources]] = ContextVar("_SHARED")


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


def user_sources(admin: AdminClient, target: ConnectionConfig | None = None) -> UserSources:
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
