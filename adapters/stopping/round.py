"""A round of restarts: who is away, who is back, and who may go next. Each look makes a new round of the one before."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping
from dataclasses import field, replace
from enum import StrEnum
from typing import Final

from ktui.frozen import frozen

SETTLED_S: Final = 10.0
"""We believe reports of a broker that came back after this time: until Kafka misses a dead one (9 s unless set
otherwise) its copies are told to be in sync."""


class Stage(StrEnum):
    """How far a node is."""

    TO_GO = "to-go"
    AWAY = "away"
    CATCHING_UP = "catching-up"
    """It is back, and not all of its copies are in sync."""
    LEADERS_AWAY = "leaders-away"
    """It is in sync, and others still lead for it."""
    DONE = "done"
    LEFT_OUT = "left-out"
    """Somebody said so: nothing is waited for."""


_WAITED_FOR: Final = (Stage.AWAY, Stage.CATCHING_UP, Stage.LEADERS_AWAY)


@frozen
class Node:
    """A broker or a controller as it is now."""

    id: int
    is_up: bool
    may_stop: bool | None = None
    """None: not known now."""
    is_controller: bool = False
    """Whether it is that and no broker."""
    is_active: bool = False
    """Whether it is the active controller."""
    since: float | None = None
    """When it went, or came back last, as far as anybody saw it."""
    copies: int = 0
    behind: int = 0
    """Copies on it that are not in sync."""
    leaders_away: int | None = 0
    """Partitions that it should lead, and another one does. None: they were not counted."""
    is_only_silent: bool = False
    """It does not answer us, and the cluster has not missed it."""


@frozen
class Turn:
    """How far a node is, and since when."""

    node: Node
    stage: Stage
    since: float | None
    """None: it was so before anybody looked."""
    back_at: float | None = None
    behind_then: int = 0
    """Copies that were not in sync when it was back; the most, if they became more."""
    before_silence: Turn | None = None
    """How far it had come before it fell silent; silence alone is not a restart."""

    def left_s(self, now: float) -> float | None:
        """Until all copies are in sync, if it goes on like this; None: nothing can be said yet."""
        caught_up = self.behind_then - self.node.behind
        if self.back_at is None or caught_up <= 0 or now <= self.back_at:
            return None
        return self.node.behind * (now - self.back_at) / caught_up

    def after(self, node: Node, now: float, began_at: float, *, is_next: bool) -> Turn:
        """The same node at the next look, in a round that began then."""
        if self.stage is Stage.LEFT_OUT:
            return replace(self, node=node)
        if not node.is_up:
            away = self if self.stage is Stage.AWAY else Turn(node, Stage.AWAY, now, before_silence=self)
            return replace(
                away, node=node, before_silence=away.before_silence if node.is_only_silent else None
            )
        if self.before_silence is not None:
            return self.before_silence.after(node, now, began_at, is_next=False)
        # Newer than the round: it was away between two looks.
        is_back = node.since != self.node.since and (node.since or 0.0) > began_at
        # A controller that leads no more has gone, however soon it was back. Before its turn it only lost an election.
        is_back = is_back or (is_next and node.is_controller and self.node.is_active and not node.is_active)
        if self.stage is Stage.AWAY or is_back:
            return Turn(node, Stage.CATCHING_UP, now, back_at=now, behind_then=node.behind)
        if self.stage not in _WAITED_FOR:
            return replace(self, node=node)
        stage = self._stage_of(node, now)
        since = self.since if stage is self.stage else now
        most = max(self.behind_then, node.behind)
        return replace(self, node=node, stage=stage, since=since, behind_then=most)

    def _stage_of(self, node: Node, now: float) -> Stage:
        is_settled = self.back_at is not None and now - self.back_at >= SETTLED_S
        if node.behind or not is_settled:
            return Stage.CATCHING_UP
        return Stage.DONE if node.leaders_away == 0 else Stage.LEADERS_AWAY


class Advice(StrEnum):
    """What to do now."""

    STOP = "stop"
    """The next one."""
    NOT_YET = "not-yet"
    """Nobody is away, and yet none of those that are left may be stopped."""
    LOOKING = "looking"
    WAIT = "wait"
    """For those that are away, catch up, or do not lead again."""
    TROUBLE = "trouble"
    """Something broke that has nothing to do with the restarts: stop nobody."""
    DONE = "done"


@frozen
class Round:
    turns: Mapping[int, Turn] = field(default_factory=dict)
    troubles: frozenset[str] = frozenset()
    """What broke since the round began, and no restart explains."""
    known: frozenset[str] | None = None
    """What was broken before. None: nobody has looked yet."""
    began_at: float = 0.0
    is_over: bool = False
    """All were done once: the next broker that goes begins another round."""
    asked_about: int | None = None
    """Whom somebody wants to stop: it goes before the others, unless it is the active controller."""

    def after(self, nodes: Iterable[Node], wrong: Collection[str], now: float) -> Round:
        """The next look. `wrong`: keys of what is broken and not explained by anybody who is away."""
        if self.known is None:
            return replace(self, known=frozenset(wrong), began_at=now).after(nodes, wrong, now)
        # Nobody tells of controllers while they elect one.
        turns = {id: turn for id, turn in self.turns.items() if turn.node.is_controller}
        following = self.next
        turns |= {node.id: self._turn(node, now, following) for node in nodes}
        # A restart hides what was broken before; it is not new when it shows again.
        is_hidden = any(turn.stage in _WAITED_FOR for turn in (*self.turns.values(), *turns.values()))
        known = self.known if is_hidden else self.known & frozenset(wrong)
        fresh = replace(self, turns=turns, troubles=frozenset(wrong) - known, known=known, is_over=False)
        if self.is_over and any(map(_is_restarted_broker, fresh.waits_for)):
            again = {turn.node.id: Turn(turn.node, Stage.TO_GO, now) for turn in fresh.at(Stage.DONE)}
            return replace(fresh, turns=turns | again)
        return replace(
            fresh, is_over=not fresh.at(Stage.TO_GO) and (self.is_over or fresh.advice is Advice.DONE)
        )

    def _turn(self, node: Node, now: float, following: Turn | None) -> Turn:
        before = self.turns.get(node.id)
        if before is not None:
            return before.after(node, now, self.began_at, is_next=before is following)
        return Turn(node, Stage.TO_GO, now) if node.is_up else Turn(node, Stage.AWAY, node.since)

    def turned(self, id: int, now: float) -> Round:
        """Leave this node out, or have it go once more."""
        turn = self.turns[id]
        stage = Stage.LEFT_OUT
        if turn.stage is Stage.LEFT_OUT:
            stage = Stage.TO_GO if turn.node.is_up else Stage.AWAY
        return replace(self, turns={**self.turns, id: Turn(turn.node, stage, now)}, is_over=False)

    def at(self, *stages: Stage) -> tuple[Turn, ...]:
        """Those that are so far, in the order of the round."""
        return tuple(turn for turn in self.in_order if turn.stage in stages)

    @property
    def in_order(self) -> tuple[Turn, ...]:
        """Brokers, then controllers; the active one after all others, so that its office moves once."""
        return tuple(sorted(self.turns.values(), key=lambda turn: _place(turn.node)))

    @property
    def waits_for(self) -> tuple[Turn, ...]:
        return self.at(*_WAITED_FOR)

    @property
    def next(self) -> Turn | None:
        """The first that may go; where none may, the first that is left."""
        left = self.at(Stage.TO_GO)
        others = [turn for turn in left if not turn.node.is_active] or left
        others = sorted(others, key=lambda turn: turn.node.id != self.asked_about)
        return next((turn for turn in others if turn.node.may_stop), next(iter(others), None))

    def holds(self, nodes: Collection[int]) -> bool:
        """Whether these should wait, whatever is said of them by themselves. Some of them may have gone already."""
        others = (
            turn for turn in self.waits_for if turn.stage is not Stage.AWAY or turn.node.id not in nodes
        )
        return self.advice in (Advice.TROUBLE, Advice.NOT_YET) or any(others)

    @property
    def advice(self) -> Advice:
        if self.troubles:
            return Advice.TROUBLE
        if self.waits_for:
            return Advice.WAIT
        if self.next is None:
            return Advice.DONE if self.turns else Advice.LOOKING
        may_stop = self.next.node.may_stop
        if may_stop is None:
            return Advice.LOOKING
        return Advice.STOP if may_stop else Advice.NOT_YET


def _is_restarted_broker(turn: Turn) -> bool:
    return not turn.node.is_controller and turn.before_silence is None


def _place(node: Node) -> tuple[bool, bool, int]:
    return node.is_active, node.is_controller, node.id
