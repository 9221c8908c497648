"""The help, made from the registry of commands."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import ClassVar, Final

from textual.app import ComposeResult
from textual.binding import Binding, BindingType

from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.rates.view import EMPTY_VIEW, RatesView
from ktui.tui.actions.command_kinds import NOTHING
from ktui.tui.actions.commands import BY_NAME, COMMANDS, TABLE_KEYS, Command, HelpGroup, key_text
from ktui.tui.actions.permissions import SEEING, changing
from ktui.tui.text.rates_help import rates_lines
from ktui.tui.views.help_page import HelpPage
from ktui.widgets.bars.status_line import StatusLine
from ktui.widgets.forms.dialog import ClosesOnce
from ktui.widgets.lines.lines_panel import LinesPanel
from ktui.widgets.lines.segments import StatusSegment
from ktui.widgets.text.cells import Line, Run, Tone, line
from ktui.widgets.text.fitting import fit, wrap_line

TAIL_FILTERS: Final = (
    ("word", 'key, value or a header contains it; "a = b" with signs'),
    ("key=K key^=K key*=K", "the key is, begins with, contains; key~R matches"),
    ("key:int64=5", "the key in another form: hex, int32, int64, uuid"),
    ("value*=V value~R", "the value contains, matches; tombstone: has none"),
    ("header.NAME=V", "a header; header.NAME alone: is there"),
    ("trace:id=ID", "a trace or correlation id, in any header for such"),
    ("partition=0,4-6", "only these partitions"),
    ("time>=-5m time<…", "by timestamp"),
    ("amount > 100", "a field of the JSON shown; .items[].sku = B2"),
    ("!TERM and or ( )", "the opposite, and others joined; a blank is and"),
)
SIGNS: Final = (
    ("1 2✕ 3!", "replicas as assigned: 2 is out of sync and not up, 3 lags"),
    ("◆", "the active controller"),
    ("✕ ▲ ▼", "a broker that is missing, fenced, shutting down"),
    ("▁▂▅█", "messages a second, a cell a second; · means no answer"),
    ("est.", "bytes a second estimated from how the leaders' logs grow"),
    ("~", "the row changed a moment ago"),
    ("▸ ▾ ≈", "a story, an open one; a time known only from two looks"),
    ("?", "not known"),
    ("no right", "this principal may not ask for it; narrow columns say denied"),
    ("live", "heard within two periods of asking; else the age of the picture"),
)
WORD: Final = 16
_OF_GROUPS: Final = (
    "Lag is the end offset of a partition less the committed offset: records that were not yet read, or read and "
    "not yet committed. Records that were deleted before the group had read them are lost, not lag. A share "
    "group's is what its coordinator counts; before Kafka 4.2 records that are done behind an open one count as well.",
    "BEHIND is the age of the first record that was not read. It is known from when the end of the partition passed "
    "it, or that record is read, which needs Read on the topic. 5m+ means at least five minutes.",
    "TREND is how fast the lag grew (+) or shrank (-) in the last minute, CATCHES UP the time until nothing is left at "
    "this pace. Groups in sight are asked for their members and offsets every five seconds, the others once a minute.",
    "A group has the worst state of its partitions; in brackets the word of the command line's JSON:",
    "keeps up (OK): no lag, or less than 30 seconds behind.   catches up (OK): further behind, and the lag gets less.",
    "TOO SLOW (WARNING): it is read, and the lag never got less.   WENT BACK (REWIND): the committed offset did.",
    "STUCK (STALLED): a member has the partition, and the committed offset has not moved for far longer than usual.   "
    "late: it may be stuck or slow; that is not known yet.",
    "NOBODY READS (STOPPED): no member has the partition, and the committed offset stands still.",
    "OPEN TRANSACTION: the next record is in a transaction that is not ended. Who reads committed records waits for "
    "its end.",
    "BEYOND END: the committed offset is behind the end of the partition. The topic was deleted and made anew, or has "
    "lost records. There is no lag then; auto.offset.reset decides where reading goes on.",
    "no members: the group is empty and not late yet.   unknown: its coordinator is unavailable.   "
    "RECORDS LOST: records were deleted before the group read them.",
    "… : not watched long enough (20 seconds).   no commits: members have partitions, and nothing was committed.",
)
_WIDTH: Final = 74
_RIGHT: Final = 27


class HelpScreen(ClosesOnce[None]):
    """All keys; those that work in the view below first."""

    BINDINGS: ClassVar[list[BindingType]] = [
        Binding("escape,q,question_mark,f1,enter", "dismiss", "Close", show=False, id="help.close")
    ]

    def __init__(self, lines: Sequence[Line], here: str) -> None:
        super().__init__()
        self._title = StatusLine(
            (
                StatusSegment((Run("Help", Tone.TITLE), Run(f"  keys on the screen: {here}", Tone.MUTED))),
                StatusSegment((Run("esc closes", Tone.MUTED),), grow_right=True),
            ),
            classes="title",
        )
        self._panel = LinesPanel(lines, focusable=True)

    def compose(self) -> ComposeResult:
        yield self._title
        yield self._panel

    def on_mount(self) -> None:
        self._panel.focus()


def help_lines(
    offered: Collection[str],
    keymap: Mapping[str, str],
    rates: RatesView = EMPTY_VIEW,
    *,
    is_replay: bool = False,
    page: HelpPage | None = None,
) -> tuple[Line, ...]:
    """What the screen is about first. Commands that are only offered elsewhere are grey."""
    about = () if page is None else (*screen_lines(page, offered, keymap), ())
    shown = (*about, *_lines(offered, keymap, is_replay), (), *rates_lines(rates))
    return shown if is_replay else (*shown, (), *groups_lines(), (), *permissions_lines())


def _lines(offered: Collection[str], keymap: Mapping[str, str], is_replay: bool) -> Iterator[Line]:
    for group in HelpGroup:
        here = [c for c in COMMANDS if c.group is group and c.in_replay in (None, is_replay)]
        if not here or (is_replay and group is HelpGroup.CHANGING):
            continue
        yield (Run(group.value, Tone.TITLE),)
        for command in here:
            yield _command_line(command, command.name in offered, keymap)
        if group is HelpGroup.MOVING:
            yield from (_sign(keys, meaning) for keys, meaning in TABLE_KEYS)
        yield ()
    yield (Run("Filters of a tail", Tone.TITLE),)
    yield from (_filter(text, meaning) for text, meaning in TAIL_FILTERS)
    yield ()
    yield (Run("Signs", Tone.TITLE),)
    for sign, meaning in SIGNS:
        yield _sign(sign, meaning)


def _command_line(command: Command, is_here: bool, keymap: Mapping[str, str]) -> Line:
    word = f":{command.words[0]}" if command.words else command.title
    if command.argument is not NOTHING:
        word += f" {command.argument.value}"
    return _entry(key_text(command, keymap), command.help, word, is_here=is_here)


def _entry(key: str, meaning: str, word: str, *, is_here: bool) -> Line:
    tone = Tone.NORMAL if is_here else Tone.MUTED
    return (
        Run(f"  {key:<10}", Tone.KEY if is_here else Tone.MUTED),
        Run(f" {word:<20}", tone),
        Run(f" {meaning}", tone),
    )


def _filter(text: str, meaning: str) -> Line:
    return (Run(f"  {fit(text, 21)}", Tone.KEY), Run(meaning))


def _sign(sign: str, meaning: str) -> Line:
    return (Run(f"  {fit(sign, 13)}", Tone.KEY), Run(meaning))


# The part of the help that is about the screen one came from.
def screen_lines(page: HelpPage, offered: Collection[str], keymap: Mapping[str, str]) -> Iterator[Line]:
    """What it answers first; keys that do not work now are left out."""
    yield (Run(page.answers, Tone.TITLE),)
    for word, meaning in page.words:
        yield (Run(f"  {fit(word, WORD)} ", Tone.ACCENT), Run(meaning))
    for name, purpose in page.next:
        if name in offered:
            key = key_text(BY_NAME[name], keymap)
            yield (Run(f"  {fit(key, WORD)} ", Tone.KEY), Run(purpose))


# The help's words about groups: what the lag is, and when which status is given.
def groups_lines() -> Iterator[Line]:
    yield (Run("Groups", Tone.TITLE),)
    for sentence in _OF_GROUPS:
        for piece in wrap_line(line(sentence), _WIDTH):
            yield (Run("  "), *piece)


# The rights, for the help: a line for each thing that is seen or done.
def permissions_lines(*, with_changes: bool = True) -> Iterator[Line]:
    """By the right that comes first; a title before them."""
    yield (Run("Rights, each needed for", Tone.TITLE),)
    before = ""
    for right, meaning in (*_seeing(), *(_changing() if with_changes else ())):
        yield (Run(f"  {fit(right if right != before else '', _RIGHT)}", Tone.KEY), Run(meaning))
        before = right


def _seeing() -> Iterator[tuple[str, str]]:
    for use in SEEING:
        if use.needs:
            more = [f"and {grant.text}" for grant in use.needs[1:]]
            more += [f"or {use.instead.text}"] if use.instead is not None else []
            yield use.needs[0].text, _with(use.what, more)


def _changing() -> Iterator[tuple[str, str]]:
    for use in filter(lambda each: each.rights, changing()):
        # Describe is among what is looked at, above.
        first, *others = (grant for grant in use.rights if grant.operation is not AclOperation.DESCRIBE)
        right, _, instead = first.text.partition(", ")
        yield right, _with(use.what, [*filter(None, [instead]), *(f"and {grant.text}" for grant in others)])


def _with(what: str, more: Sequence[str]) -> str:
    return f"{what} ({', '.join(more)})" if more else what
