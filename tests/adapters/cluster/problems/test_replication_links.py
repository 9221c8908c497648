"""Which broker is blamed for broken replication links, and when waiting is good advice."""

import random
from collections.abc import Callable

import pytest

from ktui.adapters.cluster.model import ClusterSnapshot, DiskSizes
from ktui.adapters.cluster.problems.catch_up_progress import VALID_S
from ktui.adapters.cluster.problems.witnesses import witnesses_of
from ktui.adapters.live.problem_detector import ProblemDetector
from ktui.adapters.problems.model import SuggestedAction
from ktui.tui.problems.descriptions import problem_title
from tests.support.broker_faults import cluster, counted, network, with_isr
from tests.tui.builders import NOW, partition, topic


def causes(snapshot: ClusterSnapshot) -> dict[str, tuple[int, ...]]:
    return {
        each.key: each.subject.peers for each in ProblemDetector().check(snapshot, now=NOW).counted_problems
    }


@pytest.mark.parametrize("seed", range(20))
def test_broker_that_loses_several_peers_is_the_only_cause(seed: int) -> None:
    rng = random.Random(seed)
    size = rng.randint(3, 6)
    victim, *peers = rng.sample(range(1, size + 1), rng.randint(3, size))
    cut = [{victim, peer} for peer in peers]

    snapshot = network(lambda *link: set(link) in cut, size=size, topics=rng.choice((1, 2, 60)))

    assert causes(snapshot) == {f"broker-isolated:{victim}": tuple(sorted(peers))}
    (problem,) = ProblemDetector().check(snapshot, now=NOW).counted_problems
    assert problem.impact.partitions == snapshot.topics.health.unhealthy
    assert problem.next is SuggestedAction.CHECK_NETWORK


@pytest.mark.parametrize(
    ("is_broken", "expected"),
    [
        (lambda leader, follower: leader == 2, {"broker-isolated:2"}),
        (lambda leader, follower: follower == 2, {"broker-catching-up:2"}),
        (lambda *link: set(link) == {2, 3}, {"broker-isolated:2"}),
        (lambda *link: 2 in link or 4 in link, {"broker-isolated:2", "broker-isolated:4"}),
        (lambda *link: 2 in link or link[1] == 4, {"broker-isolated:2", "broker-catching-up:4"}),
    ],
    ids=["inbound", "outbound", "one-link", "two-brokers", "and-a-slow-follower"],
)
def test_fewest_brokers_are_blamed(is_broken: Callable[[int, int], bool], expected: set[str]) -> None:
    assert causes(network(is_broken, size=5)).keys() == expected


@pytest.mark.parametrize("size", [3, 5])
@pytest.mark.parametrize("restarted", [(2,), (2, 3)])
def test_leader_is_not_blamed_for_followers_that_have_restarted(
    size: int, restarted: tuple[int, ...]
) -> None:
    snapshot = network(lambda *link: False, size=size, restarted=restarted)

    assert causes(snapshot).keys() == {f"broker-catching-up:{each}" for each in restarted}


def test_two_slow_followers_that_also_lead_are_not_isolated() -> None:
    snapshot = network(lambda leader, follower: follower != 1)

    assert causes(snapshot).keys() == {"broker-catching-up:2", "broker-catching-up:3"}


def test_only_the_peers_of_an_isolated_broker_do_not_see_it() -> None:
    snapshot = network(lambda *link: 1 in link)
    problems = ProblemDetector().check(snapshot, now=NOW)

    assert counted(problems) == ["red broker-isolated:1"]
    seen = [witnesses_of(snapshot, each, problems.problems) for each in snapshot.brokers]
    assert seen == [(True, True, False), (True, True, True), (True, True, True)]


def may_wait(*steps: tuple[float, ClusterSnapshot]) -> list[bool]:
    detector = ProblemDetector()
    worst = (detector.check(snapshot, now=NOW + at).counted_problems[0] for at, snapshot in steps)
    return [problem.next is SuggestedAction.WAIT for problem in worst]


def lagging(count: int, total: int = 5) -> ClusterSnapshot:
    return cluster(*(with_isr(f"t{each}", (1, 2) if each < count else (1, 2, 3)) for each in range(total)))


def test_waiting_is_advised_only_while_replicas_keep_rejoining() -> None:
    stuck = lagging(3)

    assert may_wait((0, lagging(4)), (1, stuck), (2, stuck), (1 + VALID_S, stuck)) == [
        False,
        True,
        True,
        False,
    ]
    assert may_wait((0, lagging(4)), (1, lagging(3)), (2, lagging(4))) == [False, True, False]


def test_created_and_deleted_topics_are_not_progress() -> None:
    assert not any(may_wait((0, lagging(4, 4)), (1, lagging(3, 3)), (2, lagging(3, 5))))


@pytest.mark.parametrize(
    ("leader", "follower", "expected"),
    [(1_100, 600, True), (2_000, 600, False), (500, 100, False)],
    ids=["closing-in", "falling-behind", "retention"],
)
def test_growing_replica_is_progress_only_if_it_closes_in(leader: int, follower: int, expected: bool) -> None:
    def sized(leader: int, follower: int) -> ClusterSnapshot:
        return cluster(
            with_isr("a", (1, 2)), sizes=DiskSizes(replicas={1: {"a": {0: leader}}, 3: {"a": {0: follower}}})
        )

    assert may_wait((0, sized(1_000, 100)), (30, sized(leader, follower))) == [False, expected]


def test_broker_is_said_to_catch_up_only_after_progress() -> None:
    detector = ProblemDetector()
    worst = (detector.check(lagging(count), now=NOW).counted_problems[0] for count in (4, 3))

    assert [*map(problem_title, worst)] == ["broker 3 is out of sync", "broker 3 is catching up"]


@pytest.mark.parametrize(
    ("history", "expected"),
    [
        pytest.param([(3, 3), (3, 0)], {"broker-catching-up:2", "broker-catching-up:3"}, id="restarted"),
        pytest.param([(3, 3), (2, 0), (3, 0)], {"broker-isolated:1"}, id="dropped-again"),
        pytest.param([(3, 0), (2, 0)], {"broker-isolated:1"}, id="overloaded-leader"),
    ],
)
def test_leader_of_the_last_partitions_to_catch_up_is_not_isolated(
    history: list[tuple[int, int]], expected: set[str]
) -> None:
    detector = ProblemDetector()
    brokers = network(lambda *link: False, size=4).brokers
    for counts in history:
        topics = (
            topic(
                f"t{leader}-{n}", [partition(0, (leader, 2, 3), (leader,) if n < count else (leader, 2, 3))]
            )
            for leader, count in zip((1, 4), counts, strict=True)
            for n in range(3)
        )
        problems = detector.check(cluster(*topics, brokers=brokers), now=NOW)

    assert {each.key for each in problems.counted_problems} == expected


def test_leader_of_nearly_everything_is_blamed_if_its_followers_replicate_with_each_other() -> None:
    pairs = topic("pairs", [partition(0, (3, 2), (3, 2))])

    assert causes(cluster(with_isr("a", (1,)), with_isr("b", (1,)), pairs)) == {"broker-isolated:1": (2, 3)}
