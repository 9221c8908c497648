"""Tracks a rolling restart: which nodes are down, which are back, and which may be stopped next.

The state is immutable, and each observation produces a new one.
"""

from collections.abc import Collection, Iterable, Mapping
from dataclasses import field, replace
from enum import StrEnum
from typing import Final

from ktui.frozen import frozen

SETTLE_TIME_S: Final = 10.0
"""The time after which the reported state of a restarted broker is trusted.

Until Kafka notices a dead broker (9 s by default), it still reports its replicas as in sync.
"""


class RestartStage(StrEnum):
    """The stage that a node has reached in a rolling restart."""

    TO_GO = "to-go"
    AWAY = "away"
    CATCHING_UP = "catching-up"
    """The node is back, but not all of its replicas are in sync."""
    LEADERS_AWAY = "leaders-away"
    """The node is in sync, but other brokers still lead some of its preferred partitions."""
    DONE = "done"
    LEFT_OUT = "left-out"
    """The user excluded the node, so the restart does not wait for it."""


_IN_PROGRESS_STAGES: Final = (RestartStage.AWAY, RestartStage.CATCHING_UP, RestartStage.LEADERS_AWAY)


@frozen
class RestartNodeState:
    """The current state of a broker or controller, as a rolling restart sees it."""

    id: int
    is_up: bool
    may_stop: bool | None = None
    """Whether the node is safe to stop, or None if that is currently unknown."""
    is_controller: bool = False
    """Whether the node is a dedicated controller."""
    is_active: bool = False
    """Whether the node is the active controller."""
    since: float | None = None
    """The time at which the node was last seen to go down or come back."""
    copies: int = 0
    behind: int = 0
    """The number of out-of-sync replicas on the node."""
    leaders_away: int | None = 0
    """The number of partitions that prefer this node but have another leader, or None if not counted."""
    is_only_silent: bool = False
    """Whether the node does not respond to ktui although the cluster still considers it up."""
    epoch: int | None = None
    """The broker epoch, if the source reports it. A restart always changes it."""


@frozen
class NodeRestart:
    """The progress of one node through a rolling restart."""

    node: RestartNodeState
    stage: RestartStage
    since: float | None
    """The time at which the node entered its stage, or None if that was before tracking began."""
    back_at: float | None = None
    behind_then: int = 0
    """The highest number of out-of-sync replicas since the node came back."""
    before_silence: NodeRestart | None = None
    """The node's progress before it stopped responding. Silence alone does not count as a restart."""
    old_epoch: int | None = None
    """The broker epoch from when the node was last pending."""

    def remaining_s(self, now: float) -> float | None:
        """Estimate the seconds until all replicas are in sync at the current rate, or return None if unknown."""
        caught_up = self.behind_then - self.node.behind
        if self.back_at is None or caught_up <= 0 or now <= self.back_at:
            return None
        return self.node.behind * (now - self.back_at) / caught_up

    def advance(self, node: RestartNodeState, now: float, began_at: float, *, is_next: bool) -> NodeRestart:
        """Return the node's progress after a new observation, in a rolling restart that began at `began_at`."""
        if self.stage is RestartStage.LEFT_OUT:
            return replace(self, node=node)
        old_epoch = self.node.epoch if self.stage is RestartStage.TO_GO else self.old_epoch
        if not node.is_up:
            away = (
                self
                if self.stage is RestartStage.AWAY
                else NodeRestart(node, RestartStage.AWAY, now, before_silence=self, old_epoch=old_epoch)
            )
            return replace(
                away, node=node, before_silence=away.before_silence if node.is_only_silent else None
            )
        if self.before_silence is not None:
            return self.before_silence.advance(node, now, began_at, is_next=False)
        # A state change after the rolling restart began means that the node restarted between two observations.
        is_back = node.since != self.node.since and (node.since or 0.0) > began_at
        # The next controller has restarted if it lost leadership, however briefly. Any other one only lost an
        # election.
        is_back = is_back or (is_next and node.is_controller and self.node.is_active and not node.is_active)
        if self.stage is RestartStage.AWAY or is_back:
            return NodeRestart(
                node,
                RestartStage.CATCHING_UP,
                now,
                back_at=now,
                behind_then=node.behind,
                old_epoch=old_epoch,
            )
        if self.stage not in _IN_PROGRESS_STAGES:
            return replace(self, node=node)
        stage = self._recovery_stage(node, now)
        since = self.since if stage is self.stage else now
        peak_out_of_sync = max(self.behind_then, node.behind)
        return replace(self, node=node, stage=stage, since=since, behind_then=peak_out_of_sync)

    def _recovery_stage(self, node: RestartNodeState, now: float) -> RestartStage:
        """Return the stage of a node that is back up: catching up, waiting for its leaderships, or done.

        A broker that kept its epoch was only paused or cut off, so it is pending again.
        """
        is_settled = self.back_at is not None and now - self.back_at >= SETTLE_TIME_S
        if node.behind or not is_settled:
            return RestartStage.CATCHING_UP
        if node.leaders_away != 0:
            return RestartStage.LEADERS_AWAY
        is_same_process = node.epoch is not None and node.epoch == self.old_epoch
        return RestartStage.TO_GO if is_same_process else RestartStage.DONE


class RestartAdvice(StrEnum):
    """The next step that a rolling restart recommends to the operator."""

    STOP = "stop"
    """Stop the next node."""
    NOT_YET = "not-yet"
    """No node is down, but none of the remaining nodes is safe to stop."""
    LOOKING = "looking"
    WAIT = "wait"
    """Wait for the nodes that are down, are catching up or have not regained their leaderships."""
    PROBLEM = "trouble"
    """Stop no node, because something unrelated to the restarts has failed."""
    DONE = "done"


@frozen
class RollingRestart:
    """The immutable state of a rolling restart: each node's progress, and any new problems in the cluster."""

    turns: Mapping[int, NodeRestart] = field(default_factory=dict)
    problem_keys: frozenset[str] = frozenset()
    """The keys of the problems that appeared during the rolling restart and that no restart explains."""
    known: frozenset[str] | None = None
    """The keys of the problems that existed beforehand, or None before the first observation."""
    began_at: float = 0.0
    is_over: bool = False
    """Whether all nodes have finished. The next broker that goes down then starts a new rolling restart."""
    selected: int | None = None
    """The node that the user wants to stop. It goes first, unless it is the active controller."""

    def advance(
        self, nodes: Iterable[RestartNodeState], wrong: Collection[str], now: float
    ) -> RollingRestart:
        """Return the state after a new observation. `wrong` holds the keys of the problems that no restart explains."""
        if self.known is None:
            return replace(self, known=frozenset(wrong), began_at=now).advance(nodes, wrong, now)
        # Controllers are not reported during an election, so keep their previous state.
        turns = {id: turn for id, turn in self.turns.items() if turn.node.is_controller}
        next_turn = self.next
        turns |= {node.id: self._advance_node(node, now, next_turn) for node in nodes}
        # A restart can mask an existing problem, which must not count as new when it reappears.
        is_hidden = any(turn.stage in _IN_PROGRESS_STAGES for turn in (*self.turns.values(), *turns.values()))
        known = self.known if is_hidden else self.known & frozenset(wrong)
        updated = replace(
            self, turns=turns, problem_keys=frozenset(wrong) - known, known=known, is_over=False
        )
        if self.is_over and any(map(_is_restarted_broker, updated.waits_for)):
            requeued = {
                turn.node.id: NodeRestart(turn.node, RestartStage.TO_GO, now)
                for turn in updated.in_stages(RestartStage.DONE)
            }
            requeued |= {
                turn.node.id: replace(turn, old_epoch=before.node.epoch)
                for turn in updated.waits_for
                if (before := self.turns.get(turn.node.id))
            }
            return replace(updated, turns=turns | requeued)
        return replace(
            updated,
            is_over=not updated.in_stages(RestartStage.TO_GO)
            and (self.is_over or updated.advice is RestartAdvice.DONE),
        )

    def _advance_node(self, node: RestartNodeState, now: float, next_turn: NodeRestart | None) -> NodeRestart:
        """Return a node's updated progress, or its initial progress if the node is new."""
        before = self.turns.get(node.id)
        if before is not None:
            return before.advance(node, now, self.began_at, is_next=before is next_turn)
        return (
            NodeRestart(node, RestartStage.TO_GO, now)
            if node.is_up
            else NodeRestart(node, RestartStage.AWAY, node.since)
        )

    def toggle_excluded(self, id: int, now: float) -> RollingRestart:
        """Return the state with the node excluded from the rolling restart, or queued again if it was excluded."""
        turn = self.turns[id]
        stage = RestartStage.LEFT_OUT
        if turn.stage is RestartStage.LEFT_OUT:
            stage = RestartStage.TO_GO if turn.node.is_up else RestartStage.AWAY
        return replace(self, turns={**self.turns, id: NodeRestart(turn.node, stage, now)}, is_over=False)

    def in_stages(self, *stages: RestartStage) -> tuple[NodeRestart, ...]:
        """Return the progress of the nodes that are in any of these stages, in restart order."""
        return tuple(turn for turn in self.in_order if turn.stage in stages)

    @property
    def in_order(self) -> tuple[NodeRestart, ...]:
        """Return the progress of all nodes in restart order: brokers, then controllers.

        The active controller comes last, so that leadership moves only once.
        """
        return tuple(sorted(self.turns.values(), key=lambda turn: _restart_order(turn.node)))

    @property
    def waits_for(self) -> tuple[NodeRestart, ...]:
        """Return the progress of the nodes that are down or still recovering."""
        return self.in_stages(*_IN_PROGRESS_STAGES)

    @property
    def next(self) -> NodeRestart | None:
        """Return the first pending node that is safe to stop, or else the first pending node, or None if none
        is left.
        """
        pending = self.in_stages(RestartStage.TO_GO)
        candidates = [turn for turn in pending if not turn.node.is_active] or pending
        candidates = sorted(candidates, key=lambda turn: turn.node.id != self.selected)
        return next((turn for turn in candidates if turn.node.may_stop), next(iter(candidates), None))

    def should_hold(self, nodes: Collection[int]) -> bool:
        """Return whether the rolling restart requires these nodes to wait, regardless of their own verdicts.

        Some of them may be down already, which is not a reason to wait.
        """
        others = (
            turn
            for turn in self.waits_for
            if turn.stage is not RestartStage.AWAY or turn.node.id not in nodes
        )
        return self.advice in (RestartAdvice.PROBLEM, RestartAdvice.NOT_YET) or any(others)

    @property
    def advice(self) -> RestartAdvice:
        """Return the step that the operator should take next."""
        if self.problem_keys:
            return RestartAdvice.PROBLEM
        if self.waits_for:
            return RestartAdvice.WAIT
        if self.next is None:
            return RestartAdvice.DONE if self.turns else RestartAdvice.LOOKING
        may_stop = self.next.node.may_stop
        if may_stop is None:
            return RestartAdvice.LOOKING
        return RestartAdvice.STOP if may_stop else RestartAdvice.NOT_YET


def _is_restarted_broker(turn: NodeRestart) -> bool:
    """Return whether a node in progress is a broker that really went down, rather than one that only fell silent."""
    return not turn.node.is_controller and turn.before_silence is None


def _restart_order(node: RestartNodeState) -> tuple[bool, bool, int]:
    """Return the sort key that puts brokers first, then controllers, and the active controller last."""
    return node.is_active, node.is_controller, node.id
