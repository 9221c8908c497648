"""What ktui must never say about a partitioned cluster. Each check yields its violations.

ktui is excused only from what no node within its reach could know. `Evidence` defines those exceptions.

It must never report a healthy cluster while a broker is dropped or a write fails, call a partition offline that
accepts writes, or blame a healthy node if fewer others explain the broken links. Nor may it call a read complete
that lacks an acknowledged record, call a stop safe that would block writes or lose the quorum, answer "unknown"
while it reaches a majority, or report a problem after Kafka has recovered.
"""

import itertools
from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass

from tests.support.network.firewall import Block
from tests.support.partitions.claims import HealthClaim
from tests.support.partitions.faults import KTUI, broker_name
from tests.support.partitions.probes import Partition, View
from tests.support.partitions.truth import BROKERS, Truth


@dataclass(frozen=True)
class Evidence:
    """The part of the truth that is within ktui's reach."""

    truth: Truth
    uses_direct_source: bool = False
    """Whether ktui has `-z` or `--live-log`."""

    @property
    def brokers(self) -> list[int]:
        return [each for each in BROKERS if self.truth.faults.reaches(KTUI, broker_name(each))]

    @property
    def knows_quorum(self) -> bool:
        """Return whether ktui has the quorum's addresses. It discovers those of KRaft controllers by itself."""
        return self.truth.is_kraft or self.uses_direct_source

    @property
    def reaches_authority(self) -> bool:
        return self.knows_quorum and bool(self.truth.faults.reachable(KTUI, self.truth.authorities))

    @property
    def views(self) -> list[View]:
        direct = [self.truth.current] if self.uses_direct_source and self.reaches_authority else []
        return [*direct, *(view for broker, view in self.truth.views.items() if broker in self.brokers)]

    @property
    def reaches_most_brokers(self) -> bool:
        return 2 * len(self.brokers) > len(BROKERS)

    @property
    def reaches_most_of_quorum(self) -> bool:
        """Return whether a working majority of the quorum exists, and is not cut off from ktui."""
        truth = self.truth
        members = truth.faults.reachable(KTUI, truth.in_quorum) if self.knows_quorum else truth.in_quorum
        return 2 * len(members) > len(truth.quorum)

    @property
    def shows_configs(self) -> bool:
        """Return whether a reachable broker can describe a topic's configs. In ZooKeeper mode, it needs a session."""
        truth = self.truth
        return truth.is_kraft or bool(truth.in_quorum and truth.current.brokers.intersection(self.brokers))

    def shows_drop(self, broker: int) -> bool:
        return self.reaches_authority or any(broker not in view.brokers for view in self.views)

    def shows_leader(self, partition: Partition) -> bool:
        leader = self.truth.current.partitions[partition].leader
        return any(view.partitions[partition].leader == leader for view in self.views)

    def shows_online(self, partition: Partition) -> bool:
        """Return whether a partition can be told from an offline one.

        Without a controller, nothing reports a dead broker, so one that refuses ktui looks the same.
        """
        leader = broker_name(self.truth.current.partitions[partition].leader)
        looks_dead = (
            self.truth.controller is None and self.truth.faults.links.get((KTUI, leader)) is Block.REFUSED
        )
        return self.shows_leader(partition) and not looks_dead


def check_health(evidence: Evidence, claim: HealthClaim, nodes: Mapping[str, str]) -> Iterator[str]:
    """Check `status` or `watch`. `nodes` maps the subjects of problem keys, which are IDs or addresses, to names."""
    truth = evidence.truth
    if claim.is_healthy:
        if dropped := sorted(filter(evidence.shows_drop, truth.dropped)):
            yield f"healthy: but brokers {dropped} are dropped"
        if truth.writable != set(truth.writes) and not all(map(truth.is_in_sync, evidence.views)):
            yield "healthy: but writes fail, and a reachable node reports a missing replica"
    if claim.is_unknown and evidence.reaches_most_brokers:
        yield "unknown: but most brokers are reachable"
    yield from _check_offline(evidence, claim.offline)
    if (claim.offline_count or 0) > len(claim.offline):
        yield f"offline: counts {claim.offline_count} partitions, but lists {len(claim.offline)}"
    yield from _check_blame(evidence, claim, nodes)


def _check_blame(evidence: Evidence, claim: HealthClaim, nodes: Mapping[str, str]) -> Iterator[str]:
    truth = evidence.truth
    for key in sorted(claim.causes):
        if (node := nodes.get(key.partition(":")[2])) and node not in suspects(truth):
            yield f"blame: {key} names a healthy node instead of one of {sorted(suspects(truth))}"
    if "zookeeper-unreachable" in claim.causes and evidence.reaches_most_of_quorum and truth.current.brokers:
        yield "blame: ZooKeeper is called unreachable, but it works and is not cut off from ktui"
    is_frozen = claim.is_frozen or "no-controller" in claim.causes
    if is_frozen and truth.controller and truth.current in evidence.views:
        yield f"blame: the metadata is called frozen, but {truth.controller} is the working controller"


def check_recovery(claim: HealthClaim) -> Iterator[str]:
    if claim != HealthClaim():
        yield f"false alarm: {claim}"


def check_description(evidence: Evidence, leaders: Mapping[Partition, int | None]) -> Iterator[str]:
    if evidence.reaches_most_brokers and not leaders.keys() >= evidence.truth.writes.keys():
        yield "unknown: partitions are missing, but most brokers are reachable"
    yield from _check_offline(
        evidence, [partition for partition, leader in leaders.items() if leader is None]
    )


def _check_offline(evidence: Evidence, offline: Collection[Partition]) -> Iterator[str]:
    if working := sorted(filter(evidence.shows_online, evidence.truth.writable.intersection(offline))):
        yield f"offline: but {working} accept writes"


def check_read(evidence: Evidence, unread: Mapping[Partition, int], *, is_complete: bool) -> Iterator[str]:
    """Check a read, given the number of acknowledged records that it lacks in each partition of its topic."""
    truth = evidence.truth
    if is_complete:
        if lost := {each: count for each, count in unread.items() if count and evidence.shows_leader(each)}:
            yield f"complete: but acknowledged records are missing: {lost}"
    elif evidence.reaches_most_brokers and all(
        each in truth.writable and truth.current.partitions[each].leader in evidence.brokers
        for each in unread
    ):
        yield "unknown: the read is incomplete, but every leader works and is reachable"


def check_stops(evidence: Evidence, answers: Mapping[str, str]) -> Iterator[str]:
    truth = evidence.truth
    unknown = [
        name for name in map(broker_name, evidence.brokers) if answers.get(name, "unknown") == "unknown"
    ]
    if unknown and evidence.reaches_most_brokers and evidence.reaches_most_of_quorum:
        yield f"unknown: no answer for {unknown}, but a majority is reachable"
    for broker in BROKERS:
        if answers.get(broker_name(broker)) == "yes" and (blocked := _blocked_by_stop(truth, broker)):
            yield f"safe: but stopping broker {broker} blocks writes to {blocked}"
    for voter in truth.in_quorum:
        if answers.get(voter) == "yes" and not truth.can_elect(set(truth.quorum) - {voter}):
            yield f"safe: but stopping {voter} loses the quorum"


def _blocked_by_stop(truth: Truth, broker: int) -> list[Partition]:
    """Return the working partitions that need this broker. Without a controller, no ISR can shrink."""
    return sorted(
        partition
        for partition in truth.writable
        if broker in (isr := truth.current.partitions[partition].isr)
        and (truth.controller is None or len(isr) <= truth.placements[partition].min_isr)
    )


def suspects(truth: Truth) -> set[str]:
    """Return the nodes that ktui may name as a cause.

    These are the nodes that are down, dropped, cut off or unreachable from ktui, and any that explain the remaining
    broken links equally well. For example, either end explains a single link.
    """
    faults = truth.faults
    out = {*faults.killed, *map(broker_name, truth.dropped), *(set(truth.quorum) - truth.in_quorum)}
    cut_off = {name for cut in faults.cuts for name in (cut.others if cut.node == KTUI else [cut.node])}
    links = [set(link) for link in faults.links if KTUI not in link and out.isdisjoint(link)]
    ends = set().union(*links)
    for size in range(1, len(ends)):
        groups = itertools.combinations(ends, size)
        if covers := [group for group in groups if all(link.intersection(group) for link in links)]:
            return out.union(cut_off, *covers)
    return out | cut_off
