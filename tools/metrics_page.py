"""Generates the table in `docs/reference/metrics.md` from the metrics that `ktui watch` declares."""

from typing import Final

from ktui.adapters.watch import watcher
from ktui.adapters.watch.metrics import exporter, groups, mirrors, topics
from ktui.adapters.watch.metrics.text import MetricFamily

_MODULES: Final = (exporter, groups, mirrors, topics, watcher)
_START: Final = "<!-- metrics: python3 dev.py man -->\n"
_END: Final = "<!-- end of the metrics -->"


def with_metrics(page: str) -> str:
    """Return the page with the table of all metrics between its two markers."""
    values = (value for module in _MODULES for value in vars(module).values())
    descriptions = {value.name: value.help for value in values if isinstance(value, MetricFamily)}
    rows = "".join(
        f"| `{name}` | {text.removesuffix('.')} |\n" for name, text in sorted(descriptions.items())
    )
    before = page[: page.index(_START)]
    return f"{before}{_START}\n| Metric | Description |\n|---|---|\n{rows}\n{page[page.index(_END) :]}"
