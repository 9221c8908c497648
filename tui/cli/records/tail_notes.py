"""Reports problems while `ktui tail -f` runs, so that an unreadable topic does not look idle."""

from __future__ import annotations

import re
from typing import Final

from ktui.adapters.common.formats import and_more
from ktui.adapters.records.tail_snapshot import TailSnapshot

_GRACE_S: Final = 3.0
"""How long reads must fail before they are reported. An ordinary leader change is shorter."""
_REPEAT_S: Final = 60.0
"""The pause between notes that differ only in numbers, as retries and throttling do. The summary lists the rest."""


class LiveNotes:
    """A tracker that reports new notes, and the start and end of each outage."""

    def __init__(self) -> None:
        self._reported: tuple[str, ...] = ()
        self._quiet_until: dict[str, float] = {}
        self._failing_since: float | None = None
        self._is_outage_reported = False

    def take(self, view: TailSnapshot, now: float) -> list[str]:
        """Return the messages that are new since the previous snapshot."""
        self._quiet_until = {shape: until for shape, until in self._quiet_until.items() if until > now}
        notes = []
        for note in view.notes:
            shape = re.sub(r"\d[\d.,]*", "", note)
            if note not in self._reported and shape not in self._quiet_until:
                self._quiet_until[shape] = now + _REPEAT_S
                notes.append(note)
        self._reported = view.notes
        return notes + self._outage_messages(view, now)

    def _outage_messages(self, view: TailSnapshot, now: float) -> list[str]:
        failing = [
            (f"{topic.spec.topic}-{place.partition}", place.trouble)
            for topic in view.topics or (view,)
            for place in topic.places
            if place.is_read and place.trouble and topic.stopped is None
        ]
        if not failing:
            has_resumed = self._is_outage_reported and all(
                each.stopped is None for each in (view, *view.topics)
            )
            self._failing_since, self._is_outage_reported = None, False
            return ["Reading has resumed."] if has_resumed else []
        if self._failing_since is None:
            self._failing_since = now
        if self._is_outage_reported or now - self._failing_since < _GRACE_S:
            return []
        self._is_outage_reported = True
        name, reason = failing[0]
        more = and_more(len(failing) - 1)
        return [f"Cannot read partition {name}{more}: {reason.rstrip('.')}. Retrying."]
