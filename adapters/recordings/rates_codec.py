"""Encoding of rates for recordings: the full history at the start of a chapter, and deltas in between."""

from __future__ import annotations

from array import array
from collections.abc import Iterable, Mapping, Sequence
from typing import Any, Final

from ktui.adapters.common.errors import ProtocolError
from ktui.adapters.rates.activity import ActivityChange
from ktui.adapters.rates.exact import BrokerRates
from ktui.adapters.rates.frames import TIERS, RateFrame, SlotBackfill, SlotWipe
from ktui.adapters.rates.keys import CLUSTER, ClusterKey, UnmeasuredPartitions
from ktui.adapters.rates.meter import OwnTraffic
from ktui.adapters.rates.series import SeriesSnapshot
from ktui.adapters.rates.snapshot import EMPTY_RATES, RatesSnapshot
from ktui.adapters.recordings.json_codec import from_plain, to_plain
from ktui.adapters.recordings.payload import Blobs, blob_appender
from ktui.adapters.recordings.rates_state import RatesState, ReplayedHistory
from ktui.adapters.recordings.tables import from_little_endian, little_endian

HistoryEdit = SlotBackfill | SlotWipe
_CLUSTER_KEY: Final = "cluster"
_APPLICATIONS: Final = "applications"
"""An optional field, which earlier releases neither write nor read."""
_TOPIC_MAPS: Final = ("quiet", "record_sizes")


def encode_rates(view: RatesSnapshot, blobs: Blobs) -> Any:
    """Encode a rates snapshot with its full history, appending the arrays to `blobs`."""
    return {
        **_encode_header(view, EMPTY_RATES),
        "topics": _encode_history(view.topics, blobs),
        "totals": _encode_history(view.totals, blobs),
        _APPLICATIONS: _encode_history(view.application_totals, blobs),
        "partitions": [[name, _encode_samples(frames, blobs)] for name, frames in view.partitions.items()],
        **{map_name: _encode_map_delta(getattr(view, map_name), {}) for map_name in _TOPIC_MAPS},
    }


def decode_rates(written: Any, blobs: Sequence[bytes]) -> RatesState:
    """Decode the output of `encode_rates`. Raises ProtocolError if it is malformed."""
    try:
        state = RatesState(
            topics=ReplayedHistory.from_snapshot(_decode_history(written["topics"], blobs)),
            totals=ReplayedHistory.from_snapshot(_decode_history(written["totals"], blobs)),
            partitions={name: _decode_samples(encoded, blobs) for name, encoded in written["partitions"]},
        )
        if _APPLICATIONS in written:
            state.application_totals = ReplayedHistory.from_snapshot(
                _decode_history(written[_APPLICATIONS], blobs)
            )
        _apply_header(state, written)
        _apply_map_deltas(state, written)
    except (TypeError, ValueError, KeyError, IndexError) as error:
        raise ProtocolError(f"rates cannot be read: {error}") from error
    return state


def encode_rates_delta(
    view: RatesSnapshot,
    before: RatesSnapshot,
    topic_notes: Iterable[HistoryEdit],
    total_notes: Iterable[HistoryEdit],
    blobs: Blobs,
) -> Any:
    """Encode the difference between the rates snapshots `before` and `view`.

    The notes list the edits that were made to earlier samples in the meantime.
    """
    total_notes = tuple(total_notes)  # Both kinds of totals have the same slots, and so the same edits.
    return {
        **_encode_header(view, before),
        "topics": _encode_history_delta(view.topics, before.topics, topic_notes, blobs),
        "totals": _encode_history_delta(view.totals, before.totals, total_notes, blobs),
        _APPLICATIONS: _encode_history_delta(
            view.application_totals, before.application_totals, total_notes, blobs
        ),
        "partitions": [
            [name, _append_array(frames[-1].values, blobs)]
            for name, frames in view.partitions.items()
            if frames
        ],
        **{
            map_name: _encode_map_delta(getattr(view, map_name), getattr(before, map_name))
            for map_name in _TOPIC_MAPS
        },
    }


def apply_rates_delta(state: RatesState, written: Any, blobs: Sequence[bytes]) -> None:
    """Advance `state` by a delta from `encode_rates_delta`. Raises ProtocolError if the delta is malformed."""
    try:
        _apply_header(state, written)
        _apply_history_delta(state, state.topics, written["topics"], blobs)
        _apply_history_delta(state, state.totals, written["totals"], blobs)
        if _APPLICATIONS in written:
            _apply_history_delta(state, state.application_totals, written[_APPLICATIONS], blobs)
        state.add_partitions(
            state.at, state.clock, {name: _read_array(index, blobs) for name, index in written["partitions"]}
        )
        _apply_map_deltas(state, written)
    except (TypeError, ValueError, KeyError, IndexError) as error:
        raise ProtocolError(f"rates cannot be read: {error}") from error


# Header fields


def _encode_header(view: RatesSnapshot, before: RatesSnapshot) -> dict[str, Any]:
    """Encode the timing fields of `view`, and the cluster-wide fields that differ from `before`."""
    encoded: dict[str, Any] = {"at": view.at, "clock": view.clock, "period": view.active_period_s}
    encoded["own"] = None if view.own is None else list(view.own)
    if view.history_note != before.history_note:
        encoded["shortened"] = view.history_note
    if view.began != before.began:
        encoded["began"] = list(view.began)
    if view.stopped != before.stopped:
        encoded["stopped"] = list(view.stopped)
    if view.total_record_sizes != before.total_record_sizes:
        encoded["total_record_sizes"] = _encode_totals_map(view.total_record_sizes)
    if view.exact != before.exact:
        encoded["exact"] = [[broker, to_plain(rates)] for broker, rates in view.exact.items()]
    if view.unmeasured is not None:
        encoded["unmeasured"] = list(view.unmeasured)
    return encoded


def _encode_totals_map(values: Mapping[int | ClusterKey, float]) -> Any:
    """Encode values by broker ID or whole cluster as a list of pairs."""
    return [[_encode_key(key), value] for key, value in values.items()]


def _apply_header(state: RatesState, encoded: Any) -> None:
    """Update `state` with the fields that `_encode_header` encoded."""
    state.at = encoded["at"]
    state.clock = encoded["clock"]
    state.active_period_s = encoded["period"]
    state.own = None if encoded["own"] is None else OwnTraffic(*encoded["own"])
    state.unmeasured = UnmeasuredPartitions(*encoded["unmeasured"]) if "unmeasured" in encoded else None
    if "shortened" in encoded:
        state.history_note = encoded["shortened"]
    for name in ("began", "stopped"):
        if name in encoded:
            setattr(state, name, tuple(ActivityChange(*change) for change in encoded[name]))
    if "total_record_sizes" in encoded:
        state.total_record_sizes = {
            _decode_totals_key(key): value for key, value in encoded["total_record_sizes"]
        }
    if "exact" in encoded:
        state.exact = {broker: from_plain(rates, BrokerRates) for broker, rates in encoded["exact"]}


# Per-topic values


def _encode_map_delta(current: Mapping[str, float], before: Mapping[str, float]) -> Any:
    """Encode the delta between two per-topic maps as `[changed pairs, removed names]`, or `[]` for the same map."""
    if current is before:
        return []
    removed = [name for name in before if name not in current]
    return [[[name, value] for name, value in current.items() if before.get(name) != value], removed]


def _apply_map_deltas(state: RatesState, encoded: Any) -> None:
    """Apply the deltas of the per-topic maps (idle times and record sizes) to `state`."""
    for name in _TOPIC_MAPS:
        if not encoded[name]:
            continue
        changed, removed = encoded[name]
        values = {**getattr(state, name), **dict(changed)}
        for topic in removed:
            values.pop(topic, None)
        setattr(state, name, values)


# Sample histories, in which each topic or broker has a slot


def _encode_key(key: Any) -> str | int:
    """Return a topic name or broker ID unchanged, and the whole-cluster key as a string."""
    encoded: str | int = _CLUSTER_KEY if key is CLUSTER else key
    return encoded


def _decode_totals_key(key: str | int) -> int | ClusterKey:
    """Decode a broker ID or the whole-cluster key."""
    return CLUSTER if key == _CLUSTER_KEY else int(key)


def _decode_slots(pairs: Iterable[Any], *, are_totals: bool) -> dict[Any, int]:
    """Decode pairs of key and slot. The keys are brokers if `are_totals` is set, and topic names otherwise."""
    return {_decode_totals_key(key) if are_totals else str(key): int(slot) for key, slot in pairs}


def _encode_history(history: SeriesSnapshot[Any], blobs: Blobs) -> Any:
    """Encode the slots, sample tiers and displayed values of a rate history."""
    tiers = [_encode_samples(frames, blobs) for frames in history.tiers]
    shown = _append_array(history.shown, blobs)
    return {
        "slots": [[_encode_key(key), slot] for key, slot in history.slots.items()],
        "tiers": tiers,
        "shown": shown,
        "totals": CLUSTER in history.slots,
    }


def _with_lower_bounds(encoded: Any, blobs: Sequence[bytes]) -> Sequence[bytes]:
    """Restore the arrays with lower bounds, which releases up to 0.7.0 stored apart from a copy without them."""
    if "lower_bounds" not in encoded:
        return blobs
    restored = list(blobs)
    for index, original in encoded["lower_bounds"]:
        restored[index] = blobs[original]
    return restored


def _decode_history(encoded: Any, blobs: Sequence[bytes]) -> SeriesSnapshot[Any]:
    """Decode the output of `_encode_history`. Raises ProtocolError if it has the wrong number of tiers."""
    blobs = _with_lower_bounds(encoded, blobs)
    tiers = tuple(_decode_samples(tier, blobs) for tier in encoded["tiers"])
    if len(tiers) != len(TIERS):
        raise ProtocolError(f"rates have {len(tiers)} resolutions instead of {len(TIERS)}")
    slots = _decode_slots(encoded["slots"], are_totals=encoded["totals"])
    return SeriesSnapshot(slots, tiers, _read_array(encoded["shown"], blobs))


def _encode_samples(frames: Sequence[RateFrame], blobs: Blobs) -> Any:
    """Encode samples as their sizes, a blob of timestamps and a blob of values."""
    values = array("f")
    for frame in frames:
        values.extend(frame.values)
    timestamps = array("d", [part for frame in frames for part in (frame.at, frame.clock)])
    return [
        [len(frame.values) for frame in frames],
        _append_array(timestamps, blobs),
        _append_array(values, blobs),
    ]


def _decode_samples(encoded: Any, blobs: Sequence[bytes]) -> tuple[RateFrame, ...]:
    """Decode the output of `_encode_samples`. Raises ProtocolError if its parts do not match."""
    sizes = encoded[0]
    timestamps = _read_array(encoded[1], blobs, "d")
    values = _read_array(encoded[2], blobs)
    if len(timestamps) != 2 * len(sizes) or len(values) != sum(sizes):
        raise ProtocolError("the rate timestamps do not match their values")
    frames = []
    start = 0
    for index, size in enumerate(sizes):
        frames.append(
            RateFrame(timestamps[2 * index], timestamps[2 * index + 1], values[start : start + size])
        )
        start += size
    return tuple(frames)


def _encode_history_delta(
    current: SeriesSnapshot[Any], before: SeriesSnapshot[Any], notes: Iterable[HistoryEdit], blobs: Blobs
) -> Any:
    """Encode the slots and newest values that differ between two rate histories, and the edits to earlier samples."""
    edits = list(notes)
    values = current.tiers[0][-1].values if current.tiers[0] else array("f")
    old = before.tiers[0][-1].values if before.tiers[0] else array("f")
    touched = {note.slot for note in edits if isinstance(note, SlotWipe) and note.slot < len(values)}
    touched |= _changed_slots(values, old) | _changed_slots(current.shown, before.shown)
    slots = array("i", sorted(touched))
    has_same_slots = current.slots is before.slots
    return {
        "slots": None
        if has_same_slots
        else [[_encode_key(k), s] for k, s in current.slots.items() if before.slots.get(k) != s],
        "gone": []
        if has_same_slots
        else [_encode_key(key) for key in before.slots if key not in current.slots],
        "notes": [list(note) for note in edits],
        "size": len(values),
        "blobs": blob_appender(blobs)(little_endian(slots)),
        "values": _append_array(array("f", [values[slot] for slot in slots]), blobs),
        "shown": _append_array(array("f", [current.shown[slot] for slot in slots]), blobs),
    }


def _changed_slots(current: array[float], before: array[float]) -> set[int]:
    """Return the slots that are new or whose bits differ. Comparing bits makes two unknown (NaN) values equal."""
    new = memoryview(current).cast("B").cast("I")
    old = memoryview(before).cast("B").cast("I")
    if new == old:
        return set()
    common_length = min(len(new), len(old))
    differing = {
        slot for slot, (new_bits, old_bits) in enumerate(zip(new, old, strict=False)) if new_bits != old_bits
    }
    return differing | set(range(common_length, len(new)))


def _apply_history_delta(
    state: RatesState, history: ReplayedHistory[Any], encoded: Any, blobs: Sequence[bytes]
) -> None:
    """Apply the output of `_encode_history_delta` to a rate history, adding one sample."""
    if encoded["slots"] is not None:
        are_totals = history is not state.topics
        removed = set(encoded["gone"])
        slots = {key: slot for key, slot in history.slots.items() if _encode_key(key) not in removed}
        history.set_slots({**slots, **_decode_slots(encoded["slots"], are_totals=are_totals)})
    history.correct(SlotWipe(*note) if len(note) == 1 else SlotBackfill(*note) for note in encoded["notes"])
    blobs = _with_lower_bounds(encoded, blobs)
    slots_changed = from_little_endian("i", blobs[encoded["blobs"]])
    values = _read_array(encoded["values"], blobs)
    shown = _read_array(encoded["shown"], blobs)
    if slots_changed and not 0 <= min(slots_changed) <= max(slots_changed) < encoded["size"]:
        raise ProtocolError("a rate refers to an unknown topic or broker")
    changed = zip(slots_changed, values, shown, strict=True)
    history.push(state.at, state.clock, encoded["size"], changed, state.history_budget_bytes)


def _append_array(values: array[Any], blobs: Blobs) -> int:
    """Append an array to `blobs` in little-endian byte order, and return the blob's index."""
    return blob_appender(blobs)(little_endian(values))


def _read_array(index: int, blobs: Sequence[bytes], typecode: str = "f") -> array[float]:
    """Decode the blob at `index` as a little-endian array."""
    return from_little_endian(typecode, blobs[index])
