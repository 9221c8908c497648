"""A simulated cluster with a compacted topic and its dead letters."""

from ktui.adapters.changes.dlq.selection import SendBack
from ktui.adapters.changes.executor import ChangeExecutor
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.plan import OutcomeState
from tests.adapters.records.reading.batch_builders import SampleRecord, batch
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.support.clusters.simulated.partition import NOW_MS, StoredBatch


class Stage:
    def __init__(self, paths) -> None:
        self.cluster = SimulatedCluster()
        (self.table,) = self.cluster.create("accounts")
        (self.dlq,) = self.cluster.create("dlq")
        self.cluster.configs["accounts"] = {"cleanup.policy": "compact"}
        self.executor = ChangeExecutor(BrokerAdmin(self.cluster.pool), self.cluster.target, paths=paths)

    def write(self, key: bytes, value: bytes | None) -> None:
        self.table.append([(key, value)])

    def fail(self, key: bytes, value: bytes, topic: str = "accounts", at_ms: int = NOW_MS) -> None:
        """Write a record and its dead letter."""
        origin = {"topic": topic, "partition": 0, "offset": self.table.high_watermark}
        headers = [(f"__connect.errors.{name}", str(text).encode()) for name, text in origin.items()]
        at = self.dlq.high_watermark
        data = batch([SampleRecord(at, at_ms, key, value, headers)])
        self.dlq.batches.append(StoredBatch(range(at, at + 1), data, [NOW_MS], NOW_MS, [value]))
        if topic == "accounts":
            self.write(key, value)

    async def plan(self, **options):
        return await self.executor.plan(SendBack("dlq", wait_s=0, without_transactions=True, **options))

    async def send(self, plan, typed="yes") -> tuple[OutcomeState, list[bytes | None]]:
        before = len(self.table.values())
        outcome = await self.executor.apply(plan, typed=typed)
        return outcome.state, self.table.values()[before:]
