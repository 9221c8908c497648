"""Chooses the topics that the Overview lists before the busiest ones."""

from __future__ import annotations

from typing import Final

from ktui.adapters.timeline.kinds import EventKind
from ktui.tui.text._traffic_changes import leading_changes
from ktui.tui.views.overview.facts import OverviewFacts

_FAILURES: Final = (EventKind.BROKER_LEFT, EventKind.BROKER_FENCED, EventKind.BROKER_RESTARTED)
_NOTICED_WITHIN_S: Final = 30
"""Writes stall when a broker dies, which the cluster notices only after its session timeout."""
_FAILOVER_S: Final = 60
"""The time in which producers find the new leaders and catch up."""
_MAX_SCANNED_GROUPS: Final = 200


def changed_topics(facts: OverviewFacts) -> list[str]:
    """Return the topics whose traffic changed, unless that happened as a broker failed, which is the real news."""
    changes = leading_changes(facts.rates, facts.snapshot.topics)
    failed_at = [
        group.started_at
        for group in facts.timeline.stories[-_MAX_SCANNED_GROUPS:]
        if changes and group.head is not None and group.head.kind in _FAILURES
    ]
    return [
        name
        for name, change in changes.items()
        if not any(at - _NOTICED_WITHIN_S <= change.at <= at + _FAILOVER_S for at in failed_at)
    ]
