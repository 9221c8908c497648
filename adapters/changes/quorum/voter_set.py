"""Reads the voters of a dynamic quorum, and finds out which of them are running."""

import asyncio
from collections.abc import Collection, Mapping
from typing import Final

from ktui.adapters.brokers.safe_to_stop.majority import MAX_CAUGHT_UP_AGE_S, controller_quorum
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.requests.describe_quorum import QuorumResponse, describe_quorum
from ktui.adapters.cluster.model import ClusterSnapshot, Quorum
from ktui.adapters.cluster.problems.controllers import quorum_majority
from ktui.adapters.common.addresses import Address
from ktui.frozen import frozen

_POLL_INTERVAL_S: Final = 0.2


@frozen
class VoterSet:
    """The voters of a quorum, and those among them that are running and caught up."""

    voters: frozenset[int]
    live: frozenset[int]

    @property
    def majority(self) -> int:
        return quorum_majority(len(self.voters))

    @property
    def tolerated_failures(self) -> int:
        """Return how many more voters can fail. It is negative if there is no live majority."""
        return len(self.live) - self.majority

    def with_voter(self, voter: int) -> VoterSet:
        return VoterSet(self.voters | {voter}, self.live | {voter})

    def without(self, voter: int) -> VoterSet:
        return VoterSet(self.voters - {voter}, self.live - {voter})


@frozen
class QuorumState:
    """The leader's view of the quorum, each voter's listeners, and the voters that are known to be running."""

    quorum: Quorum
    listeners: Mapping[int, Mapping[str, Address]]
    voter_set: VoterSet


async def read_quorum(admin: BrokerAdmin) -> QuorumResponse:
    """Describe the quorum through any broker. Raises AdapterError."""
    return await admin.client.on_any_broker(ApiKey.DESCRIBE_QUORUM, describe_quorum)


async def confirm_live_voters(admin: BrokerAdmin, response: QuorumResponse) -> QuorumState:
    """Return the quorum's state, in which only the voters that have fetched since `response` count as live.

    A voter that has just died still looks caught up, and relying on it could cost the quorum its majority.
    """
    clock = asyncio.get_running_loop().time
    started_at = clock()
    elapsed_s = 0.0
    while True:
        quorum = response.quorum
        caught_up = controller_quorum(ClusterSnapshot(quorum=quorum)).able
        fetched = {v.id for v in quorum.voters if v.fetch_age_s is not None and v.fetch_age_s <= elapsed_s}
        live = caught_up & {quorum.leader_id, *fetched}
        if live == caught_up or elapsed_s >= MAX_CAUGHT_UP_AGE_S:
            voters = frozenset(voter.id for voter in quorum.voters)
            return QuorumState(quorum, response.listeners, VoterSet(voters, live))
        await asyncio.sleep(_POLL_INTERVAL_S)
        elapsed_s = clock() - started_at
        response = await read_quorum(admin)


def comparison_lines(before: VoterSet, after: VoterSet) -> tuple[str, ...]:
    """Return the lines of a plan that compare the voters, and the failures that they tolerate."""
    tolerated = (
        str(each.tolerated_failures) if each.tolerated_failures >= 0 else "no majority"
        for each in (before, after)
    )
    return (
        f"voters               {format_ids(before.voters)} → {format_ids(after.voters)}",
        f"caught up            {len(before.live)} of {len(before.voters)} → {len(after.live)} of {len(after.voters)}",
        f"failures tolerated   {' → '.join(tolerated)}",
    )


def format_ids(nodes: Collection[int]) -> str:
    return ", ".join(map(str, sorted(nodes))) or "none"
