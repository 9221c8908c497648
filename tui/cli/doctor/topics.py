"""The topic checks of `ktui doctor`, which find internal topics that cannot be created and test the profile's
patterns.
"""

from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import partial

from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.client.requests.cluster_id import verified_pool
from ktui.adapters.client.requests.describe_cluster import describe_cluster
from ktui.adapters.client.requests.internal_topics import uncreatable_message, uncreatable_topics
from ktui.adapters.client.requests.metadata.decoder import MetadataDecoder, run_steps
from ktui.adapters.client.requests.metadata.request import fetch_metadata
from ktui.adapters.cluster.partitions import partitions
from ktui.adapters.cluster.topic_names import OFFSETS_TOPIC
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.common.formats import and_more, counted
from ktui.adapters.common.topic_patterns import matches, matches_as_regex
from ktui.tui.cli.colour import colourise, supports_colour
from ktui.tui.cli.doctor.ensemble import discovered_ensemble_lines
from ktui.tui.cli.exits import ExitCode
from ktui.tui.text.sanitise import safe
from ktui.widgets.text.cells import Tone


async def check_topics(
    target: ConnectionConfig, report: Callable[[str], None], *, retry_zookeeper: bool = False
) -> ExitCode:
    """Check internal topics, the profile's topic patterns and the source of topic configs, and report to `report`.

    Returns UNHEALTHY if consumer groups cannot work.
    """
    pool = verified_pool(target)
    try:
        try:
            reasons = await _find_uncreatable_topics(pool, target.timeout_s)
        except AdapterError as error:
            reasons = {}
            report(f"  internal   topics were not checked: {safe(str(error))}")
        for topic, reason in reasons.items():
            label, tone = ("problem", Tone.BAD) if topic == OFFSETS_TOPIC else ("note", Tone.NORMAL)
            report(
                colourise(
                    f"  {label:<10} {uncreatable_message(topic, reason)}", tone, is_coloured=supports_colour()
                )
            )
        if target.protected_topics or target.mask_rules:
            try:
                for line in pattern_lines(target, await _fetch_topic_names(pool, target.timeout_s)):
                    report(line)
            except AdapterError as error:
                report(f"  patterns   the number of matching topics is unknown: {safe(str(error))}")
        for line in await discovered_ensemble_lines(pool, target, retry=retry_zookeeper):
            report(safe(line))
    finally:
        await pool.close()
    return ExitCode.UNHEALTHY if OFFSETS_TOPIC in reasons else ExitCode.DONE


def pattern_lines(target: ConnectionConfig, topics: Sequence[str]) -> Iterator[str]:
    """Yield a line for each pattern with the number of visible topics that it matches."""
    masked = dict.fromkeys(rule.topic for rule in target.mask_rules)
    for label, patterns in (("protected", target.protected_topics), ("masked", masked)):
        for pattern in patterns:
            matched = set(filter(partial(matches, pattern), topics))
            missed = sorted(
                name for name in topics if name not in matched and matches_as_regex(pattern, name)
            )
            line = (
                f"  {label:<10} {pattern} matches {len(matched):,} of {counted(len(topics), 'visible topic')}"
            )
            if missed:
                more = and_more(len(missed) - 1)
                line += (
                    ". Patterns are not regular expressions, so this pattern does not match "
                    f"{safe(missed[0])}{more}"
                )
            tone = Tone.WARN if missed or not matched else Tone.NORMAL
            yield colourise(line, tone, is_coloured=supports_colour())


async def _find_uncreatable_topics(pool: BrokerPool, timeout_s: float) -> Mapping[str, str]:
    """Return the reason for each internal topic that the cluster cannot create. Raises AdapterError if no
    broker is active.
    """
    client = KafkaClient(pool, timeout_s=timeout_s)
    brokers = (await client.on_any_broker(ApiKey.DESCRIBE_CLUSTER, describe_cluster)).brokers
    active = next((broker.id for broker in brokers if not broker.is_fenced), None)
    if active is None:
        raise AdapterError("no broker is active")

    async def check(count: int) -> Mapping[str, str]:
        return await client.on_broker(
            ApiKey.DESCRIBE_CONFIGS, active, lambda link: uncreatable_topics(link, active, count)
        )

    reasons = await check(len(brokers))
    # Kafka does not list the brokers that lack this listener, but they can take replicas.
    if reasons and (unlisted := await _fetch_replicating_brokers(client) - {broker.id for broker in brokers}):
        return await check(len(brokers) + len(unlisted))
    return reasons


async def _fetch_replicating_brokers(client: KafkaClient) -> set[int]:
    """Return the brokers that share an ISR. The last member of an ISR stays in it even when it is down."""
    raw = await client.on_any_broker(ApiKey.METADATA, lambda link: fetch_metadata(link, None), is_large=True)
    topics = (await run_steps(MetadataDecoder().decode_all(raw))).changed
    isrs = (row.isr for topic in topics for row in partitions(topic.table))
    return {broker for isr in isrs if len(isr) > 1 for broker in isr}


async def _fetch_topic_names(pool: BrokerPool, timeout_s: float) -> list[str]:
    client = KafkaClient(pool, timeout_s=timeout_s)
    raw = await client.on_any_broker(ApiKey.METADATA, lambda link: fetch_metadata(link, None), is_large=True)
    return [topic.name for topic in (await run_steps(MetadataDecoder().decode_all(raw))).changed]
