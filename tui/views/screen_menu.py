"""The list of all screens, which appears above the empty command line."""

from collections.abc import Iterable, Mapping, Sequence
from typing import Final

from ktui.adapters.common.formats import counted
from ktui.adapters.live.state_publisher import ClusterState
from ktui.adapters.problems.model import ProblemKind
from ktui.tui.actions.commands import key_text
from ktui.tui.actions.screen import Screen
from ktui.widgets.text.cells import Line, TextRun, Tone
from ktui.widgets.text.fitting import cell_width

_GAP: Final = 2


def screen_menu_lines(
    screens: Iterable[Screen], cluster: ClusterState, keymap: Mapping[str, str], width: int
) -> tuple[Line, ...]:
    """List each screen's key and command in columns, with a note on those that need attention."""
    ordered = sorted(screens, key=lambda screen: screen.argument.is_required)
    entries = [_entry(screen, keymap, _note(screen, cluster)) for screen in ordered]
    heading = (TextRun(" Screens", Tone.TITLE), TextRun("  type a name, or any other command", Tone.MUTED))
    return (heading, *_in_columns(entries, width))


def _note(screen: Screen, cluster: ClusterState) -> str:
    """Say what needs attention on a screen that has no tab to show a badge on."""
    if screen.key.isdigit():
        return ""
    if count := len(cluster.problems.of(*screen.problems)):
        return counted(count, "problem")
    kinds = {problem.kind for problem in cluster.problems.problems}.intersection(screen.problems)
    return "not finalized" if ProblemKind.UPGRADE_NOT_FINALIZED in kinds else ""


def _entry(screen: Screen, keymap: Mapping[str, str], note: str) -> Line:
    command = screen.command
    label = screen.label.lower()
    return (
        TextRun(f" {key_text(command, keymap):1} ", Tone.KEY),
        TextRun(label if label in command.aliases else command.name),
        TextRun(f" {screen.argument.value}" if screen.argument.is_required else "", Tone.MUTED),
        TextRun(note and f" ({note})", Tone.WARN),
    )


def _in_columns(entries: Sequence[Line], width: int) -> Sequence[Line]:
    """Arrange the entries from top to bottom in as few rows as fit in `width`, as `ls` does."""
    for height in range(1, len(entries)):
        columns = [entries[start : start + height] for start in range(0, len(entries), height)]
        widths = [max(map(cell_width, column)) + _GAP for column in columns]
        if sum(widths) - _GAP <= width:
            padded = [
                (*entry, TextRun(" " * (widths[index // height] - cell_width(entry))))
                for index, entry in enumerate(entries)
            ]
            return [sum(padded[row::height], ())[:-1] for row in range(height)]
    return entries
