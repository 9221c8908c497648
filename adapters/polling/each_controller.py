"""Queries each controller separately while the quorum is unhealthy, since the leader may be the one that is down.

Nothing is sent while a leader reports that all voters are caught up.
"""

import asyncio
import time
from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Final

from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.connections.reasons import CLOSED_WITH_PROVEN_SETTINGS
from ktui.adapters.client.requests.describe_cluster import controllers_by_id
from ktui.adapters.client.requests.describe_quorum import QuorumResponse
from ktui.adapters.client.requests.metadata_log import known_leader
from ktui.adapters.cluster.events import ControllersProbed
from ktui.adapters.cluster.model import ControllerProbe, Mode, Quorum
from ktui.adapters.cluster.problems.controllers import confirmed_down_controllers, quorum_majority
from ktui.adapters.cluster.problems.quorum_lag import is_caught_up
from ktui.adapters.cluster.problems.quorum_replicas import is_fetching, replaced_voters
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import AdapterError, ConnectError, FailureKind, NoResponseError
from ktui.adapters.polling.configured_controllers import fetch_configured_controllers
from ktui.adapters.polling.poller import Poller, PollState
from ktui.adapters.polling.probe_evidence import Evidence, evidence_of

PERIOD_S: Final = 1.0
RESPONSE_TIMEOUT_S: Final = 1.0
"""The timeout for a request, which a controller serves from memory."""
LOOKUP_INTERVAL_S: Final = 10.0
SILENT: Final = "no response"


class EachControllerPoller(Poller):
    """A poller that queries every controller while there is no leader or a voter lags, and once after recovery."""

    what = "each controller"
    is_vital = True

    def __init__(self, state: PollState) -> None:
        super().__init__(state)
        self.is_quorum_unhealthy = False
        self._has_leader = True
        self._is_needed = asyncio.Event()
        self._voters: dict[int, Address | None] = {}
        """The voters' addresses by ID, as reported by the last leader."""
        self._unidentified: Sequence[Address] = ()
        """The addresses of controllers whose ID is unknown."""
        self._looked_up_at = -LOOKUP_INTERVAL_S
        self._last_contact_at: dict[int | str | None, float] = {}
        """When the leader or ktui last heard from each controller, in seconds since the epoch."""
        self._log_ends: dict[int | str | None, int] = {}
        self._directory_ids: Mapping[int | str | None, str | None] = {}
        self._replaced: set[str | None] = set()
        """The directory IDs of the voters whose node has returned with another disk."""
        self._absent: set[int] = set()
        """The voters that the leader in office does not hear from."""
        self._errors: dict[str | None, AdapterError] = {}
        """The errors of the current poll, by address."""
        self._last_results: tuple[ControllerProbe, ...] = ()

    def period_s(self) -> float:
        return PERIOD_S

    def learn(self, answer: QuorumResponse | None) -> None:
        """Update the voters from a DescribeQuorum response, and start polling if the quorum is unhealthy.

        `answer` is None if there is no leader.
        """
        was_unhealthy = self.is_quorum_unhealthy
        self._has_leader = answer is not None
        self.is_quorum_unhealthy = answer is None or _has_lagging_voter(answer.quorum)
        self._absent = set() if answer is None else _absent_voters(answer.quorum)
        if answer is not None:
            self._update_voters(answer)
        if self.is_quorum_unhealthy:
            self._is_needed.set()
        if self.is_quorum_unhealthy and not was_unhealthy:
            # The leader has heard from every voter since, so an earlier failure does not date this outage.
            self._last_results = tuple(last for last in self._last_results if last.responds)
        if self.is_quorum_unhealthy is not was_unhealthy:
            self.hurry()

    def _update_voters(self, response: QuorumResponse) -> None:
        """Store each voter's address, log end offset and last contact time from the leader's response."""
        now = time.time()
        quorum = response.quorum
        addresses = {voter.id: _controller_address(response, voter.id) for voter in quorum.voters}
        self._voters = {voter: address or self._voters.get(voter) for voter, address in addresses.items()}
        self._directory_ids = {voter.id: voter.directory_id for voter in quorum.voters}
        # A new leader lists the new disk only once it has fetched.
        self._replaced &= {voter.directory_id for voter in quorum.voters if not is_caught_up(voter)}
        self._replaced |= {voter.directory_id for voter in replaced_voters(quorum)}
        for voter in quorum.voters:
            if voter.log_end_offset is not None:
                self._log_ends[voter.id] = voter.log_end_offset
            if voter.id == quorum.leader_id:
                self._last_contact_at[voter.id] = now
            elif voter.caught_up_age_s is not None:
                self._last_contact_at[voter.id] = now - voter.caught_up_age_s

    async def poll(self) -> None:
        """Wait until the quorum is unhealthy, then query all controllers and report the results if they changed."""
        await self._is_needed.wait()
        if self.state.mode is Mode.ZOOKEEPER and not self.state.target.bootstrap_controllers:
            # The last KRaft broker has been rolled back, so no leader will report again.
            self.is_quorum_unhealthy = False
        if not self.is_quorum_unhealthy:
            self._is_needed.clear()
        if None in self._voters.values() or not self._voters:
            await self._look_up_addresses()
        unidentified = [] if self._voters else sorted(self._unidentified, key=str)
        targets = [*sorted(self._voters.items()), *((None, address) for address in unidentified)]
        self._errors.clear()
        probes = await asyncio.gather(*(self._probe(*target) for target in targets))
        results = tuple(self._with_history(self._judge(each, probes)) for each in probes)
        if not self._has_leader:
            self.state.has_majority = _has_majority(results)
        if results != self._last_results:
            self._last_results = results
            self.state.sink([ControllersProbed(self.state.stamp(), results)])

    def _judge(self, probe: ControllerProbe, probes: Sequence[ControllerProbe]) -> ControllerProbe:
        """Return a failed probe as unreachable, unless more than the failure suggests that the controller is gone.

        Most clients cannot reach the controllers at all, whether or not those are running.
        """
        if probe.responds is not False:
            return probe
        # A controller with other security settings closes connections, and so shows that no firewall refuses them.
        is_accepted = any(evidence_of(other) is Evidence.CLOSED for other in self._errors.values())
        error = self._errors[probe.address]
        if is_accepted and error.kind is FailureKind.REFUSED:
            return replace(probe, is_confirmed_down=True)
        is_missed = probe.id in self._absent or (len(probes) == 1 and not self._has_leader)
        if is_missed or self._is_route_open(probe, probes):
            # The controller is gone, so guesses about the security settings would mislead.
            is_closed = isinstance(error, ConnectError) and error.kind is FailureKind.CLOSED
            return replace(probe, reason=CLOSED_WITH_PROVEN_SETTINGS) if is_closed else probe
        return replace(probe, responds=None, is_silent=evidence_of(error) is Evidence.SILENCE)

    def _is_route_open(self, probe: ControllerProbe, probes: Sequence[ControllerProbe]) -> bool:
        """Return whether a controller would respond to ktui if it were running."""
        if any(other.responds for other in probes):
            return True
        if evidence_of(self._errors[probe.address]) is Evidence.NO_ROUTE:
            return False  # ktui's own resolver or tunnel may have failed.
        # While the quorum is healthy, only its leader is queried, so one response has to stand for all.
        meters = map(
            self.state.controllers.network.node, filter(None, (*self._voters.values(), *self._unidentified))
        )
        return any(each.has_responded for each in meters)

    async def _look_up_addresses(self) -> None:
        """Look up the controllers' addresses in a broker's configuration, falling back to those that the user named."""
        now = time.monotonic()
        if now - self._looked_up_at < LOOKUP_INTERVAL_S:
            return
        self._looked_up_at = now
        named: Sequence[Address] = self.state.target.bootstrap_controllers
        try:
            found = await fetch_configured_controllers(self.state)
        except AdapterError:
            self._unidentified = named
        else:
            missing = self._voters or dict.fromkeys(found.by_id)
            self._voters = {voter: address or found.by_id.get(voter) for voter, address in missing.items()}
            self._unidentified = found.others or named
        if not self._voters:
            self._voters = dict(await self._fetch_registered_controllers())

    async def _fetch_registered_controllers(self) -> Mapping[int, Address]:
        """Return the registered controllers' addresses by ID, from the first controller that lists them."""
        for address in self._unidentified:
            try:
                if found := await controllers_by_id(self._link(address)):
                    return found
            except AdapterError:
                continue
        return {}

    def _link(self, address: Address) -> Link:
        """Return a link to the controller at `address`."""
        return self.state.controllers.link(address, Lane.READ, timeout_s=RESPONSE_TIMEOUT_S, is_urgent=True)

    async def _probe(self, controller: int | None, address: Address | None) -> ControllerProbe:
        """Query a controller, twice if it has just fallen silent, because an election keeps healthy voters busy.

        Once is enough if the leader confirms the silence. Far from the cluster, twice can use up a command's timeout.
        """
        result, is_silent = await self._query_controller(controller, address)
        was_down = any(last.address == result.address and not last.responds for last in self._last_results)
        if is_silent and not was_down and controller not in self._absent:
            result, _ = await self._query_controller(controller, address)
        return result

    async def _query_controller(
        self, controller: int | None, address: Address | None
    ) -> tuple[ControllerProbe, bool]:
        """Query one controller for the leader that it knows. Return the result, and whether it was silent."""
        if address is None:
            return ControllerProbe(controller, None, None, reason="its address is unknown"), False
        address_text = str(address)
        is_silent = False
        try:
            leader = await known_leader(self._link(address), cluster_id=self.state.expected_cluster_id)
        except AdapterError as error:
            is_silent = _is_silence(error)
            evidence = evidence_of(error)
            self._errors[address_text] = error
            result = ControllerProbe(
                controller,
                address_text,
                None if evidence is Evidence.NOTHING else evidence is Evidence.RESPONSE,
                reason=short_failure_reason(error),
                is_hung=self.state.controllers.network.node(address).is_hung,
            )
        else:
            result = ControllerProbe(controller, address_text, True, leader_id=leader.id, epoch=leader.epoch)
        return result, is_silent

    def _with_history(self, result: ControllerProbe) -> ControllerProbe:
        """Return the result with the time since which it has held and the controller's last known log end offset."""
        if result.address is None:
            return result
        now = time.time()
        key = result.address if result.id is None else result.id
        before = next(
            (
                previous
                for previous in self._last_results
                if (previous.id, previous.address) == (result.id, result.address)
            ),
            None,
        )
        if before is not None and before.responds is result.responds:
            since = before.since
        elif result.responds:
            since = None if before is None else now
        else:
            since = self._last_contact_at.get(key)
        if result.responds:
            self._last_contact_at[key] = now
        is_reported_by_leader = result.responds and self._has_leader
        return replace(
            result,
            since=since,
            log_end=None if is_reported_by_leader else self._log_ends.get(key),
            directory_id=self._directory_ids.get(key),
            is_replaced=self._directory_ids.get(key) in self._replaced,
        )


def is_node_responding(error: AdapterError) -> bool | None:
    """Return whether an error shows that the node responds, even with a rejection.

    Return None if the failure is in the path to the node: the tunnel, DNS, or an address of another cluster.
    """
    evidence = evidence_of(error)
    return None if evidence in (Evidence.NO_ROUTE, Evidence.NOTHING) else evidence is Evidence.RESPONSE


def short_failure_reason(error: AdapterError) -> str:
    """Return the reason for an error without the address, which is shown separately."""
    if _is_silence(error):
        return SILENT
    return error.reason if isinstance(error, ConnectError) else str(error)


def _is_silence(error: AdapterError) -> bool:
    return error.is_silent if isinstance(error, ConnectError) else isinstance(error, NoResponseError)


def _has_majority(probes: Sequence[ControllerProbe]) -> bool | None:
    """Return whether a majority of the voters responds, or None if too few of them can be checked."""
    majority = quorum_majority(len(probes))
    down = confirmed_down_controllers(probes)
    if sum(probe.can_vote for probe in probes) >= majority:
        return True
    lost = sum(probe in down or probe.is_replaced for probe in probes)
    return False if lost and len(probes) - lost < majority else None


def _has_lagging_voter(quorum: Quorum) -> bool:
    """Return whether any follower in the quorum is not caught up."""
    return any(voter.id != quorum.leader_id and not is_caught_up(voter) for voter in quorum.voters)


def _absent_voters(quorum: Quorum) -> set[int]:
    """Return the followers that have stopped fetching. Those that have yet to find a new leader are not included."""
    return {
        voter.id
        for voter in quorum.voters
        if voter.id != quorum.leader_id
        and voter.fetch_age_s is not None
        and is_fetching(quorum, voter.id) is False
    }


def _controller_address(response: QuorumResponse, controller: int) -> Address | None:
    """Return the address of a controller's first listener in the response, or None if it has none."""
    return next(iter(response.listeners.get(controller, {}).values()), None)
