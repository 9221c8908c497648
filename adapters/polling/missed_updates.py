"""Finds ZooKeeper-mode brokers that are registered, but do not receive the controller's updates.

Such a broker lists the right brokers, and its leader epochs may be current too. Only its ISRs give it away. They have
no order of their own, but the controller's view is the newest by definition.
"""

import asyncio
import random
import time
from collections.abc import Collection, Mapping, Sequence
from itertools import chain, islice
from math import inf
from typing import Final

from ktui.adapters.client.confirmation.comparison import Comparison
from ktui.adapters.client.confirmation.model import BrokerView
from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.client.requests.metadata.named import read_named_metadata
from ktui.adapters.cluster.model import ClusterSnapshot, Mode
from ktui.adapters.cluster.partitions import partitions
from ktui.adapters.cluster.topics import Topic, TopicMap
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.polling.brokers import PROBE_TIMEOUT_S
from ktui.adapters.polling.poller import QUICK_TIMEOUT_S, PollState

CONFIRM_S: Final = 2.0
"""The time that an update gets to reach a broker. It normally takes milliseconds."""
_CONFIRM_TIMEOUT_S: Final = 5.0
"""A timeout clears a suspect, so a busy broker gets longer to respond once a difference has been seen."""
_FIRST_SAMPLE: Final = 1_000
_ROUTINE_SAMPLE: Final = 30
"""The number of partitions to compare."""
_PARTITIONS_PER_S: Final = 1.0
"""The traffic budget while the cluster looks healthy."""
_URGENT_PARTITIONS_PER_S: Final = 200
"""The budget while a broker lags, which can last for hours. A request cannot name only part of a huge topic."""
_EVIDENCE_VALID_S: Final = 120.0
"""The time for which a broker stays stale while no comparison with the controller is possible."""
_MIN_INTERVAL_S: Final = 15.0
_SAMPLED_BROKERS: Final = 3


async def read_view(
    pool: BrokerPool, address: Address, names: Sequence[str] = (), timeout_s: float = PROBE_TIMEOUT_S
) -> BrokerView | None:
    """Return the metadata at an address, or None without a response. Its broker is None unless it lists itself."""
    try:
        metadata = await read_named_metadata(pool.link(address, Lane.READ, timeout_s=timeout_s), names)
    except AdapterError:
        return None
    own = [each.id for each in metadata.header.brokers if Address(each.host, each.port) == address]
    return BrokerView(metadata, address, own[0] if len(own) == 1 else None)


class MissedUpdates:
    """A comparison of a sample of topics between the controller and a few brokers, including those that ktui reads."""

    def __init__(self, state: PollState) -> None:
        self._state = state
        self._evidence: Mapping[int, str] = {}
        """The stale brokers, each with a topic on which it is behind."""
        self._due_at = self._urgent_due_at = self._compared_at = -inf
        self.authority: BrokerView | None = None
        """The controller's view, if the last `find` has read it and no broker had a newer one."""

    async def find(self, current: BrokerView, snapshot: ClusterSnapshot) -> set[int]:
        """Return the brokers whose view of a topic differs from the controller's, and does not move."""
        controller = current.metadata.header.controller_id
        self.authority = None
        if (
            self._state.cluster_mode is not Mode.ZOOKEEPER
            or controller is None
            or controller not in current.brokers
        ):
            return set()
        # A broker that has just started is slow to take its first updates, but leads nothing.
        leading = {
            each for each, share in snapshot.shares.items() if share.leaders and each in current.brokers
        }
        lagging = [each for each in leading if snapshot.shares[each].in_sync < snapshot.shares[each].replicas]
        if time.monotonic() < (self._urgent_due_at if lagging or self._evidence else self._due_at):
            return self._evidence.keys() & current.brokers.keys()
        brokers = {*self._evidence, *_some(lagging), *self._usual_brokers(current)}
        if lagging or self._evidence or self._due_at == -inf:
            # The snapshot may itself be stale, and a leader that is cut off makes only its followers lag.
            brokers.update(_some(list(leading - brokers - {controller})))
        names = self._sample(snapshot.topics)
        addresses = {current.brokers[each] for each in brokers - {controller} if each in current.brokers}
        silent = {at for each, at in current.brokers.items() if each in self._state.silent}
        self._evidence = await self._compare(current.brokers[controller], addresses, names, silent)
        return set(self._evidence)

    def _usual_brokers(self, current: BrokerView) -> Collection[int]:
        """Return the brokers that supply the topics. Behind a load balancer, that can be any of them."""
        links = (self._state.pool.bootstrap_link(lane, timeout_s=0) for lane in (Lane.READ, Lane.WHOLE))
        used = {link.address for link in links} - {None}
        known = [broker for broker, address in current.brokers.items() if address in used]
        return known if len(known) == len(used) else _some(list(current.brokers))

    def _sample(self, topics: TopicMap) -> list[str]:
        """Pick the topics to compare, and schedule the next comparison according to their size."""
        is_first = self._due_at == -inf
        sample = _pick_topics(topics, _FIRST_SAMPLE if is_first else _ROUTINE_SAMPLE)
        size = 0 if is_first else sum(topic.partition_count for topic in sample)
        self._urgent_due_at = time.monotonic() + size // _URGENT_PARTITIONS_PER_S
        self._due_at = time.monotonic() + max(_MIN_INTERVAL_S, size / _PARTITIONS_PER_S)
        return sorted({*self._evidence.values(), *(topic.name for topic in sample)})

    async def _compare(
        self,
        controller: Address,
        others: Collection[Address],
        names: Sequence[str],
        silent: Collection[Address],
    ) -> Mapping[int, str]:
        """Return the stale brokers with their evidence. A new suspect gets `CONFIRM_S` to receive any update."""
        usual_s = _CONFIRM_TIMEOUT_S if self._evidence else QUICK_TIMEOUT_S
        # Do not wait for a hung broker.
        timeouts_s = {at: PROBE_TIMEOUT_S if at in silent else usual_s for at in (controller, *others)}
        found = await self._differences(timeouts_s, names) if others and names else {}
        if found is None:
            return self._evidence if time.monotonic() - self._compared_at < _EVIDENCE_VALID_S else {}
        self._compared_at = time.monotonic()
        if not found.keys() <= self._evidence.keys():
            await asyncio.sleep(CONFIRM_S)
            needed = {controller, *(view.address for view, _ in found.values())}
            for at in timeouts_s:
                if at in needed or at not in silent:
                    timeouts_s[at] = _CONFIRM_TIMEOUT_S
            again = await self._differences(timeouts_s, names) or {}
            found = {
                broker: (view, name)
                for broker, (view, name) in found.items()
                if broker in again
                and all(_state(view, each) == _state(again[broker][0], each) for each in names)
            }
        return {broker: name for broker, (_, name) in found.items()}

    async def _differences(
        self, timeouts_s: Mapping[Address, float], names: Sequence[str]
    ) -> Mapping[int, tuple[BrokerView, str]] | None:
        """Return each differing broker's view and a topic that differs, or None if the controller is no authority."""
        pool = self._state.pool
        responses = await asyncio.gather(
            *(read_view(pool, at, names, timeout_s) for at, timeout_s in timeouts_s.items())
        )
        views = list(filter(None, responses))
        truth = self.authority = _controller_view(views)
        if truth is None:
            return None
        return {
            view.broker: (view, name)
            for view in views
            for name in truth.topics
            if view.broker is not None and _state(view, name) != _state(truth, name)
        }


def _controller_view(views: Sequence[BrokerView]) -> BrokerView | None:
    """Return the view of the one broker that calls itself the controller and is not behind, as a former one is."""
    claims = {
        view.broker: view
        for view in (Comparison(views).current if views else ())
        if view.broker is not None and view.broker == view.metadata.header.controller_id
    }
    return next(iter(claims.values())) if len(claims) == 1 else None


def _state(view: BrokerView, name: str) -> list[tuple[int, set[int]]] | None:
    """Return the leader and the ISR of each of a topic's partitions, or None if the view lacks the topic."""
    topic = view.topics.get(name)
    return None if topic is None else [(row.leader, set(row.isr)) for row in partitions(topic.table)]


def _some(brokers: Sequence[int]) -> list[int]:
    return random.sample(brokers, min(len(brokers), _SAMPLED_BROKERS))


def _pick_topics(topics: TopicMap, budget: int) -> list[Topic]:
    """Pick an unhealthy topic and random others, until they have `budget` partitions."""
    chunks = random.sample(topics.chunks, len(topics.chunks))
    unhealthy = (
        each for chunk in chunks if chunk.health.unhealthy for each in chunk.topics if each.health.unhealthy
    )
    shuffled = (each for chunk in chunks for each in random.sample(chunk.topics, len(chunk.topics)))
    picked: dict[str, Topic] = {}
    for topic in chain(islice(filter(_may_name, unhealthy), 1), filter(_may_name, shuffled)):
        if budget <= 0:
            break
        picked[topic.name] = topic
        budget -= topic.partition_count
    return list(picked.values())


def _may_name(topic: Topic) -> bool:
    """Return whether a topic suits the comparison. Old brokers create an internal topic that a request names."""
    return not (topic.name.startswith("__") or topic.is_deleting)
