"""The tables that take their columns from the main topic, partition and group tables."""

import pytest

from ktui.tui.exports.table_file import field_name
from ktui.tui.lists.sort_argument import parse_sort_argument
from ktui.tui.views.problems import by_topic, rows
from ktui.tui.views.topics.page import group_rows

RELEASED = [
    (by_topic.COLUMNS, "topic:topic:topic class:state:state partitions:partitions:partitions isr:isr:isr "
     "why:impact:impact rate:msg/s:msg_per_s groups:groups:groups"),
    (rows.COLUMNS, "class:problem:problem topic:topic:topic partition:part:partition replicas:replicas:replicas "
     "isr:isr:isr min:min:min_isr since:for:duration_s why:cause:cause"),
    (group_rows.COLUMNS, "name:group:group state:state:state members:members:members behind:time-lag:time_lag_s "
     "lag:lag:lag trend:trend:trend_per_s left:catch-up:catch_up_s status:status:status"),
]  # fmt: skip
"""Each column's key in saved sort orders, its name for `:sort`, and its name in exports."""


@pytest.mark.parametrize(("columns", "names"), RELEASED, ids=["topics", "partitions", "groups"])
def test_released_column_names_still_work(columns, names):
    for key, typed, exported in (each.split(":") for each in names.split()):
        column, _ = parse_sort_argument(typed, columns)
        assert (column.key, field_name(column)) == (key, exported)
    assert len(set(map(field_name, columns))) == len(columns)
