"""Runs one change through the real executor, admin and client, and injects faults on the way.

Each record's value is a number that identifies it. Backups are read here without ktui's code.
"""

import gzip
import json
import zlib
from collections.abc import Callable, Iterable, Mapping
from pathlib import Path
from typing import Any, Final

from ktui.adapters.changes.change import Change
from ktui.adapters.changes.executor import ChangeExecutor, ChangePaths
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.outdated_plans import as_reviewed
from ktui.adapters.changes.waiting import WaitPolicy
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.common.errors import AdapterError, GuardError, RequestError
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.support.clusters.simulated.partition import SimulatedPartition

ORDERS: Final = (range(9), range(100, 109))
AUDIT: Final = (range(200, 209),)
TOPICS: Final = {"orders": ORDERS, "audit": AUDIT}
"""The initial records of each partition, in batches of three."""
BOOTSTRAP: Final = 2
"""The bootstrap server, which leads partition 1 of `orders`."""
GROUP: Final = "billing"
COMMITTED: Final = {("orders", 0): 2, ("orders", 1): 4, ("audit", 0): 6}
BACKUPS: Final = Path("backups")
"""Like all paths of a scenario, this is relative to the working directory."""
UNREADABLE: Final = ()
"""The partitions of a backup that cannot be decompressed."""

Fault = Callable[[SimulatedCluster], object]
Trigger = Callable[["Scenario"], bool]


class Scenario:
    """A cluster and its faults. Each fault strikes once, before the first request at which its trigger holds."""

    def __init__(self, faults: Mapping[Trigger, Fault]) -> None:
        self.pending = dict(faults)
        self.is_planned = False
        self.requests: list[int] = []
        """The API keys of the requests since planning, including the one that is about to be served."""
        self.cluster = SimulatedCluster()
        self.cluster.properties["log.retention.ms"] = "-1"
        self.cluster.before_request = self._before_request
        self.cluster.groups[GROUP] = dict(COMMITTED)
        for name, partitions in TOPICS.items():
            for log, numbers in zip(self.cluster.create(name, len(partitions)), partitions, strict=True):
                append(log, numbers)

    async def run(self, change: Change) -> tuple[object, str]:
        """Return the outcome's state, the guard, Kafka's error code or the error's class, and the message."""
        self._inject_faults()
        async with self.cluster.connected(BOOTSTRAP):
            return await self._plan_and_apply(change)

    async def _plan_and_apply(self, change: Change) -> tuple[object, str]:
        executor = ChangeExecutor(
            BrokerAdmin(self.cluster.pool),
            self.cluster.target,
            paths=ChangePaths(Path("state/audit.jsonl"), Path("state/deleted-topics")),
            patience=WaitPolicy(poll_s=1),
        )
        try:
            plan = await executor.plan(change)
            self.is_planned = True
            self._inject_faults()
            outcome = await executor.apply(as_reviewed(plan), typed=plan.confirmation.expected)
        except GuardError as error:
            return error.guard, str(error)
        except AdapterError as error:
            return error.code if isinstance(error, RequestError) and error.code else type(error), str(error)
        return outcome.state, outcome.message

    def records(self) -> dict[str, list[list[int]]]:
        return {
            name: [[int(value or b"") for value in log.values()] for log in logs]
            for name, logs in self.cluster.topics.items()
        }

    def _before_request(self, api: int) -> None:
        if self.is_planned:
            self.requests.append(api)
        self._inject_faults()

    def _inject_faults(self) -> None:
        for trigger in [trigger for trigger in self.pending if trigger(self)]:
            self.pending.pop(trigger)(self.cluster)


def append(log: SimulatedPartition, numbers: Iterable[int]) -> None:
    records = [(b"key", b"%d" % number) for number in numbers]
    for start in range(0, len(records), 3):
        log.append(records[start : start + 3])


def backed_up() -> dict[str, list[list[int]]]:
    """Return the records of every file in the backup directory, by names such as `orders` or `orders.incomplete`."""
    found = {}
    for path in BACKUPS.glob("*"):
        name = path.name.rpartition("-")[0] + path.name.partition(".jsonl.gz")[2]
        try:
            header, *records, _ = _read_lines(path)
        except gzip.BadGzipFile, zlib.error:
            found[name] = list(UNREADABLE)
        else:
            indexes = range(len(header["partitions"]))
            found[name] = [[int(one["value"]) for one in records if one["partition"] == n] for n in indexes]
    return found


def _read_lines(path: Path) -> list[Any]:
    return [json.loads(line) for line in gzip.decompress(path.read_bytes()).splitlines()]


def at_start(scenario: Scenario) -> bool:
    return True


def after_plan(scenario: Scenario) -> bool:
    return scenario.is_planned


def before(api: ApiKey) -> Trigger:
    """Strike when the first such request after the plan has been sent, but not yet served."""
    return lambda scenario: api in scenario.requests


def after(api: ApiKey) -> Trigger:
    return lambda scenario: api in scenario.requests[:-1]


def after_requests(api: ApiKey, count: int) -> Trigger:
    return lambda scenario: scenario.requests.count(api) > count


def after_backup(topic: str) -> Trigger:
    return lambda _: any(BACKUPS.glob(f"{topic}-*.gz"))


def after_final_offsets(scenario: Scenario) -> bool:
    """Strike once the offsets that were committed during a backup have been added to its file."""
    return any(_read_lines(path)[-1]["trailer"].get("final_groups") for path in BACKUPS.glob("*.gz"))
