"""Encoding of rates for recordings: the full history at the start of a chapter, and deltas in between."""

from array import array
from collections.abc import Iterable, Mapping, Sequence
from math import inf
from typing import Any, Final

from ktui.adapters.common.errors import ProtocolError
from ktui.adapters.rates.activity import ActivityChange
from ktui.adapters.rates.byte_rates.snapshot import BYTE_TIERS, ByteSeries
from ktui.adapters.rates.exact import BrokerRates
from ktui.adapters.rates.frames import (
    TIERS,
    HistoryEdit,
    HistoryTier,
    RateFrame,
    SlotBackfill,
    SlotCorrection,
    SlotWipe,
)
from ktui.adapters.rates.keys import CLUSTER, ClusterKey, UnmeasuredPartitions
from ktui.adapters.rates.meter import OwnTraffic
from ktui.adapters.rates.series import SeriesSnapshot
from ktui.adapters.rates.snapshot import EMPTY_RATES, RatesSnapshot
from ktui.adapters.recordings.json_codec import from_plain, to_plain
from ktui.adapters.recordings.payload import Blobs, blob_appender
from ktui.adapters.recordings.rates_state import RatesState, ReplayedByteHistory, ReplayedHistory
from ktui.adapters.recordings.tables import from_little_endian, little_endian

_CLUSTER_KEY: Final = "cluster"
_APPLICATIONS: Final = "applications"
"""An optional field, which earlier releases neither write nor read."""
_BYTES: Final = "bytes"
"""An optional field too. A delta has it only if the byte rates have changed."""
_EDITS: Final = {len(kind._fields): kind for kind in (SlotWipe, SlotCorrection, SlotBackfill)}
"""The kinds of edits, which are told apart by their length."""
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
        **_encode_bytes(view.byte_series, None, blobs),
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
        _apply_bytes(state, written, blobs)
    except (TypeError, ValueError, KeyError, IndexError) as error:
        raise ProtocolError(f"rates cannot be read: {error}") from error
    return state


def encode_rates_delta(
    view: RatesSnapshot,
    before: RatesSnapshot,
    edits: Sequence[Iterable[HistoryEdit]],
    blobs: Blobs,
) -> Any:
    """Encode the difference between the rates snapshots `before` and `view`.

    `edits` lists what was changed in earlier samples in the meantime, for each of `RateStore.histories`.
    """
    topic_notes, total_notes, application_notes = edits
    return {
        **_encode_header(view, before),
        "topics": _encode_history_delta(view.topics, before.topics, topic_notes, blobs),
        "totals": _encode_history_delta(view.totals, before.totals, total_notes, blobs),
        _APPLICATIONS: _encode_history_delta(
            view.application_totals, before.application_totals, application_notes, blobs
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
        **_encode_bytes(view.byte_series, before.byte_series, blobs),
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
        _apply_bytes(state, written, blobs)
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
    if view.exact != before.exact:
        encoded["exact"] = [[broker, to_plain(rates)] for broker, rates in view.exact.items()]
    if view.unmeasured is not None:
        encoded["unmeasured"] = list(view.unmeasured)
    return encoded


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


# Byte rates


def _encode_bytes(series: ByteSeries | None, before: ByteSeries | None, blobs: Blobs) -> dict[str, Any]:
    """Encode what is new in the byte rates, or their full history if there is no earlier snapshot."""
    if series is None or series is before:
        return {}
    encoded: dict[str, Any] = {
        "estimated_topics": sorted(key for key in series.estimated if isinstance(key, str)),
        "estimated_totals": [_encode_key(key) for key in series.estimated if not isinstance(key, str)],
    }
    if before is None:
        encoded["full"] = [_encode_history(series.topics, blobs), _encode_history(series.totals, blobs)]
    else:
        encoded["topics"] = _encode_new_frames(series.topics, before.topics, blobs)
        encoded["totals"] = _encode_new_frames(series.totals, before.totals, blobs)
    return {_BYTES: encoded}


def _encode_new_frames(current: SeriesSnapshot[Any], before: SeriesSnapshot[Any], blobs: Blobs) -> Any:
    """Encode the frames that `before` lacks, with the displayed values and the changed slots."""
    last = before.tiers[0][-1].clock if before.tiers[0] else -inf
    return {
        **_encode_slots_delta(current, before),
        "frames": _encode_samples([frame for frame in current.tiers[0] if frame.clock > last], blobs),
        "shown": _append_array(current.shown, blobs),
    }


def _apply_bytes(state: RatesState, written: Any, blobs: Sequence[bytes]) -> None:
    """Apply the output of `_encode_bytes`, if there was any."""
    if _BYTES not in written:
        return
    encoded = written[_BYTES]
    if "full" in encoded:
        first, second = (_decode_history(each, blobs, BYTE_TIERS) for each in encoded["full"])
        state.byte_histories = ReplayedByteHistory(first), ReplayedByteHistory(second)
    if state.byte_histories is None:
        raise ProtocolError("the byte rates lack their earlier history")
    topics, totals = state.byte_histories
    if "full" not in encoded:
        _apply_new_frames(topics, encoded["topics"], blobs, are_totals=False)
        _apply_new_frames(totals, encoded["totals"], blobs, are_totals=True)
    estimated = {*encoded["estimated_topics"], *map(_decode_totals_key, encoded["estimated_totals"])}
    state.byte_series = ByteSeries(topics.series, totals.series, frozenset(estimated))


def _apply_new_frames(
    history: ReplayedByteHistory[Any], encoded: Any, blobs: Sequence[bytes], *, are_totals: bool
) -> None:
    slots = _apply_slots_delta(history.series.slots, encoded, are_totals=are_totals)
    history.advance(slots, _decode_samples(encoded["frames"], blobs), _read_array(encoded["shown"], blobs))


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


def _decode_history(
    encoded: Any, blobs: Sequence[bytes], expected: Sequence[HistoryTier] = TIERS
) -> SeriesSnapshot[Any]:
    """Decode the output of `_encode_history`. Raises ProtocolError if it has the wrong number of tiers."""
    blobs = _with_lower_bounds(encoded, blobs)
    tiers = tuple(_decode_samples(tier, blobs) for tier in encoded["tiers"])
    if len(tiers) != len(expected):
        raise ProtocolError(f"rates have {len(tiers)} resolutions instead of {len(expected)}")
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
    return {
        **_encode_slots_delta(current, before),
        "notes": [list(note) for note in edits],
        "size": len(values),
        "blobs": blob_appender(blobs)(little_endian(slots)),
        "values": _append_array(array("f", [values[slot] for slot in slots]), blobs),
        "shown": _append_array(array("f", [current.shown[slot] for slot in slots]), blobs),
    }


def _encode_slots_delta(current: SeriesSnapshot[Any], before: SeriesSnapshot[Any]) -> dict[str, Any]:
    """Encode the keys that have a new slot, and those that are gone."""
    if current.slots is before.slots:
        return {"slots": None, "gone": []}
    return {
        "slots": [
            [_encode_key(key), slot] for key, slot in current.slots.items() if before.slots.get(key) != slot
        ],
        "gone": [_encode_key(key) for key in before.slots if key not in current.slots],
    }


def _apply_slots_delta(slots: Mapping[Any, int], encoded: Any, *, are_totals: bool) -> Mapping[Any, int]:
    """Return the slots after the output of `_encode_slots_delta`. They stay the same object if nothing changed."""
    if encoded["slots"] is None:
        return slots
    removed = set(encoded["gone"])
    kept = {key: slot for key, slot in slots.items() if _encode_key(key) not in removed}
    return kept | _decode_slots(encoded["slots"], are_totals=are_totals)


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
    history.set_slots(_apply_slots_delta(history.slots, encoded, are_totals=history is not state.topics))
    history.correct(_EDITS[len(note)](*note) for note in encoded["notes"])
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
