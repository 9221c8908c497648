"""Checks that at least one broker is reachable at its advertised address.

A bootstrap address can respond while no advertised address does, for example after a wrong port mapping. The metadata
then looks healthy, but no client on this machine can produce or consume.
"""

from collections.abc import Callable
from contextlib import suppress
from functools import partial
from typing import Final

from ktui.adapters.client.connections.race import first_success
from ktui.adapters.client.connections.timeouts import network_timeout
from ktui.adapters.cluster.model import UNREACHABLE_LISTENERS
from ktui.adapters.common.address_advice import advertised_address_advice
from ktui.adapters.common.errors import (
    AdapterError,
    AdvertisedAddressError,
    AuthenticationError,
    ClusterMismatchError,
    ConnectError,
    FailureKind,
)
from ktui.adapters.polling.mode_and_log_dirs import ModePoller
from ktui.adapters.polling.poller import QUICK_TIMEOUT_S, Poller, PollState

PERIOD_S: Final = 1.0
PROBE_PERIOD_S: Final = 5.0
SPREAD_S: Final = 0.5
"""The time within which all connection attempts of one probe start."""
_WRONG_LISTENER_KINDS: Final = (
    FailureKind.SASL,
    FailureKind.SERVER_CERTIFICATE,
    FailureKind.SERVICE_PRINCIPAL,
)
"""The authentication failures that a wrong advertised host name or port can cause."""


class _NoLongerReachableError(AdapterError):
    """Raised if advertised addresses fail that have worked before."""

    kind = FailureKind.WAS_REACHABLE


class AdvertisedPoller(Poller):
    """A poller that reports a fault if no broker is reachable at its advertised address.

    It sends nothing while some broker responds to `ModePoller`, whose timeout is too short to prove that none
    does.
    """

    what, where = UNREACHABLE_LISTENERS
    is_vital = True

    def __init__(
        self, state: PollState, versions: ModePoller, bootstrap_error: Callable[[], AdapterError | None]
    ) -> None:
        super().__init__(state)
        self._versions = versions
        self._bootstrap_error = bootstrap_error
        self._has_probed = False
        self._worked: dict[int, object] = {}
        """The advertised address at which each broker last responded."""

    def period_s(self) -> float:
        return PROBE_PERIOD_S if self._has_probed else PERIOD_S

    async def poll(self) -> None:
        """Probe the advertised addresses if only the bootstrap connection works. Raises AdapterError if all fail."""
        await self.state.is_oriented.wait()
        # A probe connects to every broker, so give distant ones the time to finish TLS and SASL first.
        with suppress(TimeoutError):
            async with network_timeout(QUICK_TIMEOUT_S, self.state.pool.network):
                await self._versions.first_round.wait()
        self._worked |= {broker: self.state.pool.address_of(broker) for broker in self._versions.reached}
        self._has_probed = self._needs_probe()
        if not self._has_probed:
            return
        brokers = sorted(self.state.up, key=lambda broker: (not self._has_worked(broker), broker))
        attempts = [partial(self._connect, broker) for broker in brokers]
        try:
            await first_success(
                attempts, AdapterError, stagger_s=SPREAD_S / len(brokers), discard=lambda _: None
            )
        except ExceptionGroup as group:
            # `MismatchPoller` reports addresses that lead to another cluster.
            are_foreign = all(isinstance(error, ClusterMismatchError) for error in group.exceptions)
            if self._needs_probe() and not are_foreign:
                unreachable = self._unreachable_error(brokers, group.exceptions[0])
                raise next(filter(_blames_credentials, group.exceptions), unreachable) from None
        else:
            if self.state.fault_locations(self.what):
                self._versions.hurry()

    def _needs_probe(self) -> bool:
        """Return whether only the bootstrap connection works. A complete outage is reported by `BrokersPoller`."""
        return bool(self.state.up) and self._bootstrap_error() is None and not self._versions.reaches_any

    async def _connect(self, broker: int) -> None:
        """Open a connection to a broker's advertised address, and close it again."""
        connection = await self.state.pool.open(broker, timeout_s=self.state.target.timeout_s)
        connection.abort()

    def _has_worked(self, broker: int) -> bool:
        return broker in self._worked and self._worked[broker] == self.state.pool.address_of(broker)

    def _unreachable_error(self, brokers: list[int], error: Exception) -> AdapterError:
        """Return the fault that names the first broker's unreachable address and the error."""
        address = self.state.pool.address_of(brokers[0])
        detail = error.detail if isinstance(error, ConnectError) else str(error)
        suffix = f"; all {len(brokers)} brokers failed" if len(brokers) > 1 else ""
        if self._has_worked(brokers[0]):
            return _NoLongerReachableError(
                f"broker {brokers[0]} no longer responds at {address} ({detail}){suffix}"
            )
        message = (
            f"broker {brokers[0]} advertises {address}, which is not reachable from here ({detail}){suffix}"
        )
        if isinstance(error, AdvertisedAddressError):
            return AdapterError(f"{message}; {advertised_address_advice(error.address, error.also_at)}")
        return AdapterError(f"{message}; check advertised.listeners")


def _blames_credentials(error: Exception) -> bool:
    """Return whether ktui's credentials have expired or were rejected. The bootstrap connection can outlive them."""
    return isinstance(error, AuthenticationError) or (
        isinstance(error, ConnectError)
        and error.kind.is_authentication
        and error.kind not in _WRONG_LISTENER_KINDS
    )
