"""Table columns at several widths: titles are complete, nothing overflows, and wider windows show more."""

from collections.abc import Callable, Sequence
from typing import Final

import pytest

from ktui.tui.cells import rates
from ktui.tui.views.brokers import rows as brokers
from ktui.tui.views.events import rows as events
from ktui.tui.views.groups import rows as groups
from ktui.tui.views.partitions import rows as partitions
from ktui.tui.views.problems import rows as problems
from ktui.tui.views.quorum import rows as quorum
from ktui.tui.views.topics import rows as topics
from ktui.tui.views.topics.page import partition_rows as topic_partitions
from ktui.widgets.tables.columns import lay_out
from ktui.widgets.tables.table_lines import GUTTER
from ktui.widgets.text.cells import ColumnSpec
from ktui.widgets.text.fitting import text_width

WIDTHS: Final = (80, 120, 200)
SCROLLBAR: Final = 1
TABLES: Final[dict[str, Callable[[int], Sequence[ColumnSpec]]]] = {
    "brokers": lambda width: brokers.columns(brokers.SPARKS.at(width)),
    "topics": lambda width: topics.columns(rates.IN_TABLES.at(width)),
    "partitions": lambda width: partitions.columns(rates.OF_PARTITIONS.at(width)),
    "topic": lambda width: topic_partitions.columns(rates.OF_PARTITIONS.at(width)),
    "problems": lambda width: problems.COLUMNS,
    "groups": lambda width: groups.COLUMNS,
    "events": lambda width: events.COLUMNS,
    "quorum": lambda width: quorum.COLUMNS,
}


@pytest.mark.parametrize("table", TABLES)
def test_table_columns_fit_with_untruncated_titles(table: str) -> None:
    before: set[str] = set()
    for width in (*WIDTHS[:1], 100, *WIDTHS[1:]):
        columns = TABLES[table](width)
        available = width - GUTTER - SCROLLBAR
        placed = lay_out(columns, available)
        last = placed[-1]
        assert last.start + last.width <= available, f"{table} at {width}: {last.spec.title} is over the edge"
        cut = [each.spec.title for each in placed if text_width(each.spec.title.strip()) > each.width]
        assert not cut, f"{table} at {width}"
        shown = {each.spec.key for each in placed}
        assert before <= shown, f"{table} at {width} shows less than when it is narrower"
        before = shown


@pytest.mark.parametrize("table", TABLES)
def test_name_column_never_shrinks_in_a_wider_window(table: str) -> None:
    widths = [
        next(
            (
                each.width
                for each in lay_out(TABLES[table](width), width - GUTTER - SCROLLBAR)
                if each.spec.grow
            ),
            0,
        )
        for width in WIDTHS
    ]
    assert widths == sorted(widths)


def test_partition_table_shows_a_long_topic_name_in_full_at_100_columns() -> None:
    def shown(longest: int) -> dict[str, int]:
        placed = lay_out(partitions.columns(rates.OF_PARTITIONS.at(100), longest), 100 - GUTTER - SCROLLBAR)
        return {each.spec.key: each.width for each in placed}

    assert "epoch" in shown(16)
    assert shown(len("__consumer_offsets"))["topic"] == len("__consumer_offsets")
