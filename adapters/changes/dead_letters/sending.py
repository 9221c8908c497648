"""Sends the dead letters of a plan: first one trial record per cause, then the rest in rate-limited batches."""

from __future__ import annotations

import asyncio
import time
from collections import Counter
from collections.abc import Callable, Collection, Mapping, Sequence
from functools import partial
from typing import Final

from ktui.adapters.changes.dead_letters.choice import Choice, Outgoing, SendBack, outgoing
from ktui.adapters.changes.dead_letters.delivery import Delivery, deliver
from ktui.adapters.changes.dead_letters.trial import TrialWatch
from ktui.adapters.changes.extras import WITHIN_S, best_effort
from ktui.adapters.changes.operation import ApplyContext
from ktui.adapters.changes.topic_checks import counted, topic_there
from ktui.adapters.client.producer import Producer
from ktui.adapters.client.protocol.error_codes import ErrorCode, refusal
from ktui.adapters.common.errors import (
    AdapterError,
    ConfigError,
    NoResponseError,
    RequestError,
    UnknownOutcome,
)
from ktui.adapters.dead_letters.journal import Batch, Ending, Journal, Written, ending_of
from ktui.adapters.dead_letters.letter import SENT_BACK, Cause, Letter, LetterId, letter_of
from ktui.adapters.dead_letters.originals import Originals
from ktui.adapters.dead_letters.topic_log import TopicLog
from ktui.adapters.records.writing.record_sizes import JAVA_LIMIT

_MOST_IN_BATCH: Final = 500
_BATCHES_A_SECOND: Final = 4
_NAMED_RECORDS: Final = 5
GOES_ON: Final = "Run the same command again to send the rest."
_NO_COORDINATOR: Final = (
    "Try again when all brokers are up, or use --no-transactions, in which case an interrupted run may send "
    "records twice."
)


def batch_length(rate: int) -> int:
    """Return the maximum number of records per batch at the given rate in records per second."""
    return max(1, min(_MOST_IN_BATCH, rate // _BATCHES_A_SECOND))


class Sending:
    """A sender that performs one send-back run.

    It records its progress in the change's `tally`, which remains valid after an error.
    """

    def __init__(self, context: ApplyContext, change: SendBack, choice: Choice, journal: Journal) -> None:
        self._context, self._change, self._choice, self._journal = context, change, choice, journal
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
        self._most_bytes = min(JAVA_LIMIT, *(limit for _, limit in self._targets.values()))
        self._rejected: dict[str, tuple[RequestError, list[LetterId]]] = {}
        self._waiting: list[Outgoing] = []
        self._waiting_bytes = 0
        self._tried: set[Cause] = set()
        self._next_at = 0.0
        self.due = len(choice.letters)
        """The number of planned dead letters that no other run has sent."""
        self.left: Counter[str] = Counter()
        """The number of planned dead letters that turned out not to be sendable, by reason."""
        self.notes: list[str] = []

    async def run(self) -> None:
        """Send all the planned dead letters that have not been sent yet.

        Raises UnknownOutcome if a batch may or may not have been stored, and another AdapterError for other
        failures.
        """
        admin = self._context.admin
        await self._note(partial(self._journal.renew, self._choice.firsts))
        await self._start_producer()
        await self._settle_last()
        letters = self._choice.unsent(self._journal.sent)
        self.due = len(letters)
        log = TopicLog(admin, await topic_there(admin, self._change.topic, self._choice.topic_id))
        originals = Originals(admin)
        async for record in log.records(_spans_of(letters)):
            if self._tally.stop.is_set():
                return
            letter = letter_of(record)
            if letter.id in letters and letter.cause not in self._tally.came_back:
                made = await outgoing(self._change, self._choice, letter, originals)
                if isinstance(made, str):
                    self.left[made] += 1
                else:
                    await self._take(made)
        await self._flush()
        self._report_unsent()
        if self._tally.sent < self.due and (faults := log.fault_sentences()):
            raise NoResponseError(" ".join(faults))

    async def _start_producer(self) -> None:
        """Start the producer, adding advice to the error if no transaction coordinator is available."""
        try:
            await self._producer.start()
        except RequestError as error:
            if error.code != ErrorCode.COORDINATOR_NOT_AVAILABLE:
                raise
            raise refusal(error.code, f"{str(error).rstrip('.')}. {_NO_COORDINATOR}") from None

    def _report_unsent(self) -> None:
        """Add a note for each reason why records were not sent. Raises RequestError if brokers rejected them all."""
        for why, count in self.left.items():
            if why in self._rejected:
                letters = self._rejected[why][1]
                which = f"{counted(count, 'dead letter')} from {self._change.topic} ({_positions(letters)})"
                self.notes.append(f"The broker rejected {which}: {why}.")
            else:
                self.notes.append(f"{counted(count, 'dead letter')} could not be sent: {why}.")
        if self._rejected and not self._tally.sent:
            error, _ = next(iter(self._rejected.values()))
            raise refusal(error.code, " ".join(("Nothing was sent back.", *self.notes)))

    async def _settle_last(self) -> None:
        """Find out whether an interrupted run's last batch was committed, and record the result in the journal.

        Raises NoResponseError if the transaction is still open, or the outcome is unknown and the plan did not
        warn about that.
        """
        last = self._journal.sent.last
        if last is None:
            return
        ending = await self._ending_of(last)
        was_told = self._choice.broken_off == (len(last.letters), Ending.UNTOLD)
        if ending is Ending.OPEN or (ending is Ending.UNTOLD and not was_told):
            batch = f"the previous run's last batch ({counted(len(last.letters), 'record')})"
            raise NoResponseError(
                f"Cannot determine whether {batch} was committed: {ending.value}. Try again."
            )
        await self._note(partial(self._journal.end, is_stored=ending is Ending.COMMITTED))

    async def _ending_of(self, batch: Batch) -> Ending:
        """Poll until a batch's transaction is no longer open or the wait times out, and return its state."""
        look = partial(ending_of, self._context.admin, batch)
        return await self._context.patience.until(look, lambda ending: ending is not Ending.OPEN)

    async def _take(self, made: Outgoing) -> None:
        """Add a record to the current batch and flush when it is full, or send the record alone as its cause's trial."""
        cause = made.letter.cause
        is_worth_trying = self._choice.causes[cause] > 1 or self.due == 1
        if self._change.wait_s and is_worth_trying and cause not in self._tried:
            self._tried.add(cause)
            await self._flush()
            await self._try_first(made)
            return
        if self._waiting_bytes + made.size > self._most_bytes:
            await self._flush()
        self._waiting.append(made)
        self._waiting_bytes += made.size
        if len(self._waiting) >= batch_length(self._change.rate):
            await self._flush()

    async def _try_first(self, made: Outgoing) -> None:
        """Send one record, then watch the dead-letter topic for a while to see if it fails again."""
        watch = await TrialWatch.start(self._context, self._change.topic, self._choice.topic_id)
        self._waiting.append(made)
        written = await self._flush()
        if written is None:
            self._tried.discard(made.letter.cause)  # If it was rejected, the next record is the trial.
            return
        wait_s = self._change.wait_s
        self._context.waiting(
            f"Sent the first record for cause {made.letter.cause.id}. Waiting {wait_s}s to see if it fails again."
        )
        if await watch.sees(lambda letter: _is_return(letter, made, written), wait_s, self._tally.stop):
            self._tally.came_back.append(made.letter.cause)
        elif self.due == 1 and not self._tally.stop.is_set():
            self.notes.append(f"The record did not fail again within {wait_s}s.")

    async def _flush(self) -> Written | None:
        """Send the buffered records as soon as the rate allows. Return the first one's position, or None if
        none was stored.
        """
        batch, self._waiting, self._waiting_bytes = self._waiting, [], 0
        if batch:
            await asyncio.sleep(max(0.0, self._next_at - time.monotonic()))
        if not batch or self._tally.stop.is_set():
            return None
        self._next_at = time.monotonic() + len(batch) / self._change.rate
        storing = asyncio.ensure_future(self._store(batch))
        try:
            written = await asyncio.shield(storing)
        except asyncio.CancelledError:
            # An open transaction would block the target's consumers.
            await best_effort(storing, within_s=WITHIN_S)
            raise
        self._context.waiting(f"Sent back {self._tally.sent:,} of {self.due:,}.")
        return written

    async def _store(self, batch: Sequence[Outgoing]) -> Written | None:
        """Write a batch, count its rejected records and return the position of the first stored record."""
        is_plain = self._producer.transactional_id is None
        delivery = await (self._store_plainly if is_plain else self._store_in_transaction)(batch)
        for each, error in delivery.rejected:
            self.left[str(error)] += 1
            self._rejected.setdefault(str(error), (error, []))[1].append(each.letter.id)
        return delivery.written

    async def _store_plainly(self, batch: Sequence[Outgoing]) -> Delivery:
        """Write a batch without a transaction and record it in the journal."""
        await self._note(partial(self._journal.begin, _journal_batch(batch)))
        delivery = await deliver(self._producer, batch, self._targets)
        self._tally.sent += len(delivery.stored)
        if len(delivery.stored) < len(batch):  # The new entry replaces the one above.
            await self._note(partial(self._journal.begin, _journal_batch(delivery.stored)))
        await self._note(partial(self._journal.end, is_stored=True))
        if delivery.failure is None:
            return delivery
        if not delivery.uncertain:
            raise _failure(*delivery.failure)
        await self._note(partial(self._journal.begin, _journal_batch(delivery.uncertain)))
        advice = "Run the same command again to resend that batch and the rest."
        raise _unknown(delivery.failure[1], delivery.uncertain, advice)

    async def _store_in_transaction(self, batch: Sequence[Outgoing]) -> Delivery:
        """Write and commit a batch as one transaction, with journal entries before and after the commit."""
        try:
            delivery = await deliver(self._producer, batch, self._targets)
            if delivery.failure is not None:
                raise _failure(*delivery.failure)
            if not delivery.stored:
                await self._producer.abort()
                return delivery
            entry = _journal_batch(delivery.stored, delivery.written)
            await self._note(partial(self._journal.begin, entry))
        except AdapterError:
            await self._producer.abort()
            raise
        try:
            await self._producer.commit()
        except AdapterError as error:
            within_s = self._context.patience.wait_s + self._context.timeout_s
            ending = await best_effort(self._ending_of(entry), within_s=within_s)
            if ending is Ending.ABORTED:
                raise
            if ending is not Ending.COMMITTED:
                advice = "Run the same command again to check that batch and continue."
                raise _unknown(error, delivery.stored, advice) from None
        self._tally.sent += len(delivery.stored)
        await self._note(partial(self._journal.end, is_stored=True))
        return delivery

    async def _note(self, write: Callable[[], None]) -> None:
        """Run a journal write in a thread. Raises ConfigError if it fails."""
        try:
            await asyncio.to_thread(write)
        except OSError as error:
            raise ConfigError(f"Cannot write the journal {self._choice.journal}: {error.strerror}.") from None


def _journal_batch(batch: Sequence[Outgoing], written: Written | None = None) -> Batch:
    """Return the journal entry for a batch of records."""
    return Batch(tuple(each.letter.id for each in batch), written, tuple(each.topic for each in batch))


def _unknown(error: AdapterError, batch: Sequence[Outgoing], then: str) -> UnknownOutcome:
    """Return the error for a batch that may or may not have been stored."""
    last = f"the last batch ({counted(len(batch), 'record')})"
    return UnknownOutcome(f"{str(error).rstrip('.')}. It is unknown whether {last} was stored. {then}")


def _failure(failed: Outgoing, error: AdapterError) -> AdapterError:
    """Return the error, with the record's position if a broker rejected it."""
    if not isinstance(error, RequestError):
        return error
    message = f"Cannot send back the dead letter at {_positions([failed.letter.id])}: {error}"
    return type(error)(error.code, error.name, message)


def _positions(letters: Sequence[LetterId]) -> str:
    """List the partitions and offsets of the first few dead letters."""
    named = [f"partition {partition}, offset {offset}" for partition, offset, _ in letters[:_NAMED_RECORDS]]
    more = len(letters) - len(named)
    return "; ".join(named) + (f"; and {more:,} more" if more else "")


def _spans_of(letters: Collection[LetterId]) -> Mapping[int, range]:
    """Return the smallest offset range in each partition that covers the given dead letters."""
    spans: dict[int, range] = {}
    for partition, offset, _ in letters:
        known = spans.get(partition, range(offset, offset + 1))
        spans[partition] = range(min(known.start, offset), max(known.stop, offset + 1))
    return spans


def _is_return(letter: Letter, made: Outgoing, written: Written) -> bool:
    """Return whether a new dead letter is the trial record that failed again.

    It is matched by the origin in its headers, or by key and value if the headers give no offset.
    """
    if letter.origin is not None and letter.origin.offset is not None:
        return letter.origin == written[:3]
    record = letter.record
    has_count = any(name == SENT_BACK for name, _ in record.headers)
    return has_count and (record.key, record.value) == (made.record.key, made.record.value)
