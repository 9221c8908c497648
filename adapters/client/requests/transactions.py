"""ListTransactions (66) and DescribeTransactions (65): the transactions that one broker coordinates (3.0)."""

import asyncio
from collections.abc import Collection, Iterable, Sequence
from typing import Final

from ktui.adapters.client.connections.codec import ApiKey, exchange
from ktui.adapters.client.connections.gate.denials import Denials
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.protocol.error_codes import ErrorCode, error_for_code, raise_for_code
from ktui.frozen import frozen

_MESSAGES: Final[dict[int, str]] = {
    ErrorCode.COORDINATOR_LOAD_IN_PROGRESS: "the transaction coordinator is still loading",
    ErrorCode.NOT_COORDINATOR: "the transaction coordinator is moving between brokers",
}
_OPEN_STATES: Final = ("Ongoing", "PrepareCommit", "PrepareAbort", "PrepareEpochFence")
_NEEDS: Final = "Describe on TransactionalId"
_AFTER_AUTHORIZATION: Final = frozenset({
    ErrorCode.TRANSACTIONAL_ID_NOT_FOUND, ErrorCode.NOT_COORDINATOR, ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
    ErrorCode.COORDINATOR_NOT_AVAILABLE,
})  # fmt: skip
"""Errors of DescribeTransactions that a broker returns only for an ID that the principal may describe."""


@frozen
class Transaction:
    """The coordinator's state for one transactional ID."""

    transactional_id: str
    producer_id: int
    producer_epoch: int
    state: str
    """Kafka's name for the state, such as Ongoing or PrepareCommit."""
    timeout_s: float
    """The time after which the coordinator aborts the transaction."""
    started_at: float | None
    """The start of the latest transaction in seconds since the epoch, or None if this producer has begun none."""
    partitions: frozenset[tuple[str, int]] = frozenset()
    """The partitions that still await a marker. Kafka omits topics that the principal may not describe."""


async def find_transactions(links: Iterable[Link], producers: Collection[int]) -> dict[int, Transaction]:
    """Return the transactions that these brokers coordinate, by producer ID. Raises AdapterError if any fails."""

    async def describe(link: Link) -> tuple[Transaction, ...]:
        """Return the producers' transactions that one broker coordinates."""
        return await describe_transactions(link, await transactional_ids(link, producers))

    responses = await asyncio.gather(*map(describe, links if producers else ()))
    return {transaction.producer_id: transaction for response in responses for transaction in response}


async def open_transactions(link: Link) -> tuple[Transaction, ...]:
    """Return the unfinished transactions that one broker coordinates and that the principal may describe."""
    return await describe_transactions(link, await transactional_ids(link, (), _OPEN_STATES))


async def transactional_ids(
    link: Link, producers: Collection[int], states: Sequence[str] = ()
) -> tuple[str, ...]:
    """Return the transactional IDs that match these producer IDs and states, and that the principal may describe.

    An empty filter matches everything.
    """
    request = {
        "state_filters": list(states),
        "producer_id_filters": sorted(producers),
        "duration_filter": -1,
        "transactional_id_pattern": None,
    }
    response = await exchange(link, ApiKey.LIST_TRANSACTIONS, request)
    _raise_for_error(response.error_code)
    return tuple(str(state.transactional_id) for state in response.transaction_states)


async def describe_transactions(link: Link, ids: Sequence[str]) -> tuple[Transaction, ...]:
    """Describe these transactional IDs, skipping those that have expired. Raises AdapterError for any other error."""
    if not ids:
        return ()
    response = await exchange(link, ApiKey.DESCRIBE_TRANSACTIONS, {"transactional_ids": list(ids)})
    for state in response.transaction_states:
        if state.error_code != ErrorCode.TRANSACTIONAL_ID_NOT_FOUND:
            _raise_for_error(state.error_code)
    return tuple(
        Transaction(
            str(state.transactional_id),
            state.producer_id,
            state.producer_epoch,
            state.transaction_state,
            state.transaction_timeout.total_seconds(),
            None if (started := state.transaction_start_time) is None else started.timestamp() or None,
            frozenset((str(topic.topic), index) for topic in state.topics for index in topic.partitions),
        )
        for state in response.transaction_states
        if not state.error_code
    )


async def may_describe(link: Link, ids: Sequence[str]) -> bool:
    """Return whether the principal may describe all of these transactional IDs.

    The IDs need not exist, and any broker can be queried.
    """
    if not ids:
        return True
    denials = Denials(link, ApiKey.DESCRIBE_TRANSACTIONS, "transactional ID", ids)
    if denials.remembered:
        return False
    response = await exchange(link, ApiKey.DESCRIBE_TRANSACTIONS, {"transactional_ids": list(ids)})
    failed = (state for state in response.transaction_states if state.error_code)
    denials.record({str(state.transactional_id): error_for_code(state.error_code) for state in failed})
    codes = {state.error_code for state in response.transaction_states}
    if ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED in codes:
        return False
    for code in codes - _AFTER_AUTHORIZATION:
        _raise_for_error(code)
    return len(response.transaction_states) == len(ids)


def _raise_for_error(code: int) -> None:
    """Raise the exception for a transaction coordinator's error code, unless the code is 0."""
    raise_for_code(code, _MESSAGES.get(code), needs=_NEEDS)
