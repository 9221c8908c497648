"""Following a suggested next step must not lose data or reduce availability."""

from collections.abc import Sequence
from contextlib import nullcontext
from dataclasses import replace
from random import Random

import pytest

from ktui.adapters.cluster.elections import LeaderCandidates
from ktui.adapters.cluster.model import (
    THROTTLE,
    BrokerState,
    ClusterSnapshot,
    DiskSizes,
    LogDirUsage,
    ReadFailure,
)
from ktui.adapters.cluster.partitions import partition_at
from ktui.adapters.cluster.topics import TopicSettings
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.live.feasible_steps import with_feasible_step
from ktui.adapters.live.problem_detector import ProblemDetector
from ktui.adapters.partitions.model import BrokerLayout, ClusterLayout, PartitionLayout
from ktui.adapters.partitions.replicas import plan_replication_factor
from ktui.adapters.problems.model import (
    Problem,
    ProblemImpact,
    ProblemKind,
    ProblemSubject,
    Severity,
    SuggestedAction,
)
from ktui.adapters.problems.recovery import recovery_steps
from ktui.tui.cli.watch.output import alert_annotations
from ktui.tui.problems.descriptions import shell_step
from ktui.tui.problems.lines import next_step_line
from ktui.tui.problems.recovery import describe_recovery
from ktui.widgets.text.cells import plain
from tests.support.broker_faults import with_isr
from tests.tui.builders import NOW, broker, kraft, partition, topic


def problems(snapshot: ClusterSnapshot) -> dict[str, Problem]:
    return {problem.key: problem for problem in ProblemDetector().check(snapshot, now=NOW).problems}


def two_brokers_down(isr: Sequence[int]) -> ClusterSnapshot:
    brokers = (broker(1), broker(2, BrokerState.MISSING), broker(3, BrokerState.MISSING))
    return kraft([topic("orders", [partition(0, (2, 3), isr, leader=-1)])], brokers=brokers)


def test_advice_is_to_start_the_last_in_sync_broker_before_an_out_of_sync_broker() -> None:
    snapshot = two_brokers_down(isr=(3,))
    stale, in_sync = (problems(snapshot)[f"broker-missing:{number}"] for number in (2, 3))
    assert (shell_step(stale), shell_step(in_sync)) == ("start broker 3 first", "start broker 3")
    assert "unclean leader election" in alert_annotations(None, stale)["description"]
    assert plain(next_step_line(stale, snapshot, lambda _: "E", 200)) == "Next: start broker 3 first"
    assert in_sync.reason is None


def test_next_step_is_to_start_a_down_broker_even_if_another_broker_is_catching_up() -> None:
    lagging = [with_isr(name, (1, 2), min_isr=3) for name in ("a", "b")]
    brokers = (broker(1), broker(2), broker(3), broker(4, BrokerState.MISSING))
    snapshot = kraft([*lagging, topic("c", [partition(0, (1, 2, 4), (1, 2))])], brokers=brokers)
    found = problems(snapshot)
    line = next_step_line(found["broker-catching-up:3"], snapshot, lambda _: "E", 200, list(found.values()))
    assert plain(line) == "Next: start broker 4"


def test_no_restart_order_is_advised_if_both_failed_brokers_hold_a_last_in_sync_replica() -> None:
    brokers = (broker(1), broker(2, BrokerState.MISSING), broker(3, BrokerState.MISSING))
    parts = [partition(0, (2, 3), (3,), leader=-1), partition(1, (2, 3), (2,), leader=-1)]
    found = problems(kraft([topic("orders", parts)], brokers=brokers))
    for number in (2, 3):
        problem = found[f"broker-missing:{number}"]
        assert shell_step(problem) == f"start broker {number}"
        assert "unclean.leader.election.enable" in (problem.reason or "")


@pytest.mark.parametrize(("epochs_ago", "step"), [(0, "start broker 3 first"), (1, "start broker 2")])
def test_advice_is_to_start_the_broker_in_the_current_elr_first(epochs_ago: int, step: str) -> None:
    snapshot = two_brokers_down(isr=())
    orders = snapshot.topics.get("orders")
    assert orders is not None
    known = LeaderCandidates(partition_at(orders.table, 0).leader_epoch - epochs_ago, eligible=(3,))
    found = problems(replace(snapshot, leader_candidates={"orders": {0: known}}))
    assert shell_step(found["broker-missing:2"]) == step
    assert (found["broker-missing:3"].reason is None) == (epochs_ago == 0)


def test_advice_is_to_start_with_the_broker_that_stopped_last_if_the_isr_is_empty() -> None:
    """With eligible leader replicas, Kafka removes the last replica from the ISR too."""
    snapshot = two_brokers_down(isr=())
    for number in (2, 3):
        problem = problems(snapshot)[f"broker-missing:{number}"]
        assert "start with the broker that stopped last" in (problem.reason or "")
        assert "automatic" not in plain(next_step_line(problem, snapshot, lambda _: "E", 200))


@pytest.mark.parametrize(
    ("replicas", "min_isr", "step"),
    [
        ([(1,)], 1, "--replication-factor 2"),
        ([(1,)], 2, "--replication-factor 3"),
        ([(1,), (1, 2, 3)], 1, "--replication-factor 3"),
        ([(1,)], 3, "inspect"),
    ],
)
def test_replication_factor_suggested_for_a_single_replica_topic_exceeds_its_min_isr(
    replicas: list[tuple[int, ...]], min_isr: int, step: str
) -> None:
    partitions = [partition(index, some) for index, some in enumerate(replicas)]
    snapshot = kraft([topic("audit", partitions, settings=TopicSettings(min_isr=min_isr))])
    assert shell_step(problems(snapshot)["one-copy:audit"]).endswith(step)


def test_throttle_is_reported_as_leftover_only_if_no_reassignment_is_running() -> None:
    """Throttles are polled less often than reassignments, so the fault can be older than the reassignment."""
    faults = (ReadFailure(THROTTLE, "broker 1", "slow", NOW),)
    assert "throttle-left" in problems(kraft([topic("orders")], faults=faults))
    assert "throttle-left" not in problems(kraft([topic("orders", moving=(0,))], faults=faults))


@pytest.mark.parametrize(
    ("used", "step"), [(0.96, "ktui partition balance --below 80"), (0.6, "ktui partition balance")]
)
def test_full_disk_advice_suggests_partition_balance_without_the_execute_flag(used: float, step: str) -> None:
    full = Problem(
        ProblemKind.DISK_FULL,
        ProblemSubject(broker=1),
        Severity.RED,
        impact=ProblemImpact(used=used),
        next=SuggestedAction.FREE_SPACE,
    )
    assert shell_step(full) == step


def test_replicas_are_suggested_only_while_enough_brokers_and_a_controller_are_up() -> None:
    healthy = kraft([topic("audit", [partition(0, (1,))], settings=TopicSettings(min_isr=2))])
    one_down = replace(healthy, brokers=(broker(1), broker(2), broker(3, BrokerState.MISSING)))
    snapshots = (healthy, one_down, replace(healthy, has_no_controller=True))
    steps = [problems(snapshot)["one-copy:audit"].next for snapshot in snapshots]
    assert steps == [SuggestedAction.REASSIGN, SuggestedAction.INVESTIGATE, SuggestedAction.INVESTIGATE]


@pytest.mark.parametrize(("isr", "step"), [((1, 2), SuggestedAction.ELECT), ((2,), SuggestedAction.WAIT)])
def test_election_is_suggested_only_if_a_preferred_leader_is_in_sync(
    isr: tuple[int, ...], step: SuggestedAction
) -> None:
    assert (
        problems(kraft([topic("orders", [partition(0, (1, 2), isr, leader=2)])]))["leaders-away"].next is step
    )


@pytest.mark.parametrize("down", [None, 1, 2])
def test_balance_is_suggested_only_if_the_full_broker_and_another_one_are_up(down: int | None) -> None:
    brokers = tuple(broker(each, BrokerState.MISSING if each == down else BrokerState.UP) for each in (1, 2))
    full = Problem(
        ProblemKind.DISK_FULL, ProblemSubject(broker=1), Severity.RED, next=SuggestedAction.FREE_SPACE
    )
    sizes = DiskSizes(directories=dict.fromkeys((1, 2), (LogDirUsage("/data", None, 100, 1),)))
    assert (with_feasible_step(kraft([], brokers=brokers, sizes=sizes), full) is full) == (down is None)


@pytest.mark.parametrize("seed", range(20))
def test_replicas_are_suggested_exactly_if_the_planner_can_place_them(seed: int) -> None:
    random = Random(seed)
    usable = LogDirUsage("/data", None, None, None)
    kinds = (usable, usable, replace(usable, is_cordoned=True), replace(usable, error="offline"))
    directories = {each: (random.choice(kinds),) for each in (1, 2, 3)}
    min_isr = random.randint(1, 2)
    is_possible = [*directories[2], *directories[3]].count(usable) >= min_isr
    audit = topic("audit", [partition(0, (1,))], settings=TopicSettings(min_isr=min_isr))
    note = problems(kraft([audit], sizes=DiskSizes(directories=directories)))["one-copy:audit"]
    assert (note.next is SuggestedAction.REASSIGN) == is_possible
    brokers = tuple(BrokerLayout(each, directories=found) for each, found in directories.items())
    layout = ClusterLayout(brokers, [PartitionLayout(("audit", 0), (1,), 0, (1,))])
    with nullcontext() if is_possible else pytest.raises(ConfigError):
        plan_replication_factor(layout, note.replication_factor)


@pytest.mark.parametrize(
    ("last_known", "advice"),
    [((3,), "start broker 3, then broker 2"), ((), "start brokers 2 and 3 with unclean elections off")],
)
def test_recovery_without_an_elr_starts_with_the_last_leader_or_rules_out_unclean_elections(
    last_known: tuple[int, ...], advice: str
) -> None:
    known = LeaderCandidates(partition(0, (2, 3)).leader_epoch, (), last_known)
    found = problems(replace(two_brokers_down(isr=()), leader_candidates={"orders": {0: known}}))
    assert describe_recovery(recovery_steps(found.values())) == advice
