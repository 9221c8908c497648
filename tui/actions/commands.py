"""The registry of all console commands, each declared once with its key, title and help text."""

from collections.abc import Mapping
from typing import Final

from ktui.tui.actions.command import TIME_ARGUMENT, Argument, Command, CommandLocation, HelpGroup
from ktui.tui.actions.resource_types import KINDS
from ktui.tui.actions.screens import SCREEN_COMMANDS

__all__ = (
    "BY_NAME",
    "BY_WORD",
    "COMMANDS",
    "EXPORT_FORMATS",
    "TABLE_KEYS",
    "Argument",
    "Command",
    "HelpGroup",
    "how_to_run",
    "key_text",
)

_ANY_LIST: Final = CommandLocation("topics")
_ANY_ROW: Final = CommandLocation("topics", "Select a row")
EXPORT_FORMATS: Final = ("csv", "json", "screenshot")
_EXPORT_FORMAT: Final = Argument(
    "[format]", names=lambda _, start: (name for name in EXPORT_FORMATS if name.startswith(start))
)

COMMANDS: Final = (
    *SCREEN_COMMANDS,
    Command("earlier", "", "earlier", "replay the recorded past: 02:14, -3h", HelpGroup.SCREENS,
            aliases=("earlier",), argument=Argument("[time]"), in_replay=False,
            keywords="replay, recording, playback, past, time travel, postmortem"),
    Command("read-log", "", "read metadata log", "read past events; needs ClusterAction", HelpGroup.SHOWING,
            aliases=("read-log",), is_local=True, in_replay=False, lifts_safeguard=True,
            where=CommandLocation("events")),
    Command("open", "", "open", "open the selected row", HelpGroup.MOVING, shown="enter", aliases=("open",),
            is_local=True, where=_ANY_ROW, keywords="details, inspect, drill down"),
    Command("history", "h", "history", "show topic, broker or group history", HelpGroup.MOVING,
            aliases=("history",), is_local=True, where=_ANY_ROW),
    Command("next-tab", "tab", "next tab", "switch tabs, or between messages and bytes", HelpGroup.MOVING,
            aliases=("next-tab",), is_local=True, comes_first=True, where=CommandLocation("topics", "Open a topic")),
    Command("previous-tab", "shift+tab", "previous tab", "switch to the previous tab", HelpGroup.MOVING,
            aliases=("previous-tab",), is_local=True, comes_first=True,
            where=CommandLocation("topics", "Open a topic")),
    Command("back", "escape", "back", "clear the filter, or go back", HelpGroup.MOVING, shown="esc", aliases=("back",)),
    Command("last-screen", "minus", "last screen", "switch to the screen shown before this one", HelpGroup.MOVING,
            shown="-", aliases=("last-screen",), keywords="previous screen, previous view, toggle screens"),
    Command("filter", "slash", "filter", "filter: text, !exclude, ~regex, topic:, is:", HelpGroup.SHOWING, shown="/",
            aliases=("filter",), argument=Argument("[text]"), is_local=True, where=_ANY_LIST,
            keywords="search, find, regex, regular expression"),
    Command("sort", "s", "sort", "sort by the next or the named column", HelpGroup.SHOWING, aliases=("sort",),
            argument=Argument("[column|clear]"), is_local=True, where=_ANY_LIST,
            keywords="order by, rank, sort by size, sort by name, default order, reset sort"),
    Command("reverse", "S", "reverse", "reverse the sort order", HelpGroup.SHOWING, aliases=("reverse",), is_local=True,
            where=_ANY_LIST, keywords="ascending, descending"),
    Command("only-problems", "z", "problems only", "show only rows with problems, or all rows", HelpGroup.SHOWING,
            aliases=("only-problems",), is_local=True, where=_ANY_LIST, keywords="hide healthy"),
    Command("snooze", "x", "snooze", "snooze a problem until it resolves, or for a time such as 2h",
            HelpGroup.SHOWING, aliases=("snooze",), argument=Argument("[duration]"), is_local=True,
            in_replay=False, where=CommandLocation("problems", "Select a problem"),
            keywords="mute, silence, silence alert, acknowledge, ack, dismiss, ignore, suppress"),
    Command("scale", "equals_sign", "sparkline scale", "toggle a shared scale for all sparklines", HelpGroup.SHOWING,
            shown="=", aliases=("scale",)),
    Command("export", "ctrl+e", "export", "save this screen, or its table as csv or json", HelpGroup.SHOWING,
            shown="^e", aliases=("export",), argument=_EXPORT_FORMAT,
            keywords="save, download, dump, screenshot, write file, svg, json, csv"),
    Command("pause", "p", "pause", "pause or resume screen updates", HelpGroup.SHOWING, aliases=("pause",),
            keywords="freeze, play, unpause"),
    Command("utc", "U", "local/UTC", "switch between local time and UTC", HelpGroup.SHOWING, aliases=("utc",),
            keywords="time zone, timezone, tz, local time"),
    Command("refresh", "r", "refresh", "refresh from the cluster now", HelpGroup.SHOWING,
            aliases=("refresh",), in_replay=False, keywords="reload, reconnect"),
    Command("read-configs", "ctrl+g", "read configs", "get topic configs without ZooKeeper access",
            HelpGroup.SHOWING, shown="^g", aliases=("read-configs",), in_replay=False, lifts_safeguard=True),
    Command("retry-zookeeper", "", "retry ZooKeeper", "resume withheld requests if ZooKeeper is up", HelpGroup.SHOWING,
            aliases=("retry-zookeeper",), in_replay=False, lifts_safeguard=True),
    Command("slower", "less_than_sign", "slower", "halve the refresh rate or replay speed", HelpGroup.SHOWING,
            shown="<", aliases=("slower",), keywords="refresh interval, poll interval"),
    Command("faster", "greater_than_sign", "faster", "double the refresh rate or replay speed", HelpGroup.SHOWING,
            shown=">", aliases=("faster",), keywords="refresh interval, poll interval"),
    Command("copy", "y", "copy", "copy the selection to the clipboard (OSC 52)", HelpGroup.SHOWING, aliases=("copy",),
            is_local=True, where=_ANY_ROW, keywords="yank, clipboard, copy name, broker address"),
    Command("next-problem", "exclamation_mark", "next problem", "jump to the next problem and pause",
            HelpGroup.REPLAY, shown="!", aliases=("next-problem",), in_replay=True),
    Command("step", "full_stop", "next change", "step to the next change", HelpGroup.REPLAY,
            shown=".", aliases=("step",), in_replay=True),
    Command("step-back", "comma", "previous change", "step to the previous change", HelpGroup.REPLAY,
            shown=",", aliases=("step-back",), in_replay=True),
    Command("skip-back", "left", "back 10 s", "go back ten seconds", HelpGroup.REPLAY, shown="←",
            aliases=("skip-back",), in_replay=True),
    Command("skip-forward", "right", "forward 10 s", "go forward ten seconds", HelpGroup.REPLAY, shown="→",
            aliases=("skip-forward",), in_replay=True),
    Command("seek", "", "seek", "go to 14:02:11, -5m, +30s, 50%, start, end or a date", HelpGroup.REPLAY,
            aliases=("seek",), argument=TIME_ARGUMENT, in_replay=True, keywords="jump to time"),
    Command("mark", "space", "mark", "mark the row; changes apply to marked rows", HelpGroup.SHOWING, aliases=("mark",),
            is_local=True, where=_ANY_ROW, keywords="select, multi-select, bulk"),
    Command("mark-all", "asterisk", "mark all", "mark all rows that pass the filter", HelpGroup.SHOWING,
            shown="*", aliases=("mark-all",), is_local=True, where=_ANY_LIST, keywords="select all"),
    Command("unmark", "u", "unmark", "unmark all rows", HelpGroup.SHOWING, aliases=("unmark",), is_local=True,
            keywords="deselect, clear selection"),
    *(command for kind in KINDS for command in kind.commands),
    Command("lock", "L", "lock", "lock changes, or unlock them for 15 minutes", HelpGroup.PROGRAM,
            aliases=("lock",), in_replay=False, keywords="unlock, production lock, read-only, safe mode"),
    Command("clusters", "", "clusters", "list all clusters, or switch to another", HelpGroup.PROGRAM,
            aliases=("clusters", "cluster"), in_replay=False,
            keywords="ctx, context, switch cluster, switch context, profiles, environments, add cluster"),
    Command("theme", "", "theme", "switch to the named theme, or to the next", HelpGroup.PROGRAM,
            aliases=("theme",), argument=Argument("[theme]"), keywords="skin, colors, colours, dark mode, light mode"),
    Command("cmd", "colon", "cmd", "type a command; tab completes it", HelpGroup.PROGRAM, shown=":",
            aliases=("cmd",)),
    Command("help", "question_mark,f1", "help", "show keys and commands", HelpGroup.PROGRAM, shown="?",
            aliases=("help",),
            keywords="keys, shortcuts, hotkeys, key bindings, legend, manual, docs"),
    Command("repaint", "ctrl+l", "repaint", "draw the whole screen again", HelpGroup.PROGRAM, shown="^l",
            aliases=("repaint",), keywords="redraw, garbled screen"),
    Command("suspend", "ctrl+z", "suspend", "suspend to the shell; fg resumes", HelpGroup.PROGRAM, shown="^z",
            aliases=("suspend",)),
    Command("quit", "q", "quit", "go back, or quit from a top-level screen", HelpGroup.PROGRAM, aliases=("quit", "q"),
            keywords="exit"),
)  # fmt: skip

BY_NAME: Final = {command.name: command for command in COMMANDS}
BY_WORD: Final = {word: command for command in COMMANDS for word in command.aliases}

TABLE_KEYS: Final = (
    ("j k ↑ ↓", "move up or down one row"),
    ("PgUp PgDn", "move up or down one page"),
    ("g G Home End", "go to the first or last row"),
)


def key_text(command: Command, keymap: Mapping[str, str]) -> str:
    """Return the display form of the command's key, preferring the user's own binding."""
    custom_keys = keymap.get(command.name)
    return command.key_text if custom_keys is None else custom_keys.split(",")[0]


def how_to_run(command: Command, keymap: Mapping[str, str]) -> str:
    """Return the key that runs the command, or its `:` word if it has no key."""
    general = BY_NAME.get(command.specializes, command)
    return key_text(command, keymap) or key_text(general, keymap) or command.display_name
