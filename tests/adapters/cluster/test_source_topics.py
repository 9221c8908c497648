import random
from dataclasses import replace

import pytest

from ktui.adapters.cluster.events import TopicsReplaced, TopicState
from ktui.adapters.cluster.partitions import Partition, partitions, unpack_changed_rows
from ktui.adapters.cluster.source_topics import SourceTopics
from ktui.adapters.cluster.topics import CHUNK_SIZE, Topic, TopicMap, TopicSettings
from tests.adapters.cluster.clusters import partition, stamp, state
from tests.support.clusters.tables import build_table


def test_topic_health_is_not_recomputed_if_only_the_offline_replicas_change() -> None:
    rows = [partition(0), partition(1, isr=(1, 2))]
    view = SourceTopics()
    view.take(TopicsReplaced(stamp(), [state("a", build_table(rows))]), {}, {})
    before = view.topics.get("a")
    offline = build_table(replace(row, offline=(3,)) for row in rows)
    ((held, fresh, _),) = view.take(TopicsReplaced(stamp(), [state("a", offline)]), {}, {})
    assert held is before
    assert isinstance(fresh, Topic)
    assert fresh.health is held.health
    assert [row.offline for row in partitions(fresh.table)] == [(3,), (3,)]
    assert (fresh.name, fresh.id, fresh.settings) == (held.name, held.id, held.settings)
    shrunk = build_table([partition(0, isr=(1,)), partition(1, isr=(1, 2))])
    ((_, fresh, _),) = view.take(TopicsReplaced(stamp(), [state("a", shrunk)]), {}, {})
    assert fresh is not None
    assert fresh.health.under_replicated == 2


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(2))
def test_incremental_topic_health_counts_match_a_full_recount(seed: int) -> None:
    """After random changes, health, shares and row positions equal those of freshly built
    topics.
    """
    rng = random.Random(seed)
    names = [f"topic-{number:04}" for number in range(CHUNK_SIZE + 40)]
    states = {name: random_state(rng, name, rng.choice((1, 3, 70))) for name in names}
    view = SourceTopics()
    settings = {name: TopicSettings(min_isr=rng.choice((1, 2, 3))) for name in names}
    view.take(TopicsReplaced(stamp(), list(states.values()), is_complete=True), settings, {})
    assert view.topics.shares
    for _ in range(6):
        changed = [changed_state(rng, states[name]) for name in rng.sample(sorted(states), 60)]
        gone = rng.sample(sorted(states), rng.choice((0, 0, 3)))
        states |= {each.name: each for each in changed}
        for name in gone:
            del states[name]
        event = TopicsReplaced(stamp(), [s for s in changed if s.name in states], gone)
        pairs = view.take(event, settings, {})
        expected = TopicMap.of(Topic(s.name, s.id, False, s.table, settings[s.name]) for s in states.values())
        assert view.topics.has_shares
        assert view.topics.shares == expected.shares
        assert [(t.name, t.table, t.health) for t in view.topics] == [
            (t.name, t.table, t.health) for t in expected
        ]
        assert view.topics.health == expected.health
        assert view.topics.partition_row(expected.partition_count - 1)[0].name == max(states)
        for old, new, rows in pairs:
            if rows is not None:
                assert old is not None
                assert new is not None
                assert [row[0] for row in unpack_changed_rows(rows)] == differing_indexes(
                    old.table, new.table
                )


def differing_indexes(one: bytes, other: bytes) -> list[int]:
    both = zip(partitions(one), partitions(other), strict=True)
    return [was.index for was, now in both if (was.leader, was.isr) != (now.leader, now.isr)]


def random_state(rng: random.Random, name: str, count: int) -> TopicState:
    return state(name, build_table(random_partition(rng, index) for index in range(count)))


def random_partition(rng: random.Random, index: int) -> Partition:
    replicas = tuple(rng.sample(range(1, 7), 3))
    return partition(index, rng.choice((-1, *replicas)), replicas=replicas, isr=replicas[: rng.randint(1, 3)])


def changed_state(rng: random.Random, held: TopicState) -> TopicState:
    """Change leaders and ISRs, and occasionally the replicas or the partition count."""
    rows = list(partitions(held.table))
    for index in rng.sample(range(len(rows)), rng.randint(0, min(len(rows), 5))):
        old = rows[index]
        rows[index] = replace(
            old, leader=rng.choice((-1, *old.replicas)), isr=old.replicas[: rng.randint(0, 3)]
        )
    if rng.random() < 0.1:
        rows[0] = random_partition(rng, 0)
    if rng.random() < 0.1:
        rows.append(random_partition(rng, len(rows)))
    return replace(held, table=build_table(rows))
