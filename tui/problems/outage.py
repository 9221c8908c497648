"""Summaries of a cluster-wide outage, in which there is no controller or no broker responds."""

from collections.abc import Sequence
from dataclasses import replace
from typing import Final

from ktui.adapters.cluster.model import NO_ZOOKEEPER, ClusterSnapshot, ControllerProbe, Mode
from ktui.adapters.cluster.partition_states import Unjudged, unjudged_partitions
from ktui.adapters.cluster.problems.brokers import check_cluster_unreachable
from ktui.adapters.cluster.problems.controllers import (
    check_controllers,
    quorum_majority,
    unresponsive_controllers,
)
from ktui.adapters.cluster.problems.quorum_lag import lagging_voters
from ktui.adapters.cluster.problems.stalls import count_stalled
from ktui.adapters.common.address_advice import VIA_ADVICE
from ktui.adapters.common.formats import counted, name_brokers
from ktui.adapters.problems.model import Problem, ProblemKind, SuggestedAction
from ktui.adapters.problems.recovery import recovery_steps
from ktui.frozen import frozen
from ktui.tui.problems.descriptions import describe_effect, next_step
from ktui.tui.problems.recovery import describe_recovery, describe_step
from ktui.tui.text.times import TimeFormatter
from ktui.widgets.text.cells import Line, TextRun, Tone
from ktui.widgets.text.fitting import text_width
from ktui.widgets.text.names_in_text import fit_text

LABEL_WIDTH: Final = 11
INDENT: Final = 3
_BLOCKED_WITHOUT_CONTROLLER: Final = (
    (
        "topic, config and user changes, reassignments and leader failover: "
        "if a broker fails now, its partitions go offline"
    ),
    "topic and config changes, reassignments and leader failover",
)
_NO_ZOOKEEPER: Final = "ZooKeeper is not responding."
_DO_NOT_STOP_BROKERS: Final = "Do not stop any broker: it would not rejoin."


@frozen
class OutageSummary:
    """A summary of a cluster-wide outage: what still works, what is blocked and what to do next.

    `working`, `blocked` and `next` each hold alternative wordings, longest first.
    """

    headline: str
    working: tuple[str, ...]
    blocked: tuple[str, ...]
    next: tuple[str, ...]

    def lines(self, width: int) -> tuple[Line, Line, Line]:
        """Return the Working, Blocked and Next lines, each with the longest wording that fits the width."""
        sections = (("Working", self.working), ("Blocked", self.blocked), ("Next", self.next))
        first, second, third = (_labeled_line(label, texts, width) for label, texts in sections)
        return first, second, third


def _labeled_line(label: str, texts: tuple[str, ...], width: int) -> Line:
    """Format a label with the first text that fits the width, or with the last text truncated."""
    available = width - INDENT - LABEL_WIDTH
    text = next((text for text in texts if text_width(text) <= available), texts[-1])
    return (TextRun(f"{'':{INDENT}}{label:<{LABEL_WIDTH}}", Tone.TITLE), TextRun(fit_text(text, available)))


def summarize_outage(
    snapshot: ClusterSnapshot, times: TimeFormatter, problems: Sequence[Problem] = ()
) -> OutageSummary | None:
    """Summarize the cluster-wide outage, or return None if there is a controller and brokers are responding.

    If `problems` has other nodes that are down, the next step is the whole recovery list.
    """
    summary = _summarize(snapshot, times)
    steps = recovery_steps(problems)
    if summary is None or not steps or (len(steps) == 1 and steps[0][0].subject.broker is None):
        return summary
    text = describe_recovery(steps)
    warned = () if snapshot.is_unanswered else (f"{text}. {_DO_NOT_STOP_BROKERS}", f"{text}. Stop no broker.")
    return replace(summary, next=(*warned, text, describe_step(steps[0])))


def _summarize(snapshot: ClusterSnapshot, times: TimeFormatter) -> OutageSummary | None:
    if (unreachable_problem := next(check_cluster_unreachable(snapshot), None)) is not None:
        return _broker_outage(snapshot, unreachable_problem)
    for problem in check_controllers(snapshot):
        if problem.next is SuggestedAction.CHECK_NETWORK:
            continue  # Only ktui is affected.
        if problem.kind is ProblemKind.ZOOKEEPER_UNREACHABLE and not snapshot.brokers_loaded:
            return _discovery_outage(next_step(problem).words)
        if problem.kind is ProblemKind.ZOOKEEPER_UNREACHABLE:
            return _controller_outage(_NO_ZOOKEEPER, problem, times, snapshot)
        if problem.kind is ProblemKind.NO_CONTROLLER:
            return _controller_outage(_no_controller_headline(snapshot, problem), problem, times, snapshot)
    return None


def _controller_outage(
    headline: str, problem: Problem, times: TimeFormatter, snapshot: ClusterSnapshot
) -> OutageSummary:
    """Build the summary for a cluster whose brokers still serve clients but that has lost its controller or
    ZooKeeper.
    """
    leaders = (
        "the current leaders" if problem.since is None else f"the leaders as of {times.clock(problem.since)}"
    )
    health = snapshot.topics.health
    total = snapshot.topics.partition_count
    advice = _recovery_advice(problem, snapshot)
    counts = {
        "offline": health.offline,
        "under min ISR": health.under_min_isr,
        "stalled": count_stalled(snapshot),
    }
    blocked = ", ".join(f"{count:,} {state}" for state, count in counts.items() if count)
    unjudged = unjudged_partitions(snapshot)
    doubtful = unjudged.partitions if snapshot.is_metadata_frozen else 0
    if not blocked and not doubtful and not health.unjudged:
        working = f"producing and consuming, with {leaders}" if snapshot.is_loaded else "unknown"
        return OutageSummary(headline, (working,), _BLOCKED_WITHOUT_CONTROLLER, advice)
    writable = total - sum(counts.values()) - doubtful
    bound = "at most " if writable and (health.unjudged or health.not_loaded) else ""
    working = f"{bound}{writable:,} of {counted(total, 'partition')}"
    changes = (*_BLOCKED_WITHOUT_CONTROLLER, "metadata changes")
    wordings = (f"{working}, with {leaders}" if writable else working, working)
    return OutageSummary(
        headline,
        _with_unjudged(working if writable else "unknown", unjudged) if doubtful else wordings,
        tuple("; ".join(filter(None, (blocked, text))) for text in changes),
        advice,
    )


def _with_unjudged(working: str, unjudged: Unjudged) -> tuple[str, ...]:
    """Return the wordings of the Working line if some partitions work only if the unreachable brokers do."""
    brokers = name_brokers(unjudged.brokers)
    count = counted(unjudged.partitions, "partition")
    return (
        f"{working}; {count} unjudged (writes may be stalled): ktui cannot reach {brokers}",
        f"{working}; {count} unjudged: cannot reach {brokers}",
        f"{working}; {unjudged.partitions:,} unjudged ({brokers})",
    )


def _discovery_outage(step: str) -> OutageSummary:
    """Build the summary for the case where ZooKeeper is down and the broker addresses therefore cannot be looked up."""
    return OutageSummary(
        _NO_ZOOKEEPER,
        ("unknown: the broker addresses are stored in ZooKeeper",),
        _BLOCKED_WITHOUT_CONTROLLER,
        (f"{step}, or run ktui with -b HOST:PORT to connect to a broker directly", step),
    )


def _no_controller_headline(snapshot: ClusterSnapshot, problem: Problem) -> str:
    """Explain why there is no active controller, based on how many controllers are responding."""
    queried = snapshot.controllers
    responding = sum(1 for controller in queried if controller.responds)
    needed = quorum_majority(len(queried))
    if not queried:
        return "No active controller."
    if not responding and len(queried) == 1:
        return "No active controller: the only controller is not responding."
    if not responding:
        return f"No active controller: none of the {len(queried)} controllers is reachable from this host."
    voting = sum(controller.can_vote for controller in queried)
    status = f"{voting} of {len(queried)} {'controllers' if voting == responding else 'voters'} responding"
    if voting < needed:
        return f"The quorum has no majority: {status}, {needed} required."
    if problem.next is SuggestedAction.START:
        return f"The quorum has no leader: {status}, votes unconfirmed."
    if problem.next is not SuggestedAction.WAIT:
        return f"The quorum has no leader: {status}."
    return f"The quorum is electing a leader: {status}."


def _recovery_advice(problem: Problem, snapshot: ClusterSnapshot) -> tuple[str, ...]:
    """Return advice for restoring the controller or ZooKeeper, in several wordings, longest first."""
    if problem.next is SuggestedAction.WAIT:
        return (
            "wait for the election. If it takes minutes, check the controller logs.",
            "wait; if it takes minutes, check the controller logs",
        )
    if snapshot.mode is Mode.ZOOKEEPER and problem.kind is ProblemKind.NO_CONTROLLER:
        return (
            "check that the brokers reach ZooKeeper, and their logs for a failed election",
            "check that the brokers reach ZooKeeper",
        )
    voting = sum(probe.can_vote for probe in snapshot.controllers)
    if problem.next is SuggestedAction.INVESTIGATE and voting >= quorum_majority(len(snapshot.controllers)):
        return (
            f"check the network between the controllers, and their logs. {_DO_NOT_STOP_BROKERS}",
            "check the network between the controllers. Stop no broker.",
        )
    if problem.next is not SuggestedAction.START:
        return (
            f"check that the controllers are running. {_DO_NOT_STOP_BROKERS}",
            "check that the controllers are running. Do not stop any broker.",
        )
    start = next_step(problem).words
    is_choice = 0 < -(problem.impact.may_fail or 0) < len(problem.subject.controllers)
    if is_choice and len(problem.subject.controllers) == 2:
        start += " (either is enough)"
    newest = (
        _controller_with_newest_log(unresponsive_controllers(snapshot.controllers)) if is_choice else None
    )
    advice = f"{start}. Controller {newest} has the newest log. " if newest is not None else f"{start}. "
    return (advice + _DO_NOT_STOP_BROKERS, f"{start}. {_DO_NOT_STOP_BROKERS}", start)


def _controller_with_newest_log(unresponsive: list[ControllerProbe]) -> int | None:
    """Return the ID of the controller whose log is known to be ahead of the others, or None if there is none."""
    ends = {node.id: node.log_end for node in unresponsive if node.log_end is not None}
    newest = [controller for controller, end in ends.items() if end == max(ends.values())]
    return newest[0] if len(newest) == 1 < len(ends) else None


def _broker_outage(snapshot: ClusterSnapshot, problem: Problem) -> OutageSummary:
    """Build the summary for a cluster in which no broker is reachable."""
    if problem.next is SuggestedAction.AUTHENTICATE:
        return OutageSummary(
            "ktui cannot authenticate, so the cluster's state is unknown.",
            ("unknown: the cluster may be healthy",),
            ("ktui's own requests, so the data shown may be out of date", "ktui's own requests"),
            (next_step(problem).words,),
        )
    if problem.next is SuggestedAction.CHECK_LISTENERS:
        check = next_step(problem).words
        return OutageSummary(
            "No broker is reachable at its advertised address.",
            ("metadata requests to the bootstrap address",),
            ("producing and consuming from this machine",),
            (
                f"run ktui doctor for a profile that maps the addresses, or use {VIA_ADVICE}",
                f"{check}; see ktui doctor",
                check,
            ),
        )
    if problem.may_be_running:
        return _bootstrap_outage(snapshot, problem)
    if problem.may_be_network:
        blocked = "all requests from this machine"
        return OutageSummary(
            "No broker is responding.",
            (_describe_control_plane(snapshot),),
            (
                f"{blocked}. Other clients are affected too, unless only this machine's network failed",
                blocked,
            ),
            (next_step(problem).words,),
        )
    brokers = "the brokers" if problem.impact.count != 1 else "the broker"
    return OutageSummary(
        "No broker is responding.",
        (_describe_control_plane(snapshot),),
        ("producing, consuming and all other requests",),
        (f"start {brokers}, or check the network connection to the cluster", f"start {brokers}"),
    )


def _bootstrap_outage(snapshot: ClusterSnapshot, problem: Problem) -> OutageSummary:
    """Build the summary for a cluster that ktui knows only from ZooKeeper."""
    zookeeper = "is not responding either" if snapshot.zookeeper_fault else "still lists live brokers"
    return OutageSummary(
        "No bootstrap server is responding.",
        (f"unknown: ZooKeeper {zookeeper}",),
        ("; ".join(filter(None, ("ktui's own requests", describe_effect(problem.impact)))),),
        (next_step(problem).words,),
    )


def _describe_control_plane(snapshot: ClusterSnapshot) -> str:
    """Describe whether ZooKeeper or the controllers still respond while no broker does."""
    if snapshot.mode is Mode.ZOOKEEPER or (snapshot.quorum is None and not snapshot.controllers):
        is_silent = any((fault.what, fault.where) == NO_ZOOKEEPER for fault in snapshot.faults)
        is_responding = "zookeeper" in snapshot.sources and not is_silent
        return "only ZooKeeper is responding" if is_responding else "nothing that ktui can reach"
    if (quorum := snapshot.quorum) is not None:
        voters = len(quorum.voters)
        return f"the controllers: {voters - len(lagging_voters(snapshot))} of {voters} up, led by {quorum.leader_id}"
    responding = sum(1 for controller in snapshot.controllers if controller.responds)
    total = len(snapshot.controllers)
    if not responding:
        return "nothing that ktui can reach"
    is_leaderless = any(
        probe.responds and not probe.reason and probe.leader_id is None for probe in snapshot.controllers
    )
    leader = "no quorum leader" if is_leaderless else "the quorum leader is unknown"
    return f"{responding} of {total} controllers responding, but {leader}"
