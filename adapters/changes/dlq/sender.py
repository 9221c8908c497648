"""Sends the dead letters of a plan: first one trial record per cause, then the rest in rate-limited batches.

The dead-letter topic is watched for the return of each trial record.
"""

import asyncio
import time
from collections import Counter
from collections.abc import Callable, Collection, Mapping, Sequence
from functools import partial
from threading import Event
from typing import Final

from ktui.adapters.changes.dlq.delivery import Delivery, deliver
from ktui.adapters.changes.dlq.selection import (
    OutgoingRecord,
    SendBack,
    SendBackSelection,
    prepare_outgoing,
)
from ktui.adapters.changes.evidence import with_message
from ktui.adapters.changes.operation import ApplyContext
from ktui.adapters.changes.optional_reads import BEST_EFFORT_TIMEOUT_S, best_effort
from ktui.adapters.changes.topic_checks import require_topic
from ktui.adapters.client.producer import Producer
from ktui.adapters.client.protocol.error_codes import ErrorCode, error_for_code
from ktui.adapters.common.concurrency import shielded
from ktui.adapters.common.errors import (
    AdapterError,
    ConfigError,
    NoResponseError,
    RequestError,
    UnknownOutcomeError,
)
from ktui.adapters.common.formats import counted
from ktui.adapters.dlq.dead_letter import (
    SENT_BACK_HEADER,
    DeadLetter,
    FailureCause,
    RecordId,
    parse_dead_letter,
)
from ktui.adapters.dlq.journal import (
    BatchOutcome,
    Journal,
    JournalBatch,
    ProducedRecordLocation,
    check_batch_outcome,
)
from ktui.adapters.dlq.originals import OriginalFetcher
from ktui.adapters.dlq.own_runs import note_run
from ktui.adapters.dlq.receipts import Receipt
from ktui.adapters.dlq.topic_log import TopicLog
from ktui.adapters.records.reading.partition_cursor import format_partitions
from ktui.adapters.records.writing.record_sizes import JAVA_LIMIT

_POLL_INTERVAL_S: Final = 0.25
_MAX_BATCH_RECORDS: Final = 500
_BATCHES_PER_SECOND: Final = 4
"""Each second's records are divided into this many batches, which keeps bursts and an aborted batch small."""
_MAX_LISTED_RECORDS: Final = 5
RESUME_HINT: Final = "Run the same command again to send the rest."
_NO_COORDINATOR_HINT: Final = (
    "Try again when all brokers are up, or use --no-transactions. Without transactions, an interrupted run "
    "may send records twice."
)


class TrialWatch:
    """A watcher that reads new records in a dead-letter topic to see whether a trial record fails again.

    A trial passes only if every record that arrived in time was read.
    """

    def __init__(self, context: ApplyContext, log: TopicLog, positions: dict[int, int]) -> None:
        self._context = context
        self._log = log
        self._positions = positions
        self._unwatched = dict(log.faults)
        """The error for each partition whose end offset was unknown at the start.

        New records in these partitions cannot be distinguished from old ones.
        """

    @classmethod
    async def start(cls, context: ApplyContext, topic: str, topic_id: bytes | None) -> TrialWatch:
        """Create a watcher that starts at the topic's current end offsets. Raises AdapterError."""
        log = TopicLog(context.admin, await require_topic(context.admin, topic, topic_id))
        return cls(context, log, {partition: span.stop for partition, span in (await log.spans()).items()})

    async def wait_for_return(
        self, is_return: Callable[[DeadLetter], bool], wait_s: float, stop: Event
    ) -> bool:
        """Return whether the trial record reappears within `wait_s`. Raises NoResponseError if that is unknown."""
        deadline = time.monotonic() + wait_s
        due: dict[int, int] | None = (
            None  # The high watermarks at the deadline, where a transaction was open.
        )
        while not stop.is_set():
            await asyncio.sleep(_POLL_INTERVAL_S)
            overdue_s = time.monotonic() - deadline
            try:
                if await asyncio.wait_for(self._poll(is_return), self._context.timeout_s):
                    return True
            except (AdapterError, TimeoutError) as error:
                if overdue_s >= 0:
                    raise _inconclusive_trial_error(
                        str(error) or f"{self._log.name} could not be read in time."
                    ) from None
            if overdue_s < 0:
                continue
            if due is None:
                due = {partition: offsets.stop for partition, offsets in self._log.held_back.items()}
            if all(self._positions.get(partition, end) >= end for partition, end in due.items()):
                self._check_nothing_was_missed()
                return False
            # A healthy transaction has ended by now.
            if overdue_s >= min(BEST_EFFORT_TIMEOUT_S, self._context.timeout_s):
                raise _inconclusive_trial_error(
                    f"an open transaction holds back the newest records of {self._log.name}."
                )
        return False

    def _check_nothing_was_missed(self) -> None:
        """Raise NoResponseError if the record may have arrived where it could not be seen."""
        if self._unwatched:
            partitions = sorted(self._unwatched)
            raise _inconclusive_trial_error(
                f"{format_partitions(partitions).lower()} of {self._log.name} "
                "could not be read when the trial started: "
                f"{self._unwatched[partitions[0]].text}"
            )
        if self._log.damage:
            raise _inconclusive_trial_error(" ".join(self._log.error_messages()))

    async def _poll(self, is_return: Callable[[DeadLetter], bool]) -> bool:
        """Read the new records, and return whether the trial record is among them."""
        log = self._log
        positions = self._positions
        log.faults.clear()
        spans = {
            index: range(positions[index], span.stop)
            for index, span in (await log.spans()).items()
            if index in positions
        }
        async for record in log.records(spans):
            if is_return(parse_dead_letter(record)):
                return True
        if log.faults.keys() & positions.keys():
            raise log.unread_error()
        positions.update({partition: span.stop for partition, span in spans.items()})
        return False


def _inconclusive_trial_error(reason: str) -> NoResponseError:
    """Return the error for a trial whose result cannot be determined."""
    return NoResponseError(f"Cannot tell if the first record failed again: {reason}")


def batch_length(rate: int) -> int:
    """Return the maximum number of records per batch at the given rate in records per second."""
    return max(1, min(_MAX_BATCH_RECORDS, rate // _BATCHES_PER_SECOND))


class DeadLetterSender:
    """A sender that performs one send-back run.

    It records its progress in the change's `tally`, which remains valid after an error.
    """

    def __init__(
        self, context: ApplyContext, change: SendBack, choice: SendBackSelection, journal: Journal
    ) -> None:
        self._context = context
        self._change = change
        self._choice = choice
        self._journal = journal
        self._tally = change.tally
        self._targets = {
            target.topic.name: (target.topic, target.largest_batch or JAVA_LIMIT)
            for target in choice.written_to
        }
        self._producer = Producer(
            context.admin.client,
            change.transactional_id if choice.in_transactions else None,
            timeout_s=context.timeout_s,
            retry_s=context.patience.wait_s,
        )
        self._max_batch_bytes = min(JAVA_LIMIT, *(limit for _, limit in self._targets.values()))
        self._rejected: dict[str, tuple[RequestError, list[RecordId]]] = {}
        self._buffer: list[OutgoingRecord] = []
        self._buffered_bytes = 0
        self._tried_causes: set[FailureCause] = set()
        self._next_send_at = 0.0
        self.due = len(choice.record_ids)
        """The number of planned dead letters that no other run has sent."""
        self.left: Counter[str] = Counter()
        """The number of planned dead letters that turned out not to be sendable, by reason."""
        self.notes: list[str] = []

    async def run(self) -> None:
        """Send all the planned dead letters that have not been sent yet.

        Raises UnknownOutcomeError if a batch may or may not have been stored, and another AdapterError for other
        failures.
        """
        admin = self._context.admin
        compact = partial(self._journal.compact, self._choice.firsts)
        await self._write_journal(compact)
        await self._start_producer()
        await self._resolve_interrupted_batch()
        if self._choice.lost:  # This run's records will fill the offsets whose absence shows the loss.
            self._journal.sent.mark_lost(self._choice.lost)
            await self._write_journal(compact)
        record_ids = self._choice.unsent(self._journal.sent)
        self.due = len(record_ids)
        log = TopicLog(admin, await require_topic(admin, self._change.topic, self._choice.topic_id))
        originals = OriginalFetcher(admin)
        async for record in log.records(_offset_ranges(record_ids)):
            if self._tally.stop.is_set():
                return
            dead_letter = parse_dead_letter(record)
            if dead_letter.id in record_ids and dead_letter.cause not in self._tally.came_back:
                prepared = await prepare_outgoing(self._change, self._choice, dead_letter, originals)
                if isinstance(prepared, str):
                    self.left[prepared] += 1
                else:
                    await self._enqueue(prepared)
        await self._flush()
        self._report_unsent()
        if self._tally.sent < self.due and log.error_messages():
            raise log.unread_error()

    async def _start_producer(self) -> None:
        """Start the producer, adding advice to the error if no transaction coordinator is available."""
        try:
            producer = await self._producer.start()
        except RequestError as error:
            if error.code != ErrorCode.COORDINATOR_NOT_AVAILABLE:
                raise
            raise error_for_code(error.code, f"{str(error).rstrip('.')}. {_NO_COORDINATOR_HINT}") from None
        if self._choice.in_transactions:
            await asyncio.to_thread(note_run, self._choice.journal, *producer)

    def _report_unsent(self) -> None:
        """Add a note for each reason why records were not sent. Raises RequestError if brokers rejected them all."""
        for reason, count in self.left.items():
            if reason in self._rejected:
                record_ids = self._rejected[reason][1]
                records = (
                    f"{counted(count, 'dead letter')} from {self._change.topic} "
                    f"({_format_positions(record_ids)})"
                )
                self.notes.append(f"The broker rejected {records}: {reason}.")
            else:
                self.notes.append(f"{counted(count, 'dead letter')} could not be sent: {reason}.")
        if self._rejected and not self._tally.sent:
            error, _ = next(iter(self._rejected.values()))
            raise error_for_code(error.code, " ".join(("Nothing was sent back.", *self.notes)))

    async def _resolve_interrupted_batch(self) -> None:
        """Find out whether an interrupted run's last batch was committed, and record the result in the journal.

        Raises NoResponseError if the transaction is still open, or the outcome is unknown and the plan did not
        warn about that.
        """
        last = self._journal.sent.last
        if last is None:
            return
        ending = await self._wait_for_transaction_end(last)
        was_warned = self._choice.broken_off == (len(last.record_ids), BatchOutcome.UNKNOWN)
        if ending is BatchOutcome.OPEN or (ending is BatchOutcome.UNKNOWN and not was_warned):
            batch = f"the previous run's last batch ({counted(len(last.record_ids), 'record')})"
            raise NoResponseError(
                f"Cannot determine whether {batch} was committed: {ending.value}. Try again."
            )
        await self._write_journal(partial(self._journal.end, is_stored=ending is BatchOutcome.COMMITTED))

    async def _wait_for_transaction_end(self, batch: JournalBatch) -> BatchOutcome:
        """Poll until a batch's transaction is no longer open or the wait times out, and return its state."""
        poll = partial(check_batch_outcome, self._context.admin, batch)
        return await self._context.patience.poll_until(poll, lambda ending: ending is not BatchOutcome.OPEN)

    async def _enqueue(self, prepared: OutgoingRecord) -> None:
        """Add a record to the batch and flush when it is full, or send the record alone as its cause's trial."""
        cause = prepared.dead_letter.cause
        is_worth_trying = self._choice.causes[cause] > 1 or self.due == 1
        if self._change.wait_s and is_worth_trying and cause not in self._tried_causes:
            self._tried_causes.add(cause)
            await self._flush()
            await self._send_trial(prepared)
            return
        if self._buffered_bytes + prepared.size > self._max_batch_bytes:
            await self._flush()
        self._buffer.append(prepared)
        self._buffered_bytes += prepared.size
        if len(self._buffer) >= batch_length(self._change.rate):
            await self._flush()

    async def _send_trial(self, prepared: OutgoingRecord) -> None:
        """Send one record, then watch the dead-letter topic for a while to see if it fails again."""
        watch = await TrialWatch.start(self._context, self._change.topic, self._choice.topic_id)
        self._buffer.append(prepared)
        written = await self._flush()
        if written is None:
            # If it was rejected, the next record is the trial.
            self._tried_causes.discard(prepared.dead_letter.cause)
            return
        wait_s = self._change.wait_s
        self._context.report_waiting(
            f"Sent the first record for cause {prepared.dead_letter.cause.id}. "
            f"Waiting {wait_s}s to see if it fails again."
        )
        if await watch.wait_for_return(
            lambda dead_letter: _is_trial_record(dead_letter, prepared, written), wait_s, self._tally.stop
        ):
            self._tally.came_back.append(prepared.dead_letter.cause)
        elif self.due == 1 and not self._tally.stop.is_set():
            self.notes.append(f"The record did not fail again within {wait_s}s.")

    async def _flush(self) -> ProducedRecordLocation | None:
        """Send the buffered records as soon as the rate allows. Return the first one's position, or None if
        none was stored.
        """
        batch = self._buffer
        self._buffer = []
        self._buffered_bytes = 0
        if batch:
            await asyncio.sleep(max(0.0, self._next_send_at - time.monotonic()))
            batch = await self._without_superseded(batch)
        if not batch or self._tally.stop.is_set():
            return None
        self._next_send_at = time.monotonic() + len(batch) / self._change.rate
        storing = asyncio.ensure_future(self._write_batch(batch))
        try:
            written = await shielded(storing)
        except asyncio.CancelledError:
            # An open transaction would block the target's consumers.
            await best_effort(storing, within_s=BEST_EFFORT_TIMEOUT_S)
            raise
        self._context.report_waiting(f"Sent back {self._tally.sent:,} of {self.due:,}.")
        return written

    async def _without_superseded(self, batch: Sequence[OutgoingRecord]) -> list[OutgoingRecord]:
        """Skip the records whose key has got a newer value since the plan, because a run can take an hour."""
        for topic in self._choice.newer_values.keys() & {item.topic for item in batch}:
            await self._choice.newer_values[topic].catch_up(self._context.admin.client)
        reasons = [self._choice.reason_to_keep_newer(item) for item in batch]
        self.left.update(filter(None, reasons))
        return [item for item, reason in zip(batch, reasons, strict=True) if reason is None]

    async def _write_batch(self, batch: Sequence[OutgoingRecord]) -> ProducedRecordLocation | None:
        """Write a batch, count its rejected records and return the position of the first stored record."""
        is_plain = self._producer.transactional_id is None
        delivery = await (self._write_without_transaction if is_plain else self._write_in_transaction)(batch)
        for item, error in delivery.rejected:
            self.left[str(error)] += 1
            self._rejected.setdefault(str(error), (error, []))[1].append(item.dead_letter.id)
        return delivery.written

    async def _write_without_transaction(self, batch: Sequence[OutgoingRecord]) -> Delivery:
        """Write a batch without a transaction and record it in the journal."""
        await self._write_journal(partial(self._journal.begin, _journal_batch(batch)))
        delivery = await deliver(self._producer, batch, self._targets)
        self._tally.sent += len(delivery.stored)
        stored = _journal_batch(delivery.stored, receipts=delivery.receipts)
        await self._write_journal(partial(self._journal.begin, stored))  # It replaces the entry above.
        await self._write_journal(partial(self._journal.end, is_stored=True))
        if delivery.failure is None:
            return delivery
        if not delivery.uncertain:
            raise _error_with_position(*delivery.failure)
        await self._write_journal(partial(self._journal.begin, _journal_batch(delivery.uncertain)))
        advice = "Run the same command again to resend that batch and the rest."
        raise _unknown_outcome_error(delivery.failure[1], delivery.uncertain, advice)

    async def _write_in_transaction(self, batch: Sequence[OutgoingRecord]) -> Delivery:
        """Write and commit a batch as one transaction, with journal entries before and after the commit."""
        try:
            delivery = await deliver(self._producer, batch, self._targets)
            if delivery.failure is not None:
                raise _error_with_position(*delivery.failure)
            if not delivery.stored:
                await self._producer.abort()
                return delivery
            entry = _journal_batch(delivery.stored, delivery.written, delivery.receipts)
            await self._write_journal(partial(self._journal.begin, entry))
        except AdapterError:
            await self._producer.abort()
            raise
        try:
            await self._producer.commit()
        except AdapterError as error:
            within_s = self._context.patience.wait_s + self._context.timeout_s
            ending = await best_effort(self._wait_for_transaction_end(entry), within_s=within_s)
            if ending is BatchOutcome.ABORTED:
                raise
            if ending is not BatchOutcome.COMMITTED:
                advice = "Run the same command again to check that batch and continue."
                raise _unknown_outcome_error(error, delivery.stored, advice) from None
        self._tally.sent += len(delivery.stored)
        await self._write_journal(partial(self._journal.end, is_stored=True))
        return delivery

    async def _write_journal(self, write: Callable[[], None]) -> None:
        """Run a journal write in a thread. Raises ConfigError if it fails."""
        try:
            await asyncio.to_thread(write)
        except OSError as error:
            raise ConfigError(f"Cannot write the journal {self._choice.journal}: {error.strerror}.") from None


def _journal_batch(
    batch: Sequence[OutgoingRecord],
    written: ProducedRecordLocation | None = None,
    receipts: Sequence[Receipt] = (),
) -> JournalBatch:
    """Return the journal entry for a batch of records."""
    return JournalBatch(
        tuple(item.dead_letter.id for item in batch),
        written,
        tuple(item.topic for item in batch),
        tuple(receipts),
    )


def _unknown_outcome_error(
    error: AdapterError, batch: Sequence[OutgoingRecord], advice: str
) -> UnknownOutcomeError:
    """Return the error for a batch that may or may not have been stored."""
    last = f"the last batch ({counted(len(batch), 'record')})"
    return UnknownOutcomeError(f"{str(error).rstrip('.')}. It is unknown whether {last} was stored. {advice}")


def _error_with_position(failed: OutgoingRecord, error: AdapterError) -> AdapterError:
    """Return the error, with the record's position if a broker rejected it."""
    if not isinstance(error, RequestError):
        return error
    message = f"Cannot send back the dead letter at {_format_positions([failed.dead_letter.id])}: {error}"
    return with_message(error, message)


def _format_positions(record_ids: Sequence[RecordId]) -> str:
    """List the partitions and offsets of the first few dead letters."""
    named = [
        f"partition {partition}, offset {offset}" for partition, offset, _ in record_ids[:_MAX_LISTED_RECORDS]
    ]
    more = len(record_ids) - len(named)
    return "; ".join(named) + (f"; and {more:,} more" if more else "")


def _offset_ranges(record_ids: Collection[RecordId]) -> Mapping[int, range]:
    """Return the smallest offset range in each partition that covers the given dead letters."""
    spans: dict[int, range] = {}
    for partition, offset, _ in record_ids:
        known = spans.get(partition, range(offset, offset + 1))
        spans[partition] = range(min(known.start, offset), max(known.stop, offset + 1))
    return spans


def _is_trial_record(
    dead_letter: DeadLetter, prepared: OutgoingRecord, written: ProducedRecordLocation
) -> bool:
    """Return whether a new dead letter is the trial record that failed again.

    It is matched by the origin in its headers, or by key and value if the headers give no offset.
    """
    if dead_letter.origin is not None and dead_letter.origin.offset is not None:
        return dead_letter.origin == written[:3]
    record = dead_letter.record
    has_count = any(name == SENT_BACK_HEADER for name, _ in record.headers)
    return has_count and (record.key, record.value) == (prepared.record.key, prepared.record.value)
