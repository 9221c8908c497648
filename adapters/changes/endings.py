"""How a change ends that nobody has refused. An operation gathers `Evidence`; only `ended` judges it."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from dataclasses import KW_ONLY
from typing import Final, Generic, TypeVar

from ktui.adapters.changes.plan import Outcome, OutcomeState
from ktui.adapters.client.types import TopicDescription
from ktui.adapters.common.errors import AdapterError, UnknownOutcome
from ktui.frozen import frozen

T = TypeVar("T")
TAKEN: Final = "The server accepted the change, but does not report it yet."


@frozen
class Proof(Generic[T]):
    """What shows that a change was carried out: what was asked for, and the same thing read from the server.

    Only when the two are equal it is done. That all looks well is not a proof: it looks so without the change, too.
    """

    asked: T
    read: Callable[[], Awaitable[T]]


@frozen
class Evidence:
    """What an operation found out after it sent its change, with a sentence for each end that this may mean."""

    lost: str | None
    """Why the answer is missing that would settle it; None: the server accepted the change."""
    is_seen: bool
    """Whether it is known to be carried out: by a `Proof`, or by an answer that only comes afterwards."""
    _: KW_ONLY
    done: str = ""
    """When it is seen."""
    unknown: str = ""
    """When it is not seen and the answer was lost: `Whether orders was deleted is not known.`"""
    unseen: str = TAKEN
    """When the server accepted it and does not show it."""
    pending: OutcomeState = OutcomeState.INCOMPLETE
    """The state that goes with `unseen`."""
    is_whole: bool = True
    """False: a part was refused, or what was made does not work."""
    notes: tuple[str, ...] = ()
    topic: TopicDescription | None = None

    @property
    def is_unknown(self) -> bool:
        return self.lost is not None and not self.is_seen

    @property
    def sentences(self) -> tuple[str, ...]:
        """The end, then the notes."""
        if self.is_unknown:
            return tuple(filter(None, (self.lost, self.unknown, *self.notes)))
        lost = () if self.lost is None else (self.lost,)
        return (self.done if self.is_seen else self.unseen, *lost, *self.notes)


def acknowledged(sentence: str, *, is_whole: bool = True, notes: tuple[str, ...] = ()) -> Evidence:
    """For what a server answers only after it has stored it, such as records and offsets."""
    return Evidence(None, True, done=sentence, is_whole=is_whole, notes=notes)


def ended(evidence: Evidence) -> Outcome:
    """The end of every change. UnknownOutcome when there is neither an answer nor a proof."""
    if evidence.is_unknown:
        raise UnknownOutcome(" ".join(evidence.sentences))
    state = OutcomeState.DONE if evidence.is_seen else evidence.pending
    sentence, *notes = evidence.sentences
    return Outcome(
        state if evidence.is_whole else OutcomeState.INCOMPLETE, sentence, evidence.topic, notes=tuple(notes)
    )


def with_sentence(error: AdapterError, sentence: str) -> AdapterError:
    """The same one for people: others may hold the error itself, such as whoever waits for the same connection."""
    other = type(error).__new__(type(error))
    vars(other).update(vars(error))
    other.args = (sentence,)
    return other
