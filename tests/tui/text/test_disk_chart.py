"""The disk chart can be read without colour, in ASCII, at any usual width and with many brokers."""

from collections.abc import Sequence
from dataclasses import replace

import pytest

from ktui.adapters.partitions.model import BrokerUsage, Concentration, TopicShare
from ktui.tui.text.disk_chart import concentration_lines, disk_chart
from ktui.widgets.text.ascii_symbols import TABLE
from ktui.widgets.text.cells import plain

GIB = 2**30


def usage(
    broker: int, before: float, peak: float, after: float, *, other: int = 0, capacity: int | None = 100
) -> BrokerUsage:
    disks = (None, None) if capacity is None else (capacity * GIB, other * GIB)
    return BrokerUsage(broker, None, round(before * GIB), round(peak * GIB), round(after * GIB), *disks)


def draw(brokers: Sequence[BrokerUsage], width: int = 65, limit: float = 0.85) -> list[str]:
    return [plain(line).translate(TABLE).rstrip() for line in disk_chart(brokers, limit, width)]


def test_disk_chart_shows_how_a_reassignment_would_change_the_usage_of_each_broker() -> None:
    assert draw([usage(2, 0, 50, 40), usage(1, 80, 80, 40, other=10)]) == [
        "BROKER  DISK                      BEFORE        PEAK       AFTER",
        "     1  ::########-------|-..  80Gi  90%!  80Gi  90%!  40Gi  50%",
        "     2  ++++++++~~.......|...     0   0%   50Gi  50%   40Gi  40%",
        ": other files  # stays  + added  - freed  ~ peak only",
        "| limit 85%",
        "Sizes are Kafka's data. Percentages are of the disk, with other files.",
    ]


def test_disk_chart_draws_a_tiny_usage_change_as_one_cell_without_widening_the_bar() -> None:
    rows = draw([usage(1, 0.2, 0.2, 0.1, other=50), usage(2, 0, 0.1, 0.1)])
    assert [row.split()[1] for row in rows[1:3]] == [":::::::::-.......|...", "+................|..."]


def test_disk_chart_shows_no_percentage_or_limit_for_unknown_disk_sizes() -> None:
    text = "\n".join(draw([usage(1, 80, 80, 40, capacity=None), usage(2, 0, 40, 40, capacity=None)]))
    assert "Disk sizes are unknown" in text
    assert "%" not in text
    assert "|" not in text


def test_disk_chart_names_the_broker_whose_disk_size_is_unknown() -> None:
    rows = draw([usage(1, 80, 80, 40), usage(2, 0, 40, 40, capacity=None)])
    assert rows[2].split()[2:] == ["0", "?", "40Gi", "?", "40Gi", "?"]
    assert rows[-1].startswith("The disk size is unknown for broker 2,")


@pytest.mark.parametrize("width", [55, 71, 79, 115, 300])
@pytest.mark.parametrize("limit", [0.01, 0.85, 1.0])
def test_disk_chart_of_a_hundred_brokers_lists_the_largest_usage_changes_first(
    width: int, limit: float
) -> None:
    brokers = [usage(1000 + number, 50, 50 + number, 50 + number) for number in range(100)]
    lines = draw(brokers, width, limit)
    rows = [row for row in lines if row[:6].strip().isdigit()]
    assert [int(row[:6]) for row in rows] == list(range(1099, 999, -1))
    assert all(row.isascii() and len(row) <= width for row in rows)
    assert len({row.index("|") for row in rows}) == 1
    assert lines[0].startswith("# stays")


def test_disk_chart_narrows_its_bars_to_fit_the_leaders_column() -> None:
    old = replace(usage(1, 80, 80, 40), before_leaders=2080, after_leaders=1100)
    new = replace(usage(2, 0, 40, 40), before_leaders=0, after_leaders=980)
    rows = draw([old, new], 71)[:3]
    assert [row[-11:] for row in rows] == ["    LEADERS", "2080 > 1100", "   0 >  980"]
    assert set(map(len, rows)) == {71}


def test_disk_chart_shows_the_most_unevenly_placed_topic_before_and_after_balancing() -> None:
    before = TopicShare("clicks", 1, 24, 144, 16)
    after = TopicShare("orders", 7, 5, 36, 4)
    assert [*map(plain, concentration_lines(Concentration(before, after)))][1:] == [
        "before  clicks: 24 of 144 replicas on broker 1, fair share 16",
        "after   orders: 5 of 36 replicas on broker 7, fair share 4",
    ]
