"""Fences the producer of a transactional ID, which makes its coordinator abort its open transaction everywhere.

InitProducerId creates an ID that does not exist, and FindCoordinator creates `__transaction_state`. The ID is
therefore looked up with DescribeTransactions on every broker first.

Fencing takes a second request after the abort. It is skipped if the application has restarted or begun another
transaction, but a restart during that last round trip cannot be seen.
"""

import asyncio
from collections import Counter
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import timedelta
from functools import partial
from typing import Final

from ktui.adapters.changes.change import (
    Change,
    ChangeSubject,
    DocumentedChange,
    PermissionTemplate,
    SubjectKind,
)
from ktui.adapters.changes.evidence import ChangeEvidence, Proof, with_outcome
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.operation import ApplyContext, Operation, PlanContext
from ktui.adapters.changes.optional_reads import UNKNOWN, best_effort
from ktui.adapters.changes.plan import ChangePlan, PlanDraft
from ktui.adapters.changes.preconditions import Precondition, Preconditions
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.leaders import LeaderMap
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.requests.produce import init_producer_id
from ktui.adapters.client.requests.transactions import Transaction, describe_transactions
from ktui.adapters.client.retries import MAY_FOLLOW_APPEND
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.common.errors import (
    AdapterError,
    AuthorizationError,
    ConfigError,
    NoResponseError,
    NotSupportedError,
    RequestError,
    WrongClusterError,
)
from ktui.adapters.common.formats import counted
from ktui.adapters.common.parsing.fields import Field
from ktui.adapters.common.parsing.timestamps import iso_utc
from ktui.adapters.common.request_errors import PreconditionError, kafka_error
from ktui.adapters.common.shell_words import Positional
from ktui.adapters.transactions.verdict import COMPLETING_STATES, ONGOING
from ktui.frozen import frozen

_MAX_ID_BYTES: Final = 32_767
_MAX_PLAN_LINES: Final = 20
_MAX_TIMEOUT_S: Final = 10.0
"""The transaction timeout to request. Coordinators also use it as the timeout for their own write."""
_ABORT_STATES: Final = frozenset({"PrepareAbort", "CompleteAbort"})
_INCONCLUSIVE: Final = MAY_FOLLOW_APPEND | {ErrorCode.REQUEST_TIMED_OUT, ErrorCode.UNKNOWN_SERVER_ERROR}


@frozen
class FenceProducer(Change):
    """A request to fence the producer of a transactional ID and abort its open transaction."""

    transactional_id: str
    transaction: Transaction | None = None
    """The coordinator's state for the ID. Set during planning."""
    coordinator: int = -1
    """The coordinator's broker ID. Set during planning."""


class FenceProducerOperation(Operation[FenceProducer]):
    """The operation that fences a transactional producer with InitProducerId."""

    name = "fence-producer"
    change = FenceProducer
    _confirms_by_name = True
    documented_changes = (
        DocumentedChange(
            "fence a transactional producer",
            "transaction fence",
            PermissionTemplate(AclOperation.WRITE, SubjectKind.TRANSACTIONAL_ID),
        ),
    )
    fields = (
        Field(
            "transactional_id", "Transactional ID", metavar="TRANSACTIONAL_ID", is_needed=True, is_here=True
        ),
    )
    confirm_option = ("TRANSACTIONAL_ID", "Confirm without a prompt by repeating the transactional ID.")
    done = "fenced"

    def check(self, change: FenceProducer) -> None:
        """Raise ConfigError unless the transactional ID is text that the protocol can carry."""
        try:
            size = len(change.transactional_id.encode())
        except UnicodeEncodeError:
            raise ConfigError("The transactional ID must be valid UTF-8.") from None
        if not 0 < size <= _MAX_ID_BYTES:
            raise ConfigError(f"The transactional ID must be 1 to {_MAX_ID_BYTES:,} bytes long.")

    def subject(self, change: FenceProducer) -> ChangeSubject:
        return ChangeSubject(SubjectKind.TRANSACTIONAL_ID, (change.transactional_id,))

    def topics(self, change: FenceProducer) -> Collection[str]:
        """Return the topics on which the open transaction will be aborted."""
        return () if change.transaction is None else sorted(_topics(change.transaction))

    def command_args(self, change: FenceProducer) -> tuple[str, ...]:
        return (
            "transaction",
            "fence",
            Positional(change.transactional_id),
            "--confirm",
            change.transactional_id,
        )

    async def plan(self, context: PlanContext, change: FenceProducer) -> PlanDraft:
        coordinator, transaction = await _find_transaction(context.admin, change, context.identity.brokers)
        leaders = LeaderMap((await context.admin.describe_topics(sorted(_topics(transaction)))).values())
        offline = sorted(key for key in transaction.partitions if leaders.leader(key) < 0)
        draft = PlanDraft(
            replace(change, transaction=transaction, coordinator=coordinator),
            request=f"InitProducerId: {change.transactional_id}",
            undo="not possible. Restart the application to give it a new producer epoch.",
            receiver=f"broker {coordinator}, the transaction coordinator",
            facts=tuple(_plan_lines(transaction)),
            warnings=tuple(_plan_warnings(transaction, offline)),
        )
        return await self.checked(context, draft)

    def parameters(self, plan: ChangePlan, change: FenceProducer) -> Mapping[str, object]:
        planned = _planned(change)
        return {
            "producer_id": planned.producer_id,
            "producer_epoch": planned.producer_epoch,
            "state": planned.state,
            "partitions": [f"{topic}-{index}" for topic, index in sorted(planned.partitions)],
        }

    def preconditions(self, change: FenceProducer) -> Preconditions:
        async def read(admin: BrokerAdmin) -> Transaction:
            return (await _find_transaction(admin, change, [change.coordinator]))[1]

        yield Precondition("transaction", _planned(change), read, partial(self._check_transaction, change))

    def _check_transaction(self, change: FenceProducer, current: Transaction) -> None:
        """Raise RequestError if the planned transaction has ended, or if the abort would now reach other topics."""
        planned = _planned(change)
        _reject_completing(current)
        if planned.state == ONGOING and (current.state, current.started_at) != (ONGOING, planned.started_at):
            reason = "the transaction in the plan has ended"
        elif new_topics := _topics(current) - _topics(planned):
            reason = f"it has started writing to {min(new_topics)} since the plan was made"
        else:
            return
        text = f"{change.transactional_id} was not fenced: {reason}. Review its transaction and try again."
        raise PreconditionError("CHANGED_MEANWHILE", text)

    async def apply(self, context: ApplyContext, plan: ChangePlan, change: FenceProducer) -> ChangeEvidence:
        context.report_sent(plan)
        attempts = _FenceAttempts(context, change, _planned(change))
        await context.patience.poll_until(attempts.send_if_unchanged, bool)
        if attempts.lost is not None:
            await context.wait_for_proof(Proof(True, attempts.read_is_fenced))
        return attempts.evidence()


@dataclass
class _FenceAttempts:
    """The InitProducerId requests of one change, and what they and the coordinator have shown so far.

    The coordinator responds with CONCURRENT_TRANSACTIONS while it aborts the open transaction, but also while it
    is busy with anything else. An abort is no proof either, because with transaction.version 2 a producer's own
    abort raises its epoch too. The request is therefore repeated, but only while it would reach nothing new.
    """

    context: ApplyContext
    change: FenceProducer
    current: Transaction
    """The coordinator's latest state for the ID."""
    is_confirmed: bool = False
    lost: str | None = None
    aborted: Transaction | None = None
    """The latest state that showed the abort of the planned transaction."""
    _may_be_applied: bool = False

    async def send_if_unchanged(self) -> bool:
        """Send the request unless the ID is busy or has moved on since the plan, and return whether to stop."""
        if self._may_be_applied:
            if await best_effort(self.read_is_fenced(), within_s=self.context.timeout_s) is UNKNOWN:
                return False
            if not self._is_as_planned():
                return True
            if self.current.state in COMPLETING_STATES:
                return False
        return await self.send()

    async def send(self) -> bool:
        """Send the request once, and return whether to stop. Raises AdapterError only if nothing was applied."""
        timeout = timedelta(seconds=min(_planned(self.change).timeout_s, _MAX_TIMEOUT_S))
        send = partial(init_producer_id, transactional_id=self.change.transactional_id, txn_timeout=timeout)
        sending = self.context.admin.client.on_broker(ApiKey.INIT_PRODUCER_ID, self.change.coordinator, send)
        try:
            _, self.lost = await self.context.await_response(sending)
        except AdapterError as error:
            code = error.code if isinstance(error, RequestError) else None
            if code == ErrorCode.CONCURRENT_TRANSACTIONS:
                self._may_be_applied = True
                await best_effort(self.read_is_fenced())
                return False
            if not self._may_be_applied and code not in _INCONCLUSIVE:
                raise with_outcome(
                    error, f"{self.change.transactional_id} was not fenced: {error}"
                ) from error
            self.lost = f"The coordinator did not confirm the new producer epoch ({error})."
        self.is_confirmed = self.lost is None
        return True

    async def read_is_fenced(self) -> bool:
        """Describe the ID, and return whether the planned producer has been replaced."""
        _, self.current = await _find_transaction(self.context.admin, self.change, [self.change.coordinator])
        if self._shows_planned_abort():
            self.aborted = self.current
        return self._is_replaced()

    def evidence(self) -> ChangeEvidence:
        """Return what the responses and the coordinator's latest state prove."""
        name = self.change.transactional_id
        epoch = self.current.producer_epoch
        unknown = f"It is unknown whether {name} was fenced."
        if self.is_confirmed or self._is_replaced():
            done = f"Fenced {name}. It has no open transaction now."
            if self.aborted is not None:
                done = f"Fenced {name} and aborted its transaction."
            note = (
                f"A producer with a newer epoch ({epoch}) has since taken over the ID, and was left running."
            )
            return ChangeEvidence(
                self.lost, True, done=done, notes=() if self.is_confirmed or self.lost else (note,)
            )
        if not self._is_as_planned():
            reason = (
                f"The transaction of {name} is no longer as planned (now {self.current.state}, epoch {epoch}), so "
                "the request was not repeated. Check whether the application has restarted before you try again."
            )
        elif self.current.state == "PrepareAbort" and self.lost is None:
            text = (
                f"The transaction of {name} is being aborted, but its coordinator has not written all abort markers "
                "yet. Check that its partitions have a leader and enough in-sync replicas."
            )
            return ChangeEvidence(None, True, done=text, is_complete=False)
        else:
            reason = "The coordinator stayed busy with the transaction."
        notes = (
            ()
            if self.aborted is None
            else ("The planned transaction was aborted, possibly by its producer.",)
        )
        return ChangeEvidence(self.lost or reason, False, unknown=unknown, notes=notes)

    def _shows_planned_abort(self) -> bool:
        planned = _planned(self.change)
        current = self.current
        return (
            planned.state == ONGOING
            and current.state in _ABORT_STATES
            and current.started_at == planned.started_at
        )

    def _is_as_planned(self) -> bool:
        """Return whether the ID is still in the planned state, or shows the abort of the planned transaction."""
        planned = _planned(self.change)
        current = self.current
        return self._shows_planned_abort() or (
            _producer(current) == _producer(planned)
            and (current.state, current.started_at) == (planned.state, planned.started_at)
            and _topics(current) <= _topics(planned)
        )

    def _is_replaced(self) -> bool:
        """Return whether the ID was initialized again, or has a newer epoch than the abort that the request began."""
        if self.current.state == "Empty":
            return _producer(self.current) != _producer(_planned(self.change))
        return (
            self.lost is None
            and self.aborted is not None
            and _producer(self.current) != _producer(self.aborted)
        )


def _producer(transaction: Transaction) -> tuple[int, int]:
    return transaction.producer_id, transaction.producer_epoch


def _planned(change: FenceProducer) -> Transaction:
    assert change.transaction is not None, "the change was not planned"
    return change.transaction


def _topics(transaction: Transaction) -> set[str]:
    return {topic for topic, _ in transaction.partitions}


async def _find_transaction(
    admin: BrokerAdmin, change: FenceProducer, brokers: Collection[int]
) -> tuple[int, Transaction]:
    """Return the broker among these that coordinates the ID, and its state. Raises AdapterError if there is none."""
    name = change.transactional_id
    prefix = f"{change.transactional_id} was not fenced"

    async def describe(broker: int) -> tuple[Transaction, ...] | AdapterError:
        try:
            send = partial(describe_transactions, ids=[name])
            return await admin.client.on_broker(ApiKey.DESCRIBE_TRANSACTIONS, broker, send)
        except AdapterError as error:
            return error

    results = dict(zip(brokers, await asyncio.gather(*map(describe, brokers)), strict=True))
    found = [
        (broker, result[0]) for broker, result in results.items() if isinstance(result, tuple) and result
    ]
    if found:
        return max(found, key=lambda entry: entry[1].producer_epoch)
    code = ErrorCode.TRANSACTIONAL_ID_NOT_FOUND
    if () in results.values():
        raise kafka_error(code, f"{prefix}: no such transactional ID exists.")
    for error in results.values():
        if isinstance(error, NotSupportedError):
            raise with_outcome(error, f"{prefix}: looking up a transactional ID requires Kafka 3.0 or later.")
        if isinstance(error, AuthorizationError | WrongClusterError):
            raise with_outcome(error, f"{prefix}: {error}")
    for broker, error in results.items():
        if not (isinstance(error, RequestError) and error.code == ErrorCode.NOT_COORDINATOR):
            text = f"{prefix}: broker {broker} may be its coordinator, but did not report it: {error}"
            cause = error.cause if isinstance(error, AdapterError) else None
            raise with_outcome(NoResponseError(text).with_cause(cause))
    text = f"{prefix}: no such transactional ID exists, or its coordinator is down or has just moved."
    raise kafka_error(code, text)


def _reject_completing(transaction: Transaction) -> None:
    """Raise RequestError if the coordinator has already decided the outcome, which fencing cannot change."""
    if transaction.state in COMPLETING_STATES:
        code = ErrorCode.CONCURRENT_TRANSACTIONS
        text = (
            f"{transaction.transactional_id} was not fenced: its transaction is already completing "
            f"({transaction.state}). If that lasts, check that its partitions have a leader and enough in-sync "
            "replicas."
        )
        raise kafka_error(code, text)


def _plan_lines(transaction: Transaction) -> Iterator[str]:
    """Yield the producer, the state of its transaction and a line for each topic in it."""
    yield f"producer {transaction.producer_id}, epoch {transaction.producer_epoch}   → fenced"
    if transaction.state != ONGOING:
        yield f"no open transaction ({transaction.state})"
        return
    started = transaction.started_at
    since = "" if started is None else f" since {iso_utc(round(started * 1000))}"
    yield f"transaction open{since}   → aborted"
    by_topic = Counter(topic for topic, _ in sorted(transaction.partitions))
    for topic, count in list(by_topic.items())[:_MAX_PLAN_LINES]:
        yield f"{topic}   {counted(count, 'partition')}"
    if len(by_topic) > _MAX_PLAN_LINES:
        yield f"and {counted(len(by_topic) - _MAX_PLAN_LINES, 'more topic')}"


def _plan_warnings(transaction: Transaction, offline: Sequence[TopicPartition]) -> Iterator[str]:
    """Yield warnings about the application, the discarded records and the partitions without a leader."""
    yield "The producer gets a fatal error on its next request, which usually stops the application."
    if transaction.state != ONGOING:
        yield "Fencing does not end a hanging transaction. Use `ktui transaction abort` for that."
        return
    yield (
        "read_committed consumers will never see the transaction's records, including those on topics that you "
        "cannot describe. An application that commits in two phases, such as Flink, can lose them permanently."
    )
    if offline:
        topic, index = offline[0]
        yield (
            f"{topic}-{index} has no leader. Some Kafka versions, such as 4.4, skip its marker and "
            "leave the transaction hanging there."
        )
