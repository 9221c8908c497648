"""Names the cause of the worst skews from a small sample of each topic's records."""

import asyncio
from collections.abc import Sequence
from dataclasses import replace
from typing import Final

from ktui.adapters.client.client import LinkPool
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.cluster.topics import TopicMap
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.records.key_stats.model import KeyShare, SampleLimits
from ktui.adapters.topics.review.model import Finding, Skew
lazy from ktui.adapters.records.key_stats.sampler import sample_keys
lazy from ktui.adapters.records.visitors import key_refusal

MAX_SAMPLED_TOPICS: Final = 5
_LIMITS: Final = SampleLimits(records=5_000, bytes=8 << 20, seconds=8.0)


async def with_skew_causes(
    pool: LinkPool, topics: TopicMap, findings: Sequence[Finding], *, target: ConnectionConfig | None = None
) -> tuple[Finding, ...]:
    """Return the findings with a sample, or the reason why there is none, for the most skewed topics."""
    skews = {index: f.evidence for index, f in enumerate(findings) if isinstance(f.evidence, Skew)}
    results = list(findings)

    async def sample(index: int) -> None:
        skew = skews[index]
        topic = topics.get(findings[index].topic)
        assert topic is not None
        try:
            _reject_masked_keys(target, topic.name)
            stats = await sample_keys(pool, topic, _LIMITS, windows_s=(skew.window_ms / 1000,))
            _reject_masked_keys(target, topic.name, stats.keys)
        except AdapterError as error:
            skew = replace(skew, sample_error=str(error))
        else:
            # A review is often shared, so it holds no keys. `ktui topic keys` shows them, with the profile's masks.
            skew = replace(skew, sample=replace(stats, keys=()))
        results[index] = replace(findings[index], evidence=skew)

    worst = sorted(skews, key=lambda index: skews[index].ratio, reverse=True)
    await asyncio.gather(*map(sample, worst[:MAX_SAMPLED_TOPICS]))
    return tuple(results)


def _reject_masked_keys(target: ConnectionConfig | None, topic: str, keys: Sequence[KeyShare] = ()) -> None:
    """Raise AdapterError if the cause would tell a web visitor how many masked keys are equal."""
    if target is None or target.visitor_masks is None:
        return

    headers = tuple(header for key in keys for header in key.record.headers)
    if key_refusal(target.visitor_masks(target.mask_rules), topic, headers):
        raise AdapterError("the web view cannot compare masked keys")
