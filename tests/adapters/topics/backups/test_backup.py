"""Backups under the faults that real brokers and disks do not produce on demand."""

import asyncio
import errno
import os
import shutil
from collections.abc import Callable
from pathlib import Path
from types import SimpleNamespace
from typing import Any
from unittest.mock import AsyncMock, Mock

import pytest

from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.common.errors import AdapterError, ConfigError, GuardError, NotSupportedError
from ktui.adapters.common.masking import MaskRule
from ktui.adapters.topics.backups import backup, file_writer
from ktui.adapters.topics.backups.backup import BackupOptions, BackupResult, back_up_topic
from ktui.adapters.topics.backups.file_format import to_bytes
from ktui.adapters.topics.backups.final_offsets import save_final_offsets
from ktui.adapters.topics.backups.group_offsets import TopicGroups
from ktui.adapters.topics.backups.verification import verify_backup
from tests.support.clusters.simulated.partition import StoredBatch
from tests.support.clusters.simulated.presets import TwoBrokerCluster, partly_deleted_remote_segment


@pytest.fixture
def cluster(monkeypatch: pytest.MonkeyPatch) -> TwoBrokerCluster:
    monkeypatch.setattr(KafkaClient, "topic_configs", AsyncMock(return_value={}))
    made = TwoBrokerCluster()
    (log,) = made.create("orders")
    for value in (b"a", b"b", b"c"):
        log.append([(None, value)])
    return made


@pytest.fixture
def path(tmp_path: Path) -> Path:
    (tmp_path / "backups").mkdir()
    return tmp_path / "backups" / "orders.gz"


async def take_backup(
    cluster: TwoBrokerCluster,
    path: Path,
    progress: Callable[[], Any] = lambda: None,
    size: int = 0,
    **options: Any,
) -> BackupResult:
    topic = await cluster.client.describe_topic("orders")
    assert topic is not None
    return await back_up_topic(
        cluster.client,
        topic,
        BackupOptions(path, 0.5, **options),
        topic_bytes=size,
        progress=lambda *_: progress(),
    )


async def values(result: BackupResult) -> list[bytes | None]:
    return [
        to_bytes(one.value) for block in (await verify_backup(result.path)).read_records() for one in block
    ]


def files(path: Path) -> list[str]:
    return [one.name for one in path.parent.iterdir()]


def compact_unread(log, key: bytes, value: bytes) -> None:
    """Replace the last batch, which holds this key, by a newer one."""
    log.batches[-1] = StoredBatch(log.batches[-1].offsets, b"")
    log.append([(key, value)])


def before_fetches(cluster: TwoBrokerCluster, action: Callable[[], Any], count: int) -> None:
    def act() -> None:
        action()
        if count > 1:
            before_fetches(cluster, action, count - 1)

    cluster.on_next_fetch = act


@pytest.mark.slow
@pytest.mark.parametrize("updates", [1, 3])
async def test_backup_holds_a_key_that_is_updated_and_compacted_while_it_runs(cluster, path, updates) -> None:
    (log,) = cluster.topics["orders"]
    log.append([(b"key", b"old")])
    before_fetches(cluster, lambda: compact_unread(log, b"key", b"new"), updates)
    result = await take_backup(cluster, path)
    assert (result.is_complete, await values(result)) == (True, [b"a", b"b", b"c", b"new"])
    assert (await verify_backup(path)).header.partitions[0].end == log.high_watermark


@pytest.mark.slow
@pytest.mark.parametrize(("has_hole", "saved"), [(False, 3), (True, 5)])
async def test_backup_of_a_busy_topic_takes_at_most_one_more_pass(cluster, path, has_hole, saved) -> None:
    (log,) = cluster.topics["orders"]
    if has_hole:
        log.batches[0] = StoredBatch(log.batches[0].offsets, b"")
        log.append([(None, b"d")])
        log.append([(None, b"e")])
    before_fetches(cluster, lambda: log.append([(b"key", b"later")]), 100)
    result = await take_backup(cluster, path)
    assert (result.is_complete, len(await values(result))) == (True, saved)


@pytest.mark.slow
async def test_backup_is_incomplete_if_compaction_keeps_outrunning_it(cluster, path) -> None:
    (log,) = cluster.topics["orders"]
    before_fetches(cluster, lambda: compact_unread(log, b"key", b"new"), 100)
    result = await take_backup(cluster, path)
    assert (result.is_complete, files(path)) == (False, [f"{path.name}.incomplete"])
    assert "keys may be missing" in result.trailer.gaps[0].reason


@pytest.mark.slow
async def test_backup_is_complete_even_if_compaction_removed_the_last_offsets_of_each_partition(
    cluster: TwoBrokerCluster, path: Path
) -> None:
    for index, log in enumerate(cluster.create("orders", 40)):
        log.append([(None, bytes([index]))])
        log.append_gap(5)
    result = await take_backup(cluster, path)
    assert (result.is_complete, result.trailer.records) == (True, [1] * 40)
    assert (files(path), result.path.stat().st_mode & 0o777) == ([path.name], 0o600)


@pytest.mark.slow
async def test_a_failure_to_list_groups_is_recorded_in_the_backup(
    cluster: TwoBrokerCluster, path: Path
) -> None:
    cluster.disable(ApiKey.LIST_GROUPS)
    assert len((await take_backup(cluster, path)).header.group_errors) == 2


@pytest.mark.slow
async def test_backup_reports_a_corrupt_batch_as_an_offset_gap(cluster: TwoBrokerCluster, path: Path) -> None:
    batches = cluster.topics["orders"][0].batches
    batches[1] = batches[1]._replace(data=batches[1].data[:-2] + b"x\0")
    result = await take_backup(cluster, path)
    assert [(gap.start, gap.end) for gap in result.trailer.gaps] == [(1, 2)]
    assert (await values(result), files(path)) == ([b"a", b"c"], ["orders.gz.incomplete"])


@pytest.mark.slow
async def test_backup_reports_an_offset_gap_if_corruption_sets_the_control_bit_of_a_batch(
    cluster: TwoBrokerCluster, path: Path
) -> None:
    batches = cluster.topics["orders"][0].batches
    data = bytearray(batches[1].data)
    data[22] |= 0x20  # The control bit of the batch's attributes.
    batches[1] = batches[1]._replace(data=bytes(data))
    result = await take_backup(cluster, path)
    assert [(gap.start, gap.end) for gap in result.trailer.gaps] == [(1, 2)]


@pytest.mark.slow
async def test_backup_omits_aborted_records_and_transaction_markers(
    cluster: TwoBrokerCluster, path: Path
) -> None:
    (log,) = cluster.topics["orders"]
    log.begin_transaction()
    log.end_transaction(commit=False)
    result = await take_backup(cluster, path)
    assert (result.is_complete, await values(result)) == (True, [b"a", b"b", b"c"])


@pytest.mark.slow
async def test_backup_waits_for_an_open_transaction_to_commit_and_includes_its_records(
    cluster: TwoBrokerCluster, path: Path
) -> None:
    (log,) = cluster.topics["orders"]
    log.begin_transaction(value=b"d")
    asyncio.get_running_loop().call_later(0.1, lambda: log.end_transaction(commit=True))
    result = await take_backup(cluster, path)
    assert (result.is_complete, (await values(result))[-1]) == (True, b"d")


@pytest.mark.slow
async def test_backup_fails_before_fetching_if_the_topic_is_larger_than_the_free_disk_space(
    cluster: TwoBrokerCluster, path: Path
) -> None:
    with pytest.raises(ConfigError, match="--skip-space-check"):
        await take_backup(cluster, path, size=1 << 60)
    assert (cluster.fetches, files(path)) == ([], [])
    assert (await take_backup(cluster, path, size=1 << 60, checks_space=False)).is_complete


@pytest.mark.parametrize(
    "fault",
    [
        (shutil, "disk_usage", lambda _: SimpleNamespace(free=1)),
        (os, "fsync", Mock(side_effect=OSError(errno.ENOSPC, "No space left on device"))),
    ],
)
async def test_backup_leaves_no_file_when_the_disk_is_full(
    cluster: TwoBrokerCluster, path: Path, monkeypatch: pytest.MonkeyPatch, fault: tuple[Any, str, Any]
) -> None:
    with pytest.raises(ConfigError, match="space"):
        await take_backup(cluster, path, lambda: monkeypatch.setattr(*fault))
    assert files(path) == []


async def test_cancelled_backup_leaves_no_file(cluster: TwoBrokerCluster, path: Path) -> None:
    task = asyncio.create_task(take_backup(cluster, path))
    cluster.on_next_fetch = Mock(side_effect=task.cancel)
    await asyncio.wait([task])
    assert (task.cancelled(), files(path)) == (True, [])


@pytest.mark.slow
@pytest.mark.parametrize("has_hard_links", [True, False])
async def test_backup_fails_instead_of_overwriting_a_file_that_appears_during_the_backup(
    cluster: TwoBrokerCluster, path: Path, monkeypatch: pytest.MonkeyPatch, has_hard_links: bool
) -> None:
    if not has_hard_links:
        monkeypatch.setattr(os, "link", Mock(side_effect=PermissionError))
    with pytest.raises(ConfigError, match="exists"):
        await take_backup(cluster, path, lambda: path.write_text("theirs"))
    assert (await asyncio.to_thread(path.read_text), files(path)) == ("theirs", [path.name])
    assert await values(await take_backup(cluster, path.with_name("other"))) == [b"a", b"b", b"c"]


async def test_backup_is_refused_if_the_topic_has_masked_fields(
    cluster: TwoBrokerCluster, path: Path
) -> None:
    with pytest.raises(GuardError, match="masks"):
        await take_backup(cluster, path, mask_rules=(MaskRule("ORD*", ".card"),))
    assert files(path) == []


@pytest.mark.slow
async def test_backup_fails_if_a_record_exceeds_the_line_size_limit_of_the_file_format(
    cluster: TwoBrokerCluster, path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(file_writer, "MAX_LINE_BYTES", 3_000)
    cluster.topics["orders"][0].append([(None, bytes(2_000))])
    assert (await values(await take_backup(cluster, path)))[-1] == bytes(2_000)
    cluster.topics["orders"][0].append([(None, bytes(3_000))])
    with pytest.raises(NotSupportedError, match="offset 4"):
        await take_backup(cluster, path.with_name("other"))
    assert files(path) == [path.name]


@pytest.mark.slow
@pytest.mark.parametrize("new_values", [[], [b"x", b"y", b"z"]])
async def test_backup_fails_if_the_topic_is_recreated_midway_on_a_cluster_without_topic_ids(
    cluster: TwoBrokerCluster, path: Path, new_values: list[bytes]
) -> None:
    def recreate() -> None:
        (log,) = cluster.create("orders")
        for value in new_values:
            log.append([(None, value)])

    cluster.disable_topic_ids()
    assert (await take_backup(cluster, path)).is_complete
    with pytest.raises(AdapterError, match="recreated"):
        await take_backup(cluster, path.with_name("other"), recreate)
    assert files(path) == [path.name]


@pytest.mark.slow
async def test_newer_group_offsets_can_be_merged_into_a_finished_backup(
    cluster: TwoBrokerCluster, path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    earlier = TopicGroups({"stopped": {0: 1}, "moving": {0: 1}, "unread": {0: 2}}, active=["stopped"])
    monkeypatch.setattr(backup, "read_topic_groups", AsyncMock(return_value=earlier))
    result = await take_backup(cluster, path)
    assert [note.rpartition(": ")[2] for note in result.trailer.notes] == ["stopped."]
    await save_final_offsets(result, TopicGroups({"stopped": {0: 1}, "moving": {0: 3}, "new": {0: 0}}))
    saved = await verify_backup(path)
    assert saved.header.groups == {"stopped": {0: 1}, "moving": {0: 3}, "new": {0: 0}, "unread": {0: 2}}
    assert [note.rpartition(": ")[2] for note in saved.trailer.notes] == ["moving, new."]
    assert await values(result) == [b"a", b"b", b"c"]


@pytest.mark.slow
async def test_backup_keeps_the_records_read_before_the_topic_was_deleted(
    cluster: TwoBrokerCluster, path: Path
) -> None:
    for log in cluster.create("orders", 17):  # One more than a fetch covers.
        log.append([(None, b"a")])

    def delete() -> None:
        cluster.topics.clear()
        cluster.topic_ids.clear()

    result = await take_backup(cluster, path, delete)
    assert (result.is_complete, files(path)) == (False, [f"{path.name}.incomplete"])
    assert [(gap.partition, gap.start, gap.end) for gap in result.trailer.gaps] == [(16, 0, 1)]
    assert await values(result) == [b"a"] * 16


@pytest.mark.slow
@pytest.mark.parametrize(
    ("has_plain_record", "needs_open", "is_complete"),
    [(False, False, True), (True, False, False), (False, True, False)],
)
async def test_records_of_an_open_transaction_are_missing_only_from_a_backup_before_a_deletion(
    cluster: TwoBrokerCluster, path: Path, has_plain_record: bool, needs_open: bool, is_complete: bool
) -> None:
    (log,) = cluster.topics["orders"]
    log.begin_transaction()
    if has_plain_record:
        log.append([(None, b"d")])
    result = await take_backup(cluster, path, needs_open_transactions=needs_open)
    assert (result.is_complete, await values(result)) == (is_complete, [b"a", b"b", b"c"])


async def test_backup_from_a_time_holds_the_records_after_a_partly_deleted_remote_segment(
    cluster, path
) -> None:
    partly_deleted_remote_segment(*cluster.create("orders"))
    assert len(await values(await take_backup(cluster, path, from_ms=500))) == 3
