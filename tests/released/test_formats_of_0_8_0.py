"""The files whose format 0.8.0 introduced open whole. Never regenerate or edit them to make a test pass.

0.8.0 backed up a compacted topic, and sent two dead letters back in one run, with the profile `dev`.
"""

import shutil
from pathlib import Path
from typing import Final

import pytest

from ktui.adapters.common.addresses import parse_addresses
from ktui.adapters.common.state_directory import default_state_directory
from ktui.adapters.dlq.journal import journal_path, read_journal
from ktui.adapters.dlq.own_runs import covers_all_runs
from ktui.adapters.dlq.receipts import Receipt
from ktui.adapters.topics.backups.file_format import PartitionRange, to_bytes, to_headers
from ktui.adapters.topics.backups.verification import verify_backup
from ktui.tui.profiles.profile import Profile
from ktui.tui.profiles.remembered_clusters import ProfileClusters, clusters_of

BACKUP: Final = Path(__file__).with_name("backup-0.8.0.jsonl.gz")
STATE: Final = Path(__file__).with_name("state-0.8.0")
CLUSTER_ID: Final = "x6YZp-rxQQKCgubVXGBhZw"
DLQ_TOPIC_ID: Final = bytes.fromhex("0524de868ad249088ebb818e64ca4f46")
TARGET_TOPIC_ID: Final = "279bc909090741b5aa6f3f10250bdacd"


@pytest.fixture
def state(tmp_path, monkeypatch) -> Path:
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
    return shutil.copytree(STATE, default_state_directory(), dirs_exist_ok=True)


@pytest.fixture
def journal(state) -> Path:
    return journal_path(state, CLUSTER_ID, "jobs-dlt", DLQ_TOPIC_ID)


async def test_backup_keeps_its_topic_and_group_offsets():
    header = (await verify_backup(BACKUP)).header
    assert (header.ktui_backup, header.cluster_id, header.topic) == (2, CLUSTER_ID, "accounts")
    assert (header.replication_factor, header.partitions) == (2, [PartitionRange(0, 2, 2)] * 2)
    assert header.configs == {"cleanup.policy": "compact"}
    assert header.effective_configs["delete.retention.ms"] == "86400000"
    assert header.groups == {"ledger": {0: 1, 1: 1}}


async def test_backup_keeps_its_records():
    records = [record for block in (await verify_backup(BACKUP)).read_records() for record in block]
    assert {record.timestamp for record in records} == {1799567374621}
    assert [
        (record.partition, record.offset, to_bytes(record.key), to_bytes(record.value), to_headers(record))
        for record in records
    ] == [
        (0, 0, b"a", b"1", ()),
        (0, 1, b"a", b"2", (("source", b"shop"),)),
        (1, 0, b"b", b"\x00\xfe", ()),
        (1, 1, b"c", None, ()),
    ]


def test_send_back_journal_is_found_with_its_targets_and_receipts(journal):
    first = (0, 0, 1799567410420)
    second = (1, 0, 1799567410421)
    sent = read_journal(journal)
    assert (sent.by_target, sent.last) == ({"jobs": {first, second}}, None)
    assert sent.receipt("jobs", first) == Receipt(TARGET_TOPIC_ID, 0, 2, "ef368ccc")
    assert sent.receipt("jobs", second) == Receipt(TARGET_TOPIC_ID, 0, 4, "179760ae")


def test_send_back_producer_covers_only_its_own_run(journal):
    assert covers_all_runs(journal, producer_id=2005, epoch=0)
    assert not covers_all_runs(journal, producer_id=2005, epoch=1)


@pytest.mark.usefixtures("state")
def test_profile_still_knows_its_cluster():
    profile = Profile("dev", parse_addresses("127.0.0.1:26895", "-b"))
    assert clusters_of(profile) == ProfileClusters((CLUSTER_ID,), is_current=True)
