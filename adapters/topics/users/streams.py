"""Decides which groups are Kafka Streams applications, and which topics each of them owns.

The streams protocol reports an application's topology. Under the classic protocol, a running application has
the assignor `stream`, and a stopped one can only be guessed from the names of its internal topics.
"""

from bisect import bisect_left
from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator
from dataclasses import replace
from functools import cached_property, partial
from typing import Final

from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.groups.model import EMPTY_STATES, GroupListing, GroupType
from ktui.adapters.groups.reading import GroupReport
from ktui.adapters.groups.requests.topologies import describe_topologies
from ktui.adapters.groups.topology import Topology
from ktui.adapters.topics.users.groups import GroupScan, GroupUse, topics_of
from ktui.adapters.topics.users.model import Role, TopicUser, UserKind
from ktui.adapters.topics.users.names import CHANGELOG, REPARTITION, guess_owner
from ktui.adapters.topics.users.sources import UserSources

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


async def find_state_topics(sources: UserSources, group: GroupListing) -> tuple[list[str], bool]:
    """Return the changelogs of a group's application, and whether they are a guess. Raises AdapterError."""
    if group.type is not GroupType.STREAMS:
        changelogs = (topic for topic in await sources.all_topic_names() if topic.endswith(CHANGELOG))
        return sorted(topic for topic in changelogs if application_of(topic, (group.name,))), True
    send = partial(describe_topologies, names=[group.name])
    topology = (await sources.client.on_broker(ApiKey.STREAMS_GROUP_DESCRIBE, group.coordinator, send))[
        group.name
    ]
    if isinstance(topology, AdapterError):
        raise topology
    return sorted(topology.changelogs), False


class GroupUsers:
    """The groups and Streams applications of a finished scan, indexed by topic."""

    def __init__(self, scan: GroupScan, topic_names: Collection[str]) -> None:
        self._scan = scan
        self._topic_names = topic_names
        self._users: defaultdict[str, list[TopicUser]] = defaultdict(list)
        for name, topology in scan.topologies.items():
            for topic in {*topology.sources, *topology.changelogs, *topology.repartitions}:
                self._users[topic].append(_from_topology(topic, scan.listings[name], topology))
        for name, report in scan.reports.items():
            uses = topics_of(report)
            is_guessed = _has_unknown_assignor(report) and self._has_internal_topics(name, uses)
            for topic, use in uses.items():
                self._users[topic].append(_consumer(scan, name, use, is_guessed=is_guessed))

    def users_of(self, topic: str) -> Iterator[TopicUser]:
        """Yield the users of a topic. A group may be yielded more than once."""
        yield from self._users.get(topic, ())
        if (owner := _classic_owner(topic, self._scan)) is not None:
            yield owner

    @cached_property
    def _sorted_names(self) -> list[str]:
        return sorted(self._topic_names)

    def _has_internal_topics(self, group: str, consumed: Iterable[str]) -> bool:
        """Return whether a topic is named like an internal topic of this group, and of no other."""
        names = self._sorted_names
        # In sorted order, a period follows the hyphen.
        with_prefix = names[bisect_left(names, f"{group}-") : bisect_left(names, f"{group}.")]
        candidates = (topic for topic in (*consumed, *with_prefix) if topic.startswith(f"{group}-"))
        return any(application_of(topic, self._scan.listings) == group for topic in candidates)


def _from_topology(topic: str, group: GroupListing, topology: Topology) -> TopicUser:
    user = TopicUser(UserKind.STREAMS, Role.OWNER, group.name, _BY_TOPOLOGY, is_running=_is_running(group))
    if topic in topology.sources:  # A table's source topic can also be its changelog.
        return replace(user, role=Role.CONSUMER)
    return replace(user, holds=CHANGELOG if topic in topology.changelogs else REPARTITION)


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


def _consumer(scan: GroupScan, name: str, use: GroupUse, *, is_guessed: bool) -> TopicUser:
    """Return a group as a consumer. `is_guessed` says that only topic names suggest a Streams application."""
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
    if is_guessed:
        return replace(user, kind=UserKind.STREAMS, evidence=_BY_INTERNAL_TOPICS, is_guess=True)
    return user


def _has_streams_assignor(report: GroupReport | None) -> bool:
    return report is not None and report.seen is not None and report.seen.assignor == _STREAMS_ASSIGNOR


def _has_unknown_assignor(report: GroupReport | None) -> bool:
    return report is None or report.seen is None or not report.seen.assignor


def _is_running(group: GroupListing) -> bool | None:
    return None if group.state is None else group.state not in EMPTY_STATES
