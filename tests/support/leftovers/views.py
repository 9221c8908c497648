"""Functions that ktui no longer has. Point their tests at the live code, and delete this file."""

from __future__ import annotations

from ktui.adapters.changes.plan import ChangePlan
from ktui.tui.views.overview.facts import OverviewFacts
from ktui.tui.views.overview.topic_lists import topic_lists
from ktui.tui.views.overview.topic_panels import busiest_panel
from ktui.tui.views.overview.traffic import largest_topics_panel
from ktui.tui.views.topics.delete_topic import _iter_deletion_lines
from ktui.widgets.panels.panel import Panel
from ktui.widgets.text.cells import Line


def busiest_topics_panel(facts: OverviewFacts, width: int, rows: int) -> Panel:
    """Build one list of the changed and then the busiest topics, or the Largest topics panel if there are none."""
    if not (lists := topic_lists(facts)):
        return largest_topics_panel(facts, width, rows)
    changed, busiest = lists.fitted(rows, 0)
    return busiest_panel(facts, lists, (*changed, *busiest), width)


def deletion_lines(
    plan: ChangePlan, cluster: str, environment: str | None, *, per_s: float | None, now: float
) -> tuple[Line, ...]:
    """Return lines that describe what deleting a topic would destroy, with any warnings.

    `per_s` is the latest message rate, and `now` is in seconds since the epoch.
    """
    return tuple(_iter_deletion_lines(plan, cluster, environment, per_s, now))
