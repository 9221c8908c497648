"""Accounts for eligible leader replicas (KIP-966), which are outside the ISR but have all committed records.

Metadata does not report them, so they are requested for partitions that would otherwise go offline.
"""

import asyncio
from collections.abc import Collection, Iterator, Mapping
from dataclasses import replace
from typing import Final

from ktui.adapters.brokers.safe_to_stop.model import ReasonKind, StopAssessment, StopVerdict, UnsafeReason
from ktui.adapters.brokers.safe_to_stop.survey import merge_partitions, merge_reasons
from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.client.requests.topic_partitions import describe_topic_partitions
from ktui.adapters.common.errors import AdapterError

MAX_ELR_TOPICS: Final = 1_000
"""The maximum number of topics whose eligible leader replicas are requested."""
MAX_CONCURRENT_DESCRIBES: Final = 8
type EligibleReplicas = Mapping[tuple[str, int], frozenset[int]]
"""The eligible leader replicas, by topic and partition index."""


async def fetch_eligible_replicas(
    pool: BrokerPool, assessment: StopAssessment, timeout_s: float
) -> EligibleReplicas:
    """Fetch the eligible leader replicas for topics that a stop would take offline, skipping failed requests."""
    names = sorted(
        {
            topic
            for verdict in assessment.verdicts
            for reason in verdict.blocks
            if reason.kind is ReasonKind.OFFLINE and not reason.is_unavoidable
            for topic, _ in reason.by_topic
        }
    )[:MAX_ELR_TOPICS]
    client = KafkaClient(pool, timeout_s=timeout_s)
    semaphore = asyncio.Semaphore(MAX_CONCURRENT_DESCRIBES)

    async def ask(name: str) -> EligibleReplicas:
        async with semaphore:
            try:
                response = await client.on_any_broker(
                    ApiKey.DESCRIBE_TOPIC_PARTITIONS, lambda link: describe_topic_partitions(link, name)
                )
            except AdapterError:
                return {}
        return {(name, row.index): frozenset(row.eligible) for row in response.partitions if row.eligible}

    return {key: brokers for part in await asyncio.gather(*map(ask, names)) for key, brokers in part.items()}


def with_eligible(
    assessment: StopAssessment, eligible: EligibleReplicas, responsive: Collection[int]
) -> StopAssessment:
    """Downgrade "offline" blocks to "refuses writes" for partitions where an eligible leader replica can take over.

    Writes are still rejected, because the ISR was already below the minimum.
    """
    if not eligible:
        return assessment
    together = frozenset(verdict.id for verdict in assessment.verdicts) if assessment.are_together else None
    responding = frozenset(responsive)

    def spared(verdict: StopVerdict) -> StopVerdict:
        remaining = responding - (frozenset((verdict.id,)) if together is None else together)
        blocks = merge_reasons(
            part for reason in verdict.blocks for part in _split_offline_reason(reason, eligible, remaining)
        )
        return replace(verdict, blocks=blocks)

    return replace(assessment, verdicts=tuple(map(spared, assessment.verdicts)))


def _split_offline_reason(
    reason: UnsafeReason, eligible: EligibleReplicas, remaining: frozenset[int]
) -> Iterator[UnsafeReason]:
    """Split an "offline" reason into the partitions that go offline and those that keep an eligible leader replica.

    Any other reason is yielded unchanged.
    """
    if reason.kind is not ReasonKind.OFFLINE:
        yield reason
        return
    offline: list[tuple[str, tuple[int, ...]]] = []
    refusing: list[tuple[str, tuple[int, ...]]] = []
    for topic, index in reason.partitions:
        can_lead = not remaining.isdisjoint(eligible.get((topic, index), frozenset()))
        (refusing if can_lead else offline).append((topic, (index,)))
    for kind, partitions in ((ReasonKind.OFFLINE, offline), (ReasonKind.REFUSES_WRITES, refusing)):
        if partitions:
            yield replace(reason, kind=kind, total=len(partitions), by_topic=merge_partitions([partitions]))
