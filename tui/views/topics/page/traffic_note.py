"""The lines of a topic's page about its last write, its traffic mark, and why it has no past."""

from collections.abc import Iterator

from ktui.adapters.cluster.topics import Topic
from ktui.adapters.rates.changes import SHOWN_S
from ktui.tui.console.state import ConsoleState
from ktui.tui.text.formats import UNKNOWN
from ktui.tui.text.sanitise import safe
from ktui.tui.text.traffic_changes import MARK_WIDTH, change_mark
from ktui.tui.views.last_write_times import NO_RECORD, LastWrites
from ktui.widgets.text.cells import Line, TextRun, Tone


def traffic_lines(state: ConsoleState, topic: Topic, written: LastWrites) -> Iterator[Line]:
    yield tuple(_last_write_and_mark(state, topic, written))
    past = state.rates.past
    is_drawn = past is not None and state.rates.at <= past.end_ms / 1000 + SHOWN_S
    if past is not None and is_drawn and (reason := state.past_traffic.why_incomplete(topic, past)):
        label = "no past" if topic.name in past.missing else "incomplete past"
        yield (TextRun(f"{label}: {safe(reason)}   {state.key('chart')} charts it", Tone.MUTED),)


def _last_write_and_mark(state: ConsoleState, topic: Topic, written: LastWrites) -> Iterator[TextRun]:
    rates = state.rates
    when = written.cell(topic.name, rates.with_lower_bounds.per_s(topic.name)).text
    yield TextRun(when if when == NO_RECORD else f"last write {when}")
    if not topic.belongs_to_kafka and (change := (rates.changes or {}).get(topic.name)):
        yield TextRun("  ")
        yield change_mark(change, rates.at, MARK_WIDTH)
    if when == UNKNOWN and state.player is None:
        yield TextRun(f"   {state.key('show-records')} shows the newest records", Tone.MUTED)
