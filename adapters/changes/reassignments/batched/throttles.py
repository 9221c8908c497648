"""Throttles the moves in flight, and removes exactly those configs afterwards.

The journal records what a config held before it is changed, so the throttle can be removed after a crash at any
point. Only the partitions in flight are listed on their topics, because a throttle also slows down a listed
replica that is recovering from a restart.
"""

from collections.abc import Collection, Mapping
from typing import Final

from ktui.adapters.changes.operation import ApplyContext
from ktui.adapters.changes.reassignments.batched.cluster_watch import ClusterView
from ktui.adapters.changes.reassignments.batched.journal_file import JournalFile
from ktui.adapters.changes.reassignments.batched.rates import RunRates
from ktui.adapters.changes.reassignments.batched.removals import Config, ThrottleRemovals
from ktui.adapters.changes.reassignments.move_throttle import (
    involved_brokers,
    throttled_replica_entries,
)
from ktui.adapters.changes.reassignments.throttle import (
    RATE_CONFIGS,
    ThrottleConfigs,
    alter_throttle_configs,
    describe_throttled_replicas,
)
from ktui.adapters.changes.reassignments.throttled_replicas import (
    ALL_REPLICAS,
    add_entries,
    remove_entries,
    split_entries,
)
from ktui.adapters.changes.topics.configs import ConfigOwner
from ktui.adapters.client.leaders import unknown_topic
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.common.errors import AdapterError, RequestError
from ktui.adapters.partitions.model import Move

_SWEEP_FACTOR: Final = 50
"""The time within which removals from several brokers count as one, as a multiple of the usual poll interval."""
type _Entries = Mapping[str, tuple[str, ...]]
"""The throttled-replica entries of one topic, by config."""


class RunThrottles:
    """The throttle configs of one run. All methods may be repeated after an AdapterError."""

    def __init__(self, context: ApplyContext, file: JournalFile) -> None:
        self._context = context
        self._file = file
        self._journal = file.journal
        self.rates = RunRates(context, file)
        self.removals = ThrottleRemovals(_SWEEP_FACTOR * context.patience.poll_s)
        self._listed: dict[str, _Entries] = {}
        """The entries that this process last wrote to each topic."""

    async def cover(
        self, view: ClusterView, in_flight: Collection[Move], starting: Collection[Move] = ()
    ) -> None:
        """Throttle these moves, and no longer list the partitions of moves that have ended."""
        throttle = self._journal.settings.throttle
        if throttle is None or self.removals.second:
            return
        moves = [move for move in (*in_flight, *starting) if move.added]
        settled = self.rates.expected.keys() - _brokers_of(starting)
        await self.rates.ensure(
            view, await self.rates.read((_brokers_of(moves) - settled) & view.up), throttle
        )
        await self._list_replicas(moves, {move.partition[0] for move in starting})

    async def verify(self, view: ClusterView, moves: Collection[Move]) -> None:
        """Check that nobody has removed the throttle of these moves, and unless that is the second time, repair it.

        The next `cover` repairs the lists.
        """
        if (throttle := self._journal.settings.throttle) is None:
            return
        awaited = {owner for owner, _ in self.removals.second}
        known = self.rates.expected.keys() & view.up
        found = await self.rates.read(known & (_brokers_of(moves) | awaited))
        is_set: dict[Config, bool] = {
            (broker, key): key not in self.rates.removed(broker, rates)
            for broker, rates in found.items()
            for key in RATE_CONFIGS
        }
        topics = self._listed.keys() & {*(move.partition[0] for move in moves), *awaited}
        for topic, lists in (await self._read_lists(topics, topics)).items():
            for key, entries in self._listed[topic].items():
                present = set(split_entries(lists.get(key)))
                is_set[topic, key] = ALL_REPLICAS in present or present.issuperset(entries)
        self.removals.observe(is_set)
        if not self.removals.second:
            for (owner, _), is_listed in is_set.items():
                if isinstance(owner, str) and not is_listed:
                    self._listed.pop(owner, None)
            await self.rates.ensure(view, found, throttle)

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
                await self.rates.restore(broker, is_busy=broker in others)
            except AdapterError as error:
                failures.append(error)
        for broker in (self._journal.earlier_rates.keys() & {self._journal.drained_broker}) - view.up:
            self.rates.give_up(broker)
        await self._file.save()
        if failures:
            raise failures[0]

    @property
    def notes(self) -> tuple[str, ...]:
        """Return notes about removals by others, and about the rates that the brokers are left with."""
        return (*self.removals.notes(), *self.rates.notes())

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
        self.removals.expect_delay(topic)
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


def _brokers_of(moves: Collection[Move]) -> set[int]:
    return {broker for move in moves for broker in (*move.before, *move.after)}
