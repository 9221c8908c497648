"""Which node a rolling restart advises next, poll by poll."""

from collections.abc import Collection
from dataclasses import replace

import pytest

from ktui.adapters.brokers.safe_to_stop.rolling_restart import (
    SETTLE_TIME_S,
    RestartAdvice,
    RestartNodeState,
    RestartStage,
    RollingRestart,
)

ONE, TWO, THREE = (RestartNodeState(id, is_up=True, may_stop=True, leaders_away=0) for id in (1, 2, 3))
VOTERS = [
    RestartNodeState(id, is_up=True, may_stop=True, is_controller=True, is_active=id == 102)
    for id in (101, 102, 103)
]


class PolledRestart:
    """A rolling restart that is polled repeatedly, by default once per second."""

    def __init__(self, *nodes: RestartNodeState, problems: Collection[str] = ()) -> None:
        self.nodes = {node.id: node for node in nodes}
        self.now = 1_000.0
        self.round = RollingRestart().advance(nodes, problems, self.now)

    def poll(
        self, *nodes: RestartNodeState, problems: Collection[str] = (), later_s: float = 1.0
    ) -> RollingRestart:
        self.now += later_s
        self.nodes |= {node.id: node for node in nodes}
        self.round = self.round.advance(self.nodes.values(), problems, self.now)
        return self.round

    def restart(self, node: RestartNodeState) -> RollingRestart:
        self.poll(replace(node, is_up=False))
        self.poll(node)
        return self.poll(node, later_s=SETTLE_TIME_S)

    @property
    def next(self) -> int | None:
        return None if self.round.next is None else self.round.next.node.id


def test_rolling_restart_begins_with_the_brokers_and_ends_with_the_active_controller() -> None:
    polls = PolledRestart(*VOTERS, THREE, ONE, TWO)
    went = []
    while polls.round.advice is RestartAdvice.STOP:
        assert polls.next is not None
        went.append(polls.next)
        polls.restart(polls.nodes[polls.next])
    assert went == [1, 2, 3, 101, 103, 102]
    assert polls.round.advice is RestartAdvice.DONE


def test_broker_that_is_also_the_active_controller_restarts_last() -> None:
    polls = PolledRestart(replace(ONE, is_active=True), TWO, THREE)
    assert [turn.node.id for turn in polls.round.in_order] == [2, 3, 1]


def test_the_next_restart_waits_until_the_previous_broker_is_in_sync_and_leading() -> None:
    polls = PolledRestart(ONE, TWO)
    assert (polls.round.advice, polls.next) == (RestartAdvice.STOP, 1)
    stages = []
    for node in (
        replace(ONE, is_up=False, behind=4),
        replace(ONE, behind=4, leaders_away=2),
        replace(ONE, leaders_away=2),
        replace(ONE, leaders_away=2),
        ONE,
    ):
        stages.append(polls.poll(node, later_s=SETTLE_TIME_S).turns[1].stage)
        assert (polls.round.advice is RestartAdvice.WAIT) == (node is not ONE)
    assert stages == [
        RestartStage.AWAY,
        RestartStage.CATCHING_UP,
        RestartStage.LEADERS_AWAY,
        RestartStage.LEADERS_AWAY,
        RestartStage.DONE,
    ]
    assert (polls.round.advice, polls.next) == (RestartAdvice.STOP, 2)


def test_rolling_restart_waits_a_minimum_time_even_if_the_restarted_broker_looks_in_sync() -> None:
    polls = PolledRestart(ONE, TWO)
    polls.poll(replace(ONE, is_up=False))
    assert polls.poll(ONE).turns[1].stage is RestartStage.CATCHING_UP
    assert polls.poll(ONE, later_s=SETTLE_TIME_S - 1).advice is RestartAdvice.WAIT
    assert polls.poll(ONE).advice is RestartAdvice.STOP


def test_restart_between_two_polls_is_detected_from_the_newer_broker_start_time() -> None:
    polls = PolledRestart(ONE, TWO)
    assert (
        polls.poll(replace(ONE, since=polls.now + 30), later_s=60).turns[1].stage is RestartStage.CATCHING_UP
    )


def test_broker_start_time_that_moves_backwards_does_not_count_as_a_restart() -> None:
    polls = PolledRestart(ONE, TWO)
    assert polls.poll(replace(ONE, since=polls.now - 5_000)).turns[1].stage is RestartStage.TO_GO


def test_active_controller_counts_as_restarted_if_it_loses_leadership_when_it_is_next_to_restart() -> None:
    polls = PolledRestart(*VOTERS)
    polls.restart(VOTERS[0])
    polls.restart(VOTERS[2])
    round = polls.poll(replace(VOTERS[0], is_active=True), replace(VOTERS[1], is_active=False))
    assert round.turns[102].stage is RestartStage.CATCHING_UP


def test_active_controller_still_needs_a_restart_if_it_loses_leadership_before_its_turn() -> None:
    polls = PolledRestart(*VOTERS)
    round = polls.poll(replace(VOTERS[0], is_active=True), replace(VOTERS[1], is_active=False))
    assert [turn.node.id for turn in round.in_stages(RestartStage.TO_GO)] == [102, 103, 101]


def test_broker_that_was_only_unresponsive_does_not_count_as_restarted() -> None:
    polls = PolledRestart(ONE, TWO)
    silent = replace(ONE, is_up=False, is_only_silent=True)
    assert [polls.poll(silent).advice for _ in range(2)] == [RestartAdvice.WAIT] * 2
    assert polls.poll(ONE).turns[1].stage is RestartStage.TO_GO
    for node in (silent, replace(ONE, is_up=False), silent):
        polls.poll(node)
    assert polls.poll(ONE).turns[1].stage is RestartStage.CATCHING_UP, "the cluster missed it in between"


@pytest.mark.parametrize("is_seen_down", [True, False])
@pytest.mark.parametrize(
    ("epoch", "stage"), [(7, RestartStage.TO_GO), (8, RestartStage.DONE), (None, RestartStage.DONE)]
)
def test_broker_that_returns_with_the_same_epoch_is_waited_for_but_still_needs_a_restart(
    epoch: int | None, stage: RestartStage, is_seen_down: bool
) -> None:
    polls = PolledRestart(replace(ONE, epoch=7), TWO)
    if is_seen_down:
        polls.poll(replace(ONE, is_up=False, epoch=epoch))
    back = replace(ONE, since=polls.now + 1, epoch=epoch)
    assert polls.poll(back).advice is RestartAdvice.WAIT
    assert polls.poll(back, later_s=SETTLE_TIME_S).turns[1].stage is stage


def test_pause_after_a_finished_rolling_restart_does_not_count_towards_the_next_one() -> None:
    polls = PolledRestart(replace(ONE, epoch=7), TWO)
    polls.restart(replace(ONE, epoch=8))
    assert polls.restart(TWO).advice is RestartAdvice.DONE
    pending = polls.restart(replace(ONE, epoch=8)).in_stages(RestartStage.TO_GO)
    assert [turn.node.id for turn in pending] == [1, 2]


def test_new_rolling_restart_begins_if_a_broker_restarts_after_all_nodes_are_done() -> None:
    polls = PolledRestart(ONE, TWO)
    polls.restart(ONE)
    assert polls.restart(TWO).advice is RestartAdvice.DONE
    polls.poll(replace(ONE, is_up=False, is_only_silent=True))
    assert polls.poll(ONE).advice is RestartAdvice.DONE
    assert (polls.restart(ONE).advice, polls.next) == (RestartAdvice.STOP, 2)
    assert polls.restart(TWO).advice is RestartAdvice.DONE


def test_rolling_restart_is_not_paused_by_the_recurrence_of_a_preexisting_problem() -> None:
    polls = PolledRestart(ONE, TWO, problems=["disk-full:1"])
    polls.restart(ONE)
    assert polls.poll(problems=["disk-full:1"]).advice is RestartAdvice.STOP


def test_rolling_restart_waits_for_a_broker_that_is_down_at_the_start() -> None:
    polls = PolledRestart(ONE, replace(TWO, is_up=False), THREE)
    assert polls.round.advice is RestartAdvice.WAIT
    assert polls.restart(TWO).turns[2].stage is RestartStage.DONE
    assert polls.next == 1


def test_restarted_broker_that_goes_down_again_blocks_the_rolling_restart() -> None:
    polls = PolledRestart(ONE, TWO)
    polls.restart(ONE)
    assert polls.next == 2
    assert polls.poll(replace(ONE, is_up=False)).advice is RestartAdvice.WAIT


def test_a_new_problem_pauses_the_rolling_restart_until_it_resolves() -> None:
    polls = PolledRestart(ONE, TWO, problems=["group-stuck:reports"])
    assert polls.round.advice is RestartAdvice.STOP, "it was there before"
    both = ["group-stuck:reports", "disk-full:2"]
    assert polls.poll(problems=both).advice is RestartAdvice.PROBLEM
    assert polls.round.problem_keys == {"disk-full:2"}
    assert polls.poll(problems=both[:1]).advice is RestartAdvice.STOP
    assert polls.poll().advice is RestartAdvice.STOP
    assert polls.poll(problems=both[:1]).advice is RestartAdvice.PROBLEM, "it was well in between"


def test_rolling_restart_postpones_a_broker_that_is_not_safe_to_stop() -> None:
    polls = PolledRestart(replace(ONE, may_stop=False), TWO)
    assert polls.next == 2
    polls.restart(TWO)
    assert (polls.round.advice, polls.next) == (RestartAdvice.NOT_YET, 1)


def test_active_controller_stays_last_even_if_a_standby_controller_is_not_safe_to_stop() -> None:
    polls = PolledRestart(replace(VOTERS[0], may_stop=False), VOTERS[1])
    assert (polls.round.advice, polls.next) == (RestartAdvice.NOT_YET, 101)


def test_rolling_restart_waits_for_the_result_of_the_safe_to_stop_check() -> None:
    assert PolledRestart(replace(ONE, may_stop=None)).round.advice is RestartAdvice.LOOKING
    assert RollingRestart().advice is RestartAdvice.LOOKING


def test_rolling_restart_ignores_a_down_broker_while_that_broker_is_excluded() -> None:
    polls = PolledRestart(replace(ONE, is_up=False), TWO)
    polls.round = polls.round.toggle_excluded(1, polls.now)
    assert polls.poll().advice is RestartAdvice.STOP
    polls.restart(TWO)
    assert polls.round.advice is RestartAdvice.DONE
    polls.round = polls.round.toggle_excluded(1, polls.now)
    assert polls.poll().turns[1].stage is RestartStage.AWAY


@pytest.mark.parametrize(("behind", "left_s"), [(28, None), (14, 10.0), (7, 10 / 3)])
def test_time_until_in_sync_is_estimated_from_the_catch_up_rate(behind: int, left_s: float | None) -> None:
    polls = PolledRestart(ONE, TWO)
    polls.poll(replace(ONE, is_up=False))
    polls.poll(replace(ONE, behind=28))
    polls.poll(replace(ONE, behind=behind), later_s=10)
    assert polls.round.turns[1].remaining_s(polls.now) == (None if left_s is None else pytest.approx(left_s))


@pytest.mark.parametrize(("requested_node", "first"), [(3, 3), (102, 1), (None, 1)])
def test_rolling_restart_starts_with_the_node_the_user_chose_unless_it_is_the_active_controller(
    requested_node: int | None, first: int
) -> None:
    polls = PolledRestart(*VOTERS, ONE, TWO, THREE)
    polls.round = replace(polls.round, selected=requested_node)
    polls.poll()
    assert polls.next == first


def test_node_must_wait_while_another_is_down_unless_both_are_being_restarted_together() -> None:
    polls = PolledRestart(ONE, TWO, THREE)
    assert not polls.round.should_hold({1, 3})
    away = polls.poll(replace(ONE, is_up=False))
    assert (away.should_hold({3}), away.should_hold({2, 3}), away.should_hold({1, 3})) == (True, True, False)
    assert polls.poll(ONE).should_hold({1, 3})


def test_active_controller_is_not_restarted_ahead_of_a_broker_that_is_unsafe_to_stop() -> None:
    assert PolledRestart(replace(ONE, may_stop=False), replace(THREE, is_active=True)).round.should_hold({3})
