"""Finds the brokers that explain the broken replication links between running brokers.

A missing ISR member shows only that a follower does not keep up with a leader. Either end can be at fault, so the
blame goes to as few brokers as explain all such links.
"""

from collections import Counter
from collections.abc import Collection, Mapping, Set
from typing import Final, NamedTuple
from weakref import WeakKeyDictionary

from ktui.adapters.cluster.partitions import Column, joined_columns
from ktui.adapters.cluster.replica_sets import lookup_replicas
from ktui.adapters.cluster.topics import TopicChunk, TopicMap

_COLUMNS: Final = (Column.LEADER, Column.REPLICAS, Column.ISR)
_Link = tuple[int, int]
"""A leader and one of its followers."""


class _LinkCounts(NamedTuple):
    """The number of partitions on each link, by the state of the follower."""

    in_sync: Counter[_Link]
    out_of_sync: Counter[_Link]
    outpaced: Counter[_Link]
    """The out-of-sync partitions in which another follower keeps up."""
    by_isr: Counter[tuple[int, int]]
    """All partitions, by leader and interned ISR."""


class Isolation(NamedTuple):
    """The peers with which a broker does not replicate."""

    peers: tuple[int, ...]
    is_mutual: bool
    """Whether a link is broken in both directions or has a stale end, which one busy topic does not explain."""


_by_chunk: Final[WeakKeyDictionary[TopicChunk, _LinkCounts]] = WeakKeyDictionary()


def find_isolated_brokers(
    topics: TopicMap, running: Set[int], cut_off: Collection[int] = ()
) -> Mapping[int, Isolation]:
    """Return the brokers that are at fault for more than lagging as a follower.

    This is a greedy vertex cover of the broken links. A tie goes to the follower, since that is the usual cause.
    A broker that is `cut_off` from the controller cannot shrink its own ISRs, so it appears only as a follower.
    """
    counts = _count_links(topics)
    broken = {link for link in counts.out_of_sync if running >= set(link)}
    explains: dict[int, set[_Link]] = {broker: set() for broker in running}
    for link in broken:
        explains[link[1]].add(link)
    for link in _links_with_suspect_leader(counts, broken, running):
        explains[link[0]].add(link)

    def rank(broker: int) -> tuple[int, ...]:
        links = explains[broker] & broken
        return len(links), broker in cut_off, sum(follower == broker for _, follower in links), -broker

    isolated: dict[int, Isolation] = {}
    while broken:
        broker = max(explains, key=rank)
        links = explains.pop(broker)
        if broker in cut_off or any(leader == broker for leader, _ in links & broken):
            peers = tuple(sorted({end for link in links for end in link} - {broker}))
            has_stale_end = broker in cut_off or all(peer in cut_off for peer in peers)
            isolated[broker] = Isolation(peers, has_stale_end or len(links) > len(peers))
        broken -= links
    return isolated


def count_awaiting(topics: TopicMap, leader: int, peers: Set[int]) -> int:
    """Return the number of a leader's partitions whose `acks=all` writes wait for one of these peers."""
    return sum(
        partitions
        for (broker, isr), partitions in _count_links(topics).by_isr.items()
        if broker == leader and not peers.isdisjoint(lookup_replicas(isr))
    )


def _links_with_suspect_leader(counts: _LinkCounts, broken: Set[_Link], running: Set[int]) -> set[_Link]:
    """Return the broken links for which the leader may be to blame.

    The follower must mostly keep up with the other leaders, which one that has just restarted does not. The
    leader must have lost all its followers, or else be unable to follow this one in turn.
    """
    balance: Counter[int] = Counter()
    leaders_followed: Counter[int] = Counter()
    for link in counts.in_sync.keys() | counts.out_of_sync.keys():
        if link[0] in running:
            leaders_followed[link[1]] += 1
            balance[link[1]] += counts.in_sync[link] - counts.out_of_sync[link]
    unexplained = {
        link for link in broken if balance[link[1]] > counts.in_sync[link] - counts.out_of_sync[link]
    }
    # A follower with no other leader proves nothing itself, so it is judged like the leader's other followers.
    doubted = {leader for leader, _ in unexplained}
    unexplained |= {link for link in broken if link[0] in doubted and leaders_followed[link[1]] == 1}
    followers_lost = Counter(leader for leader, _ in unexplained)

    def is_suspect(link: _Link) -> bool:
        leader, follower = link
        reverse = (follower, leader)
        if link not in unexplained:
            return False
        if followers_lost[leader] > 1:
            return reverse in broken or not counts.outpaced[link]
        return reverse in broken and not (counts.in_sync[link] or counts.in_sync[reverse])

    return set(filter(is_suspect, broken))


def _count_links(topics: TopicMap) -> _LinkCounts:
    """Count the partitions on each link. Unchanged chunks are not recounted."""
    totals = _LinkCounts(Counter(), Counter(), Counter(), Counter())
    for chunk in topics.chunks:
        if (counts := _by_chunk.get(chunk)) is None:
            counts = _by_chunk[chunk] = _count_chunk_links(chunk)
        for total, part in zip(totals, counts, strict=True):
            total.update(part)
    return totals


def _count_chunk_links(chunk: TopicChunk) -> _LinkCounts:
    counts = _LinkCounts(Counter(), Counter(), Counter(), Counter())
    tables = [topic.table for topic in chunk.topics if not (topic.moving or topic.is_deleting)]
    rows = Counter(zip(*(joined_columns(tables, which) for which in _COLUMNS), strict=True))
    for (leader, replicas, isr_set_id), partitions in rows.items():
        if leader < 0:
            continue
        counts.by_isr[leader, isr_set_id] += partitions
        isr = lookup_replicas(isr_set_id)
        for follower in lookup_replicas(replicas):
            if follower == leader:
                continue
            (counts.in_sync if follower in isr else counts.out_of_sync)[leader, follower] += partitions
            if follower not in isr and len(isr) > 1:
                counts.outpaced[leader, follower] += partitions
    return counts
