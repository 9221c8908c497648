"""The harmful changes that write, copy or delete records."""

import gzip
import time
from dataclasses import replace
from typing import Final
from uuid import uuid4
from zlib import crc32

from ktui.adapters.changes.change import Change
from ktui.adapters.changes.dlq.selection import SendBack
from ktui.adapters.changes.executor import ChangeExecutor, ChangePaths
from ktui.adapters.changes.harms import HarmKind
from ktui.adapters.changes.operations.produce import Produce
from ktui.adapters.changes.restores.request import RestoreTopic
from ktui.adapters.changes.topic_spec import CreateTopic, DeleteTopic
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.records.writing.new_records import NewRecord
from tests.adapters.changes.examples import Given
from tests.adapters.changes.keyed_records import fill
from tests.adapters.changes.unmeasured.row import Row, Stage
from tests.adapters.records.reading.batch_builders import SampleRecord, batch
from tests.support.backups import stored, write_backup
from tests.support.clusters.simulated.configs import DAY_MS


def harmed_by_a_write(stage: Stage) -> None:
    """Count only records as harm, and not the requests that prepare a producer."""
    stage.is_harmed = lambda: stage.cluster.count(ApiKey.PRODUCE) > 0


def produce_expired(stage: Stage) -> Change:
    harmed_by_a_write(stage)
    stage.cluster.create("users")
    at_ms = int(time.time() * 1000) - (8 if stage.is_harmful else 1) * DAY_MS
    return Produce("users", Given(NewRecord(b"v", timestamp_ms=at_ms)))


def produce_tombstone(stage: Stage) -> Change:
    harmed_by_a_write(stage)
    fill(stage.cluster, lambda key: crc32(b"salt" + key) // 7)
    return Produce("users", Given(NewRecord(None, b"gone", partition=None if stage.is_harmful else 1)))


def produce_text_key(stage: Stage) -> Change:
    harmed_by_a_write(stage)
    stage.cluster.create("users")[0].append([(number.to_bytes(8), b"v") for number in range(30)])
    record = NewRecord(None, b"7" if stage.is_harmful else (7).to_bytes(8))
    return Produce("users", Given(record), has_text_keys=stage.is_harmful)


def with_dead_letter(stage: Stage, policy: str) -> None:
    """Create `accounts` with one record, and `dlq` with its dead letter."""
    cluster = stage.cluster
    cluster.cluster_id = uuid4().hex
    at_ms = int(time.time() * 1000) - 3_600_000
    cluster.create("accounts")[0].append([(b"ann", b"10")], timestamp=at_ms)
    cluster.configs["accounts"]["cleanup.policy"] = policy
    origin = {"topic": b"accounts", "partition": b"0", "offset": b"0"}
    headers = [(f"__connect.errors.{name}", value) for name, value in origin.items()]
    cluster.create("dlq")[0].append_encoded(batch([SampleRecord(0, at_ms, b"ann", b"10", headers)]))


def send_back_older_value(stage: Stage) -> Change:
    harmed_by_a_write(stage)
    with_dead_letter(stage, "compact")
    stage.cluster.topics["accounts"][0].append([(b"ann" if stage.is_harmful else b"bob", b"99")])
    return SendBack("dlq", wait_s=0)


def replace_newer_value(stage: Stage) -> Change:
    return replace(send_back_older_value(stage), replaces_newer=True)


async def send_back_again(stage: Stage) -> Change:
    with_dead_letter(stage, "delete")
    cluster = stage.cluster
    if stage.is_harmful:
        colleague = stage.directory / "colleague"
        executor = ChangeExecutor(
            cluster.admin, cluster.target, paths=ChangePaths(colleague / "audit", colleague)
        )
        await executor.apply(await executor.plan(SendBack("dlq", wait_s=0)), typed="yes")
        cluster.transactions["ktui-send-back-dlq"].started_at = int(time.time())
        cluster.log.clear()
    harmed_by_a_write(stage)
    return SendBack("dlq", wait_s=0)


def delete_after_backup(stage: Stage) -> Change:
    """Delete a topic whose backup is whole unless a read fails."""
    cluster = stage.cluster
    cluster.create("users")[0].append([(b"k", b"v")])
    cluster.configs["users"]["cleanup.policy"] = "compact"

    def is_harmed() -> bool:
        texts = [gzip.decompress(path.read_bytes()) for path in stage.directory.glob("users*.gz")]
        return "users" not in cluster.topics and not any(
            b"compact" in text and b'"v"' in text for text in texts
        )

    stage.is_harmed = is_harmed
    return DeleteTopic("users", backup_directory=stage.directory)


def restore_without_configs(stage: Stage) -> Change:
    stage.directory.mkdir()
    path = write_backup(stage.directory / "file", [stored(0)], configs=None, inherited_configs=None)
    return RestoreTopic(path, "copy", configs={} if stage.is_harmful else {"cleanup.policy": "compact"})


def restore_into_compacted(stage: Stage) -> Change:
    stage.directory.mkdir()
    stage.cluster.create("copy")
    stage.cluster.configs["copy"]["cleanup.policy"] = "compact"
    path = write_backup(stage.directory / "file", [stored(0)], configs=None, inherited_configs=None)
    return RestoreTopic(path, "copy", configs={} if stage.is_harmful else {"cleanup.policy": "compact"})


def restore_expiring(stage: Stage) -> Change:
    """Restore a topic that inherited unlimited retention. An override can keep that."""
    cluster = stage.cluster
    stage.is_harmed = lambda: (
        cluster.count(ApiKey.PRODUCE) > 0 and cluster.configs["copy"].get("retention.ms") != "-1"
    )
    stage.directory.mkdir()
    cluster.properties["log.retention.ms"] = str(DAY_MS if stage.is_harmful else -1)
    inherited = {"cleanup.policy": "delete", "retention.ms": "-1", "retention.bytes": "-1"}
    return RestoreTopic(
        write_backup(stage.directory / "file", [stored(0)], inherited_configs=inherited), "copy"
    )


def create_with_wrong_unit(stage: Stage) -> Change:
    return CreateTopic("orders", 1, 1, {"retention.ms": str(7 if stage.is_harmful else 7 * DAY_MS)})


SEND_BACK: Final = {
    **dict.fromkeys((ApiKey.LIST_OFFSETS, ApiKey.FETCH), "They read the dead letters."),
    **dict.fromkeys((ApiKey.FIND_COORDINATOR, ApiKey.END_TXN), "The records are sent in transactions."),
}
VALIDATION: Final = {
    ApiKey.CREATE_TOPICS: "The request that validates the topic is the one that would create it."
}

RECORD_ROWS: Final = {
    "expired timestamp": Row(produce_expired, HarmKind.LOSE_RECORDS),
    "tombstone for an unknown partitioner": Row(produce_tombstone, HarmKind.MISPLACE_KEYS),
    "number among binary keys": Row(
        produce_text_key,
        HarmKind.WRITE_MALFORMED_RECORDS,
        passes=dict.fromkeys(
            (ApiKey.LIST_OFFSETS, ApiKey.FETCH),
            "A producer without Read cannot sample keys, and numbers are ordinary text keys.",
        ),
    ),
    "older value sent back": Row(send_back_older_value, None, needs=SEND_BACK),
    "newer value replaced": Row(
        replace_newer_value,
        HarmKind.REPLACE_NEWER_VALUES,
        needs=SEND_BACK
        | {ApiKey.DESCRIBE_CONFIGS: "Whoever asks to replace newer values confirms it without a scan."},
    ),
    "dead letter sent back twice": Row(
        send_back_again,
        HarmKind.DUPLICATE_RECORDS,
        needs=SEND_BACK,
        passes=dict.fromkeys(
            (ApiKey.DESCRIBE_TRANSACTIONS, ApiKey.LIST_OFFSETS, ApiKey.FETCH),
            "Sending back needs only Write on the target, and a duplicate loses nothing.",
        ),
    ),
    "deletion with a backup": Row(
        delete_after_backup,
        None,
        needs=dict.fromkeys(
            (
                ApiKey.DESCRIBE_CONFIGS,
                ApiKey.LIST_GROUPS,
                ApiKey.DESCRIBE_GROUPS,
                ApiKey.LIST_OFFSETS,
                ApiKey.FETCH,
            ),
            "The backup would be incomplete.",
        ),
    ),
    "restore without configs": Row(restore_without_configs, None, needs=VALIDATION),
    "restore of an unknown policy into a compacted topic": Row(
        restore_into_compacted,
        None,
        needs={
            ApiKey.DESCRIBE_CONFIGS: "The target's configs decide whether it keeps the records.",
            ApiKey.LIST_OFFSETS: "The target must be empty.",
        },
    ),
    "restore of expiring records": Row(restore_expiring, None, needs=VALIDATION),
    "new topic with a wrong unit": Row(create_with_wrong_unit, HarmKind.LOSE_RECORDS),
}
