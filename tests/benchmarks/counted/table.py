"""Formats the comparisons."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Final

from tests.benchmarks.counted.limits import TOLERANCE, Comparison

TITLES: Final = {
    "calls": "CALLS",
    "instructions": "INSTRUCTIONS",
    "longest callback": "CALLBACK",
    "requests": "REQUESTS",
    "bytes": "BYTES",
    "round trips": "ROUND TRIPS",
    "terminal bytes": "TERMINAL",
    "memory": "MEMORY",
}


def header() -> str:
    return _line("SCENARIO", (f"{title} " for title in TITLES.values()))


def row(comparisons: Sequence[Comparison]) -> str:
    cells = {each.metric: _cell(each) for each in comparisons if each.count or each.ratio != 1}
    return _line(comparisons[0].scenario, (cells.get(metric, "") for metric in TITLES))


def notes(comparisons: Sequence[Comparison]) -> Iterator[str]:
    """Explain the accepted costs, the limits that have become loose, and the failures."""
    accepted = [each for each in comparisons if _mark(each) == "*"]
    for reason in dict.fromkeys(each.reason for each in accepted):
        yield f"* {', '.join(dict.fromkeys(each.scenario for each in accepted if each.reason == reason))}: {reason}"
    for each in comparisons:
        ratio = f"{each.scenario}, {each.metric}: {each.ratio:.3f} times the release, with a limit of {each.limit:.3f}."
        if each.fails:
            yield f"! {ratio}"
        elif each.is_loose:
            yield f"  {ratio} Lower it in accepted.toml."


def largest_changes(scenario: str, new: Mapping[str, int], old: Mapping[str, int]) -> Iterator[str]:
    """List the functions whose calls changed most. A function's count includes the libraries that it calls."""
    changes = {name: new.get(name, 0) - old.get(name, 0) for name in {**new, **old}}
    yield f"{sum(new.values()):>12,}{sum(changes.values()):>+12,}  {scenario}"
    for name in sorted(filter(changes.get, changes), key=lambda name: -abs(changes[name]))[:25]:
        yield f"{new.get(name, 0):>12,}{changes[name]:>+12,}    {name}"


def _line(name: str, cells: Iterable[str]) -> str:
    return (f"{name:20}" + "".join(f"{cell:>13}" for cell in cells)).rstrip()


def _mark(comparison: Comparison) -> str:
    return "!" if comparison.fails else "*" if comparison.ratio > TOLERANCE else " "


def _cell(comparison: Comparison) -> str:
    rounded = int(float(f"{comparison.count:.3g}"))
    power = (len(str(rounded)) - 1) // 3
    return f"{rounded / 1_000**power:g}{' kMGT'[power].strip()} {comparison.ratio:.2f}{_mark(comparison)}"
