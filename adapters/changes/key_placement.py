"""Compares the partitions that `produce` chooses for keys with those in which a topic already has them.

Compaction works within a partition, so a record in another partition neither replaces nor deletes its key.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING, Final

from ktui.adapters.changes.admin import AdminClient
from ktui.adapters.changes.concurrent_reads import best_effort_each
from ktui.adapters.changes.optional_reads import UNKNOWN, best_effort
from ktui.adapters.client.types import TopicDescription
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.formats import counted
from ktui.adapters.records.partitioning.partitioners import DEFAULT_PARTITIONER, partition_for_key
from ktui.adapters.records.writing.new_records import NewRecord
from ktui.frozen import frozen

if TYPE_CHECKING:
    from ktui.adapters.records.partitioning.learner import PartitionerFit

AUTO: Final = "auto"
_SAMPLED_PARTITIONS: Final = 8
"""The most partitions whose keys are sampled, so that the check stays cheap on a large topic."""
_SAMPLED_OFFSETS: Final = 64
_NAME_A_PARTITIONER: Final = "Set --partitioner to murmur2 (Java), crc32 (librdkafka) or fnv1a (Sarama)"


@frozen
class KeyPlacement:
    """The partitions of a sample of a topic's keys, and the partitioner that explains them."""

    topic: TopicDescription
    is_compacted: bool | None
    """None if the topic's configs could not be read."""
    samples: Mapping[bytes, int] | None = None
    """The partition of each sampled key, or None if the topic could not be read."""
    fit: PartitionerFit | None = None

    def resolve(self, requested: str | None) -> str:
        """Return the partitioner for a value of --partitioner. Raises ConfigError if `auto` finds none."""
        if requested != AUTO:
            return requested or DEFAULT_PARTITIONER
        if self.fit is not None:
            return self.fit.partitioner
        reason = (
            "its records could not be read. This requires Read on the topic, and responsive partition leaders"
            if self.samples is None
            else "no known partitioner matches all of its newest keys"
        )
        raise ConfigError(
            f"Cannot infer the partitioner of {self.topic.name}: {reason}. {_NAME_A_PARTITIONER}, or use "
            "--partition. Nothing was written."
        )

    def warnings(self, requested: str | None) -> Iterator[str]:
        """Yield a warning if the partitioner is a guess, or if it misses keys that compaction should replace."""
        name, partitioner = self.topic.name, self.resolve(requested)
        if self.samples is None:
            if self.is_compacted and requested is None:
                yield (
                    f"{name} is compacted, but could not be read to check that its producers use {partitioner}. "
                    "If they do not, set --partitioner."
                )
            return
        sampled = counted(len(self.samples), "sampled key")
        if requested == AUTO and self.fit is not None and not self.fit.is_certain:
            yield f"{name} has too few keys to identify its partitioner ({sampled}). Assuming {partitioner}."
        missed = sum(self._partition(partitioner, key) != found for key, found in self.samples.items())
        if missed and self.is_compacted is not False:
            yield (
                f"The {partitioner} partitioner chooses a different partition for {missed} of {sampled} in "
                f"{name}. {self._consequence()} {self._advice(partitioner)}"
            )

    def conflict(self, record: NewRecord) -> str | None:
        """Explain why the default partitioner may miss the key that this record replaces, or return None."""
        if not self.samples or not record.key or not (self.is_compacted or record.value is None):
            return None
        chosen, expected = self._partition(DEFAULT_PARTITIONER, record.key), self.samples.get(record.key)
        if expected is not None:
            evidence = f"This key is in partition {expected}"
        elif self.fit is not None:
            expected = self._partition(self.fit.partitioner, record.key)
            evidence = f"Other keys match {self.fit.partitioner}, which puts this key in partition {expected}"
        else:
            evidence = "The topic's keys match no known partitioner"
        if expected == chosen:
            return None
        return f"{evidence}, but the default ({DEFAULT_PARTITIONER}) is partition {chosen}. {self._consequence()}"

    def text_key_warning(self) -> str:
        """Return a warning against writing a text key if most sampled keys are binary, or else an empty string."""
        from ktui.adapters.records.decoding.formats import is_text

        keys = self.samples or {}
        if 2 * sum(map(is_text, keys)) >= len(keys):
            return ""
        return (
            f"The keys of {self.topic.name} are binary, but this key is text, so consumers may fail to deserialize "
            "it. To write a binary key, resend a record or use `ktui produce --json`."
        )

    def _partition(self, partitioner: str, key: bytes) -> int:
        return partition_for_key(partitioner, key, len(self.topic.partitions))

    def _consequence(self) -> str:
        premise = "The topic is compacted, so" if self.is_compacted else "If the topic is compacted,"
        return f"{premise} a record or tombstone in the wrong partition leaves the old value in place."

    def _advice(self, partitioner: str) -> str:
        if self.fit is not None and self.fit.partitioner != partitioner:
            verb = "match" if self.fit.is_certain else "are few, but suggest"
            return f"The keys {verb} --partitioner {self.fit.partitioner}."
        cause = (
            "No known partitioner matches all keys" if self.fit is None else "Partitions may have been added"
        )
        return f"{cause}, so find each key with `ktui tail --key`, and use --partition."


async def sample_key_placement(
    admin: AdminClient, topic: TopicDescription, *, is_compacted: bool | None, within_s: float
) -> KeyPlacement:
    """Read the offsets and then the newest records of a few partitions, allowing `within_s` for each step."""
    # Imported lazily: the readers are slow to load, and most input needs no sample.
    from ktui.adapters.changes.dlq.targets import best_fit, sampled_keys
    from ktui.adapters.dlq.topic_log import TopicLog

    log, unread = TopicLog(admin, topic), KeyPlacement(topic, is_compacted)
    spans = await best_effort(log.spans(), within_s=within_s)
    if spans is UNKNOWN:
        return unread
    longest = sorted(spans, key=lambda partition: -len(spans[partition]))[:_SAMPLED_PARTITIONS]
    blocks = await best_effort_each(
        lambda partition: log.read_block(partition, spans[partition][-_SAMPLED_OFFSETS:]),
        (partition for partition in longest if spans[partition]),
        within_s=within_s,
    )
    records = [record for block in blocks if block is not UNKNOWN for record in block.records]
    if not records and (UNKNOWN in blocks or log.error_messages()):
        return unread
    records.sort(key=lambda record: record.timestamp, reverse=True)
    # Tombstones may come from an earlier attempt with the wrong partitioner, so they are no evidence.
    samples = sampled_keys(record for record in records if record.value is not None)
    return KeyPlacement(topic, is_compacted, samples, best_fit(samples, len(topic.partitions)))
