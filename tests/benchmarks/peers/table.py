"""Formats the results as tables for the manual."""

from collections.abc import Iterator, Mapping
from typing import Any, Final

from tests.benchmarks.peers.figures import (
    BASELINE,
    NOT_MEASURED,
    NOT_TRIED,
    ROWS,
    Row,
    Value,
    has_always_failed,
)

COLUMNS: Final = ("ktui", "kaskade", "kafui", "kcat", "Kafka's tools", "kafka_exporter", BASELINE)
BEGIN: Final = "<!-- figures: python3 dev.py bench-peers --write -->"
END: Final = "<!-- end of the figures -->"
HEADLINES: Final = {
    "200 topics, KRaft": ("first_row", "memory", "listing", "search"),
    "200 topics, 300 ms away": ("remote_topics", "remote_search"),
    "200,000 partitions": ("first_row", "listing"),
    "1,000,000 partitions": ("first_row", "memory"),
}
"""The rows that the manual shows. The others are only in its JSON file."""


def lines(document: Mapping[str, Any]) -> Iterator[str]:
    """Yield an introduction and one aligned Markdown table per cluster."""
    yield from _introduction(document)
    for name, cluster in sorted(document["places"].items(), key=lambda item: item[1]["partitions"]):
        rows = cluster["rows"]
        tools = [tool for tool in COLUMNS if any(tool in values for values in rows.values())]
        cells = [["", *tools]]
        for key, row in ROWS.items():
            if values := rows.get(key):
                cells.append([_heading(row), *(_cell(values, tool, row) for tool in tools)])
        widths = [max(len(line[column]) for line in cells) for column in range(len(tools) + 1)]
        yield from ("", f"### {name}", "")
        if (made := cluster.get("made", document["made"])) != document["made"]:
            yield from (f"Measured on {made}.", "")
        for number, line in enumerate(cells):
            yield (
                "| " + " | ".join(text.ljust(width) for text, width in zip(line, widths, strict=True)) + " |"
            )
            if not number:
                yield "|" + "|".join("-" * (width + 2) for width in widths) + "|"


def _introduction(document: Mapping[str, Any]) -> Iterator[str]:
    """Yield the date, the machine and the tool versions."""
    machine = document["machine"]
    tools = document["tools"]
    slower = machine["slower_than_a_usual_core"]
    speed = f"{slower:.2g} times slower" if slower > 1 else f"{1 / slower:.2g} times faster"
    yield f"Measured on {document['made']} with {machine['cores']} cores ({machine['system']}), each"
    yield f"{speed} than the reference core, on Python {machine['python']}. Versions:"
    yield ", ".join(f"{name} {version}" for name, version in tools.items()) + "."


def _heading(row: Row) -> str:
    return f"{row.name}, {row.unit}" if row.unit else row.name


def _cell(values: Mapping[str, Value], name: str, row: Row) -> str:
    value = values.get(name)
    if value is None:
        return ""
    if isinstance(value, str):
        return value
    text = format_number(value)
    return f"**{text}**" if name == best(values, row) else text


def best(values: Mapping[str, Value], row: Row) -> str | None:
    """Return the best of two or more tools, or None for a tie or an unclear result. The baseline is not a tool."""
    numbers = {
        name: value for name, value in values.items() if not isinstance(value, str) and name != BASELINE
    }
    failures = [value for value in values.values() if isinstance(value, str)]
    if len(values.keys() - {BASELINE}) < 2 or not numbers or not all(map(has_always_failed, failures)):
        return None
    choose = max if row.is_better_when_higher else min
    winners = [name for name, value in numbers.items() if value == choose(numbers.values())]
    return winners[0] if len(winners) == 1 else None


def format_number(value: float) -> str:
    """Format a number with up to two decimals, and fewer for larger values."""
    if value == int(value) or abs(value) >= 100:
        return f"{value:,.0f}"
    return f"{value:.1f}" if abs(value) >= 10 else f"{value:.2f}"


def published(document: Mapping[str, Any]) -> dict[str, Any]:
    """Return the results without the tools and trials that were skipped, and with a legend of their keys."""
    places = {
        name: {**cluster, "rows": {row: _tried(values) for row, values in cluster["rows"].items()}}
        for name, cluster in document["places"].items()
    }
    measured = {row for cluster in places.values() for row in cluster["rows"]}
    legend = {key: _heading(row) for key, row in ROWS.items() if key in measured}
    return {
        "made": document["made"],
        "machine": document["machine"],
        "tools": {
            name: text for name, text in document["tools"].items() if not text.startswith(NOT_MEASURED)
        },
        "legend": legend | {BASELINE: "time to receive the same bytes and discard them"},
        "places": places,
    }


def _tried(values: Mapping[str, Value]) -> dict[str, Value]:
    return {tool: value for tool, value in values.items() if value != NOT_TRIED}


def headlines(document: Mapping[str, Any]) -> dict[str, Any]:
    """Return the results that the manual shows."""
    places = {
        name: {**cluster, "rows": {row: cluster["rows"].get(row, {}) for row in HEADLINES[name]}}
        for name, cluster in document["places"].items()
        if name in HEADLINES
    }
    return {**document, "places": places}


def with_figures(page: str, document: Mapping[str, Any]) -> str:
    """Return the page with its results replaced by these."""
    head, _, rest = page.partition(BEGIN)
    _, _, tail = rest.partition(END)
    return head + BEGIN + "\n" + "\n".join(lines(document)).rstrip() + "\n\n" + END + tail
