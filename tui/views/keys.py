"""Selects the key hints for the bar at the bottom of the screen."""

from collections.abc import Collection, Mapping, Sequence
from typing import Final

from ktui.tui.actions.commands import BY_NAME, key_text
from ktui.widgets.text.fitting import text_width

KeyEntry = tuple[str, str]
"""A key and the label shown next to it."""
NO_PRIORITY_KEYS: Final[Mapping[str, str]] = {}

_COMMAND_ORDER: Final = (
    "next-problem", "step", "open", "elect-unclean",
    "follow", "next-tab", "diagnose", "filter", "from", "leaders-only", "out-of-sync",
    "show-records", "sort", "create", "delete", "edit-config", "produce", "cancel-reassignment", "clear-throttle",
    "elect", "reassign",
    "chart", "zoom-in", "zoom-out", "history", "related", "describe", "add-partitions", "only-problems",
    "all-partitions", "show-schema", "mark", "unmark", "internal", "export", "copy", "pause", "mark-all",
    "clone", "reverse", "utc", "refresh",
)  # fmt: skip
"""The commands in order of usefulness. They follow the view's own priority keys."""
_CREATE: Final = "create"
_NON_TOPIC_DELETES: Final = frozenset(
    name for name, command in BY_NAME.items() if command.specializes == "delete"
)
"""The commands that delete something other than a topic.

Where one of them is offered, the hint for `create` is hidden: it creates a topic, but "new" would suggest
another resource of the listed type.
"""
_DELETE: Final = "delete"
"""The generic delete command. Where it is not offered, the hint for `create` is hidden as ambiguous."""
_ALWAYS_SHOWN: Final = ("cmd", "help")
FILTER_KEY_HINTS: Final[tuple[KeyEntry, ...]] = (
    ("enter", "apply"), ("esc", "clear"), ("!text", "exclude"), ("~expr", "regular expression"),
)  # fmt: skip
QUALIFIER_HINTS: Final[tuple[KeyEntry, ...]] = (
    ("enter", "apply"), ("esc", "clear"), ("topic: group: broker: is:", "only"), ("!text", "not"), ("~expr", "regex"),
)  # fmt: skip
RECORD_FILTER_KEY_HINTS: Final[tuple[KeyEntry, ...]] = (
    ("key=K", "exact key"), ("word", "contains"), (".field > 1", "JSON"), ("partition=0", "(more in help)"),
    ("esc", "cancel"),
)  # fmt: skip
COMMAND_LINE_KEY_HINTS: Final[tuple[KeyEntry, ...]] = (
    ("enter", "run"), ("tab", "complete"), ("↑ ↓", "history"), ("^p", "search commands"), ("esc", "cancel"),
)  # fmt: skip
_GAP: Final = 2
_MAX_SCREEN_KEYS: Final = 6
"""The number of hints for the screen itself. More would hide the ones that matter, and the help lists the rest."""


def key_bar_entries(
    offered: Collection[str],
    keymap: Mapping[str, str],
    width: int,
    *,
    has_way_back: bool,
    first: Mapping[str, str] = NO_PRIORITY_KEYS,
    labels: Mapping[str, str] = NO_PRIORITY_KEYS,
    is_locked: bool = False,
) -> tuple[KeyEntry, ...]:
    """Return the key hints that fit into `width` cells, most useful first. A wider bar never shows fewer.

    `first` maps the view's priority commands to their labels. If it includes the command line, that hint is no
    longer reserved and can be displaced by those before it. `labels` replaces the label of any command.
    """
    is_topic_screen = _DELETE in offered and _NON_TOPIC_DELETES.isdisjoint(offered)
    misleading = {_CREATE: not is_topic_screen, "chart": "show-records" not in offered}
    misleading["diagnose"] = "leaders-only" in offered  # The broker may be down.

    def entry(name: str) -> KeyEntry:
        """Return a command's key and label."""
        command = BY_NAME[name]
        return key_text(command, keymap), labels.get(name) or first.get(name, command.title)

    fixed_entries = [entry(name) for name in _ALWAYS_SHOWN if name not in first]
    if is_locked and "lock" in offered and keymap.get("lock") != "":  # It stands for the hidden changes.
        fixed_entries.insert(0, (entry("lock")[0], "unlock"))
    fixed_entries.append((entry("quit")[0], "back" if has_way_back else "quit"))
    while len(fixed_entries) > 1 and not _fits(fixed_entries, width):
        fixed_entries.pop(0)
    entries: list[KeyEntry] = []
    room = _MAX_SCREEN_KEYS
    for name in dict.fromkeys((*first, *_COMMAND_ORDER)):
        has_yielded_key = keymap.get(name) == ""
        if name not in offered or has_yielded_key or (misleading.get(name) and name not in first):
            continue
        is_counted = name not in _ALWAYS_SHOWN and not BY_NAME[name].in_replay
        if is_counted and (room := room - 1) < 0:
            continue
        if not _fits([*entries, entry(name), *fixed_entries], width):
            break
        entries.append(entry(name))
    return (*entries, *fixed_entries)


def _fits(entries: Sequence[KeyEntry], width: int) -> bool:
    """Return whether the key hints, with the gaps between them, fit into `width` cells."""
    used = sum(text_width(key) + 1 + text_width(title) for key, title in entries)
    return used + _GAP * (len(entries) - 1) <= width
