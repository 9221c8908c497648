"""Which keys the last line shows: what can be done here, and always the help."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from typing import Final

from ktui.tui.actions.commands import BY_NAME, key_text
from ktui.widgets.text.fitting import text_width

KeyEntry = tuple[str, str]
NOTHING_FIRST: Final[Mapping[str, str]] = {}

_ORDER: Final = (
    "next-problem", "step", "open", "follow", "next-tab", "why-here", "filter", "from", "leaders-only", "out-of-sync",
    "tail-here", "sort", "create", "delete", "edit-config", "produce", "cancel-move", "clear-throttle", "elect", "move",
    "chart", "shorter", "longer", "history", "connected", "describe", "add-partitions", "problems-only",
    "all-partitions", "schema-here", "mark", "unmark", "internal", "export", "copy", "pause", "create-like", "reverse",
    "utc", "refresh",
)  # fmt: skip
"""The most useful first, behind what a view has to say of its own."""
_CREATE: Final = "create"
_OF_OTHERS: Final = frozenset(name for name, command in BY_NAME.items() if command.stands_for == "delete")
"""Where these work, "new" would be taken for another of the same, and `create` makes a topic."""
_DELETE: Final = "delete"
"""Where neither this works, nobody knows what would be new."""
_ALWAYS: Final = ("command", "help")
WHILE_FILTERING: Final[tuple[KeyEntry, ...]] = (
    ("enter", "apply"), ("esc", "clear"), ("!text", "exclude"), ("~expr", "regular expression"),
)  # fmt: skip
WHILE_FILTERING_RECORDS: Final[tuple[KeyEntry, ...]] = (
    ("key=K", "exact key"), ("word", "contains"), (".field > 1", "JSON"), ("partition=0", "(more in help)"),
    ("esc", "clear"),
)  # fmt: skip
WHILE_COMMANDING: Final[tuple[KeyEntry, ...]] = (
    ("enter", "run"), ("tab", "complete"), ("↑ ↓", "history"), ("^p", "search commands"), ("esc", "cancel"),
)  # fmt: skip
_GAP: Final = 2


def bar(
    offered: Collection[str],
    keymap: Mapping[str, str],
    width: int,
    *,
    has_way_back: bool,
    first: Mapping[str, str] = NOTHING_FIRST,
) -> tuple[KeyEntry, ...]:
    """The entries that fit into `width` cells: a wider line never shows less.

    `first`: the commands that a view puts before all others, and what they do there. Where it names the
    command line among them, that gives way to those before it.
    """
    is_of_topics = _DELETE in offered and _OF_OTHERS.isdisjoint(offered)
    strange = {_CREATE: not is_of_topics, "chart": "tail-here" not in offered}

    def entry(name: str) -> KeyEntry:
        command = BY_NAME[name]
        return key_text(command, keymap), first.get(name, command.title)

    always = [entry(name) for name in _ALWAYS if name not in first]
    always.append((entry("quit")[0], "back" if has_way_back else "quit"))
    while len(always) > 1 and not _fits(always, width):
        always.pop(0)
    kept: list[KeyEntry] = []
    for name in dict.fromkeys((*first, *_ORDER)):
        if name not in offered or (strange.get(name) and name not in first):
            continue
        if not _fits([*kept, entry(name), *always], width):
            break
        kept.append(entry(name))
    return (*kept, *always)


def _fits(entries: Sequence[KeyEntry], width: int) -> bool:
    used = sum(text_width(key) + 1 + text_width(title) for key, title in entries)
    return used + _GAP * (len(entries) - 1) <= width
