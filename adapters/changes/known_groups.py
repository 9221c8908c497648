"""Lets the changes to many groups share one listing, which would otherwise cost as much as all groups for each."""

from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from contextvars import ContextVar

from ktui.adapters.changes.change import SubjectKind
from ktui.adapters.changes.shared_reads import batch_of
lazy from ktui.adapters.groups.model import GroupListing

_KNOWN: ContextVar[dict[str, GroupListing]] = ContextVar("_KNOWN")


@contextmanager
def remembering_groups() -> Iterator[None]:
    """Remember the groups that are listed in the block, which must be for one cluster."""
    token = _KNOWN.set(_KNOWN.get({}))
    try:
        yield
    finally:
        _KNOWN.reset(token)


def remember_groups(groups: Mapping[str, GroupListing]) -> None:
    _KNOWN.get({}).update(groups)


def known_group(name: str) -> GroupListing | None:
    """Return a group's earlier listing. It only says where to ask: the group may have moved, changed or gone since."""
    return _KNOWN.get({}).get(name)


def batch_with_group(listed: GroupListing) -> list[GroupListing]:
    """Return the groups of the current batch that one request can read with this one, or [] if it is in no batch."""
    if known_group(listed.name) != listed:
        return []
    others = filter(None, map(known_group, batch_of(SubjectKind.GROUP, listed.name)))
    return [one for one in others if one.coordinator == listed.coordinator and one.type is listed.type]
