"""Builds the JSON output of `ktui status`. Unknown values are null, and an entry in `faults` gives the reason."""

from collections.abc import Iterable, Iterator, Sequence
from datetime import UTC, datetime
from itertools import chain, islice
from typing import Any

from ktui.adapters.cluster.broker_shares import BrokerShare
from ktui.adapters.cluster.cordons import is_broker_cordoned
from ktui.adapters.cluster.health import CLASSES_WORST_FIRST, PartitionClass
from ktui.adapters.cluster.misreported_brokers import may_lead_unseen
from ktui.adapters.cluster.model import Broker, BrokerState, ClusterSnapshot, QuorumReplica, ReadFailure
from ktui.adapters.cluster.partition_states import partition_state, partition_totals, unjudged_partitions
from ktui.adapters.cluster.partitions import Partition, partition_at
from ktui.adapters.cluster.problems.node_states import NodeCondition, broker_health
from ktui.adapters.cluster.problems.stalls import Stalls
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.problems.model import Problem
from ktui.tui.text.times import MAX_TIMESTAMP_S
from ktui.tui.text.unsupported import unsupported_data

type Json = dict[str, Any]


def status_document(
    snapshot: ClusterSnapshot, *, limit: int | None, problems: Sequence[Problem] = ()
) -> Json:
    """Return the JSON status of a cluster, listing at most `limit` unhealthy partitions, or all if it is None."""
    unhealthy = list(islice(unhealthy_partitions(snapshot), limit))
    return {
        "taken_at": iso_timestamp(snapshot.taken_at),
        "complete": not (snapshot.is_partial or snapshot.lacks_strict_min_isr)
        and snapshot.listener_fault is None,
        "metadata_frozen": snapshot.is_metadata_frozen,
        "cluster_id": snapshot.cluster_id,
        "mode": str(snapshot.mode),
        "metadata_version": snapshot.metadata_version,
        "sources": list(snapshot.sources),
        "controller": controller_document(snapshot),
        "quorum": _quorum_document(snapshot),
        **_migration_fields(snapshot),
        "brokers": [_broker_document(broker, snapshot, problems) for broker in snapshot.brokers],
        "counts": partition_counts(snapshot),
        **_unjudged_fields(snapshot),
        "problems": partition_documents(snapshot, unhealthy),
        "problems_total": count_unhealthy_partitions(snapshot) if snapshot.knows_topics else None,
        "faults": [*_controller_faults(snapshot), *map(_fault_document, snapshot.faults)],
        "unsupported": unsupported_data(snapshot),
    }


def fault_documents(faults: Iterable[ReadFailure]) -> list[Json]:
    """Return the JSON representation of read failures, in the format that all commands use."""
    return list(map(_fault_document, faults))


def _fault_document(fault: ReadFailure) -> Json:
    return {
        "what": fault.what,
        "where": fault.where,
        "reason": fault.reason,
        "since": iso_timestamp(fault.since),
    }


def _controller_faults(snapshot: ClusterSnapshot) -> list[Json]:
    """Return a `faults` entry that explains why the controller is null, if the reason is known. Its start time
    is unknown.
    """
    reason = snapshot.controller_reason
    if snapshot.controller is not None or reason is None:
        return []
    return [{"what": "controller", "where": "cluster", "reason": reason, "since": None}]


def iso_timestamp(instant: float | None) -> str | None:
    """Format a Unix time as ISO 8601 in UTC with milliseconds, or return None if it is missing or out of range."""
    if instant is None or instant > MAX_TIMESTAMP_S:
        return None
    return datetime.fromtimestamp(instant, UTC).isoformat(timespec="milliseconds").replace("+00:00", "Z")


def partition_counts(snapshot: ClusterSnapshot) -> dict[str, int | None]:
    """Return the counts of topics and partitions. A count that could not be determined is None, never 0."""
    totals = partition_totals(snapshot)
    return {
        "topics": totals.topics,
        "partitions": totals.partitions,
        "offline": totals.offline,
        "under_min_isr": totals.under_min_isr,
        "at_min_isr": totals.at_min_isr,
        "under_replicated": totals.under_replicated,
        "not_preferred_leader": totals.not_preferred_leader,
        "moving": totals.moving,
        "stalled": totals.stalled,
    }


type ClassifiedPartition = tuple[Topic, Partition, PartitionClass]


def count_unhealthy_partitions(snapshot: ClusterSnapshot) -> int:
    """Return the number of partitions whose class is not OK."""
    return snapshot.topics.health.unhealthy


def unhealthy_partitions(snapshot: ClusterSnapshot) -> Iterator[ClassifiedPartition]:
    """Yield every partition that is not OK, ordered by severity, then by topic and index."""
    return chain.from_iterable(
        _partitions_in_class(snapshot, partition_class) for partition_class in CLASSES_WORST_FIRST
    )


def _partitions_in_class(snapshot: ClusterSnapshot, wanted: PartitionClass) -> Iterator[ClassifiedPartition]:
    """Yield the partitions of one health class.

    An incident can affect 100,000 partitions, so only chunks and topics that contain the class are scanned.
    """
    for chunk in snapshot.topics.chunks:
        for topic in chunk.topics if chunk.health.of_class(wanted) else ():
            if topic.health.of_class(wanted):
                for index, partition_class in topic.unhealthy_partitions():
                    if partition_class is wanted:
                        yield topic, partition_at(topic.table, index), partition_class


def partition_documents(snapshot: ClusterSnapshot, problems: Iterable[ClassifiedPartition]) -> list[Json]:
    """Return the JSON representations of unhealthy partitions."""
    stalls = Stalls.from_snapshot(snapshot)
    return [unhealthy_partition_document(snapshot, stalls, *problem) for problem in problems]


def unhealthy_partition_document(
    snapshot: ClusterSnapshot,
    stalls: Stalls | None,
    topic: Topic,
    partition: Partition,
    partition_class: PartitionClass,
) -> Json:
    """Return the JSON representation of an unhealthy partition."""
    return {
        "topic": topic.name,
        "partition": partition.index,
        "class": str(partition_class),
        "state": str(partition_state(topic, partition, stalls)),
        "leader": partition.leader if partition.leader >= 0 else None,
        "replicas": list(partition.replicas),
        "isr": list(partition.isr),
        "min_isr": topic.settings.min_isr,
        "since": iso_timestamp(snapshot.problem_since.get((topic.name, partition.index))),
    }


def controller_document(snapshot: ClusterSnapshot) -> Json | None:
    """Return the JSON representation of the active controller, or None if it is unknown."""
    controller = snapshot.controller
    if controller is None:
        return None
    return {
        "id": controller.id,
        "epoch": controller.epoch,
        "source": controller.source,
        "endpoint": controller.endpoint,
    }


def _quorum_document(snapshot: ClusterSnapshot) -> Json | None:
    """Return the JSON representation of the KRaft quorum, or None if it is unknown."""
    quorum = snapshot.quorum
    if quorum is None:
        return None
    return {
        "leader_id": quorum.leader_id,
        "leader_epoch": quorum.leader_epoch,
        "high_watermark": quorum.high_watermark,
        "voters": [_quorum_replica_document(voter) for voter in quorum.voters],
        "observers": [_quorum_replica_document(observer) for observer in quorum.observers],
    }


def _unjudged_fields(snapshot: ClusterSnapshot) -> Json:
    """Return the `unjudged` field, or an empty dict if no partition is unjudged."""
    partitions, brokers = unjudged_partitions(snapshot)
    leaders = [broker for broker in brokers if (share := snapshot.shares.get(broker)) and share.leaders]
    return {"unjudged": {"partitions": partitions, "leaders": leaders}} if partitions else {}


def _migration_fields(snapshot: ClusterSnapshot) -> Json:
    """Return the `migration` field, or an empty dict unless the cluster is migrating and ZooKeeper is readable."""
    migration = snapshot.migration
    if migration is None:
        return {}
    return {
        "migration": {
            "controller_id": migration.controller_id,
            "controller_epoch": migration.controller_epoch,
            "copied_offset": migration.copied_offset,
            "copied_at": iso_timestamp(migration.copied_at),
            "zookeeper_brokers": list(migration.zookeeper_brokers),
        }
    }


def _quorum_replica_document(replica: QuorumReplica) -> Json:
    return {
        "id": replica.id,
        "directory_id": replica.directory_id,
        "log_end_offset": replica.log_end_offset,
        "lag_records": replica.lag_records,
        "caught_up_age_s": replica.caught_up_age_s,
    }


def _broker_document(broker: Broker, snapshot: ClusterSnapshot, problems: Sequence[Problem]) -> Json:
    """Return the JSON representation of a broker, with its leader and replica counts."""
    share = snapshot.shares.get(broker.id, BrokerShare()) if snapshot.knows_topics else None
    condition = broker_health(snapshot, broker, problems).condition
    # Scripts match `missing` and `cut-off` in `health`, so a finer diagnosis must not replace them.
    coarser = {
        NodeCondition.STALE: NodeCondition.CUT_OFF,
        NodeCondition.NO_LISTENER: NodeCondition.UNREACHABLE,
    }
    health = coarser.get(condition, condition) if broker.state is BrokerState.UP else broker.state
    return {
        "id": broker.id,
        "host": broker.host,
        "port": broker.port,
        "rack": broker.rack,
        "state": str(broker.state),
        "health": str(health),
        "displayed_state": str(condition),
        "cordoned": is_broker_cordoned(snapshot, broker.id),
        "version": broker.release,
        "leaders": share.leaders if share and not may_lead_unseen(snapshot, broker.id) else None,
        "replicas": share.replicas if share and snapshot.knows_replicas else None,
        "in_sync": share.in_sync if share and snapshot.knows_replicas else None,
    }
