"""Encoding and decoding of the groups, connectors and problems snapshots.

Each snapshot is stored as its lists, plus a header with its remaining fields.
"""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import partial
from operator import attrgetter
from typing import Any, Final

from ktui.adapters.cluster.model import ReadFailure
from ktui.adapters.common.errors import ProtocolError
from ktui.adapters.connectors.model import Connector, ConnectorsSnapshot
from ktui.adapters.groups.model import GroupListing
from ktui.adapters.groups.snapshot import GroupsSnapshot
from ktui.adapters.live.state_publisher import ClusterState
from ktui.adapters.problems.model import Problem
from ktui.adapters.problems.tracker import NOT_CHECKED, ProblemsSnapshot
from ktui.adapters.recordings.derived.group_codec import decode_group, encode_group
from ktui.adapters.recordings.derived.lists import ListReader, ListWriter
from ktui.adapters.recordings.derived.pacing import GroupPacer
from ktui.adapters.recordings.json_codec import from_plain, to_plain
from ktui.adapters.recordings.payload import Blobs
from ktui.frozen import frozen

GROUPS: Final = "groups"
CONNECTORS: Final = "connectors"
PROBLEMS: Final = "problems"
UNREADABLE: Final = "problems that this version of ktui cannot read"
_HEAD: Final = "head"
_NAME: Final = attrgetter("name")
_KEY: Final = attrgetter("key")


@frozen
class _GroupsHeader:
    """The recorded fields of the groups snapshot, apart from its lists of groups."""

    is_listed: bool = False
    faults: tuple[ReadFailure, ...] = ()
    stale_coordinators: tuple[int, ...] = ()
    offline: tuple[str, ...] = ()


@frozen
class _ConnectorsHeader:
    """The recorded fields of the connectors snapshot. `is_reported` says whether the connector list was available."""

    is_reported: bool = False
    reason: str | None = None
    since: float = 0.0


@frozen
class _ProblemsHeader:
    """The recorded fields of the problems snapshot. `not_known` lists the checks that lacked data."""

    not_known: tuple[str, ...] = ()


class DerivedStateWriter:
    """An encoder that writes groups, connectors and problems as deltas from the previous cluster state."""

    def __init__(self) -> None:
        self._previous = ClusterState()
        self._pacer = GroupPacer()
        self._headers: dict[str, object] = {}
        self._lists: Mapping[str, Mapping[str, ListWriter[Any]]] = {
            GROUPS: {"listed": ListWriter(_NAME, to_plain), "details": ListWriter(_NAME, encode_group)},
            CONNECTORS: {"all": ListWriter(_KEY, to_plain)},
            PROBLEMS: {"all": ListWriter(_KEY, to_plain)},
        }

    def encode_delta(self, state: ClusterState, blobs: Blobs, now: float) -> dict[str, Any]:
        """Encode the changes to groups, connectors and problems since the last call. The result is empty if
        there are none.
        """
        before = self._previous
        self._previous = state
        groups = state.groups
        connectors = state.connectors
        problems = state.problems
        deltas = {}
        if groups is not before.groups or self._pacer.is_behind:
            stale = tuple(sorted(groups.stale_coordinators))
            offline = tuple(sorted(groups.offline))
            groups_header = _GroupsHeader(groups.is_listed, groups.faults, stale, offline)
            details = self._pacer.throttle(groups.details, now)
            deltas[GROUPS] = self._encode_section_delta(
                GROUPS, groups_header, blobs, listed=groups.listed, details=details
            )
        if connectors is not before.connectors:
            connectors_header = _ConnectorsHeader(
                connectors.connectors is not None, connectors.reason, connectors.since
            )
            deltas[CONNECTORS] = self._encode_section_delta(
                CONNECTORS, connectors_header, blobs, all=connectors.connectors or ()
            )
        if problems is not before.problems:
            problems_header = _ProblemsHeader(problems.not_known)
            deltas[PROBLEMS] = self._encode_section_delta(
                PROBLEMS, problems_header, blobs, all=problems.problems
            )
        return {section: delta for section, delta in deltas.items() if delta}

    def _encode_section_delta(
        self, section: str, header: object, blobs: Blobs, **lists: Sequence[object]
    ) -> dict[str, Any]:
        """Encode the lists and header of one snapshot, omitting those that have not changed."""
        delta = {name: self._lists[section][name].encode_delta(items, blobs) for name, items in lists.items()}
        if header != self._headers.get(section):
            self._headers[section] = header
            delta[_HEAD] = to_plain(header)
        return {name: part for name, part in delta.items() if part is not None}

    def encode_full(self, blobs: Blobs) -> dict[str, Any]:
        """Encode the latest groups, connectors and problems in full, omitting snapshots that were never received."""
        return {
            key: {
                _HEAD: to_plain(head),
                **{name: writer.encode_full(blobs) for name, writer in self._lists[key].items()},
            }
            for key, head in self._headers.items()
        }


class DerivedState:
    """The groups, connectors and problems of a replay. Each snapshot stays the same object until it changes."""

    def __init__(self) -> None:
        self._listed = ListReader(partial(from_plain, hint=GroupListing))
        self._details = ListReader(decode_group)
        self._connectors = ListReader(partial(from_plain, hint=Connector))
        self._problems = ListReader(partial(from_plain, hint=Problem))
        self._lists: Mapping[str, Mapping[str, ListReader[Any]]] = {
            GROUPS: {"listed": self._listed, "details": self._details},
            CONNECTORS: {"all": self._connectors},
            PROBLEMS: {"all": self._problems},
        }
        self._headers: dict[str, Any] = {}
        self._dirty: set[str] = set()
        """The snapshots that must be rebuilt."""
        self._cached = ClusterState()

    def apply_delta(self, written: Any, blobs: Sequence[bytes]) -> None:
        """Apply the output of a `DerivedStateWriter`. Raises ProtocolError if it is malformed."""
        header_types = {GROUPS: _GroupsHeader, CONNECTORS: _ConnectorsHeader, PROBLEMS: _ProblemsHeader}
        try:
            for section in written.keys() & header_types.keys():
                delta = written[section]
                if _HEAD in delta or section not in self._headers:
                    self._headers[section] = from_plain(delta[_HEAD], header_types[section])
                self._dirty.add(section)
                for name in delta.keys() & self._lists[section].keys():
                    self._lists[section][name].apply_delta(delta[name], blobs)
        except (TypeError, ValueError, LookupError, AttributeError) as error:
            raise ProtocolError(f"groups, connectors or problems cannot be read: {error}") from error

    def _pop_dirty(self, section: str) -> bool:
        """Return whether a snapshot must be rebuilt, and clear that flag."""
        is_dirty = section in self._dirty
        self._dirty.discard(section)
        return is_dirty

    def groups(self) -> GroupsSnapshot:
        """Return the groups snapshot, or `EMPTY_GROUPS` if no groups were recorded."""
        if self._pop_dirty(GROUPS):
            header = self._headers[GROUPS]
            before = self._cached.groups
            listed = self._listed.items()
            snapshot = GroupsSnapshot(
                before.revision + 1,
                header.is_listed,
                listed,
                before.by_name if listed is before.listed else {group.name: group for group in listed},
                {detail.name: detail for detail in self._details.items()},
                faults=header.faults,
                stale_coordinators=frozenset(header.stale_coordinators),
                offline=frozenset(header.offline),
            )
            self._cached = replace(self._cached, groups=snapshot)
        return self._cached.groups

    def connectors(self) -> ConnectorsSnapshot:
        """Return the connectors snapshot, or `CONNECT_NOT_CONFIGURED` if no connectors were recorded."""
        if self._pop_dirty(CONNECTORS):
            header = self._headers[CONNECTORS]
            connectors = self._connectors.items() if header.is_reported else None
            self._cached = replace(
                self._cached, connectors=ConnectorsSnapshot(connectors, header.reason, header.since)
            )
        return self._cached.connectors

    def problems(self) -> ProblemsSnapshot | None:
        """Return the problems snapshot, or None if problems were not recorded."""
        if self._pop_dirty(PROBLEMS):
            gaps = (
                *self._headers[PROBLEMS].not_known,
                *(() if self._problems.is_complete else (UNREADABLE,)),
            )
            self._cached = replace(self._cached, problems=ProblemsSnapshot(self._problems.items(), gaps))
        return None if self._cached.problems is NOT_CHECKED else self._cached.problems
