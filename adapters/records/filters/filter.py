"""The `Filter` class: the conditions that a record must satisfy, and the partitions to read."""

import re
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property, lru_cache, partial
from typing import Final, Protocol

from ktui.adapters.common import daemon_thread
from ktui.adapters.common.parsing.json_fields import EvaluationPendingError
from ktui.adapters.common.parsing.safe_regex import RegexTimeoutError
from ktui.adapters.records.filters.conditions import (
    KEY_CONDITIONS,
    AnyOf,
    Condition,
    DisplayedKeyCondition,
    InTimeRange,
    KeyIs,
    ReadJson,
    RecordContents,
    Verdicts,
)
from ktui.adapters.records.filters.nesting import (
    with_json_reader,
)
from ktui.adapters.records.record import Record

_MAX_ALTERNATIVES: Final = 8
"""The maximum number of needle sets to search for. With more, testing each record is just as fast."""
type NeedleSets = tuple[tuple[bytes, ...], ...]
type Variants = tuple[tuple[bytes, tuple[bytes, ...]], ...]
"""Pairs of a needle and the byte strings that a key may have in its place."""


class Interpreter(Protocol):
    """What a running filter knows about the formats of its topic. See `records/matching/matcher.py`."""

    uses_external_decoder: bool
    plain_key: re.Pattern[bytes] | None
    variants: Variants

    @property
    def inspects_batches(self) -> bool: ...

    @property
    def is_conclusive(self) -> bool: ...

    @property
    def has_suspect(self) -> bool: ...

    def has_variant(self, records: Sequence[RecordContents]) -> bool: ...

    def needs_decoding(
        self, content: bytes, start: int, end: int, chunks: Iterable[Sequence[RecordContents]]
    ) -> bool: ...

    def decide(self, records: Sequence[RecordContents]) -> Verdicts | None: ...

    def count_tested(self, records: Sequence[RecordContents]) -> None: ...

    def stored_key(self, key: bytes, samples: Iterable[bytes]) -> bytes | None: ...

    def prefetch(
        self, records: Sequence[RecordContents], missing: EvaluationPendingError
    ) -> EvaluationPendingError: ...

    def explain(self, *, has_matches: bool) -> Iterator[str]: ...


@dataclass(frozen=True)
class Filter:
    """A set of conditions that records must all satisfy, optionally limited to some partitions.

    An empty filter matches every record.
    """

    conditions: tuple[Condition, ...] = ()
    partitions: frozenset[int] | None = None
    """The partitions to read, or None for all."""
    text: str = ""
    """The filter as the user typed it, for display."""
    interpreter: Interpreter | None = field(default=None, compare=False, repr=False)
    absolute_text: str = field(default="", compare=False, repr=False)
    """The parsed text with its times in UTC, so that they mean the same in any zone and on any day."""

    @cached_property
    def needles(self) -> tuple[bytes, ...]:
        """Return the byte strings that every matching record contains, longest first."""
        return _sort_needles(needle for condition in self.conditions for needle in condition.needles)

    @cached_property
    def needle_sets(self) -> NeedleSets:
        """Return alternative sets of byte strings. A matching record contains every string of at least one set.

        The result is empty if there is nothing to search for.
        """
        choices = (condition.parts for condition in self.conditions if isinstance(condition, AnyOf))
        usable = (
            parts
            for parts in choices
            if len(parts) <= _MAX_ALTERNATIVES and all(condition.needles for condition in parts)
        )
        parts = next(usable, None)
        if parts is None:
            return (self.needles,) if self.needles else ()
        return tuple(_sort_needles((*self.needles, *part.needles)) for part in parts)

    @property
    def wide_needle_sets(self) -> NeedleSets:
        """Return needle sets that also find the variants of keys, which `Interpreter.has_variant` confirms."""
        variants = self.interpreter and self.interpreter.variants
        return _widen(self.needle_sets, variants) if variants else self.needle_sets

    @cached_property
    def exact_key(self) -> bytes | None:
        """Return the only key that can match, or None if several keys can match or the filter selects null keys."""
        return next((key for key in self._required_keys() if key is not None), None)

    def _required_keys(self) -> list[bytes | None]:
        """Return the keys of all exact-key conditions, except those whose bytes cannot be known."""
        conditions = (
            c.inner if isinstance(c, DisplayedKeyCondition) and c.needles else c for c in self.conditions
        )
        return [condition.key for condition in conditions if isinstance(condition, KeyIs)]

    @cached_property
    def since(self) -> int | None:
        """Return the earliest timestamp that can match, in milliseconds since the epoch, or None."""
        bounds = (c.since for c in self.conditions if isinstance(c, InTimeRange))
        return max((bound for bound in bounds if bound is not None), default=None)

    @cached_property
    def until(self) -> int | None:
        """Return the exclusive upper bound on timestamps, in milliseconds since the epoch, or None."""
        bounds = (c.until for c in self.conditions if isinstance(c, InTimeRange))
        return min((bound for bound in bounds if bound is not None), default=None)

    @property
    def has_time_range(self) -> bool:
        """Return whether the filter has a lower or upper bound on timestamps."""
        return self.since is not None or self.until is not None

    @property
    def contradiction(self) -> str | None:
        """Return the reason why no record can match, or None if the filter can be satisfied."""
        if len(set(self._required_keys())) > 1:
            return 'a record has only one key; join the key conditions with "or"'
        if self.partitions is not None and not self.partitions:
            return "a record is in only one partition; list the partitions together, e.g. partition=0,4-6"
        if self.since is not None and self.until is not None and self.since >= self.until:
            return "the time range is empty: its start is not before its end"
        return None

    @cached_property
    def inspects_values(self) -> bool:
        """Return whether any condition inspects more than the key and the timestamp."""
        return not all(isinstance(condition, KEY_CONDITIONS | InTimeRange) for condition in self.conditions)

    @property
    def matches_all(self) -> bool:
        """Return whether the filter has no conditions. It may still limit the partitions."""
        return not self.conditions

    def includes_partition(self, partition: int) -> bool:
        """Return whether the filter includes this partition."""
        return self.partitions is None or partition in self.partitions

    def holds(self, contents: RecordContents) -> bool:
        """Return whether a record satisfies all conditions, ignoring its partition.

        Raises `EvaluationPendingError` if a schema is still loading, or if a regular expression is slow on a long
        value.
        """
        try:
            for condition in self.conditions:  # This runs for every record, and `all` is much slower.
                if not condition.holds(contents):
                    return False
        except RegexTimeoutError as slow:
            raise EvaluationPendingError(partial(_finish_slow_match, slow)) from None
        return True

    def matches(self, record: Record) -> bool:
        """Return whether a record is in an included partition and satisfies all conditions."""
        return self.includes_partition(record.partition) and self.holds(record)

    def narrows(self, other: Filter) -> bool:
        """Return whether this filter has all the conditions of `other`, so that it matches a subset. Partitions
        are ignored.
        """
        return all(condition in self.conditions for condition in other.conditions)

    def with_json_reader(self, read: ReadJson) -> Filter:
        """Return a copy of the filter that parses JSON values with `read`."""
        return replace(
            self, conditions=tuple(with_json_reader(condition, read) for condition in self.conditions)
        )

    def intersect(self, other: Filter) -> Filter:
        """Return a filter that matches the records that both filters match."""
        both = [part for part in (self.partitions, other.partitions) if part is not None]
        partitions = frozenset.intersection(*both) if both else None
        text = " ".join(part for part in (self.text, other.text) if part)
        return Filter(self.conditions + other.conditions, partitions, text)


@lru_cache(maxsize=64)
def _widen(needle_sets: NeedleSets, variants: Variants) -> NeedleSets:
    """Return sets that a record also satisfies if it has variants in place of needles."""
    wide: list[tuple[bytes, ...]] = []
    for needles in needle_sets:
        varied = [needle for needle in needles if needle in dict(variants)]
        if not varied:
            wide.append(needles)
            continue
        # The other needles that vary are left out, because their combinations would multiply the sets.
        fixed = set(needles).difference(varied)
        choices = {varied[0]}.union(*(others for needle, others in variants if needle == varied[0]))
        # Each choice takes a pass over the data, and the pass for a part also finds the whole.
        shortest = (each for each in sorted(choices) if not any(part in each for part in choices - {each}))
        wide += (_sort_needles((*fixed, choice)) for choice in shortest)
    return tuple(wide)


def _sort_needles(needles: Iterable[bytes]) -> tuple[bytes, ...]:
    """Return the distinct non-empty needles, longest first."""
    return tuple(sorted(set(needles) - {b""}, key=lambda needle: (-len(needle), needle)))


async def _finish_slow_match(slow: RegexTimeoutError) -> None:
    """Finish a slow regular expression match in a thread. Raises `RegexTimeoutError` if that also times out."""
    outcome = await daemon_thread.start(slow.retry_search, "slow expression")
    if isinstance(outcome, Exception):
        raise outcome


MATCH_ALL = Filter()
