"""Chooses the moves to start next, so that no broker has more than its share of incoming or outgoing moves."""

import heapq
from collections import Counter, deque
from collections.abc import Iterable
from typing import NamedTuple

from ktui.adapters.partitions.model import Move


class Route(NamedTuple):
    """The brokers on which a move takes a slot."""

    outgoing: frozenset[int]
    """The brokers that lose a replica, and the preferred leader, which sends the data."""
    incoming: frozenset[int]

    @staticmethod
    def of(move: Move) -> Route:
        """Return the route of a move."""
        return Route(frozenset((move.before[0], *move.removed)), frozenset(move.added))


class MoveQueue:
    """The moves that wait for a slot, in the order of the plan.

    They are grouped by route, so that the cost of a choice does not grow with the number of moves.
    """

    def __init__(self, moves: Iterable[Move]) -> None:
        self._routes: dict[Route, deque[tuple[int, Move]]] = {}
        self._front = 0
        for position, move in enumerate(moves):
            self._routes.setdefault(Route.of(move), deque()).append((position, move))

    def __bool__(self) -> bool:
        return bool(self._routes)

    def put_back(self, moves: Iterable[Move]) -> None:
        """Return moves to the front of the queue, keeping their order."""
        for move in reversed(list(moves)):
            self._front -= 1
            self._routes.setdefault(Route.of(move), deque()).appendleft((self._front, move))

    def take(self, in_flight: Iterable[Move], moves_per_broker: int) -> list[Move]:
        """Remove and return the earliest moves that fit into the slots which the moves in flight leave free."""
        outgoing = Counter[int]()
        incoming = Counter[int]()
        for route in map(Route.of, in_flight):
            outgoing.update(route.outgoing)
            incoming.update(route.incoming)
        heads = [(waiting[0][0], route) for route, waiting in self._routes.items()]
        heapq.heapify(heads)
        taken: list[Move] = []
        while heads:
            _, route = heapq.heappop(heads)
            slots = (*map(outgoing.__getitem__, route.outgoing), *map(incoming.__getitem__, route.incoming))
            if max(slots) >= moves_per_broker:
                continue
            outgoing.update(route.outgoing)
            incoming.update(route.incoming)
            waiting = self._routes[route]
            taken.append(waiting.popleft()[1])
            if waiting:
                heapq.heappush(heads, (waiting[0][0], route))
            else:
                del self._routes[route]
        return taken
