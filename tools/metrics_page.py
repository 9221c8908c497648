"""Generates the table in `docs/reference/metrics.md` from the metrics that `ktui watch` declares."""

from typing import Final

from ktui.adapters.watch import watcher
from ktui.adapters.watch.metrics import exporter, groups, mirrors, topics
from ktui.adapters.watch.metrics.text import MetricFamily
from tools.marked_blocks import with_table

_MODULES: Final = (exporter, groups, mirrors, topics, watcher)


def with_metrics(page: str) -> str:
    """Return the page with the table of all metrics between its two markers."""
    values = (value for module in _MODULES for value in vars(module).values())
    descriptions = {value.name: value.help for value in values if isinstance(value, MetricFamily)}
    rows = ((f"`{name}`", text.removesuffix(".")) for name, text in sorted(descriptions.items()))
    return with_table(page, "metrics", ("Metric", "Description"), rows)
