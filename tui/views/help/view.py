"""The help screen and the functions that generate its text from the command and permission registries."""

from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import ClassVar, Final

from textual.app import ComposeResult
from textual.binding import Binding, BindingType

from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.rates.snapshot import EMPTY_RATES, RatesSnapshot
from ktui.tui.actions.command import NO_ARGUMENT
from ktui.tui.actions.commands import BY_NAME, COMMANDS, TABLE_KEYS, Command, HelpGroup, how_to_run
from ktui.tui.actions.permissions import READ_ACCESS, documented_changes
from ktui.tui.text.rates_help import throughput_help_lines
from ktui.tui.views.help_page import HelpPage
from ktui.widgets.bars.status_line import StatusLine
from ktui.widgets.forms.dialog import SafeModalScreen
from ktui.widgets.lines.lines_panel import LinesPanel
from ktui.widgets.lines.segments import StatusSegment
from ktui.widgets.text.cells import Line, TextRun, Tone, line
from ktui.widgets.text.fitting import cell_width, fit, wrap_line

TAIL_FILTERS: Final = (
    ("word", 'text in the key, value or a header; quote "a = b"'),
    ("key=K key^=K key*=K", "key equals, starts with or contains K; key~R: regex"),
    ("key:int64=5", "key in another format: hex, int32, int64 or uuid"),
    ("value*=V value~R", "value contains V or matches R; tombstone: null value"),
    ("header.NAME=V", "header equals V; header.NAME alone: header exists"),
    ("trace:id=ID", "trace or correlation ID, in any tracing header"),
    ("partition=0,4-6", "only these partitions"),
    ("time>=-5m time<…", "timestamp range"),
    ("amount > 100", "JSON field; nested fields too: .items[].sku = B2"),
    ("!TERM and or ( )", "negate, combine and group terms; a space means and"),
)

SYMBOL_LEGEND: Final = (
    ("1? 2✕ 3!", "replicas: 1 not responding, 2 down, 3 out of sync"),
    ("◆", "the active controller"),
    ("✕ ▲ ▼", "a broker that is down, failing or shutting down"),
    ("▁▂▅█", "messages per second over the span in the title; · is no data"),
    ("⢀⢄⢔░", "in a chart: estimated or partly measured traffic"),
    ("≥", "at least: a part could not be measured"),
    ("est.", "bytes per second, estimated from log growth on the leaders"),
    ("~", "the row has just changed"),
    ("▸ ▾", "a collapsed or expanded event group"),
    ("≈", "an approximate time: it happened between two polls"),
    ("?", "unknown"),
    ("denied", "your principal is not authorized to read this value"),
    ("live", "data is current (at most two refresh intervals old); older data shows its age"),
)
TERM_WIDTH: Final = 16
_GROUP_HELP: Final = (
    "LAG is the end offset minus the committed offset: records that are not yet consumed or not yet committed. "
    "Records that were deleted before the group consumed them count as lost, not as lag. For a share group, the "
    "coordinator reports the lag. Before Kafka 4.2, it also counts acknowledged records that follow an "
    "unacknowledged record.",
    "TIME LAG is the age of the first unconsumed record. ktui derives the age from observed end offsets, or "
    "reads the record, which requires Read on the topic. 5m+ means at least five minutes.",
    "TREND is how fast the lag grew (+) or shrank (-) in the last minute. CATCH-UP is the time until the lag reaches "
    "zero at this rate. Visible groups are polled every five seconds, and other groups once a minute.",
    "A group's state is the worst state of its partitions. The value in JSON output is shown in parentheses.",
    "keeping up (OK): no lag, or a time lag under 30 seconds.",
    "catching up (OK): the time lag is higher, but the lag is shrinking.",
    "FALLING BEHIND (WARNING): the group is consuming, but its lag has not shrunk.",
    "REWOUND (REWIND): the committed offset moved backwards.",
    "STUCK (STALLED): the partition is assigned, but its committed offset has not moved for much longer than usual.",
    "lagging: the group may be stuck or slow, but it is too early to tell.",
    "NO CONSUMERS (STOPPED): the partition is not assigned, and its committed offset is not moving. "
    "Lists show it in gray unless it is a problem.",
    "OPEN TRANSACTION: the next record is part of an open transaction, which blocks read_committed consumers.",
    "BEYOND END: the committed offset is past the end offset, because the topic was recreated or lost records. "
    "The lag is undefined, and auto.offset.reset determines where consumers resume.",
    "RECORDS LOST: records were deleted before the group consumed them.",
    "no members (OK): the group is empty, which is not a problem so far.",
    "no commits: members have partitions assigned, but have not committed any offsets.",
    "unknown: the group's coordinator is unavailable.",
    "… : the group has been observed for less than 20 seconds.",
)
_PALETTE_KEY: Final = ("ctrl+p", "search all commands and topics")
_LINE_WIDTH: Final = 77
"""The number of cells per line in an 80-column terminal, between the margins and the scroll bar."""
_PARAGRAPH_WIDTH: Final = 74
_PERMISSION_WIDTH: Final = 27


class HelpScreen(SafeModalScreen[None]):
    """The scrollable reference, which has the current view's legend and all keys."""

    BINDINGS: ClassVar[list[BindingType]] = [
        Binding("escape,q,question_mark,f1,enter", "dismiss", "Close", show=False, id="help.close"),
        Binding("ctrl+p", "search", "Search commands", show=False, priority=True, id="help.search"),
    ]

    def __init__(self, lines: Sequence[Line], here: str) -> None:
        super().__init__()
        self._title = StatusLine(
            (
                StatusSegment((TextRun("Help", Tone.TITLE), TextRun(f"  {here}", Tone.MUTED))),
                StatusSegment(
                    (TextRun("ctrl+p searches commands  esc closes", Tone.MUTED),), grow_right=True
                ),
            ),
            classes="title",
        )
        self._panel = LinesPanel(lines, focusable=True)

    def compose(self) -> ComposeResult:
        yield self._title
        yield self._panel

    def on_mount(self) -> None:
        self._panel.focus()

    def action_search(self) -> None:
        """Close the help and open the command palette."""
        self.dismiss()
        self.app.call_later(self.app.action_command_palette)


def help_lines(
    offered: Collection[str],
    keymap: Mapping[str, str],
    rates: RatesSnapshot = EMPTY_RATES,
    *,
    is_replay: bool = False,
    page: HelpPage | None = None,
) -> tuple[Line, ...]:
    """Return the full help text: the current screen's keys and legend, all commands, and the reference sections.

    Commands that are not in `offered` are greyed out.
    """
    screen_help = () if page is None else (*screen_lines(page, offered, keymap), ())
    shown = (*screen_help, *_reference_lines(offered, keymap, is_replay), (), *throughput_help_lines(rates))
    return shown if is_replay else (*shown, (), *groups_lines(), (), *permissions_lines())


def _reference_lines(offered: Collection[str], keymap: Mapping[str, str], is_replay: bool) -> Iterator[Line]:
    """Yield all commands by category, followed by the record filter syntax and the symbol legend."""
    for group in HelpGroup:
        commands = [
            c
            for c in COMMANDS
            if c.group is group and (c.in_replay in (None, is_replay) or c.name in offered)
        ]
        if not commands or (is_replay and group is HelpGroup.CHANGING):
            continue
        yield (TextRun(group.value, Tone.TITLE),)
        for command in commands:
            yield from _command_lines(command, command.name in offered, keymap)
        if group is HelpGroup.MOVING:
            for keys, meaning in TABLE_KEYS:
                yield from _legend_lines(keys, meaning)
        yield ()
    yield (TextRun("Record filters", Tone.TITLE),)
    yield from (_filter_syntax_line(text, meaning) for text, meaning in TAIL_FILTERS)
    yield ()
    yield (TextRun("Symbols", Tone.TITLE),)
    for symbol, meaning in SYMBOL_LEGEND:
        yield from _legend_lines(symbol, meaning)


def _command_lines(command: Command, is_available: bool, keymap: Mapping[str, str]) -> Iterator[Line]:
    """Yield a command's key, name and help text, greyed out if the command is not available."""
    usage = (
        command.display_name
        if command.argument is NO_ARGUMENT
        else f"{command.display_name} {command.argument.value}"
    )
    invocation = how_to_run(command, keymap)
    key = "" if invocation == command.display_name else invocation
    tone = Tone.NORMAL if is_available else Tone.MUTED
    start = (
        TextRun(f"  {key:<6}", Tone.KEY if is_available else Tone.MUTED),
        TextRun(f" {usage:<24} ", tone),
    )
    return _wrap_with_hanging_indent(start, TextRun(command.help, tone))


def _wrap_with_hanging_indent(start: Line, text: TextRun) -> Iterator[Line]:
    """Yield `start` followed by `text`, with continuation lines indented to the width of `start`."""
    indent = cell_width(start)
    for number, piece in enumerate(wrap_line((text,), _LINE_WIDTH - indent)):
        yield (*((TextRun(" " * indent),) if number else start), *piece)


def _filter_syntax_line(text: str, meaning: str) -> Line:
    """Return a help line with a filter expression and its meaning."""
    return (TextRun(f"  {fit(text, 21)}", Tone.KEY), TextRun(meaning))


def _legend_lines(symbol: str, meaning: str) -> Iterator[Line]:
    """Yield a symbol or key with its wrapped meaning."""
    return _wrap_with_hanging_indent((TextRun(f"  {fit(symbol, 13)}", Tone.KEY),), TextRun(meaning))


# Help for the current screen
def screen_lines(page: HelpPage, offered: Collection[str], keymap: Mapping[str, str]) -> Iterator[Line]:
    """Yield the screen's purpose, its legend, and the keys that work on it now."""
    yield (TextRun(page.answers, Tone.TITLE),)
    if page.words:
        yield ()
        yield (TextRun("Legend", Tone.TITLE),)
    for term, meaning in page.words:
        yield (TextRun(f"  {fit(term, TERM_WIDTH)} ", Tone.ACCENT), TextRun(meaning))
    yield ()
    yield (TextRun("Keys on this screen", Tone.TITLE),)
    for name, purpose in page.next:
        if name in offered:
            yield (
                TextRun(f"  {fit(how_to_run(BY_NAME[name], keymap), TERM_WIDTH)} ", Tone.KEY),
                TextRun(purpose),
            )
    for key, purpose in (*_other_keys(page, offered, keymap), _PALETTE_KEY):
        yield from _wrap_with_hanging_indent(
            (TextRun(f"  {fit(key, TERM_WIDTH)} ", Tone.KEY),), TextRun(purpose)
        )


def _other_keys(
    page: HelpPage, offered: Collection[str], keymap: Mapping[str, str]
) -> Iterator[tuple[str, str]]:
    """Yield the key and help text of each screen-specific command that the screen's help page does not list."""
    listed = {how_to_run(BY_NAME[name], keymap) for name, _ in page.next if name in offered}
    own = [
        c for c in COMMANDS if c.name in offered and (c.is_local or c.needs_topic or c.where or c.in_replay)
    ]
    # Where two commands share a key, the specific one says what the key does here.
    replaced = {command.specializes for command in own}
    for command in sorted(own, key=lambda command: bool(command.in_replay)):
        if command.name not in replaced and (key := how_to_run(command, keymap)) not in listed:
            yield key, command.help


# Help on consumer groups
def groups_lines() -> Iterator[Line]:
    """Yield the help section that explains consumer lag and the group statuses."""
    yield (TextRun("Consumer groups", Tone.TITLE),)
    for paragraph in _GROUP_HELP:
        for piece in wrap_line(line(paragraph), _PARAGRAPH_WIDTH):
            yield (TextRun("  "), *piece)


# Help on required permissions
def permissions_lines(*, with_changes: bool = True) -> Iterator[Line]:
    """Yield the help section that lists the permissions for reading data and, optionally, for making changes.

    Each entry is labelled with its first permission. Consecutive identical labels are shown once.
    """
    yield (TextRun("Required permissions", Tone.TITLE),)
    previous = ""
    for permission, meaning in (*_read_permissions(), *(_change_permissions() if with_changes else ())):
        yield from _wrap_with_hanging_indent(
            (TextRun(f"  {fit(permission if permission != previous else '', _PERMISSION_WIDTH)}", Tone.KEY),),
            TextRun(meaning),
        )
        previous = permission


def _read_permissions() -> Iterator[tuple[str, str]]:
    """Yield the main permission and a description for each kind of data that needs a permission to be read."""
    for use in READ_ACCESS:
        if use.needs:
            more = [f"and {grant.text}" for grant in use.needs[1:]]
            more += [f"or {use.instead.text}"] if use.instead is not None else []
            yield use.needs[0].text, _append_qualifiers(use.what, more)


def _change_permissions() -> Iterator[tuple[str, str]]:
    """Yield the main permission and a description for each change that needs a permission."""
    for use in filter(lambda change: change.permissions, documented_changes()):
        # Describe is already listed with the read permissions.
        first, *others = (grant for grant in use.permissions if grant.operation is not AclOperation.DESCRIBE)
        permission, _, alternative = first.text.partition(", ")
        yield (
            permission,
            _append_qualifiers(
                use.what, [*filter(None, [alternative]), *(f"and {grant.text}" for grant in others)]
            ),
        )


def _append_qualifiers(description: str, qualifiers: Sequence[str]) -> str:
    """Append comma-separated qualifiers to a description in parentheses, if there are any."""
    return f"{description} ({', '.join(qualifiers)})" if qualifiers else description
