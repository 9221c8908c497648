"""The rule for replicated topics that reject writes as soon as one broker is down."""

from collections.abc import Iterator

from ktui.adapters.cluster.partitions import partition_at
from ktui.adapters.partitions.preconditions import can_reach_factor
from ktui.adapters.topics.review.facts import ClusterFacts, TopicFacts
from ktui.adapters.topics.review.model import Finding, FindingKind, Replication


def find_no_spare_replica(facts: TopicFacts, cluster: ClusterFacts) -> Iterator[Finding]:
    """Yield a finding if min ISR requires every replica. A topic with a single replica is on the problem list."""
    config = facts.config
    counts = facts.topic.replica_counts
    if (
        len(facts.topic.moving) < facts.topic.partition_count  # Otherwise, the factor is only inferred.
        and config is not None
        and config.min_isr is not None
        and counts is not None
        and 1 < counts.fewest <= config.min_isr
    ):
        eligible = _out_of_sync(facts) if cluster.may_have_elr else ()
        footprint = facts.footprint(cluster.sizes)
        safe_factor = max(config.min_isr + 1, counts.most)
        lacks_brokers = cluster.brokers is not None and not can_reach_factor(
            cluster.brokers, safe_factor, facts.topic
        )
        evidence = Replication(counts, config.min_isr, safe_factor, eligible, lacks_brokers)
        yield Finding(
            facts.name, FindingKind.NO_SPARE_REPLICA, footprint, evidence, config, is_reclaimable=False
        )


def _out_of_sync(facts: TopicFacts) -> tuple[int, ...]:
    rows = (partition_at(facts.topic.table, index) for index, _ in facts.topic.unhealthy_partitions())
    return tuple(sorted({broker for row in rows for broker in row.replicas if broker not in row.isr}))
