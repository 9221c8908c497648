"""Backups and restores on one real broker, checked with kcat and librdkafka."""

import json
import random
import re
import shlex
import shutil
import signal
import time
from bisect import bisect_left
from collections.abc import Iterator
from pathlib import Path

import pytest

from ktui.adapters.changes.operations.delete_topics import DeleteTopics
from ktui.adapters.changes.plan import OutcomeState
from ktui.adapters.changes.restores.request import RestoreTopic
from ktui.adapters.changes.topic_spec import DeleteTopic
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.common.errors import GuardError
from ktui.adapters.sandbox.spec import SandboxMode, SandboxSpec
from ktui.adapters.topics.backups.batch_limits import find_oversized
from ktui.adapters.topics.backups.verification import verify_backup
from tests.adapters.schemas.stateful_registry import StatefulRegistry
from tests.integration.backups import (
    DAY_MS,
    apply_with_fault,
    backup_in_progress,
    commit,
    committed,
    consumer,
    contents,
    create,
    delete_records,
    next_records,
    producer,
    seeded_topic,
    transaction,
)
from tests.integration.real import Real
from tests.integration.single_node import SingleNode, single_node
from tests.support.backups import FORMAT_1, FORMAT_1_DELETION, stored, write_backup
from tests.support.clients.independent import Librdkafka, wait_until
from tests.support.clusters.factory import running_sandbox
from tests.support.network.cutting_proxy import CuttingProxy
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.programs.terminal import Terminal, ktui

pytestmark = [
    pytest.mark.integration,
    pytest.mark.extended,
    pytest.mark.kraft,
    pytest.mark.skipif(not shutil.which("kcat"), reason="needs kcat"),
]
PROPERTIES = {
    "transaction.state.log.replication.factor": "1",
    "transaction.state.log.min.isr": "1",
    "transaction.state.log.num.partitions": "1",
    "log.cleaner.backoff.ms": "500",
    "log.retention.check.interval.ms": "2000",
}
EVERYTHING = ("--all-groups", "--execute")


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[SingleNode]:
    with single_node(
        SandboxMode.KRAFT, tmp_path_factory.mktemp("node"), PROPERTIES, is_outer_elsewhere=True
    ) as made:
        yield made


@pytest.fixture(scope="module")
def proxy(node: SingleNode) -> Iterator[CuttingProxy]:
    with CuttingProxy(int(node.outer.rpartition(":")[2]), node.outer_port) as made:
        yield made


@pytest.fixture
def real(node: SingleNode, proxy: CuttingProxy, tmp_path: Path) -> Real:
    proxy.light()
    return Real(node, tmp_path, Librdkafka(node.inner))  # type: ignore[arg-type]


@pytest.fixture
def file(tmp_path: Path) -> str:
    return str(tmp_path / "topic.jsonl.gz")


@pytest.fixture
def large(real: Real, file: str) -> str:
    """Back up a topic that takes several batches to restore. A group of the same name has read most of it."""
    topic = create(real)
    writer = producer(real)
    for number in range(6_000):
        writer.produce(topic, b"%01000d" % number)
    assert writer.flush(SERVER_PATIENCE_S) == 0
    commit(real, topic, topic, {0: 5_000})
    real.done("topic", "backup", topic, file)
    return topic


def test_restore_adjusts_group_offsets_for_omitted_transaction_markers_and_aborted_records(
    real: Real, file: str
) -> None:
    topic = create(real)
    writer = producer(real, is_transactional=True)
    for number in range(10):
        with transaction(writer, commits=number != 2):
            for index in range(10):
                writer.produce(topic, b"%d.%d" % (number, index))
    groups = {f"{topic}-{offset}": offset for offset in (0, 25, 55, 110)}
    for group, offset in groups.items():
        commit(real, group, topic, {0: offset})
    result = json.loads(real.done("topic", "backup", topic, file, "--json"))
    assert (result["records"], result["complete"], result["groups"]) == (90, True, sorted(groups))
    words = ("topic", "restore", file, "--as", copy := f"{topic}-copy")
    assert json.loads(real.done(*words, "--json"))["state"] == "planned"
    assert not real.client.topic(copy)
    real.done(*words, *EVERYTHING)
    assert [committed(real, group, copy) for group in groups] == [0, 20, 40, 90]
    assert [committed(real, group, topic) for group in groups] == [0, 25, 55, 110]
    assert contents(real, copy) == contents(real, topic)
    assert real.audit()[0]["parameters"]["groups"] == sorted(groups)
    assert "not empty" in real.refused(3, *words, "--execute")


@pytest.mark.parametrize(("seed", "is_compacted"), [(1, False), (2, True)])
def test_restored_topic_matches_the_original_and_its_groups_resume_at_the_same_records(
    real: Real, file: str, seed: int, is_compacted: bool
) -> None:
    topic, groups = seeded_topic(real, seed, is_compacted=is_compacted)
    real.done("topic", "backup", topic, file)
    real.done("topic", "restore", file, "--as", copy := f"{topic}-copy", *EVERYTHING)
    assert contents(real, copy) == (original := contents(real, topic))
    assert real.client.settings(copy) == real.client.settings(topic)
    for group in groups:
        assert (
            next_records(real, group, copy)
            == next_records(real, group, topic)
            != [log[:1] for log in original]
        )


@pytest.mark.timeout(600)
def test_backup_from_a_zookeeper_cluster_on_kafka_2_8_restores_to_kraft_and_vice_versa(
    real: Real, file: str, tmp_path: Path
) -> None:
    with running_sandbox(
        SandboxSpec(SandboxMode.ZOOKEEPER, tmp_path / "old", 1, kafka_version="2.8")
    ) as sandbox:
        old = Real.of(sandbox, tmp_path)
        topic, groups = seeded_topic(old, 3, is_compacted=True)
        obsolete = ("message.format.version=2.8-IV1", "leader.replication.throttled.replicas=0:1")
        old.done("config", "set", "--topic", topic, *obsolete)
        expected = contents(old, topic), [next_records(old, group, topic) for group in groups]
        old.done("topic", "backup", topic, file)
        ran = real.ktui("topic", "restore", file, *EVERYTHING)
        assert (ran.returncode, "message.format.version is not restored" in ran.stderr) == (0, True), (
            ran.stderr
        )
        assert not real.client.settings(topic).get("leader.replication.throttled.replicas")
        real.done("topic", "backup", topic, f"{file}.2")
        old.done("topic", "restore", f"{file}.2", "--as", "returned", *EVERYTHING)
        for side, name in ((real, topic), (old, "returned")):
            assert (contents(side, name), [next_records(side, group, name) for group in groups]) == expected


def test_restore_into_an_emptied_topic_keeps_each_key_in_its_partition(real: Real, file: str) -> None:
    topic = create(real, 6)
    target = create(real, 7)
    writer = producer(real)
    for number in range(100):
        writer.produce(topic, b"v", b"key-%d" % number)
    assert writer.flush(SERVER_PATIENCE_S) == 0
    real.done("topic", "alter", topic, "--partitions", "7")
    for group in (topic, f"{topic}-skipped"):
        commit(real, group, topic, {0: 2})
    real.produce(target, 50)
    delete_records(real, target, 50)
    real.done("topic", "backup", topic, file)
    assert "1 partition" in real.refused(3, "topic", "restore", file, "--as", create(real), "--execute")
    real.done("topic", "restore", file, "--as", target, "--group", topic, "--execute")
    assert contents(real, target) == contents(real, topic)
    assert committed(real, topic, target) == 52
    assert committed(real, f"{topic}-skipped", target) < 0


def test_restore_is_refused_if_the_default_retention_would_delete_the_restored_records(
    real: Real, file: str
) -> None:
    now_ms = round(time.time() * 1000)
    records = [
        stored(0, timestamp=now_ms - 30 * DAY_MS),
        stored(1, timestamp=now_ms),
        stored(2, timestamp=None),
    ]
    write_backup(
        Path(file), records, topic="aged", created_ms=now_ms, inherited_configs={"retention.ms": "-1"}
    )
    assert real.ktui("topic", "restore", file).returncode == 3
    assert "--config retention.ms=-1" in real.refused(3, "topic", "restore", file, "--execute")
    assert not real.client.topic("aged")
    real.done("topic", "restore", file, "--config", "retention.ms=-1", "--execute")
    assert [int(one.split()[0]) for one in contents(real, "aged")[0]] == [now_ms - 30 * DAY_MS, now_ms, -1]
    assert (
        json.loads(real.done("topic", "backup", "aged", f"{file}.2", "--from", "1d", "--json"))["records"]
        == 2
    )


def test_restoring_records_older_than_the_retention_period_requires_the_allow_expiry_option(
    real: Real, file: str
) -> None:
    topic = create(real, retention_ms=str(DAY_MS))
    writer = producer(real, is_transactional=True)
    with transaction(writer, commits=True):
        writer.produce(topic, b"reprocessed", timestamp=round(time.time() * 1000) - 2 * DAY_MS)
    real.done("topic", "backup", topic, file)
    words = ("topic", "restore", file, "--as", copy := f"{topic}-copy", "--execute")
    assert "--allow-expiry" in real.refused(3, *words)
    real.done(*words, "--allow-expiry")
    wait_until(lambda: real.bounds(copy, 0) == (1, 1), SERVER_PATIENCE_S, "retention has deleted the record")
    assert len(contents(real, topic)[0]) == 1


def test_record_that_fits_in_a_segment_only_when_compressed_can_be_restored(real: Real, file: str) -> None:
    topic = create(real, segment_bytes=str(1 << 20), max_message_bytes=str(10 << 20))
    writer = producer(real, compression_type="lz4", message_max_bytes=10 << 20)
    writer.produce(topic, b"x" * (2 << 20))
    assert writer.flush(SERVER_PATIENCE_S) == 0
    real.done("topic", "backup", topic, file)
    real.done("topic", "restore", file, "--as", copy := f"{topic}-copy", "--execute")
    assert contents(real, copy) == contents(real, topic)


@pytest.mark.parametrize("codec", ["gzip", "snappy", "lz4", "zstd"])
async def test_restore_succeeds_with_the_smallest_max_message_bytes_that_passes_the_size_check(
    real: Real, file: str, codec: str
) -> None:
    chance = random.Random(1)
    value = json.dumps([{"id": chance.randrange(10**6), "note": "x" * 40} for _ in range(5_000)])
    backup = await verify_backup(write_backup(Path(file), [stored(0, value=value, timestamp=None)]))
    limit = bisect_left(range(len(value)), True, key=lambda size: not find_oversized(backup, size, codec))
    words = ("topic", "restore", file, "--as", codec, "--execute", "--config", f"compression.type={codec}")
    assert "max.message.bytes" in real.refused(3, *words, "--config", f"max.message.bytes={limit - 1}")
    real.done(*words, "--config", f"max.message.bytes={limit}")


def test_restoring_into_an_emptied_topic_warns_that_groups_will_read_the_records_again(
    real: Real, file: str
) -> None:
    topic = create(real, message_timestamp_type="LogAppendTime")
    real.produce(topic, 50)
    commit(real, group := f"{topic}-group", topic, {0: 50})
    real.done("topic", "backup", topic, file)
    delete_records(real, topic, 50)
    assert "message.timestamp.type=LogAppendTime" in real.refused(3, "topic", "restore", file, "--execute")
    real.done("config", "set", "--topic", topic, "message.timestamp.type=CreateTime")
    result = json.loads(real.done("topic", "restore", file, "--execute", "--json"))
    warnings = " ".join(result["warnings"])
    assert "start at 50 and end at 100" in warnings
    assert f"will read all restored records: {group}." in warnings
    assert "message.timestamp.type=LogAppendTime" in result["notes"][0]


def test_backup_before_topic_deletion_includes_offsets_committed_while_the_backup_ran(
    real: Real, large: str
) -> None:
    change = DeleteTopic(large, backup_directory=real.state / "backups")
    outcome = apply_with_fault(real, change, "Verifying", lambda: commit(real, large, large, {0: 5_500}))
    assert outcome.notes[-1].endswith(f": {large}.")
    real.done("topic", "restore", *real.audit()[0]["parameters"]["backups"], *EVERYTHING)
    assert committed(real, large, large) == 5_500


def test_backup_in_the_old_file_format_can_be_fully_restored(real: Real) -> None:
    real.done("topic", "restore", str(FORMAT_1_DELETION), *EVERYTHING)
    assert contents(real, "restore-sample") == [
        [b"%d 2 k%d 9 value %d.%d h=%d" % (1_700_000_000_000 + n, n, p, n, n) for n in range(5)]
        for p in range(2)
    ]
    assert real.client.settings("restore-sample")["retention.ms"] == "-1"
    assert [committed(real, "restore-sample-billing", "restore-sample", one) for one in range(2)] == [3, 5]


def test_restore_keeps_the_original_timestamps_of_a_log_append_time_topic(real: Real, file: str) -> None:
    topic = create(real, message_timestamp_type="LogAppendTime", max_message_bytes="2000")
    writer = producer(real, compression_type="gzip")
    writer.produce(topic, b"x" * 50_000, timestamp=1)
    assert writer.flush(SERVER_PATIENCE_S) == 0
    real.done("topic", "backup", topic, file)
    real.done("topic", "restore", file, "--as", copy := f"{topic}-copy", "--execute")
    assert contents(real, copy) == contents(real, topic)
    assert real.client.settings(copy)["message.timestamp.type"] == "LogAppendTime"


def test_restore_rejects_a_truncated_or_corrupted_backup_without_creating_the_topic(
    real: Real, file: str
) -> None:
    data = FORMAT_1.read_bytes()
    for damaged in (data[:-1], data[:-40] + bytes([data[-40] ^ 1]) + data[-39:]):
        Path(file).write_bytes(damaged)
        assert "damaged" in real.refused(2, "topic", "restore", file, *EVERYTHING)
    assert not real.client.topic("backup-sample")
    real.done("topic", "restore", str(FORMAT_1), *EVERYTHING)
    assert next_records(real, "backup-billing", "backup-sample") == [
        [b"1700000000002 0 NULL -1 NULL "],
        [],
        [],
    ]


def test_backup_is_marked_incomplete_if_records_are_deleted_before_being_copied(
    real: Real, file: str
) -> None:
    topic = create(real)
    real.produce(topic, 1_000, size=1_000, batch_bytes=10_000)
    with backup_in_progress(real, topic, Path(file), "30k") as process:
        delete_records(real, topic, 990)
        errors = process.communicate(timeout=SERVER_PATIENCE_S)[1]
    assert (process.returncode, "to 989" in errors, Path(file).exists()) == (2, True, False), errors
    words = ("topic", "restore", f"{file}.incomplete", "--as", f"{topic}-copy", "--execute")
    assert "--allow-gaps" in real.refused(3, *words)
    real.done(*words, "--allow-gaps")


def test_an_interrupted_backup_leaves_no_file(real: Real, large: str, tmp_path: Path) -> None:
    with backup_in_progress(real, large, tmp_path / "interrupted", "30k") as process:
        process.terminate()
        assert process.wait(SERVER_PATIENCE_S) == 128 + signal.SIGTERM
    assert not any(tmp_path.glob("interrupted*"))


def test_restore_prints_a_command_to_reset_offsets_later_if_a_group_becomes_active_midway(
    real: Real, large: str, file: str
) -> None:
    copy = f"{large}-copy"
    with consumer(real, large) as member:

        def join() -> None:
            member.subscribe([large])
            wait_until(lambda: member.poll(0.1), SERVER_PATIENCE_S, "the member has joined")

        outcome = apply_with_fault(real, RestoreTopic(Path(file), copy, all_groups=True), "Restored", join)
        assert outcome.state is OutcomeState.INCOMPLETE
        assert f"group {large}:" in real.refused(3, "topic", "restore", file, "--as", "active", *EVERYTHING)
        assert not real.client.topic("active")
    (advice,) = re.findall(r"`ktui (.*) --bootstrap-server .*`", outcome.notes[0])
    real.done(*shlex.split(advice))
    assert committed(real, large, copy) == 5_000


@pytest.mark.parametrize(
    "api", [ApiKey.PRODUCE, ApiKey.CREATE_TOPICS, ApiKey.OFFSET_COMMIT], ids=lambda api: api.name
)
def test_restore_writes_each_record_exactly_once_if_a_broker_response_is_lost(
    real: Real, large: str, file: str, proxy: CuttingProxy, api: ApiKey
) -> None:
    proxy.cut(api)
    real.done("topic", "restore", file, "--as", copy := f"{large}-copy", *EVERYTHING)
    assert proxy.was_cut
    assert (contents(real, copy), committed(real, large, copy)) == (contents(real, large), 5_000)


def test_restore_exits_4_when_the_cluster_becomes_unreachable(
    real: Real, large: str, file: str, proxy: CuttingProxy
) -> None:
    proxy.cut(ApiKey.PRODUCE, stays_dark=True)
    words = ("topic", "restore", file, "--as", f"{large}-copy", *EVERYTHING)
    # The retries take long enough to print a progress line.
    assert "0 of 6,000 records" in real.refused(4, *words, "--timeout", "3", progress="ktui: Restoring ")
    proxy.light()
    assert committed(real, large, f"{large}-copy") < 0
    assert "not empty" in real.refused(3, *words)


def test_restore_adjusts_group_offsets_if_another_producer_writes_to_the_topic_midway(
    real: Real, large: str, file: str
) -> None:
    change = RestoreTopic(Path(file), copy := f"{large}-copy", all_groups=True)
    outcome = apply_with_fault(real, change, "Restored", lambda: real.produce(copy, 7))
    assert "7 records" in outcome.notes[0]
    assert committed(real, large, copy) == 5_007
    assert next_records(real, large, copy) == next_records(real, large, large)


@pytest.mark.parametrize(
    ("setting", "reason"),
    [("read_only = true", "read-only"), ('protected_topics = ["backup-*"]', "protected")],
)
def test_restore_is_refused_if_the_profile_is_read_only_or_protects_the_topic(
    real: Real, file: str, monkeypatch: pytest.MonkeyPatch, setting: str, reason: str
) -> None:
    config = real.state / "ktui" / "config.toml"
    topic = create(real)
    config.parent.mkdir(exist_ok=True)
    config.write_text(
        f'[profiles.guarded]\nbootstrap_servers = "{real.cluster.bootstrap_servers}"\n{setting}\n'
    )
    monkeypatch.setenv("XDG_CONFIG_HOME", str(real.state))
    real.done("topic", "backup", topic, file, "-p", "guarded")
    real.client.delete(topic)
    assert reason in real.refused(3, "topic", "restore", file, "--execute", "-p", "guarded")
    assert (real.client.topic(topic), real.audit()[-1]["operation"]) == ({}, "restore-topic")


@pytest.mark.parametrize(("name", "code"), [("__consumer_offsets", 3), ("../orders", 2), ("", 2)])
def test_restore_rejects_an_internal_or_invalid_topic_name_in_the_backup(
    real: Real, file: str, name: str, code: int
) -> None:
    write_backup(Path(file), [], topic=name)
    assert ("internal" if code == 3 else "name") in real.refused(code, "topic", "restore", file, "--execute")


def test_topic_can_be_restored_after_being_deleted_with_the_backup_option(real: Real, large: str) -> None:
    before = contents(real, large)
    directory = real.state / "new" / "backups"
    ran = real.ktui("topic", "delete", large, "--confirm", large, "--backup", str(directory))
    assert (ran.returncode, "would be lost" in ran.stderr, real.client.topic(large)) == (0, True, {}), (
        ran.stderr
    )
    real.done("topic", "restore", *real.audit()[0]["parameters"]["backups"], *EVERYTHING)
    assert (contents(real, large), committed(real, large, large)) == (before, 5_000)


def test_deletion_of_several_topics_is_aborted_if_one_receives_records_after_its_backup(real: Real) -> None:
    first = create(real)
    second = create(real)
    change = DeleteTopics(tuple(DeleteTopic(name, backup_directory=real.state) for name in (first, second)))
    with pytest.raises(GuardError, match=f"{first}.*Records were written"):
        apply_with_fault(real, change, f"Verifying the backup of {second}", lambda: real.produce(first, 1))
    assert real.client.metadata().topics >= {first, second}


def test_topic_deletion_is_refused_if_an_open_transaction_leaves_the_backup_incomplete(
    real: Real, file: str
) -> None:
    topic = create(real)
    writer = producer(real, is_transactional=True, transaction_timeout_ms=600_000)
    with transaction(writer, commits=False):
        writer.produce(topic, b"open")
        assert writer.flush(SERVER_PATIENCE_S) == 0
        real.produce(topic, 4)
        ran = real.ktui("topic", "backup", topic, file, "--json", "--timeout", "3")
        assert (ran.returncode, json.loads(ran.stdout)["held_back"]) == (2, 5)
        words = ("topic", "delete", topic, "--confirm", topic, "--backup", str(real.state), "--timeout", "3")
        assert "open transaction" in real.refused(3, *words)
    assert real.client.topic(topic)


def test_console_can_back_up_a_topic_and_restore_it_after_deletion(real: Real, large: str) -> None:
    before = contents(real, large)
    command = ktui("-b", real.cluster.bootstrap_servers, "--screen", "topics")
    steps = (
        ("backup-", f":backup {large}\r"),
        ("Rate limit", f"\x15{real.state}/console.gz\x13"),
        ("6,000 records and 1 group", "\r"),
        (lambda lines: "1 group in" not in "".join(lines), f":delete {large}\r"),
        ("back up first", "\x13"),
        ("Directory", f"\x15{real.state}\x13"),
        ("would be lost", f"{large}\r"),
        (f"Deleted {large}", f":recreate {large}\r"),
        ("was backed up", "\x13"),
        ("Backup file", "\x13"),
        ("a new topic", "yes\r"),
        ("Restored 6,000 records", ""),
    )
    with Terminal(command, columns=120, rows=40, env=real.env) as terminal:
        for shown, keys in steps:
            terminal.wait_for(shown, SERVER_PATIENCE_S)
            terminal.send(keys.encode())
    assert (real.state / "console.gz").exists()
    assert (contents(real, large), committed(real, large, large)) == (before, 5_000)


def test_restore_asks_for_the_configs_and_schema_ids_that_it_cannot_know(
    real: Real, file: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    with_id = stored(0, value={"base64": "AAAAAAkMQXZybw=="})
    write_backup(Path(file), [with_id], topic="foreign", configs=None, inherited_configs=None)
    words: tuple[str, ...] = ("topic", "restore", file, "--execute")
    assert "--config cleanup.policy=" in real.refused(3, *words)
    words += ("--config", "cleanup.policy=compact")
    with StatefulRegistry() as registry:
        monkeypatch.setenv("KTUI_SCHEMA_REGISTRY", registry.url)
        assert "--confirm foreign" in real.refused(3, *words)
        real.done(*words, "--confirm", "foreign")
    assert len(contents(real, "foreign")[0]) == 1
