"""Detects the partitioner with which `produce` puts a key where the topic already has it.

Compaction works within a partition, so a record in another partition neither replaces nor deletes its key.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import field, replace
from typing import TYPE_CHECKING, Final

from ktui.adapters.changes.concurrent_reads import best_effort_each
from ktui.adapters.changes.harm_evidence import Unread
from ktui.adapters.changes.harms import HARMLESS, Findings, Harm, HarmKind, IfUnmeasured, Unmeasured
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.optional_reads import UNKNOWN
from ktui.adapters.client.leaders import LeaderMap
from ktui.adapters.client.types import OffsetRange, TopicDescription
from ktui.adapters.common.errors import AuthorizationError, ConfigError
from ktui.adapters.common.formats import counted
from ktui.adapters.records.partitioning.partitioners import DEFAULT_PARTITIONER, partition_for_key
from ktui.adapters.records.writing.new_records import NewRecord, line_prefix
from ktui.frozen import frozen
lazy from ktui.adapters.changes.dlq.targets import best_fit, sampled_keys
lazy from ktui.adapters.dlq.topic_log import TopicLog
lazy from ktui.adapters.records.decoding.formats import is_text
lazy from ktui.adapters.records.record import Record

if TYPE_CHECKING:
    from ktui.adapters.records.partitioning.learner import PartitionerFit

AUTO: Final = "auto"
_SAMPLED_PARTITIONS: Final = 8
"""The most partitions whose keys are sampled, so that the check stays cheap on a large topic."""
_SAMPLED_OFFSETS: Final = 64
_SAMPLED_BYTES: Final = 256 << 10
_MAJORITY: Final = 0.5
_NEARLY_ALL: Final = 0.9
"""An earlier mistake can have left a few text keys, and a binary key can be printable by chance."""
_CONSEQUENCE: Final = "A record or tombstone in the wrong partition leaves the old value in place."
_USUAL_PARTITIONERS: Final = {"murmur2": "Java", "crc32": "librdkafka", "fnv1a": "Sarama"}
NAME_A_PARTITIONER: Final = "Set --partitioner to murmur2 (Java), crc32 (librdkafka) or fnv1a (Sarama)"


@frozen
class KeyPlacement:
    """The partitions of a sample of a topic's keys, and the partitioner that explains them."""

    topic: TopicDescription
    is_compacted: bool | None
    """None if the topic's configs could not be read."""
    samples: Mapping[bytes, int] | None = None
    """The partition of each sampled key, or None if the topic could not be read."""
    fit: PartitionerFit | None = None
    is_denied: bool = False
    """Whether the principal lacks Read, which is usual for a producer."""
    moved: Mapping[bytes, int] = field(default_factory=dict)
    """The samples that `fit` puts elsewhere today, because partitions were added."""
    withheld: Unread | None = None
    """The configs that ktui chose not to read. That must not turn off the checks of a compacted topic."""

    @property
    def partitioner(self) -> str:
        return DEFAULT_PARTITIONER if self.fit is None or self.is_unexplained else self.fit.partitioner

    @property
    def is_unexplained(self) -> bool:
        """Return whether the keys contradict every known partitioner. Added partitions explain a few by chance."""
        if self.fit is None:
            return self.samples is not None
        return bool(self.moved) and not self.fit.is_certain

    @property
    def unread(self) -> Unread | None:
        """Return why the topic's keys are unknown, or None if they were sampled."""
        return None if self.samples is not None else unread_keys(self.topic.name, is_denied=self.is_denied)

    @property
    def is_in_doubt(self) -> bool:
        """Return whether `partitioner` may put a key in another partition than the topic's producers did."""
        return self.samples is None or self.is_unexplained or bool(self.moved)

    @property
    def checks_values(self) -> bool:
        """Return whether `check` can object to a record other than a tombstone."""
        return (bool(self.is_compacted) or self.withheld is not None) and self.samples is not None

    def require_fit(self) -> None:
        """Raise ConfigError if no partitioner was detected."""
        if self.fit is not None:
            return
        reason = (
            "its records could not be read. This requires Read on the topic, and responsive partition leaders"
            if self.samples is None
            else "no known partitioner matches all of its newest keys"
        )
        raise ConfigError(
            f"Cannot infer the partitioner of {self.topic.name}: {reason}. {NAME_A_PARTITIONER}, or use --partition."
        )

    def warnings(self) -> Iterator[str]:
        """Yield a warning if the partitioner is a guess that the topic gives reason to doubt."""
        name = self.topic.name
        if self.samples is None:
            if self.is_compacted or not self.is_denied:
                yield (
                    f"{name} could not be read to check that its producers use {self.partitioner}. "
                    "If they do not, set --partitioner."
                )
        elif self.fit is None or self.is_unexplained:
            if not self.is_compacted:
                yield f"No known partitioner matches the keys of {name}. Assuming {self.partitioner}."
        elif self.moved:
            if self.is_compacted:
                yield f"Partitions may have been added to {name}, so older keys can be elsewhere. {_CONSEQUENCE}"
        elif not self.fit.is_certain and self.partitioner != DEFAULT_PARTITIONER:
            sampled = counted(len(self.samples), "sampled key")
            yield f"{name} has too few keys to be sure of its partitioner ({sampled}). Assuming {self.partitioner}."

    def check(self, record: NewRecord) -> Findings:
        """Check that a record which should replace or delete its key reaches the key's partition."""
        if record.key is None or not (self.checks_values or record.value is None):
            return HARMLESS
        prefix = line_prefix(record.number)
        if (unread := self.unread) is not None:
            message = (
                f"{prefix}The partitioner of {self.topic.name} is unknown, and a tombstone in the wrong "
                "partition deletes nothing."
            )
            possible = Harm(HarmKind.MISPLACE_KEYS, message, self.topic.name)
            return (Unmeasured(possible, unread, IfUnmeasured.CONFIRM),)
        if not self.is_unexplained and record.key not in self.moved:
            return HARMLESS
        found = (self.samples or {}).get(record.key)
        evidence = "" if found is None else f"This key is in partition {found}. "
        harm = self.misplacement(f"{prefix}{evidence}")
        return (harm,) if record.value is None else self._if_compacted(harm)

    def check_any_value(self) -> Findings:
        """Return what `check` finds for a value, whatever its key is."""
        return (
            self._if_compacted(self.misplacement())
            if self.checks_values and self.is_unexplained
            else HARMLESS
        )

    def _if_compacted(self, harm: Harm) -> Findings:
        if self.withheld is None:
            return (harm,)
        possible = replace(harm, message=f"{harm.message} {self.topic.name} may be compacted.")
        return (Unmeasured(possible, self.withheld, IfUnmeasured.CONFIRM),)

    def usual_partitions(self, key: bytes) -> str:
        """Return a sentence with the key's partition under each of the usual partitioners."""
        count = len(self.topic.partitions)
        choices = (
            f"{partition_for_key(name, key, count)} with {name} ({client})"
            for name, client in _USUAL_PARTITIONERS.items()
        )
        return f"The key's partition is {', '.join(choices)}."

    def misplacement(self, prefix: str = "") -> Harm:
        """Return the harm of writing a key that `partitioner` may not put where the topic has it."""
        cause = (
            f"No known partitioner matches the keys of {self.topic.name}."
            if self.is_unexplained
            else f"Partitions may have been added to {self.topic.name}, and {self.partitioner} now chooses another."
        )
        return Harm(HarmKind.MISPLACE_KEYS, f"{prefix}{cause} {_CONSEQUENCE}", self.topic.name)

    def text_key_harm(self) -> Harm | None:
        """Return the harm of writing a number as a text key, if nearly all sampled keys are binary."""
        if self._binary_share() < _NEARLY_ALL:
            return None
        return Harm(
            HarmKind.WRITE_MALFORMED_RECORDS,
            f"The keys of {self.topic.name} are binary, but this number would be written as text. It would not "
            "replace or delete the binary key, and consumers may fail to deserialize it. To write a binary key, "
            "use `ktui produce --json`.",
            f"keys of {self.topic.name}",
        )

    def _binary_share(self) -> float:
        return sum(not is_text(key) for key in self.samples) / len(self.samples) if self.samples else 0.0

    def text_key_warning(self) -> str:
        """Return a warning against writing a text key if most sampled keys are binary, or else an empty string."""
        if self._binary_share() <= _MAJORITY:
            return ""
        return (
            f"The keys of {self.topic.name} are binary, but this key is text, so consumers may fail to deserialize "
            "it. To write a binary key, resend a record or use `ktui produce --json`."
        )


def unread_keys(topic: str, *, is_denied: bool) -> Unread:
    """Return the reason why a topic's keys could not be sampled."""
    cause = None if is_denied else "a partition leader did not return them"
    return Unread(f"the keys of {topic}", f"Read on topic {topic}", cause)


async def sample_key_placement(
    admin: BrokerAdmin, topic: TopicDescription, *, is_compacted: bool | None, within_s: float
) -> KeyPlacement:
    """Read the offsets and then the newest records of a few partitions, allowing `within_s` for each step."""
    log = TopicLog(admin, topic)
    denials = list[AuthorizationError]()

    async def read(partitions: Sequence[int]) -> Sequence[Record]:
        try:
            return await log.sample(
                {one: spans[one][-_SAMPLED_OFFSETS:] for one in partitions}, _SAMPLED_BYTES
            )
        except AuthorizationError as error:
            denials.append(error)
            raise

    leaders = log.reader.leaders
    spans = await _read_spans(admin, topic, leaders, within_s)
    longest = sorted(filter(spans.get, spans), key=lambda one: -len(spans[one]))[:_SAMPLED_PARTITIONS]
    requests = list(_by_leader(topic.name, longest, leaders))
    blocks = await best_effort_each(read, requests, within_s=within_s)
    records = [record for block in blocks if block is not UNKNOWN for record in block]
    is_partial = UNKNOWN in blocks or len(spans) < len(topic.partitions)
    if is_partial and not any(record.key for record in records):
        return KeyPlacement(topic, is_compacted, is_denied=bool(denials))
    placement = _infer_placement(topic, records, is_compacted=is_compacted)
    if placement.fit is None or placement.fit.is_certain:
        return placement
    # A leader omits a large batch unless it comes first in the fetch, and a key or two can fit by chance.
    answered = {
        one for led, block in zip(requests, blocks, strict=True) if block is not UNKNOWN for one in led
    }
    omitted = sorted(answered - {record.partition for record in records})
    blocks = await best_effort_each(read, [[one] for one in omitted], within_s=within_s)
    records += (record for block in blocks if block is not UNKNOWN for record in block)
    return _infer_placement(topic, records, is_compacted=is_compacted)


def _infer_placement(
    topic: TopicDescription, records: Iterable[Record], *, is_compacted: bool | None
) -> KeyPlacement:
    newest = sorted(records, key=lambda record: record.timestamp, reverse=True)
    # Tombstones may come from an earlier attempt with the wrong partitioner, so they are the last resort.
    samples = sampled_keys(record for record in newest if record.value is not None) or sampled_keys(newest)
    count = len(topic.partitions)
    if (fit := best_fit(samples, count)) is None:
        return KeyPlacement(topic, is_compacted, samples)
    moved = {key: at for key, at in samples.items() if partition_for_key(fit.partitioner, key, count) != at}
    return KeyPlacement(topic, is_compacted, samples, fit, moved=moved)


def _by_leader(topic: str, partitions: Iterable[int], leaders: LeaderMap) -> Iterable[list[int]]:
    """Group partitions into one request for each leader, so that a hung leader hides only its own."""
    groups: defaultdict[int | None, list[int]] = defaultdict(list)
    for partition in partitions:
        groups[leaders.leader((topic, partition))].append(partition)
    return groups.values()


async def _read_spans(
    admin: BrokerAdmin, topic: TopicDescription, leaders: LeaderMap, within_s: float
) -> dict[int, range]:
    """Return the committed offsets of the partitions whose leaders respond."""
    online = sorted({*range(len(topic.partitions))} - {*topic.leaderless})
    responses = await best_effort_each(
        lambda led: admin.client.offset_ranges(
            [(topic.name, one) for one in led], leaders, read_committed=True
        ),
        _by_leader(topic.name, online, leaders),
        within_s=within_s,
    )
    return {
        index: range(offsets.first, offsets.end)
        for response in responses
        if response is not UNKNOWN
        for (_, index), offsets in response.items()
        if isinstance(offsets, OffsetRange)
    }
