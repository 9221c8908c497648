"""The pane below the topic table: the selected topic's chart, consumers, newest records and partitions."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import field, replace
from datetime import tzinfo
from itertools import islice, zip_longest
from typing import Final

from ktui.adapters.cluster.health import ALL_WELL
from ktui.adapters.cluster.model import Sizes
from ktui.adapters.cluster.partitions import partition_at
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.connectors.model import NOT_ASKED, SINK, ConnectorsView
from ktui.adapters.dead_letters.names import is_named_so
from ktui.adapters.groups.view import EMPTY_GROUPS, GroupsView
from ktui.frozen import frozen
from ktui.tui.cells.partition_cells import BrokerStates
from ktui.tui.cells.partition_lines import partition_lines
from ktui.tui.cells.rates import OF_PARTITIONS, RateLook, common_top
from ktui.tui.lists.classes import not_well
from ktui.tui.text.formats import UNKNOWN, counted, first_few, number
from ktui.tui.text.sanitise import safe
from ktui.tui.views.detailed_table import heading
from ktui.tui.views.overview.traffic import SPANS_S
from ktui.tui.views.partitions import rows as partition_rows
from ktui.tui.views.topic import group_rows
from ktui.tui.views.topics.readers import NOT_KNOWN, Reader, Readers
from ktui.tui.views.topics.rows import kept
from ktui.tui.views.topics.written import LastWrites
from ktui.widgets.charts.area_chart import AreaData, area_chart
from ktui.widgets.charts.chart_axes import short_number
from ktui.widgets.charts.sparklines import Glyphs
from ktui.widgets.tables.columns import lay_out
from ktui.widgets.tables.rows import Row
from ktui.widgets.tables.table_lines import GUTTER, header_line, row_runs
from ktui.widgets.text.cells import ColumnSpec, Line, Run, Tone
from ktui.widgets.text.fitting import fit_line

MOST: Final = 1_000
"""The maximum number of unhealthy partitions that are searched for the worst ones."""
MOST_READERS: Final = 3
HAS_CHART: Final = 140
"""The width from which a chart is shown next to the consumers."""
CHART_ROWS: Final = 9
LEAST_RECORD_ROWS: Final = 5
"""The number of rows needed to list the newest records. With fewer, only the newest one is shown."""
_TABLE_WIDTH: Final = 100
"""The maximum width of a table, which keeps its columns close together in a wide terminal."""


@frozen
class Surroundings:
    """The data needed to render the details of a topic, besides the topic itself."""

    states: BrokerStates
    readers: Readers = NOT_KNOWN
    groups: GroupsView = EMPTY_GROUPS
    rates: RateLook = RateLook()
    zone: tzinfo | None = None
    glyphs: Glyphs = Glyphs.BLOCKS
    written: LastWrites = LastWrites()
    connectors: ConnectorsView = NOT_ASKED
    sizes: Sizes = field(default_factory=Sizes)
    newest: Callable[[int, int], Sequence[Line]] | None = None
    """A function that formats the newest records for a width and a height, or None if they are not read."""


def topic_lines(topic: Topic, around: Surroundings, width: int, height: int) -> Sequence[Line]:
    """Return as many of a topic's details as fit in the given size.

    An unhealthy topic shows its worst partitions. A healthy one shows its chart, clients, newest records and
    partitions.
    """
    if topic.health is not ALL_WELL:
        found = [(topic, index) for index in islice(not_well(topic), MOST)]
        if found:
            title = heading(tuple(_troubled_title(topic, around.readers)), width)
            lines = partition_lines(found, around.states, width, height - 1, topic.health.troubled)
            return (title, *lines)
    chart = _chart(topic, around, width // 2 - 2) if width >= HAS_CHART and height > 2 * CHART_ROWS else ()
    read = (
        *_readers(topic, around, width // 2 if chart else width, max(2, height // 2)),
        *_writers(topic, around.connectors),
    )
    told = _beside(chart, read, width // 2) if chart else read
    title, room = heading(tuple(_title(topic, around.written)), width), height - len(told) - 2
    if around.newest is not None and width >= HAS_CHART and room >= LEAST_RECORD_ROWS:
        newest = around.newest(width // 2 - 2, room)
        left = [tuple(fit_line(one, width // 2 - 2)) for one in newest]
        return (title, *told, (), *_beside(left, _partitions(topic, around, width // 2, room), width // 2))
    if around.newest is not None:
        told, room = (*told, *around.newest(width, 1)), room - 1
    return (title, *told, (), *(_partitions(topic, around, width, room) if room > 2 else ()))


def _troubled_title(topic: Topic, readers: Readers) -> Iterator[Run]:
    """Yield the heading for the list of a topic's unhealthy partitions, including its consumers."""
    yield Run(safe(topic.name), Tone.TITLE)
    yield Run("  unhealthy partitions, worst first", Tone.MUTED)
    names = [safe(reader.name) for reader in readers.of(topic.name)]
    if names:
        yield Run(f"  consumed by {first_few(names, MOST_READERS)}", Tone.MUTED)


def _title(topic: Topic, written: LastWrites) -> Iterator[Run]:
    """Yield the heading for a healthy topic: its name, partition count, last write, retention and min ISR."""
    yield Run(safe(topic.name), Tone.TITLE)
    if is_named_so(topic.name):
        yield Run("  dead-letter topic", Tone.ACCENT)
    words = [counted(topic.partition_count, "partition")]
    if (at := written.at_ms.get(topic.name)) is not None:
        words.append(f"last write {written.times.short(at / 1_000, written.now)}")
    if (how_long := kept(topic)) != UNKNOWN:
        words.append("compacted" if topic.settings.is_only_compacted else f"retention {how_long}")
    if topic.settings.min_isr is not None:
        words.append(f"min ISR {number(topic.settings.min_isr)}")
    yield Run(f"  {', '.join(words)}", Tone.MUTED)


def _readers(topic: Topic, around: Surroundings, width: int, height: int) -> Sequence[Line]:
    """Return a table of the topic's consumers with their lag on it, worst first."""
    found = around.readers.of(topic.name)
    if not found:
        if topic.is_internal:
            return ()
        words = "No consumer groups." if around.readers.is_complete else "Consumer groups unknown."
        return ((Run(f"   {words}", Tone.MUTED),),)
    room = height - 1
    shown = found if len(found) <= room else found[: room - 1]
    rows = (_reader_row(reader, topic.name, around.groups) for reader in shown)
    left = len(found) - len(shown)
    more: Sequence[Line] = ((Run(f"   and {counted(left, 'more group')}", Tone.MUTED),),) if left else ()
    return (*_table(group_rows.COLUMNS, rows, width), *more)


def _writers(topic: Topic, connectors: ConnectorsView) -> Iterator[Line]:
    """Yield a line for each of the first few source connectors that write to the topic, failed ones first.

    Other producers are not listed, because brokers do not record their names. A failed connector explains why
    no records arrive.
    """
    found = [one for one in connectors.connectors or () if one.kind != SINK and one.has(topic.name)]
    found.sort(key=lambda one: (not one.has_failed, one.key))
    for connector in found[:MOST_READERS]:
        name = Run(safe(connector.key), Tone.BAD if connector.has_failed else Tone.NORMAL)
        failed = Run(", which has failed" if connector.has_failed else "", Tone.BAD)
        yield (Run("   Written by connector ", Tone.MUTED), name, failed)


def _reader_row(reader: Reader, topic: str, groups: GroupsView) -> Row:
    """Build the row for a consumer group or a failed sink connector."""
    if not reader.is_connector:
        return replace(group_rows.row(reader.name, topic, groups), sign=reader.sign)
    blank = (Run(""),) * (len(group_rows.COLUMNS) - 2)
    cells = (Run(safe(reader.name)), Run("connector failed", reader.sign.tone), *blank)
    return Row(reader.name, cells, sign=reader.sign)


def _chart(topic: Topic, around: Surroundings, width: int) -> Sequence[Line]:
    """Return a chart of the topic's recent message rate, or no lines if it had no traffic."""
    points = around.rates.rates.history(topic.name, SPANS_S[-1])
    known = [at for at, value in points if value is not None]
    if not any(value for _, value in points):
        return ()
    span = next((span for span in SPANS_S if span >= known[-1] - known[0]), SPANS_S[-1])
    data = AreaData(points, points[-1][0], span, short_number, around.zone)
    drawn = area_chart(data, width, CHART_ROWS - 1, around.glyphs)
    return ((Run("   Messages per second", Tone.MUTED),), *drawn)


def _partitions(topic: Topic, around: Surroundings, width: int, height: int) -> Sequence[Line]:
    """Return a table of as many of the topic's partitions as fit in `height`."""
    spark_width = OF_PARTITIONS.at(width)
    count = topic.partition_count
    shown = range(count if count < height else height - 2)
    rates = around.rates.rates
    top = common_top(rates, [(topic.name, index) for index in shown], spark_width)
    look = partition_rows.PartitionLook(
        around.states, with_topic=False, rates=RateLook(rates, spark_width, top), sizes=around.sizes
    )
    rows = (partition_rows.partition_row(topic, partition_at(topic.table, index), look) for index in shown)
    left = count - len(shown)
    more: Sequence[Line] = ((Run(f"   and {number(left)} more", Tone.MUTED),),) if left else ()
    return (*_table(partition_rows.of_one_topic(spark_width), rows, width), *more)


def _table(columns: Sequence[ColumnSpec], rows: Iterable[Row], width: int) -> Iterator[Line]:
    """Render a heading and rows as plain lines."""
    width = min(width, _TABLE_WIDTH)
    placed = lay_out(columns, width - GUTTER)
    yield (Run(header_line(placed, None).text, Tone.MUTED),)
    for row in rows:
        yield tuple(row_runs(row, placed, width, is_selected=False))


def _beside(left: Sequence[Line], right: Sequence[Line], width: int) -> Sequence[Line]:
    """Join two blocks of lines horizontally, fitting the left block to `width`."""
    pairs = zip_longest(left, right, fillvalue=())
    return tuple((*fit_line(one, width), *other) for one, other in pairs)
