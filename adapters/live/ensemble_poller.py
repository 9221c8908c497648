"""Polls each server of the ZooKeeper ensemble, because a session works until the majority is gone."""

from typing import Final

from ktui.adapters.cluster.model import ZOOKEEPER_SERVER, Mode
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.formats import counted
from ktui.adapters.polling.poller import Poller, PollState
from ktui.adapters.zookeeper.ensemble_health import OBSERVER, DegradedEnsemble, assess_ensemble
from ktui.adapters.zookeeper.source import ZooKeeperSource

_PERIOD_S: Final = 30.0
_DEGRADED_PERIOD_S: Final = 5.0


class EnsemblePoller(Poller):
    """A poller that reports the voters that do not serve. The fault is urgent if no further voter may fail."""

    what = ZOOKEEPER_SERVER

    def __init__(self, state: PollState, zookeeper: ZooKeeperSource) -> None:
        super().__init__(state)
        self._zookeeper = zookeeper
        self._observers: set[Address] = set()
        """The servers that were observers when they last responded."""
        self._is_complete = False

    def period_s(self) -> float:
        return _PERIOD_S if self._is_complete else _DEGRADED_PERIOD_S

    async def poll(self) -> None:
        self._is_complete = False
        zookeeper = self._zookeeper
        if self.state.mode is Mode.KRAFT:
            self._report(None)
        elif zookeeper.has_read_members and zookeeper.last_error() is None:
            self._report(await self._assess())

    async def _assess(self) -> DegradedEnsemble | None:
        servers = await self._zookeeper.server_statuses()
        self._observers -= {server.address for server in servers if server.is_serving}
        self._observers |= {server.address for server in servers if server.detail == OBSERVER}
        if all(server.is_serving is not False for server in servers):
            return None
        return assess_ensemble(servers, await self._zookeeper.count_voters(), self._observers)

    def _report(self, ensemble: DegradedEnsemble | None) -> None:
        self._is_complete = ensemble is None
        if ensemble is None:
            self.state.clear_faults_except(self.what, ())
            return
        self.state.clear_faults_except(self.what, [str(server.address) for server in ensemble.failing])
        for server in ensemble.failing:
            reason = f"{server.detail}; {_describe_tolerance(ensemble)}"
            self.state.set_fault(self.what, str(server.address), reason, is_urgent=ensemble.may_fail == 0)


def _describe_tolerance(ensemble: DegradedEnsemble) -> str:
    if ensemble.may_fail < 0:
        return "the ensemble has a majority, so check the network path from this machine"
    if ensemble.may_fail:
        return f"the ensemble can survive {counted(ensemble.may_fail, 'more failure')}"
    return f"if it is down, one more failure leaves the {ensemble.voters} servers without a majority"
