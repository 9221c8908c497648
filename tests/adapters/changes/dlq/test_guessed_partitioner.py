"""A few hot keys at the end of a target must not make `--to` guess its partitioner."""

from zlib import crc32

import pytest

from ktui.adapters.changes.dlq import targets
from ktui.adapters.changes.dlq.selection import SendBack
from ktui.adapters.changes.executor import ChangeExecutor
from ktui.adapters.changes.harms import HarmKind
from tests.adapters.changes.keyed_records import KEYS, java
from tests.adapters.records.reading.batch_builders import SampleRecord, batch
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.support.clusters.simulated.partition import NOW_MS

pytestmark = pytest.mark.slow

MISPLACED = next(key for key in KEYS if crc32(key) % 3 != java(key) % 3)


def with_hot_keys(policy: str, older: list[bytes]) -> SimulatedCluster:
    """Return a topic that librdkafka wrote, whose newest keys would fit Java's partitioner too."""
    cluster = SimulatedCluster()
    logs = cluster.create("users", 3)
    cluster.configs["users"]["cleanup.policy"] = policy
    for key in older:
        logs[crc32(key) % 3].append([(key, b"old")], timestamp=1)
    candidates = [b"hot-%d" % number for number in range(100)]
    for index, log in enumerate(logs):
        hot = next(key for key in candidates if crc32(key) % 3 == java(key) % 3 == index)
        log.append([(hot, b"old")] * 40)
    cluster.create("dlq")[0].append([(MISPLACED, b"again")])
    return cluster


async def test_older_keys_decide_the_partitioner(paths) -> None:
    cluster = with_hot_keys("delete", list(KEYS))
    executor = ChangeExecutor(cluster.admin, cluster.target, paths=paths)
    await executor.apply(await executor.plan(SendBack("dlq", to="users", wait_s=0)), typed="yes")
    assert b"again" in cluster.topics["users"][crc32(MISPLACED) % 3].values()


async def test_newer_value_is_found_in_the_partition_that_the_older_keys_show(paths) -> None:
    cluster = with_hot_keys("compact", list(KEYS))
    plan = await ChangeExecutor(cluster.admin, cluster.target, paths=paths).plan(SendBack("dlq", to="users"))
    assert "Skipped to keep newer values: 0:0." in plan.warnings


@pytest.mark.parametrize(
    ("policy", "older", "partitioner", "harms"),
    [
        ("compact", KEYS, None, [HarmKind.MISPLACE_KEYS]),
        ("compact", KEYS, "crc32", []),
        ("compact", (), None, []),
        ("delete", KEYS, None, []),
    ],
)
async def test_guess_is_a_harm_only_if_a_compacted_target_may_have_the_key_elsewhere(
    paths, monkeypatch, policy, older, partitioner, harms
) -> None:
    monkeypatch.setattr(targets, "_DEEP_SAMPLE_SIZE", 40)
    cluster = with_hot_keys(policy, list(older))
    executor = ChangeExecutor(cluster.admin, cluster.target, paths=paths)
    plan = await executor.plan(SendBack("dlq", to="users", partitioner=partitioner))
    assert [harm.kind for harm in plan.harms] == harms


async def test_small_compacted_target_is_no_harm_if_only_later_dead_letters_need_a_guess(paths) -> None:
    cluster = with_hot_keys("compact", [])
    origin = [("__connect.errors.topic", b"users"), ("__connect.errors.partition", b"0"),
              ("__connect.errors.offset", b"0")]  # fmt: skip
    (dlq,) = cluster.create("mixed")
    dlq.append_encoded(batch([SampleRecord(0, NOW_MS, b"first", b"again", origin)]))
    dlq.append([(MISPLACED, b"again")])
    executor = ChangeExecutor(cluster.admin, cluster.target, paths=paths)
    plan = await executor.plan(SendBack("mixed", to="users"))
    assert (plan.change.choice.guessed["users"], plan.harms) == (1, ())


async def test_older_keys_decide_the_partitioner_even_if_the_first_dead_letter_has_no_key(paths) -> None:
    cluster = with_hot_keys("delete", list(KEYS))
    cluster.create("mixed")[0].append([(None, b"first"), (MISPLACED, b"again")])
    executor = ChangeExecutor(cluster.admin, cluster.target, paths=paths)
    await executor.apply(await executor.plan(SendBack("mixed", to="users", wait_s=0)), typed="yes")
    assert b"again" in cluster.topics["users"][crc32(MISPLACED) % 3].values()


@pytest.mark.parametrize(
    ("value", "partitioner", "harms"),
    [(None, None, [HarmKind.MISPLACE_KEYS]), (None, "crc32", []), (b"again", None, [])],
)
async def test_tombstone_for_an_unreadable_target_needs_a_partitioner(
    paths, value, partitioner, harms
) -> None:
    cluster = with_hot_keys("delete", list(KEYS))
    cluster.denied.add("users")
    cluster.create("erasures")[0].append([(b"first", b"again"), (MISPLACED, value)])
    executor = ChangeExecutor(cluster.admin, cluster.target, paths=paths)
    plan = await executor.plan(SendBack("erasures", to="users", partitioner=partitioner))
    assert [harm.kind for harm in plan.harms] == harms
