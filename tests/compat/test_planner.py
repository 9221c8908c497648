from __future__ import annotations

from collections import Counter

import pytest

from ktui.adapters.cluster.partitions import Partition
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.compat.planner import CandidateBrokers, assign_off_broker, assign_replication_factor

RACKS = {1: "a", 2: "b", 3: "c", 4: "a", 5: "b", 6: "c"}


def row(*replicas: int, isr: tuple[int, ...] | None = None) -> Partition:
    return Partition(0, replicas[0], 0, replicas, replicas if isr is None else isr, (), -1)


def rows(*partitions: Partition) -> list[tuple[tuple[str, int], Partition]]:
    return [(("t", index), partition) for index, partition in enumerate(partitions)]


def brokers(**load: int) -> CandidateBrokers:
    return CandidateBrokers(RACKS, Counter({int(name[1:]): count for name, count in load.items()}))


def test_new_replica_goes_to_the_least_loaded_broker_in_another_rack() -> None:
    assert assign_replication_factor(rows(row(1)), 2, brokers(b2=5, b5=1, b3=9, b6=9)) == {("t", 0): (1, 5)}
    assert assign_replication_factor(rows(row(1, 2)), 3, brokers(b3=1)) == {("t", 0): (1, 2, 6)}


def test_new_replicas_of_several_partitions_are_spread_over_different_brokers() -> None:
    moves = assign_replication_factor(rows(row(1), row(1), row(1), row(1)), 2, brokers())
    assert [new[1] for new in moves.values()] == [2, 3, 5, 6]


def test_lowering_the_replication_factor_drops_out_of_sync_and_same_rack_replicas_first() -> None:
    assert assign_replication_factor(rows(row(1, 2, 3, isr=(1, 3))), 2, brokers()) == {("t", 0): (1, 3)}
    assert assign_replication_factor(rows(row(1, 4, 2)), 2, brokers()) == {("t", 0): (1, 2)}
    assert assign_replication_factor(rows(row(3, 2, 1)), 1, brokers()) == {("t", 0): (3,)}


@pytest.mark.parametrize(
    ("isr", "factor", "left"),
    [((2, 3), 2, (2, 3)), ((2, 3), 1, (2,)), ((1, 2, 3), 2, (2, 3)), ((1,), 1, (1,))],
    ids=["out of sync", "to one", "not yet out of sync", "the only one in sync"],
)
def test_lowering_the_replication_factor_drops_a_down_broker_unless_it_is_the_only_isr_member(
    isr: tuple[int, ...], factor: int, left: tuple[int, ...]
) -> None:
    up = CandidateBrokers({broker: rack for broker, rack in RACKS.items() if broker != 1})
    assert assign_replication_factor(rows(row(1, 2, 3, isr=isr)), factor, up) == {("t", 0): left}


def test_a_partition_at_the_target_replication_factor_is_unchanged() -> None:
    assert assign_replication_factor(rows(row(3, 1), row(2)), 2, brokers()) == {("t", 1): (2, 1)}


def test_a_replication_factor_of_zero_or_above_the_broker_count_is_rejected() -> None:
    with pytest.raises(ConfigError, match=r"the number of brokers that are up \(6\)"):
        assign_replication_factor(rows(row(1)), 7, brokers())
    with pytest.raises(ConfigError):
        assign_replication_factor(rows(row(1)), 0, brokers())


def test_replacement_broker_takes_the_place_of_the_drained_broker_in_the_replica_list() -> None:
    moves = assign_off_broker(rows(row(1, 2, 3), row(4, 2, 3), row(2, 1)), 1, brokers(b4=3))
    assert moves == {("t", 0): (4, 2, 3), ("t", 2): (2, 3)}


def test_a_dead_broker_with_an_unknown_rack_can_be_drained() -> None:
    assert assign_off_broker(rows(row(9, 1)), 9, brokers()) == {("t", 0): (2, 1)}


def test_a_drain_with_too_few_remaining_brokers_is_rejected() -> None:
    with pytest.raises(ConfigError, match="t needs 2 replicas, but only 1 broker remains without broker 1"):
        assign_off_broker(rows(row(1, 2)), 1, CandidateBrokers({1: None, 2: None}))
    many = [*rows(row(1, 2, 3)), (("u", 0), row(3, 2, 1)), (("free", 0), row(1, 2))]
    with pytest.raises(
        ConfigError, match="2 topics need 3 replicas, but only 2 brokers remain without broker 1"
    ):
        assign_off_broker(many, 1, CandidateBrokers({1: None, 2: None, 3: None}))


def test_reassignment_plans_put_each_partition_on_distinct_known_brokers() -> None:
    state = brokers()
    many = rows(*(row(1 + i % 6, 1 + (i + 1) % 6) for i in range(60)))
    for moves in (assign_replication_factor(many, 3, state), assign_off_broker(many, 2, state)):
        for new in moves.values():
            assert len(set(new)) == len(new)
            assert set(new) <= set(RACKS)
    threes = assign_replication_factor(many, 3, brokers())
    assert all(len({RACKS[broker] for broker in new}) == 3 for key, new in threes.items())


def test_drain_balances_large_replicas_by_disk_usage_and_small_ones_by_replica_count() -> None:
    mib = 1 << 20
    stored = Counter({1: 500 * mib, 2: 30 * mib, 3: 90 * mib})
    takers = CandidateBrokers(dict.fromkeys((1, 2, 3)), Counter({1: 3, 2: 40, 3: 5}), stored)
    moves = assign_off_broker(
        rows(row(1), row(1), row(1)), 1, takers, {"t": {0: 200 * mib, 1: 290 * mib, 2: 4 * mib}}
    )
    assert list(moves.values()) == [(2,), (3,), (3,)]


def test_drain_picks_the_broker_with_the_fewest_replicas_if_disk_usage_is_unknown() -> None:
    takers = CandidateBrokers(dict.fromkeys((1, 2, 3)), Counter({1: 2, 2: 40, 3: 5}))
    moves = assign_off_broker(rows(row(1), row(1)), 1, takers, {"t": {0: 1 << 30, 1: 1 << 30}})
    assert list(moves.values()) == [(3,), (3,)]


def test_drain_avoids_a_broker_with_too_little_free_space_for_the_replica() -> None:
    gib = 1 << 30
    stored = Counter({1: 500 * gib, 2: 80 * gib, 3: 400 * gib})
    takers = CandidateBrokers(dict.fromkeys((1, 2, 3)), Counter(), stored, {2: 15 * gib, 3: 900 * gib})
    moves = assign_off_broker(rows(row(1), row(1)), 1, takers, {"t": {0: 10 * gib, 1: 10 * gib}})
    assert list(moves.values()) == [(2,), (3,)]
    tight = CandidateBrokers(takers.racks, Counter(), stored, {2: -10 * gib, 3: 40 * gib})
    assert assign_off_broker(rows(row(1)), 1, tight, {"t": {0: 50 * gib}}) == {("t", 0): (3,)}
