"""Checks that every state of a broker's outage tells the same story."""

from collections.abc import Iterator, Sequence

from ktui.adapters.cluster.problems.node_states import broker_health
from ktui.adapters.live.state_publisher import ClusterState
from ktui.tui.problems.verdict import health_verdict
from ktui.tui.views.overview.facts import OverviewFacts
from ktui.tui.views.overview.health_panel import health_panel
from ktui.widgets.text.cells import plain


def is_shown_up(state: ClusterState, broker: int) -> bool:
    found = state.snapshot.broker(broker)
    return found is not None and broker_health(state.snapshot, found).is_up


def contradictions(states: Sequence[ClusterState], restarted: int, broker: int) -> Iterator[str]:
    """Yield the faults in the states of one outage. The broker really was down in `states[:restarted]`."""
    flagged = next(index for index, state in enumerate(states) if not is_shown_up(state, broker))
    if any(is_shown_up(state, broker) for state in states[flagged:restarted]):
        yield "the broker is shown as up again"
    starts = set()
    for state in states:
        snapshot = state.snapshot
        problems = state.problems
        header = health_verdict(snapshot, problems).words
        panel = plain(health_panel(OverviewFacts(snapshot, snapshot.taken_at, problems=problems), 78).title)
        if "No problems" in panel and not header.startswith("OK"):
            yield f"{panel!r} is under {header!r}"
        starts |= {each.since for each in problems.counted_problems if each.subject.broker == broker}
        if not is_shown_up(state, broker):
            starts |= {each.started_at for each in state.timeline if each.broker == broker and each.is_open}
            if snapshot.has_no_controller:
                continue  # An election blocks more than the broker does.
            if f"broker {broker}" not in header or "more)" in header or f"roker {broker}" not in panel:
                yield f"the broker is not the only cause in {header!r} and {panel!r}"
    if len(starts) != 1:
        yield f"the outage has several start times: {starts}"
