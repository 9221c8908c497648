"""Runs the checks for the users of some topics concurrently, and merges their results."""

import asyncio
from collections import defaultdict
from collections.abc import Awaitable, Callable, Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import cached_property, partial
from typing import Final

from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.timeouts import network_timeout
from ktui.adapters.client.requests.topic_partitions import topic_names_with_prefix
from ktui.adapters.cluster.mirror_topics import (
    OFFSET_TOPICS_PREFIX,
    MirrorLog,
    candidate_names,
    parse_mirror_topic,
    worker_group_alias,
)
from ktui.adapters.cluster.topic_names import KAFKA_TOPICS
from ktui.adapters.common.errors import AdapterError, FailureKind, NotSupportedError
from ktui.adapters.groups.requests.connect_groups import PROTOCOL as CONNECT_PROTOCOL
from ktui.adapters.groups.visibility import why_groups_may_be_hidden
from ktui.adapters.topics.users.groups import GroupScan
from ktui.adapters.topics.users.mirrors import MirrorScan
from ktui.adapters.topics.users.model import Check, Gap, Role, TopicUser, TopicUsers, UserKind
from ktui.adapters.topics.users.names import guess_owner
from ktui.adapters.topics.users.sources import TIMED_OUT, UserSources
from ktui.adapters.topics.users.streams import GroupUsers, application_of
lazy from ktui.adapters.schemas.subjects import SubjectRegistry, call_registry, subject_topic
lazy from ktui.adapters.topics.users.connectors import ConnectorScan

_MAX_QUICK_GROUPS: Final = 500
"""The most groups of one coordinator that a quick search reads."""
_ROLES: Final = tuple(Role)
_KINDS: Final = tuple(UserKind)


class UserSearch:
    """One search for the users of some topics. It can be cancelled at any time, and then reports what is missing."""

    def __init__(
        self,
        sources: UserSources,
        partition_counts: Mapping[str, int],
        checks: Iterable[Check] = Check,
        *,
        mirror_logs: Collection[MirrorLog] = tuple(MirrorLog),
    ) -> None:
        """Prepare to run the `checks`, reading only these kinds of MirrorMaker's internal topics."""
        self._sources = sources
        self._topics = partition_counts.keys()
        self._pending = set(checks)
        self._gaps: list[Gap] = []
        self._connectors: ConnectorScan | None = None
        self._subjects: defaultdict[str, list[str]] = defaultdict(list)
        self.mirrors = MirrorScan(sources, mirror_logs)
        self.groups = GroupScan(
            sources.client,
            {name: range(count) for name, count in partition_counts.items()},
            _MAX_QUICK_GROUPS if sources.is_quick else None,
        )

    async def run(self, brokers: Sequence[int], *, within_s: float, groups_s: float | None = None) -> None:
        """Run each check for up to `within_s`, or that of the groups for `groups_s`. Failures become gaps."""
        checks: dict[Check, Callable[[], Awaitable[None]]] = {
            Check.GROUPS: partial(self._check_groups, brokers),
            Check.MIRROR_MAKER: self._check_mirrors,
            Check.CONNECTORS: self._check_connectors,
            Check.SCHEMA_REGISTRY: self._check_subjects,
        }

        async def attempt(check: Check) -> None:
            with suppress(TimeoutError):
                try:
                    async with network_timeout(groups_s if groups_s and check is Check.GROUPS else within_s):
                        await checks[check]()
                except AdapterError as error:
                    self._gaps.append(Gap(check, str(error)))
                self._pending.remove(check)

        await asyncio.gather(*(attempt(check) for check in Check if check in self._pending))

    def result(self, topic: str) -> TopicUsers:
        """Return the users of one of the topics, after the search has ended or was cancelled."""
        return TopicUsers(self.users_of(topic), self.gaps())

    def users_of(self, topic: str) -> tuple[TopicUser, ...]:
        """Return `result` without the gaps, which all topics share."""
        users = _merge(self._find_users(topic))
        is_owned = any(user.role is Role.OWNER for user in users)
        is_kafkas = topic in KAFKA_TOPICS
        if not (is_owned or is_kafkas) and (guess := guess_owner(topic)) is not None:
            # A copy keeps the name of the source's topic, and is not internal to anything here.
            is_copy = any(user.kind is UserKind.MIRROR_MAKER and user.role is Role.PRODUCER for user in users)
            users = users if is_copy else _merge((*users, self._confirm(guess)))
        return users

    @cached_property
    def _group_users(self) -> GroupUsers:
        return GroupUsers(self.groups, self._sources.topic_names or ())

    def _find_users(self, topic: str) -> Iterator[TopicUser]:
        yield from self._group_users.users_of(topic)
        yield from self.mirrors.users_of(topic)
        if self._connectors is not None:
            yield from self._connectors.users_of(topic)
        for subject in self._subjects.get(topic, ()):
            yield TopicUser(UserKind.SCHEMA_REGISTRY, Role.SCHEMA, subject, "the subject name strategy")

    def _confirm(self, guess: TopicUser) -> TopicUser:
        """Turn a guess into evidence if the topic belongs to a MirrorMaker whose workers have a group here."""
        if guess.kind is UserKind.MIRROR_MAKER and (group := self._mirror_groups().get(guess.name or "")):
            return replace(guess, evidence=f"the Connect group {group} and {guess.evidence}", is_guess=False)
        return guess

    def _mirror_groups(self) -> dict[str, str]:
        """Return the Connect groups of dedicated MirrorMakers, by the alias of the other cluster."""
        names = (group.name for group in self.groups.listings.values() if group.protocol == CONNECT_PROTOCOL)
        return {alias: name for name in names if (alias := worker_group_alias(name))}

    def gaps(self) -> tuple[Gap, ...]:
        """Return the most specific gap of each check. A permanent gap does not hide one that is not."""
        gaps = (
            *self.groups.gaps(),
            *self.mirrors.gaps,
            *(() if self._connectors is None else self._connectors.gaps),
            *self._gaps,
            *(Gap(check, TIMED_OUT) for check in self._pending),
            *self._unconfigured_connect(),
        )
        first: dict[Check, Gap] = {}
        for gap in sorted(gaps, key=lambda gap: gap.is_permanent):
            first.setdefault(gap.check, gap)
        return tuple(first[check] for check in Check if check in first)

    def _unconfigured_connect(self) -> Iterator[Gap]:
        groups = () if self._sources.target.connect else self.groups.listings.values()
        if any(one.protocol == CONNECT_PROTOCOL and not worker_group_alias(one.name) for one in groups):
            yield Gap(Check.CONNECTORS, "Kafka Connect uses this cluster, but no worker is configured", True)

    async def _check_groups(self, brokers: Sequence[int]) -> None:
        await asyncio.gather(self._check_visibility(), self.groups.run(brokers))
        # A changelog has no consumers, so the scan has not described its application.
        owners = {application_of(topic, self.groups.listings) for topic in self._topics}
        await self.groups.describe(name for name in owners if name is not None)

    async def _check_visibility(self) -> None:
        hidden = await self._sources.once(
            "visibility", partial(why_groups_may_be_hidden, self._sources.client)
        )
        if hidden is not None and hidden[1] is FailureKind.DENIED:
            self._gaps.append(Gap(Check.GROUPS, hidden[0], is_permanent=True))

    async def _check_mirrors(self) -> None:
        sources = self._sources
        avoids_listing = sources.is_quick and sources.topic_names is None
        await self.mirrors.run(
            await (self._probe_topic_names() if avoids_listing else sources.all_topic_names())
        )

    async def _probe_topic_names(self) -> Collection[str]:
        """Return the names that matter for MirrorMaker, without downloading the metadata of every topic."""
        client = self._sources.client
        try:
            send = partial(topic_names_with_prefix, prefix=OFFSET_TOPICS_PREFIX)
            names = await client.on_any_broker(ApiKey.DESCRIBE_TOPIC_PARTITIONS, send)
            aliases = {internal.alias for internal in map(parse_mirror_topic, names) if internal}
        except NotSupportedError:
            await self.groups.is_done.wait()
            aliases = set(self._mirror_groups())
            names = []
            # The groups reveal only the flows into this cluster, so a flow out of it can still be missed.
            reason = "the server cannot list topics by prefix; plans and the console check it"
            self._gaps.append(Gap(Check.MIRROR_MAKER, reason, is_permanent=True))
        described = await client.describe_topics(
            set(candidate_names(aliases, self._topics)).difference(names)
        )
        return {*names, *(name for name, topic in described.items() if not isinstance(topic, AdapterError))}

    async def _check_connectors(self) -> None:
        if self._sources.target.connect:
            self._connectors = ConnectorScan(self._sources)
            await self._connectors.run()

    async def _check_subjects(self) -> None:
        target = self._sources.target
        if url := target.schema_registry:
            registry = SubjectRegistry(url, target.timeout_s, target.via, target.registry_trust(url))
            for subject in await self._sources.once("subjects", partial(call_registry, registry.names)):
                if (topic := subject_topic(subject)) is not None:
                    self._subjects[topic].append(subject)


def _merge(users: Iterable[TopicUser]) -> tuple[TopicUser, ...]:
    """Keep the best entry for each user, and sort them. An application that owns a topic may also consume it."""
    best: dict[tuple[UserKind, str | None, Role | None], TopicUser] = {}
    for user in sorted(users, key=lambda user: (_ROLES.index(user.role), user.is_guess, user.evidence)):
        best.setdefault((user.kind, user.name, None if user.kind is UserKind.STREAMS else user.role), user)
    return tuple(
        sorted(
            best.values(), key=lambda one: (_ROLES.index(one.role), _KINDS.index(one.kind), one.name or "")
        )
    )
