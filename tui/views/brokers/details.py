"""Builds the detail panel of the broker list: the broker's unhealthy partitions, or else its largest topics."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Final

from ktui.adapters.cluster.broker_shares import BrokerShare
from ktui.adapters.cluster.model import Broker, BrokerState
from ktui.tui.cells.loss_lines import loss_line
from ktui.tui.cells.partition_cells import BrokerStates
from ktui.tui.cells.partition_lines import partition_lines
from ktui.tui.console.state import ConsoleState
from ktui.tui.lists.damage import DamageSearch, Loss
from ktui.tui.lists.ordering import NameAndBytes, largest_of
from ktui.tui.lists.questions import PartitionQuestion, on_broker, troubled_on
from ktui.tui.lists.slices import Steps
from ktui.tui.text.event_words import consequences
from ktui.tui.text.formats import counted, size
from ktui.tui.text.sanitise import safe
from ktui.tui.text.words import STATE_SIGN, STATE_TONE
from ktui.tui.views.brokers.rows import absence, whereabouts
from ktui.tui.views.detailed_table import heading
from ktui.widgets.charts.share_bar import share_bar
from ktui.widgets.text.cells import Line, Run, Tone
from ktui.widgets.text.fitting import cut_start, fit, text_width

MOST: Final = 1_000
"""The maximum number of unhealthy partitions that are collected before the worst are picked."""
MOST_LARGE: Final = 100
_BAR: Final = 24
INDENT: Final = 3
_INDENT: Final = Run(" " * INDENT)


class BrokerDetails:
    """A builder for one broker's detail panel that caches its results for unchanged topics."""

    def __init__(self, broker: int) -> None:
        self.broker = broker
        self._troubled = troubled_on(broker)
        self._led = on_broker(broker, PartitionQuestion.LEADERS)
        self._damage = DamageSearch(broker)
        self._measured: Mapping[str, Mapping[int, int]] = {}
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
        found, of = (yield from self._troubled.select(snapshot.topics, MOST)), 0
        is_troubled = bool(found.count)
        if not is_troubled:
            found, of = (yield from self._led.select(snapshot.topics, height)), share.leaders
        follows = Run(_what_follows(broker, share, is_troubled=is_troubled), Tone.MUTED)
        title = (*_name(broker, state), follows)
        lost = (yield from self._lost(state, width)) if broker.state is not BrokerState.UP else ()
        above = (heading(title, width), *lost)
        if not is_troubled and broker.state is BrokerState.UP:
            held = snapshot.sizes.replicas.get(self.broker, {})
            if largest := (yield from self._largest_lines(held, width, height - len(above))):
                return (*above, *largest)
        if not found.count:
            return above
        states = BrokerStates.in_snapshot(snapshot)
        is_cut = is_troubled and found.count >= MOST
        return (*above, *partition_lines(found, states, width, height - len(above), of, is_cut=is_cut))

    def _largest_lines(
        self, held: Mapping[str, Mapping[int, int]], width: int, height: int
    ) -> Steps[Sequence[Line]]:
        """Build a table of the topics that use the most disk space on the broker, or no lines if sizes are unknown."""
        if held is not self._measured:
            sums = ((name, sum(replicas.values())) for name, replicas in held.items())
            self._largest, self._measured = (yield from largest_of(sums, MOST_LARGE)), held
        shown = [(safe(name), taken, len(held[name])) for name, taken in self._largest[: max(0, height - 1)]]
        if not shown:
            return ()
        names = min(width // 2, max(len("TOPIC BY SIZE"), *(text_width(name) for name, _, _ in shown)))
        rows = (
            (_INDENT, Run(f"{fit(cut_start(name, names), names)} {count:>8,} {size(taken):>6}  "),
             share_bar(taken / shown[0][1], min(_BAR, width // 5))[0])
            for name, taken, count in shown
        )  # fmt: skip
        return ((_INDENT, Run(f"{'TOPIC BY SIZE':<{names}} REPLICAS   SIZE", Tone.MUTED)), *rows)

    def _lost(self, state: ConsoleState, width: int) -> Steps[Sequence[Line]]:
        """Build lines that describe how the broker's outage affects partitions and which events it has caused."""
        damage = yield from self._damage.find(state.snapshot.topics)
        lines = [(_INDENT, *loss_line(damage, loss, width - INDENT)) for loss in Loss if loss in damage.of]
        stories = (story for story in reversed(state.timeline.stories) if story.broker == self.broker)
        story = next(stories, None)
        followed = consequences(story) if story is not None and story.is_open else ""
        if followed:
            lines.append((_INDENT, Run(f"since then: {followed}", Tone.MUTED)))
        return (*lines, ()) if lines else ()


def _name(broker: Broker, state: ConsoleState) -> Iterator[Run]:
    """Yield the parts of a broker's heading, such as `✕ Broker 2 left at 18:39:44  127.0.0.1:9092, rack r2`."""
    is_up = broker.state is BrokerState.UP
    yield Run(f"{STATE_SIGN[broker.state]} ", Tone.GOOD if is_up else STATE_TONE[broker.state])
    yield Run(f"Broker {broker.id}", Tone.TITLE)
    if not is_up:
        yield Run(f" {absence(broker, state.times, state.now())}", STATE_TONE[broker.state])
    elif broker.registered_at is not None:
        yield Run(f" up since {state.times.short(broker.registered_at, state.now())}")
    yield Run(f"  {whereabouts(broker)}".rstrip(), Tone.MUTED)


def _what_follows(broker: Broker, share: BrokerShare, *, is_troubled: bool) -> str:
    """Return the end of a broker's heading, which introduces the partition list below it."""
    if broker.state is not BrokerState.UP:
        return "" if is_troubled else "  no partitions affected"
    if is_troubled:
        return "  unhealthy partitions, worst first"
    return f"  leads {counted(share.leaders, 'partition')}"
