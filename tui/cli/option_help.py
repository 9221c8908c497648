"""Puts the limits of numeric options in words, where click writes `0.1<=x<=3600`."""

import re
from typing import Final

import click

from ktui.tui.cli.param_types import Seconds

_RANGE: Final = r"(?:[\d.]+<=?)?x[<>]=?[\d.]+"
_UNITS: Final = (("d", 86_400), ("h", 3_600), ("m", 60))


def help_record(parameter: click.Parameter, context: click.Context) -> tuple[str, str] | None:
    """Return an option's flags and description, or None if it is hidden."""
    record = parameter.get_help_record(context)
    if record is None or not isinstance(kind := parameter.type, click.IntRange | click.FloatRange):
        return record
    flags, text = record
    if isinstance(default := parameter.default, float):
        text = text.replace(f"default: {default}", f"default: {_amount(kind, default)}")
    if kind.max is None and (kind.min or 0) in (0, 1):  # Nobody expects less to work.
        return flags, re.sub(rf"\s*\[{_RANGE}\]|; {_RANGE}|{_RANGE}; ", "", text)
    return flags, re.sub(_RANGE, _limits(kind), text)


def with_limits_in_words(message: str, parameter: click.Parameter | None) -> str:
    """Reword the error for a value that is out of range."""
    if parameter is None or not isinstance(kind := parameter.type, click.IntRange | click.FloatRange):
        return message
    unit = " A plain number means seconds." if kind.name == "duration" else ""
    return re.sub(rf"[\d.-]+ is not in the range {_RANGE}", f"must be {_limits(kind)}.{unit}", message)


def _limits(kind: click.IntRange | click.FloatRange) -> str:
    low, high = (None if limit is None else _amount(kind, limit) for limit in (kind.min, kind.max))
    if low and high and not (kind.min_open or kind.max_open):
        return f"{low} to {high}"
    limits = (
        low and f"{'more than' if kind.min_open else 'at least'} {low}",
        high and f"{'less than' if kind.max_open else 'at most'} {high}",
    )
    return " and ".join(filter(None, limits))


def _amount(kind: click.IntRange | click.FloatRange, value: float) -> str:
    if not isinstance(kind, Seconds):
        return f"{value:,}".removesuffix(".0")
    unit, seconds = next((each for each in _UNITS if value and not value % each[1]), ("s", 1))
    return f"{value / seconds:g}{unit}"
