"""The capacity of brokers with several log directories."""

import pytest

from ktui.adapters.partitions.balance import plan_balance
from ktui.adapters.partitions.model import BalanceGoal, BrokerLayout, ClusterLayout
from ktui.adapters.partitions.replicas import plan_drain, plan_replication_factor
from tests.adapters.partitions.layouts import after_bytes, disk, parse, with_broker


def broker(number: int, *directories: tuple[int, int]) -> BrokerLayout:
    """Build a broker from the used bytes of each directory's volume, and the bytes of its replicas."""
    disks = tuple(disk(1_000, used, f"/{index}") for index, (used, _) in enumerate(directories))
    held = {f"/{index}": size for index, (_, size) in enumerate(directories)}
    return BrokerLayout(number, None, True, disks, sum(held.values()), directory_bytes=held)


@pytest.mark.parametrize(
    ("directories", "capacity"),
    [
        pytest.param([(450, 400)] * 2, 2_000, id="equally full disks"),
        pytest.param([(450, 400), (450, 400), (300, 250)], 3_000, id="a coincidence"),
        pytest.param([(450, 200)] * 2, 1_000, id="one disk"),
        pytest.param([(60, 50), (60, 5)], 1_000, id="one nearly empty disk"),
        pytest.param([(600, 0)] * 2, 1_000, id="one disk with other files"),
        pytest.param([(50, 0)] * 2, None, id="empty"),
        pytest.param([(400, 200)] * 4, None, id="two directories on each disk"),
        pytest.param([(300, 600), (300, 200)], None, id="compressed"),
    ],
)
def test_jbod_capacity_is_known_only_if_it_is_clear_which_log_directories_share_a_disk(
    directories: list[tuple[int, int]], capacity: int | None
) -> None:
    plan = plan_balance(ClusterLayout((broker(1, *directories),), ()), BalanceGoal(below=0.8))
    assert plan.brokers[0].capacity_bytes == capacity
    assert any("capacity of broker 1 is unknown" in note for note in plan.notes) == (capacity is None)
    assert plan.reachable == (capacity is not None)


@pytest.mark.parametrize(
    ("peer", "capacity"),
    [([(400, 400), (200, 200)], 2_000), ([(600, 400), (600, 200)], 1_000), ([(600, 600)], None)],
    ids=["separate", "shared", "another layout"],
)
def test_capacity_of_an_empty_jbod_broker_is_inferred_from_its_peers(
    peer: list[tuple[int, int]], capacity: int | None
) -> None:
    brokers = broker(1, *peer), broker(2, (0, 0), (0, 0))
    plan = plan_balance(ClusterLayout(brokers, parse("100@1 " * 6, 2).partitions), BalanceGoal())
    assert (after_bytes(plan), plan.brokers[1].capacity_bytes) == ([300, 300], capacity)
    assert any("count as one disk" in note for note in plan.notes) == (capacity == 1_000)


def test_drain_spreads_replicas_over_all_disks_of_an_empty_target_broker() -> None:
    brokers = broker(1, (800, 800), (800, 800)), broker(2, (0, 0), (0, 0))
    plan = plan_drain(ClusterLayout(brokers, parse("800@1 800@1", 2).partitions), 1)
    assert [move.log_dirs for move in plan.moves] == [{2: "/0"}, {2: "/1"}]


def test_reassignment_plans_warn_about_a_full_disk_even_if_the_broker_also_has_an_empty_disk() -> None:
    disks = disk(1_000, 950, "/a"), disk(1_000, 0, "/b")
    layout = with_broker(parse("10@1 " * 95 + "1@2", 2), 1, directories=disks)
    plans = [plan_balance(layout, goal) for goal in (BalanceGoal(), BalanceGoal(0.8), BalanceGoal(limit=1))]
    for plan in (*plans, plan_drain(layout, 2), plan_replication_factor(layout, 1)):
        assert "/a on broker 1 (95%)" in " ".join(plan.notes)
        assert "/b" not in " ".join(plan.notes)
