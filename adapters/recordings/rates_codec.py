"""Encoding of rates for recordings: the full history at the start of a chapter, and deltas in between."""

from __future__ import annotations

from array import array
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any, Final

from ktui.adapters.common.errors import ProtocolError
from ktui.adapters.rates.activity import ActivityChange
from ktui.adapters.rates.exact import BrokerRates
from ktui.adapters.rates.frames import TIERS, Filled, Frame, Wiped
from ktui.adapters.rates.keys import CLUSTER, Whole
from ktui.adapters.rates.meter import OwnTraffic
from ktui.adapters.rates.slots import RatesSnapshot
from ktui.adapters.rates.view import EMPTY_VIEW, RatesView
from ktui.adapters.recordings.payload import Blobs, blob_putter
from ktui.adapters.recordings.plain import from_plain, to_plain
from ktui.adapters.recordings.rates_state import Moments, RatesState
from ktui.adapters.recordings.tables import from_little_endian, little_endian

Note = Filled | Wiped
_WHOLE: Final = "cluster"
_BOOKS: Final = ("quiet", "record_sizes")


def write_rates(view: RatesView, blobs: Blobs) -> Any:
    """Encode a rates snapshot with its full history, appending the arrays to `blobs`."""
    return {
        **_heads(view, EMPTY_VIEW),
        "topics": _picture(view.topics, blobs),
        "totals": _picture(view.totals, blobs),
        "partitions": [[name, _moments(frames, blobs)] for name, frames in view.partitions.items()],
        **{book: _book(getattr(view, book), {}) for book in _BOOKS},
    }


def read_rates(written: Any, blobs: Sequence[bytes]) -> RatesState:
    """Decode the output of `write_rates`. Raises ProtocolError if it is malformed."""
    try:
        state = RatesState(
            topics=Moments.of(_read_picture(written["topics"], blobs)),
            totals=Moments.of(_read_picture(written["totals"], blobs)),
            partitions={name: _read_moments(each, blobs) for name, each in written["partitions"]},
        )
        _read_heads(state, written)
        _read_books(state, written)
    except (TypeError, ValueError, KeyError, IndexError) as error:
        raise ProtocolError(f"rates cannot be read: {error}") from error
    return state


def write_moment(
    view: RatesView, before: RatesView, topic_notes: Iterable[Note], total_notes: Iterable[Note], blobs: Blobs
) -> Any:
    """Encode the difference between the rates snapshots `before` and `view`.

    The notes list the edits that were made to earlier samples in the meantime.
    """
    return {
        **_heads(view, before),
        "topics": _changes(view.topics, before.topics, topic_notes, blobs),
        "totals": _changes(view.totals, before.totals, total_notes, blobs),
        "partitions": [
            [name, _put(frames[-1].values, blobs)] for name, frames in view.partitions.items() if frames
        ],
        **{book: _book(getattr(view, book), getattr(before, book)) for book in _BOOKS},
    }


def read_moment(state: RatesState, written: Any, blobs: Sequence[bytes]) -> None:
    """Advance `state` by a delta from `write_moment`. Raises ProtocolError if the delta is malformed."""
    try:
        _read_heads(state, written)
        _read_changes(state, state.topics, written["topics"], blobs)
        _read_changes(state, state.totals, written["totals"], blobs)
        state.add_partitions(
            state.at, state.clock, {name: _get(place, blobs) for name, place in written["partitions"]}
        )
        _read_books(state, written)
    except (TypeError, ValueError, KeyError, IndexError) as error:
        raise ProtocolError(f"rates cannot be read: {error}") from error


# Header fields


def _heads(view: RatesView, before: RatesView) -> dict[str, Any]:
    """Encode the timing fields of `view`, and the cluster-wide fields that differ from `before`."""
    written: dict[str, Any] = {"at": view.at, "clock": view.clock, "period": view.active_period_s}
    written["own"] = None if view.own is None else list(view.own)
    for name in ("shortened", "began", "stopped", "total_record_sizes", "exact"):
        value = getattr(view, name)
        if value != getattr(before, name):
            written[name] = _HEADS[name](value)
    return written


def _totals_book(book: Mapping[int | Whole, float]) -> Any:
    """Encode values by broker ID or whole cluster as a list of pairs."""
    return [[_key(key), value] for key, value in book.items()]


def _shortened(sentence: str | None) -> Any:
    """Return the message about a shortened history unchanged, since it is already valid JSON."""
    return sentence


_HEADS: Final[Mapping[str, Callable[[Any], Any]]] = {
    "shortened": _shortened,
    "began": list,
    "stopped": list,
    "total_record_sizes": _totals_book,
    "exact": lambda exact: [[broker, to_plain(rates)] for broker, rates in exact.items()],
}


def _read_heads(state: RatesState, written: Any) -> None:
    """Update `state` with the fields that `_encode_header` encoded."""
    state.at, state.clock, state.active_period_s = written["at"], written["clock"], written["period"]
    state.own = None if written["own"] is None else OwnTraffic(*written["own"])
    if "shortened" in written:
        state.shortened = written["shortened"]
    for name in ("began", "stopped"):
        if name in written:
            setattr(state, name, tuple(ActivityChange(*each) for each in written[name]))
    if "total_record_sizes" in written:
        state.total_record_sizes = {_read_key(key): value for key, value in written["total_record_sizes"]}
    if "exact" in written:
        state.exact = {broker: from_plain(rates, BrokerRates) for broker, rates in written["exact"]}


# Per-topic values


def _book(now: Mapping[str, float], before: Mapping[str, float]) -> Any:
    """Encode the difference between two per-topic maps as `[changed pairs, removed names]`, or `[]` for the same map."""
    if now is before:
        return []
    gone = [name for name in before if name not in now]
    return [[[name, value] for name, value in now.items() if before.get(name) != value], gone]


def _read_books(state: RatesState, written: Any) -> None:
    """Apply the deltas of the per-topic maps (idle times and record sizes) to `state`."""
    for name in _BOOKS:
        if not written[name]:
            continue
        put, gone = written[name]
        book = {**getattr(state, name), **dict(put)}
        for each in gone:
            book.pop(each, None)
        setattr(state, name, book)


# Sample histories, in which each topic or broker has a slot


def _key(key: Any) -> str | int:
    """Return a topic name or broker ID unchanged, and the whole-cluster key as a string."""
    written: str | int = _WHOLE if key is CLUSTER else key
    return written


def _read_key(key: str | int) -> int | Whole:
    """Decode a broker ID or the whole-cluster key."""
    return CLUSTER if key == _WHOLE else int(key)


def _read_slots(pairs: Iterable[Any], *, are_totals: bool) -> dict[Any, int]:
    """Decode pairs of key and slot. The keys are brokers if `are_totals` is set, and topic names otherwise."""
    return {_read_key(key) if are_totals else str(key): int(slot) for key, slot in pairs}


def _picture(picture: RatesSnapshot[Any], blobs: Blobs) -> Any:
    """Encode the slots, sample tiers and displayed values of a rate history."""
    return {
        "slots": [[_key(key), slot] for key, slot in picture.slots.items()],
        "tiers": [_moments(frames, blobs) for frames in picture.tiers],
        "shown": _put(picture.shown, blobs),
        "totals": CLUSTER in picture.slots,
    }


def _read_picture(written: Any, blobs: Sequence[bytes]) -> RatesSnapshot[Any]:
    """Decode the output of `_encode_history`. Raises ProtocolError if it has the wrong number of tiers."""
    tiers = tuple(_read_moments(each, blobs) for each in written["tiers"])
    if len(tiers) != len(TIERS):
        raise ProtocolError(f"rates have {len(tiers)} resolutions instead of {len(TIERS)}")
    slots = _read_slots(written["slots"], are_totals=written["totals"])
    return RatesSnapshot(slots, tiers, _get(written["shown"], blobs))


def _moments(frames: Sequence[Frame], blobs: Blobs) -> Any:
    """Encode samples as their sizes, a blob of timestamps and a blob of values."""
    values = array("f")
    for frame in frames:
        values.extend(frame.values)
    moments = array("d", [part for frame in frames for part in (frame.at, frame.clock)])
    return [[len(frame.values) for frame in frames], _put(moments, blobs), _put(values, blobs)]


def _read_moments(written: Any, blobs: Sequence[bytes]) -> tuple[Frame, ...]:
    """Decode the output of `_encode_samples`. Raises ProtocolError if its parts do not match."""
    sizes, moments, values = written[0], _get(written[1], blobs, "d"), _get(written[2], blobs)
    if len(moments) != 2 * len(sizes) or len(values) != sum(sizes):
        raise ProtocolError("the rate timestamps do not match their values")
    frames, start = [], 0
    for number, size in enumerate(sizes):
        frames.append(Frame(moments[2 * number], moments[2 * number + 1], values[start : start + size]))
        start += size
    return tuple(frames)


def _changes(now: RatesSnapshot[Any], before: RatesSnapshot[Any], notes: Iterable[Note], blobs: Blobs) -> Any:
    """Encode the slots and newest values that differ between two rate histories, and the edits to earlier samples."""
    noted = list(notes)
    values = now.tiers[0][-1].values if now.tiers[0] else array("f")
    old = before.tiers[0][-1].values if before.tiers[0] else array("f")
    touched = {note.slot for note in noted if isinstance(note, Wiped) and note.slot < len(values)}
    touched |= _differing(values, old) | _differing(now.shown, before.shown)
    slots = array("i", sorted(touched))
    same = now.slots is before.slots
    return {
        "slots": None if same else [[_key(k), s] for k, s in now.slots.items() if before.slots.get(k) != s],
        "gone": [] if same else [_key(key) for key in before.slots if key not in now.slots],
        "notes": [list(note) for note in noted],
        "size": len(values),
        "blobs": blob_putter(blobs)(little_endian(slots)),
        "values": _put(array("f", [values[slot] for slot in slots]), blobs),
        "shown": _put(array("f", [now.shown[slot] for slot in slots]), blobs),
    }


def _differing(now: array[float], before: array[float]) -> set[int]:
    """Return the slots that are new or whose bits differ. Comparing bits makes two unknown (NaN) values equal."""
    new, old = memoryview(now).cast("B").cast("I"), memoryview(before).cast("B").cast("I")
    if new == old:
        return set()
    both = min(len(new), len(old))
    differing = {slot for slot, (one, other) in enumerate(zip(new, old, strict=False)) if one != other}
    return differing | set(range(both, len(new)))


def _read_changes(state: RatesState, moments: Moments[Any], written: Any, blobs: Sequence[bytes]) -> None:
    """Apply the output of `_encode_history_delta` to a rate history, adding one sample."""
    if written["slots"] is not None:
        are_totals = moments is state.totals
        gone = set(written["gone"])
        slots = {key: slot for key, slot in moments.slots.items() if _key(key) not in gone}
        moments.rename({**slots, **_read_slots(written["slots"], are_totals=are_totals)})
    moments.correct(Wiped(*note) if len(note) == 1 else Filled(*note) for note in written["notes"])
    slots_changed = from_little_endian("i", blobs[written["blobs"]])
    values, shown = _get(written["values"], blobs), _get(written["shown"], blobs)
    if slots_changed and not 0 <= min(slots_changed) <= max(slots_changed) < written["size"]:
        raise ProtocolError("a rate has no topic or broker")
    changed = zip(slots_changed, values, shown, strict=True)
    moments.push(state.at, state.clock, written["size"], changed, state.room)


def _put(values: array[Any], blobs: Blobs) -> int:
    """Append an array to `blobs` in little-endian byte order, and return the blob's index."""
    return blob_putter(blobs)(little_endian(values))


def _get(place: int, blobs: Sequence[bytes], typecode: str = "f") -> array[float]:
    """Decode the blob at `index` as a little-endian array."""
    return from_little_endian(typecode, blobs[place])
