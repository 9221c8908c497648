"""Reads the layout that the planner needs: every partition's replicas and size, and every broker's disks."""

import asyncio
from collections import Counter
from collections.abc import Iterator, Mapping
from itertools import count

from ktui.adapters.changes.evidence import with_message
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.reassignments.partition_selection import RunningReassignments
from ktui.adapters.changes.reassignments.progress import fetch_reassignments
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.timeouts import network_timeout
from ktui.adapters.client.requests.log_dirs import LogDirs, describe_log_dirs
from ktui.adapters.cluster.model import Broker, BrokerState, ClusterSnapshot
from ktui.adapters.cluster.partitions import Column, column
from ktui.adapters.cluster.replica_sets import lookup_replicas
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.common.errors import AdapterError, AuthorizationError, NoResponseError, WrongClusterError
from ktui.adapters.common.formats import counted
from ktui.adapters.common.suggestions import STATUS
from ktui.adapters.partitions.model import BrokerLayout, ClusterLayout, PartitionLayout, PartitionState
from ktui.adapters.partitions.notes import name_brokers


async def read_layout(admin: BrokerAdmin, snapshot: ClusterSnapshot, timeout_s: float) -> ClusterLayout:
    """Read the log directories of all brokers and the running reassignments, and combine them with the snapshot.

    A broker whose sizes cannot be read is named in the layout's notes. Raises AdapterError if the reassignments
    cannot be listed for any reason but a missing permission.
    """
    up = [broker.id for broker in snapshot.brokers if broker.state is BrokerState.UP]
    # The reassignments come first: a copy that advances in between is then counted on the disk, not missed.
    notes: list[str] = []
    try:
        running = await fetch_reassignments(admin, timeout_s)
    except AuthorizationError:
        running = {}
        notes.append(
            "The plan assumes that no reassignment is running: listing them requires Describe on Cluster."
        )
    except NoResponseError as error:
        text = f"Cannot plan the moves. {str(error).rstrip('.')}. Check the cluster with `{STATUS}`, and try again."
        raise with_message(error, text) from error
    responses = await asyncio.gather(*(_read_log_dirs(admin, broker, timeout_s) for broker in up))
    reports: dict[int, LogDirs] = {}
    failures: dict[str, list[int]] = {}
    for broker, response in zip(up, responses, strict=True):
        if isinstance(response, str):
            failures.setdefault(response, []).append(broker)
        else:
            reports[broker] = response
    notes += (f"Cannot read the sizes on {name_brokers(ids)}: {reason}." for reason, ids in failures.items())
    return await asyncio.to_thread(build_layout, snapshot, reports, running, tuple(notes))


async def _read_log_dirs(admin: BrokerAdmin, broker: int, timeout_s: float) -> LogDirs | str:
    """Return a broker's log directories, or the reason why they cannot be read."""
    try:
        async with network_timeout(timeout_s):
            return await admin.client.on_broker(ApiKey.DESCRIBE_LOG_DIRS, broker, describe_log_dirs)
    except WrongClusterError:
        raise
    except AuthorizationError:
        return "this requires Describe on Cluster"
    except AdapterError as error:
        return str(error).rstrip(".")
    except TimeoutError:
        return f"no response within {timeout_s:g} s"


def build_layout(
    snapshot: ClusterSnapshot,
    reports: Mapping[int, LogDirs],
    running: RunningReassignments,
    notes: tuple[str, ...] = (),
) -> ClusterLayout:
    """Combine a snapshot with the log directories of the brokers that reported them. This blocks."""
    partitions = [
        entry
        for topic in snapshot.topics
        if not topic.is_deleting
        for entry in _topic_partitions(topic, reports, running)
    ]
    arriving = Counter[int]()
    leaving = Counter[int]()
    for entry in partitions:
        if (move := running.get(entry.partition)) is not None:
            name, index = entry.partition
            for broker in reports.keys() & {*move.adding, *move.removing}:
                held = reports[broker].replica_bytes.get(name, {}).get(index, 0)
                if broker in move.adding:
                    arriving[broker] += max(0, (entry.size or 0) - held)
                else:
                    leaving[broker] += held
    brokers = tuple(
        _broker_layout(broker, reports.get(broker.id), arriving[broker.id], leaving[broker.id])
        for broker in snapshot.brokers
    )
    return ClusterLayout(brokers, partitions, (*notes, *_hidden_topics_note(snapshot, reports)))


def _topic_partitions(
    topic: Topic, reports: Mapping[int, LogDirs], running: RunningReassignments
) -> Iterator[PartitionLayout]:
    """Yield a topic's partitions, except those whose replicas the server does not report."""
    name = topic.name
    table = topic.table
    columns = column(table, Column.LEADER), column(table, Column.REPLICAS), column(table, Column.ISR)
    for index, leader, replica_set, isr_set in zip(count(), *columns):
        replicas = lookup_replicas(replica_set)
        isr = lookup_replicas(isr_set)
        size = None
        state = PartitionState.HEALTHY
        for broker in replicas:
            if (report := reports.get(broker)) is None:
                continue
            sizes = report.replica_bytes.get(name)
            # Only an in-sync replica shows the real size. A stale one may be nearly empty.
            if sizes and index in sizes and broker in isr and (size is None or sizes[index] > size):
                size = sizes[index]
            if report.future_bytes and index in report.future_bytes.get(name, ()):
                state = PartitionState.CHANGING_DIRECTORY
        move = running.get((name, index)) if running else None
        if move is not None:
            # During a reassignment, Kafka reports the old and new replicas together.
            replicas = tuple(broker for broker in move.replicas if broker not in move.removing)
        if leader < 0:
            state = PartitionState.OFFLINE
        elif move is not None or index in topic.moving:
            state = PartitionState.REASSIGNING
        elif len(isr) < len(replicas):
            state = PartitionState.UNDER_REPLICATED
        if replicas:
            yield PartitionLayout((name, index), replicas, size, isr, state)


def _broker_layout(broker: Broker, report: LogDirs | None, arriving: int, leaving: int) -> BrokerLayout:
    is_up = broker.state is BrokerState.UP
    if report is None or not is_up:
        return BrokerLayout(broker.id, broker.rack, is_up)
    stored = sum(sum(sizes.values()) for sizes in report.replica_bytes.values())
    for name, sizes in report.future_bytes.items():
        for index, copied in sizes.items():
            current = report.replica_bytes.get(name, {}).get(index, 0)
            stored += copied
            arriving += max(0, current - copied)
            leaving += current
    return BrokerLayout(
        id=broker.id,
        rack=broker.rack,
        is_up=is_up,
        directories=report.directories,
        stored_bytes=stored,
        arriving_bytes=arriving,
        leaving_bytes=leaving,
        directory_bytes=report.directory_bytes,
    )


def _hidden_topics_note(snapshot: ClusterSnapshot, reports: Mapping[int, LogDirs]) -> Iterator[str]:
    """Yield a note if the disks hold data of topics that are not in the snapshot."""
    known = {topic.name for topic in snapshot.topics}
    hidden = {
        name
        for report in reports.values()
        for name in report.replica_bytes.keys() - known
        if any(report.replica_bytes[name].values())
    }
    if hidden:
        yield (
            f"The disks hold {counted(len(hidden), 'topic')} that you are not authorized to describe, or that "
            "were just created or deleted. That data counts toward disk usage, but does not move."
        )
