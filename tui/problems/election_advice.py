"""The advice to elect preferred leaders, which is due once every broker is back and in sync."""

from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.cluster.problems.node_states import count_brokers_up
from ktui.adapters.problems.model import Problem, ProblemKind, SuggestedAction
from ktui.adapters.problems.tracker import ProblemsSnapshot
from ktui.tui.problems.descriptions import problem_title
from ktui.widgets.text.cells import Line, TextRun, Tone


def due_election(snapshot: ClusterSnapshot, problems: ProblemsSnapshot) -> Problem | None:
    """Return the note about non-preferred leaders, if an election can fix it and nothing must recover first."""
    if not snapshot.topics.health.not_preferred_leader or snapshot.is_metadata_frozen:
        return None
    note = next((each for each in problems.problems if each.kind is ProblemKind.LEADERS_AWAY), None)
    if note is None or note.is_snoozed or note.next is not SuggestedAction.ELECT:
        return None
    are_all_up = count_brokers_up(snapshot, problems.problems) == len(snapshot.brokers)
    return note if are_all_up and not problems.of(ProblemKind.BROKER_CATCHING_UP) else None


def election_advice(note: Problem, key: str | None, where: str = "") -> Line:
    """Format `12 non-preferred leaders: press E to elect`. A replay has no `key`."""
    advice = (TextRun(": press "), TextRun(key, Tone.KEY), TextRun(f"{where} to elect")) if key else ()
    return TextRun(problem_title(note)), *advice
