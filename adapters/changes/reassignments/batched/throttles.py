"""Throttles the moves in flight, and removes exactly those configs afterwards.

The journal records what a config held before it is changed, so the throttle can be removed after a crash at any
point. Only the partitions in flight are listed on their topics, because a throttle also slows down a listed
replica that is recovering from a restart.
"""

from __future__ import annotations

import asyncio
from collections.abc import Collection, Mapping

from ktui.adapters.changes.operation import ApplyContext
from ktui.adapters.changes.reassignments.batched.cluster_watch import ClusterView
from ktui.adapters.changes.reassignments.batched.journal import EarlierRates
from ktui.adapters.changes.reassignments.batched.journal_file import JournalFile
from ktui.adapters.changes.reassignments.move_throttle import (
    involved_brokers,
    rates_to_restore,
    removal_notes,
    throttled_replica_entries,
)
from ktui.adapters.changes.reassignments.throttle import (
    RATE_CONFIGS,
    ThrottleConfigs,
    alter_throttle_configs,
    describe_throttled_replicas,
    fetch_throttle_rates,
)
from ktui.adapters.changes.reassignments.throttled_replicas import add_entries, remove_entries, split_entries
from ktui.adapters.changes.topics.configs import ConfigOwner
from ktui.adapters.client.leaders import unknown_topic
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.common.errors import AdapterError, RequestError
from ktui.adapters.placement.model import Move

_Entries = Mapping[str, tuple[str, ...]]
"""The throttled-replica entries of one topic, by config."""


class RunThrottles:
    """The throttle configs of one run. All methods may be repeated after an AdapterError."""

    def __init__(self, context: ApplyContext, file: JournalFile) -> None:
        self._context = context
        self._file = file
        self._journal = file.journal
        self._rated: set[int] = set()
        """The brokers on which this process has set the current rate."""
        self._listed: dict[str, _Entries] = {}
        """The entries that this process last wrote to each topic."""
        self._restored: dict[int, EarlierRates] = {}
        self._shared: set[int] = set()
        """The restored brokers that other reassignments were using."""

    async def cover(
        self, view: ClusterView, in_flight: Collection[Move], starting: Collection[Move] = ()
    ) -> None:
        """Throttle these moves, and no longer list the partitions of moves that have ended."""
        if self._journal.settings.throttle is not None:
            moves = [move for move in (*in_flight, *starting) if move.added]
            await self._set_rates(view, _brokers_of(moves), _brokers_of(starting))
            await self._list_replicas(moves, {move.partition[0] for move in starting})

    async def remove(self, view: ClusterView) -> None:
        """Remove the configs from the topics and live brokers. The journal keeps those not yet seen to be gone."""
        failures: list[AdapterError] = []
        try:
            await self._list_replicas((), ())
        except AdapterError as error:
            failures.append(error)
        others = involved_brokers(view.running.values())
        for broker in sorted(self._journal.earlier_rates.keys() & view.up):
            try:
                await self._restore_rates(broker, is_busy=broker in others)
            except AdapterError as error:
                failures.append(error)
        await self._file.save()
        if failures:
            raise failures[0]

    @property
    def notes(self) -> tuple[str, ...]:
        """Return notes about the brokers that stay throttled or are back at an earlier rate."""
        before = {broker: earlier.rates for broker, earlier in sorted(self._restored.items())}
        busy = frozenset(broker for broker, earlier in self._restored.items() if earlier.was_busy)
        return tuple(removal_notes(before, busy, frozenset(self._shared)))

    async def _set_rates(self, view: ClusterView, needed: set[int], starting: set[int]) -> None:
        """Set the rate on the live brokers that lack it.

        A broker that starts a move is read again, in case its rate was removed. A rate that someone has changed
        in the meantime is left alone.
        """
        brokers = sorted((needed - (self._rated - starting)) & view.up)
        if not brokers:
            return
        found = await asyncio.gather(
            *(fetch_throttle_rates(self._context.admin, broker) for broker in brokers)
        )
        own = self._journal.in_flight
        busy = involved_brokers(move for key, move in view.running.items() if key not in own)
        for broker, rates in zip(brokers, found, strict=True):
            self._journal.earlier_rates.setdefault(broker, EarlierRates(rates, broker in busy))
        await self._file.save()
        wanted = dict.fromkeys(RATE_CONFIGS, str(self._journal.settings.throttle))
        for broker, rates in zip(brokers, found, strict=True):
            if broker not in self._rated or rates.keys() != wanted.keys():
                await self._alter(ConfigOwner.broker(broker), wanted)
                self._rated.add(broker)

    async def _restore_rates(self, broker: int, *, is_busy: bool) -> None:
        """Restore a broker's rates, and drop the broker from the journal once it reports them."""
        earlier = self._journal.earlier_rates[broker]
        wanted = rates_to_restore(earlier.rates, was_busy=earlier.was_busy, is_busy=is_busy)
        if wanted is not None:
            try:
                await self._alter(ConfigOwner.broker(broker), wanted)
            except RequestError:
                # A broker that refuses changes may have refused the run's rate as well.
                if await fetch_throttle_rates(self._context.admin, broker) != earlier.rates:
                    raise
            else:
                if not _are_reported(wanted, await fetch_throttle_rates(self._context.admin, broker)):
                    return
        if is_busy:
            self._shared.add(broker)
        self._restored[broker] = self._journal.earlier_rates.pop(broker)

    async def _list_replicas(self, moves: Collection[Move], starting: Collection[str]) -> None:
        """Make each topic list the replicas of these moves, and none of the run's other entries."""
        wanted = throttled_replica_entries(
            {move.partition: move.before for move in moves}, {move.partition: move.after for move in moves}
        )
        added = self._journal.added_entries
        changed = {
            topic for topic, lists in wanted.items() if topic in starting or lists != self._listed.get(topic)
        }
        current = await self._read_lists(changed | (added.keys() - wanted.keys()), wanted)
        if unknown := (wanted.keys() & starting) - current.keys():
            # The move would start unthrottled. The next round skips it if the topic really is gone.
            raise unknown_topic(min(unknown))
        for topic in changed & current.keys():
            for key, entries in wanted[topic].items():
                present = split_entries(current[topic].get(key))
                added.setdefault(topic, {}).setdefault(key, set()).update(set(entries).difference(present))
        if changed:
            await self._file.save()
        for topic, lists in current.items():
            await self._write_lists(topic, lists, wanted.get(topic, {}))

    async def _write_lists(self, topic: str, current: ThrottleConfigs, wanted: _Entries) -> None:
        """Write a topic's lists, and drop the topic from the journal once a removal has been read back.

        The write is never skipped because of `current` alone, which may predate this run's own last write.
        """
        added = self._journal.added_entries[topic]
        is_clean = all(entries.isdisjoint(split_entries(current.get(key))) for key, entries in added.items())
        if not wanted and self._listed.get(topic) == {} and is_clean:
            del self._journal.added_entries[topic], self._listed[topic]
            return
        values = {
            key: add_entries(remove_entries(current.get(key), entries), wanted.get(key, ())) or None
            for key, entries in added.items()
        }
        self._listed.pop(topic, None)
        try:
            await self._alter(ConfigOwner.topic(topic), values)
        except RequestError:
            # A topic that refuses changes may have refused the run's entries as well.
            if wanted or not is_clean:
                raise
        self._listed[topic] = wanted

    async def _read_lists(
        self, topics: Collection[str], moving: Collection[str]
    ) -> dict[str, ThrottleConfigs]:
        """Read the lists of these topics. An unknown topic is omitted, and leaves the journal unless it is moving."""
        current: dict[str, ThrottleConfigs] = {}
        for topic, lists in (await describe_throttled_replicas(self._context.admin, sorted(topics))).items():
            if not isinstance(lists, RequestError):
                current[topic] = lists
            elif lists.code != ErrorCode.UNKNOWN_TOPIC_OR_PARTITION:
                raise lists
            elif topic not in moving:
                self._journal.added_entries.pop(topic, None)
                self._listed.pop(topic, None)
        return current

    async def _alter(self, owner: ConfigOwner, values: ThrottleConfigs) -> None:
        await alter_throttle_configs(self._context.admin, owner, values, self._context.timeout_s)


def _are_reported(wanted: ThrottleConfigs, found: ThrottleConfigs) -> bool:
    """Return whether a broker has exactly the wanted rates, as far as it reports their values."""
    rates = {key: rate for key, rate in wanted.items() if rate is not None}
    return found.keys() == rates.keys() and all(rate in (None, rates[key]) for key, rate in found.items())


def _brokers_of(moves: Collection[Move]) -> set[int]:
    return {broker for move in moves for broker in (*move.before, *move.after)}
