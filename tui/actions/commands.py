"""Everything one can do by key, command line or palette: each named once, with its key, title and help."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from ktui.tui.actions.command_kinds import MOMENT, Argument, Command, HelpGroup
from ktui.tui.actions.kinds import KINDS
from ktui.tui.actions.screens import SCREEN_COMMANDS

__all__ = ("BY_NAME", "BY_WORD", "COMMANDS", "TABLE_KEYS", "Argument", "Command", "HelpGroup", "key_text")

COMMANDS: Final = (
    *SCREEN_COMMANDS,
    Command("earlier", "", "earlier", "what was recorded before; 02:14, -3h", HelpGroup.SCREENS,
            words=("earlier",), argument=Argument("[moment]"), in_replay=False),
    Command("open", "", "open", "the row under the cursor, closer", HelpGroup.MOVING, shown="enter", is_local=True),
    Command("history", "h", "history", "what happened to the topic, broker, group", HelpGroup.MOVING,
            is_local=True),
    Command("next-tab", "tab", "next tab", "of a topic or group; bytes for messages", HelpGroup.MOVING,
            is_local=True, comes_first=True),
    Command("back", "escape", "back", "clears the filter first, then goes back", HelpGroup.MOVING, shown="esc"),
    Command("filter", "slash", "filter", "by name; !part all others, ~expression", HelpGroup.SHOWING,
            shown="/", is_local=True),
    Command("sort", "s", "sort", "by the next column", HelpGroup.SHOWING, is_local=True),
    Command("reverse", "S", "reverse", "the order of the rows", HelpGroup.SHOWING, is_local=True),
    Command("problems-only", "z", "problems only", "rows that are not well, or all again", HelpGroup.SHOWING,
            is_local=True),
    Command("put-off", "x", "not now", "the problem here: until it heals, or for 2h", HelpGroup.SHOWING,
            words=("snooze", "not-now"), argument=Argument("[time]"), is_local=True, in_replay=False),
    Command("scale", "equals_sign", "own scales", "each sparkline its own scale, or one for all", HelpGroup.SHOWING,
            shown="=", words=("scale",)),
    Command("export", "ctrl+e", "export", "what is shown, into files of this folder", HelpGroup.SHOWING, shown="^e"),
    Command("pause", "p", "pause", "holds the picture still, or plays it on", HelpGroup.SHOWING, words=("pause",)),
    Command("utc", "U", "local/UTC", "how times are written", HelpGroup.SHOWING, words=("utc",)),
    Command("refresh", "r", "refresh", "asks the cluster now", HelpGroup.SHOWING,
            words=("refresh",), in_replay=False),
    Command("retry-zookeeper", "", "retry ZooKeeper", "once it is up: resend withheld requests", HelpGroup.SHOWING,
            words=("retry-zookeeper",), in_replay=False),
    Command("slower", "less_than_sign", "slower", "asks half as often; replays half as fast", HelpGroup.SHOWING,
            shown="<", words=("slower",)),
    Command("faster", "greater_than_sign", "faster", "asks twice as often; replays twice as fast", HelpGroup.SHOWING,
            shown=">", words=("faster",)),
    Command("copy", "y", "copy", "what is under the cursor, by OSC 52", HelpGroup.SHOWING, is_local=True),
    Command("next-problem", "exclamation_mark", "next problem", "to where something goes wrong, and pauses",
            HelpGroup.REPLAY, shown="!", words=("next-problem",), in_replay=True),
    Command("step", "full_stop", "next change", "to the next change of the picture", HelpGroup.REPLAY,
            shown=".", words=("step",), in_replay=True),
    Command("step-back", "comma", "change before", "to the change before this moment", HelpGroup.REPLAY,
            shown=",", words=("step-back",), in_replay=True),
    Command("ten-back", "left", "10 s back", "ten seconds back in time", HelpGroup.REPLAY, shown="←", in_replay=True),
    Command("ten-on", "right", "10 s on", "ten seconds on in time", HelpGroup.REPLAY, shown="→", in_replay=True),
    Command("seek", "", "seek", "14:02:11, -5m, +30s, 50%, start, end, a date", HelpGroup.REPLAY,
            words=("seek",), argument=MOMENT, in_replay=True),
    Command("mark", "space", "mark", "the row; changes are about what is marked", HelpGroup.SHOWING, is_local=True),
    Command("unmark", "u", "unmark", "all rows", HelpGroup.SHOWING, is_local=True),
    *(command for kind in KINDS for command in kind.commands),
    Command("lock", "L", "lock", "locks changes, or unlocks them for a while", HelpGroup.PROGRAM,
            words=("lock",), in_replay=False),
    Command("clusters", "", "clusters", "all clusters, the worst first; or a new one", HelpGroup.PROGRAM,
            words=("clusters", "cluster"), in_replay=False),
    Command("theme", "", "theme", "the colours; without a name: the next ones", HelpGroup.PROGRAM,
            words=("theme",), argument=Argument("[theme]")),
    Command("command", "colon", "go", "a command by its word; tab completes", HelpGroup.PROGRAM, shown=":"),
    Command("help", "question_mark,f1", "help", "these pages", HelpGroup.PROGRAM, shown="?", words=("help",)),
    Command("suspend", "ctrl+z", "suspend", "to the shell; fg comes back", HelpGroup.PROGRAM, shown="^z"),
    Command("quit", "q", "quit", "back, or quits where there is no way back", HelpGroup.PROGRAM, words=("quit", "q")),
)  # fmt: skip

BY_NAME: Final = {command.name: command for command in COMMANDS}
BY_WORD: Final = {word: command for command in COMMANDS for word in command.words}

TABLE_KEYS: Final = (
    ("j k ↑ ↓", "one row"),
    ("PgUp PgDn", "one page"),
    ("g G Home End", "first and last row"),
)


def key_text(command: Command, keymap: Mapping[str, str]) -> str:
    """The key that works: the user's own where there is one."""
    own = keymap.get(command.name)
    return own.split(",")[0] if own else command.key_text
