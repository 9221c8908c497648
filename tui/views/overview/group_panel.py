"""The Consumer groups panel of the overview: lagging groups first, then the names of those that keep up."""

from __future__ import annotations

from collections.abc import Mapping
from functools import lru_cache
from typing import Final

from ktui.adapters.cluster.topic_names import OFFSETS_TOPIC
from ktui.adapters.groups.judgement import has_members
from ktui.adapters.groups.model import GroupDetail, LagStatus
from ktui.adapters.groups.view import GroupsView, Wanted
from ktui.tui.actions.page_stack import Place, ScreenName
from ktui.tui.cells.lag_cells import CATCHES_UP, behind_cell, is_behind, keeps_up
from ktui.tui.text.formats import counted, number, rate
from ktui.tui.text.internal_topics import why_no_groups
from ktui.tui.text.sanitise import safe
from ktui.tui.views.overview.facts import Opens, OverviewFacts
from ktui.widgets.panels.panel import Panel, PanelRow
from ktui.widgets.text.cells import Align, Line, Run, Tone
from ktui.widgets.text.fitting import fit

ASKED: Final = 50
"""The maximum number of groups whose members and lag are requested. A cluster may have thousands."""
_LAG: Final = 11
_BEHIND: Final = 5
_WORDS: Final = 24
_LEAST_NAME: Final = 8
GROUPS: Final = Place(ScreenName.GROUPS)
_TROUBLE: Final[Mapping[LagStatus | None, tuple[str, Tone]]] = {
    LagStatus.BEYOND_END: ("offset beyond log end", Tone.BAD),
    LagStatus.STOPPED: ("no consumers", Tone.BAD),
    LagStatus.STALLED: ("stuck: no commits", Tone.BAD),
    LagStatus.OPEN_TRANSACTION: ("open transaction", Tone.WARN),
    LagStatus.REWIND: ("rewound", Tone.WARN),
    LagStatus.WARNING: ("falling behind", Tone.WARN),
}


@lru_cache(maxsize=1)
def behind(view: GroupsView) -> tuple[GroupDetail, ...]:
    """Return the lagging groups: stalled ones first, then those with an unknown time lag, then by time lag."""
    known = (one for name, one in view.details.items() if name in view.by_name)
    late = [one for one in known if is_behind(one)]
    late.sort(key=lambda one: (one.behind_s is not None, -(one.behind_s or 0), -(one.lag or 0), one.name))
    return tuple(sorted(late, key=lambda one: one.status is not LagStatus.STALLED))


def wanted(view: GroupsView) -> Wanted:
    """Return the group data that the overview needs.

    That is the group list, plus details for a limited number of groups, with lagging groups taking priority.
    """
    names = [detail.name for detail in behind(view)[:ASKED]]
    names += [group.name for group in view.listed[: ASKED - len(names)]]
    return Wanted(has_list=True, groups=frozenset(names))


def group_panel(facts: OverviewFacts, width: int, rows: int) -> Panel:
    """Build the Consumer groups panel, with a row for each lagging group that fits."""
    view = facts.groups
    title = Run("Consumer groups", Tone.TITLE)
    if not view.listed:
        return Panel((title,), rows=(PanelRow((Run(_why_empty(facts), Tone.MUTED),), Opens(GROUPS)),))
    late = behind(view)
    current = (group.name for group in view.listed[:ASKED] if not view.is_stale(group))
    calm = [name for name in current if _keeps_up(view.details.get(name))]
    shown = [PanelRow(_late(detail, width), _opens(detail)) for detail in late[:rows]]
    if calm and len(shown) < rows:
        names = f"keeping up: {', '.join(map(safe, calm))}"
        shown.append(PanelRow((Run(names, Tone.MUTED),), Opens(GROUPS)))
    if not shown:
        words = f"{counted(len(view.listed), 'group')}, {_unsaid(view)}"
        shown = [PanelRow((Run(words, Tone.MUTED),), Opens(GROUPS))]
    count = number(len(view.listed))
    counts: Line = (Run(f"  {count}", Tone.MUTED),)
    if late:
        counts = (Run(f"  {number(len(late))} lagging", Tone.WARN), Run(f" of {count}", Tone.MUTED))
    heads = Run(f"lag{fit('time', _BEHIND + 1, Align.RIGHT)}", Tone.MUTED)
    return Panel((title, *counts), (heads,) if late else (), tuple(shown))


def _why_empty(facts: OverviewFacts) -> str:
    """Return the text to show when no groups are listed."""
    if not facts.groups.is_listed:
        return "not in the recording" if facts.is_replay else "loading…"
    if facts.groups.stale_coordinators:
        return "Unknown: not every broker listed its groups."
    if why_no_groups(facts.snapshot) is not None:
        return f"None: {OFFSETS_TOPIC} cannot be created."
    return "No groups are visible to you."


def _unsaid(view: GroupsView) -> str:
    """Return the reason why no group can be shown as either lagging or keeping up."""
    if any(map(view.is_stale, view.listed[:ASKED])):
        return "lag unknown: coordinator unavailable"
    told = [view.details.get(group.name) for group in view.listed[:ASKED]]
    if any(one is None or (one.parts is None and one.reason is None) for one in told):
        return "loading…"
    if any(one is not None and one.is_partial for one in told):
        return "lag unknown: requires Describe on Topic"
    if any(one is not None and one.parts is None for one in told):
        return "offsets could not be read"
    has_committed = any(part.committed is not None for one in told if one for part in one.parts or ())
    if has_committed and not any(has_members(one) for one in told if one):
        return "no members"
    return "loading…" if has_committed else "no committed offsets"


def _opens(detail: GroupDetail) -> Opens:
    """Return a row key that opens the group's page."""
    return Opens(Place(ScreenName.GROUP, detail.name))


def _keeps_up(detail: GroupDetail | None) -> bool:
    """Return whether the group's details are loaded and show that it is keeping up."""
    return detail is not None and keeps_up(detail)


def _late(detail: GroupDetail, width: int) -> Line:
    """Format a lagging group's name, status, lag and time lag."""
    is_gaining = detail.status is LagStatus.OK and (detail.trend or 0) < 0
    words, tone = _TROUBLE.get(detail.status, (CATCHES_UP if is_gaining else "lagging", Tone.NORMAL))
    if detail.status is LagStatus.OK and detail.lost:
        words, tone = "records lost", Tone.BAD
    if detail.status is LagStatus.WARNING and detail.trend and detail.trend > 0:
        words += f", +{rate(detail.trend)}/s"
    lag, time = number(detail.lag), fit(behind_cell(detail).text, _BEHIND, Align.RIGHT)
    room = width - _BEHIND
    name = max(_LEAST_NAME, room - _WORDS - _LAG - 1)
    left = room - name - 1
    said = min(_WORDS, left - len(lag) - 1)
    return (
        Run(fit(safe(detail.name), name) + " "),
        Run(fit(words, said), tone),
        Run(fit(lag, left - said, Align.RIGHT), Tone.TITLE),
        Run(time, Tone.TITLE),
    )
