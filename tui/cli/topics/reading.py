"""The implementation of `ktui topic list` and `ktui topic describe`."""

from __future__ import annotations

import asyncio
from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from typing import Final

from ktui.adapters._topic_users.model import TopicUsers
from ktui.adapters.client._confirmation.model import Confirmation
from ktui.adapters.client._confirmation.topics import disputed_topic_error
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.cluster._partition_states import is_under_replicated
from ktui.adapters.cluster.health import PartitionClass
from ktui.adapters.cluster.model import VERSIONS, ClusterSnapshot, ReadFailure
from ktui.adapters.cluster.problems.stalls import Stalls
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.common._suggestions import STATUS, suggest
from ktui.adapters.common.concurrency import _in_background, gather_pair
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.common.shell_words import Positional
from ktui.adapters.dead_letters.names import may_be_dead_letter_topic
from ktui.adapters.live.oneshot import OpenCluster, open_cluster, require_topics
from ktui.adapters.polling.scope import WHOLE_CLUSTER, Scope
from ktui.adapters.polling.topic_details import TopicDetails, fetch_details_of_topics
from ktui.frozen import frozen
from ktui.tui.cli.cluster.status_json import ClassifiedPartition, _partition_documents, unhealthy_partitions
from ktui.tui.cli.colour import supports_colour
from ktui.tui.cli.csv_output import print_csv
from ktui.tui.cli.exits import ExitCode, print_error, print_note
from ktui.tui.cli.printing import print_json, print_lines, print_read_failures, print_text
from ktui.tui.cli.topics._users import gap_notes, user_fields, user_lines
from ktui.tui.cli.topics.json import describe_document, list_document
from ktui.tui.cli.topics.text import describe_lines, list_lines, problem_lines
from ktui.tui.text.sanitise import safe

_CSV_COLUMNS: Final = (
    "name",
    "id",
    "internal",
    "partitions",
    "replication_factor",
    "min_isr",
    "size_bytes",
    "health",
)
_CSV_RATE_COLUMNS: Final = ("rates.messages_per_s", "rates.bytes_per_s", "rates.method")
_CSV_PARTITION_COLUMNS: Final = ("topic", "partition", "leader", "replicas", "isr", "min_isr", "class")
_Details = tuple[list[TopicDetails], Mapping[str, TopicUsers]]


@frozen
class TopicListOptions:
    """The command-line options of `ktui topic list`."""

    under_replicated: bool = False
    unavailable: bool = False
    under_min_isr: bool = False
    at_min_isr: bool = False
    exclude_internal: bool = False
    as_json: bool = False
    rates_s: float | None = None
    """The number of seconds to measure rates for, or None to skip measuring."""
    as_csv: bool = False

    @property
    def is_about_partitions(self) -> bool:
        """Return whether an option asks for unhealthy partitions instead of topics."""
        return self.under_replicated or self.unavailable or self.under_min_isr or self.at_min_isr

    def wants(self, problem: ClassifiedPartition) -> bool:
        """Return whether an unhealthy partition matches the selected filters."""
        topic, row, partition_class = problem
        if self.exclude_internal and topic.belongs_to_kafka:
            return False
        return (
            (self.under_replicated and is_under_replicated(topic, row))
            or (self.unavailable and partition_class is PartitionClass.OFFLINE)
            or (self.under_min_isr and partition_class is PartitionClass.UNDER_MIN_ISR)
            or (self.at_min_isr and partition_class is PartitionClass.AT_MIN_ISR)
        )


async def list_topics(target: ConnectionConfig, question: TopicListOptions) -> int:
    """Print all topics, or the unhealthy partitions that the options select, and return the exit code."""
    lists_topics = not question.is_about_partitions
    async with open_cluster(
        target,
        with_log_dirs=lists_topics,
        with_settings=lists_topics,
        counts_hidden=lists_topics,
        scope=WHOLE_CLUSTER,
    ) as cluster:
        snapshot = await _read_snapshot(cluster)
        rates = None
        if question.rates_s is not None:
            from ktui.adapters.rates.sampling.measure import measure_rates

            measured = await measure_rates(cluster.pool, snapshot, question.rates_s)
            rates = measured.topics
            snapshot = replace(snapshot, faults=_merge_failures(snapshot.faults, measured.faults))
    if question.is_about_partitions:
        _print_partitions(snapshot, question)
        return ExitCode.NO_CONNECTION if snapshot.is_partial else ExitCode.DONE  # The list may be incomplete.
    topics = [
        topic for topic in snapshot.topics if not (question.exclude_internal and topic.belongs_to_kafka)
    ]
    if question.as_json:
        print_json(list_document(snapshot, topics, rates))
        return ExitCode.DONE
    if question.as_csv:
        columns = (*_CSV_COLUMNS, *(() if rates is None else _CSV_RATE_COLUMNS))
        print_csv(columns, list_document(snapshot, topics, rates)["topics"])
    else:
        print_lines(list_lines(snapshot, topics, rates, is_coloured=supports_colour()))
    _print_caveats(snapshot, snapshot.faults)
    return ExitCode.DONE


async def _read_snapshot(cluster: OpenCluster) -> ClusterSnapshot:
    """Read the topics with the same evidence as `ktui status`. If all brokers respond, no further check is needed."""
    snapshot = require_topics(await cluster.snapshot())
    is_suspect = snapshot.is_metadata_frozen or any(fault.what == VERSIONS for fault in snapshot.faults)
    # An unlisted ISR member may only lack ktui's listener.
    is_suspect |= snapshot.reported_topics is not None
    return await cluster.with_reachability(snapshot) if is_suspect else snapshot


def _print_caveats(snapshot: ClusterSnapshot, faults: Iterable[ReadFailure]) -> None:
    """Print the read failures to standard error, and say so if Kafka cannot update its leaders and ISRs."""
    print_read_failures(faults)
    if snapshot.is_metadata_frozen:
        cause = (
            "there is no active controller" if snapshot.has_no_controller else "ZooKeeper is not responding"
        )
        print_error(
            f"the metadata is frozen because {cause}. The states shown also reflect which brokers respond. "
            f"Run `{STATUS}` for details."
        )


def _merge_failures(first: Iterable[ReadFailure], second: Iterable[ReadFailure]) -> tuple[ReadFailure, ...]:
    """Merge two lists of read failures, keeping one for each item and location."""
    return tuple({(fault.what, fault.where): fault for fault in (*second, *first)}.values())


def _print_partitions(snapshot: ClusterSnapshot, options: TopicListOptions) -> None:
    """Print the unhealthy partitions that match the options, worst first, as a table, CSV or JSON."""
    problems = [problem for problem in unhealthy_partitions(snapshot) if options.wants(problem)]
    if not options.as_json and not options.as_csv:
        if problems:
            print_lines(
                problem_lines(problems, Stalls.from_snapshot(snapshot), is_coloured=supports_colour())
            )
        _print_caveats(snapshot, snapshot.faults)
        return
    names = {topic.name for topic, _, _ in problems}
    document = list_document(snapshot, (topic for topic in snapshot.topics if topic.name in names))
    document["problems"] = _partition_documents(snapshot, problems)
    if options.as_csv:
        print_csv(_CSV_PARTITION_COLUMNS, document["problems"])
        _print_caveats(snapshot, snapshot.faults)
    else:
        print_json(document)


async def describe_topics(
    target: ConnectionConfig, names: Sequence[str], *, as_json: bool, if_exists: bool = False
) -> int:
    """Print the details of the named topics, report any that do not exist, and return the exit code."""
    scope = Scope(frozenset(names))
    async with open_cluster(target, with_log_dirs=True, with_settings=True, scope=scope) as cluster:
        unique_names = list(dict.fromkeys(names))
        snapshot, (details, users) = await _read_with_details(cluster, target, unique_names)
        topics = _existing(snapshot, unique_names)
        described = list(zip(topics, details, strict=True))
        missing = [name for name in unique_names if snapshot.topics.get(name) is None]
        disputed = _disputed_topic_errors(cluster._confirmation, missing)
        absent = [name for name in missing if name not in disputed]
        errors = [*disputed.values(), *(await _missing_topic_errors(cluster, absent) if absent else ())]
        dlq_candidates = (
            () if as_json else (topic.name for topic in topics if may_be_dead_letter_topic(topic.name))
        )
        dead_letters = {name: await _describe_dead_letters(cluster, name) for name in dlq_candidates}
    if as_json:
        document = describe_document(snapshot, described)
        document["topics"] = [topic | user_fields(users[topic["name"]]) for topic in document["topics"]]
        print_json(document)
    else:
        _print_descriptions(snapshot, described, dead_letters, users)
    for message in errors:
        print_error(message)
    return ExitCode.REFUSED if disputed or (missing and not if_exists) else ExitCode.DONE


def _disputed_topic_errors(confirmation: Confirmation | None, missing: Iterable[str]) -> dict[str, str]:
    """Return an error message for each missing topic that another broker knows."""
    return {
        name: safe(str(disputed_topic_error(name, doubt)))
        for name in missing
        if confirmation is not None and (doubt := confirmation.doubt(name)) is not None
        if doubt.is_dispute or name in confirmation.doubts
    }


async def _read_with_details(
    cluster: OpenCluster, target: ConnectionConfig, names: Sequence[str]
) -> tuple[ClusterSnapshot, _Details]:
    """Read the snapshot, and the details of those of the topics that exist.

    Far from the cluster, the details do not wait for the health checks, and are read again if those correct the
    leaders or brokers.
    """
    with _in_background(_read_snapshot(cluster)) as reading:
        if (first := await cluster._preliminary_snapshot(reading)) is not None:
            with _in_background(_read_details(cluster, target, first, names, is_distant=True)) as details:
                if _routing(await reading, names) == _routing(first, names):
                    return reading.result(), await details
        snapshot = await reading
    return snapshot, await _read_details(cluster, target, snapshot, names)


def _existing(snapshot: ClusterSnapshot, names: Iterable[str]) -> list[Topic]:
    return [topic for name in names if (topic := snapshot.topics.get(name)) is not None]


def _routing(snapshot: ClusterSnapshot, names: Iterable[str]) -> object:
    """Return the part of a snapshot that decides which brokers are queried for the details."""
    topics = [(topic.name, topic.id, topic.table) for topic in _existing(snapshot, names)]
    return topics, [(broker.id, broker.state) for broker in snapshot.brokers]


async def _read_details(
    cluster: OpenCluster,
    target: ConnectionConfig,
    snapshot: ClusterSnapshot,
    names: Iterable[str],
    *,
    is_distant: bool = False,
) -> _Details:
    # Imported lazily, because `topic list` does not need the modules that read groups.
    from ktui.adapters._topic_users.quick import find_topic_users

    topics = _existing(snapshot, names)
    return await gather_pair(
        fetch_details_of_topics(cluster.pool, topics, timeout_s=target.timeout_s),
        find_topic_users(cluster.pool, target, snapshot, topics, is_distant=is_distant),
    )


async def _missing_topic_errors(cluster: OpenCluster, missing: Sequence[str]) -> list[str]:
    """Return an error message for each missing topic, with suggestions if the other names can be read quickly."""
    from ktui.tui.cli.missing_names import LOOKUP_TIMEOUT_S, missing_messages

    existing: list[str] = []
    with suppress(AdapterError, TimeoutError):
        async with asyncio.timeout(LOOKUP_TIMEOUT_S):
            existing = await cluster.topic_names()
    return list(missing_messages("Topic", missing, existing))


async def _describe_dead_letters(cluster: OpenCluster, topic: str) -> str | None:
    """Describe the dead-letter records that a topic holds, judging by its newest records or its name.

    Returns None for an ordinary topic. The imports are lazy because few topics need the modules that read
    records.
    """
    from ktui.adapters.changes.optional_reads import best_effort, unknown_to_none
    from ktui.adapters.dead_letters.causes import detect_dead_letter_writer
    from ktui.tui.text.dead_letters import describe_dead_letter_topic

    return describe_dead_letter_topic(
        topic, unknown_to_none(await best_effort(detect_dead_letter_writer(cluster.operator.admin, topic)))
    )


def _print_descriptions(
    snapshot: ClusterSnapshot,
    described: Iterable[tuple[Topic, TopicDetails]],
    dead_letters: Mapping[str, str | None],
    users: Mapping[str, TopicUsers],
) -> None:
    """Print each topic's details, its users and any dead-letter hint, followed by the read failures."""
    faults = list(snapshot.faults)
    for topic, details in described:
        print_text(describe_lines(snapshot, topic, details, is_coloured=supports_colour()))
        print_text(user_lines(users[topic.name]))
        if description := dead_letters.get(topic.name):
            command = suggest("dlq", "causes", Positional(topic.name))
            print_text((f"  contains {description} (see {safe(command)})",))
        faults += details.faults
    for note in gap_notes(users.values()):
        print_note(note)
    _print_caveats(snapshot, faults)
