"""The documents in a recording: the full state at the start of each chapter, and the steps that follow it."""

from collections.abc import Iterator, Sequence
from dataclasses import field, replace
from typing import Any

from ktui.adapters.cluster.events import ClusterEvent
from ktui.adapters.cluster.reducer_checkpoint import ReducerCheckpoint
from ktui.adapters.common.errors import ProtocolError
from ktui.adapters.rates.snapshot import EMPTY_RATES, RatesSnapshot
from ktui.adapters.recordings.derived.codec import DerivedState, DerivedStateWriter
from ktui.adapters.recordings.event_codec import decode_event, encode_event
from ktui.adapters.recordings.json_codec import from_plain, to_plain
from ktui.adapters.recordings.payload import Blobs, pack_payload, unpack_payload
from ktui.adapters.recordings.rates_codec import apply_rates_delta, decode_rates, encode_rates
from ktui.adapters.recordings.rates_state import RatesState
from ktui.frozen import frozen


@frozen
class SourceHealth:
    """The health of the recorder's connection to the cluster, recorded once per second."""

    silent_s: float | None = None
    """The seconds since the last response, or None if there has been none."""
    error: str | None = None
    """A one-sentence reason why the cluster did not respond."""
    period_s: float = 1.0
    """The polling interval of the main source."""


@frozen
class ChapterState:
    """The full recorded state at the start of a chapter."""

    at: float
    name: str
    """The name of the cluster."""
    program: str
    """The version of ktui that wrote the chapter."""
    memory: ReducerCheckpoint
    rates: RatesState
    source_health: SourceHealth
    shown: DerivedState = field(default_factory=DerivedState)
    """The groups, connectors and problems. They are empty in recordings that predate their support."""


@frozen
class CatchUpStep:
    """The step that ends skimming. Its chapter state supplies the data that skimming skipped."""

    at: float
    opening: ChapterState


@frozen
class EventsStep:
    """A step with a batch of cluster events that were reduced together."""

    at: float
    events: Sequence[ClusterEvent]
    unknown: int = 0
    """The number of events whose type this version does not know."""


@frozen
class RatesStep:
    """A step with new rates, encoded as a delta from the previous rates."""

    at: float
    written: Any
    blobs: Sequence[bytes]

    def apply(self, state: RatesState) -> None:
        """Apply the delta to `state`. Raises ProtocolError if it cannot be decoded."""
        apply_rates_delta(state, self.written, self.blobs)


@frozen
class DerivedStep:
    """A step with changes to the groups, connectors and problems."""

    at: float
    written: Any
    blobs: Sequence[bytes]


@frozen
class HealthStep:
    """A step with the connection health, recorded once per second."""

    at: float
    source_health: SourceHealth


@frozen
class DataLossStep:
    """A step that marks lost data in a recording. The steps after it are valid again."""

    at: float
    message: str


Step = ChapterState | CatchUpStep | EventsStep | RatesStep | DerivedStep | HealthStep | DataLossStep


def encode_chapter_state(
    name: str,
    program: str,
    memory: ReducerCheckpoint,
    rates: RatesSnapshot,
    health: SourceHealth,
    shown: DerivedStateWriter,
) -> bytes:
    """Encode the full cluster state as the payload of a STATE frame."""
    blobs: Blobs = []
    events = [encode_event(event, blobs) for event in memory.events]
    document = {
        "name": name,
        "program": program,
        "events": events,
        "memory": to_plain(replace(memory, events=())),
        "rates": None if rates is EMPTY_RATES else encode_rates(rates, blobs),
        "pulse": to_plain(health),
        "shown": shown.encode_full(blobs),
    }
    return pack_payload(document, blobs)


def decode_chapter_state(at: float, payload: bytes) -> ChapterState:
    """Decode the payload of a STATE frame. Raises ProtocolError if it is malformed."""
    document, blobs = unpack_payload(payload)
    try:
        events = [decode_event(encoded, blobs) for encoded in document["events"]]
        known_events = tuple(event for event in events if event is not None)
        memory = replace(from_plain(document["memory"], ReducerCheckpoint), events=known_events)
        rates = RatesState() if document["rates"] is None else decode_rates(document["rates"], blobs)
        health = from_plain(document["pulse"], SourceHealth)
        shown = DerivedState()
        shown.apply_delta(document.get("shown", {}), blobs)
        return ChapterState(at, str(document["name"]), str(document["program"]), memory, rates, health, shown)
    except (TypeError, KeyError, AttributeError) as error:
        raise ProtocolError(f"cannot read the recorded cluster state: {error}") from error


class StepsWriter:
    """A buffer that collects and encodes the steps of one frame."""

    def __init__(self) -> None:
        self.steps: list[Any] = []
        self.blobs: Blobs = []

    def __bool__(self) -> bool:
        return bool(self.steps)

    def add_events(self, at: float, events: Sequence[ClusterEvent]) -> None:
        """Encode a batch of events and append it as a step."""
        self.steps.append([at, "events", [encode_event(event, self.blobs) for event in events]])

    def add_rates(self, at: float, written: Any) -> None:
        """Append a rates delta that `encode_rates_delta` encoded into this writer's blobs."""
        self.steps.append([at, "rates", written])

    def add_shown(self, at: float, written: Any) -> None:
        """Append a delta that a `DerivedStateWriter` encoded into this writer's blobs."""
        self.steps.append([at, "shown", written])

    def add_source_health(self, at: float, source_health: SourceHealth) -> None:
        """Append a step with the connection health."""
        self.steps.append([at, "pulse", to_plain(source_health)])

    def payload(self) -> bytes:
        """Return the collected steps as the payload of a STEPS frame."""
        return pack_payload(self.steps, self.blobs)


def decode_events_step(at: float, written: Any, blobs: Sequence[bytes]) -> EventsStep:
    """Decode a batch of events, and count those of unknown types.

    Raises ProtocolError if an event is malformed.
    """
    events = [decode_event(encoded_event, blobs) for encoded_event in written]
    known = tuple(event for event in events if event is not None)
    return EventsStep(at, known, len(events) - len(known))


def decode_steps(payload: bytes) -> Iterator[Step]:
    """Yield the steps in the payload of a STEPS frame, skipping those of unknown types.

    Raises ProtocolError if the payload is malformed.
    """
    document, blobs = unpack_payload(payload)
    try:
        for at, kind, encoded in document:
            if kind == "events":
                yield decode_events_step(float(at), encoded, blobs)
            elif kind == "rates":
                yield RatesStep(float(at), encoded, blobs)
            elif kind == "shown":
                yield DerivedStep(float(at), encoded, blobs)
            elif kind == "pulse":
                yield HealthStep(float(at), from_plain(encoded, SourceHealth))
    except (TypeError, ValueError, AttributeError) as error:
        raise ProtocolError(f"cannot read the recorded updates: {error}") from error
