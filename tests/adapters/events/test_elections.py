"""Which elections count as unclean, and how long they stay a problem."""

from dataclasses import replace
from math import inf

import pytest

from ktui.adapters.cluster.elections import LeaderCandidates
from ktui.adapters.cluster.events import (
    ClusterIdentified,
    EligibleLeadersObserved,
    SettingsChanged,
    TopicState,
)
from ktui.adapters.cluster.model import Mode
from ktui.adapters.cluster.problems.partitions import MAX_LISTED_TOPICS
from ktui.adapters.cluster.problems.unclean import UNATTENDED_RETENTION_S
from ktui.adapters.cluster.reducer_checkpoint import ReducerCheckpoint
from ktui.adapters.cluster.topics import TopicSettings
from ktui.adapters.events.kinds import LEADER_KINDS
from ktui.adapters.live.problem_detector import ProblemDetector
from ktui.adapters.live.reducer import TimelineReducer
from ktui.adapters.live.state_publisher import ClusterState
from ktui.adapters.problems.limits import ProblemLimits
from ktui.adapters.problems.model import Problem, ProblemKind
from ktui.adapters.problems.tracker import ProblemsSnapshot
from ktui.adapters.recordings.event_codec import decode_event, encode_event
from ktui.adapters.recordings.json_codec import from_plain, to_plain
from ktui.adapters.watch.alerts.causes import problem_observations
from ktui.adapters.watch.alerts.tracker import RESOLVE_AFTER_S, SETTLE_S, AlertTracker
from ktui.tui.console.snoozed_problems import SnoozedProblems
from ktui.tui.problems.descriptions import describe_effect, problem_title
from tests.adapters.cluster.clusters import partition
from tests.adapters.events.sample_events import one
from tests.adapters.events.scripted_cluster import LOG, ScriptedCluster, topic

CLEAN = "leader-moved"
UNCLEAN = "unclean-election"
POSSIBLY = "possibly-unclean-election"


def led_by_2(*, min_isr: int = 2, allows_unclean: bool = False) -> ScriptedCluster:
    cluster = ScriptedCluster()
    cluster.load(one(2, (2,), 4, -1))
    settings = TopicSettings(min_isr, allows_unclean_election=allows_unclean)
    cluster.apply(SettingsChanged(cluster.stamp(), {"a": settings}))
    return cluster


def change(cluster: ScriptedCluster, leader: int, isr: tuple[int, ...], epoch: int) -> None:
    cluster.apply(cluster.topics(one(leader, isr, epoch, -1)))
    cluster.wait(10)


def observe(cluster: ScriptedCluster, candidates: LeaderCandidates) -> None:
    cluster.apply(EligibleLeadersObserved(cluster.stamp(), {"a": {0: candidates}}))


def elections(cluster: ScriptedCluster) -> list[str]:
    return [entry.kind for entry in cluster.entries if entry.kind in LEADER_KINDS and entry.after is not None]


def unclean(view: ProblemsSnapshot) -> list[Problem]:
    return [problem for problem in view.counted_problems if problem.kind is ProblemKind.UNCLEAN_ELECTION]


def problems(cluster: ScriptedCluster, watch: ProblemDetector | None = None) -> ProblemsSnapshot:
    return (watch or ProblemDetector()).check(cluster.reducer.snapshot, now=cluster.now)


def elect_uncleanly(cluster: ScriptedCluster, before: int, after: int, epoch: int) -> None:
    change(cluster, -1, (before,), epoch - 1)
    change(cluster, after, (after,), epoch)
    change(cluster, after, (1, 2, 3), epoch)


@pytest.mark.parametrize(
    ("min_isr", "candidates", "leader", "epoch", "expected"),
    [
        pytest.param(2, LeaderCandidates(5, (2,), (2,)), 3, 6, UNCLEAN, id="not eligible"),
        pytest.param(2, LeaderCandidates(5, (2, 3), (2,)), 3, 6, CLEAN, id="eligible"),
        pytest.param(2, LeaderCandidates(5, (), (2,)), 2, 6, CLEAN, id="last leader"),
        pytest.param(2, LeaderCandidates(5, (2,), (2,)), 3, 7, CLEAN, id="an election was missed"),
        pytest.param(2, LeaderCandidates(3, (2,), (2,)), 3, 6, CLEAN, id="ELR of an earlier outage"),
        pytest.param(2, None, 3, 6, CLEAN, id="ELR unknown"),
        pytest.param(1, None, 3, 6, UNCLEAN, id="min ISR 1 makes only the last leader eligible"),
        pytest.param(1, None, 2, 6, CLEAN, id="min ISR 1 and the last leader"),
    ],
)
def test_election_with_an_empty_isr_is_unclean_only_if_the_winner_is_known_to_be_ineligible(
    min_isr: int, candidates: LeaderCandidates | None, leader: int, epoch: int, expected: str
) -> None:
    cluster = led_by_2(min_isr=min_isr)
    change(cluster, -1, (), 5)
    if candidates is not None:
        observe(cluster, candidates)
    change(cluster, leader, (leader,), epoch)
    assert elections(cluster) == [expected]
    assert [one.severity for one in unclean(problems(cluster))] == (["red"] if expected == UNCLEAN else [])


@pytest.mark.parametrize(
    ("allows_unclean", "eligible", "isr", "expected"),
    [
        (False, (), (3,), CLEAN),
        (True, (), (3,), POSSIBLY),
        (True, (), (2, 3), CLEAN),
        (True, (3,), (3,), CLEAN),
    ],
)
def test_election_is_reported_as_possibly_unclean_only_if_the_topic_allows_unclean_elections(
    allows_unclean: bool, eligible: tuple[int, ...], isr: tuple[int, ...], expected: str
) -> None:
    cluster = led_by_2(allows_unclean=allows_unclean)
    observe(cluster, LeaderCandidates(4, eligible))
    change(cluster, 3, isr, 5)
    assert elections(cluster) == [expected]
    assert [one.severity for one in unclean(problems(cluster))] == (["amber"] if expected == POSSIBLY else [])


@pytest.mark.parametrize(
    ("replicas", "leader", "severities"),
    [
        pytest.param((2, 3), 3, ["red"], id="stale replica"),
        pytest.param((2, 3), 2, ["amber"], id="last leader, after a crash"),
        pytest.param((2,), 2, [], id="only replica, after a crash"),
    ],
)
def test_unclean_election_is_critical_only_if_a_stale_replica_was_elected(
    replicas: tuple[int, ...], leader: int, severities: list[str]
) -> None:
    def state(leader: int, epoch: int) -> TopicState:
        isr = () if leader < 0 else (leader,)
        return topic("a", partition(0, leader, replicas=replicas, isr=isr, epoch=epoch))

    cluster = ScriptedCluster(LOG)
    cluster.load(state(2, 4))
    cluster.apply(cluster.topics(state(-1, 5)))
    cluster.apply(cluster.topics(state(leader, 6), unclean=[("a", 0)]))
    cluster.wait(10)
    assert elections(cluster) == [UNCLEAN]
    assert [problem.severity for problem in unclean(problems(cluster))] == severities


def test_dismissed_unclean_election_problem_reappears_after_another_unclean_election() -> None:
    cluster = led_by_2()
    watch = ProblemDetector()
    dismissed = SnoozedProblems()
    watch.unclean.keep_s = inf
    elect_uncleanly(cluster, 2, 3, 6)
    cluster.wait(30 * 86_400)
    (problem,) = unclean(dismissed.apply_to(problems(cluster, watch), "id"))
    assert problem_title(problem) == "unclean election on a"
    assert describe_effect(problem.impact) == "possible data loss in 1 partition"
    dismissed.toggle(problem, cluster.now)
    assert not unclean(dismissed.apply_to(problems(cluster, watch), "id"))
    elect_uncleanly(cluster, 3, 1, 8)
    assert unclean(dismissed.apply_to(problems(cluster, watch), "id"))


def test_unclean_election_alert_fires_promptly_and_resolves_after_a_fixed_time() -> None:
    cluster = led_by_2()
    watch = ProblemDetector()
    book = AlertTracker("c")

    def news_after(seconds: float) -> list[tuple[str, bool]]:
        cluster.wait(seconds)
        state = ClusterState(cluster.reducer.snapshot, problems=problems(cluster, watch))
        alerts = book.update(problem_observations(state, lambda _: {}), lambda *_: True, cluster.now)
        return [(alert.key, alert.ends_at is None) for alert in alerts]

    for before, after, epoch in ((2, 3, 6), (3, 1, 8)):
        elect_uncleanly(cluster, before, after, epoch)
        assert news_after(0) + news_after(SETTLE_S) == [("unclean-election:a", True)]
        assert watch.changes_at < cluster.now + UNATTENDED_RETENTION_S
        assert news_after(UNATTENDED_RETENTION_S) + news_after(RESOLVE_AFTER_S) == [
            ("unclean-election:a", False)
        ]


@pytest.mark.parametrize("how", ["deleted", "recreated", "another cluster"])
def test_unclean_election_problem_is_cleared_when_the_topic_is_deleted_or_replaced(how: str) -> None:
    cluster = led_by_2()
    elect_uncleanly(cluster, 2, 3, 6)
    events = {
        "deleted": cluster.topics(removed=["a"]),
        "recreated": cluster.topics(replace(one(1, (1, 2, 3), 0, -1), id=b"x" * 16)),
        "another cluster": ClusterIdentified(cluster.stamp(), "other", Mode.KRAFT),
    }
    cluster.apply(events[how])
    assert not unclean(problems(cluster))


def test_unclean_elections_beyond_the_topic_limit_are_summarized_in_one_problem() -> None:
    names = [f"t{number}" for number in range(MAX_LISTED_TOPICS + 3)]
    cluster = ScriptedCluster()
    watch = ProblemDetector()
    watch.limits = ProblemLimits(ignore=(f"unclean-election:{names[-1]}",))
    cluster.load(*(replace(one(-1, (2,), 5, -1), name=name) for name in names))
    cluster.apply(cluster.topics(*(replace(one(3, (3,), 6, -1), name=name) for name in names)))
    found = {problem.key: problem.impact.may_have_lost for problem in unclean(problems(cluster, watch))}
    assert (len(found), found["unclean-election:*"]) == (MAX_LISTED_TOPICS + 1, 2)


def test_unclean_election_is_still_reported_after_the_timeline_state_is_saved_and_restored() -> None:
    def resume(cluster: ScriptedCluster) -> None:
        memory = cluster.reducer.checkpoint()
        blobs = list[bytes]()
        events = [decode_event(encode_event(event, blobs), blobs) for event in memory.events]
        stored = from_plain(to_plain(replace(memory, events=())), ReducerCheckpoint)
        cluster.reducer = TimelineReducer.from_checkpoint(replace(stored, events=tuple(filter(None, events))))

    cluster = led_by_2()
    change(cluster, -1, (), 5)
    observe(cluster, LeaderCandidates(5, (2,), (2,)))
    resume(cluster)
    change(cluster, 3, (3,), 6)
    resume(cluster)
    assert [problem.key for problem in unclean(problems(cluster))] == ["unclean-election:a"]


@pytest.mark.parametrize(
    ("before", "after"),
    [
        pytest.param((2,), (3,), id="RF 1"),
        pytest.param((1, 2), (3, 4), id="all replicas replaced"),
        pytest.param((2, 3), (3,), id="last step"),
    ],
)
def test_reassignment_that_completes_between_two_polls_is_not_an_unclean_election(
    before: tuple[int, ...], after: tuple[int, ...]
) -> None:
    cluster = led_by_2(allows_unclean=True)
    in_sync = tuple(broker for broker in before if broker not in after)
    for row in (
        partition(0, 2, replicas=before, isr=in_sync, epoch=4),
        partition(0, 3, replicas=after, isr=after, epoch=5),
    ):
        cluster.apply(cluster.topics(topic("a", row)))
    cluster.wait(10)
    assert elections(cluster) == [CLEAN]
    assert not unclean(problems(cluster))


def test_election_is_not_reported_as_unclean_if_polling_missed_some_leader_epochs() -> None:
    cluster = led_by_2(min_isr=1)
    change(cluster, -1, (), 5)
    change(cluster, -1, (), 8)  # meanwhile, 2 returned, 3 caught up and took over, and both stopped
    change(cluster, 3, (3,), 9)
    assert elections(cluster) == [CLEAN]


def test_unclean_election_of_a_former_leader_is_critical_if_another_broker_led_in_between() -> None:
    cluster = ScriptedCluster(LOG)
    cluster.load(one(2, (2, 3), 4, 8))
    cluster.apply(cluster.topics(one(-1, (), 6, 10)))  # one batch: 3 took over from 2, then stopped too
    cluster.apply(cluster.topics(one(2, (2,), 7, 11), unclean=[("a", 0)]))
    assert [problem.severity for problem in unclean(problems(cluster))] == ["red"]
