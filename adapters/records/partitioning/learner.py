"""Inference of the producers' partitioner from sampled records. The result is evidence, not proof."""

from collections.abc import Iterable, Sequence
from dataclasses import replace
from itertools import islice
from math import log2, sqrt
from typing import Final, NamedTuple

from ktui.adapters.common.schema_ids import has_schema_prefix
from ktui.adapters.records.keys import is_text_key
from ktui.adapters.records.partitioning.partitioners import PARTITIONERS, partition_for_key
from ktui.adapters.records.tail_snapshot import PartitionerEvidence

_LIBRDKAFKA: Final = "crc32"
"""librdkafka's default partitioner, which does not hash null or empty keys
(rd_kafka_msg_partitioner_consistent_random).
"""
_MIN_ODDS: Final = 1_000_000
"""The required odds against a wrong partitioner explaining all keys by chance."""
_MAX_RETAINED_SAMPLES: Final = 20_000
_INITIAL_SAMPLES: Final = 500
_RECORDS_PER_SAMPLE: Final = 64
"""The number of records read per sampled key after the initial samples, which keeps detecting a minority
producer cheap.
"""
_MAX_KEY_BYTES: Final = 1_000
"""The maximum length of a sampled key. Longer keys take too long to hash."""
_MAX_SAMPLES_PER_BATCH: Final = 8
_KEYS_TO_COMPARE: Final = 200
"""The number of keys used to find the closest partitioner when none explains every sample."""
_KEYS_TO_EXPLAIN: Final = 3_000
"""The number of keys used to explain a mismatch. Hashing them takes a few hundredths of a second."""
_MAX_COUNTED_KEYS: Final = 64
"""More distinct keys than this add no useful certainty."""
_INTEGER_BITS: Final = {4: 32, 8: 64}
"""The widths of the keys of Kafka's IntegerSerializer and LongSerializer, by their size in bytes."""


class PartitionerFit(NamedTuple):
    """A partitioner that no sample contradicts."""

    partitioner: str
    is_certain: bool
    """False if there are so few samples that it may fit by chance."""


class PartitionGrowthDetector:
    """A detector that finds an earlier, smaller partition count that explains every misplaced key."""

    def __init__(self, partitioner: str, count: int) -> None:
        self._hash, self._choose = PARTITIONERS[partitioner]
        self._count = count
        self._candidates: Sequence[int] = range(count - 1, 0, -1)
        self._misplaced: set[bytes] = set()

    def observe(self, partition: int, key: bytes) -> bool:
        """Record where a key was found, and return whether it belongs in another partition today."""
        value = self._hash(key)
        if self._choose(value, self._count) == partition:
            return False
        self._candidates = [n for n in self._candidates if self._choose(value, n) == partition]
        if len(self._misplaced) < _MAX_COUNTED_KEYS:
            self._misplaced.add(key)
        return True

    @property
    def is_ruled_out(self) -> bool:
        """Return whether no earlier partition count explains the misplaced keys."""
        return not self._candidates

    @property
    def candidate(self) -> int | None:
        """Return the largest count that explains the misplaced keys, possibly by chance, or None."""
        return self._candidates[0] if self._misplaced and self._candidates else None

    def confirmed(self, *, is_partitioner_certain: bool) -> int | None:
        """Return the earlier count if there are too many misplaced keys for it to be a coincidence."""
        earlier = self.candidate
        if earlier is None:
            return None
        # If the partitioner is a guess, the same keys must also tell it apart from the other partitioners.
        outcomes = self._count if is_partitioner_certain else earlier
        return earlier if outcomes ** len(self._misplaced) >= _MIN_ODDS else None


class PartitionerLearner:
    """A learner that infers the partitioner of a topic from keys and the partitions they were found in.

    The partition count is fixed.
    """

    def __init__(self, count: int) -> None:
        self.count = count
        self.samples = 0
        self._viable = list(PARTITIONERS)
        self._pairs: set[tuple[int, bytes]] = set()
        self._keys: set[bytes] = set()
        self._key_sizes: set[int] = set()
        self._has_binary_key = False
        self._records_read = 0
        self._keys_sampled = 0
        self._cached_reason: str | None = None
        self.knows_schemas = False
        """True if keys were written with a schema, so the bytes of a key that the user typed are unknown."""

    @property
    def keys(self) -> int:
        """Return the number of distinct keys sampled."""
        return len(self._keys)

    @property
    def sampled_keys(self) -> Iterable[bytes]:
        return self._keys

    def _integer_bits(self) -> int | None:
        """Return the width of the keys if all have the size of one integer type and some are not text."""
        is_uniform = self._has_binary_key and len(self._key_sizes) == 1
        return _INTEGER_BITS.get(min(self._key_sizes)) if is_uniform else None

    def observe(self, partition: int, key: bytes | None) -> None:
        """Record that a key was found in a partition.

        Very long keys are ignored, and so are empty keys, which librdkafka sends to any partition.
        """
        if not key or len(key) > _MAX_KEY_BYTES:
            return
        self.knows_schemas = self.knows_schemas or has_schema_prefix(key)
        self.samples += 1
        if (partition, key) in self._pairs:
            return
        if len(self._pairs) < _MAX_RETAINED_SAMPLES:
            self._pairs.add((partition, key))
            self._keys.add(key)
            self._key_sizes.add(len(key))
            self._has_binary_key = self._has_binary_key or min(key) < ord(" ")
        self._eliminate_partitioners(partition, key)

    def claim_samples(self, records: int) -> int:
        """Count a batch of `records` records as read, and return how many of its keys to sample."""
        self._records_read += records
        allowed = _INITIAL_SAMPLES + self._records_read // _RECORDS_PER_SAMPLE - self._keys_sampled
        taken = max(0, min(allowed, _MAX_SAMPLES_PER_BATCH, records))
        self._keys_sampled += taken
        return taken

    def _eliminate_partitioners(self, partition: int, key: bytes) -> None:
        """Drop the candidate partitioners that would put this key in another partition."""
        self._viable = [
            name for name in self._viable if partition_for_key(name, key, self.count) == partition
        ]

    @property
    def is_contradicted(self) -> bool:
        """Return whether partitions cannot be predicted, because no partitioner fits the samples or keys use a
        schema.
        """
        return not self._viable or self.knows_schemas

    def fits(self, partitioner: str) -> bool:
        """Return whether no sample contradicts the named partitioner."""
        return partitioner in self._viable

    def evidence(self, key: bytes, partitioner: str | None = None) -> PartitionerEvidence:
        """Return the partition of a key under the named or else the inferred partitioner, or why it is unknown."""
        return self.predict(None if self.knows_schemas and is_text_key(key) else key, partitioner)

    def predict(self, key: bytes | None, partitioner: str | None = None) -> PartitionerEvidence:
        """Return the evidence for a key's serialized bytes, which are None if they are unknown."""
        base = PartitionerEvidence(samples=self.samples, keys=self.keys, integer_bits=self._integer_bits())
        if self.count == 1:
            return base
        if key is None:
            reason = "keys use a schema" if self.knows_schemas else "keys are not plain text"
            return self._inconclusive(base, f"{reason}, so the key's partition is unknown")
        candidates = self._viable if partitioner is None else [partitioner]
        if not candidates:
            return self._inconclusive(base, self._explain_mismatch())
        if not key and _LIBRDKAFKA in candidates:
            return self._inconclusive(base, "librdkafka sends empty keys to any partition")
        if partitioner is None and not self._has_enough_keys():
            key_count = f"{self.keys} distinct keys" if self.keys != 1 else "1 distinct key"
            return self._inconclusive(base, f"too few keys to identify the partitioner ({key_count})")
        partitions = {partition_for_key(name, key, self.count) for name in candidates}
        if len(partitions) > 1:
            names = " and ".join(self._viable[:2])
            return self._inconclusive(
                base, f"{names} both match the samples but map this key to different partitions"
            )
        return replace(base, partitioner=candidates[0], partition=partitions.pop())

    def best_fit(self) -> PartitionerFit | None:
        """Return the partitioner that best explains every sample, with today's partition count or one earlier count.

        Return None if the samples contradict every known partitioner.
        """
        if self._viable:
            return PartitionerFit(self._viable[0], self._has_enough_keys())
        evidence = {name: bits for name in PARTITIONERS if (bits := self._bits_if_grown(name)) is not None}
        if not evidence:
            return None
        best = max(evidence, key=evidence.__getitem__)
        return PartitionerFit(best, evidence[best] >= log2(_MIN_ODDS))

    def _bits_if_grown(self, name: str) -> float | None:
        """Return the bits of evidence for this partitioner in a topic that grew once; None if it is contradicted."""
        growth = PartitionGrowthDetector(name, self.count)
        for partition, key in self._pairs:
            if growth.observe(partition, key) and growth.is_ruled_out:
                return None
        earlier = growth.candidate or self.count
        if all(partition_for_key(name, key, earlier) == partition for partition, key in self._pairs):
            return self.keys * log2(earlier)
        # A key in one of the old partitions had two chances to fit.
        chances = (1 / self.count + (partition < earlier) / earlier for partition, _ in self._pairs)
        return sum(-log2(min(1.0, chance)) for chance in chances)

    def _inconclusive(self, base: PartitionerEvidence, reason: str) -> PartitionerEvidence:
        """Return evidence that predicts no partition, with the reason."""
        return replace(base, why_all=reason)

    def _has_enough_keys(self) -> bool:
        """Return whether enough distinct keys were sampled to rule out a match by chance."""
        return bool(self.count ** min(self.keys, _MAX_COUNTED_KEYS) >= _MIN_ODDS)

    def _explain_mismatch(self) -> str:
        """Return the explanation of why no partitioner fits the samples, computing it only once."""
        if self._cached_reason is None:
            self._cached_reason = _explain_mismatch(list(islice(self._pairs, _KEYS_TO_EXPLAIN)), self.count)
        return self._cached_reason


def _explain_mismatch(pairs: list[tuple[int, bytes]], count: int) -> str:
    """Describe how well the closest partitioner fits the samples, and the likely cause of the misplaced keys."""
    best = max(PARTITIONERS, key=lambda name: _count_matches(name, pairs[:_KEYS_TO_COMPARE], count))
    growth = PartitionGrowthDetector(best, count)
    misplaced = sum(growth.observe(partition, key) for partition, key in pairs)
    matching = len(pairs) - misplaced
    no_match = f"no known partitioner matches the {len(pairs)} sampled keys"
    # Among a few keys, some partitioner fits most by chance, even if the producer chose the partitions.
    if matching * 2 < len(pairs) or count**matching < _MIN_ODDS:
        return no_match
    share = f"{best} matches {matching} of {len(pairs)} keys"
    earlier_count = growth.confirmed(is_partitioner_certain=True)
    if earlier_count is not None:
        return f"{share}; the rest match an earlier count of {earlier_count} partitions, so partitions were added"
    # Any partitioner places one key in `count` correctly by chance. Allow three standard deviations.
    if matching <= (len(pairs) + 3 * sqrt(len(pairs) * (count - 1))) / count:
        return no_match
    return f"{share}, so either several partitioners are in use or partitions were added"


def _count_matches(name: str, pairs: list[tuple[int, bytes]], count: int) -> int:
    """Count the samples that the named partitioner puts in the partition where they were found."""
    return sum(partition_for_key(name, key, count) == partition for partition, key in pairs)
