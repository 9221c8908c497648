"""The Consumer groups panel of the overview: groups with problems first, then running ones, then the rest."""

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from functools import lru_cache
from typing import Final, NamedTuple

from ktui.adapters.cluster.problems.node_states import count_brokers_up
from ktui.adapters.cluster.topic_names import OFFSETS_TOPIC
from ktui.adapters.common.formats import counted
from ktui.adapters.groups.consumed import as_consumed
from ktui.adapters.groups.health import has_members
from ktui.adapters.groups.model import GroupDetail, LagStatus
from ktui.adapters.groups.snapshot import GroupInterest, GroupsSnapshot
from ktui.adapters.groups.verdict import group_status, partly_stuck
from ktui.adapters.problems.tracker import ProblemsSnapshot
from ktui.tui.actions.page_stack import Location, ScreenName
from ktui.tui.cells.group_attention import (
    attention_rank,
    has_just_stopped,
    is_running,
    problem_tones,
    toned_status,
)
from ktui.tui.cells.lag_cells import (
    CATCHES_UP,
    NO_CONSUMERS,
    NO_MEMBERS,
    READING,
    is_behind,
    is_keeping_up,
    lag_cell,
    status_cell,
    time_lag_cell,
)
from ktui.tui.text.formats import UNKNOWN, number, rate
from ktui.tui.text.internal_topics import no_groups_reason
from ktui.tui.text.names import short_name
from ktui.tui.text.unsupported import GROUPS_UNSUPPORTED
from ktui.tui.views.overview.facts import OverviewFacts, RowLink
from ktui.widgets.panels.panel import Panel, PanelRow
from ktui.widgets.text.cells import Align, Line, TextRun, Tone
from ktui.widgets.text.fitting import fit

MAX_POLLED_GROUPS: Final = 50
"""The maximum number of groups whose members and lag are requested. A cluster may have thousands."""
_LAG_WIDTHS: Final = (len(" 999,999"), len(" 99,999,999"))
_STATUS_WIDTHS: Final = (len("falling behind"), len("stuck: no commits"), len("falling behind, +999/s"))
_TIME_LAG_WIDTH: Final = 5
_MIN_NAME_WIDTH: Final = 8
_ROOMY_NAME_WIDTH: Final = 20
GROUPS: Final = Location(ScreenName.GROUPS)
_STATUS_LABELS: Final[Mapping[LagStatus | None, tuple[str, Tone]]] = {
    LagStatus.BEYOND_END: ("offset beyond log end", Tone.BAD),
    LagStatus.STOPPED: (NO_CONSUMERS, Tone.WARN),
    LagStatus.STALLED: ("stuck: no commits", Tone.BAD),
    LagStatus.OPEN_TRANSACTION: ("open transaction", Tone.WARN),
    LagStatus.REWIND: ("rewound", Tone.WARN),
    LagStatus.WARNING: ("falling behind", Tone.WARN),
}


class _GroupRow(NamedTuple):
    """A group's name and its formatted cells."""

    name: str
    status: TextRun
    lag: TextRun
    time_lag: TextRun


@lru_cache(maxsize=1)
def lagging_groups(view: GroupsSnapshot) -> tuple[GroupDetail, ...]:
    """Return the lagging groups: stalled ones first, then running ones, each by time lag with unknown ones first."""
    known = (detail for name, detail in view.details.items() if name in view.by_name)
    lagging = [detail for detail in known if is_behind(detail)]
    lagging.sort(
        key=lambda detail: (
            not is_running(detail),
            detail.behind_s is not None,
            -(as_consumed(detail).behind_s or 0),
            -(detail.lag or 0),
            detail.name,
        )
    )
    return tuple(sorted(lagging, key=lambda detail: group_status(detail) is not LagStatus.STALLED))


@lru_cache(maxsize=1)
def _urgent_groups(view: GroupsSnapshot, problems: ProblemsSnapshot) -> tuple[GroupDetail, ...]:
    """Return the lagging groups that have a problem, worst first, and then those that run or just stopped."""
    tones = problem_tones(problems)
    urgent = (
        detail
        for detail in lagging_groups(view)
        if detail.name in tones or is_running(detail) or has_just_stopped(detail)
    )
    return tuple(sorted(urgent, key=lambda detail: attention_rank(detail, tones.get(detail.name))))


def groups_to_poll(view: GroupsSnapshot) -> GroupInterest:
    """Return the group data that the overview needs.

    That is the group list, plus details for a limited number of groups, with lagging groups taking priority.
    """
    names = [detail.name for detail in lagging_groups(view)[:MAX_POLLED_GROUPS]]
    names += [group.name for group in view.listed[: MAX_POLLED_GROUPS - len(names)]]
    return GroupInterest(has_list=True, groups=frozenset(names))


def group_panel(
    facts: OverviewFacts, width: int, rows: int, *, already_shown: frozenset[str] = frozenset()
) -> Panel:
    """Build the Consumer groups panel, with a row for each group that fits, worst first.

    The `already_shown` groups are named above, so they give up their rows if those are scarce.
    """
    groups = facts.groups
    title = TextRun("Consumer groups", Tone.TITLE)
    if not groups.listed:
        return Panel(
            (title,), rows=(PanelRow((TextRun(_no_groups_message(facts), Tone.MUTED),), RowLink(GROUPS)),)
        )
    lagging = _urgent_groups(groups, facts.problems)
    omitted = already_shown.intersection(detail.name for detail in lagging)
    has_room = bool(omitted) and rows >= max(len(lagging) + 1, folded_group_rows(facts, rows + 1))
    if has_room or len(omitted) == len(groups.listed):
        omitted = frozenset()
    ranked = [row for row in _ranked_rows(facts, rows + len(omitted)) if row.name not in omitted]
    total = len(groups.listed) - len(omitted)
    urgent = len(lagging) - len(omitted)
    shown = _panel_rows(ranked, total, urgent, width, rows, "other group" if omitted else "group")
    has_columns = any(row.key != RowLink(GROUPS) for row in shown)
    if not shown:
        text = f"{counted(len(groups.listed), 'group')}, {_no_lag_reason(facts)}"
        shown = [PanelRow((TextRun(text, Tone.MUTED),), RowLink(GROUPS))]
    count = number(len(groups.listed))
    counts: Line = (TextRun(f"  {count}", Tone.MUTED),)
    if lagging:
        state = (
            "falling behind"
            if all(group_status(each) is LagStatus.WARNING for each in lagging)
            else "lagging"
        )
        counts = (
            TextRun(f"  {number(len(lagging))} {state}", Tone.WARN),
            TextRun(f" of {count}{_missing_rows_note(len(omitted), urgent - rows)}", Tone.MUTED),
        )
    headings = TextRun(f"lag{fit('time', _TIME_LAG_WIDTH + 1, Align.RIGHT)}", Tone.MUTED)
    return Panel((title, *counts), (headings,) if has_columns else (), tuple(shown))


def _missing_rows_note(above: int, hidden: int) -> str:
    """Return the end of the title, which accounts for the lagging groups that have no row."""
    if hidden > 0:
        return f", {number(hidden)} not shown"
    return f", {number(above)} shown above" if above else ""


def folded_group_rows(facts: OverviewFacts, limit: int, *, omitted: frozenset[str] = frozenset()) -> int:
    """Return the rows that the panel needs, up to `limit`, if the groups that need no attention share one.

    Lag without a problem adds no row, or each run of a batch consumer would move the panels below.
    """
    lagging = _urgent_groups(facts.groups, facts.problems)
    tones = problem_tones(facts.problems)
    others = _ranked_rows(facts, limit)[len(lagging) :]
    doubtful = sum(row.status.tone in (Tone.WARN, Tone.BAD) for row in others)
    unnamed = [detail.name for detail in lagging if detail.name not in omitted]
    unhealthy = sum(name in tones for name in unnamed)
    return max(
        1, min(limit, unhealthy + doubtful + 1, len(facts.groups.listed) - len(lagging) + len(unnamed))
    )


def _ranked_rows(facts: OverviewFacts, limit: int) -> list[_GroupRow]:
    """Return up to `limit` urgent groups, then those whose lag is unknown, the running ones and the rest.

    The list is empty if nothing is known about any group, because one sentence can then give the reason.
    """
    groups = facts.groups
    tones = problem_tones(facts.problems)
    rows = {detail.name: _lagging_row(detail) for detail in _urgent_groups(groups, facts.problems)[:limit]}
    polled = groups.listed[:MAX_POLLED_GROUPS]
    details = {group.name: groups.details.get(group.name) for group in polled if not groups.is_stale(group)}
    unmeasured = [name for name in _unmeasured_groups(facts) if not _is_known_to_keep_up(details.get(name))]
    has_lag = any(
        detail is not None and detail.lag is not None and not detail.is_partial for detail in details.values()
    )
    if not (lagging_groups(groups) or has_lag or (unmeasured and not groups.stale_coordinators)):
        return []
    unknown = TextRun(UNKNOWN, Tone.MUTED)
    for name in unmeasured:
        if (detail := details.get(name)) is None or is_running(detail):
            rows.setdefault(name, _GroupRow(name, TextRun("lag unknown", Tone.WARN), unknown, unknown))
    for name in sorted(details.keys() - rows.keys(), key=lambda name: (_calm_rank(details[name]), name)):
        rows[name] = _other_row(name, details[name])
    return [row._replace(status=toned_status(row.status, tones.get(name))) for name, row in rows.items()]


def _calm_rank(detail: GroupDetail | None) -> tuple[int, float]:
    """Rank running groups first, then those that are not loaded, then the rest, most recently stopped first."""
    if detail is None:
        return 1, 0
    return (0, 0) if is_running(detail) else (2, -(detail.last_member_at or detail.stopped_at or 0))


def _panel_rows(
    ranked: Sequence[_GroupRow], total: int, lagging: int, width: int, rows: int, noun: str
) -> list[PanelRow]:
    """Format the groups that fit. The last row counts the others, unless a lagging group needs it."""
    if not ranked or rows < 1:
        return []
    listed = ranked[: rows if total <= rows or lagging >= rows else rows - 1]
    lines = _group_lines(listed, tuple(sorted(row.name for row in ranked)), width) if listed else ()
    shown = [
        PanelRow(line, RowLink(Location(ScreenName.GROUP, row.name)))
        for row, line in zip(listed, lines, strict=True)
    ]
    if len(listed) < min(rows, total):
        hidden = (row.status for row in ranked[len(listed) :] if row.status.text not in ("", READING))
        others = Counter(TextRun(status.text, status.tone) for status in hidden)
        if others and (unread := total - len(listed) - others.total()):
            others[TextRun("other", Tone.MUTED)] = unread
        states = (TextRun(f"  {count} {status.text}", status.tone) for status, count in others.items())
        count = f"and {number(total - len(listed))} more" if listed else counted(total, noun)
        if len(others) == 1:
            states = (TextRun(f" {status.text}", status.tone) for status in others)
        more = TextRun(f"{count}{':' if others else ''}", Tone.MUTED)
        shown.append(PanelRow((more, *states), RowLink(GROUPS)))
    return shown


def _group_lines(rows: Sequence[_GroupRow], names: tuple[str, ...], width: int) -> Iterator[Line]:
    """Yield a line for each group. Its name gets the cells that the status and the numbers leave free."""
    lag_width = _stepped(max(len(row.lag.text) + 1 for row in rows), _LAG_WIDTHS)
    free = width - lag_width - _TIME_LAG_WIDTH - 2
    if free - _STATUS_WIDTHS[-1] < _ROOMY_NAME_WIDTH:  # The name matters more than the trend.
        rows = [
            row._replace(status=replace(row.status, text=row.status.text.partition(", +")[0])) for row in rows
        ]
    status_width = _stepped(max(len(row.status.text) for row in rows), _STATUS_WIDTHS)
    name_width = max(_MIN_NAME_WIDTH, free - status_width)
    for row in rows:
        yield (
            TextRun(fit(short_name(row.name, names, name_width), name_width) + " "),
            TextRun(fit(row.status.text, free - name_width), row.status.tone),
            TextRun(fit(row.lag.text, lag_width, Align.RIGHT), row.lag.tone),
            TextRun(f" {row.time_lag.text:>{_TIME_LAG_WIDTH}}", row.time_lag.tone),
        )


def _stepped(needed: int, widths: Sequence[int]) -> int:
    """Round a column's width up, so that the column does not move whenever a number gains a digit."""
    return next((width for width in widths if width >= needed), needed)


def _unmeasured_groups(facts: OverviewFacts) -> Iterator[str]:
    """Yield the groups whose coordinator does not respond, or that lack an end offset while a broker is down."""
    groups = facts.groups
    are_all_up = count_brokers_up(facts.snapshot) == len(facts.snapshot.brokers)
    for group in groups.listed[:MAX_POLLED_GROUPS]:
        detail = groups.details.get(group.name)
        parts = () if are_all_up or detail is None else detail.partitions or ()
        if groups.is_stale(group) or any(part.end is None and part.committed is not None for part in parts):
            yield group.name


def _no_groups_message(facts: OverviewFacts) -> str:
    """Return the text to show when no groups are listed."""
    if not facts.groups.is_listed:
        return "not in the recording" if facts.is_replay else "loading…"
    if facts.groups.is_unsupported:
        return GROUPS_UNSUPPORTED
    if facts.groups.stale_coordinators:
        return "Unknown: not every broker listed its groups."
    if no_groups_reason(facts.snapshot) is not None:
        return f"None: {OFFSETS_TOPIC} cannot be created."
    return "No groups are visible to you."


def _no_lag_reason(facts: OverviewFacts) -> str:
    """Return the reason why no group can be shown as either lagging or keeping up."""
    groups = facts.groups
    are_all_up = count_brokers_up(facts.snapshot) == len(facts.snapshot.brokers)
    if any(map(groups.is_stale, groups.listed[:MAX_POLLED_GROUPS])):
        return "lag unknown: coordinator unavailable"
    details = [groups.details.get(group.name) for group in groups.listed[:MAX_POLLED_GROUPS]]
    if any(detail is None or (detail.partitions is None and detail.reason is None) for detail in details):
        return "loading…" if are_all_up else "lag unknown"
    if any(detail is not None and detail.is_partial for detail in details):
        return "lag unknown: requires Describe on Topic"
    if any(detail is not None and detail.partitions is None for detail in details):
        return "offsets could not be read"
    has_committed = any(
        part.committed is not None for detail in details if detail for part in detail.partitions or ()
    )
    if has_committed and not any(has_members(detail) for detail in details if detail):
        return NO_MEMBERS
    if has_committed and any(detail.uncommitted for detail in details if detail):
        return "lag unknown: missing offsets"
    return "waiting for end offsets" if has_committed else "no committed offsets"


def _is_known_to_keep_up(detail: GroupDetail | None) -> bool:
    """Return whether the group's details are loaded and show that it is keeping up."""
    return detail is not None and is_keeping_up(detail)


def _lagging_row(detail: GroupDetail) -> _GroupRow:
    """Format a lagging group's name, status, lag and time lag."""
    label = status_cell(detail).text
    state = LagStatus.STOPPED if label == NO_MEMBERS else group_status(detail)
    read = as_consumed(detail)
    status, tone = _STATUS_LABELS.get(state, (label if label == CATCHES_UP else "lagging", Tone.NORMAL))
    if state is LagStatus.STALLED and (counts := partly_stuck(detail)):
        status = f"stuck on {counts[0]:,} of {counts[1]:,}"
    if read.status is LagStatus.OK and read.lost:
        status = "records lost"
        tone = Tone.BAD
    if state is LagStatus.WARNING and read.trend and read.trend > 0:
        status += f", +{rate(read.trend)}/s"
    lag = TextRun(lag_cell(detail).text, Tone.TITLE)
    time_lag = TextRun(time_lag_cell(detail).text, Tone.TITLE)
    return _GroupRow(detail.name, TextRun(status, tone), lag, time_lag)


def _other_row(name: str, detail: GroupDetail | None) -> _GroupRow:
    """Format a group that is not urgent. An empty group says so without waiting for a lag status."""
    status = status_cell(detail)
    lag = lag_cell(detail)
    time_lag = time_lag_cell(detail)
    if detail is None or is_running(detail):
        return _GroupRow(name, status, lag, time_lag)
    if status.text == READING or (detail.status is None and status.text):
        status = TextRun(NO_MEMBERS, Tone.MUTED)
    lag = TextRun(lag.text, Tone.MUTED)
    time_lag = TextRun(time_lag.text, Tone.MUTED)
    return _GroupRow(name, status, lag, time_lag)
