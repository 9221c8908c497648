"""The documents of a recording: the state at the beginning of a chapter, and the steps that follow it."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import field, replace
from typing import Any

from ktui import old_names_of
from ktui.adapters.cluster.events import ClusterEvent
from ktui.adapters.cluster.reducer_memory import Memory
from ktui.adapters.common.errors import ProtocolError
from ktui.adapters.rates.view import EMPTY_VIEW, RatesView
from ktui.adapters.recordings.event_codec import read_event, write_event
from ktui.adapters.recordings.payload import Blobs, join, split
from ktui.adapters.recordings.plain import from_plain, to_plain
from ktui.adapters.recordings.rates_codec import read_moment, read_rates, write_rates
from ktui.adapters.recordings.rates_state import RatesState
from ktui.adapters.recordings.shown.views import ShownState, ShownWriter
from ktui.frozen import frozen


@frozen
class SourceHealth:
    """How the recorder stood with the cluster, told once a second."""

    silent_s: float | None = None
    """Seconds since the last answer; None: there has been none."""
    error: str | None = None
    """Why nothing was heard, in one sentence."""
    period_s: float = 1.0
    """In which the main source asked."""


@frozen
class Opening:
    """How things stand when a chapter begins."""

    at: float
    name: str
    """What the cluster is called."""
    program: str
    """Which ktui wrote it."""
    memory: Memory
    rates: RatesState
    pulse: SourceHealth
    shown: ShownState = field(default_factory=ShownState)
    """Empty in recordings from before groups and connectors were in them."""


@frozen
class CaughtUp:
    """Skimming ends at this chapter: what it left out is taken from here."""

    at: float
    opening: Opening


@frozen
class Batch:
    """Events that were reduced together."""

    at: float
    events: Sequence[ClusterEvent]
    unknown: int = 0
    """Events of kinds that this program does not know."""


@frozen
class RatesMoment:
    """New rates, as differences from those before."""

    at: float
    written: Any
    blobs: Sequence[bytes]

    def apply(self, state: RatesState) -> None:
        """ProtocolError for what cannot be read."""
        read_moment(state, self.written, self.blobs)


@frozen
class ShownMoment:
    """What is new of groups, connectors and the list of what is wrong."""

    at: float
    written: Any
    blobs: Sequence[bytes]


@frozen
class HealthRecorded:
    """A second has passed."""

    at: float
    pulse: SourceHealth


@frozen
class Broken:
    """Something that was recorded is lost; what follows is right again."""

    at: float
    sentence: str


Step = Opening | CaughtUp | Batch | RatesMoment | ShownMoment | HealthRecorded | Broken


def write_opening(
    name: str, program: str, memory: Memory, rates: RatesView, pulse: SourceHealth, shown: ShownWriter
) -> bytes:
    """The payload of a STATE."""
    blobs: Blobs = []
    events = [write_event(event, blobs) for event in memory.events]
    document = {
        "name": name,
        "program": program,
        "events": events,
        "memory": to_plain(replace(memory, events=())),
        "rates": None if rates is EMPTY_VIEW else write_rates(rates, blobs),
        "pulse": to_plain(pulse),
        "shown": shown.whole(blobs),
    }
    return join(document, blobs)


def read_opening(at: float, payload: bytes) -> Opening:
    """ProtocolError for a payload that cannot be read."""
    document, blobs = split(payload)
    try:
        events = [read_event(written, blobs) for written in document["events"]]
        known = tuple(event for event in events if event is not None)
        memory = replace(from_plain(document["memory"], Memory), events=known)
        rates = RatesState() if document["rates"] is None else read_rates(document["rates"], blobs)
        pulse = from_plain(document["pulse"], SourceHealth)
        shown = ShownState()
        shown.take(document.get("shown", {}), blobs)
        return Opening(at, str(document["name"]), str(document["program"]), memory, rates, pulse, shown)
    except (TypeError, KeyError, AttributeError) as error:
        raise ProtocolError(f"cannot read the recorded cluster state: {error}") from error


class StepsWriter:
    """Collects the steps of one frame."""

    def __init__(self) -> None:
        self.steps: list[Any] = []
        self.blobs: Blobs = []

    def __bool__(self) -> bool:
        return bool(self.steps)

    def add_events(self, at: float, events: Sequence[ClusterEvent]) -> None:
        self.steps.append([at, "events", [write_event(event, self.blobs) for event in events]])

    def add_rates(self, at: float, written: Any) -> None:
        """What `write_moment` gave with the blobs of this."""
        self.steps.append([at, "rates", written])

    def add_shown(self, at: float, written: Any) -> None:
        """What a `ShownWriter` gave with the blobs of this."""
        self.steps.append([at, "shown", written])

    def add_pulse(self, at: float, pulse: SourceHealth) -> None:
        self.steps.append([at, "pulse", to_plain(pulse)])

    def payload(self) -> bytes:
        """The payload of STEPS."""
        return join(self.steps, self.blobs)


def read_batch(at: float, written: Any, blobs: Sequence[bytes]) -> Batch:
    """ProtocolError for an event that cannot be read."""
    events = [read_event(each, blobs) for each in written]
    known = tuple(event for event in events if event is not None)
    return Batch(at, known, len(events) - len(known))


def read_steps(payload: bytes) -> Iterator[Step]:
    """ProtocolError for a payload that cannot be read; steps of kinds that this program does not know are left out."""
    document, blobs = split(payload)
    try:
        for at, kind, written in document:
            if kind == "events":
                yield read_batch(float(at), written, blobs)
            elif kind == "rates":
                yield RatesMoment(float(at), written, blobs)
            elif kind == "shown":
                yield ShownMoment(float(at), written, blobs)
            elif kind == "pulse":
                yield HealthRecorded(float(at), from_plain(written, SourceHealth))
    except (TypeError, ValueError, AttributeError) as error:
        raise ProtocolError(f"cannot read the recorded updates: {error}") from error


__getattr__ = old_names_of(__name__)
