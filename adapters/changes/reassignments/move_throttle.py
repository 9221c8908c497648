"""Sets the replication throttle for one reassignment, and restores the previous configs afterwards."""

import time
from collections.abc import Collection, Iterable, Iterator, Mapping
from typing import Final

from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.optional_reads import UNKNOWN, best_effort, unknown_to_none
from ktui.adapters.changes.reassignments.broker_rates import (
    CHANGED_BY_OTHERS,
    changed_by_others,
    unrestored_notes,
)
from ktui.adapters.changes.reassignments.progress import fetch_reassignments
from ktui.adapters.changes.reassignments.throttle import (
    CLEAR_THROTTLE_COMMAND,
    FOLLOWER_REPLICAS,
    LEADER_REPLICAS,
    RATE_CONFIGS,
    ThrottleConfigs,
    alter_throttle_configs,
    fetch_throttle_rates,
    fetch_throttled_replicas,
)
from ktui.adapters.changes.reassignments.throttled_replicas import (
    add_entries,
    entries_to_keep,
    remove_entries,
    split_entries,
)
from ktui.adapters.changes.topics.configs import ConfigOwner
from ktui.adapters.changes.topics.warnings import brokers_with_verb
from ktui.adapters.client.requests.reassignments import Reassignment
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.partitions.model import Replicas
from ktui.frozen import frozen

CONCURRENT_START_S: Final = 10.0
"""The window in which another reassignment counts as started together with this one. Its throttle may have been
set first.
"""


@frozen
class ThrottleRemoval:
    """The result of removing a throttle after a reassignment."""

    notes: tuple[str, ...] = ()
    is_left: bool = False
    """Whether part of the throttle could not be removed."""


class ReassignmentThrottle:
    """The replication throttle of one reassignment.

    It records each config that it changes, so that a partly applied throttle can also be removed.
    """

    def __init__(
        self,
        admin: BrokerAdmin,
        now: Mapping[TopicPartition, Replicas],
        moves: Mapping[TopicPartition, Replicas],
        timeout_s: float,
    ) -> None:
        """Create the throttle. `now` holds the replicas before the reassignment, and `moves` the target replicas."""
        self._admin = admin
        self._now = now
        self._moves = moves
        self._timeout_s = timeout_s
        self._before: dict[int, ThrottleConfigs] = {}
        """Each broker's own throttle rates before the reassignment."""
        self._busy: frozenset[int] = frozenset()
        """The brokers of other reassignments that set their own throttle, and so own the rates found there."""
        self._found_running: frozenset[TopicPartition] = frozenset()
        self._written: Mapping[str, tuple[str, ...]] = {}
        self._changed: set[int] = set()
        """The brokers whose rates someone else has changed during the reassignment."""
        self._began_at = time.monotonic()
        self._added: dict[str, Mapping[str, frozenset[str]]] = {}
        """The throttled-replica entries to remove afterwards, by topic and config."""

    async def apply(self, rate: int) -> None:
        """Set the throttle rate on the brokers involved, and the throttled replicas on the topics.

        Raises RequestError if a broker or topic rejects its config. Configs that were already set stay set.
        """
        # If the running reassignments are unknown, all previous rates are restored at the end.
        running = unknown_to_none(await best_effort(fetch_reassignments(self._admin, self._timeout_s))) or {}
        self._found_running = frozenset(running)
        self._written = dict.fromkeys(RATE_CONFIGS, (str(rate),))
        self._busy = await brokers_of_throttled_moves(self._admin, running)
        involved = {broker for key, new in self._moves.items() for broker in (*self._now[key], *new)}
        up = (await self._admin.identity()).brokers
        for broker in sorted(involved & up.keys()):
            self._before[broker] = await fetch_throttle_rates(self._admin, broker)
            await self._alter_configs(ConfigOwner.broker(broker), dict.fromkeys(RATE_CONFIGS, str(rate)))
        wanted = throttled_replica_entries(self._now, self._moves)
        lists = await fetch_throttled_replicas(self._admin, tuple(wanted))
        moving = running.keys() & self._moves.keys()
        for topic, settings in wanted.items():
            before = lists.get(topic, {})
            self._added[topic] = {
                key: frozenset(added) - entries_to_keep(before.get(key), topic, moving)
                for key, added in settings.items()
            }
            extended = {key: add_entries(before.get(key), added) for key, added in settings.items()}
            await self._alter_configs(ConfigOwner.topic(topic), _changed_values(before, extended))

    def note_running(self, running: Mapping[TopicPartition, Reassignment]) -> None:
        """Record the brokers of other reassignments that started at about the same time as this one.

        Two reassignments that start together each find the other's throttle before they can see what it is for.
        """
        if time.monotonic() < self._began_at + CONCURRENT_START_S:
            started = running.keys() - self._moves.keys() - self._found_running
            self._busy |= involved_brokers(running[key] for key in started)

    async def remove(self) -> ThrottleRemoval:
        """Remove the throttle and restore the previous rates.

        Brokers with other running reassignments stay throttled, because those may depend on it.
        """
        if not self._before:
            return ThrottleRemoval()
        running = await best_effort(
            fetch_reassignments(self._admin, self._timeout_s), within_s=self._timeout_s
        )
        if running is UNKNOWN:
            text = (
                "The throttle was left in place because ktui could not check for other reassignments. To remove "
                f"it, run: {CLEAR_THROTTLE_COMMAND}"
            )
            return ThrottleRemoval((text,), is_left=True)
        others = involved_brokers(move for key, move in running.items() if key not in self._moves)
        topics = await self._remove_replica_entries()
        brokers = await self._restore_rates(others)
        failed = [f"{resource} ({error})" for resource, error in (*topics.items(), *brokers.items())]
        left = [
            f"The throttle may still be set on {resource}. To remove it, run: {CLEAR_THROTTLE_COMMAND}"
            for resource in failed
        ]
        done = {broker: rates for broker, rates in self._before.items() if f"broker {broker}" not in brokers}
        changed = {broker: done.pop(broker) for broker in self._changed & done.keys()}
        notes = (*removal_notes(done, self._busy, others), *unrestored_notes(changed, CHANGED_BY_OTHERS))
        return ThrottleRemoval((*left, *notes), is_left=bool(failed))

    async def _remove_replica_entries(self) -> dict[str, AdapterError]:
        """Remove this reassignment's entries from the topics' throttled replicas, and return the errors by topic."""
        failed: dict[str, AdapterError] = {}
        try:
            lists = await fetch_throttled_replicas(self._admin, tuple(self._added))
        except AdapterError as error:
            return {f"topic {topic}": error for topic in self._added}
        for topic, current in lists.items():
            added = self._added[topic]
            shorter = {key: remove_entries(value, added.get(key, ())) for key, value in current.items()}
            try:
                await self._alter_configs(ConfigOwner.topic(topic), _changed_values(current, shorter))
            except AdapterError as error:
                failed[f"topic {topic}"] = error
        return failed

    async def _restore_rates(self, others: Collection[int]) -> dict[str, AdapterError]:
        """Restore or clear each broker's throttle rates, and return the errors by broker.

        `others` are the brokers that other running reassignments involve.
        """
        failed: dict[str, AdapterError] = {}
        for broker, before in self._before.items():
            rates = rates_to_restore(before, was_busy=broker in self._busy, is_busy=broker in others)
            if rates is None:
                continue
            try:
                found = await fetch_throttle_rates(self._admin, broker)
                if changed := changed_by_others(found, before, self._written):
                    self._changed.add(broker)
                own = {key: rate for key, rate in rates.items() if key not in changed}
                await self._alter_configs(ConfigOwner.broker(broker), own)
            except AdapterError as error:
                failed[f"broker {broker}"] = error
        return failed

    async def _alter_configs(self, owner: ConfigOwner, values: ThrottleConfigs) -> None:
        """Set or delete configs of a topic or broker, unless there are none to change."""
        if values:
            await alter_throttle_configs(self._admin, owner, values, self._timeout_s)


def involved_brokers(moves: Iterable[Reassignment]) -> frozenset[int]:
    """Return all brokers that hold a replica in these reassignments."""
    return frozenset(broker for move in moves for broker in move.replicas)


async def brokers_of_throttled_moves(
    admin: BrokerAdmin, running: Mapping[TopicPartition, Reassignment]
) -> frozenset[int]:
    """Return the brokers of the reassignments whose partitions are listed individually as throttled replicas.

    A tool has throttled those for their duration. Any other rate is assumed to be permanent.
    """
    lists = await best_effort(fetch_throttled_replicas(admin, sorted({topic for topic, _ in running})))
    listed = {
        (topic, entry.partition(":")[0])
        for topic, values in (unknown_to_none(lists) or {}).items()
        for value in values.values()
        for entry in split_entries(value)
    }
    return involved_brokers(move for (topic, index), move in running.items() if (topic, str(index)) in listed)


def rates_to_restore(before: ThrottleConfigs, *, was_busy: bool, is_busy: bool) -> ThrottleConfigs | None:
    """Return the rates to set on a broker after a reassignment, or None if the current ones must stay.

    `was_busy` and `is_busy` say whether other reassignments involved the broker before, and involve it now.
    """
    if is_busy and not before:
        return None
    return {key: None if was_busy and not is_busy else before.get(key) for key in RATE_CONFIGS}


def removal_notes(
    before: Mapping[int, ThrottleConfigs], busy: frozenset[int], others: frozenset[int]
) -> Iterator[str]:
    """Yield notes about brokers that stay throttled, are back at an earlier rate, or lost their earlier rate.

    `busy` and `others` are the brokers that other reassignments involved before, and involve now.
    """
    staying = sorted(others & before.keys())
    if staying:
        ids = ", ".join(map(str, staying))
        yield (
            f"The throttle remains on broker {ids}, where other reassignments are in progress. When they "
            f"finish, run: {CLEAR_THROTTLE_COMMAND}"
        )
    ended = {broker: rates for broker, rates in before.items() if rates and broker in busy - others}
    yield from unrestored_notes(
        ended, "no longer throttled, because the other throttled reassignment has ended too"
    )
    previously_throttled = [
        broker for broker, rates in before.items() if rates and broker not in busy | others
    ]
    lost = [broker for broker in previously_throttled if None in before[broker].values()]
    restored = [broker for broker in previously_throttled if broker not in lost]
    if restored:
        yield (
            f"{brokers_with_verb(restored).capitalize()} back at the previous throttle rate. To remove the "
            f"throttle, run: {CLEAR_THROTTLE_COMMAND}"
        )
    if lost:
        yield (
            f"{brokers_with_verb(lost).capitalize()} no longer throttled. The previous throttle rate was not "
            "reported, so it could not be restored."
        )


def _changed_values(current: ThrottleConfigs, wanted: ThrottleConfigs) -> ThrottleConfigs:
    """Return the wanted configs that differ from the current ones."""
    return {key: value for key, value in wanted.items() if value != current.get(key)}


def throttled_replica_entries(
    current: Mapping[TopicPartition, Replicas], moves: Mapping[TopicPartition, Replicas]
) -> Mapping[str, Mapping[str, tuple[str, ...]]]:
    """Return the `partition:broker` entries to throttle, by topic and config.

    The leader throttle covers the current replicas, and the follower throttle covers the added ones.
    """
    by_topic: dict[str, dict[str, tuple[str, ...]]] = {}
    for (topic, index), new in moves.items():
        before = current[topic, index]
        adding = [broker for broker in new if broker not in before]
        lists = by_topic.setdefault(topic, {})
        for key, brokers in ((LEADER_REPLICAS, before), (FOLLOWER_REPLICAS, adding)):
            if brokers:
                lists[key] = (*lists.get(key, ()), *(f"{index}:{broker}" for broker in brokers))
    return by_topic
