"""A cluster behind port forwards that can be wrong."""

import asyncio

from ktui.adapters.changes.executor import ChangeExecutor
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.operations.delete_topics import DeleteTopics
from ktui.adapters.changes.topic_spec import DeleteTopic
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.common.errors import ConnectionLostError, GuardError
from tests.support.clusters.simulated.cluster import SimulatedCluster


class Forwarded(SimulatedCluster):
    """Addresses can lead to other brokers, and each broker describes only its own configs."""

    def __init__(self) -> None:
        super().__init__()
        self.routes: dict[int, int] = {}
        self.ports: dict[int, int] = {}
        self.probes = 0
        self.probe_fault: str | None = None

    async def _reply(self, broker, frame):
        return await super()._reply(self.routes.get(broker, broker), frame)

    def _metadata(self, call):
        values = super()._metadata(call)
        moved = [
            {**each, "port": self.ports.get(each["node_id"], each["port"])} for each in values["brokers"]
        ]
        return {**values, "brokers": moved}

    async def respond(self, broker, api, request, timeout_s):
        if api != ApiKey.DESCRIBE_CONFIGS or request.resources[0].configuration_keys != ("broker.id",):
            return await super().respond(broker, api, request, timeout_s)
        self.probes += 1
        if self.probe_fault == "dropped":
            raise ConnectionLostError("dropped")
        await asyncio.sleep(4 if self.probe_fault == "slow" else 0)
        name = request.resources[0].resource_name
        code = 0 if name == str(broker) else ErrorCode.INVALID_REQUEST
        code = ErrorCode.CLUSTER_AUTHORIZATION_FAILED if self.probe_fault == "denied" else code
        return {"results": [{"error_code": code, "resource_type": 4, "resource_name": name, "configs": []}]}

    async def delete_with_backup(self, directory, *names: str) -> str:
        """Delete topics with a backup, and return the refusal, if any."""
        executor = ChangeExecutor(BrokerAdmin(self.pool), self.target)
        each = tuple(DeleteTopic(name, backup_directory=directory) for name in names)
        plan = await executor.plan(each[0] if len(each) == 1 else DeleteTopics(each))
        try:
            await executor.apply(plan, typed=plan.confirmation.expected)
        except GuardError as error:
            return str(error)
        return ""
