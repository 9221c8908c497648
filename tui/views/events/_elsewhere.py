"""Points from the Events screen, which lists changes to metadata, to recent changes in traffic and consumer groups."""

from __future__ import annotations

from collections.abc import Iterator

from ktui.adapters.common.formats import counted
from ktui.tui.cells._group_attention import problem_tones
from ktui.tui.console.state import ConsoleState
from ktui.tui.views.overview._activity import notable_changes
from ktui.widgets.text.cells import Line, TextRun, Tone


def changes_elsewhere(state: ConsoleState) -> Iterator[Line]:
    """Yield a line for each kind of change that has occurred, with the command that lists it."""
    if groups := len(problem_tones(state.problems)):
        yield _pointer(f"Problems affect {counted(groups, 'consumer group')}", ":problems")
    for direction, phrase, command in (
        ("stopped", "went idle", ":stopped"),
        ("began", "became active", ":started"),
    ):
        if any(notable_changes(state.rates, state.snapshot.topics, direction, state.now())):
            yield _pointer(f"Topics that {phrase} in the last five minutes", command)


def _pointer(text: str, command: str) -> Line:
    return TextRun(f"{text}  ", Tone.MUTED), TextRun(command, Tone.KEY)
