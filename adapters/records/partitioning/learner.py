"""Learning from records which partitioner their producers use. What it finds is evidence, not proof."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import islice
from math import log2
from typing import Final, NamedTuple

from ktui.adapters.common.schema_ids import has_schema_prefix
from ktui.adapters.records.keys import is_text
from ktui.adapters.records.partitioning.partitioners import PARTITIONERS, partition_of
from ktui.adapters.records.tail_view import Evidence

_LIBRDKAFKA: Final = "crc32"
"""Its default, which leaves out keys that are absent or empty (rd_kafka_msg_partitioner_consistent_random)."""
_LEAST_ODDS: Final = 1_000_000
"""So unlikely it must be that a wrong partitioner explains all keys by chance."""
_MOST_KEPT: Final = 20_000
_FREE_LOOKS: Final = 500
_LOOK_EVERY: Final = 64
"""Records read for one key that is looked at, after the first ones: detecting a minority costs little by then."""
_LONGEST: Final = 1_000
"""Bytes of a key; hashing a longer one would take too long."""
_LOOKS_A_BATCH: Final = 8
_ENOUGH_TO_COMPARE: Final = 200
"""Keys by which the best of those that do not explain everything is found."""
_ENOUGH_TO_EXPLAIN: Final = 3_000
"""Keys by which it is told what else there is: some hundredths of a second of hashing."""
_MOST_COUNTED: Final = 64
"""More distinct keys than this add no useful certainty."""


class Fit(NamedTuple):
    """A partitioner that no sample contradicts."""

    partitioner: str
    is_certain: bool
    """False if there are so few samples that it may fit by chance."""


class EarlierCount:
    """Finds one smaller partition count that explains every key that a partitioner would now put elsewhere."""

    def __init__(self, partitioner: str, count: int) -> None:
        self._hash, self._choose = PARTITIONERS[partitioner]
        self._count = count
        self._candidates: Sequence[int] = range(count - 1, 0, -1)
        self._misplaced: set[bytes] = set()

    def hear(self, partition: int, key: bytes) -> bool:
        """Record where a key was found, and return whether it belongs in another partition today."""
        value = self._hash(key)
        if self._choose(value, self._count) == partition:
            return False
        self._candidates = [n for n in self._candidates if self._choose(value, n) == partition]
        if len(self._misplaced) < _MOST_COUNTED:
            self._misplaced.add(key)
        return True

    @property
    def is_ruled_out(self) -> bool:
        return not self._candidates

    @property
    def candidate(self) -> int | None:
        """The largest count that explains the misplaced keys, if only by chance."""
        return self._candidates[0] if self._misplaced and self._candidates else None

    def confirmed(self, *, is_partitioner_certain: bool) -> int | None:
        """Return the earlier count if there are too many misplaced keys for it to be a coincidence."""
        earlier = self.candidate
        if earlier is None:
            return None
        # If the partitioner is a guess, the same keys must also tell it apart from the other partitioners.
        outcomes = self._count if is_partitioner_certain else earlier
        return earlier if outcomes ** len(self._misplaced) >= _LEAST_ODDS else None


class Learner:
    """Of one topic with a fixed number of partitions. Fed with keys and the partitions in which they were found."""

    def __init__(self, count: int) -> None:
        self.count = count
        self.samples = 0
        self._alive = list(PARTITIONERS)
        self._pairs: set[tuple[int, bytes]] = set()
        self._keys: set[bytes] = set()
        self._read = 0
        self._looked = 0
        self._why: str | None = None
        self.knows_schemas = False
        """Whether keys were written with a schema: what the bytes of a key are that is typed is not known then."""

    @property
    def keys(self) -> int:
        return len(self._keys)

    def hear(self, partition: int, key: bytes | None) -> None:
        """A record with this key lies in this partition. Empty keys say nothing: librdkafka puts them anywhere."""
        if not key or len(key) > _LONGEST:
            return
        self.knows_schemas = self.knows_schemas or has_schema_prefix(key)
        self.samples += 1
        if (partition, key) in self._pairs:
            return
        if len(self._pairs) < _MOST_KEPT:
            self._pairs.add((partition, key))
            self._keys.add(key)
        self._judge(partition, key)

    def looks(self, records: int) -> int:
        """How many keys of a batch of this many records are worth a look while reading."""
        self._read += records
        allowed = _FREE_LOOKS + self._read // _LOOK_EVERY - self._looked
        taken = max(0, min(allowed, _LOOKS_A_BATCH, records))
        self._looked += taken
        return taken

    def _judge(self, partition: int, key: bytes) -> None:
        self._alive = [name for name in self._alive if partition_of(name, key, self.count) == partition]

    @property
    def is_contradicted(self) -> bool:
        """Whether no partitioner explains everything that was heard, or it does not tell where a typed key lies."""
        return not self._alive or self.knows_schemas

    def evidence(self, key: bytes) -> Evidence:
        """What it says of where this key lies."""
        known = Evidence(samples=self.samples, keys=self.keys)
        if self.count == 1:
            return known
        if self.knows_schemas and is_text(key):
            return self._unread(known, "keys use a schema, so the key's partition is unknown")
        if not self._alive:
            return self._unread(known, self._why_none())
        if not key and _LIBRDKAFKA in self._alive:
            return self._unread(known, "librdkafka sends empty keys to any partition")
        if not self._is_enough():
            few = f"{self.keys} distinct keys" if self.keys != 1 else "1 distinct key"
            return self._unread(
                known, f"too few keys to identify the partitioner ({few} in {self.samples} samples)"
            )
        places = {partition_of(name, key, self.count) for name in self._alive}
        if len(places) > 1:
            names = " and ".join(self._alive[:2])
            return self._unread(
                known, f"{names} both match the samples but map this key to different partitions"
            )
        return Evidence(self._alive[0], self.samples, self.keys, places.pop())

    def best_fit(self) -> Fit | None:
        """Return the partitioner that best explains every sample, with today's partition count or one earlier count.

        Return None if the samples contradict every known partitioner.
        """
        if self._alive:
            return Fit(self._alive[0], self._is_enough())
        evidence = {name: bits for name in PARTITIONERS if (bits := self._bits_if_grown(name)) is not None}
        if not evidence:
            return None
        best = max(evidence, key=evidence.__getitem__)
        return Fit(best, evidence[best] >= log2(_LEAST_ODDS))

    def _bits_if_grown(self, name: str) -> float | None:
        """Return the bits of evidence for this partitioner in a topic that grew once; None if it is contradicted."""
        growth = EarlierCount(name, self.count)
        for partition, key in self._pairs:
            if growth.hear(partition, key) and growth.is_ruled_out:
                return None
        earlier = growth.candidate or self.count
        if all(partition_of(name, key, earlier) == partition for partition, key in self._pairs):
            return self.keys * log2(earlier)
        # A key in one of the old partitions had two chances to fit.
        chances = (1 / self.count + (partition < earlier) / earlier for partition, _ in self._pairs)
        return sum(-log2(min(1.0, chance)) for chance in chances)

    def _unread(self, known: Evidence, why: str) -> Evidence:
        return Evidence(None, known.samples, known.keys, None, why)

    def _is_enough(self) -> bool:
        return bool(self.count ** min(self.keys, _MOST_COUNTED) >= _LEAST_ODDS)

    def _why_none(self) -> str:
        """Which partitioner explains most, and what the rest looks like; found once, when the last one fell."""
        if self._why is None:
            self._why = _why_none(list(islice(self._pairs, _ENOUGH_TO_EXPLAIN)), self.count)
        return self._why


def _why_none(pairs: list[tuple[int, bytes]], count: int) -> str:
    best = max(PARTITIONERS, key=lambda name: _fitting(name, pairs[:_ENOUGH_TO_COMPARE], count))
    growth = EarlierCount(best, count)
    others = sum(growth.hear(partition, key) for partition, key in pairs)
    fitting = len(pairs) - others
    if fitting * 2 < len(pairs):
        return f"no known partitioner matches the {len(pairs)} sampled keys"
    share = f"{best} matches {fitting} of {len(pairs)} keys"
    before = growth.candidate
    if before is not None and others > 1:
        return (
            f"{share}, and the rest match an earlier count of {before} partitions, so partitions were added"
        )
    return f"{share}, so either several partitioners are in use or partitions were added"


def _fitting(name: str, pairs: list[tuple[int, bytes]], count: int) -> int:
    return sum(partition_of(name, key, count) == partition for partition, key in pairs)
