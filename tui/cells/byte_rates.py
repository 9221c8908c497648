"""Formatting of byte rates as cells and text, with a suffix for estimates."""

from typing import Final

from ktui.adapters.common.formats import format_throughput
from ktui.adapters.rates.keys import BytesRate, RateMethod
from ktui.lower_bound import LowerBound
from ktui.tui.text.formats import UNKNOWN, rate
from ktui.widgets.text.cells import Cell, TextRun, Tone

ESTIMATED: Final = " est."


def is_estimated(bytes_rate: BytesRate | None) -> bool:
    return bytes_rate is not None and bytes_rate.method is RateMethod.RECORD_SIZE


def bytes_cell(bytes_rate: BytesRate | None) -> Cell:
    """Format a byte rate as a cell, such as `1.2M` or `1.2M est.`."""
    if bytes_rate is None:
        return TextRun(UNKNOWN, Tone.MUTED)
    if not bytes_rate.per_s:
        return TextRun("0", Tone.MUTED)
    number = TextRun(rate(bytes_rate.per_s), value=bytes_rate.per_s)
    return (number, TextRun(ESTIMATED, Tone.MUTED)) if is_estimated(bytes_rate) else number


def format_byte_rate(rate: BytesRate | None) -> str:
    """Format a byte rate as text, such as `1.9 MB/s est.`, or return an empty string if it is unknown or zero."""
    if rate is None or not rate.per_s:
        return ""
    bound = "≥" if isinstance(rate.per_s, LowerBound) else ""
    return bound + format_throughput(rate.per_s) + (ESTIMATED if is_estimated(rate) else "")
