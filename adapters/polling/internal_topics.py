"""Reports internal topics that cannot be created with the brokers that the cluster has."""

from collections.abc import Callable
from math import inf
from time import monotonic
from typing import Final

from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.requests.internal_topics import REPLICATION_SETTINGS, uncreatable_topics
from ktui.adapters.cluster.misreported_brokers import count_possible_brokers
from ktui.adapters.cluster.model import INTERNAL_TOPIC, VERSIONS, ClusterSnapshot, broker_location
from ktui.adapters.common.errors import AdapterError, ConnectError, FailureKind, NoResponseError
from ktui.adapters.polling.poller import QUICK_TIMEOUT_S, Poller, PollState

PERIOD_S: Final = 2.0
RECHECK_S: Final = 600.0
"""The interval between checks. It is long because the settings change only with a restart."""
RECHECK_FAULT_S: Final = 30.0


class InternalTopicsPoller(Poller):
    """A poller that reports missing internal topics that need more brokers than the cluster has.

    It sends a request only when the missing topics or the brokers change, or when the last result is old.
    """

    what = "internal topic settings"

    def __init__(self, state: PollState, snapshot: Callable[[], ClusterSnapshot]) -> None:
        super().__init__(state)
        self._snapshot = snapshot
        self._checked: tuple[list[str], list[int], int, set[str]] | None = None
        self._due_at = -inf
        self.is_on_demand = False
        """Set for commands, which call `check` themselves if they need the result."""

    def period_s(self) -> float:
        return PERIOD_S

    async def poll(self) -> None:
        """Check the internal topics, unless checks run only on demand."""
        if not self.is_on_demand:
            await self.check()

    async def check(self) -> None:
        """Update the faults for internal topics that cannot be created.

        A principal that may not read the brokers' settings gets no faults.
        """
        snapshot = self._snapshot()
        up = self.state.up
        if not snapshot.is_loaded or not up:
            return
        missing = [name for name in REPLICATION_SETTINGS if snapshot.topics.get(name) is None]
        # Brokers that are down count: they are a problem of their own, and no reason to lower a setting.
        count = max(len(up), count_possible_brokers(snapshot))
        silent = set(self.state.fault_locations(VERSIONS))
        if (missing, up, count, silent) == self._checked and monotonic() < self._due_at:
            return
        self._checked = missing, up, count, silent
        try:
            reasons = await self._fetch_reasons(missing, count, silent) if missing else {}
        except ConnectError, NoResponseError:
            self._due_at = monotonic() + RECHECK_FAULT_S
            return
        except AdapterError:
            reasons = {}
        self._due_at = monotonic() + (RECHECK_FAULT_S if reasons else RECHECK_S)
        for topic, reason in reasons.items():
            self.state.set_fault(INTERNAL_TOPIC, topic, reason, kind=FailureKind.OTHER)
        self.state.clear_faults_except(INTERNAL_TOPIC, reasons)

    async def _fetch_reasons(self, missing: list[str], count: int, silent: set[str]) -> dict[str, str]:
        """Return why each missing internal topic cannot be created with `count` brokers, by topic name."""
        broker = min(
            self.state.nearest_first(self.state.up),
            key=lambda broker_id: broker_location(broker_id) in silent,
        )
        link = self.state.pool.link(broker, Lane.READ, timeout_s=QUICK_TIMEOUT_S)
        return await uncreatable_topics(link, broker, count, missing)
