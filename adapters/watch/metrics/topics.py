"""Writes the metrics for brokers, topics and partitions."""

from typing import Final

from ktui.adapters.cluster.health import effective_min_isr
from ktui.adapters.cluster.model import BrokerState, ClusterSnapshot
from ktui.adapters.cluster.partition_states import State, partition_totals, under_replicated_flags
from ktui.adapters.cluster.partitions import Column, column
from ktui.adapters.cluster.replica_sets import lookup_replicas
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.common.addresses import Address
from ktui.adapters.groups.log_offsets import LeaderRanges
from ktui.adapters.watch.metrics.text import MetricFamily, PageWriter, SampleSubject, format_labels

BROKERS: Final = MetricFamily("kafka_brokers", "Number of brokers that Kafka lists as active.")
BROKER: Final = MetricFamily("kafka_broker_info", "1 for each broker that is up.")
DISK_SIZE: Final = MetricFamily("ktui_log_directory_size_bytes", "Total bytes on the log directory's volume.")
DISK_FREE: Final = MetricFamily("ktui_log_directory_free_bytes", "Free bytes on the log directory's volume.")
TOPIC_SIZE: Final = MetricFamily("ktui_topic_size_bytes", "Size of the topic's leader replicas in bytes.")
PARTITIONS: Final = MetricFamily("kafka_topic_partitions", "Number of partitions in the topic.")
END: Final = MetricFamily("kafka_topic_partition_current_offset", "End offset of the partition.")
START: Final = MetricFamily("kafka_topic_partition_oldest_offset", "Log start offset of the partition.")
LEADER: Final = MetricFamily(
    "kafka_topic_partition_leader", "Broker ID of the leader, or -1 if there is none.", fold=None
)
REPLICAS: Final = MetricFamily("kafka_topic_partition_replicas", "Number of replicas.", fold=min)
IN_SYNC: Final = MetricFamily(
    "kafka_topic_partition_in_sync_replica", "Number of in-sync replicas.", fold=min
)
PREFERRED: Final = MetricFamily(
    "kafka_topic_partition_leader_is_preferred", "1 if the leader is the preferred replica.", fold=min
)
UNDER_REPLICATED: Final = MetricFamily(
    "kafka_topic_partition_under_replicated_partition",
    "1 if the partition is under-replicated. Replicas that a reassignment is adding do not count.",
)
OFFLINE: Final = MetricFamily("ktui_partition_offline", "1 if the partition has no leader.")
UNDER_MIN: Final = MetricFamily(
    "kafka_cluster_partition_underminisr", "1 if the ISR is smaller than min.insync.replicas."
)
AT_MIN: Final = MetricFamily(
    "kafka_cluster_partition_atminisr", "1 if the ISR size equals min.insync.replicas."
)
TOTALS: Final = MetricFamily(
    "ktui_partitions", "Number of partitions in a state. Under-replicated includes the worse states."
)
LATEST: Final = MetricFamily("kafka_partition_latest_offset", END.help, names_cluster=True)
EARLIEST: Final = MetricFamily("kafka_partition_earliest_offset", START.help, names_cluster=True)


def write_brokers(writer: PageWriter, snapshot: ClusterSnapshot) -> None:
    """Write the number of running brokers, and the address and log directory usage of each."""
    if not snapshot.brokers_loaded:
        return
    up = [broker for broker in snapshot.brokers if broker.state is BrokerState.UP]
    writer.add(BROKERS, "", len(up))
    for broker in up:
        if broker.host is not None and broker.port is not None:
            writer.add(BROKER, format_labels(address=Address(broker.host, broker.port), id=broker.id), 1)
        for directory in snapshot.sizes.directories.get(broker.id, ()):
            directory_labels = format_labels(broker=broker.id, path=directory.path)
            writer.add(DISK_SIZE, directory_labels, directory.total_bytes)
            writer.add(DISK_FREE, directory_labels, directory.usable_bytes)


def write_topics(writer: PageWriter, snapshot: ClusterSnapshot, ranges: LeaderRanges) -> None:
    """Write each topic's partition count, size, offsets and replication state, skipping topics that are being
    deleted.
    """
    _write_totals(writer, snapshot)
    partition_labels: list[str] = []
    for topic in snapshot.topics:
        if topic.is_deleting:
            continue
        writer.subject = SampleSubject(topic.name)
        topic_labels = format_labels(topic=topic.name)
        count = topic.partition_count
        partition_labels += (format_labels(partition=index) for index in range(len(partition_labels), count))
        writer.add(PARTITIONS, topic_labels, count)
        writer.add(TOPIC_SIZE, topic_labels, snapshot.sizes.by_topic.get(topic.name))
        keys = [(topic.name, index) for index in range(count)]
        ends = [None if end is None else end[0] for end in map(ranges.ends.get, keys)]
        starts = list(map(ranges.starts.get, keys))
        for family, offsets in ((END, ends), (START, starts), (LATEST, ends), (EARLIEST, starts)):
            writer.add_partitions(family, topic_labels, partition_labels[:count], offsets)
        if not topic.health.not_loaded:
            for family, values in _partition_state_values(topic).items():
                writer.add_partitions(family, topic_labels, partition_labels[:count], values)


def _write_totals(writer: PageWriter, snapshot: ClusterSnapshot) -> None:
    """Write the cluster's totals, as `ktui status` reports them. An unknown total has no sample."""
    totals = partition_totals(snapshot)
    for state, count in (
        (State.OFFLINE, totals.offline),
        (State.UNDER_MIN_ISR, totals.under_min_isr),
        (State.STALLED, totals.stalled),
        (State.AT_MIN_ISR, totals.at_min_isr),
        (State.UNDER_REPLICATED, totals.under_replicated),
        (State.REASSIGNING, totals.moving),
    ):
        writer.add(TOTALS, format_labels(state=state.value), count)


def _partition_state_values(topic: Topic) -> dict[MetricFamily, list[int]]:
    """Return the per-partition values of a topic's leader, replica and ISR metrics, by family."""
    leaders = column(topic.table, Column.LEADER).tolist()
    replicas = list(map(lookup_replicas, column(topic.table, Column.REPLICAS)))
    counts = list(map(len, replicas))
    in_sync = [len(lookup_replicas(number)) for number in column(topic.table, Column.ISR)]
    states = {
        LEADER: leaders,
        OFFLINE: [int(leader < 0) for leader in leaders],
        REPLICAS: counts,
        IN_SYNC: in_sync,
        PREFERRED: [
            int(assigned[:1] == (leader,)) for leader, assigned in zip(leaders, replicas, strict=True)
        ],
        UNDER_REPLICATED: under_replicated_flags(topic),
    }
    if (min_isr := topic.settings.min_isr) is not None:
        needed = [effective_min_isr(min_isr, count, topic.settings.is_min_isr_strict) for count in counts]
        pairs = list(zip(in_sync, needed, strict=True))
        states[UNDER_MIN] = [int(isr_size < required) for isr_size, required in pairs]
        states[AT_MIN] = [int(isr_size == required) for isr_size, required in pairs]
    return states
