"""The steps of a chapter that the timeline has to be told."""

from __future__ import annotations

from collections import deque
from collections.abc import Iterator, Sequence
from typing import Any, Final

from ktui.adapters.cluster.events import (
    BrokersChanged,
    ClusterIdentified,
    ControllerChanged,
    LogDirsObserved,
    MovingChanged,
    QuorumObserved,
    TopicsReplaced,
    VersionsInferred,
)
from ktui.adapters.common.errors import ProtocolError
from ktui.adapters.recordings.documents import Batch, ShownMoment, Step, read_batch
from ktui.adapters.recordings.frames import FrameHeader
from ktui.adapters.recordings.payload import split
from ktui.adapters.recordings.shown.views import CONNECTORS
from ktui.adapters.recordings.stored_names import STORED_NAMES

SKIPPED: Final = (QuorumObserved, LogDirsObserved)
"""The timeline does not use these, and the newest one replaces all before it."""
_SKIPPED: Final = frozenset(STORED_NAMES[kind] for kind in SKIPPED)
_REPEATED: Final = frozenset(
    STORED_NAMES[kind]
    for kind in (ClusterIdentified, BrokersChanged, ControllerChanged, MovingChanged, VersionsInferred)
)
"""An exact repeat of one of these tells the timeline nothing new."""
_ROUTINE_READ: Final = 2
"""Frames before something happens: each source has said in them that all was as before."""
_Subject = tuple[object, ...]


class Skimmer:
    """Of one chapter."""

    def __init__(self) -> None:
        self._said: dict[_Subject, Any] = {}
        """Since anything happened."""
        self._repeats: dict[_Subject, tuple[Any, Sequence[bytes]]] = {}
        """The last of each with the blobs of its frame: it tells until when all was as before."""
        self._routine: deque[tuple[float, bytes]] = deque()
        """Frames that are not read yet."""
        self._at = 0.0

    def frame(self, header: FrameHeader, payload: bytes) -> Iterator[Step]:
        """Of many routine frames in a row only the last ones are read. ProtocolError for one that cannot be."""
        self._routine.append((header.at, payload))
        if not header.is_routine:
            yield from self._waiting_steps()
        elif len(self._routine) > _ROUTINE_READ:
            yield Batch(self._routine.popleft()[0], ())

    def end(self) -> Iterator[Step]:
        """What was held back."""
        yield from self._waiting_steps()
        yield from self._held_back()

    def _waiting_steps(self) -> Iterator[Step]:
        while self._routine:
            yield from self._steps(self._routine.popleft()[1])

    def _steps(self, payload: bytes) -> Iterator[Step]:
        document, blobs = split(payload)
        try:
            for at, kind, written in document:
                self._at = float(at)
                if kind == "events" and not self._repeats_all(written, blobs):
                    yield from self._held_back()
                    yield read_batch(self._at, [each for each in written if each[0] not in _SKIPPED], blobs)
                elif kind == "shown" and CONNECTORS in written:
                    yield ShownMoment(self._at, {CONNECTORS: written[CONNECTORS]}, blobs)
                else:
                    yield Batch(self._at, ())  # time passes: the timeline tells what it has held back
        except (TypeError, ValueError, LookupError, AttributeError) as error:
            raise ProtocolError(f"cannot read the recorded updates: {error}") from error

    def is_routine(self, steps: Sequence[Any]) -> bool:
        """For the recorder: whether skimming would find nothing in it."""
        repeats = [self._repeats_all(written, ()) for _, kind, written in steps if kind == "events"]
        return all(repeats) and not any(
            kind == "shown" and CONNECTORS in written for _, kind, written in steps
        )

    def _repeats_all(self, written: Any, blobs: Sequence[bytes]) -> bool:
        """Whether nothing of a batch is new; it is held back then."""
        repeats, is_first = {}, False
        for event in written:
            if event[0] in _SKIPPED:
                continue
            subject, said = _statement(*event)
            if subject is None or self._said.get(subject, said) != said:
                self._said = {}
                return False
            is_first = is_first or subject not in self._said
            self._said[subject], repeats[subject] = said, (event, blobs)
        if not is_first:
            self._repeats.update(repeats)
        return not is_first

    def _held_back(self) -> Iterator[Step]:
        repeats, self._repeats = self._repeats, {}
        read = (read_batch(self._at, (event,), blobs) for event, blobs in repeats.values())
        events = [event for batch in read for event in batch.events]
        if events:
            yield Batch(self._at, sorted(events, key=lambda event: event.stamp.seen_at))


def _statement(kind: str, fields: Any) -> tuple[_Subject | None, Any]:
    """What an event is about and what it says of it; None: it tells of a change."""
    source = fields["stamp"]["source"]
    if kind == STORED_NAMES[TopicsReplaced] and not (fields["topics"]["names"] or fields.get("removed")):
        return (kind, source), {**fields, "stamp": None, "topics": None}
    if kind not in _REPEATED:
        return None, None
    # Its id is told by one answer, and its kind by another.
    return (kind, source, fields.get("cluster_id") is None), {**fields, "stamp": None}
