"""Bytes per second as a cell and in words, marked when they are an estimate."""

from __future__ import annotations

from typing import Final

from ktui.adapters.rates.keys import BytesRate, Method
from ktui.tui.text.formats import UNKNOWN, size
from ktui.widgets.text.cells import Cell, Run, Tone

ESTIMATED: Final = " est."


def bytes_cell(told: BytesRate | None) -> Cell:
    """`1.2M est.`; the brokers' own counters carry no mark, and neither does a known zero."""
    if told is None:
        return Run(UNKNOWN, Tone.MUTED)
    if not told.per_s:
        return Run("0", Tone.MUTED)
    number = Run(size(round(told.per_s)))
    return (number, Run(ESTIMATED, Tone.MUTED)) if told.method is Method.LOG_GROWTH else number


def bytes_words(told: BytesRate | None) -> str:
    """`1.9 MiB/s est.`; empty when it is not known or nothing."""
    if told is None or not told.per_s:
        return ""
    text = size(round(told.per_s))
    unit = f"{text[:-1]} {text[-1]}iB/s" if text[-1].isalpha() else f"{text} bytes/s"
    return unit + (ESTIMATED if told.method is Method.LOG_GROWTH else "")
