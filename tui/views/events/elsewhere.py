"""Points from the Events screen, which lists changes to metadata, to recent changes in traffic and consumer groups."""

from collections.abc import Iterator, Mapping
from typing import Final

from ktui.adapters.common.formats import counted
from ktui.adapters.rates.change_rule import TrafficChange
from ktui.tui.cells.group_attention import problem_tones
from ktui.tui.console.state import ConsoleState
from ktui.tui.text.formats import rate
from ktui.tui.text.names import short_name
from ktui.tui.text.traffic_changes import describe_change, notable_changes
from ktui.widgets.text.cells import Line, TextRun, Tone
from ktui.widgets.text.fitting import wrap_line

_MIN_TOPICS: Final = 3
_NAME_WIDTH: Final = 30
_COMMANDS: Final = {"stop": ":stopped", "new": ":started"}


def changes_elsewhere(state: ConsoleState, rows: int, width: int, max_height: int) -> list[Line]:
    """Return a line for group problems and the traffic changes that fit in `rows`, with the command that lists more.

    Traffic changes are left out until the lines, wrapped to `width`, are no taller than `max_height`.
    """
    lines: list[Line] = []
    if groups := len(problem_tones(state.problems)):
        lines.append(_pointer(f"Problems affect {counted(groups, 'consumer group')}", ":problems"))
    changes = notable_changes(state.rates, state.snapshot.topics)
    for count in range(min(len(changes), max(_MIN_TOPICS, rows), max_height), -1, -1):
        with_traffic = [*lines, *_traffic_lines(state, changes, count)]
        if sum(len(wrap_line(line, width)) for line in with_traffic) <= max_height:
            return with_traffic
    return lines


def _traffic_lines(state: ConsoleState, changes: Mapping[str, TrafficChange], count: int) -> Iterator[Line]:
    """Yield a line for each of the first `count` changes, and a line that counts the rest."""
    names = tuple(changes)[:count]
    for name in sorted(names, key=lambda name: -changes[name].at):
        change = changes[name]
        label = short_name(name, names, _NAME_WIDTH)
        text = f"{state.times.short(change.at, state.now())} {label} {describe_change(change)}"
        if change.before and change.kind != "pause":
            text += f", was {rate(change.before)} msg/s"
        yield _pointer(text, _COMMANDS.get(change.kind, ":topics"))
    if more := len(changes) - len(names):
        verb, noun = ("also changed", "other topic") if names else ("changed", "topic")
        yield _pointer(f"Traffic {verb} in {counted(more, noun)}", ":topics")


def _pointer(text: str, command: str) -> Line:
    return TextRun(f"{text}  ", Tone.MUTED), TextRun(command, Tone.KEY)
