"""Formats counts, lists, sizes and byte rates for messages.

Sizes use powers of 1,024, as `df` does. Rates use powers of 1,000, in which throttles and quotas are typed. Both are
written so that `parse_size_bytes` reads the same amount back.
"""

from collections.abc import Iterable, Sequence
from typing import Final

_SIZE_UNITS: Final = ("KiB", "MiB", "GiB", "TiB", "PiB", "EiB")
_DECIMAL_UNITS: Final = ("B", "kB", "MB", "GB", "TB")
_ROUNDS_TO_1000: Final = 999.5


def plural(count: int, one: str, many: str | None = None) -> str:
    """Return the form of a noun that goes with a count."""
    return one if count == 1 else many or f"{one}s"


def counted(value: int, one: str, many: str | None = None) -> str:
    """Format a count with its noun, as in `1 topic` or `1,224 topics`."""
    return f"{value:,} {plural(value, one, many)}"


def ids(brokers: Iterable[int]) -> str:
    """Join IDs with commas."""
    return ", ".join(map(str, brokers))


def and_more(omitted: int) -> str:
    """Return the end of a shortened list, such as ` and 4 more`, which is empty unless `omitted` is positive."""
    return f" and {omitted:,} more" if omitted > 0 else ""


def first_few(names: Sequence[str], limit: int) -> str:
    """List up to `limit` names and count the rest, as in `billing, audit and 4 more`."""
    return ", ".join(names[:limit]) + and_more(len(names) - limit)


def join_with_conjunction(names: Sequence[str], last: str) -> str:
    """Join names with commas and the conjunction `last`, as in `1, 2 and 3`."""
    return f" {last} ".join(filter(None, (", ".join(names[:-1]), names[-1])))


def name_some(names: Sequence[str], limit: int = 8) -> str:
    """Return a phrase such as `a, b and c`, which ends in `and 5 more` if there are more than `limit` names."""
    return first_few(names, limit) if len(names) > limit else join_with_conjunction(names, "and")


def name_brokers(ids: Sequence[int]) -> str:
    """Return a phrase such as `broker 1` or `brokers 1, 2 and 3`."""
    return f"{plural(len(ids), 'broker')} {name_some([*map(str, ids)])}"


def format_size(count: int, *, is_short: bool = False) -> str:
    """Format a byte count, such as `812 bytes` or `41.3 GiB`. The short form has no decimal from 10 upwards."""
    if count < 1024:
        return counted(count, "byte")
    scaled, unit = _scale(count / 1024, 1024, _SIZE_UNITS)
    return f"{scaled:.{0 if is_short and scaled >= 9.95 else 1}f} {unit}"


def format_limit(count: int) -> str:
    """Format a size limit without rounding, in the unit that needs fewer digits, such as `64 MiB` or `1 GB`."""
    if count < 1000:
        return counted(count, "byte")
    forms = (
        _scale(count / 1024, 1024, _SIZE_UNITS, below=1024),
        _scale(count, 1000, _DECIMAL_UNITS, below=1000),
    )
    return min((f"{scaled:.15g} {unit}" for scaled, unit in forms), key=len)


def format_throughput(bytes_per_s: float, *, is_exact: bool = False) -> str:
    """Format a byte rate, such as `1.9 MB/s`. A configured rate should be exact, as in `1.048576 MB/s`."""
    scaled, unit = _scale(bytes_per_s, 1000, _DECIMAL_UNITS, below=1000 if is_exact else _ROUNDS_TO_1000)
    return f"{scaled if is_exact else round(scaled, 1 if scaled < 100 else 0):,.12g} {unit}/s"


def _scale(
    value: float, base: int, units: Sequence[str], *, below: float = _ROUNDS_TO_1000
) -> tuple[float, str]:
    """Convert a value from the first of the units to the smallest in which it is less than `below`."""
    for unit in units[:-1]:
        if value < below:
            return value, unit
        value /= base
    return value, units[-1]
