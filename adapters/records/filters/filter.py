"""Which records are wanted: conditions that all must hold, and the partitions that are looked at."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, replace
from functools import cached_property, partial
from typing import Final

from ktui.adapters.common import daemon_thread
from ktui.adapters.records.filters.by_schema import NO_TEXTS, Texts, leaves_of, reading_by
from ktui.adapters.records.filters.conditions import (
    OF_KEYS,
    AnyOf,
    Condition,
    Contents,
    KeyIs,
    KeyReads,
    ReadJson,
    ValueReads,
    Within,
)
from ktui.adapters.records.record import Record
from ktui.adapters.typed.expressions import TakesTooLong
from ktui.adapters.typed.json_fields import NotYet

_MOST_WAYS: Final = 8
"""Of bytes to search for: to look into each record takes no longer than to search for more."""


@dataclass(frozen=True)
class Filter:
    """Compared by its conditions; an empty one takes everything."""

    conditions: tuple[Condition, ...] = ()
    partitions: frozenset[int] | None = None
    """None: of all partitions."""
    text: str = ""
    """As it was written, for the screen."""

    @cached_property
    def needles(self) -> tuple[bytes, ...]:
        """Bytes that each must be in every record that matches, the longest first."""
        return _longest_first(needle for condition in self.conditions for needle in condition.needles)

    @cached_property
    def ways(self) -> tuple[tuple[bytes, ...], ...]:
        """A record that matches has all bytes of one of these; empty: there is nothing to search for."""
        choices = (one.parts for one in self.conditions if isinstance(one, AnyOf))
        usable = (
            parts for parts in choices if len(parts) <= _MOST_WAYS and all(one.needles for one in parts)
        )
        parts = next(usable, None)
        if parts is None:
            return (self.needles,) if self.needles else ()
        return tuple(_longest_first((*self.needles, *part.needles)) for part in parts)

    @cached_property
    def exact_key(self) -> bytes | None:
        """The one key that is wanted; None: more than one may match, or records without a key are wanted."""
        return next((key for key in self._keys() if key is not None), None)

    def _keys(self) -> list[bytes | None]:
        """Not those that a schema makes other bytes of."""
        plain = (
            one.inner if isinstance(one, KeyReads) and not one.reads_all else one for one in self.conditions
        )
        return [condition.key for condition in plain if isinstance(condition, KeyIs)]

    @cached_property
    def reads_keys(self) -> bool:
        """Whether keys are also looked at as their schema reads them."""
        return any(isinstance(leaf, KeyReads) for one in self.conditions for leaf in leaves_of(one))

    @cached_property
    def reads_values(self) -> bool:
        """The same for the texts of values."""
        return any(isinstance(leaf, ValueReads) for one in self.conditions for leaf in leaves_of(one))

    @cached_property
    def since(self) -> int | None:
        """Nothing older than this matches (ms since the epoch)."""
        bounds = (c.since for c in self.conditions if isinstance(c, Within))
        return max((bound for bound in bounds if bound is not None), default=None)

    @cached_property
    def until(self) -> int | None:
        """Nothing of this moment or younger matches (ms since the epoch)."""
        bounds = (c.until for c in self.conditions if isinstance(c, Within))
        return min((bound for bound in bounds if bound is not None), default=None)

    @property
    def has_times(self) -> bool:
        return self.since is not None or self.until is not None

    @property
    def contradiction(self) -> str | None:
        """Why no record can match, in one sentence; None: one may."""
        if len(set(self._keys())) > 1:
            return 'a record has only one key; join the key conditions with "or"'
        if self.partitions is not None and not self.partitions:
            return "a record is in only one partition; list the partitions together, e.g. partition=0,4-6"
        if self.since is not None and self.until is not None and self.since >= self.until:
            return "the time range is empty: its start is not before its end"
        return None

    @cached_property
    def looks_at_values(self) -> bool:
        return not all(isinstance(condition, OF_KEYS | Within) for condition in self.conditions)

    @property
    def takes_all(self) -> bool:
        return not self.conditions

    def takes_partition(self, partition: int) -> bool:
        return self.partitions is None or partition in self.partitions

    def holds(self, contents: Contents) -> bool:
        """Whether all conditions hold; which partition it comes from is not looked at.

        `NotYet` where something has to be waited for: a schema, or an expression that takes long in a long value.
        """
        try:
            return all(condition.holds(contents) for condition in self.conditions)
        except TakesTooLong as slow:
            raise NotYet(partial(_settle, slow)) from None

    def matches(self, record: Record) -> bool:
        return self.takes_partition(record.partition) and self.holds(record)

    def narrows(self, other: Filter) -> bool:
        """Whether it takes nothing that the other one leaves out, partitions aside, as far as can be told."""
        return all(condition in self.conditions for condition in other.conditions)

    def reading_by(self, read: ReadJson, texts: Texts = NO_TEXTS) -> Filter:
        """The same filter, with the JSON of values, and the texts of what has a schema, read in these ways."""
        return replace(self, conditions=tuple(reading_by(one, read, texts) for one in self.conditions))

    def joined(self, other: Filter) -> Filter:
        """What both want."""
        both = [part for part in (self.partitions, other.partitions) if part is not None]
        partitions = frozenset.intersection(*both) if both else None
        text = " ".join(part for part in (self.text, other.text) if part)
        return Filter(self.conditions + other.conditions, partitions, text)


def _longest_first(needles: Iterable[bytes]) -> tuple[bytes, ...]:
    return tuple(sorted(set(needles) - {b""}, key=lambda needle: (-len(needle), needle)))


async def _settle(slow: TakesTooLong) -> None:
    """TakesTooLong again, when it is too long for patience as well."""
    outcome = await daemon_thread.start(slow.settle, "slow expression")
    if isinstance(outcome, Exception):
        raise outcome


EVERYTHING = Filter()
