"""The line in `ktui demo` that suggests what to press next."""

from typing import Final, NamedTuple

from ktui.adapters.problems.model import ProblemKind
from ktui.tui.actions.page_stack import PageStack, ScreenName
from ktui.tui.console.state import ConsoleState
from ktui.widgets.lines.segments import StatusSegment
from ktui.widgets.text.cells import Line, TextRun, Tone, line


class _Tip(NamedTuple):
    """What has happened, the screen that shows it, and what the user will find there and behind its first row."""

    headline: str
    screen: str
    purpose: str
    details: str
    details_command: str = "open"


_OFFLINE: Final = _Tip("Partitions are offline.", ScreenName.PROBLEMS, "to see the impact", "for details")
_OTHER: Final = _Tip("The cluster has a problem.", ScreenName.PROBLEMS, "to see the impact", "for details")
_BROKER_DOWN: Final = _Tip("A broker is down.", "brokers", "to see its leaders move", "for its partitions")
_RECOVERED: Final = _Tip(
    "Everything has recovered.", ScreenName.EVENTS, "to see what happened", "to expand an event"
)
_TIPS: Final = {
    ProblemKind.TASK_FAILED: _Tip(
        "A connector has failed.", ScreenName.CONNECTORS, "to see why", "for its stack trace"
    ),
    ProblemKind.GROUP_STUCK: _Tip(
        "A consumer group is stuck.", ScreenName.GROUPS, "to see its lag", "to see why", "diagnose"
    ),
    ProblemKind.BROKER_MISSING: _BROKER_DOWN,
    ProblemKind.BROKER_FENCED: _BROKER_DOWN,
}
"""The tip for each kind of problem, latest in the recording first."""
_FIELD_FILTERS: Final = {
    "audit": ".result = failed",
    "clicks": ".device = phone",
    "invoices": ".amount > 100",
    "orders": ".amount > 100",
    "payments": ".amount > 100",
    "stock": ".reserved > 2",
}
"""For each topic with sample records, a filter that matches some of them."""


def demo_hint(state: ConsoleState, pages: PageStack) -> tuple[StatusSegment, ...]:
    """Return the hint for the current point in the recording and the current screen."""
    is_paused = state.player is not None and not state.player.playing.is_running
    aside = _press(state.key("pause"), "resumes") if is_paused else ()
    if not aside and pages.here.screen != ScreenName.TAIL:
        aside = _press(state.key(ScreenName.TAIL), "records")
    return (
        StatusSegment((TextRun(" DEMO ", Tone.BADGE_BLUE),), rank=2),
        StatusSegment(_advice(state, pages)),
        StatusSegment(aside, rank=1, grow_right=True),
    )


def _advice(state: ConsoleState, pages: PageStack) -> Line:
    """Say what has happened and which key shows more."""
    if pages.here.screen == ScreenName.TAIL:
        if pages.here.subject is None:
            return line("Select a topic, such as payments, and press ", *_press("enter", "for its records."))
        return _records_advice(state, str(pages.here.subject))
    if pages.can_go_back:
        return line("Press ", *_press("esc", "to go back, or "), *_press(state.key("help"), "for help."))
    tip = _choose_tip(state)
    if tip is None and state.snapshot.faults:
        return line("A broker has stopped responding. Kafka will soon notice.")
    if tip is None:
        return line("A recorded incident is about to begin. Press ", *_press(state.key("help"), "for help."))
    is_there = pages.here.screen == tip.screen
    key = state.key(tip.details_command if is_there else tip.screen)
    purpose = tip.details if is_there else tip.purpose
    return line(f"{tip.headline} Press ", *_press(key, f"{purpose}."))


def _records_advice(state: ConsoleState, subject: str) -> Line:
    """Suggest filters that find sample records in `subject`, which names one topic or several."""
    if subject not in _FIELD_FILTERS and state.snapshot.topics.get(subject) is not None:
        return line(
            "This topic has no sample records. Press ",
            *_press(state.key(ScreenName.TAIL), "and select payments."),
        )
    if state.tail is not None and state.tail.is_pinned:
        return line(
            "The tail is pinned. Press ", *_press(state.key("brokers"), "to watch the brokers above it.")
        )
    return line(
        "Press ",
        *_press(state.key("filter"), "and type "),
        *_press("key=c42", "or "),
        TextRun(_FIELD_FILTERS.get(subject, ".order > 12000"), Tone.KEY),
    )


def _choose_tip(state: ConsoleState) -> _Tip | None:
    """Return the tip for the latest step of the incident, or None before Kafka has noticed it."""
    problems = state.problems.counted_problems
    if not problems:
        return _RECOVERED if any(group.healed_at is not None for group in state.timeline) else None
    if any(problem.impact.offline for problem in problems):
        return _OFFLINE
    kinds = {problem.kind for problem in problems}
    if kinds == {ProblemKind.BROKER_NOT_RESPONDING}:
        return None
    return next((tip for kind, tip in _TIPS.items() if kind in kinds), _OTHER)


def _press(key: str, purpose: str) -> Line:
    return line(TextRun(key, Tone.KEY), f" {purpose}")
