"""`produce` stops before it writes a number as text to a topic of binary keys."""

import pytest

from ktui.adapters.changes.executor import ChangeExecutor
from ktui.adapters.changes.harms import HarmKind
from ktui.adapters.changes.operations.produce import Produce
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.errors import GuardError
from ktui.adapters.records.writing.new_records import NewRecord
from tests.adapters.changes.examples import Given
from tests.adapters.changes.keyed_records import java
from tests.support.clusters.simulated.cluster import SimulatedCluster


def users(partitions: int = 3, policy: str = "delete", longs: int = 30, texts: int = 0) -> SimulatedCluster:
    cluster = SimulatedCluster()
    logs = cluster.create("users", partitions)
    cluster.configs["users"]["cleanup.policy"] = policy
    for key in (*(n.to_bytes(8) for n in range(longs)), *(b"%d" % n for n in range(texts))):
        logs[java(key) % partitions].append([(key, b"old")])
    return cluster


async def write(cluster: SimulatedCluster, paths, value: bytes | None = b"new", **options) -> bool:
    """Produce a record with the key 1007, and return whether it was written."""
    executor = ChangeExecutor(cluster.admin, cluster.target, paths=paths)
    change = Produce("users", Given(NewRecord(value, b"1007")), **{"has_text_keys": True, **options})
    await executor.apply(await executor.plan(change))
    return any(record.key == b"1007" for record in cluster.read("users"))


@pytest.mark.parametrize(
    ("partitions", "policy", "value", "texts"),
    [(3, "delete", b"new", 0), (3, "delete", b"new", 1), (1, "compact", b"new", 0), (1, "delete", None, 0)],
)
async def test_number_among_binary_keys_is_a_harm(paths, partitions, policy, value, texts) -> None:
    cluster = users(partitions, policy, texts=texts)
    with pytest.raises(GuardError, match="--confirm users"):
        await write(cluster, paths, value)
    assert {record.value for record in cluster.read("users")} == {b"old"}


async def test_confirmed_number_is_written(paths) -> None:
    async def confirm(harms, confirmation) -> str:
        return "users"

    assert await write(users(), paths, ask=confirm)


@pytest.mark.parametrize(("longs", "texts"), [(0, 0), (0, 30), (20, 10)])
async def test_empty_text_or_mixed_topic_accepts_a_number(paths, longs, texts) -> None:
    assert await write(users(policy="compact", longs=longs, texts=texts), paths)


async def test_copied_key_is_written_as_it_is(paths) -> None:
    assert await write(users(), paths, has_text_keys=False)


async def test_value_for_one_uncompacted_partition_costs_no_sample(paths) -> None:
    cluster = users(1)
    assert await write(cluster, paths)
    assert cluster.fetches == []


async def test_dry_run_lists_the_harm(paths) -> None:
    executor = ChangeExecutor(users().admin, ConnectionConfig(is_dry_run=True), paths=paths)
    plan = await executor.plan(Produce("users", Given(), typed_key=b"1007", has_text_keys=True))
    assert [harm.kind for harm in plan.harms] == [HarmKind.WRITE_MALFORMED_RECORDS]
