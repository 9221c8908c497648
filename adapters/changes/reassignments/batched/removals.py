"""Counts how often someone else has removed a run's throttle, so that ktui does not fight another tool over it."""

import time
from collections.abc import Collection, Iterable, Mapping

from ktui.adapters.changes.reassignments.batched.journal import RESUME_COMMAND
from ktui.adapters.common.formats import counted
from ktui.adapters.partitions.notes import name_brokers

Config = tuple[int | str, str]
"""A broker ID or topic name, and one of its throttle configs."""


class ThrottleRemovals:
    """The first and second removal of a throttle."""

    def __init__(self, sweep_s: float) -> None:
        """`sweep_s` is the time that one removal may take, as it goes from broker to broker."""
        self._sweep_s = sweep_s
        self._seen: set[Config] = set()
        self._first: set[Config] = set()
        self._first_at = 0.0
        self.second: set[Config] = set()
        """The configs of the second removal, until they are back."""

    def expect_delay(self, topic: str) -> None:
        """Note that the run has rewritten a topic's lists, which brokers may not report at once."""
        self._seen = {config for config in self._seen if config[0] != topic}

    def observe(self, is_set: Mapping[Config, bool]) -> None:
        """Compare a reading with the earlier ones. Only a config that was seen to be set can count as removed."""
        present = {config for config, found in is_set.items() if found}
        removed = (is_set.keys() & self._seen) - present
        self._seen = (self._seen | present) - removed
        if not self._first:
            self._first = removed
            self._first_at = time.monotonic()
        elif self.second or removed & self._first or time.monotonic() > self._first_at + self._sweep_s:
            self.second |= removed
        else:
            self._first |= removed
        # Operators set rates. The run lists its replicas again by itself once those are back.
        rates = {config for config in self.second if isinstance(config[0], int)}
        if (rates or self.second) <= present:
            self.second = set()

    @property
    def pause(self) -> str | None:
        """Return why the run is paused and how to continue, if the throttle was removed a second time."""
        if not self.second:
            return None
        return (
            f"someone removed the throttle a second time, from {_name_owners(self.second)}. Moves in progress may "
            f"run at full speed. To continue, set the throttle again, or stop ktui and run {RESUME_COMMAND}"
        )

    def notes(self) -> Iterable[str]:
        """Yield a note for each removal."""
        if self._first:
            yield f"Someone removed the throttle from {_name_owners(self._first)}, and ktui set it again."
        if self.second:
            yield f"The throttle was removed a second time, from {_name_owners(self.second)}, and stayed off."


def _name_owners(configs: Collection[Config]) -> str:
    brokers = sorted({owner for owner, _ in configs if isinstance(owner, int)})
    topics = sorted({owner for owner, _ in configs if isinstance(owner, str)})
    names = [name_brokers(brokers)] if brokers else []
    if topics:
        names.append(f"topic {topics[0]}" if len(topics) == 1 else counted(len(topics), "topic"))
    return " and ".join(names)
