"""Describes the unavoidable outages of a safe-to-stop verdict, for the console and `ktui broker safe-to-stop`."""

from typing import Final

from ktui.adapters.brokers.safe_to_stop.model import StopAnswer, StopVerdict
from ktui.adapters.brokers.safe_to_stop.outages import outage_topics
from ktui.tui.text.sanitise import safe

_MAX_NAMED_TOPICS: Final = 3


def outage_label(verdict: StopVerdict) -> str | None:
    """Return a label if only unavoidable outages block the stop. They are only a risk if min ISR is unknown."""
    if verdict.may_stop or verdict.has_avoidable_blocks:
        return None
    return "risks outage" if verdict.answer is StopAnswer.UNKNOWN else "causes outage"


def topics_to_accept(verdict: StopVerdict) -> list[str]:
    """Return the topics whose unavoidable outage blocks the stop, or a placeholder if there are many."""
    topics = {topic for reason in verdict.blocks if reason.is_unavoidable for topic in outage_topics(reason)}
    return sorted(map(safe, topics)) if len(topics) <= _MAX_NAMED_TOPICS else ["PATTERN"]
