"""Finds the dead letters that the journal lists as sent, but that their target topic has lost."""

import asyncio

from ktui.adapters.changes.optional_reads import best_effort, unknown_to_none
from ktui.adapters.dlq.dead_letter import RecordId
from ktui.adapters.dlq.journal import JournalState
from ktui.adapters.dlq.receipts import Receipt
from ktui.adapters.dlq.topic_log import TopicAccess, TopicLog

type Deliveries = dict[tuple[str, RecordId], Receipt]


async def find_lost_deliveries(brokers: TopicAccess, sent: JournalState) -> Deliveries:
    """Return the receipts of lost deliveries. A target that cannot be checked is no evidence of a loss."""
    by_target = await asyncio.gather(*(_lost_in(brokers, sent, name) for name in sent.by_target if name))
    return {key: receipt for lost in by_target for key, receipt in lost.items()}


async def _lost_in(brokers: TopicAccess, sent: JournalState, name: str) -> Deliveries:
    topic = unknown_to_none(await best_effort(brokers.topic(name)))
    if topic is None:
        return {}
    log = TopicLog(brokers, topic)
    spans = unknown_to_none(await best_effort(log.spans())) or {}
    ends = {partition: span.stop for partition, span in (spans | log.held_back).items()}
    receipts = {(name, record_id): sent.receipt(name, record_id) for record_id in sent.by_target[name]}
    missing = {receipt for receipt in set(receipts.values()) if receipt.is_missing_from(topic, ends)}
    return {key: receipt for key, receipt in receipts.items() if receipt in missing}
