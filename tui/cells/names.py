"""Supplies tables with the names that their labels are computed from, and builds cells that list names."""

from collections.abc import Sequence

from ktui.adapters.cluster.topics import TopicMap
from ktui.adapters.common.formats import counted
from ktui.widgets.tables.names import NameList, NameParts
from ktui.widgets.text.cells import Cell, TextRun, as_line
from ktui.widgets.text.fitting import text_width


def topic_names(topics: TopicMap) -> NameParts:
    """Return the names of the topics, without copying them."""
    return [chunk.names for chunk in topics.chunks]


def names_or_count(cell: Cell, names: Sequence[str], noun: str, sign: TextRun | None = None) -> Cell:
    """Return a cell that lists names, but shows their count where not even the first one fits.

    `sign` is the symbol that the cell starts with, which the count keeps.
    """
    if not names:
        return cell
    runs = as_line(cell)
    symbol, tone = (f"{sign.text} ", sign.tone) if sign and sign.text else ("", runs[0].tone)
    count = TextRun(symbol + counted(len(names), noun), tone)
    return NameList.of(runs, count, text_width(symbol + names[0]) + (len(names) > 1))
