"""Observes every node of a cluster, writes to it, and remembers the writes that were acknowledged."""

import re
from collections import defaultdict
from collections.abc import Mapping
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from itertools import count
from typing import Any, Final

from ktui.adapters.sandbox.spec import Role
from ktui.adapters.sandbox.state import Node
from tests.support.partitions import probes
from tests.support.partitions.faults import Faults, broker_name
from tests.support.partitions.probes import ACKNOWLEDGED, Partition, View
from tests.support.partitions.truth import BROKERS, Placement, Truth, newest_partitions

_VALUE: Final = re.compile(r"\brow-\d+\b")


def values_in(text: str) -> set[str]:
    """Return the observer's record values that appear in an output."""
    return set(_VALUE.findall(text))


class Observer:
    """The independent client."""

    def __init__(self, nodes: Mapping[str, Node]) -> None:
        self._nodes = nodes
        self._quorum = {name: node for name, node in nodes.items() if node.role is not Role.BROKER}
        self._is_kraft = any(node.role is Role.CONTROLLER for node in nodes.values())
        self._numbers = count()
        self.placements: dict[Partition, Placement] = {}
        self.probed: list[Partition] = []
        """The partitions that each observation writes to."""
        self.acknowledged: defaultdict[Partition, set[str]] = defaultdict(set)

    def observe(self, faults: Faults) -> Truth:
        views = {each: view for each in BROKERS if (view := probes.broker_view(self._port(each)))}
        listed = frozenset(BROKERS).intersection(*(view.brokers for view in views.values()))
        newest = View(listed, newest_partitions(views.values()))
        truth = Truth(
            faults=faults,
            placements={key: value for key, value in self.placements.items() if key in newest.partitions},
            is_kraft=self._is_kraft,
            quorum=tuple(self._quorum),
            quorum_leader=None,
            in_quorum=frozenset(),
            controller=None,
            views=views,
            current=newest,
        )
        truth = self._with_kraft(truth) if self._is_kraft else self._with_zookeeper(truth)
        with ThreadPoolExecutor(len(self.probed) or 1) as pool:
            outcomes = pool.map(lambda partition: self.write(truth, partition), self.probed)
            return replace(truth, writes=dict(zip(self.probed, outcomes, strict=True)))

    def write(self, truth: Truth, partition: Partition, records: int = 1) -> str:
        """Write unique values to a partition's current leader, and return the outcome."""
        state = truth.current.partitions.get(partition)
        if state is None or state.leader < 0:
            return "no leader"
        values = [f"row-{next(self._numbers)}" for _ in range(records)]
        outcome = probes.write(self._port(state.leader), partition, values)
        if outcome == ACKNOWLEDGED:
            self.acknowledged[partition].update(values)
        return outcome

    def _port(self, broker: int) -> int:
        return self._nodes[broker_name(broker)].port

    def _with_kraft(self, truth: Truth) -> Truth:
        """Add the quorum. Controllers serve no topic metadata, so the brokers that follow the leader speak for it."""
        for name, node in self._quorum.items():
            followers = probes.quorum_followers(node.port)
            voters = frozenset(voter.name for voter in self._quorum.values() if voter.id in followers)
            if 2 * len(voters) > len(self._quorum):
                following = (view for broker, view in truth.views.items() if broker in followers)
                current = next(following, truth.current._replace(brokers=frozenset()))
                return replace(truth, quorum_leader=name, in_quorum=voters, controller=name, current=current)
        return truth

    def _with_zookeeper(self, truth: Truth) -> Truth:
        roles = {
            name: role for name, node in self._quorum.items() if (role := probes.zookeeper_role(node.port))
        }
        leader = next((name for name, role in roles.items() if role != "follower"), None)
        truth = replace(truth, quorum_leader=leader, in_quorum=frozenset(roles))
        if leader and (found := probes.zookeeper_view(self._nodes[leader].port, truth.current.partitions)):
            return _without_deleted_topics(replace(truth, controller=broker_name(found[0]), current=found[1]))
        return truth


def _without_deleted_topics(truth: Truth) -> Truth:
    """Ignore the topics that ZooKeeper lacks. A broker that missed a deletion reports the topic until it restarts."""

    def existing(rows: Mapping[Partition, Any]) -> dict[Partition, Any]:
        return {partition: row for partition, row in rows.items() if partition in truth.current.partitions}

    views = {broker: View(view.brokers, existing(view.partitions)) for broker, view in truth.views.items()}
    return replace(truth, views=views, placements=existing(truth.placements))
