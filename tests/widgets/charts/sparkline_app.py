"""A program for a real terminal that shows fifty sparklines. `n` adds a sample to each."""

import random
from typing import Final

from textual.app import App, ComposeResult

from ktui.widgets.charts.chart_axes import short_number
from ktui.widgets.charts.sparklines import SparkShape, rate_cell, rate_column
from ktui.widgets.tables.big_table import BigTable
from ktui.widgets.tables.rows import Row, TupleModel
from ktui.widgets.text.cells import ColumnSpec, TextRun

TOPICS: Final = 25
RATES: Final = 2
KEPT: Final = 300
STEP: Final = 600.0
COLUMNS: Final = (
    ColumnSpec("name", "NAME", 24, grow=True),
    rate_column("messages", "MSG/S", spark_width=18),
    rate_column("bytes", "BYTES/S", spark_width=18),
)


class SparklineApp(App[None]):
    def __init__(self) -> None:
        super().__init__()
        self._random = random.Random(4)
        self._newest = KEPT - 1
        self._rates = [self._walk() for _ in range(TOPICS * RATES)]

    def _walk(self) -> list[float]:
        rates = [self._random.uniform(1000, 9000)]
        while len(rates) < KEPT:
            rates.append(self._next(rates[-1]))
        return rates

    def _next(self, rate: float) -> float:
        """Return a random rate close to the previous one."""
        return min(10_000.0, max(0.0, rate + self._random.uniform(-STEP, STEP)))

    def compose(self) -> ComposeResult:
        yield BigTable(COLUMNS)

    def on_mount(self) -> None:
        self._show()

    def key_n(self) -> None:
        self._newest += 1
        for rates in self._rates:
            del rates[0]
            rates.append(self._next(rates[-1]))
        self._show()

    def _show(self) -> None:
        self.query_one(BigTable).show(TupleModel([self._row(topic) for topic in range(TOPICS)]))

    def _row(self, topic: int) -> Row:
        shape = SparkShape(per_cell=1, newest=self._newest)
        cells = (
            rate_cell(short_number(rates[-1]), tuple(rates), 18, shape=shape)
            for rates in self._rates[topic * RATES : (topic + 1) * RATES]
        )
        return Row(topic, (TextRun(f"topic-{topic} sample {self._newest - KEPT + 1}"), *cells))


if __name__ == "__main__":
    SparklineApp().run()
