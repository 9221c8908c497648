"""The pane below the topic table: the selected topic's chart, consumers, newest records and partitions."""

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import field, replace
from datetime import tzinfo
from itertools import islice, zip_longest
from typing import Final

from ktui.adapters.cluster.health import ALL_HEALTHY
from ktui.adapters.cluster.model import DiskSizes
from ktui.adapters.cluster.partitions import partition_at
from ktui.adapters.cluster.topics import Topic, TopicMap
from ktui.adapters.common.formats import counted
from ktui.adapters.connectors.model import CONNECT_NOT_CONFIGURED, SINK, ConnectorsSnapshot
from ktui.adapters.dlq.names import has_dead_letter_name
from ktui.adapters.groups.snapshot import EMPTY_GROUPS, GroupsSnapshot
from ktui.frozen import frozen
from ktui.tui.cells.offline_lag import (
    OFFLINE_SYMBOL,
)
from ktui.tui.cells.partition_cells import BrokerStates
from ktui.tui.cells.partition_lines import partition_lines
from ktui.tui.cells.rate_sparklines import with_span
from ktui.tui.cells.rates import OF_PARTITIONS, RateRenderer, shared_scale_max
from ktui.tui.lists.partition_health import unhealthy_partition_indexes
from ktui.tui.text.formats import UNKNOWN, first_few, number
from ktui.tui.text.past_traffic import backfilled_history
from ktui.tui.text.sanitise import safe
from ktui.tui.views.detailed_table import heading
from ktui.tui.views.groups.topic_consumers import UNKNOWN_CONSUMERS, ConsumerIndex, TopicConsumer
from ktui.tui.views.last_write_times import LastWrites
from ktui.tui.views.overview.traffic import SPANS_S
from ktui.tui.views.partitions import rows as partition_rows
from ktui.tui.views.small_charts import chart_gap_s, chart_span_s
from ktui.tui.views.topics.columns import retention_label
from ktui.tui.views.topics.page import group_rows
from ktui.widgets.charts.area_chart import AreaData, area_chart
from ktui.widgets.charts.chart_axes import short_number
from ktui.widgets.charts.sparklines import Glyphs
from ktui.widgets.tables.columns import lay_out
from ktui.widgets.tables.rows import Row, cells_in_order
from ktui.widgets.tables.table_lines import GUTTER, clip_lookalikes, header_line, row_runs
from ktui.widgets.text.cells import ColumnSpec, Line, TextRun, Tone
from ktui.widgets.text.fitting import fit_line

MAX_UNHEALTHY_SCANNED: Final = 1_000
"""The maximum number of unhealthy partitions that are searched for the worst ones."""
MAX_CLIENT_NAMES: Final = 3
CHART_MIN_WIDTH: Final = 140
"""The width from which a chart is shown next to the consumers."""
CHART_ROWS: Final = 9
MIN_RECORD_ROWS: Final = 5
"""The number of rows needed to list the newest records. With fewer, only the newest one is shown."""
_TABLE_WIDTH: Final = 100
"""The maximum width of a table, which keeps its columns close together in a wide terminal."""


@frozen
class TopicDetailContext:
    """The data needed to render the details of a topic, besides the topic itself."""

    states: BrokerStates
    readers: ConsumerIndex = UNKNOWN_CONSUMERS
    groups: GroupsSnapshot = EMPTY_GROUPS
    rates: RateRenderer = RateRenderer()
    zone: tzinfo | None = None
    glyphs: Glyphs = Glyphs.BLOCKS
    written: LastWrites = LastWrites()
    connectors: ConnectorsSnapshot = CONNECT_NOT_CONFIGURED
    sizes: DiskSizes = field(default_factory=DiskSizes)
    newest: Callable[[int, int], Sequence[Line]] | None = None
    """A function that formats the newest records for a width and a height, or None if they are not read."""


def topic_lines(topic: Topic, around: TopicDetailContext, width: int, height: int) -> Sequence[Line]:
    """Return as many of a topic's details as fit in the given size.

    An unhealthy topic shows its worst partitions. A healthy one shows its chart, clients, newest records and
    partitions.
    """
    if topic.health is not ALL_HEALTHY:
        unhealthy = [
            (topic, index) for index in islice(unhealthy_partition_indexes(topic), MAX_UNHEALTHY_SCANNED)
        ]
        if unhealthy:
            title = heading(tuple(_unhealthy_title(topic, around.readers)), width)
            lines = partition_lines(unhealthy, around.states, width, height - 1, topic.health.unhealthy)
            return (title, *lines)
    chart = (
        _rate_chart_lines(topic, around, width // 2 - 2)
        if width >= CHART_MIN_WIDTH and height > 2 * CHART_ROWS
        else ()
    )
    clients = (
        *_consumer_lines(topic, around, width // 2 if chart else width, max(2, height // 2)),
        *_source_connector_lines(topic, around.connectors),
    )
    top_lines = _join_side_by_side(chart, clients, width // 2) if chart else clients
    title = heading(tuple(_healthy_title(topic, around.written)), width)
    remaining = height - len(top_lines) - 2
    if around.newest is not None and width >= CHART_MIN_WIDTH and remaining >= MIN_RECORD_ROWS:
        newest = around.newest(width // 2 - 2, remaining)
        left = [tuple(fit_line(line, width // 2 - 2)) for line in newest]
        return (
            title,
            *top_lines,
            (),
            *_join_side_by_side(
                left, _partition_table_lines(topic, around, width // 2, remaining), width // 2
            ),
        )
    if around.newest is not None:
        top_lines = (*top_lines, *around.newest(width, 1))
        remaining -= 1
    return (
        title,
        *top_lines,
        (),
        *(_partition_table_lines(topic, around, width, remaining) if remaining > 2 else ()),
    )


def _unhealthy_title(topic: Topic, readers: ConsumerIndex) -> Iterator[TextRun]:
    """Yield the heading for the list of a topic's unhealthy partitions, including its consumers."""
    yield TextRun(safe(topic.name), Tone.TITLE)
    yield TextRun("  unhealthy partitions, worst first", Tone.MUTED)
    names = [safe(reader.name) for reader in readers.for_topic(topic.name)]
    if names:
        yield TextRun(f"  consumed by {first_few(names, MAX_CLIENT_NAMES)}", Tone.MUTED)


def _healthy_title(topic: Topic, last_writes: LastWrites) -> Iterator[TextRun]:
    """Yield the heading for a healthy topic: its name, partition count, last write, retention and min ISR."""
    yield TextRun(safe(topic.name), Tone.TITLE)
    if has_dead_letter_name(topic.name):
        yield TextRun("  dead-letter topic", Tone.ACCENT)
    parts = [counted(topic.partition_count, "partition")]
    if topic.settings.is_tiered:
        parts.append("tiered (SIZE is local)")
    if (at := last_writes.at_ms.get(topic.name)) is not None:
        parts.append(f"last write {last_writes.times.short(at / 1_000, last_writes.now)}")
    if (retention := retention_label(topic)) != UNKNOWN:
        parts.append("compacted" if topic.settings.is_only_compacted else f"retention {retention}")
    if topic.settings.min_isr is not None:
        parts.append(f"min ISR {number(topic.settings.min_isr)}")
    yield TextRun(f"  {', '.join(parts)}", Tone.MUTED)


def _consumer_lines(topic: Topic, context: TopicDetailContext, width: int, height: int) -> Sequence[Line]:
    """Return a table of the topic's consumers with their lag on it, worst first."""
    consumers = context.readers.for_topic(topic.name)
    if not consumers:
        if topic.belongs_to_kafka:
            return ()
        message = "No consumer groups." if context.readers.is_complete else "Consumer groups unknown."
        return ((TextRun(f"   {message}", Tone.MUTED),),)
    max_rows = height - 1
    shown = consumers if len(consumers) <= max_rows else consumers[: max_rows - 1]
    if not shown:
        return ((TextRun(f"   {counted(len(consumers), 'consumer group')}", Tone.MUTED),),)
    rows = (_consumer_row(consumer, topic, context.groups) for consumer in shown)
    omitted = len(consumers) - len(shown)
    more: Sequence[Line] = (
        ((TextRun(f"   and {counted(omitted, 'more group')}", Tone.MUTED),),) if omitted else ()
    )
    return (*_render_table(group_rows.COLUMNS, rows, width), *more)


def _source_connector_lines(topic: Topic, connectors: ConnectorsSnapshot) -> Iterator[Line]:
    """Yield a line for each of the first few source connectors that write to the topic, failed ones first.

    Other producers are not listed, because brokers do not record their names. A failed connector explains why
    no records arrive.
    """
    sources = [
        source
        for source in connectors.connectors or ()
        if source.kind != SINK and source.uses_topic(topic.name)
    ]
    sources.sort(key=lambda source: (not source.has_failed, source.key))
    for connector in sources[:MAX_CLIENT_NAMES]:
        name = TextRun(safe(connector.key), Tone.BAD if connector.has_failed else Tone.NORMAL)
        failed = TextRun(", which has failed" if connector.has_failed else "", Tone.BAD)
        yield (TextRun("   Written by connector ", Tone.MUTED), name, failed)


def _consumer_row(consumer: TopicConsumer, topic: Topic, groups: GroupsSnapshot) -> Row:
    """Build the row for a consumer group or a failed sink connector."""
    if not consumer.is_connector:
        row = group_rows.row(consumer.name, topic.name, groups, TopicMap.of([topic]))
        return row if row.sign == OFFLINE_SYMBOL else replace(row, sign=consumer.sign)
    cells = {"name": TextRun(safe(consumer.name)), "status": TextRun("connector failed", consumer.sign.tone)}
    return Row(
        consumer.name, cells_in_order(group_rows.COLUMNS, cells, default=TextRun("")), sign=consumer.sign
    )


def _rate_chart_lines(topic: Topic, context: TopicDetailContext, width: int) -> Sequence[Line]:
    """Return a chart of the topic's recent message rate, or no lines if it had no traffic."""
    rates = context.rates.rates
    longest_s = chart_span_s(rates)
    points = backfilled_history(
        rates, topic.name, rates.with_lower_bounds.history(topic.name, longest_s), longest_s
    )
    known = [at for at, value in points if value is not None]
    if not any(value for _, value in points):
        return ()
    span = next((span for span in SPANS_S if span >= points[-1].at - known[0]), longest_s)
    data = AreaData(
        points,
        points[-1][0],
        span,
        short_number,
        context.zone,
        joined_s=chart_gap_s(rates),
    )
    chart = area_chart(data, width, CHART_ROWS - 1, context.glyphs)
    return ((TextRun("   Messages per second", Tone.MUTED),), *chart)


def _partition_table_lines(
    topic: Topic, context: TopicDetailContext, width: int, height: int
) -> Sequence[Line]:
    """Return a table of as many of the topic's partitions as fit in `height`."""
    spark_width = OF_PARTITIONS.at(width)
    count = topic.partition_count
    shown = range(count if count < height else height - 2)
    rates = context.rates.rates
    keys = [(topic.name, index) for index in shown]
    scale_max = None if context.rates.top is None else shared_scale_max(rates, keys, spark_width)
    row_context = partition_rows.PartitionRowContext(
        context.states,
        with_topic=False,
        rates=RateRenderer(rates, spark_width, scale_max),
        sizes=context.sizes,
    )
    rows = (
        partition_rows.partition_row(topic, partition_at(topic.table, index), row_context) for index in shown
    )
    omitted = count - len(shown)
    more: Sequence[Line] = ((TextRun(f"   and {number(omitted)} more", Tone.MUTED),),) if omitted else ()
    columns = with_span(
        partition_rows.single_topic_columns(spark_width), rates, spark_width, of_partitions=True
    )
    return (*_render_table(columns, rows, width), *more)


def _render_table(columns: Sequence[ColumnSpec], rows: Iterable[Row], width: int) -> Iterator[Line]:
    """Render a heading and rows as plain lines."""
    width = min(width, _TABLE_WIDTH)
    placed = lay_out(columns, width - GUTTER)
    yield (TextRun(header_line(placed, None).text, Tone.MUTED),)
    rows = tuple(rows)
    clipped = clip_lookalikes(rows, placed)
    for row in rows:
        yield tuple(row_runs(row, placed, width, is_selected=False, clipped=clipped))


def _join_side_by_side(left: Sequence[Line], right: Sequence[Line], width: int) -> Sequence[Line]:
    """Join two blocks of lines horizontally, fitting the left block to `width`."""
    pairs = zip_longest(left, right, fillvalue=())
    return tuple((*fit_line(left_line, width), *right_line) for left_line, right_line in pairs)
