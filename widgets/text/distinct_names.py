"""Truncate names so that no two of them look the same."""

from collections.abc import Callable, Iterable

from ktui.widgets.text.fitting import cut_middle
from ktui.widgets.text.labels import Labels
from ktui.widgets.text.name_index import NameIndex


def cut_distinct(
    names: Iterable[str], width: int, clip: Callable[[str, int], str] = cut_middle
) -> dict[str, str]:
    """Return a label of at most `width` cells for each name, which shows the words in which it differs.

    A name that has no other to differ from is truncated with `clip`.
    """
    distinct = tuple(dict.fromkeys(names))
    label = clip if len(distinct) == 1 else Labels(NameIndex([distinct])).label
    shown = {name: label(name, width) for name in sorted(distinct)}
    return {name: shown[name] for name in distinct}
