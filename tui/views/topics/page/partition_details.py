"""The details of the selected partition: its share of the traffic, replicas, top key, events and chart."""

from collections.abc import Iterator, Sequence
from typing import Final

from ktui.adapters.cluster.partitions import Partition, partition_at
from ktui.adapters.cluster.problems.node_states import broker_health
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.common.steps import Steps
from ktui.adapters.rates.long_means import partition_share
from ktui.adapters.rates.snapshot import RatesSnapshot
from ktui.tui.console.state import ConsoleState
from ktui.tui.lists.name_filter import NameFilter
from ktui.tui.text.events import describe_entry, entry_tone
from ktui.tui.text.formats import UNKNOWN, rate
from ktui.tui.text.names import short_partition
from ktui.tui.text.node_states import node_label, node_symbol
from ktui.tui.text.past_traffic import backfilled_history
from ktui.tui.text.sanitise import safe
from ktui.tui.views.detailed_table import heading
from ktui.tui.views.topics.page.history_rows import BATCH_SIZE, HistorySearch, describe_entry_cause
from ktui.widgets.charts.area_chart import AreaData, area_chart
from ktui.widgets.text.cells import Line, TextRun, Tone

MIN_HEIGHT: Final = 4
_MAX_EVENTS: Final = 5
_MIN_CHART_HEIGHT: Final = 3
_MAX_CHART_HEIGHT: Final = 20
_CHART_SPANS_S: Final = (60.0, 120.0, 300.0)


class PartitionDetails:
    """A builder for the details of one topic's partitions. It sends no requests."""

    def __init__(self, state: ConsoleState, topic: str) -> None:
        self._state = state
        self._history = HistorySearch(topic, NameFilter())

    def lines(
        self, topic: Topic, index: int, top_key: Line, width: int, height: int
    ) -> Steps[Sequence[Line]]:
        """Build at most `height` lines, most important first."""
        state = self._state
        partition = partition_at(topic.table, index)
        name = TextRun(short_partition(topic.name, index, (topic.name,), width // 2), Tone.TITLE)
        replicas = [run for broker in partition.replicas for run in _replica(state, partition, broker)]
        lines = [
            heading((name, TextRun(_describe_traffic(state.rates, topic.name, index))), width),
            _labelled("Replicas", replicas[:-1] or (TextRun(UNKNOWN, Tone.MUTED),)),
        ]
        lines += [_labelled("Top key", top_key)] if top_key else []
        events = yield from self._event_lines(index)
        lines += [_labelled("" if row else "Events", event) for row, event in enumerate(events)]
        return (*lines, *self._chart(topic.name, index, width, height - len(lines)))[:height]

    def _event_lines(self, partition: int) -> Steps[list[Line]]:
        """Find the partition's latest events, newest first."""
        state = self._state
        lines: list[Line] = []
        for count, (group, number) in enumerate((yield from self._history.find(state.timeline)), 1):
            if (entry := group.entry(number)).partition == partition:
                time = TextRun(f"{state.times.short(entry.at, state.now())}  ", Tone.MUTED)
                cause = TextRun(f"  {describe_entry_cause(group, entry)}", Tone.MUTED, is_spare=True)
                lines.append((time, TextRun(describe_entry(entry), entry_tone(entry.kind)), cause))
            if len(lines) == _MAX_EVENTS:
                break
            if count % BATCH_SIZE == 0:
                yield
        return lines

    def _chart(self, topic: str, index: int, width: int, height: int) -> Sequence[Line]:
        """Draw the partition's message rate, unless it is idle or there is too little space."""
        state = self._state
        live = state.rates.history((topic, index), _CHART_SPANS_S[-1])
        points = backfilled_history(state.rates, (topic, index), live, _CHART_SPANS_S[-1])
        if height < _MIN_CHART_HEIGHT or not any(point.value for point in points):
            return ()
        span_s = next(
            (span for span in _CHART_SPANS_S if state.rates.at - points[0].at <= span), _CHART_SPANS_S[-1]
        )
        data = AreaData(points, state.rates.at, span_s, rate, state.times.shown_zone)
        chart = area_chart(data, width - 2, min(height, _MAX_CHART_HEIGHT), state.glyphs)
        return [(TextRun(" "), *line) for line in chart]


def _labelled(label: str, runs: Sequence[TextRun]) -> Line:
    return (TextRun(f" {label:<10}", Tone.MUTED), *runs)


def _describe_traffic(rates: RatesSnapshot, topic: str, index: int) -> str:
    """Describe the partition's rate, and its share if the rate of the whole topic is known."""
    own = rates.per_s((topic, index))
    if own is None:
        return ""
    fraction = None if rates.per_s(topic) is None else partition_share(rates, topic, index)
    share = "" if fraction is None else f", {fraction:.0%} of the topic"
    return f"  {rate(own)} msg/s{share}"


def _replica(state: ConsoleState, partition: Partition, broker_id: int) -> Iterator[TextRun]:
    """Yield a replica's broker, rack and state, and a gap. Kafka can keep a dead broker in the ISR."""
    snapshot = state.snapshot
    problems = state.problems.problems
    broker = snapshot.broker(broker_id)
    yield TextRun(f"{broker_id} ", Tone.TITLE)
    if broker is not None and broker.rack:
        yield TextRun(f"({safe(broker.rack)}) ", Tone.MUTED)
    if broker is not None and not (health := broker_health(snapshot, broker, problems)).is_up:
        yield TextRun(f"{node_symbol(health).text} {node_label(health).text}", node_symbol(health).tone)
    elif broker_id == partition.leader:
        yield TextRun("leader", Tone.ACCENT)
    else:
        yield TextRun("in sync") if broker_id in partition.isr else TextRun("out of sync", Tone.WARN)
    yield TextRun("   ")
