"""The Consumer groups panel of the overview: lagging groups first, then the names of those that keep up."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from functools import lru_cache
from typing import Final

from ktui.adapters.cluster.problems.node_states import count_brokers_up
from ktui.adapters.cluster.topic_names import OFFSETS_TOPIC
from ktui.adapters.common.formats import counted
from ktui.adapters.groups.health import has_members
from ktui.adapters.groups.model import GroupDetail, LagStatus
from ktui.adapters.groups.snapshot import GroupInterest, GroupsSnapshot
from ktui.tui.actions.page_stack import Location, ScreenName
from ktui.tui.cells.lag_cells import CATCHES_UP, is_behind, is_keeping_up, time_lag_cell
from ktui.tui.text.formats import number, rate
from ktui.tui.text.internal_topics import no_groups_reason
from ktui.tui.text.names import short_name
from ktui.tui.text.sanitise import safe
from ktui.tui.text.unsupported import GROUPS_UNSUPPORTED
from ktui.tui.views.overview.facts import OverviewFacts, RowLink
from ktui.widgets.panels.panel import Panel, PanelRow
from ktui.widgets.text.cells import Align, Line, TextRun, Tone
from ktui.widgets.text.fitting import fit

MAX_POLLED_GROUPS: Final = 50
"""The maximum number of groups whose members and lag are requested. A cluster may have thousands."""
_LAG_WIDTH: Final = 11
_TIME_LAG_WIDTH: Final = 5
_STATUS_WIDTH: Final = 24
_MIN_NAME_WIDTH: Final = 8
GROUPS: Final = Location(ScreenName.GROUPS)
_STATUS_LABELS: Final[Mapping[LagStatus | None, tuple[str, Tone]]] = {
    LagStatus.BEYOND_END: ("offset beyond log end", Tone.BAD),
    LagStatus.STOPPED: ("no consumers", Tone.BAD),
    LagStatus.STALLED: ("stuck: no commits", Tone.BAD),
    LagStatus.OPEN_TRANSACTION: ("open transaction", Tone.WARN),
    LagStatus.REWIND: ("rewound", Tone.WARN),
    LagStatus.WARNING: ("falling behind", Tone.WARN),
}


@lru_cache(maxsize=1)
def lagging_groups(view: GroupsSnapshot) -> tuple[GroupDetail, ...]:
    """Return the lagging groups: stalled ones first, then those with an unknown time lag, then by time lag."""
    known = (detail for name, detail in view.details.items() if name in view.by_name)
    lagging = [detail for detail in known if is_behind(detail)]
    lagging.sort(
        key=lambda detail: (
            detail.behind_s is not None,
            -(detail.behind_s or 0),
            -(detail.lag or 0),
            detail.name,
        )
    )
    return tuple(sorted(lagging, key=lambda detail: detail.status is not LagStatus.STALLED))


def groups_to_poll(view: GroupsSnapshot) -> GroupInterest:
    """Return the group data that the overview needs.

    That is the group list, plus details for a limited number of groups, with lagging groups taking priority.
    """
    names = [detail.name for detail in lagging_groups(view)[:MAX_POLLED_GROUPS]]
    names += [group.name for group in view.listed[: MAX_POLLED_GROUPS - len(names)]]
    return GroupInterest(has_list=True, groups=frozenset(names))


def group_panel(facts: OverviewFacts, width: int, rows: int) -> Panel:
    """Build the Consumer groups panel, with a row for each lagging group that fits."""
    groups = facts.groups
    title = TextRun("Consumer groups", Tone.TITLE)
    if not groups.listed:
        return Panel(
            (title,), rows=(PanelRow((TextRun(_no_groups_message(facts), Tone.MUTED),), RowLink(GROUPS)),)
        )
    lagging = lagging_groups(groups)
    current = (group.name for group in groups.listed[:MAX_POLLED_GROUPS] if not groups.is_stale(group))
    keeping_up = [name for name in current if _is_known_to_keep_up(groups.details.get(name))]
    listed = tuple(detail.name for detail in lagging[:rows])
    shown = [
        PanelRow(_lagging_group_line(detail, listed, width), _group_link(detail)) for detail in lagging[:rows]
    ]
    unknown = [name for name in _unmeasured_groups(facts) if name not in listed and name not in keeping_up]
    if unknown and len(shown) < rows and (shown or keeping_up or not groups.stale_coordinators):
        names = f"lag unknown: {', '.join(map(safe, unknown))}"
        shown.append(PanelRow((TextRun(names, Tone.WARN),), RowLink(GROUPS)))
    if keeping_up and len(shown) < rows:
        names = f"keeping up: {', '.join(map(safe, keeping_up))}"
        shown.append(PanelRow((TextRun(names, Tone.MUTED),), RowLink(GROUPS)))
    if not shown:
        text = f"{counted(len(groups.listed), 'group')}, {_no_lag_reason(groups)}"
        shown = [PanelRow((TextRun(text, Tone.MUTED),), RowLink(GROUPS))]
    count = number(len(groups.listed))
    counts: Line = (TextRun(f"  {count}", Tone.MUTED),)
    if lagging:
        counts = (
            TextRun(f"  {number(len(lagging))} lagging", Tone.WARN),
            TextRun(f" of {count}", Tone.MUTED),
        )
    headings = TextRun(f"lag{fit('time', _TIME_LAG_WIDTH + 1, Align.RIGHT)}", Tone.MUTED)
    return Panel((title, *counts), (headings,) if lagging else (), tuple(shown))


def _unmeasured_groups(facts: OverviewFacts) -> Iterator[str]:
    """Yield the groups whose coordinator does not respond, or that lack an end offset while a broker is down."""
    groups, are_all_up = facts.groups, count_brokers_up(facts.snapshot) == len(facts.snapshot.brokers)
    for group in groups.listed[:MAX_POLLED_GROUPS]:
        detail = groups.details.get(group.name)
        parts = () if are_all_up or detail is None else detail.parts or ()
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


def _no_lag_reason(groups: GroupsSnapshot) -> str:
    """Return the reason why no group can be shown as either lagging or keeping up."""
    if any(map(groups.is_stale, groups.listed[:MAX_POLLED_GROUPS])):
        return "lag unknown: coordinator unavailable"
    details = [groups.details.get(group.name) for group in groups.listed[:MAX_POLLED_GROUPS]]
    if any(detail is None or (detail.parts is None and detail.reason is None) for detail in details):
        return "loading…"
    if any(detail is not None and detail.is_partial for detail in details):
        return "lag unknown: requires Describe on Topic"
    if any(detail is not None and detail.parts is None for detail in details):
        return "offsets could not be read"
    has_committed = any(
        part.committed is not None for detail in details if detail for part in detail.parts or ()
    )
    if has_committed and not any(has_members(detail) for detail in details if detail):
        return "no members"
    return "loading…" if has_committed else "no committed offsets"


def _group_link(detail: GroupDetail) -> RowLink:
    """Return a row key that opens the group's page."""
    return RowLink(Location(ScreenName.GROUP, detail.name))


def _is_known_to_keep_up(detail: GroupDetail | None) -> bool:
    """Return whether the group's details are loaded and show that it is keeping up."""
    return detail is not None and is_keeping_up(detail)


def _lagging_group_line(detail: GroupDetail, listed: tuple[str, ...], width: int) -> Line:
    """Format a lagging group's name, status, lag and time lag."""
    is_catching_up = detail.status is LagStatus.OK and (detail.trend or 0) < 0
    status, tone = _STATUS_LABELS.get(
        detail.status, (CATCHES_UP if is_catching_up else "lagging", Tone.NORMAL)
    )
    if detail.status is LagStatus.OK and detail.lost:
        status, tone = "records lost", Tone.BAD
    if detail.status is LagStatus.WARNING and detail.trend and detail.trend > 0:
        status += f", +{rate(detail.trend)}/s"
    lag, time_lag = number(detail.lag), f" {time_lag_cell(detail).text:>{_TIME_LAG_WIDTH}}"
    available = width - len(time_lag)
    name_width = max(_MIN_NAME_WIDTH, available - _STATUS_WIDTH - _LAG_WIDTH - 1)
    remaining = available - name_width - 1
    status_width = min(_STATUS_WIDTH, remaining - len(lag) - 1)
    return (
        TextRun(fit(short_name(detail.name, listed, name_width), name_width) + " "),
        TextRun(fit(status, status_width), tone),
        TextRun(fit(lag, remaining - status_width, Align.RIGHT), Tone.TITLE),
        TextRun(time_lag, Tone.TITLE),
    )
