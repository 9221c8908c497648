"""Figures that are averaged over five minutes, because dividing or extrapolating a current rate magnifies its noise."""

from collections.abc import Sequence
from typing import Final

from ktui.adapters.rates.frames import TIERS, RateFrame
from ktui.adapters.rates.snapshot import RatesSnapshot

_WINDOW_S: Final = 300
_MIN_COARSE_FRAMES: Final = 6
_DAY_S: Final = 86_400


def partition_share(rates: RatesSnapshot, topic: str, index: int) -> float | None:
    """Return a partition's fraction of its topic's records, or None if none arrived while both were measured."""
    own = total = 0.0
    parts = rates.spark((topic, index), _WINDOW_S)
    wholes = rates.spark(topic, _WINDOW_S)
    for part, whole in zip(parts, wholes, strict=True):
        if part is not None and whole is not None:
            own = own + part
            total = total + whole
    return min(1.0, own / total) if total else None


def bytes_per_day(rates: RatesSnapshot, topic: str) -> float | None:
    """Return the bytes that a topic receives per day. With under a minute of history, use its current rate."""
    is_measured = rates.byte_series is not None
    # Recordings of earlier releases have only the message rates and a record size.
    history, size = (rates.in_bytes, 1.0) if is_measured else (rates, rates.record_bytes(topic))
    slot = history.topics.slots.get(topic)
    if slot is not None and size is not None:
        frames = _coarse_frames(history)
        known = [rate for frame in frames if slot < len(frame.values) and (rate := frame.values[slot]) >= 0]
        if len(known) >= _MIN_COARSE_FRAMES:
            return sum(known) / len(known) * size * _DAY_S
    current = rates.with_lower_bounds.bytes_per_s(topic)
    return None if current is None else current.per_s * _DAY_S


def has_traffic_left_window(before: RatesSnapshot, rates: RatesSnapshot) -> bool:
    """Return whether `bytes_per_day` may have changed since `before`, even if nothing was written."""
    if rates.byte_series is not None:
        before, rates = before.in_bytes, rates.in_bytes
    earlier = _coarse_frames(before)
    return earlier[-1:] != _coarse_frames(rates)[-1:] and any(any(frame.values) for frame in earlier)


def _coarse_frames(rates: RatesSnapshot) -> Sequence[RateFrame]:
    return rates.topics.tiers[1][-round(_WINDOW_S / TIERS[1].step_s) :]
