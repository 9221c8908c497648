"""The interface for anything that can be replayed."""

from collections.abc import Iterator
from typing import Protocol

from ktui.adapters.recordings.documents import Step


class Tape(Protocol):
    """A source of steps in time order that can be played from any chapter. Times are in seconds since the epoch."""

    @property
    def name(self) -> str:
        """Return the name of the recorded cluster."""

    @property
    def begins_at(self) -> float: ...

    @property
    def ends_at(self) -> float: ...

    @property
    def damage(self) -> str | None:
        """Return a one-sentence description of the corruption found so far, or None if there is none."""

    @property
    def is_damaged(self) -> bool:
        """Return whether corruption has been found so far. A truncated end does not count."""

    def chapter_at(self, at: float) -> float:
        """Return the start time of the last chapter that starts at or before `at`, or of the first if there is none."""

    def steps(self, chapter_at: float, in_full_at: float = 0.0) -> Iterator[Step]:
        """Yield all steps from the chapter that starts at `chapter_at`, beginning with a `ChapterState`.

        `in_full_at` is the start of a later chapter. Before that chapter, a tape may yield only the steps that
        the timeline needs, followed by a `CatchUpStep`. Raises AdapterError if not even an initial state can be
        read.
        """
