"""The steps of a chapter that the timeline has to be told."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any, Final

from ktui.adapters.cluster.events import (
    BrokersChanged,
    ClusterIdentified,
    ControllerChanged,
    LogDirsObserved,
    QuorumObserved,
)
from ktui.adapters.common.errors import BadAnswer
from ktui.adapters.recordings.documents import Batch, ShownMoment, Step, read_batch
from ktui.adapters.recordings.payload import split
from ktui.adapters.recordings.shown.views import CONNECTORS

SKIPPED: Final = (QuorumObserved, LogDirsObserved)
"""Of these the timeline is not told, and the newest says all."""
_SKIPPED: Final = frozenset(kind.__name__ for kind in SKIPPED)
_REPEATED: Final = frozenset(kind.__name__ for kind in (ClusterIdentified, BrokersChanged, ControllerChanged))


class Skimmer:
    """Of one chapter."""

    def __init__(self) -> None:
        self._said: dict[str, Any] = {}
        """By kind and source, without the stamp; since anything else happened."""
        self._repeats: dict[str, Any] = {}
        """The last of each: it tells until when all was as before."""
        self._at = 0.0

    def steps(self, payload: bytes) -> Iterator[Step]:
        """Of a frame. BadAnswer for one that cannot be read."""
        document, blobs = split(payload)
        try:
            for at, kind, written in document:
                self._at = float(at)
                if kind == "events":
                    yield from self._events(written, blobs)
                elif kind == "shown" and CONNECTORS in written:
                    yield ShownMoment(self._at, {CONNECTORS: written[CONNECTORS]}, blobs)
                else:
                    yield Batch(self._at, ())  # time passes: the timeline tells what it has held back
        except (TypeError, ValueError, LookupError, AttributeError) as error:
            raise BadAnswer(f"the steps of a recording cannot be read: {error}") from error

    def _events(self, written: Any, blobs: Sequence[bytes]) -> Iterator[Step]:
        events = [event for event in written if event[0] not in _SKIPPED]
        said = [
            (f"{name} {fields['stamp']['source']}", {**fields, "stamp": None})
            for name, fields in events
            if name in _REPEATED
        ]
        if len(said) == len(events) and all(self._said.get(key) == what for key, what in said):
            self._repeats.update((key, event) for (key, _), event in zip(said, events, strict=True))
            yield Batch(self._at, ())
            return
        yield from self.rest()
        is_news = len(said) < len(events) or any(self._said.get(key, what) != what for key, what in said)
        self._said = {} if is_news else self._said | dict(said)
        yield read_batch(self._at, events, blobs)

    def rest(self) -> Iterator[Step]:
        """What was held back."""
        repeats, self._repeats = self._repeats, {}
        if repeats:
            yield read_batch(self._at, list(repeats.values()), ())
