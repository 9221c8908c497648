"""Lists and finds groups for every command, plan and backup. Only the live poller has a listing of its own.

A broker leads a partition of `__consumer_offsets` before its coordinator takes over, for up to a minute after a
restart. Until then it omits the partition's groups without an error. A listing therefore covers a partition only if
the broker accepts a probe for it both before and after. The three requests share one round trip.
"""

import asyncio
from collections import defaultdict
from collections.abc import Awaitable, Callable, Collection, Iterable, Mapping, Sequence
from contextlib import nullcontext
from functools import partial
from itertools import count
from typing import Any, Final
from weakref import WeakKeyDictionary

from ktui.adapters.client.client import KafkaClient, Send
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.gate.activity import current_activity
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.connections.timeouts import network_timeout
from ktui.adapters.client.retries import pause_s
from ktui.adapters.cluster.coordinator_partition import probe_names
from ktui.adapters.common.backoff import Attempts
from ktui.adapters.common.concurrency import gather_all, in_background, shielded
from ktui.adapters.common.errors import AdapterError, NoResponseError
from ktui.adapters.groups.coverage import Coverage, read_coverage
from ktui.adapters.groups.listed_groups import ListedGroups, is_loading_error
from ktui.adapters.groups.model import GroupListing
from ktui.adapters.groups.requests.coordinator_probe import Probe, may_probe, probe_groups
from ktui.adapters.groups.requests.list_groups import list_groups
from ktui.frozen import frozen

type OnListed = Callable[[Link, int, Sequence[GroupListing]], Awaitable[None]]
"""Reads more about a broker's groups as soon as it lists them. An error counts as that broker's failure."""

_TIMED_OUT: Final = "no response in time"
_DEFAULT_PARTITION_COUNT: Final = 50
"""Kafka's default for `offsets.topic.num.partitions`, which is assumed if the topic may not be described."""
_MAY_YET_LOAD: Final = frozenset({Probe.LOADING, Probe.NOT_COORDINATOR, Probe.FAILED})
_SETTLED: Final[WeakKeyDictionary[object, tuple[Coverage, frozenset[str]]]] = WeakKeyDictionary()
"""For each pool, the names that polls need not probe again until a leader of `__consumer_offsets` changes."""


@frozen
class _Response:
    """One broker's groups, and what the probes around its listing have shown."""

    groups: Sequence[GroupListing]
    probes: Mapping[str, Probe]


class GroupDirectory:
    """One listing of the groups of some brokers. A broker that fails affects only its own groups.

    Call one of `read`, `find` and `list_unverified`, once. They report failures as gaps, and never send
    FindCoordinator, which would create `__consumer_offsets`. A denied or unsupported probe is not a gap.
    """

    def __init__(
        self,
        client: KafkaClient,
        brokers: Iterable[int],
        coverage: Coverage | None = None,
        *,
        broker_timeout_s: float | None = None,
    ) -> None:
        """Prepare to ask these live brokers. `coverage` saves a Metadata request."""
        self._client = client
        # The first listing of a group counts, and a stale broker still lists those that it no longer coordinates.
        self._brokers = sorted(brokers, key=client.is_stale)
        self._coverage = coverage
        self._broker_timeout_s = broker_timeout_s
        self._responses: dict[int, _Response] = {}
        self._errors: dict[int, AdapterError] = {one: NoResponseError(_TIMED_OUT) for one in self._brokers}
        self._may_probe: dict[int, bool] = {}
        self._retries = count()
        self._result: ListedGroups | None = None

    async def list_unverified(self) -> ListedGroups:
        """List the groups without a probe, for a caller that concludes nothing from a group's absence."""
        await gather_all(
            self._list(broker, partial(_list_between_probes, broker, ())) for broker in self._brokers
        )
        return self.result

    async def find(self, names: Collection[str]) -> ListedGroups:
        """List the groups, and prove the absence of those named ones that are missing, or wait for them to load."""
        attempts = self._start_attempts()
        listed = await self.list_unverified()
        missing = [name for name in names if name not in listed.groups]
        if not missing:
            return listed
        await self._read_coverage()
        missing = self._worth_probing(missing)

        async def list_again(broker: int, probes_all: bool) -> None:
            if probed := missing if probes_all else self._led_by(broker, missing):
                await self._list(broker, partial(_list_between_probes, broker, probed))

        await gather_all(list_again(broker, False) for broker in self._responses.copy())
        while any(map(self.result.is_loading, missing)) and await self._wait_for_load(attempts):
            await gather_all(list_again(broker, True) for broker in self._responsive())
        return self._settle(missing)

    async def read(self, on_listed: OnListed | None = None) -> ListedGroups:
        """List the groups, and prove that no partition was left out, or wait for it to load."""
        attempts = self._start_attempts()

        async def send(broker: int, probes_all: bool, link: Link) -> _Response:
            if self._coverage is None and current_activity() is None:
                await self._check_permission(broker, link)  # This shares a round trip with Metadata.
            await shielded(reading_coverage)
            names = self._partition_names()
            names = names if probes_all else self._led_by(broker, names)
            if not names or await self._check_permission(broker, link):
                response = await _list_between_probes(broker, names, link)
            else:
                response = _Response(
                    await list_groups(link, broker), dict.fromkeys(names, Probe.INCONCLUSIVE)
                )
            if on_listed is not None:
                await on_listed(link, broker, response.groups)
            return response

        with in_background(self._read_coverage()) as reading_coverage:
            await gather_all(self._list(one, partial(send, one, False)) for one in self._brokers)
            await reading_coverage
        while self._is_any_loading() and await self._wait_for_load(attempts):
            await gather_all(self._list(one, partial(send, one, True)) for one in self._responsive())
        return self._settle(self._partition_names())

    @property
    def result(self) -> ListedGroups:
        """What is known so far. It is also valid after a cancellation."""
        if self._result is None:
            self._result = self._combine_responses()
        return self._result

    def _combine_responses(self) -> ListedGroups:
        coverage = Coverage() if self._coverage is None else self._coverage
        groups: dict[str, GroupListing] = {}
        probes: defaultdict[str, set[Probe]] = defaultdict(set)
        loaded: set[str] = set()
        for broker in filter(self._responses.__contains__, self._brokers):
            # A stale broker still holds its former partitions, without the groups that are newer.
            is_current = not self._client.is_stale(broker)
            for group in self._responses[broker].groups:
                if group.name not in groups or coverage.leader_of(group.name) == broker:
                    groups[group.name] = group
            for name, probe in self._responses[broker].probes.items():
                if is_current or coverage.leader_of(name) in (broker, None):
                    probes[name].add(probe)
                if is_current and probe is Probe.LOADED:
                    loaded.add(name)
        # Before the topic exists, every broker responds with NOT_COORDINATOR, and none has a group.
        has_topic = bool(coverage.partition_count or groups) or any(
            seen & {Probe.LOADED, Probe.LOADING} for seen in probes.values()
        )

        def is_unloaded(name: str) -> bool:
            leader = coverage.leader_of(name)
            has_failed = bool(self._errors) if leader is None else leader in self._errors
            return has_topic and not has_failed and probes[name] <= _MAY_YET_LOAD

        return ListedGroups(
            dict(sorted(groups.items())),
            dict(self._errors),
            coverage,
            loaded=frozenset(loaded),
            unloaded=frozenset(filter(is_unloaded, probes)),
        )

    async def _list(self, broker: int, send: Send[_Response]) -> None:
        """Replace a broker's response or error."""
        try:
            response = await self._in_time(self._client.on_broker(ApiKey.LIST_GROUPS, broker, send))
        except AdapterError as error:
            self._errors[broker] = error
        else:
            self._responses[broker] = response
            self._errors.pop(broker, None)
        self._result = None

    async def _in_time[T](self, request: Awaitable[T]) -> T:
        limit_s = self._broker_timeout_s
        try:
            async with nullcontext() if limit_s is None else network_timeout(limit_s):
                return await request
        except TimeoutError:
            raise NoResponseError(_TIMED_OUT) from None

    async def _read_coverage(self) -> None:
        if self._coverage is None:
            try:
                self._coverage = await self._in_time(read_coverage(self._client, self._brokers))
            except AdapterError as error:
                self._coverage = Coverage(failure=str(error))
            self._result = None

    async def _check_permission(self, broker: int, link: Link) -> bool:
        if broker not in self._may_probe:
            self._may_probe[broker] = await may_probe(link, *probe_names(1))
        return self._may_probe[broker]

    def _partition_names(self) -> list[str]:
        """Return an unused group name for each partition that needs a probe."""
        assert self._coverage is not None
        return self._worth_probing(probe_names(self._coverage.partition_count or _DEFAULT_PARTITION_COUNT))

    def _worth_probing(self, names: Iterable[str]) -> list[str]:
        """Omit the names that are known to have no coordinator, and those that an earlier poll has settled."""
        assert self._coverage is not None
        if self._coverage.is_topic_missing:
            return []
        settled = frozenset() if current_activity() is None else self._settled_names()
        return [name for name in names if name not in settled and not self._coverage.is_offline(name)]

    def _settled_names(self) -> frozenset[str]:
        coverage, names = _SETTLED.get(self._client.gate, (None, frozenset[str]()))
        return names if coverage == self._coverage else frozenset()

    def _settle(self, names: Iterable[str]) -> ListedGroups:
        """Return the result, and remember the names that a poll need not probe again."""
        listed = self.result
        is_conclusive = not (listed.errors or listed.unloaded)
        settled = {name for name in names if is_conclusive or name in listed.loaded}
        _SETTLED[self._client.gate] = (listed.coverage, self._settled_names() | settled)
        return listed

    def _led_by(self, broker: int, names: Iterable[str]) -> list[str]:
        """Return the names that a broker should coordinate, or all of them if the leaders are unknown."""
        assert self._coverage is not None
        return [name for name in names if self._coverage.leader_of(name) in (broker, None)]

    def _responsive(self) -> list[int]:
        """Return the brokers to ask again. Asking one that has failed could only add another timeout."""
        return [
            one for one in self._brokers if one not in self._errors or is_loading_error(self._errors[one])
        ]

    def _is_any_loading(self) -> bool:
        return bool(self.result.unloaded) or any(map(is_loading_error, self._errors.values()))

    def _start_attempts(self) -> Attempts:
        """Start the timeout of one call. The pauses keep growing across calls."""
        return Attempts(self._client.timeout_s, lambda _: pause_s(next(self._retries)))

    async def _wait_for_load(self, attempts: Attempts) -> bool:
        """Wait until another listing is worthwhile, and return False if the time is up first.

        This sends only probes, which are much smaller than a listing. They go to every broker, because the leader
        may change, and other servers than Apache Kafka map groups to partitions differently.
        """
        unloaded = self.result.unloaded
        names = sorted(unloaded)
        loaded: set[str] = set()

        async def probe(broker: int) -> None:
            send = partial(probe_groups, names=names)
            try:
                probes = await self._in_time(self._client.on_broker(ApiKey.DESCRIBE_GROUPS, broker, send))
            except AdapterError as error:
                self._errors[broker] = error
                self._result = None
            else:
                loaded.update(name for name in names if probes[name] is Probe.LOADED)

        while await attempts.pause():
            await gather_all(map(probe, filter(self._is_allowed, self._responsive())))
            if loaded == unloaded or self.result.unloaded != unloaded:
                return True
        return False

    def _is_allowed(self, broker: int) -> bool:
        return self._may_probe.get(broker, True)


async def _list_between_probes(broker: int, names: Sequence[str], link: Link) -> _Response:
    """List a broker's groups. A name counts as loaded only if it is so both before and after the listing."""
    # A link keeps its requests in order. All three finish, because cancelling one would cost the connection.
    responses: Sequence[Any] = await asyncio.gather(
        probe_groups(link, names),
        list_groups(link, broker),
        probe_groups(link, names),
        return_exceptions=True,
    )
    for response in responses:
        if isinstance(response, BaseException):
            raise response
    before, groups, after = responses
    return _Response(
        groups, {name: after[name] if before[name] is Probe.LOADED else before[name] for name in names}
    )
