"""The implementation of `ktui topic describe`."""

import asyncio
from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from functools import partial

from ktui.adapters.client.confirmation.model import Confirmation
from ktui.adapters.client.confirmation.topics import disputed_topic_error
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.common.concurrency import gather_pair, in_background
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.common.name_selection import split_topic_lists
from ktui.adapters.common.shell_words import Positional
from ktui.adapters.common.suggestions import suggest
from ktui.adapters.common.topic_patterns import is_pattern
from ktui.adapters.dlq.names import may_be_dead_letter_topic
from ktui.adapters.live.oneshot import Need, OpenCluster, open_cluster, require_topics
from ktui.adapters.polling.scope import WHOLE_CLUSTER, Scope
from ktui.adapters.polling.topic_details import TopicDetails, fetch_details_of_topics
from ktui.adapters.topics.users.model import TopicUsers
from ktui.tui.cli.colour import supports_colour
from ktui.tui.cli.exits import ExitCode, print_error, print_note
from ktui.tui.cli.interactive import is_interactive
from ktui.tui.cli.printing import print_json, print_text
from ktui.tui.cli.reports.gaps import report_gaps
from ktui.tui.cli.selection import expand_patterns, unmatched_errors
from ktui.tui.cli.topics.json import describe_document
from ktui.tui.cli.topics.snapshot import print_caveats
from ktui.tui.cli.topics.text import describe_lines
from ktui.tui.cli.topics.users import gap_notes, user_fields, user_lines
from ktui.tui.text.sanitise import safe
lazy from ktui.adapters.changes.optional_reads import best_effort, unknown_to_none
lazy from ktui.adapters.dlq.causes import detect_dead_letter_writer
lazy from ktui.adapters.topics.users.quick import find_topic_users
lazy from ktui.tui.cli.missing_names import LOOKUP_TIMEOUT_S, missing_messages
lazy from ktui.tui.text.dlq import describe_dead_letter_topic

type _Details = tuple[list[TopicDetails], Mapping[str, TopicUsers]]


async def describe_topics(
    target: ConnectionConfig, names: Sequence[str], *, as_json: bool, if_exists: bool = False
) -> int:
    """Print the details of the selected topics, report any that do not exist, and return the exit code."""
    words = split_topic_lists(names)
    scope = WHOLE_CLUSTER if any(map(is_pattern, words)) else Scope(frozenset(words))
    async with open_cluster(
        target, with_log_dirs=True, with_settings=True, needs_configs=is_interactive(), scope=scope
    ) as cluster:
        unique_names, unmatched = await expand_patterns(words, partial(_snapshot_names, cluster))
        snapshot, (details, users) = await _read_with_details(cluster, target, unique_names)
        topics = _existing(snapshot, unique_names)
        described = list(zip(topics, details, strict=True))
        missing = [name for name in unique_names if snapshot.topics.get(name) is None]
        disputed = _disputed_topic_errors(cluster.confirmation, missing)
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
    for message in (*errors, *unmatched_errors("Topic", unmatched)):
        print_error(message)
    if disputed or ((missing or unmatched) and not if_exists):
        return ExitCode.REFUSED
    lacks_groups = any(gap.is_failure for found in users.values() for gap in found.gaps)
    return report_gaps(
        ["Some consumer groups could not be read, so there may be more consumers."] * lacks_groups
    )


async def _snapshot_names(cluster: OpenCluster) -> list[str]:
    return [topic.name for topic in require_topics(await cluster.snapshot()).topics]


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
    with in_background(cluster.snapshot(needs=Need.PARTITION_STATES)) as reading:
        if (first := await cluster.preliminary_snapshot(reading)) is not None:
            with in_background(_read_details(cluster, target, first, names, is_distant=True)) as details:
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
    topics = _existing(snapshot, names)
    return await gather_pair(
        fetch_details_of_topics(cluster.pool, topics, timeout_s=target.timeout_s),
        find_topic_users(cluster.pool, target, snapshot, topics, is_distant=is_distant),
    )


async def _missing_topic_errors(cluster: OpenCluster, missing: Sequence[str]) -> list[str]:
    """Return an error message for each missing topic, with suggestions if the other names can be read quickly."""
    existing: list[str] = []
    with suppress(AdapterError, TimeoutError):
        async with asyncio.timeout(LOOKUP_TIMEOUT_S):
            existing = await cluster.topic_names()
    return list(missing_messages("Topic", missing, existing))


async def _describe_dead_letters(cluster: OpenCluster, topic: str) -> str | None:
    """Describe the dead-letter records that a topic holds, judging by its newest records or its name.

    Returns None for an ordinary topic.
    """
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
    print_caveats(snapshot, faults)
