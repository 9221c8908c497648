"""Describes the next step of a rolling restart: which node to stop, what to wait for, or why not to continue."""

from collections.abc import Iterator, Mapping, Sequence
from itertools import chain

from ktui.adapters.brokers.safe_to_stop.rolling_restart import (
    NodeRestart,
    RestartAdvice,
    RestartStage,
    RollingRestart,
)
from ktui.adapters.common.formats import counted
from ktui.adapters.problems.model import Problem, ProblemKind, Severity
from ktui.tui.problems.descriptions import problem_title
from ktui.tui.text.formats import age, ids, number
from ktui.tui.views.brokers.safe_to_stop.details import bullet_lines
from ktui.tui.views.detailed_table import heading
from ktui.widgets.text.cells import Line, TextRun, Tone


def rolling_restart_lines(
    turns: RollingRestart,
    problems: Mapping[str, Problem],
    keys: Mapping[str, str],
    now: float,
    width: int,
    harm: str = "",
) -> Sequence[Line]:
    """Return a heading with the progress of a rolling restart, followed by advice on the next step.

    `keys` maps command names to their keys. `harm` describes the unavoidable outage of the next node, if nothing
    else blocks its stop.
    """
    done = len(turns.in_stages(RestartStage.DONE))
    total = len(turns.turns) - len(turns.in_stages(RestartStage.LEFT_OUT))
    title = (TextRun("Rolling restart", Tone.TITLE), TextRun(f"  {done} of {total} done", Tone.MUTED))
    points = (bullet_lines(*point, width) for point in _advice_points(turns, problems, keys, now, harm))
    return [heading(title, width), *chain.from_iterable(points)]


def _advice_points(
    restart: RollingRestart, problems: Mapping[str, Problem], keys: Mapping[str, str], now: float, harm: str
) -> Iterator[tuple[str, Tone, str]]:
    """Yield the symbol, tone and text of each piece of advice for the current state of a rolling restart."""
    next_turn = restart.next
    match restart.advice:
        case RestartAdvice.PROBLEM if (broker := _possibly_stopping_broker(restart, problems)) is not None:
            yield (
                "▲",
                Tone.WARN,
                f"Broker {broker} is out of sync, which is expected only if it is shutting down. "
                "Do not stop another node.",
            )
        case RestartAdvice.PROBLEM:
            yield (
                "✕",
                Tone.BAD,
                "Do not stop any node. No restart explains the following: "
                f"{_describe_blocking_problems(restart, problems)}.",
            )
            yield (
                "",
                Tone.MUTED,
                f"To continue anyway, snooze the problem: press {keys['problems']}, then {keys['snooze']}.",
            )
        case RestartAdvice.STOP if next_turn is not None:
            symbol, tone, caveat = ("▲", Tone.WARN, f", but {harm}") if harm else ("●", Tone.GOOD, "")
            yield (
                symbol,
                tone,
                f"Next: {node_label(next_turn)}{caveat}. Stop it manually. {_follow_up_hint(next_turn, keys)}.",
            )
        case RestartAdvice.NOT_YET if next_turn is not None and harm:
            text = f"Do not stop {node_label(next_turn)}: {harm}. To skip it, select it and press {keys['snooze']}."
            yield "✕", Tone.BAD, text
        case RestartAdvice.NOT_YET if next_turn is not None:
            yield "▲", Tone.WARN, f"Wait: {node_label(next_turn)} is next, but it is not safe to stop yet."
        case RestartAdvice.LOOKING:
            yield "○", Tone.MUTED, "Wait: checking every broker twice, which takes a few seconds."
        case RestartAdvice.DONE:
            yield "✓", Tone.GOOD, "All nodes have been restarted."
    for turn in restart.waits_for:
        yield "○", Tone.WARN, _describe_wait(turn, keys, now)
    if len(down := restart.in_stages(RestartStage.AWAY)) > 1:
        yield (
            "✕",
            Tone.BAD,
            f"Nodes {ids(turn.node.id for turn in down)} are down at the same time. Do not stop any other node.",
        )


def _possibly_stopping_broker(restart: RollingRestart, problems: Mapping[str, Problem]) -> int | None:
    """Return the pending broker whose controlled shutdown would explain the only new problem, or None.

    Such a broker leaves the ISRs while Kafka still lists it as active.
    """
    key, *others = restart.problem_keys
    problem = problems.get(key)
    if others or problem is None or problem.kind is not ProblemKind.BROKER_CATCHING_UP:
        return None
    is_pending = any(turn.node.id == problem.subject.broker for turn in restart.in_stages(RestartStage.TO_GO))
    return problem.subject.broker if is_pending and problem.severity is Severity.AMBER else None


def _follow_up_hint(turn: NodeRestart, keys: Mapping[str, str]) -> str:
    """Return a sentence that says what to expect after stopping a node.

    A controller that restarts within two seconds is not detected, so the user may have to skip it manually.
    """
    if turn.node.is_controller:
        return f"If it restarts too quickly to be detected, press {keys['snooze']} to skip it"
    return "The next step will appear here"


def _describe_blocking_problems(restart: RollingRestart, problems: Mapping[str, Problem]) -> str:
    """Name the first problem that the restart does not explain, and count the others."""
    titles = [problem_title(problem) for key, problem in problems.items() if key in restart.problem_keys]
    if not titles:
        return "a new problem"
    return titles[0] + (f" and {counted(len(titles) - 1, 'more problem')}" if len(titles) > 1 else "")


def node_label(turn: NodeRestart) -> str:
    """Return the role and ID of a turn's node, such as `broker 2` or `controller 101`."""
    return f"{'controller' if turn.node.is_controller else 'broker'} {turn.node.id}"


def _describe_wait(turn: NodeRestart, keys: Mapping[str, str], now: float) -> str:
    """Explain why the restart is waiting for a node: it is down, catching up or has not regained leadership."""
    node = turn.node
    name = node_label(turn).capitalize()
    if turn.stage is RestartStage.AWAY and node.is_only_silent:
        return f"{name} is not responding. Do not stop another node until it responds."
    if turn.stage is RestartStage.AWAY:
        state = "is down" if turn.since is None else f"has been down for {age(now - turn.since)}"
        return f"{name} {state}. Do not stop another node until it is back."
    if turn.stage is RestartStage.LEADERS_AWAY:
        leaders = "its partitions" if node.leaders_away is None else counted(node.leaders_away, "partition")
        elect = f"Press {keys['elect']} to elect" if "elect" in keys else "Elect"
        return (
            f"{name} is in sync, but has not regained leadership of {leaders}. "
            f"{elect} preferred leaders, or wait a few minutes for Kafka to do it."
        )
    uptime = age(now - (turn.back_at or now))
    if not node.behind:
        return (
            f"{name} came back {uptime} ago and appears to be in sync. Wait a few seconds for confirmation."
        )
    left_s = turn.remaining_s(now)
    estimate = "" if left_s is None else f", about {age(left_s)} left"
    replicas = f"{number(node.behind)} of {counted(node.copies, 'replica')}"
    return f"{name} came back {uptime} ago: {replicas} still catching up{estimate}."
