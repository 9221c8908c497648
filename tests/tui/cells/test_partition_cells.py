"""The cells of a partition with a replica in a failed log directory, whose broker is still up."""

from dataclasses import replace
from typing import Final

import pytest

from ktui.adapters.cluster.elections import LeaderCandidates
from ktui.adapters.cluster.health import PartitionClass
from ktui.tui.cells.partition_cells import BrokerStates, describe_cause, replicas_cell
from tests.tui.builders import partition

STATES: Final = BrokerStates(frozenset({1, 2, 3}))


@pytest.mark.parametrize(
    ("replicas", "offline", "marked", "cause"),
    [
        ((1, 2), (2,), "1 2✕", "replica 2 offline"),
        ((1, 2), None, "1 2!", "broker 2 lagging"),
        ((1, 4), (4,), "1 4✕", "broker 4 down"),
        ((1, 2, 3, 4), (2, 4), "1 2✕ 3! 4✕", "4 down, 2 offline, 3 lagging"),
    ],
)
def test_under_replicated_partition_shows_why_each_replica_is_out_of_sync(
    replicas: tuple[int, ...], offline: tuple[int, ...] | None, marked: str, cause: str
) -> None:
    row = replace(partition(0, replicas, (1,)), offline=offline)
    assert "".join(run.text for run in replicas_cell(row, STATES)) == marked
    assert describe_cause(row, PartitionClass.UNDER_REPLICATED, STATES) == cause


def test_replica_in_a_failed_log_dir_is_not_described_as_available() -> None:
    row = replace(partition(0, (4, 2, 3), (4,), leader=-1), offline=(4, 2))
    assert describe_cause(row, PartitionClass.OFFLINE, STATES) == "needs broker 4; 3 is up but out of sync"


@pytest.mark.parametrize(
    ("eligible", "last_known", "cause"),
    [
        ((4, 5), (4,), "needs 4 and 5, or one that shut down cleanly"),
        ((4,), (5,), "needs 4 and 5, or 4 if it shut down cleanly"),
        ((4,), (4,), "needs broker 4"),
        ((), (5,), "needs broker 5"),
    ],
)
def test_offline_partition_cause_names_the_brokers_in_the_elr_and_last_known_elr(
    eligible: tuple[int, ...], last_known: tuple[int, ...], cause: str
) -> None:
    row = partition(0, (4, 5), (), leader=-1)
    states = replace(
        STATES, candidates={"orders": {0: LeaderCandidates(row.leader_epoch, eligible, last_known)}}
    )
    assert describe_cause(row, PartitionClass.OFFLINE, states, "orders") == cause
