"""Finds the combined nodes that do not vote. DescribeQuorum lists them like any other broker."""

import asyncio
from collections.abc import Mapping
from typing import Final

from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.requests.broker_configs import describe_broker_configs
from ktui.adapters.client.requests.config_values import ConfigValue
from ktui.adapters.cluster.events import QuorumObserved
from ktui.adapters.cluster.model import Quorum
from ktui.adapters.cluster.problems.quorum_replicas import has_vacancy, with_combined_observers
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.polling.poller import QUICK_TIMEOUT_S, Poller, PollState

ROLES: Final = "process.roles"
_PERIOD_S: Final = 5.0


def has_controller_role(configs: Mapping[str, ConfigValue]) -> bool | None:
    """Return whether a broker's configs make it a controller too, or None if they do not say."""
    roles = configs[ROLES].value if ROLES in configs else None
    return "controller" in roles if roles else None


class ControllerRolesPoller(Poller):
    """A poller that reads each observing broker's roles once, and only while a quorum of combined nodes lacks a voter.

    It requires DescribeConfigs on Cluster. Without it, no broker is reported as a controller.
    """

    what = "controller roles"

    def __init__(self, state: PollState) -> None:
        super().__init__(state)
        self._quorum: Quorum | None = None
        self._is_controller: dict[tuple[int, str | None], bool] = {}
        """The roles by node ID and directory ID."""

    def period_s(self) -> float:
        return _PERIOD_S

    def on_quorum(self, quorum: Quorum | None) -> None:
        """Follow the leader's latest response, and poll at once if the voters have changed."""
        if quorum is not None and self._quorum is not None and len(quorum.voters) != len(self._quorum.voters):
            self._is_controller.clear()
            self.hurry()
        self._quorum = quorum

    def with_roles(self, quorum: Quorum) -> Quorum:
        """Return the quorum with the observers marked that are known to be controllers."""
        return with_combined_observers(quorum, {key for key, is_one in self._is_controller.items() if is_one})

    async def poll(self) -> None:
        """Read the roles that are needed and unknown, and report the quorum again if they include a controller."""
        quorum = self._quorum
        up = set(self.state.up)
        if quorum is None or not has_vacancy(quorum) or up.isdisjoint(voter.id for voter in quorum.voters):
            return
        replicas = {(each.id, each.directory_id) for each in quorum.observers if each.id in up}
        found = await asyncio.gather(*(self._read(*each) for each in replicas - self._is_controller.keys()))
        if any(found) and self._quorum is not None:
            self.state.sink([QuorumObserved(self.state.stamp(), self.with_roles(self._quorum))])

    async def _read(self, broker: int, directory_id: str | None) -> bool:
        """Store and return whether a broker is a controller. A broker that fails is tried again later."""
        link = self.state.pool.link(broker, Lane.BULK, timeout_s=QUICK_TIMEOUT_S)
        try:
            configs = await describe_broker_configs(link, broker, keys=(ROLES,))
        except AdapterError:
            return False
        is_controller = self._is_controller[broker, directory_id] = bool(has_controller_role(configs))
        return is_controller
