"""A partly measured rate stays readable in the cells that show it or depend on it."""

from ktui.lower_bound import LowerBound
from ktui.tui.cells.rates import RateRenderer
from ktui.tui.text.formats import rate
from ktui.tui.views.topics.rows import TopicRowContext, topic_row
from ktui.widgets.text.cells import as_line, plain
from tests.adapters.rates.samples import Cluster, topic


def test_partly_measured_rate_is_prefixed_with_a_greater_than_or_equal_sign() -> None:
    shown = [rate(LowerBound(value)) for value in (0.02, 3.4, 104, 1_500, 12_900, 250_000)]
    assert shown == ["?", "≥3.4", "≥104", "≥1.5k", "≥12k", "≥250k"]


def test_last_write_is_shown_as_now_if_one_partition_has_traffic_and_another_is_unmeasured() -> None:
    orders = topic("orders", (1, 2))
    cluster = Cluster(orders)
    for second in range(5):
        rates = cluster.tick({"orders": [10 * second, None]})
    row = topic_row(orders, TopicRowContext({}, rates=RateRenderer(rates)))
    assert "now" in [plain(as_line(cell)) for cell in row.cells]
