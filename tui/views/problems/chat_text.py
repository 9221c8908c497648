"""The text that `y` copies for a problem. It stands on its own, as in an incident chat."""

import re
from collections.abc import Iterator
from typing import Final

from ktui.adapters.problems.model import Problem
from ktui.tui.console.state import ConsoleState
from ktui.tui.lists.impact import NO_IMPACT, ImpactScanner
from ktui.tui.lists.slices import run_steps_sync
from ktui.tui.problems.descriptions import problem_title
from ktui.tui.text.formats import age
from ktui.tui.text.sanitise import safe
from ktui.tui.views.brokers.rows import address_and_rack
from ktui.tui.views.groups.topic_consumers import ConsumerIndexer
from ktui.tui.views.problems.affected_clients import KnownClients
from ktui.tui.views.problems.details import detail_lines, impacted_broker
from ktui.widgets.text.cells import plain

_WIDTH: Final = 600
"""A width at which no sentence is wrapped and no name is cut."""
_PADDING: Final = re.compile(" {3,}")


def chat_text(problem: Problem, state: ConsoleState) -> str:
    """Return the cluster, the problem, its start and its details, whatever the size of the terminal."""
    broker = impacted_broker(problem)
    impact = (
        NO_IMPACT if broker is None else run_steps_sync(ImpactScanner(broker).find(state.snapshot.topics))
    )
    readers = run_steps_sync(ConsumerIndexer().update(state.groups, state.problems, state.connectors))
    details = detail_lines(
        problem=problem,
        problems=state.problems,
        snapshot=state.snapshot,
        damage=impact,
        users=KnownClients(readers, state.groups, state.connectors),
        key=lambda _: None,  # The reader has no console to press a key in.
        width=_WIDTH,
        times=state.times,
        name_width=_WIDTH,
    )
    lines = (_PADDING.sub("  ", plain(line).strip()) for line in details)
    return "\n".join((*_heading(problem, state), *filter(None, lines)))


def _heading(problem: Problem, state: ConsoleState) -> Iterator[str]:
    broker = None if problem.subject.broker is None else state.snapshot.broker(problem.subject.broker)
    address = "" if broker is None else address_and_rack(broker).strip()
    yield f"{safe(state.settings.shown_name)}: {problem_title(problem)}" + (
        f" ({address})" if address else ""
    )
    if problem.since is not None:
        at_least = "at least " if problem.is_at_least else ""
        yield f"For {at_least}{age(state.now() - problem.since)}, since {state.times.full(problem.since)}"
