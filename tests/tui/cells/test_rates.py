from dataclasses import replace

import pytest

from ktui.adapters.rates.exact import BrokerRates
from ktui.adapters.rates.keys import BytesRate, RateMethod
from ktui.adapters.rates.meter import OwnTraffic
from ktui.adapters.rates.snapshot import EMPTY_RATES
from ktui.tui.cells.byte_rates import bytes_cell, format_byte_rate
from ktui.tui.cells.rates import RateRenderer, shared_scale_max
from ktui.tui.lists.slices import run_steps_sync
from ktui.tui.lists.topic_order import sort_topics
from ktui.tui.text.formats import rate
from ktui.tui.text.header import HeaderContext, header_segments
from ktui.tui.text.rates_help import throughput_help_lines
from ktui.tui.text.times import TimeFormatter
from ktui.tui.views.brokers import rows as brokers
from ktui.tui.views.brokers.rows import LOG_DIRECTORIES
from ktui.tui.views.partitions import rows as partitions
from ktui.tui.views.partitions.rows import PartitionRowContext, partition_row
from ktui.tui.views.topics import rows as topics
from ktui.tui.views.topics.columns import TABLE, TopicSortFacts
from ktui.tui.views.topics.page.summary import summary_lines
from ktui.widgets.text.cells import plain
from tests.tui.builders import NOW, partition, small, topic
from tests.tui.rate_builders import busy, rates

UTC = TimeFormatter(is_utc=True)
RENDERER = RateRenderer(busy(), 8)


@pytest.mark.parametrize(
    ("value", "text"),
    [
        (None, "?"), (0.0, "0"), (0.01, "<0.1"), (0.25, "0.2"), (9.94, "9.9"), (9.96, "10"), (402.4, "402"),
        (999.6, "1.0k"), (8_149.0, "8.1k"), (12_400.0, "12.4k"), (124_000.0, "124k"), (2.5e6, "2.5M"),
    ],
)  # fmt: skip
def test_message_rate_is_formatted_in_at_most_five_characters(value: float | None, text: str) -> None:
    assert rate(value) == text
    assert len(text) <= 5


def test_rate_cell_shows_a_number_and_a_sparkline_that_distinguishes_gaps_from_zero() -> None:
    assert plain(RENDERER.cell("payments")) == "  8.1k     ▃▅·▅"
    assert plain(RENDERER.cell("audit.log")) == "     ?         "
    assert plain(RateRenderer(busy()).cell("orders")) == "3.9k"


def test_an_idle_topic_has_no_sparkline() -> None:
    grown = [RateRenderer(rates({"a": (0.0,) * seconds}), 8).cell("a") for seconds in range(1, 10)]
    assert [plain(cell) for cell in grown] == ["     0         "] * 9
    assert plain(RateRenderer(rates({"a": (0.0, 5.0, 0.0)}), 8).cell("a")) == "     0      ▁▂▁"


def test_sparklines_on_a_shared_scale_are_drawn_relative_to_the_busiest_topic() -> None:
    unequal = rates({"payments": (8_100.0,) * 4, "orders": (900.0,) * 4})
    top = shared_scale_max(unequal, ("payments", "orders", "nobody"), 8)
    assert top == 8_100
    assert plain(RateRenderer(unequal, 8, top).cell("orders")) == "   900     ▂▂▂▂"
    assert plain(RateRenderer(unequal, 8).cell("orders")) == "   900     ▅▅▅▅"
    assert shared_scale_max(busy(), ("invoices",), 8) is None


def test_byte_rate_is_labelled_as_an_estimate_only_if_derived_from_a_record_size() -> None:
    estimate = BytesRate(1.2 * 1024**2, RateMethod.RECORD_SIZE)
    assert plain(bytes_cell(estimate)) == "1.3M est."
    assert plain(bytes_cell(estimate._replace(method=RateMethod.METRICS))) == "1.3M"
    assert plain(bytes_cell(estimate._replace(method=RateMethod.LOG_GROWTH))) == "1.3M"
    assert plain(bytes_cell(None)) == "?"
    assert plain(bytes_cell(estimate._replace(per_s=0.0))) == "0"
    assert format_byte_rate(estimate) == "1.3 MB/s est."
    assert format_byte_rate(BytesRate(12.0, RateMethod.METRICS)) == "12 B/s"


def test_topic_and_partition_rows_show_rates() -> None:
    row = topics.topic_row(topic("orders"), topics.TopicRowContext(rates=RENDERER))
    assert [plain(cell) for cell in row.cells][5:7] == ["  3.9k     ▅▅▅▅", "390k"]
    gone = topics.deleted_topic_row("x")
    assert len(gone.cells) == len(row.cells) == len(topics.COLUMNS)
    one = partition_row(topic("orders"), partition(0, [1]), PartitionRowContext(rates=RateRenderer(busy())))
    assert plain(one.cells[[spec.key for spec in partitions.COLUMNS].index("rate")]) == "650"
    line = summary_lines(small(), topic("orders"), RENDERER)[-1]
    assert plain(line) == "3.9k msg/s     ▅▅▅▅ 8 s   390 kB/s   100 bytes per record"


def test_sorting_topics_by_rate_puts_unknown_rates_last() -> None:
    key = TABLE.sort("rate").key_with(TopicSortFacts(rates=busy()))
    index = run_steps_sync(sort_topics(small().topics, key, is_reversed=False))
    names = [index.name_at(row) for row in range(index.count)]
    assert names == ["payments", "orders", "invoices", "audit.log", "__consumer_offsets"]


def test_broker_rows_sort_by_rate_and_show_broker_metrics() -> None:
    counters = {1: BrokerRates(0.0, 2_048.0, 4_096.0, {}, {}, 0.97)}
    renderer = RateRenderer(busy(exact=counters), 8)
    rows = brokers.rows(small(), UTC, NOW, ("rate", False), renderer=renderer)
    assert [row.key for row in rows] == [1, 2, 3]
    columns = brokers.columns(8, has_counters=True)
    shown = dict(zip([spec.key for spec in columns], map(plain, rows[0].cells), strict=True))
    assert (shown["rate"], shown["bytes-out"], shown["idle"]) == ("  6.2k     ▅▅▅▅", "4.1k", "97%")
    assert brokers.sorted_ids(small(), ("rate", True), renderer) == [3, 2, 1]
    assert LOG_DIRECTORIES == "log dirs"


def test_header_shows_the_cluster_message_rate_or_a_question_mark_if_unknown() -> None:
    made = header_segments(small(), HeaderContext("local", rates=busy()))
    assert "12.0k msg/s" in [plain(s.runs) for s in made]
    assert "/s" not in "".join(plain(s.runs) for s in header_segments(small(), HeaderContext("local")))
    unknown = header_segments(small(), HeaderContext("local", rates=replace(busy(), samples={})))
    assert any(plain(s.runs) == "? msg/s" for s in unknown)


def test_the_throughput_help_explains_what_is_counted_and_the_polling_cost() -> None:
    view = busy(own=OwnTraffic(3.2, 12_000.0), history_note="Less than a day is kept.", active_period_s=3.0)
    words = " ".join(plain(line).strip() for line in throughput_help_lines(view))
    for part in (
        "Transaction markers",
        "never negative",
        "est.",
        "3.2 requests/s, 12 kB/s",
        "every 3s",
    ):
        assert part in words
    assert "Less than a day is kept." in words
    assert "No history for" not in words
    crowded = " ".join(plain(line).strip() for line in throughput_help_lines(busy(pins_left_out=1_200)))
    assert "No history for 1,200 partitions: at most 5,000 can be charted or marked." in crowded
    assert "ktui itself" not in " ".join(plain(line) for line in throughput_help_lines(EMPTY_RATES))
