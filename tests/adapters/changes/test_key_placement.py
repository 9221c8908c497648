"""How `produce` chooses a partitioner, and when it warns that keys will be missed."""

from __future__ import annotations

from collections.abc import Callable
from zlib import crc32

import pytest

from ktui.adapters.changes.operations.produce import Produce
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.records.writing.new_records import NewRecord
from tests.adapters.changes.audit_lines import Make
from tests.adapters.changes.examples import Given
from tests.adapters.changes.fake_admin import FakeAdmin
from tests.adapters.changes.in_memory_dead_letters import InMemoryDeadLetters
from tests.adapters.changes.keyed_records import KEYS, fill, java


def tombstones(partitioner: str | None = None) -> Produce:
    return Produce("users", Given(*(NewRecord(None, key) for key in KEYS)), partitioner=partitioner)


@pytest.mark.parametrize(
    ("place", "advice"),
    [
        (crc32, "--partitioner crc32"),
        (lambda key: java(key) % 4, "have been added"),
        (len, "No known partitioner"),
    ],
)
async def test_produce_plan_warns_if_existing_keys_would_go_to_different_partitions(
    admin: FakeAdmin, operator_of: Make, place: Callable[[bytes], int], advice: str
) -> None:
    fill(admin, place)
    (warning,) = (await operator_of().plan(tombstones())).warnings
    assert f"{sum(place(key) % 6 != java(key) % 6 for key in KEYS)} of 30" in warning
    assert advice in warning


@pytest.mark.parametrize("partitioner", ["auto", "crc32"])
async def test_produce_uses_the_crc32_partitioner_when_it_is_specified_or_auto_detected(
    admin: FakeAdmin, operator_of: Make, partitioner: str
) -> None:
    fill(admin, crc32)
    executor = operator_of()
    plan = await executor.plan(tombstones(partitioner))
    await executor.apply(plan)
    assert plan.warnings == ()
    assert [record.partition for record in admin.writer_made.stored] == [crc32(key) % 6 for key in KEYS]


async def test_produce_plan_skips_the_partitioner_check_if_the_topic_is_not_compacted(
    admin: FakeAdmin, operator_of: Make
) -> None:
    fill(admin, crc32, "delete")
    assert (await operator_of().plan(tombstones())).warnings == ()
    assert [api for api, _ in admin.link.sent] == [ApiKey.DESCRIBE_CONFIGS]


async def test_auto_partitioner_assumes_murmur2_with_a_warning_if_the_topic_is_empty(
    admin: FakeAdmin, operator_of: Make
) -> None:
    fill(admin, crc32, keys=0)
    assert "Assuming murmur2" in (await operator_of().plan(tombstones("auto"))).warnings[0]


async def test_produce_plan_detects_a_partitioner_mismatch_even_if_one_partition_is_offline(
    admin: FakeAdmin, operator_of: Make
) -> None:
    fill(admin, crc32)
    admin.put("users", ((1,),) * 6, topic_id=admin.topics["users"].id, leaderless=(2,))
    assert "--partitioner crc32" in (await operator_of().plan(tombstones())).warnings[-1]


async def test_produce_requires_read_permission_only_with_the_auto_partitioner(
    admin: FakeAdmin, operator_of: Make
) -> None:
    fill(admin, crc32)
    admin.link.set_handler(ApiKey.FETCH, lambda _: {"error_code": ErrorCode.TOPIC_AUTHORIZATION_FAILED})
    executor = operator_of()
    plan = await executor.plan(tombstones())
    assert "could not be read" in plan.warnings[0]
    assert (await executor.apply(plan)).is_done
    with pytest.raises(ConfigError, match="requires Read"):
        await executor.plan(tombstones("auto"))


@pytest.mark.parametrize(("longs", "texts", "warnings"), [(9, 0, 1), (9, 1, 1), (1, 9, 0), (0, 0, 0)])
async def test_produce_plan_warns_if_a_number_is_written_as_text_among_binary_keys(
    admin: FakeAdmin, operator_of: Make, longs: int, texts: int, warnings: int
) -> None:
    logs = InMemoryDeadLetters(admin)
    logs.make("users", 1)
    for key in (*(number.to_bytes(8) for number in range(longs)), *KEYS[:texts]):
        logs.put(("users", 0), key, b"v")
    plan = await operator_of().plan(Produce("users", Given(NewRecord(b"v", b"7")), typed_key=b"7"))
    assert sum("binary" in warning for warning in plan.warnings) == warnings
