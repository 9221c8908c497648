"""The filter that reduces a chapter to the steps that the timeline needs."""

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
from ktui.adapters.recordings.derived.codec import CONNECTORS
from ktui.adapters.recordings.documents import DerivedStep, EventsStep, Step, decode_events_step
from ktui.adapters.recordings.frames import FrameHeader
from ktui.adapters.recordings.payload import unpack_payload
from ktui.adapters.recordings.stored_names import STORED_NAMES

SKIPPED: Final = (QuorumObserved, LogDirsObserved)
"""The event types that the timeline does not use. The newest event of each type replaces all earlier ones."""
_SKIPPED_NAMES: Final = frozenset(STORED_NAMES[kind] for kind in SKIPPED)
_REPEATABLE_NAMES: Final = frozenset(
    STORED_NAMES[kind]
    for kind in (ClusterIdentified, BrokersChanged, ControllerChanged, MovingChanged, VersionsInferred)
)
"""The event types for which an exact repeat adds nothing to the timeline."""
_ROUTINE_FRAMES_KEPT: Final = 2
"""The number of routine frames that are decoded before a change. In them, each source confirms the previous state."""
type _Subject = tuple[object, ...]


class Skimmer:
    """A filter that reduces the frames of one chapter to the steps that the timeline needs."""

    def __init__(self) -> None:
        self._last_content: dict[_Subject, Any] = {}
        """The content of the latest event about each subject since the last change."""
        self._repeats: dict[_Subject, tuple[Any, Sequence[bytes]]] = {}
        """The last repeated event about each subject, with its frame's blobs. It shows until when nothing had
        changed.
        """
        self._buffered_frames: deque[tuple[float, bytes]] = deque()
        """The frames that have not been decoded yet."""
        self._at = 0.0

    def skim_frame(self, header: FrameHeader, payload: bytes) -> Iterator[Step]:
        """Yield the timeline's steps for the next frame. In a run of routine frames, only the last few are decoded.

        Raises ProtocolError if a frame is malformed.
        """
        self._buffered_frames.append((header.at, payload))
        if not header.is_routine:
            yield from self._drain_frames()
        elif len(self._buffered_frames) > _ROUTINE_FRAMES_KEPT:
            yield EventsStep(self._buffered_frames.popleft()[0], ())

    def flush(self) -> Iterator[Step]:
        """Yield the buffered frames and repeated events at the end of the chapter."""
        yield from self._drain_frames()
        yield from self._drain_repeats()

    def _drain_frames(self) -> Iterator[Step]:
        """Decode the buffered frames and yield their steps."""
        while self._buffered_frames:
            yield from self._filter_steps(self._buffered_frames.popleft()[1])

    def _filter_steps(self, payload: bytes) -> Iterator[Step]:
        """Yield the new events and connector changes in a payload, and an empty batch for every other step."""
        document, blobs = unpack_payload(payload)
        try:
            for at, kind, encoded in document:
                self._at = float(at)
                if kind == "events" and not self._buffer_if_repeated(encoded, blobs):
                    yield from self._drain_repeats()
                    yield decode_events_step(
                        self._at, [event for event in encoded if event[0] not in _SKIPPED_NAMES], blobs
                    )
                elif kind == "shown" and CONNECTORS in encoded:
                    yield DerivedStep(self._at, {CONNECTORS: encoded[CONNECTORS]}, blobs)
                else:
                    yield EventsStep(self._at, ())  # advance the time so that delayed timeline events appear
        except (TypeError, ValueError, LookupError, AttributeError) as error:
            raise ProtocolError(f"cannot read the recorded updates: {error}") from error

    def is_routine(self, steps: Sequence[Any]) -> bool:
        """Return whether skimming would find nothing in these steps. The recorder uses this to flag frames."""
        repeats = [self._buffer_if_repeated(encoded, ()) for _, kind, encoded in steps if kind == "events"]
        return all(repeats) and not any(
            kind == "shown" and CONNECTORS in encoded for _, kind, encoded in steps
        )

    def _buffer_if_repeated(self, encoded: Any, blobs: Sequence[bytes]) -> bool:
        """Buffer an encoded batch and return True if it only repeats earlier events. Otherwise return False."""
        repeats = {}
        is_first = False
        for event in encoded:
            if event[0] in _SKIPPED_NAMES:
                continue
            subject, content = _subject_and_content(*event)
            if subject is None or self._last_content.get(subject, content) != content:
                self._last_content = {}
                return False
            is_first = is_first or subject not in self._last_content
            self._last_content[subject] = content
            repeats[subject] = (event, blobs)
        if not is_first:
            self._repeats.update(repeats)
        return not is_first

    def _drain_repeats(self) -> Iterator[Step]:
        """Yield the buffered repeated events as one batch in time order, and clear the buffer."""
        repeats = self._repeats
        self._repeats = {}
        batches = (decode_events_step(self._at, (event,), blobs) for event, blobs in repeats.values())
        events = [event for batch in batches for event in batch.events]
        if events:
            yield EventsStep(self._at, sorted(events, key=lambda event: event.stamp.seen_at))


def _subject_and_content(kind: str, fields: Any) -> tuple[_Subject | None, Any]:
    """Return the subject and comparable content of an encoded event, or `(None, None)` if it reports a change."""
    source = fields["stamp"]["source"]
    if kind == STORED_NAMES[TopicsReplaced] and not (fields["topics"]["names"] or fields.get("removed")):
        return (kind, source), {**fields, "stamp": None, "topics": None}
    if kind not in _REPEATABLE_NAMES:
        return None, None
    # The cluster's ID and its mode come from different responses, so they are separate subjects.
    return (kind, source, fields.get("cluster_id") is None), {**fields, "stamp": None}
