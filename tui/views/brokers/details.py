"""Builds the detail panel of the broker list: the broker's unhealthy partitions, or else its largest topics."""

from collections.abc import Iterator, Mapping, Sequence
from typing import Final

from ktui.adapters.cluster.broker_shares import BrokerShare
from ktui.adapters.cluster.cordons import is_broker_cordoned
from ktui.adapters.cluster.misreported_brokers import may_lead_unseen
from ktui.adapters.cluster.model import Broker, BrokerState
from ktui.adapters.cluster.problems.node_states import NodeCondition, broker_health
from ktui.adapters.cluster.problems.witnesses import witnesses_of
from ktui.adapters.common.formats import counted
from ktui.adapters.common.steps import Steps
from ktui.tui.cells.loss_lines import loss_lines
from ktui.tui.cells.partition_cells import BrokerStates
from ktui.tui.cells.partition_lines import partition_lines
from ktui.tui.console.state import ConsoleState
from ktui.tui.lists.impact import ImpactScanner
from ktui.tui.lists.ordering import NameAndBytes, largest_topics
from ktui.tui.lists.partition_filters import (
    BrokerPartitionFilter,
    broker_partition_selector,
    unhealthy_on_broker_selector,
)
from ktui.tui.text.events import describe_consequences
from ktui.tui.text.formats import size
from ktui.tui.text.names import short_name
from ktui.tui.text.node_states import broker_label, node_symbol
from ktui.tui.text.sanitise import safe
from ktui.tui.views.brokers.rows import address_and_rack, describe_broker_outage
from ktui.tui.views.detailed_table import heading
from ktui.widgets.charts.share_bar import share_bar
from ktui.widgets.text.cells import Line, TextRun, Tone
from ktui.widgets.text.fitting import cut_start, fit, text_width

MAX_UNHEALTHY_PARTITIONS: Final = 1_000
"""The maximum number of unhealthy partitions that are collected before the worst are picked."""
MAX_LARGEST_TOPICS: Final = 100
_BAR_WIDTH: Final = 24
INDENT: Final = 3
_INDENT: Final = TextRun(" " * INDENT)
_SEEN: Final = {True: TextRun("yes"), False: TextRun("no", Tone.WARN), None: TextRun("unknown", Tone.MUTED)}


class BrokerDetails:
    """A builder for one broker's detail panel that caches its results for unchanged topics."""

    def __init__(self, broker: int) -> None:
        self.broker = broker
        self._unhealthy = unhealthy_on_broker_selector(broker)
        self._led = broker_partition_selector(broker, BrokerPartitionFilter.LEADERS)
        self._impact_scanner = ImpactScanner(broker)
        self._cached_sizes: Mapping[str, Mapping[int, int]] = {}
        self._largest: Sequence[NameAndBytes] = ()

    def lines(self, state: ConsoleState, width: int, height: int) -> Steps[Sequence[Line]]:
        """Build the detail lines incrementally.

        After a heading and the impact of any outage, they list the broker's unhealthy partitions. If there are
        none, they list its largest topics or, without size data, the partitions that it leads.
        """
        snapshot = state.snapshot
        broker = snapshot.broker(self.broker)
        if broker is None:
            return ()
        share = snapshot.shares.get(self.broker, BrokerShare())
        partitions = yield from self._unhealthy.select(snapshot.topics, MAX_UNHEALTHY_PARTITIONS)
        total = 0
        is_unhealthy = bool(partitions.count)
        if not is_unhealthy:
            partitions = yield from self._led.select(snapshot.topics, height)
            total = share.leaders
        caption = TextRun(_heading_caption(broker, share, is_unhealthy=is_unhealthy), Tone.MUTED)
        title = (*_heading_runs(broker, state), *(() if may_lead_unseen(snapshot, broker.id) else (caption,)))
        impact = (
            (yield from self._outage_impact_lines(state, width)) if broker.state is not BrokerState.UP else ()
        )
        header = (heading(title, width), *_witness_lines(broker, state), *impact)
        if len(header) >= height:  # A scrollbar would cut off the end of every line.
            return header[:height]
        if not is_unhealthy and broker.state is BrokerState.UP:
            replica_sizes = snapshot.sizes.replicas.get(self.broker, {})
            if largest := (yield from self._largest_topic_lines(replica_sizes, width, height - len(header))):
                return (*header, *largest)
        if not partitions.count or height - len(header) < 2:  # Column titles alone would say nothing.
            return header
        states = BrokerStates.from_snapshot(snapshot)
        is_truncated = is_unhealthy and partitions.count >= MAX_UNHEALTHY_PARTITIONS
        return (
            *header,
            *partition_lines(partitions, states, width, height - len(header), total, is_cut=is_truncated),
        )[:height]

    def _largest_topic_lines(
        self, replica_sizes: Mapping[str, Mapping[int, int]], width: int, height: int
    ) -> Steps[Sequence[Line]]:
        """Build a table of the topics that use the most disk space on the broker, or no lines if sizes are unknown."""
        if replica_sizes is not self._cached_sizes:
            sums = ((name, sum(replicas.values())) for name, replicas in replica_sizes.items())
            self._largest = yield from largest_topics(sums, MAX_LARGEST_TOPICS)
            self._cached_sizes = replica_sizes
        shown = [
            (safe(name), size_bytes, len(replica_sizes[name]))
            for name, size_bytes in self._largest[: max(0, height - 1)]
        ]
        if not shown:
            return ()
        name_width = min(width // 2, max(len("TOPIC BY SIZE"), *(text_width(name) for name, _, _ in shown)))
        names = tuple(name for name, _, _ in shown)
        labels = {name: fit(short_name(name, names, name_width, cut_start), name_width) for name in names}
        rows = (
            (_INDENT, TextRun(f"{labels[name]} {count:>8,} {size(size_bytes):>6}  "),
             share_bar(size_bytes / shown[0][1], min(_BAR_WIDTH, width // 5))[0])
            for name, size_bytes, count in shown
        )  # fmt: skip
        return ((_INDENT, TextRun(f"{'TOPIC BY SIZE':<{name_width}} REPLICAS   SIZE", Tone.MUTED)), *rows)

    def _outage_impact_lines(self, state: ConsoleState, width: int) -> Steps[Sequence[Line]]:
        """Build lines that describe how the broker's outage affects partitions and which events it has caused."""
        impact = yield from self._impact_scanner.find(state.snapshot.topics)
        lines = [(_INDENT, *line) for _, line in loss_lines(impact, width - INDENT, state.problems.problems)]
        groups = (group for group in reversed(state.timeline.groups) if group.broker == self.broker)
        group = next(groups, None)
        effects = describe_consequences(group) if group is not None and group.is_open else ""
        if effects:
            lines.append((_INDENT, TextRun(f"since then: {effects}", Tone.MUTED)))
        return (*lines, ()) if lines else ()


def _witness_lines(broker: Broker, state: ConsoleState) -> Iterator[Line]:
    """Yield a line that says who sees a broker, if it may be running and someone has lost contact with it."""
    seen = witnesses_of(state.snapshot, broker, state.problems.problems)
    if (seen.ktui or broker.state is not BrokerState.MISSING) and False in seen:
        yield (
            _INDENT,
            TextRun("seen by ktui: ", Tone.MUTED), _SEEN[seen.ktui],
            TextRun("   by the controller: ", Tone.MUTED), _SEEN[seen.controller],
            TextRun("   by its peers: ", Tone.MUTED), _SEEN[seen.peers],
        )  # fmt: skip


def _heading_runs(broker: Broker, state: ConsoleState) -> Iterator[TextRun]:
    """Yield the parts of a broker's heading, such as `✕ Broker 2 down since 18:39:44  127.0.0.1:9092, rack r2`."""
    health = broker_health(state.snapshot, broker, state.problems.problems)
    symbol = node_symbol(health)
    yield TextRun(f"{symbol.text} ", symbol.tone)
    yield TextRun(f"Broker {broker.id}", Tone.TITLE)
    if health.condition is NodeCondition.NO_LISTENER:
        yield TextRun(" lacks ktui's listener", symbol.tone)
    elif broker.state is not BrokerState.UP:
        outage = describe_broker_outage(broker, state.times, state.now(), faults=state.snapshot.faults)
        yield TextRun(f" {outage}", symbol.tone)
    elif not health.is_up:
        yield TextRun(f" {broker_label(broker, health, state.now()).text}", symbol.tone)
    elif broker.registered_at is not None:
        yield TextRun(f" up since {state.times.short(broker.registered_at, state.now())}")
    if is_broker_cordoned(state.snapshot, broker.id):
        yield TextRun("  cordoned", Tone.WARN)
    yield TextRun(f"  {address_and_rack(broker)}".rstrip(), Tone.MUTED)


def _heading_caption(broker: Broker, share: BrokerShare, *, is_unhealthy: bool) -> str:
    """Return the end of a broker's heading, which introduces the partition list below it."""
    if broker.state is not BrokerState.UP:
        return "" if is_unhealthy else "  no partitions affected"
    if is_unhealthy:
        return "  unhealthy partitions, worst first"
    return f"  leads {counted(share.leaders, 'partition')}"
