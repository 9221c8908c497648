"""Lists the moves of a balancing plan."""

import heapq
from collections.abc import Sequence

from ktui.adapters.common.formats import counted
from ktui.adapters.partitions.model import Move
from ktui.tui.text.formats import size
from ktui.tui.text.sanitise import safe
from ktui.widgets.text.cells import Line, TextRun, Tone, line


def move_lines(moves: Sequence[Move], most: int) -> tuple[Line, ...]:
    """Return a table of up to `most` moves, largest first, and a line that counts the rest."""
    if not moves:
        return ()
    rows = [
        (
            size(move.moved_bytes),
            f"{','.join(map(str, move.before))} → {','.join(map(str, move.after))}",
            f"{safe(move.partition[0])}-{move.partition[1]}",
        )
        for move in heapq.nlargest(most, moves, key=lambda move: move.moved_bytes or 0)
    ]
    width = max(len("REPLICAS"), *(len(replicas) for _, replicas, _ in rows))
    rest = len(moves) - len(rows)
    return (
        line(TextRun(f"  SIZE  {'REPLICAS':<{width}}  PARTITION", Tone.TITLE)),
        *(line(f"{copied:>6}  {replicas:<{width}}  {name}") for copied, replicas, name in rows),
        *((line(TextRun(f"and {counted(rest, 'smaller move')}", Tone.MUTED)),) if rest else ()),
    )
