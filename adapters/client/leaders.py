"""Routing to partition leaders: split a request by leader, and follow the leaders that move."""

import asyncio
from collections import defaultdict
from collections.abc import Awaitable, Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass

from ktui.adapters.client.protocol.error_codes import ErrorCode, error_for_code
from ktui.adapters.client.retries import RetryPolicy, pause_s
from ktui.adapters.client.types import TopicDescription, TopicPartition
from ktui.adapters.cluster.partitions import NO_LEADER, Column, column
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.common.errors import AdapterError, ProtocolError, RequestError


class LeaderMap:
    """The leader of each partition of some topics, from a Metadata response or from the cluster snapshot.

    The client updates the map when a leader moves, so keep one map for a series of requests. The map stays
    with the topic IDs that it saw first: a topic that was deleted and created again is an error.
    """

    def __init__(self, topics: Iterable[TopicDescription | Topic] = ()) -> None:
        self._ids: dict[str, bytes | None] = {}
        self._leaders: dict[str, Sequence[int]] = {}
        self._errors: dict[str, AdapterError] = {}
        for topic in topics:
            self.update(topic.name, topic)

    def __contains__(self, topic: str) -> bool:
        return topic in self._leaders

    def update(self, name: str, topic: TopicDescription | Topic | AdapterError) -> None:
        """Store a topic's current leaders, or the error that says why it has none."""
        if not isinstance(topic, AdapterError) and topic.id and (self._ids.get(name) or topic.id) != topic.id:
            topic = _permanent_topic_error(f"Topic {name} was deleted and created again in the meantime.")
        if isinstance(topic, AdapterError):
            self._leaders.pop(name, None)
            self._errors[name] = topic
            return
        self._errors.pop(name, None)
        self._ids[name] = topic.id or self._ids.get(name)
        if isinstance(topic, Topic):
            self._leaders[name] = column(topic.table, Column.LEADER)
        else:
            self._leaders[name] = [partition.leader for partition in topic.partitions]

    def leader(self, partition: TopicPartition) -> int:
        """Return the leader's broker ID, or NO_LEADER."""
        leaders = self._leaders.get(partition[0], ())
        index = partition[1]
        return max(leaders[index], NO_LEADER) if 0 <= index < len(leaders) else NO_LEADER

    def split(self, partitions: Mapping[str, Iterable[int]]) -> dict[int, dict[str, list[int]]]:
        """Group partition indexes by their leader's broker ID or NO_LEADER, and then by topic."""
        shares: defaultdict[int, dict[str, list[int]]] = defaultdict(dict)
        for topic, indexes in partitions.items():
            leaders = self._leaders.get(topic, ())
            for index in indexes:
                leader = leaders[index] if 0 <= index < len(leaders) else NO_LEADER
                shares[leader if leader >= 0 else NO_LEADER].setdefault(topic, []).append(index)
        return shares

    def online(self, topic: str) -> list[TopicPartition]:
        """Return the partitions of a topic that have a leader."""
        return [(topic, index) for index, leader in enumerate(self._leaders.get(topic, ())) if leader >= 0]

    def first_errors(self, results: Mapping[TopicPartition, object]) -> dict[int, AdapterError]:
        """Return the first error among the results of each leader, by broker ID or NO_LEADER."""
        errors: dict[int, AdapterError] = {}
        for partition, result in results.items():
            if isinstance(result, AdapterError):
                errors.setdefault(self.leader(partition), result)
        return errors

    def error(self, partition: TopicPartition) -> AdapterError:
        """Return the reason why a partition has no leader."""
        name, index = partition
        if name in self._errors:
            return self._errors[name]
        if not 0 <= index < len(self._leaders.get(name, ())):
            return error_for_code(
                ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, f"Topic {name} has no partition {index}."
            )
        return error_for_code(ErrorCode.LEADER_NOT_AVAILABLE, f"{name}-{index} has no leader")


def leader_text(topic: str, leader: int) -> str:
    """Return where a request failed, such as `orders, broker 2`."""
    return topic if leader == NO_LEADER else f"{topic}, broker {leader}"


def unknown_topic(name: str) -> RequestError:
    """Return the error for a topic that Metadata does not list."""
    return _permanent_topic_error(f"Topic {name} does not exist, or you are not authorized to describe it.")


def _permanent_topic_error(message: str) -> RequestError:
    """Return an UNKNOWN_TOPIC_OR_PARTITION error that must not be retried."""
    error = error_for_code(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, message)
    error.is_retriable = False
    return error


@dataclass
class LeaderRequest[T]:
    """One request for many partitions. Each leader's share is sent and retried independently of the others."""

    leaders: LeaderMap
    send: Callable[[int, Mapping[str, Sequence[int]]], Awaitable[Mapping[TopicPartition, T | AdapterError]]]
    """A function that sends the request for some partition indexes, by topic, to one broker."""
    refresh: Callable[[Collection[str]], Awaitable[None]]
    """A function that updates `leaders` for some topics, or leaves it unchanged if no broker responds."""
    may_retry: Callable[[AdapterError], bool]
    policy: RetryPolicy

    def __post_init__(self) -> None:
        self._deadline = asyncio.get_running_loop().time() + self.policy.within_s

    async def run(
        self, partitions: Iterable[TopicPartition], attempt: int = 0
    ) -> dict[TopicPartition, T | AdapterError]:
        """Send the request to all leaders concurrently, and return a value or an error for each partition."""
        by_leader: dict[int, list[TopicPartition]] = {}
        for partition in partitions:
            by_leader.setdefault(self.leaders.leader(partition), []).append(partition)
        shares = await asyncio.gather(*(self._run_on_leader(*share, attempt) for share in by_leader.items()))
        return {partition: result for share in shares for partition, result in share.items()}

    async def _run_on_leader(
        self, leader: int, partitions: Sequence[TopicPartition], attempt: int
    ) -> dict[TopicPartition, T | AdapterError]:
        """Send one leader's share, then refresh the leaders and retry the partitions that may still succeed."""
        results = await self._send_once(leader, partitions)
        failed = {
            partition: result
            for partition, result in results.items()
            if isinstance(result, AdapterError) and (leader == NO_LEADER or self.may_retry(result))
            if result.is_retriable
        }
        # A first attempt that timed out has used up the time, but its partitions may have a new leader by now.
        has_time = asyncio.get_running_loop().time() < self._deadline
        if not failed or not self.policy.within_s or (attempt and not has_time):
            return results
        await asyncio.sleep(pause_s(attempt))
        await self.refresh({topic for topic, _ in failed})
        to_retry = [
            partition
            for partition, error in failed.items()
            if self.leaders.leader(partition) != leader
            or (has_time and self._should_retry_leader(leader, error))
        ]
        return results | await self.run(to_retry, attempt + 1)

    def _should_retry_leader(self, leader: int, error: AdapterError) -> bool:
        """Return whether to try the same leader again.

        A leader that responds with an error is throttling the client or changing its role, so it is worth
        waiting for.
        """
        return self.policy.waits_for_leader or (leader != NO_LEADER and isinstance(error, RequestError))

    async def _send_once(
        self, leader: int, partitions: Sequence[TopicPartition]
    ) -> dict[TopicPartition, T | AdapterError]:
        """Send the request to one leader without retries, and return a value or an error for each partition."""
        if leader == NO_LEADER:
            return {partition: self.leaders.error(partition) for partition in partitions}
        by_topic: dict[str, list[int]] = {}
        for topic, index in partitions:
            by_topic.setdefault(topic, []).append(index)
        try:
            response = await self.send(leader, by_topic)
        except AdapterError as error:
            return dict.fromkeys(partitions, error)
        omitted = ProtocolError(f"broker {leader} omitted the partition from its response")
        return {partition: response.get(partition, omitted) for partition in partitions}
