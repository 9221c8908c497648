"""Copies the committed records of a topic into a backup file, and notes the offsets that could not be read."""

import asyncio
from collections import Counter, deque
from collections.abc import Mapping, Sequence
from typing import Final

from ktui.adapters.client.batches.compiled_reader import iter_record_chunks
from ktui.adapters.client.batches.record_batch import RecordBatch
from ktui.adapters.client.fetching.account import account_for_offsets
from ktui.adapters.client.fetching.failures import TRUNCATED_SEGMENT_HINT
from ktui.adapters.client.fetching.record_set import offsets_of, overlap
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.reader import OffsetOutOfRangeError, PartitionReader, RecordSet
from ktui.adapters.client.types import OffsetSpec
from ktui.adapters.common.backoff import Attempts
from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.common.errors import (
    AdapterError,
    ConnectionLostError,
    GuardError,
    NoResponseError,
    ProtocolError,
    RequestError,
)
from ktui.adapters.common.masking import Masks
from ktui.adapters.common.offset_account import OffsetAccount
from ktui.adapters.records.reading.budget import BandwidthLimiter
from ktui.adapters.topics.backups.file_format import Gap, PartitionRange, Trailer
from ktui.adapters.topics.backups.file_writer import BackupWriter
from ktui.adapters.topics.backups.first_records import RecordMark
from ktui.adapters.topics.backups.verification import Progress

_PARTITIONS_PER_FETCH: Final = 16
_PARTITION_BYTES: Final = 1 << 20
_STALL_PAUSE_S: Final = 0.2
_MAX_EXTRA_PASSES: Final = 8
_OUTRUN: Final = (
    "keys may be missing, because compaction replaces records faster than the backup reads them; raise the rate "
    "limit or min.compaction.lag.ms"
)
_CODECS: Final = ("uncompressed", "gzip", "snappy", "lz4", "zstd")


def reject_masked(masks: Masks, topic: str, headers: Sequence[tuple[str, bytes | None]] = ()) -> None:
    """Raise GuardError if a mask applies to the topic, or to a dead-letter record with these headers."""
    if any(masks.rules_for(topic, part, headers) for part in RecordPart):
        raise GuardError(
            "masked",
            f"The profile masks records of {topic}, and a backup would reveal them. Use a profile without `masks`.",
        )


def _is_topic_gone(result: RecordSet | AdapterError) -> bool:
    """Return whether a fetch failed and the metadata then confirmed that the topic no longer exists."""
    return (
        isinstance(result, RequestError)
        and result.code == ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
        and not result.is_retriable
    )


class Download:
    """The copying of the offset ranges of a topic's partitions."""

    def __init__(
        self, reader: PartitionReader, ranges: Sequence[PartitionRange], writer: BackupWriter, masks: Masks
    ) -> None:
        self._reader = reader
        self._writer = writer
        self._masks = masks
        self._positions = [one.start for one in ranges]
        self._start_total = sum(self._positions)
        self._ends = [one.end for one in ranges]
        self._counts = [0] * len(ranges)
        self._source_bytes = [0] * len(ranges)
        self._codec_bytes: Counter[int] = Counter({0: 0})
        self.gaps: list[Gap] = []
        self.offsets = [OffsetAccount()] * len(ranges)
        self.skipped_at_ends: Counter[int] = Counter()
        """By partition, the offsets that count as compacted only because the fetches for them stayed empty."""
        self.log_bytes = [0] * len(ranges)
        """The size of each partition's verified batches, including markers and aborted transactions."""
        self.first_records: dict[int, RecordMark] = {}
        """The first record that was copied from each partition."""

    async def run(self, limiter: BandwidthLimiter, stall_s: float, progress: Progress) -> None:
        """Copy all records. Raises OSError, or AdapterError, also if nothing arrives for `stall_s`.

        The partitions take turns, so that the oldest records of each are saved before retention reaches them.
        """
        total = sum(self._ends) - self._start_total
        queue = deque(index for index, end in enumerate(self._ends) if self._positions[index] < end)
        stall: Attempts | None = None
        partition_bytes = min(_PARTITION_BYTES, limiter.partition_bytes)
        while queue:
            await limiter.ready()
            turn = [queue.popleft() for _ in range(min(len(queue), _PARTITIONS_PER_FETCH))]
            offsets = {index: self._positions[index] for index in turn}
            await self._store(
                await self._reader.fetch_many(offsets, partition_bytes, limiter.fetch_bytes), limiter
            )
            # Partitions that did not fit into the response go first next time.
            turn.sort(key=lambda index: self._positions[index] > offsets[index])
            queue.extend(index for index in turn if self._positions[index] < self._ends[index])
            progress(total - self._remaining(), total)
            if any(self._positions[index] > offset for index, offset in offsets.items()):
                stall = None
                continue
            stall = stall or Attempts(
                stall_s, _STALL_PAUSE_S
            )  # A new leader's high watermark can lag briefly.
            if not await stall.pause():
                where = f"offset {offsets[turn[0]]:,} of partition {turn[0]}"
                raise NoResponseError(f"the broker returned no records for {where} within {stall_s:g}s")

    async def follow_compaction(self, limiter: BandwidthLimiter, stall_s: float, progress: Progress) -> None:
        """After `run`, continue until no key can be missing. Raises the same errors.

        Compaction may have removed a record that was still unread, for a newer one beyond the end. That record was
        in the log by the time the hole was read. So a partition is whole once it has not grown since a pass, or a
        pass meets no hole. The active segment is never compacted, so a busy topic usually takes one short pass.
        """
        holes_before = [0] * len(self._ends)
        for passes_left in reversed(range(_MAX_EXTRA_PASSES + 1)):
            holes = [account.compacted for account in self.offsets]
            incomplete = {gap.partition for gap in self.gaps}
            doubtful = [n for n, count in enumerate(holes) if count > holes_before[n] and n not in incomplete]
            if not doubtful:
                return
            holes_before = holes
            for index, end in (await self._reader.list_offsets(doubtful, OffsetSpec.LATEST)).items():
                known_end = self._ends[index]
                if isinstance(end, AdapterError):
                    reason = f"keys may be missing, because the end after compaction is unknown: {end}"
                    self.gaps.append(Gap(index, known_end, known_end + 1, reason))
                elif end > known_end and not passes_left:
                    self.gaps.append(Gap(index, known_end, end, _OUTRUN))
                else:
                    self._ends[index] = max(known_end, end)
            await self.run(limiter, stall_s, progress)

    @property
    def ends(self) -> list[int]:
        return list(self._ends)

    def trailer(self, notes: list[str], final_ends: list[int] | None) -> Trailer:
        """Return the results of the download."""
        ((codec, _),) = self._codec_bytes.most_common(1)
        return Trailer(
            self._counts, self._source_bytes, _CODECS[codec], self.gaps, notes, final_ends=final_ends
        )

    @property
    def sizes_to_check(self) -> dict[int, int]:
        """The bytes read from each partition that has holes but no known gap."""
        incomplete = {gap.partition for gap in self.gaps}
        return {
            index: size
            for index, size in enumerate(self.log_bytes)
            if self.offsets[index].compacted and index not in incomplete
        }

    def _remaining(self) -> int:
        return sum(self._ends) - sum(self._positions)

    async def _store(
        self, results: Mapping[int, RecordSet | AdapterError], limiter: BandwidthLimiter
    ) -> None:
        for partition, result in results.items():
            if isinstance(result, OffsetOutOfRangeError):
                await self._skip_missing(partition)
            elif _is_topic_gone(result) and any(self._counts):
                # The records that were read so far may now be the only copy, so the file is kept.
                self._add_gap(partition, self._ends[partition], "the topic was deleted during the backup")
            elif isinstance(result, ConnectionLostError):
                # The retries are over, so another backup would probably get no further.
                reason = f"{str(result).rstrip('.')}; {TRUNCATED_SEGMENT_HINT}"
                self._add_gap(partition, self._ends[partition], reason)
            elif isinstance(result, AdapterError):
                raise result
            else:
                limiter.spend(result.header.end - result.header.start + result.probed_bytes)
                await asyncio.to_thread(self._write_record_set, partition, result)

    async def _skip_missing(self, partition: int) -> None:
        """Note the offsets that the partition no longer has, and continue after them."""
        current = await self._reader.range_of(partition)
        if current.offsets.start > self._positions[partition]:
            self._add_gap(partition, current.offsets.start, "deleted during the backup")
        else:
            self._add_gap(partition, self._ends[partition], "the log was truncated during the backup")

    def _write_record_set(self, partition: int, fetched: RecordSet) -> None:
        end = self._ends[partition]
        before = self._counts[partition]
        gaps = [
            Gap(partition, one.offsets.start, one.offsets.stop, one.reason)
            for one in fetched.damage_before(end)
        ]
        for batch in fetched.visible:
            if batch.base_offset >= end:
                break
            try:
                self._write_batch(partition, fetched.data, batch)
            except ProtocolError as error:
                offsets = overlap(offsets_of(batch), fetched.covered(end))
                gaps.append(Gap(partition, offsets.start, offsets.stop, str(error)))
        account = account_for_offsets(fetched, end).after_reading(self._counts[partition] - before)
        if account.unreadable and not gaps:
            offsets = fetched.covered(end)
            gaps.append(
                Gap(partition, offsets.start, offsets.stop, "records lie outside their batch's offsets")
            )
        self.offsets[partition] = self.offsets[partition].plus(account)
        if fetched.is_gap:
            self.skipped_at_ends[partition] += account.compacted
        self.log_bytes[partition] += sum(batch.end - batch.start for batch in fetched.batches)
        self.gaps += sorted(gaps, key=lambda gap: gap.start)
        self._advance(partition, fetched.next_offset)

    def _write_batch(self, partition: int, data: bytes, batch: RecordBatch) -> None:
        """Write the records of a batch that are in range. Raises ProtocolError if the batch is corrupt."""
        start = self._positions[partition]
        end = self._ends[partition]
        for chunk in iter_record_chunks(data, batch):
            records = [record for record in chunk if start <= record.offset < end]
            for record in records if self._masks.rules else ():
                reject_masked(self._masks, self._reader.topic.name, record.headers)
            if records and partition not in self.first_records:
                self.first_records[partition] = RecordMark.of(records[0])
            self._writer.write(partition, records)
            self._counts[partition] += len(records)
        self._source_bytes[partition] += batch.end - batch.start
        self._codec_bytes[batch.codec] += batch.end - batch.start

    def _add_gap(self, partition: int, end: int, reason: str) -> None:
        start = self._positions[partition]
        self._advance(partition, end)
        self.gaps.append(Gap(partition, start, self._positions[partition], reason))

    def _advance(self, partition: int, offset: int) -> None:
        self._positions[partition] = min(self._ends[partition], max(self._positions[partition], offset))
