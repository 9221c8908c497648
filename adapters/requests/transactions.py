"""ListTransactions (66) and DescribeTransactions (65): the transactions that one broker coordinates (3.0)."""

from __future__ import annotations

import asyncio
from collections.abc import Collection, Iterable, Sequence

from ktui.adapters.common.errors import AdapterError
from ktui.adapters.connections.kio_requests import Api, exchange
from ktui.adapters.connections.link import Link
from ktui.adapters.protocol.error_codes import check
from ktui.frozen import frozen


@frozen
class Transaction:
    """What the coordinator keeps of one transactional id."""

    transactional_id: str
    producer_id: int
    producer_epoch: int
    state: str
    """In Kafka's own words: Ongoing, PrepareCommit, …"""
    timeout_s: float
    """After this long the coordinator aborts it."""
    started_at: float | None
    """Seconds since the epoch; None: none is open."""


async def transactions_of(links: Iterable[Link], producers: Collection[int]) -> dict[int, Transaction]:
    """By producer id. Any broker may coordinate them, so all are asked; those that do not tell are passed over."""

    async def ask(link: Link) -> tuple[Transaction, ...]:
        try:
            return await describe_transactions(link, await transactional_ids(link, producers))
        except AdapterError:
            return ()

    told = await asyncio.gather(*map(ask, links if producers else ()))
    return {one.producer_id: one for answer in told for one in answer}


async def transactional_ids(link: Link, producers: Collection[int]) -> tuple[str, ...]:
    """Those that have these producer ids now; only those that the principal may Describe."""
    request = {
        "state_filters": [],
        "producer_id_filters": sorted(producers),
        "duration_filter": -1,
        "transactional_id_pattern": None,
    }
    answer = await exchange(link, Api.LIST_TRANSACTIONS, request)
    check(answer.error_code)
    return tuple(str(one.transactional_id) for one in answer.transaction_states)


async def describe_transactions(link: Link, ids: Sequence[str]) -> tuple[Transaction, ...]:
    """Those that are still there and may be described."""
    if not ids:
        return ()
    answer = await exchange(link, Api.DESCRIBE_TRANSACTIONS, {"transactional_ids": list(ids)})
    return tuple(
        Transaction(
            str(one.transactional_id),
            one.producer_id,
            one.producer_epoch,
            one.transaction_state,
            one.transaction_timeout.total_seconds(),
            started if (started := one.transaction_start_time.timestamp()) > 0 else None,
        )
        for one in answer.transaction_states
        if not one.error_code
    )
