"""An in-memory Connect worker with one connector. Its changes call the cluster's `on_change`."""

import json

from ktui.adapters.common.errors import RequestError
from ktui.adapters.common.secret import Secret
from ktui.adapters.common.web_address import WebAddress
from ktui.adapters.connectors.configuration import ConfigSecrets, ConnectorConfig, SettingValidation
from ktui.adapters.connectors.model import Connector, ConnectorTask
from ktui.adapters.connectors.offsets import SourceOffset, offsets_from_json, parse_offsets
from ktui.adapters.connectors.worker import ConnectWorker, config_request_body
from tests.support.clusters.simulated.cluster import SimulatedCluster

_AFTER = {"/pause": "PAUSED", "/stop": "STOPPED", "/offsets": "STOPPED"}


class FakeWorker(ConnectWorker):
    def __init__(self) -> None:
        super().__init__(WebAddress("http://connect:8083"), timeout_s=1)
        self.reset_for(SimulatedCluster(), None)

    def reset_for(self, cluster: SimulatedCluster, state: str | None) -> None:
        """Set the connector's state. None means that the connector does not exist."""
        self._cluster = cluster
        self.sent: list[object] = []
        self._state = state
        self._values = {"connector.class": "S3Sink", "topics": "orders"}
        self._offsets = {each.partition_text: each for each in parse_offsets(["orders:0=42"])}

    @property
    def actual_state(self) -> object:
        """Return all mutable state."""
        return self._state, self._values, {where: each.offset_text for where, each in self._offsets.items()}

    async def cluster_id(self) -> str | None:
        return "cluster-a"

    async def connector(self, name: str) -> Connector:
        if self._state is None:
            raise RequestError(404, "NOT_FOUND", f"There is no connector {name}.")
        tasks = () if self._state == "STOPPED" else (ConnectorTask(0, self._state, "w"),)
        return Connector(name, "sink", self._state, "w", tasks)

    async def configuration(self, name: str) -> ConnectorConfig:
        return ConnectorConfig({key: Secret(value) for key, value in self._values.items()})

    async def declared_passwords(self, values: ConfigSecrets) -> ConnectorConfig:
        return ConnectorConfig()

    async def validate(self, name: str, values: ConfigSecrets) -> tuple[SettingValidation, ...]:
        return ()

    async def offsets(self, name: str) -> tuple[SourceOffset, ...]:
        return tuple(self._offsets.values())

    async def create(self, name: str, values: ConfigSecrets, initial_state: str | None = None) -> None:
        await self.send("POST", name, "/config", config_request_body(values))

    async def send(self, method: str, name: str, action: str = "", sent: Secret | None = None) -> None:
        self.sent.append((method, name, action))
        if self._cluster.on_change is not None:
            self._cluster.on_change()
        body = {} if sent is None else json.loads(sent.reveal())
        if action == "/config":
            self._values = body
        elif action == "/offsets":
            self._offsets |= {each.partition_text: each for each in offsets_from_json(body)} if body else {}
            self._offsets = {} if not body else self._offsets
        is_gone = method == "DELETE" and not action
        self._state = None if is_gone else _AFTER.get(action, "RUNNING")
