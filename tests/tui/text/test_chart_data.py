from datetime import UTC

import pytest

from ktui.tui.text.chart_data import (
    SPANS,
    ChartQuery,
    ThroughputMeasure,
    chart_data,
    file_stem,
    make_chart_subject,
    subject_title,
    subject_topics,
)
from ktui.tui.views.chart.footer import step_mean
from ktui.widgets.charts.chart_rendering import render_chart
from tests.adapters.rates.logs import Logs
from tests.adapters.rates.samples import EPOCH
from tests.tui.builders import NOW, small
from tests.tui.rate_builders import busy, rates


def test_a_topic_chart_has_a_series_for_each_partition() -> None:
    data = chart_data(ChartQuery("orders", zone=UTC), busy(), small(), NOW)
    assert [series.name for series in data.series] == ["orders", "p0", "p1"]
    assert data.series[0].times == (NOW - 3, NOW - 2, NOW - 1, NOW)
    assert (data.start, data.end) == (NOW - 300, NOW)
    assert data.unit == "msg/s"


def test_topic_chart_shows_only_the_five_busiest_partitions_in_partition_order() -> None:
    samples = {("payments", i): (float(i),) for i in range(12)} | {"payments": (66.0,)}
    data = chart_data(ChartQuery("payments"), rates(samples), small(), NOW)
    assert [series.name for series in data.series] == ["payments", "p7", "p8", "p9", "p10", "p11"]
    long = chart_data(ChartQuery("payments", span=SPANS[1]), rates(samples), small(), NOW)
    assert [series.name for series in long.series] == ["payments"]


def test_chart_has_one_series_per_requested_topic_or_broker() -> None:
    assert [s.name for s in chart_data(ChartQuery(None), busy(), small(), NOW).series] == [
        "cluster", "broker 1", "broker 2",
    ]  # fmt: skip
    two = chart_data(ChartQuery("orders payments"), busy(), small(), NOW)
    assert [series.name for series in two.series] == ["orders", "payments"]
    assert subject_topics("a  b a") == ("a", "b")
    assert [s.name for s in chart_data(ChartQuery(2), busy(), small(), NOW).series] == ["broker 2"]


def test_chart_has_one_series_for_each_selected_partition() -> None:
    assert make_chart_subject(("a", "b"), {}) == "a b"
    assert (
        make_chart_subject(("orders",), {"orders": (0, 1), "payments": (3,)})
        == "orders:0 orders:1 payments:3"
    )
    assert make_chart_subject((), {}) is None
    assert subject_topics("orders:0 orders:1 payments:3 a") == ("orders", "payments", "a")
    data = chart_data(ChartQuery("orders:1 payments:0"), busy(), small(), NOW)
    assert [series.name for series in data.series] == ["orders-1", "payments-0"]
    assert subject_title("orders:1 payments:0") == "orders-1 payments-0"
    of_one = chart_data(ChartQuery("orders:0 orders:1"), busy(), small(), NOW)
    assert [series.name for series in of_one.series] == ["p0", "p1"]
    assert subject_title("a b c d") == "4 topics"
    assert subject_title("a:0 a:1 a:2 a:3") == "4 partitions of a"
    assert subject_title("a:0 b:1 b:2 c:3") == "4 partitions"


def test_a_chart_of_many_topics_shows_the_eight_busiest() -> None:
    names = [f"t{number:02}" for number in range(12)]
    view = rates({name: (float(number),) for number, name in enumerate(names)})
    data = chart_data(ChartQuery(" ".join(names)), view, small(), NOW)
    assert [series.name for series in data.series] == names[4:]
    assert data.note == "10s average; the 8 busiest"


@pytest.mark.slow
def test_a_byte_chart_keeps_the_past_when_the_record_size_changes() -> None:
    logs = Logs(payments=(1,))
    logs.run(121, payments=(10, 100))
    view = logs.run(100, payments=(10, 1_000))
    data = chart_data(ChartQuery("payments", ThroughputMeasure.BYTES), view, small(), view.at)
    (series,) = data.series
    assert (series.values[0], series.newest) == (1_000, 10_000)
    assert series.times[0] > EPOCH, "nothing is drawn for the time before the console opened"
    assert (data.unit, data.note) == ("bytes/s", "")
    assert step_mean(series, series.times[0] + 1, 5) == 1_000


@pytest.mark.slow
def test_a_byte_chart_of_many_topics_shows_those_with_the_most_bytes() -> None:
    traffic = {f"events{number}": (50, 10) for number in range(8)} | {"images": (1, 60_000)}
    view = Logs(**dict.fromkeys(traffic, (1,))).run(75, **traffic)

    def drawn(measure: ThroughputMeasure) -> list[str]:
        query = ChartQuery(" ".join(traffic), measure)
        return [series.name for series in chart_data(query, view, small(), view.at).series]

    assert "images" in drawn(ThroughputMeasure.BYTES)
    assert "images" not in drawn(ThroughputMeasure.MESSAGES)


def test_a_byte_chart_of_an_older_recording_is_empty() -> None:
    data = chart_data(ChartQuery("payments", ThroughputMeasure.BYTES), busy(), small(), NOW)
    assert (data.series[0].values, data.empty_text) == ((), "This recording has no history of byte rates.")


def test_chart_smooths_the_message_rate_with_a_moving_average() -> None:
    """Writes on every other second give a smooth line, which then returns to zero."""
    data = chart_data(ChartQuery("a"), rates({"a": (8.0, 0.0) * 20 + (0.0,) * 10}), small(), NOW)
    assert set(data.series[0].values[9:40]) == {4.0}
    assert data.series[0].values[-1] == 0.0


def test_chart_of_a_nonexistent_topic_or_broker_shows_a_not_found_message() -> None:
    assert "Topic nope does not exist" in chart_data(ChartQuery("nope"), busy(), small(), NOW).empty_text
    assert "Broker 9 was not found" in chart_data(ChartQuery(9), busy(), small(), NOW).empty_text
    kept = chart_data(ChartQuery(None), busy(history_note="Only an hour is kept."), small(), NOW)
    assert kept.note.startswith("10s average; Only an hour is kept.")


@pytest.mark.slow
def test_a_text_chart_has_axes_and_a_time_range() -> None:
    steps = (0.0,) * 150 + (1_000.0,) * 150
    data = chart_data(ChartQuery("a", zone=UTC), rates({"a": steps}), small(), NOW)
    lines = render_chart(data, 80, 16).text().splitlines()
    assert lines[0].split()[-5:] == ["2026-11-23", "13:55:00", "to", "14:00:00", "UTC"]
    assert any(line.strip().startswith("1.0k┤") for line in lines)
    assert lines[-1].split() == ["13:55", "13:56", "13:57", "13:58", "13:59", "14:00"]


def test_file_name_of_a_saved_chart_has_a_timestamp_and_no_slashes_or_spaces() -> None:
    assert file_stem("orders", NOW) == "ktui-orders-20261123T140000Z"
    assert file_stem("../a b", NOW) == "ktui-.._a_b-20261123T140000Z"
    assert file_stem(None, NOW) == "ktui-cluster-20261123T140000Z"
    assert file_stem(3, NOW) == "ktui-broker-3-20261123T140000Z"


def test_cluster_and_broker_charts_note_that_they_include_internal_topics() -> None:
    notes = [chart_data(ChartQuery(subject), busy(), small(), NOW).note for subject in (None, 2, "orders")]
    assert ["includes internal topics" in note for note in notes] == [True, True, False]
