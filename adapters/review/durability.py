"""The rule for replicated topics that reject writes as soon as one broker is down."""

from __future__ import annotations

from collections.abc import Iterator

from ktui.adapters.review.facts import ClusterFacts, TopicFacts
from ktui.adapters.review.model import Finding, FindingKind, Replication


def find_no_spare_replica(facts: TopicFacts, cluster: ClusterFacts) -> Iterator[Finding]:
    """Yield a finding if min ISR requires every replica. A topic with a single replica is on the problem list."""
    config, factor = facts.config, facts.topic.replication_factor
    if (
        len(facts.topic.moving) < facts.topic.partition_count  # Otherwise, the factor is only inferred.
        and config is not None
        and config.min_isr is not None
        and factor is not None
        and 1 < factor <= config.min_isr
    ):
        footprint, evidence = facts.footprint(cluster.sizes), Replication(factor, config.min_isr)
        yield Finding(
            facts.name, FindingKind.NO_SPARE_REPLICA, footprint, evidence, config, is_reclaimable=False
        )
