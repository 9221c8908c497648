"""The JSON output of `ktui topic list` and `ktui topic describe`. Unknown values are null."""

from collections.abc import Iterable, Mapping
from typing import Any

from ktui.adapters.client.requests.config_values import ConfigValue
from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.cluster.partition_states import described_partitions, partition_state, summarize_topic
from ktui.adapters.cluster.partitions import Partition, partitions
from ktui.adapters.cluster.problems.stalls import Stalls
from ktui.adapters.cluster.topic_ids import topic_id_text
from ktui.adapters.cluster.topics import ReplicaCounts, Topic
from ktui.adapters.rates.keys import MeasuredRate, RateMethod
from ktui.tui.cli.status.json import fault_documents
lazy from ktui.adapters.polling.topic_details import TopicDetails

type Json = dict[str, Any]


type Rates = Mapping[str, MeasuredRate]


def list_envelope(snapshot: ClusterSnapshot, *, topics: object) -> Json:
    """Return the JSON document around a list of topics. It has no such field if `topics` is None."""
    return {
        "complete": not (snapshot.is_partial or snapshot.lacks_strict_min_isr),
        "metadata_frozen": snapshot.is_metadata_frozen,
        **({} if topics is None else {"topics": topics}),
        "faults": fault_documents(snapshot.faults),
    }


def describe_document(snapshot: ClusterSnapshot, described: Iterable[tuple[Topic, TopicDetails]]) -> Json:
    """Return the JSON document of `ktui topic describe`.

    It has the same form as the list, but adds configs and lists the partitions instead of counting them.
    """
    topics = []
    faults = list(snapshot.faults)
    stalls = Stalls.from_snapshot(snapshot)
    for topic, details in described:
        document = topic_document(snapshot, stalls, None, topic)
        document["partitions"] = [
            {**partition_document(row, details), "state": str(partition_state(topic, row, stalls))}
            for row in described_partitions(topic, snapshot)
        ]
        document["configs"] = (
            None if details.configs is None else [config_document(value) for value in details.configs]
        )
        topics.append(document)
        faults += details.faults
    return list_envelope(snapshot, topics=topics) | {"faults": fault_documents(faults)}


def topic_document(
    snapshot: ClusterSnapshot, stalls: Stalls | None, rates: Rates | None, topic: Topic
) -> Json:
    """Return a topic's summary as a JSON object. Its `rates` is null unless rates were requested."""
    replicas = _replica_counts(topic)
    return {
        "name": topic.name,
        "id": topic_id_text(topic.id),
        "internal": topic.is_internal,
        "partitions": topic.partition_count,
        "replication_factor": replicas and replicas.fewest,
        "max_replication_factor": replicas and replicas.most,
        "min_isr": topic.settings.min_isr,
        "health": None if topic.health.not_loaded else str(topic.health.worst),
        "state": str(summarize_topic(topic, stalls).state),
        "size_bytes": snapshot.sizes.by_topic.get(topic.name),
        "rates": None if rates is None else rate_document(rates.get(topic.name)),
    }


def _replica_counts(topic: Topic) -> ReplicaCounts | None:
    """Return the counts, or else the fewest replicas listed, because scripts expect a number while a topic moves."""
    if counts := topic.replica_counts:
        return counts
    fewest = min((len(row.replicas) for row in partitions(topic.table)), default=0)
    return ReplicaCounts(fewest, fewest) if fewest else None


def rate_document(measured: MeasuredRate | None) -> Json:
    """Return a topic's measured rates as a JSON object.

    `method` is how the byte rate was measured or, without a byte rate, how the message rate was measured.
    """
    if measured is None:
        return {"messages_per_s": None, "bytes_per_s": None, "method": str(RateMethod.OFFSETS)}
    return {
        "messages_per_s": measured.messages_per_s,
        "bytes_per_s": measured.bytes_per_s,
        "method": str(measured.bytes_method or RateMethod.OFFSETS),
    }


def partition_document(row: Partition, details: TopicDetails) -> Json:
    """Return a partition's leader, replicas and offsets as a JSON object. The offsets are the leader's."""
    eligible = None if details.eligible_leaders is None else details.eligible_leaders.get(row.index)
    return {
        "partition": row.index,
        "leader": row.leader if row.leader >= 0 else None,
        "leader_epoch": row.leader_epoch if row.leader_epoch >= 0 else None,
        "replicas": list(row.replicas),
        "isr": list(row.isr),
        "offline_replicas": None if row.offline is None else list(row.offline),
        "eligible_leaders": None if eligible is None else list(eligible),
        "earliest": details.earliest.get(row.index),
        "latest": details.latest.get(row.index),
    }


def config_document(value: ConfigValue) -> Json:
    """Return a topic config as a JSON object, with a sensitive value as null."""
    return {
        "name": value.name,
        "value": None if value.is_sensitive else value.value,
        "source": str(value.source),
        "sensitive": value.is_sensitive,
    }
