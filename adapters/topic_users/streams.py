"""Decides which groups are Kafka Streams applications, and which topics each of them owns.

The streams protocol reports an application's topology. Under the classic protocol, a running application has
the assignor `stream`, and a stopped one can only be guessed from the names of its internal topics.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator
from dataclasses import replace
from functools import partial
from typing import Final

from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.groups.model import EMPTY_STATES, GroupListing, GroupType
from ktui.adapters.groups.reading import GroupReport
from ktui.adapters.groups.requests.topologies import describe_topologies
from ktui.adapters.groups.topology import Topology
from ktui.adapters.topic_users.groups import GroupScan, GroupUse, topics_of
from ktui.adapters.topic_users.model import Role, TopicUser, UserKind
from ktui.adapters.topic_users.names import CHANGELOG, REPARTITION, guess_owner
from ktui.adapters.topic_users.sources import UserSources

_STREAMS_ASSIGNOR: Final = "stream"
_BY_TOPOLOGY: Final = "the group's topology"
_BY_ASSIGNOR: Final = "the group's assignor"
_BY_INTERNAL_TOPICS: Final = "internal topics that are named after the group"


def application_of(topic: str, groups: Collection[str]) -> str | None:
    """Return the group that an internal topic is named after, or None. The longest name wins.

    >>> application_of("word-count-totals-changelog", {"word", "word-count"}), application_of("word-x", {"word"})
    ('word-count', None)
    """
    owner = guess_owner(topic) if groups else None
    if owner is None or owner.kind is not UserKind.STREAMS:
        return None
    parts = topic.split("-")
    return next(
        (name for end in range(len(parts) - 2, 0, -1) if (name := "-".join(parts[:end])) in groups), None
    )


def internal_topics_of(group: str, topics: Iterable[str], groups: Collection[str] = ()) -> list[str]:
    """Return the topics that are named like internal topics of this group, and not of any other in `groups`."""
    candidates = [topic for topic in topics if topic.startswith(f"{group}-")]
    known = {group, *groups} if candidates else ()
    return sorted(topic for topic in candidates if application_of(topic, known) == group)


async def find_state_topics(sources: UserSources, group: GroupListing) -> tuple[list[str], bool]:
    """Return the changelogs of a group's application, and whether they are a guess. Raises AdapterError."""
    if group.type is not GroupType.STREAMS:
        topics = internal_topics_of(group.name, await sources.all_topic_names())
        return [topic for topic in topics if topic.endswith(CHANGELOG)], True
    send = partial(describe_topologies, names=[group.name])
    topology = (await sources.client.on_broker(ApiKey.STREAMS_GROUP_DESCRIBE, group.coordinator, send))[
        group.name
    ]
    if isinstance(topology, AdapterError):
        raise topology
    return sorted(topology.changelogs), False


def group_users(topic: str, scan: GroupScan, topic_names: Collection[str]) -> Iterator[TopicUser]:
    """Yield the groups and Streams applications that use the topic. A group may be yielded more than once."""
    for name, topology in scan.topologies.items():
        if (user := _from_topology(topic, scan.listings[name], topology)) is not None:
            yield user
    if (owner := _classic_owner(topic, scan)) is not None:
        yield owner
    for name, report in scan.reports.items():
        if (use := topics_of(report).get(topic)) is not None:
            yield _consumer(scan, name, use, topic_names)


def _from_topology(topic: str, group: GroupListing, topology: Topology) -> TopicUser | None:
    user = TopicUser(UserKind.STREAMS, Role.OWNER, group.name, _BY_TOPOLOGY, is_running=_is_running(group))
    if topic in topology.sources:  # A table's source topic can also be its changelog.
        return replace(user, role=Role.CONSUMER)
    if topic in topology.changelogs:
        return replace(user, holds=CHANGELOG)
    return replace(user, holds=REPARTITION) if topic in topology.repartitions else None


def _classic_owner(topic: str, scan: GroupScan) -> TopicUser | None:
    """Return the application without a topology that the topic is named after, or None."""
    name = application_of(topic, scan.listings)
    if name is None or name in scan.topologies or (guess := guess_owner(topic)) is None:
        return None
    user = replace(guess, name=name, is_running=_is_running(scan.listings[name]))
    report = scan.reports.get(name) or scan.others.get(name)
    if _has_streams_assignor(report):
        return replace(user, evidence=f"{_BY_ASSIGNOR} and {guess.evidence}", is_guess=False)
    return user if _has_unknown_assignor(report) else None


def _consumer(scan: GroupScan, name: str, use: GroupUse, topic_names: Collection[str]) -> TopicUser:
    group = scan.listings[name]
    report = scan.reports[name]
    evidence = "assigned members" if use.has_members else "committed offsets"
    is_running = None if report.seen is None else use.has_members
    user = TopicUser(UserKind.CONSUMER_GROUP, Role.CONSUMER, name, evidence, is_running=is_running)
    if group.type is GroupType.SHARE:
        return replace(user, kind=UserKind.SHARE_GROUP)
    if group.type is GroupType.STREAMS:
        return replace(user, kind=UserKind.STREAMS)
    if _has_streams_assignor(report):
        return replace(user, kind=UserKind.STREAMS, evidence=_BY_ASSIGNOR)
    if _has_unknown_assignor(report) and internal_topics_of(
        name, (*topics_of(report), *topic_names), scan.listings
    ):
        return replace(user, kind=UserKind.STREAMS, evidence=_BY_INTERNAL_TOPICS, is_guess=True)
    return user


def _has_streams_assignor(report: GroupReport | None) -> bool:
    return report is not None and report.seen is not None and report.seen.assignor == _STREAMS_ASSIGNOR


def _has_unknown_assignor(report: GroupReport | None) -> bool:
    return report is None or report.seen is None or not report.seen.assignor


def _is_running(group: GroupListing) -> bool | None:
    return None if group.state is None else group.state not in EMPTY_STATES
