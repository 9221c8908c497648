"""Retain incidents within a memory limit, evicting the oldest first and counting the dropped entries."""

from ktui.adapters.events.event_group import EventGroup, TimelineSnapshot
from ktui.adapters.events.incident import Incident


class IncidentStore:
    """A size-limited store of incidents. Its snapshot is a new object only after a change."""

    def __init__(self, limit_bytes: int) -> None:
        self._limit_bytes = limit_bytes
        self._incidents: dict[int, Incident] = {}
        self._groups: dict[int, EventGroup | None] = {}
        self._sizes: dict[int, tuple[int, int]] = {}
        self._stale: set[int] = set()
        self._bytes = 0
        self._entry_count = 0
        self._dropped = 0
        self._since: float | None = None
        self._snapshot = TimelineSnapshot()

    def begin(self, at: float) -> None:
        """Set the time from which the timeline is complete, unless it is already set."""
        if self._since is None:
            self._since = at
            self._snapshot = TimelineSnapshot(since=at)

    def contains(self, incident: Incident) -> bool:
        """Return whether an incident is still in the store."""
        return incident.id in self._incidents

    def put(self, incident: Incident) -> None:
        """Add an incident, or account for changes to an incident that is already stored."""
        byte_count, size = self._sizes.get(incident.id, (0, 0))
        self._bytes += incident.byte_count - byte_count
        self._entry_count += incident.size - size
        self._sizes[incident.id] = (incident.byte_count, incident.size)
        self._incidents[incident.id] = incident
        self._groups.setdefault(incident.id, None)
        self._stale.add(incident.id)

    def remove(self, incident: Incident) -> None:
        """Remove an incident if it is in the store."""
        if self._incidents.pop(incident.id, None) is not None:
            byte_count, size = self._sizes.pop(incident.id)
            self._bytes -= byte_count
            self._entry_count -= size
            del self._groups[incident.id]
            self._stale.discard(incident.id)
            self._stale.add(0)

    def trim(self) -> None:
        """Evict the oldest incidents until the store fits its memory limit. Ongoing incidents lose only their
        details.
        """
        if self._bytes <= self._limit_bytes:
            return
        for incident in list(self._incidents.values()):
            if self._bytes <= self._limit_bytes:
                break
            is_last = len(self._incidents) == 1
            if incident.is_open or is_last or any(item.due is not None for item in incident.items):
                self._dropped += incident.drop_details()
                if incident.items:
                    self.put(incident)
                    continue
            else:
                self._dropped += incident.size
            self._since = max(self._since or 0.0, incident.last_at)
            self.remove(incident)

    def snapshot(self) -> TimelineSnapshot:
        """Return the immutable timeline, rebuilding it only if an incident has changed."""
        if self._stale:
            for key in self._stale & self._incidents.keys():
                self._groups[key] = self._incidents[key].to_event_group()
            self._stale.clear()
            groups = tuple(group for group in self._groups.values() if group is not None)
            self._snapshot = TimelineSnapshot(groups, self._entry_count, self._dropped, self._since)
        return self._snapshot
