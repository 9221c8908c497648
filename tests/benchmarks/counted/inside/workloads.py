"""Work that is called directly. Each generator prepares it, yields, does it, yields, and checks the result."""

from random import Random

from ktui.adapters.common.steps import run_steps_sync


def metadata_log(topics):
    """Load a metadata log, and then apply the records of a broker failure to the snapshot and the timeline."""
    from ktui.adapters.cluster.events import ClusterIdentified, SourceName, Stamp
    from ktui.adapters.cluster.model import Mode
    from ktui.adapters.cluster.topics import TopicSettings
    from ktui.adapters.events.kinds import EventKind
    from ktui.adapters.kraft.decoding.reader import iter_log_batches
    from ktui.adapters.kraft.image import MetadataImage
    from ktui.adapters.live.reducer import TimelineReducer
    from tests.support.clusters.log_storm import LogStorm

    log = LogStorm(topics, 20)
    stamp = Stamp(SourceName.METADATA_LOG, 1.0)
    state = b"".join(log.state())
    storm = b"".join(log.storm())
    changes = log.changes
    image = MetadataImage(defaults=TopicSettings(1, 604_800_000, -1, "delete"))
    reducer = TimelineReducer()
    yield
    for batch in iter_log_batches(state):
        run_steps_sync(image.load_batch(batch))
    reducer.apply(
        [ClusterIdentified(stamp, "id", Mode.KRAFT), *run_steps_sync(image.full_state_events(stamp))]
    )
    for batch in iter_log_batches(storm):
        reducer.apply(image.apply_batch(batch, seen_at=2.0))
    health = reducer.snapshot.topics.health
    del log, state, storm
    yield
    (group,) = reducer.timeline.view.groups
    assert group.counts[EventKind.ISR_SHRANK] == health.under_replicated == changes > 0


def fault_history(faults):
    """Record rates and events while brokers fail and return."""
    from ktui.adapters.events.timeline import LIMIT_BYTES
    from ktui.adapters.rates.store import MEMORY_BYTES
    from tests.support.clusters.faults import FaultyCluster

    cluster = FaultyCluster(timeline_bytes=LIMIT_BYTES, rates_bytes=MEMORY_BYTES)
    yield
    for number in range(faults):
        cluster.fault(number)
    yield
    assert len(cluster.state.timeline.groups) >= faults


def metrics_response(groups):
    """Build and compress the metrics of groups that each consume a topic of 20 partitions."""
    from ktui.adapters.groups.log_offsets import LeaderRanges
    from ktui.adapters.live.state_publisher import ClusterState
    from ktui.adapters.watch.metrics.exporter import _build_page
    from ktui.adapters.watch.metrics.text import compress_page
    from tests.tui.builders import large
    from tests.tui.group_builders import detail, listed, part, view

    snapshot = large(groups, 20)
    indexes = range(20)
    names = [topic.name for topic in snapshot.topics]
    ends = {(name, index): (9_000, 0.0) for name in names for index in indexes}
    details = {
        name: detail(
            name, *(part(n, 1_223, 9_000, topic=name, behind_s=1.5 * n) for n in indexes), members=()
        )
        for name in names
    }
    state = ClusterState(snapshot, groups=view(*map(listed, details), details=details))
    ranges = LeaderRanges(ends, dict.fromkeys(ends, 0))
    yield
    page = _build_page(state, ranges, 0.0, set())
    compressed = compress_page(page, "large")
    yield
    assert compressed
    assert sum(text.count(b" 7777\n") for samples in page.values() for _, text in samples) >= len(ends)


def planner(partitions):
    """Balance twelve brokers in three racks, three of which are new."""
    from ktui.adapters.partitions.balance import plan_balance
    from ktui.adapters.partitions.model import BalanceGoal
    from tests.adapters.partitions.layouts import MIB, after_bytes, build

    random = Random(1)
    racks = [range(first, 10, 3) for first in (1, 2, 3)]
    entries = [
        (random.randint(50 * MIB, 100 * MIB), tuple(map(random.choice, random.sample(racks, 3))))
        for _ in range(partitions)
    ]
    layout = build(entries, dict.fromkeys(range(1, 13), 50 * MIB * partitions), "abc" * 4)
    yield
    plan = plan_balance(layout, BalanceGoal())
    yield
    assert max(after_bytes(plan)) < 1.11 * min(after_bytes(plan))
