"""A journal of the dead letters that were sent back, stored beside the audit log because ktui commits no offsets.

The file has one JSON object per line. Before a batch's transaction is committed, the batch is written and
synced to disk, with the location of one of its records in the target topic. The next line records the outcome.
If that line is missing, the outcome is read from the target topic.

Format 2 adds "targets" to each batch: `[topic, count]` pairs that cover its dead letters in order. A batch
without that key is in format 1, and its dead letters count as sent to an unknown topic. The optional key
"receipts" has `[receipt, count]` pairs in the same order. Older releases ignore it.
"""

import contextlib
import json
import os
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from enum import Enum
from hashlib import sha256
from itertools import groupby, zip_longest
from pathlib import Path
from typing import Any, Final, NamedTuple

from ktui.adapters.client.reader import OffsetOutOfRangeError
from ktui.adapters.common.atomic_file import write_atomically
from ktui.adapters.common.errors import AuthorizationError, ConfigError
from ktui.adapters.common.file_lock import lock_now
from ktui.adapters.common.state_directory import (
    make_private_directory,
)
from ktui.adapters.dlq.dead_letter import RecordId
from ktui.adapters.dlq.receipts import NO_RECEIPT, Receipt
from ktui.adapters.dlq.topic_log import TopicAccess, TopicLog
from ktui.frozen import frozen

_DIRECTORY: Final = "sent-back"
_NAME_LENGTH: Final = 100


class ProducedRecordLocation(NamedTuple):
    """The location and producer ID of one record of a transaction in the target topic."""

    topic: str
    partition: int
    offset: int
    producer_id: int


@frozen
class JournalBatch:
    """A group of dead letters that are sent back together."""

    record_ids: tuple[RecordId, ...]
    written: ProducedRecordLocation | None = None
    """The location of one record of the batch, or None if it was sent without a transaction."""
    targets: tuple[str, ...] = ()
    """The target topic of each letter; empty if the journal did not record them."""
    receipts: tuple[Receipt, ...] = ()


class BatchOutcome(Enum):
    """The outcome of a sent batch, as read from the target topic."""

    COMMITTED = "committed"
    ABORTED = "aborted"
    OPEN = "its transaction, or an older one in the same partition, is still open"
    UNKNOWN = "it was sent without a transaction, or its records cannot be read from the target topic"


@dataclass
class JournalState:
    """The contents of a topic's journal: the dead letters sent back, and any batch that is still pending."""

    record_ids: set[RecordId] = field(default_factory=set)
    last: JournalBatch | None = None
    """The batch whose outcome the journal does not record."""
    by_target: dict[str | None, set[RecordId]] = field(default_factory=dict)
    """The sent dead letters by target topic. The key is None if the journal did not record the topic."""
    _receipts: dict[tuple[str | None, RecordId], Receipt] = field(default_factory=dict)

    def receipt(self, target: str | None, record_id: RecordId) -> Receipt:
        """Return the receipt for a dead letter's latest delivery to a target."""
        return self._receipts.get((target, record_id), NO_RECEIPT)

    def mark_lost(self, lost: Mapping[tuple[str, RecordId], Receipt]) -> None:
        """Mark these deliveries as lost, unless another run has repeated them in the meantime."""
        for key, receipt in lost.items():
            if self.receipt(*key) == receipt:
                self._receipts[key] = receipt._replace(is_lost=True)

    def resolve_pending(self, *, is_stored: bool) -> None:
        """Clear the pending batch, first marking its dead letters as sent if `is_stored` is true."""
        if self.last is not None and is_stored:
            self.record_ids.update(self.last.record_ids)
            for record_id, target, receipt in zip_longest(
                self.last.record_ids, self.last.targets, self.last.receipts
            ):
                self.by_target.setdefault(target, set()).add(record_id)
                self._receipts[target, record_id] = receipt or NO_RECEIPT
        self.last = None


def journal_path(state_directory: Path, cluster_id: str | None, topic: str, topic_id: bytes | None) -> Path:
    """Return the path of a topic's journal. Each cluster, and each recreation of the topic, gets its own file."""
    digest = sha256(repr((cluster_id, topic, topic_id)).encode()).hexdigest()[:16]
    return state_directory / _DIRECTORY / f"{topic[:_NAME_LENGTH]}-{digest}.jsonl"


def read_journal(path: Path) -> JournalState:
    """Load a journal file, or return an empty state if it does not exist.

    Raises ConfigError if the file is unreadable or damaged, because it is then unknown what was sent.
    """
    sent = JournalState()
    try:
        *lines, _incomplete = path.read_bytes().split(b"\n")
    except FileNotFoundError:
        return sent
    except OSError as error:
        raise ConfigError(f"Cannot read the send-back journal {path}: {error.strerror}.") from None
    for number, line in enumerate(lines, 1):
        try:
            _apply_entry(sent, json.loads(line))
        except ValueError, TypeError, KeyError:
            raise ConfigError(
                f"Cannot read the send-back journal {path}: line {number} is damaged. "
                "Repair that line or delete the file. Without the file, ktui sends every dead letter again."
            ) from None
    return sent


def _apply_entry(sent: JournalState, entry: Mapping[str, Any]) -> None:
    """Update the journal state with one entry, which either begins a batch or records its outcome."""
    if "stored" in entry:
        sent.resolve_pending(is_stored=bool(entry["stored"]))
        return
    record_ids = tuple(
        (int(partition), int(offset), int(timestamp)) for partition, offset, timestamp in entry["letters"]
    )
    targets = tuple(map(str, _expand_runs(entry.get("targets", ()), len(record_ids))))
    runs = [
        (Receipt(topic_id, int(partition), int(offset), *rest), count)
        for (topic_id, partition, offset, *rest), count in entry.get("receipts", ())
    ]
    sent.last = JournalBatch(
        record_ids,
        entry["written"] and _parse_location(entry["written"]),
        targets,
        _expand_runs(runs, len(record_ids)),
    )


def _expand_runs(runs: Sequence[tuple[Any, int]], length: int) -> tuple[Any, ...]:
    """Expand `[value, count]` pairs. Raises ValueError if there are pairs that do not add up to `length`."""
    if runs and (sum(count for _, count in runs) != length or min(count for _, count in runs) < 1):
        raise ValueError("the counts do not match the number of dead letters")
    return tuple(value for value, count in runs for _ in range(count))


async def check_batch_outcome(brokers: TopicAccess, batch: JournalBatch) -> BatchOutcome:
    """Read the target topic to determine a batch's outcome, as a read_committed consumer would see it.

    Raises AdapterError if the request fails.
    """
    try:
        topic = batch.written and await brokers.topic(batch.written.topic)
    except AuthorizationError:
        return BatchOutcome.UNKNOWN
    if batch.written is None or topic is None or batch.written.partition >= len(topic.partitions):
        return BatchOutcome.UNKNOWN
    _, partition, offset, producer_id = batch.written
    try:
        fetched = await TopicLog(brokers, topic).reader.fetch(partition, offset, 1)
    except AuthorizationError, OffsetOutOfRangeError:
        return BatchOutcome.UNKNOWN
    if fetched.header.last_stable <= offset:
        return BatchOutcome.OPEN
    for first in fetched.batches[:1]:
        # Compaction removes aborted records, but also committed ones.
        if (first.base_offset, first.producer_id) == (offset, producer_id) and first.records:
            return BatchOutcome.COMMITTED if first in fetched.visible else BatchOutcome.ABORTED
    return BatchOutcome.UNKNOWN


class Journal:
    """A writer for a topic's send-back journal, for use by the one process that is sending.

    Its methods block until the data is on disk, and raise OSError on failure.
    """

    def __init__(self, path: Path) -> None:
        self._path = path
        self.sent = read_journal(path)

    @staticmethod
    @contextlib.contextmanager
    def lock(path: Path) -> Iterator[None]:
        """Hold an exclusive lock on the journal. Raises BlockingIOError if another process is sending from this
        topic.
        """
        make_private_directory(path.parent)
        with path.with_suffix(".lock").open("w") as file:
            lock_now(file.fileno())
            yield

    def compact(self, firsts: Mapping[int, int]) -> None:
        """Rewrite the journal atomically, dropping any incomplete line and the dead letters before the offsets
        in `firsts`.
        """
        self.sent.record_ids = {
            record_id for record_id in self.sent.record_ids if record_id[1] >= firsts.get(record_id[0], 0)
        }
        entries: list[Mapping[str, object]] = []
        for target, record_ids in self.sent.by_target.items():
            record_ids.intersection_update(self.sent.record_ids)
            targets = () if target is None else (target,) * len(record_ids)
            if record_ids:
                receipts = {each_id: self.sent.receipt(target, each_id) for each_id in record_ids}
                ordered = tuple(sorted(record_ids, key=lambda each_id: (receipts[each_id].nonce, each_id)))
                batch = JournalBatch(ordered, None, targets, tuple(receipts[each_id] for each_id in ordered))
                entries += [_serialize_batch(batch), {"stored": True}]
        if self.sent.last is not None:
            entries.append(_serialize_batch(self.sent.last))
        write_atomically(self._path, _json_lines(entries))

    def begin(self, batch: JournalBatch) -> None:
        """Record a batch as pending, before its outcome is known."""
        _append_entry(self._path, _serialize_batch(batch))
        self.sent.last = batch

    def end(self, *, is_stored: bool) -> None:
        """Record whether the pending batch was stored."""
        self.sent.resolve_pending(is_stored=is_stored)
        _append_entry(self._path, {"stored": is_stored})


def _parse_location(stored: Mapping[str, Any]) -> ProducedRecordLocation:
    return ProducedRecordLocation(
        stored["topic"], stored["partition"], stored["offset"], stored["producer_id"]
    )


def _serialize_batch(batch: JournalBatch) -> dict[str, object]:
    """Convert a batch to its JSON journal entry."""
    written = batch.written
    return {
        "letters": batch.record_ids,
        "written": written
        and {
            "topic": written.topic,
            "partition": written.partition,
            "offset": written.offset,
            "producer_id": written.producer_id,
        },
        "targets": [(topic, len(list(run))) for topic, run in groupby(batch.targets)],
        "receipts": [(receipt, len(list(run))) for receipt, run in groupby(batch.receipts)],
    }


def _append_entry(path: Path, entry: Mapping[str, object]) -> None:
    """Append an entry to a file and sync it to disk."""
    with path.open("ab") as file:
        file.write(_json_lines([entry]))
        file.flush()
        os.fsync(file.fileno())


def _json_lines(entries: Iterable[Mapping[str, object]]) -> bytes:
    return "".join(json.dumps(entry, separators=(",", ":")) + "\n" for entry in entries).encode()
