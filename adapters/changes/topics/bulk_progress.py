"""Says which topics a change to many has reached, if it ends early."""

from collections.abc import Callable, Iterator, Sequence
from itertools import groupby
from typing import Final

from ktui.adapters.common.suggestions import suggest

_MAX_LISTED_RUN: Final = 20
"""The most consecutive topics of a plan that are named one by one."""


class BulkProgress:
    """The state of each topic of a change that is being applied."""

    def __init__(self, names: Sequence[str], verb: str, finishing_args: Sequence[str]) -> None:
        """`verb` is a past participle. `finishing_args` is the command for the remaining topics, if there is one."""
        self._names = names
        self._verb = verb
        self._finishing_args = finishing_args
        self.sent: set[str] = set()
        """The topics whose request has left, and was not refused."""
        self.done: set[str] = set()

    def so_far(self) -> str:
        return f"{self._verb.capitalize()} {len(self.done):,} of {len(self._names):,} topics so far."

    def interruption_message(self) -> str:
        return " ".join(("Interrupted.", *self.messages()))

    def messages(self) -> Iterator[str]:
        """Yield the topics in each state, and how to finish."""
        states: dict[str, Callable[[str], bool]] = {
            self._verb.capitalize(): lambda name: name in self.done,
            "Outcome unknown": lambda name: name in self.sent and name not in self.done,
            f"Not {self._verb}": lambda name: name not in self.sent,
        }
        for label, has_state in states.items():
            runs = [_describe_run(list(run)) for is_in, run in groupby(self._names, has_state) if is_in]
            if runs:
                yield f"{label}: {', '.join(runs)}."
        if len(self.done) < len(self._names):
            yield self.advice()

    def advice(self) -> str:
        if self._finishing_args:
            return f"To finish, run: {suggest(*self._finishing_args)}"
        return "To finish, repeat the change for the remaining topics."


def _describe_run(names: Sequence[str]) -> str:
    if len(names) <= _MAX_LISTED_RUN:
        return ", ".join(names)
    return f"the plan's {len(names):,} topics from {names[0]} to {names[-1]}"
