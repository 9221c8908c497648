"""Determines the outcome of a change that was not refused.

An operation gathers `ChangeEvidence`, and only `evaluate_evidence` evaluates it.
"""

from collections.abc import Awaitable, Callable
from dataclasses import KW_ONLY
from pathlib import Path
from typing import Final

from ktui.adapters.changes.plan import ChangeOutcome, OutcomeState
from ktui.adapters.client.types import TopicDescription
from ktui.adapters.common.errors import AdapterError, UnknownOutcomeError
from ktui.frozen import frozen

ACCEPTED_MESSAGE: Final = "The server accepted the change, but does not report it yet."


@frozen
class Proof[T]:
    """An expected value (`expected`) and a function that reads the actual value from the server.

    A change counts as applied only when the two are equal. A healthy cluster is no proof, because it may have
    been healthy without the change.
    """

    expected: T
    read: Callable[[], Awaitable[T]]


@frozen
class ChangeEvidence:
    """The findings of an operation after it sent its change, with a message for each possible outcome."""

    lost: str | None
    """The reason why no conclusive response arrived, or None if the server accepted the change."""
    is_confirmed: bool
    """Whether the change is known to be applied, by a `Proof` or by a response that is only sent afterwards."""
    _: KW_ONLY
    done: str = ""
    """The message for a change that is known to be applied."""
    unknown: str = ""
    """The message for a change whose response was lost and whose effect was not observed."""
    unconfirmed: str = ACCEPTED_MESSAGE
    """The message for a change that the server accepted, but that is not known to be applied."""
    pending: OutcomeState = OutcomeState.INCOMPLETE
    """The outcome state that accompanies the `unconfirmed` message."""
    is_complete: bool = True
    """False if part of the change was refused, or if what it created does not work."""
    notes: tuple[str, ...] = ()
    topic: TopicDescription | None = None
    rollback_path: Path | None = None
    rollback_options: tuple[str, ...] = ()

    @property
    def is_unknown(self) -> bool:
        """Return whether the response was lost and the change was not observed either."""
        return self.lost is not None and not self.is_confirmed

    @property
    def messages(self) -> tuple[str, ...]:
        """Return the outcome message, followed by the notes."""
        if self.is_unknown:
            return tuple(filter(None, (self.lost, self.unknown, *self.notes)))
        lost = () if self.lost is None else (self.lost,)
        return (self.done if self.is_confirmed else self.unconfirmed, *lost, *self.notes)


def acknowledged_evidence(
    message: str, *, is_whole: bool = True, notes: tuple[str, ...] = ()
) -> ChangeEvidence:
    """Return the evidence for a change that the server acknowledges only after storing it, such as records or
    offsets.
    """
    return ChangeEvidence(None, True, done=message, is_complete=is_whole, notes=notes)


def evaluate_evidence(evidence: ChangeEvidence) -> ChangeOutcome:
    """Turn an operation's evidence into the outcome of the change.

    Raises `UnknownOutcomeError` if there is neither a response nor a proof.
    """
    if evidence.is_unknown:
        raise UnknownOutcomeError(" ".join(evidence.messages))
    state = OutcomeState.DONE if evidence.is_confirmed else evidence.pending
    message, *notes = evidence.messages
    return ChangeOutcome(
        state if evidence.is_complete else OutcomeState.INCOMPLETE,
        message,
        evidence.topic,
        notes=tuple(notes),
        rollback_path=evidence.rollback_path,
        rollback_options=evidence.rollback_options,
    )


def with_outcome(error: AdapterError, message: str | None = None) -> AdapterError:
    """Return a copy of the error whose message says that the change was not applied, so the executor need not."""
    copy = with_message(error, message or str(error))
    copy.states_outcome = True
    return copy


def with_message(error: AdapterError, message: str) -> AdapterError:
    """Return a copy of the error with a different message.

    The original is not modified, because it may be shared, for example by tasks that wait for the same
    connection.
    """
    copy = type(error).__new__(type(error))
    vars(copy).update(vars(error))
    copy.args = (message,)
    return copy
