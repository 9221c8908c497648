"""Formats dead-letter causes and topics for display."""

from typing import Final

from ktui.adapters.dlq.dead_letter import FailureCause
from ktui.adapters.dlq.names import has_dead_letter_name
from ktui.tui.text.sanitise import safe

NO_CAUSE_IN_HEADERS: Final = "no cause in the headers"


def exception_name(cause: FailureCause) -> str:
    """Return the cause's exception class name without its package."""
    return safe((cause.exception or "").rpartition(".")[2])


def cause_parts(cause: FailureCause) -> tuple[str, str]:
    """Return the exception's short name and its message. A root cause comes first, followed by its wrapper."""
    name = exception_name(cause)
    message = safe(cause.message or "")
    if cause.root_exception is None:
        return name, message
    outer = ": ".join(filter(None, (name, message)))
    details = filter(None, (safe(cause.root_message or ""), outer and f"(in {outer})"))
    return safe(cause.root_exception.rpartition(".")[2]), " ".join(details)


def cause_text(cause: FailureCause) -> str:
    """Format a failure cause as one line, such as `DataException: no customer #`."""
    return ": ".join(filter(None, cause_parts(cause))) or NO_CAUSE_IN_HEADERS


def describe_dead_letter_topic(topic: str, writer: str | None) -> str | None:
    """Describe how a topic is known to hold dead letters, or return None for an ordinary topic.

    `writer` is the framework detected in the topic's newest records.
    """
    if writer is not None:
        return f"dead letters, written by {writer}"
    return "dead letters, judging by the topic name" if has_dead_letter_name(topic) else None
