"""Send requests to the leader of the metadata log. Any controller can name the leader and its epoch."""

from collections.abc import Awaitable, Callable
from typing import Final

from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.requests.metadata_log import Leader, LeaderMovedError, NotAControllerError
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import (
    AdapterError,
    AllAddressesFailedError,
    ConnectError,
    NoResponseError,
    RequestError,
)
from ktui.adapters.kraft.controllers import ControllerDirectory

RESPONSE_TIMEOUT_S: Final = 1.5
"""The time allowed for a response, in addition to the request's own wait time."""
NO_LEADER: Final = "the controller quorum has no leader"


class QuorumLeaderClient:
    """A client that sends requests to the quorum leader, trying each controller in turn if the leader is unknown."""

    def __init__(self, pool: BrokerPool, controllers: ControllerDirectory, lane: Lane = Lane.LOG) -> None:
        self.epoch = 0
        self.leader: int | None = None
        self.address: Address | None = None
        """The address of the node that last responded as the leader."""
        self._pool = pool
        self._controllers = controllers
        self._lane = lane

    def on_lane(self, lane: Lane) -> QuorumLeaderClient:
        """Return a client for the same leader with its own connection, which no waiting fetch holds up."""
        other = QuorumLeaderClient(self._pool, self._controllers, lane)
        other.epoch = self.epoch
        other.leader = self.leader
        other.address = self.address
        return other

    async def send[T](self, question: Callable[[Link, int], Awaitable[T]], *, wait_s: float = 0.0) -> T:
        """Call `question` with a link to the leader and the leader epoch, finding the leader first if necessary.

        Raises ConnectError, NoResponseError or RequestError if no controller leads to a leader.
        """
        candidates = [self.address] if self.address else []
        candidates += [
            candidate for candidate in await self._controllers.find() if candidate not in candidates
        ]
        tried: dict[Address, int] = {}
        failures: list[AdapterError] = []
        while candidates:
            address = candidates.pop(0)
            if tried.get(address) == self.epoch:
                continue
            tried[address] = self.epoch
            link = self._pool.link(
                address, self._lane, timeout_s=wait_s + RESPONSE_TIMEOUT_S, is_urgent=address == self.address
            )
            try:
                response = await question(link, self.epoch)
            except LeaderMovedError as moved:
                failures.append(moved)
                self._follow_redirect(moved.leader, address, candidates)
            except (ConnectError, NoResponseError, NotAControllerError) as failure:
                failures.append(failure)
                self._drop_address(address)
            except RequestError as error:
                if error.code != ErrorCode.INCONSISTENT_CLUSTER_ID:
                    raise
                failures.append(error)  # this address now belongs to another cluster, but others may not
                self._drop_address(address)
            else:
                self.address = address
                self._controllers.are_doubtful = False
                return response
        self._controllers.are_doubtful = True
        if all(map(_is_unreachable_or_foreign, failures)):
            self.reset()
        raise _summarise_failures(failures)

    def reset(self) -> None:
        """Forget the leader and epoch, because an unreachable or replaced cluster may restart its epochs from 1."""
        self.epoch = 0
        self.leader = None
        self.address = None

    def update_leader(self, leader: Leader) -> None:
        """Update the leader, the epoch and the controller addresses from a response by the leader."""
        self._controllers.add(leader.addresses)
        if leader.id is not None:
            self.leader = leader.id
        self.epoch = max(self.epoch, leader.epoch)

    def _follow_redirect(self, leader: Leader, responder: Address, candidates: list[Address]) -> None:
        """Handle a response from a controller that is not the leader, by queueing the leader that it names.

        If it only reveals a newer epoch, all known controllers are queued again.
        """
        self._controllers.add(leader.addresses)
        is_newer_epoch = leader.epoch > self.epoch
        self._drop_address(responder)
        if leader.epoch < self.epoch:
            return
        self.epoch = leader.epoch
        address = self._controllers.address_of(leader.id)
        if address is not None:
            candidates.insert(0, address)
        elif is_newer_epoch:
            candidates.extend(
                candidate for candidate in self._controllers.known() if candidate not in candidates
            )

    def _drop_address(self, address: Address) -> None:
        """Stop treating an address as the leader's."""
        if self.address == address:
            self.address = None


def _is_unreachable_or_foreign(failure: AdapterError) -> bool:
    """Return whether a failure is a connection failure or a response from a different cluster."""
    is_foreign = isinstance(failure, RequestError) and failure.code == ErrorCode.INCONSISTENT_CLUSTER_ID
    return is_foreign or isinstance(failure, ConnectError)


def _summarise_failures(failures: list[AdapterError]) -> AdapterError:
    """Return the most informative error to raise when no controller responded as the leader."""
    reached = [failure for failure in failures if not isinstance(failure, ConnectError)]
    unreached = [failure for failure in failures if isinstance(failure, ConnectError)]
    if any(isinstance(failure, LeaderMovedError) for failure in reached):
        return NoResponseError(NO_LEADER)
    if reached:
        return reached[-1]
    if len(unreached) == 1:
        return unreached[0]
    return (
        AllAddressesFailedError(unreached) if unreached else NoResponseError("no controller address is known")
    )
