"""Encoding and decoding of the groups, connectors and problems snapshots.

Each snapshot is stored as its lists, plus a header with its remaining fields.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import partial
from operator import attrgetter
from typing import Any, Final

from ktui.adapters.cluster.model import Fault
from ktui.adapters.common.errors import ProtocolError
from ktui.adapters.connectors.model import Connector, ConnectorsView
from ktui.adapters.groups.model import GroupListed
from ktui.adapters.groups.view import GroupsView
from ktui.adapters.live.picture import ClusterPicture
from ktui.adapters.problems.book import NOT_LOOKED, ProblemsView
from ktui.adapters.problems.model import Problem
from ktui.adapters.recordings.payload import Blobs
from ktui.adapters.recordings.plain import from_plain, to_plain
from ktui.adapters.recordings.shown.group_codec import read_group, write_group
from ktui.adapters.recordings.shown.lists import ListReader, ListWriter
from ktui.adapters.recordings.shown.pacing import GroupPacer
from ktui.frozen import frozen

GROUPS: Final = "groups"
CONNECTORS: Final = "connectors"
PROBLEMS: Final = "problems"
UNREADABLE: Final = "problems that this version of ktui cannot read"
_HEAD: Final = "head"
_NAME: Final = attrgetter("name")
_KEY: Final = attrgetter("key")


@frozen
class _GroupsHead:
    """The recorded fields of the groups snapshot, apart from its lists of groups."""

    is_listed: bool = False
    faults: tuple[Fault, ...] = ()
    stale_coordinators: tuple[int, ...] = ()
    offline: tuple[str, ...] = ()


@frozen
class _ConnectorsHead:
    """The recorded fields of the connectors snapshot. `are_told` says whether the connector list was available."""

    are_told: bool = False
    reason: str | None = None
    since: float = 0.0


@frozen
class _ProblemsHead:
    """The recorded fields of the problems snapshot. `not_known` lists the checks that lacked data."""

    not_known: tuple[str, ...] = ()


class ShownWriter:
    """An encoder that writes groups, connectors and problems as deltas from the previous cluster state."""

    def __init__(self) -> None:
        self._before = ClusterPicture()
        self._pacer = GroupPacer()
        self._heads: dict[str, object] = {}
        self._lists: Mapping[str, Mapping[str, ListWriter[Any]]] = {
            GROUPS: {"listed": ListWriter(_NAME, to_plain), "details": ListWriter(_NAME, write_group)},
            CONNECTORS: {"all": ListWriter(_KEY, to_plain)},
            PROBLEMS: {"all": ListWriter(_KEY, to_plain)},
        }

    def take(self, picture: ClusterPicture, blobs: Blobs, now: float) -> dict[str, Any]:
        """Encode the changes to groups, connectors and problems since the last call. The result is empty if
        there are none.
        """
        before, self._before = self._before, picture
        groups, connectors, problems = picture.groups, picture.connectors, picture.problems
        written = {}
        if groups is not before.groups or self._pacer.is_behind:
            stale, offline = tuple(sorted(groups.stale_coordinators)), tuple(sorted(groups.offline))
            head = _GroupsHead(groups.is_listed, groups.faults, stale, offline)
            details = self._pacer.due(groups.details, now)
            written[GROUPS] = self._news(GROUPS, head, blobs, listed=groups.listed, details=details)
        if connectors is not before.connectors:
            told = _ConnectorsHead(connectors.connectors is not None, connectors.reason, connectors.since)
            written[CONNECTORS] = self._news(CONNECTORS, told, blobs, all=connectors.connectors or ())
        if problems is not before.problems:
            gaps = _ProblemsHead(problems.not_known)
            written[PROBLEMS] = self._news(PROBLEMS, gaps, blobs, all=problems.problems)
        return {view: news for view, news in written.items() if news}

    def _news(self, view: str, head: object, blobs: Blobs, **lists: Sequence[object]) -> dict[str, Any]:
        """Encode the lists and header of one snapshot, omitting those that have not changed."""
        news = {name: self._lists[view][name].take(items, blobs) for name, items in lists.items()}
        if head != self._heads.get(view):
            self._heads[view], news[_HEAD] = head, to_plain(head)
        return {name: part for name, part in news.items() if part is not None}

    def whole(self, blobs: Blobs) -> dict[str, Any]:
        """Encode the latest groups, connectors and problems in full, omitting snapshots that were never received."""
        return {
            view: {_HEAD: to_plain(head), **{name: of.whole(blobs) for name, of in self._lists[view].items()}}
            for view, head in self._heads.items()
        }


class ShownState:
    """The groups, connectors and problems of a replay. Each snapshot stays the same object until it changes."""

    def __init__(self) -> None:
        self._listed = ListReader(partial(from_plain, hint=GroupListed))
        self._details = ListReader(read_group)
        self._connectors = ListReader(partial(from_plain, hint=Connector))
        self._problems = ListReader(partial(from_plain, hint=Problem))
        self._lists: Mapping[str, Mapping[str, ListReader[Any]]] = {
            GROUPS: {"listed": self._listed, "details": self._details},
            CONNECTORS: {"all": self._connectors},
            PROBLEMS: {"all": self._problems},
        }
        self._heads: dict[str, Any] = {}
        self._due: set[str] = set()
        """The snapshots that must be rebuilt."""
        self._made = ClusterPicture()

    def take(self, written: Any, blobs: Sequence[bytes]) -> None:
        """Apply the output of a `ShownWriter`. Raises ProtocolError if it is malformed."""
        heads = {GROUPS: _GroupsHead, CONNECTORS: _ConnectorsHead, PROBLEMS: _ProblemsHead}
        try:
            for view in written.keys() & heads.keys():
                news = written[view]
                if _HEAD in news or view not in self._heads:
                    self._heads[view] = from_plain(news[_HEAD], heads[view])
                self._due.add(view)
                for name in news.keys() & self._lists[view].keys():
                    self._lists[view][name].take(news[name], blobs)
        except (TypeError, ValueError, LookupError, AttributeError) as error:
            raise ProtocolError(f"groups, connectors or problems cannot be read: {error}") from error

    def _is_due(self, view: str) -> bool:
        """Return whether a snapshot must be rebuilt, and clear that flag."""
        is_due = view in self._due
        self._due.discard(view)
        return is_due

    def groups(self) -> GroupsView:
        """Return the groups snapshot, or `EMPTY_GROUPS` if no groups were recorded."""
        if self._is_due(GROUPS):
            head, before, listed = self._heads[GROUPS], self._made.groups, self._listed.items()
            view = GroupsView(
                before.revision + 1,
                head.is_listed,
                listed,
                before.by_name if listed is before.listed else {group.name: group for group in listed},
                {detail.name: detail for detail in self._details.items()},
                faults=head.faults,
                stale_coordinators=frozenset(head.stale_coordinators),
                offline=frozenset(head.offline),
            )
            self._made = replace(self._made, groups=view)
        return self._made.groups

    def connectors(self) -> ConnectorsView:
        """Return the connectors snapshot, or `NOT_ASKED` if no connectors were recorded."""
        if self._is_due(CONNECTORS):
            head = self._heads[CONNECTORS]
            told = self._connectors.items() if head.are_told else None
            self._made = replace(self._made, connectors=ConnectorsView(told, head.reason, head.since))
        return self._made.connectors

    def problems(self) -> ProblemsView | None:
        """Return the problems snapshot, or None if problems were not recorded."""
        if self._is_due(PROBLEMS):
            gaps = (*self._heads[PROBLEMS].not_known, *(() if self._problems.is_whole else (UNREADABLE,)))
            self._made = replace(self._made, problems=ProblemsView(self._problems.items(), gaps))
        return None if self._made.problems is NOT_LOOKED else self._made.problems
