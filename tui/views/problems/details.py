"""The details of the selected problem: its impact, the problems that it causes, and the next step."""

from collections.abc import Iterator, Sequence
from typing import Final

from ktui.adapters.cluster.leaderless import has_electable_replica
from ktui.adapters.cluster.misreported_brokers import brokers_without_listener, hung_brokers
from ktui.adapters.cluster.model import BrokerState, ClusterSnapshot
from ktui.adapters.common.formats import counted
from ktui.adapters.problems.model import Problem, ProblemKind
from ktui.adapters.problems.tracker import ProblemsSnapshot
from ktui.tui.cells.loss_lines import loss_lines
from ktui.tui.lists.impact import PartitionImpact
from ktui.tui.problems.descriptions import SEVERITY_TONE, problem_title
from ktui.tui.problems.lines import HintLookup, impact_lines, next_step_line, problem_summary_lines
from ktui.tui.text.formats import age
from ktui.tui.text.sanitise import safe
from ktui.tui.text.times import TimeFormatter
from ktui.tui.views.brokers.rows import address_and_rack
from ktui.tui.views.detailed_table import heading
from ktui.tui.views.problems.affected_clients import MAX_NAME_WIDTH, KnownClients, affected_client_lines
from ktui.widgets.text.cells import Line, TextRun, Tone
from ktui.widgets.text.fitting import wrap_line

MAX_CAUSED_PROBLEMS: Final = 12
"""The maximum number of problems that are listed as caused by the selected one."""
_NO_ELECTIONS: Final = (ProblemKind.CLUSTER_UNREACHABLE, ProblemKind.NO_CONTROLLER)
_INDENT: Final = TextRun("   ")
_OTHER_REMEDIES: Final = (
    TextRun("Or find data to delete with ", Tone.MUTED),
    TextRun(":review", Tone.KEY),
    TextRun(", or grow the disk. Never delete files from a log directory.", Tone.MUTED),
)


def problem_heading(problem: Problem, snapshot: ClusterSnapshot, now: float, width: int) -> Line:
    """Format the heading of the details, such as `─ broker 3 is down  for 9s   127.0.0.1:26796, rack r3 ───`."""
    since = "" if problem.since is None or problem.is_at_least else f"  for {age(now - problem.since)}"
    broker = None if problem.subject.broker is None else snapshot.broker(problem.subject.broker)
    broker_info = "" if broker is None else f"   {address_and_rack(broker)}"
    title = TextRun(f"{problem_title(problem)}{since}", SEVERITY_TONE[problem.severity])
    return heading((title, TextRun(broker_info.rstrip(), Tone.MUTED)), width)


def detail_lines(
    problem: Problem,
    problems: ProblemsSnapshot,
    snapshot: ClusterSnapshot,
    damage: PartitionImpact,
    users: KnownClients,
    key: HintLookup,
    width: int,
    times: TimeFormatter,
    name_width: int = MAX_NAME_WIDTH,
) -> Iterator[Line]:
    """Yield lines with a problem's impact, the affected clients, the problems that it causes, and the next step.

    `damage` is the impact on the partitions of the broker that the problem is about.
    """
    text_width = width - len(_INDENT.text) - 1
    impact = list(impact_lines(problem, snapshot, times, text_width))
    if damage.of and problem.kind is not ProblemKind.CLUSTER_UNREACHABLE:
        impact = [line for _, line in loss_lines(damage, text_width, (problem,))]
        if problem.reason:
            impact.append(
                (TextRun(safe(problem.reason), Tone.MUTED if problem.start_first is None else Tone.WARN),)
            )
    is_hung = problem.subject.broker is not None and problem.subject.broker in hung_brokers(snapshot.faults)
    clients = affected_client_lines(problem, damage, users, is_hung=is_hung, name_width=name_width)
    for line in (*impact, *clients):
        yield from _wrap_and_indent(line, text_width)
    if caused := [other for other in problems.problems if other.explained_by == problem.key]:
        yield ()
        yield (
            _INDENT,
            TextRun(f"Causes {counted(len(caused), 'other problem')}", Tone.MUTED),
        )
        for line in problem_summary_lines(caused[:MAX_CAUSED_PROBLEMS], text_width, key):
            yield from _wrap_and_indent(line, text_width)
    yield ()
    yield from _wrap_and_indent(
        next_step_line(problem, snapshot, key, text_width, problems.problems), text_width
    )
    if problem.kind is ProblemKind.DISK_FULL:
        yield from _wrap_and_indent(_OTHER_REMEDIES, text_width)
    if offers_unclean_election(problem, snapshot) and (elect := key("elect-unclean")):
        last_resort = (
            TextRun("Last resort: press ", Tone.MUTED),
            TextRun(elect, Tone.KEY),
            TextRun(" to see what an unclean election would lose", Tone.MUTED),
        )
        yield from _wrap_and_indent(last_resort, text_width)


def impacted_broker(problem: Problem) -> int | None:
    """Return the broker whose replicas show a problem's impact, or None.

    A scan finds a broker's own lagging replicas, but an isolated one does most harm as a leader.
    """
    return problem.subject.broker if problem.impact.partitions and not problem.subject.peers else None


def offers_unclean_election(problem: Problem, snapshot: ClusterSnapshot) -> bool:
    """Return whether the cluster can run an election, and one of the problem's offline partitions has a replica
    that is alive: on a broker that is up, and not in a failed log directory.
    """
    if not problem.impact.offline or problem.kind in _NO_ELECTIONS or snapshot.is_metadata_frozen:
        return False
    if brokers_without_listener(snapshot.faults):  # A partition may have a leader that ktui cannot see.
        return False
    up = {broker.id for broker in snapshot.brokers if broker.state is BrokerState.UP}
    topic = None if problem.subject.topic is None else snapshot.topics.get(problem.subject.topic)
    return has_electable_replica(snapshot.topics if topic is None else topic, up, problem.subject.broker)


def _wrap_and_indent(line: Line, width: int) -> Sequence[Line]:
    """Wrap a line to `width` and indent each resulting line."""
    return [(_INDENT, *piece) for piece in wrap_line(line, width)]
