"""What plans say about a topic's owner and users. `tests/integration/test_topic_users.py` has the real programs."""

import struct
import time
from collections import defaultdict
from collections.abc import Iterator
from typing import Final
from unittest.mock import AsyncMock

import pytest

from ktui.adapters.changes.batch import ChangeBatch
from ktui.adapters.changes.change import Change
from ktui.adapters.changes.groups.reset_change import ResetOffsets, ResetTarget
from ktui.adapters.changes.operations.add_partitions import AddPartitions
from ktui.adapters.changes.operations.delete_records import DeleteRecords
from ktui.adapters.changes.topic_spec import DeleteTopic
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.errors import AdapterError, NoResponseError
from ktui.adapters.common.web_address import WebAddress
from ktui.adapters.records.reading.record_stream import RecordStream
from ktui.adapters.records.record import Record
from ktui.adapters.schemas.subjects import SubjectRegistry
from ktui.tui.cli.topics.changing import _plan_deletions
from tests.adapters.changes.audit_lines import Make
from tests.adapters.changes.scenarios import with_groups
from tests.adapters.connectors.stub_worker import StubWorker
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.support.network.non_kafka_servers import closed_port
from tests.support.records import record

SYNCS: Final = "mm2-offset-syncs.b.internal"
CHECKPOINTS: Final = "a.checkpoints.internal"
CHANGELOG: Final = "billing-totals-changelog"
REWIND: Final = ResetOffsets("billing", ResetTarget.EARLIEST, 0)
CHANGES: Final = (DeleteTopic("orders"), DeleteRecords("orders", 6), AddPartitions("orders", 3), REWIND)


def string(text: str) -> bytes:
    return struct.pack(">h", len(text)) + text.encode()


class Stage:
    """`orders` has two partitions that end at 10, and the empty group `billing` has offsets on both."""

    def __init__(self, cluster: SimulatedCluster, operator_of: Make) -> None:
        self._operator_of = operator_of
        self.cluster = with_groups(cluster)
        self.logs: defaultdict[str, list[Record]] = defaultdict(list)
        self.read_error: AdapterError | None = None
        self.target = ConnectionConfig()

    def append(self, topic: str, key: bytes, value: bytes) -> None:
        self.cluster.put(topic, ((1,),))
        self.logs[topic].append(record(key=key, value=value, timestamp=round(1000 * time.time())))

    def sync(self, partition: int, upstream: int) -> None:
        self.append(SYNCS, string("orders") + struct.pack(">i", partition), struct.pack(">qq", upstream, 0))

    def checkpoint(self, group: str, partition: int, offset: int, topic: str = "orders") -> None:
        key = string(group) + string(topic) + struct.pack(">i", partition)
        self.append(CHECKPOINTS, key, struct.pack(">hqq", 0, offset, offset) + string(""))

    async def warnings(self, change: Change) -> str:
        return " ".join((await self._operator_of(self.target).plan(change)).warnings)


@pytest.fixture
def stage(cluster: SimulatedCluster, operator_of: Make, monkeypatch: pytest.MonkeyPatch) -> Stage:
    made = Stage(cluster, operator_of)

    async def read(stream: RecordStream, max_records: int = 0) -> list[Record]:
        if made.read_error is not None:
            raise made.read_error
        stream.position = stream.stop
        return made.logs[stream._reader.topic.name]

    monkeypatch.setattr(RecordStream, "read", read)
    return made


@pytest.mark.slow
@pytest.mark.parametrize("change", CHANGES, ids=lambda change: type(change).__name__)
async def test_plan_does_not_mention_mirror_maker_or_streams_if_they_use_only_other_topics(
    stage: Stage, change: Change
) -> None:
    alone = await stage.warnings(change)
    stage.append(SYNCS, string("others") + bytes(4), bytes(16))
    stage.checkpoint("billing", 0, 5, "a.others")
    stage.cluster.put("shipping-totals-changelog", ((1,),))
    assert await stage.warnings(change) == alone
    assert "MirrorMaker" not in alone
    assert "Streams" not in alone


@pytest.mark.parametrize(
    ("change", "count"),
    [(DeleteTopic("orders"), 7), (DeleteRecords("orders", 6), 3), (DeleteRecords("orders", 3), None)],
)
async def test_deletion_plan_warns_how_many_records_mirror_maker_may_not_have_copied_yet(
    stage: Stage, change: Change, count: int | None
) -> None:
    stage.sync(0, 9)
    stage.sync(1, 8)
    stage.sync(1, 2)  # Offsets go backwards after a crash.
    warnings = await stage.warnings(change)
    assert "MirrorMaker copies this topic to cluster b." in warnings
    assert (
        f"Up to {count} records may not" in warnings if count else "may not have been copied" not in warnings
    )


async def test_deletion_plan_ignores_a_mirror_maker_offset_sync_beyond_the_log_end(
    stage: Stage,
) -> None:
    stage.sync(0, 9)
    stage.sync(1, 500)
    assert "Up to 10 records may not" in await stage.warnings(DeleteTopic("orders"))


@pytest.mark.slow
async def test_deletion_plan_recognizes_a_mirror_maker_offsets_topic_by_its_records(
    stage: Stage,
) -> None:
    positions = "mm2-offsets.a.internal"
    stage.cluster.put(positions, ((1,),))
    assert "positions of MirrorMaker (a guess" in await stage.warnings(DeleteTopic(positions))
    key = b'["MirrorSourceConnector",{"cluster":"a","partition":0,"topic":"orders"}]'
    stage.append(positions, key, b'{"offset":999}')
    assert "positions of MirrorMaker." in await stage.warnings(DeleteTopic(positions))


@pytest.mark.parametrize(
    "change",
    [DeleteTopic(CHANGELOG), DeleteRecords(CHANGELOG, 6), AddPartitions(CHANGELOG, 2)],
    ids=lambda change: type(change).__name__,
)
async def test_plan_guesses_the_owning_streams_application_from_the_name_of_a_changelog_topic(
    stage: Stage, change: Change
) -> None:
    stage.cluster.put(CHANGELOG, ((1,),))
    assert "changelog of Kafka Streams application billing (a guess" in await stage.warnings(change)


@pytest.mark.slow
async def test_deletion_plan_finds_the_owner_of_a_changelog_topic_in_a_streams_groups_topology(
    stage: Stage,
) -> None:
    stage.cluster.put(CHANGELOG, ((1,),))
    stage.cluster.group_types["billing"] = "streams"
    part = {"subtopology_id": "0", "state_changelog_topics": [{"name": CHANGELOG}]}
    group = {"group_id": "billing", "group_state": "Empty", "topology": {"subtopologies": [part]}}
    stage.cluster.intercept(ApiKey.STREAMS_GROUP_DESCRIBE, lambda _: {"groups": [group]})
    assert "changelog of Kafka Streams application billing." in await stage.warnings(DeleteTopic(CHANGELOG))


async def test_offset_reset_plan_warns_if_the_group_keeps_streams_state_in_a_changelog_topic(
    stage: Stage,
) -> None:
    stage.cluster.put(CHANGELOG, ((1,),))
    assert f"keeps its state in {CHANGELOG}" in await stage.warnings(REWIND)


@pytest.mark.slow
async def test_offset_reset_plan_warns_that_mirror_checkpoints_may_undo_the_reset(stage: Stage) -> None:
    stage.checkpoint("shipping", 0, 3)
    assert "MirrorMaker" not in await stage.warnings(REWIND)
    stage.checkpoint("billing", 0, 3)
    assert "MirrorMaker writes checkpoints for billing from cluster a." in await stage.warnings(REWIND)


@pytest.mark.parametrize("change", CHANGES, ids=lambda change: type(change).__name__)
async def test_plan_warns_that_mirror_maker_was_not_checked_if_reading_its_checkpoints_times_out(
    stage: Stage, change: Change
) -> None:
    stage.checkpoint("billing", 0, 3)
    stage.read_error = NoResponseError("timed out")
    assert f"MirrorMaker (cannot read {CHECKPOINTS}: timed out)" in await stage.warnings(change)


@pytest.mark.slow
@pytest.mark.parametrize("is_console", [True, False])
async def test_deletion_plans_for_several_topics_download_the_topic_list_once(
    stage: Stage, operator_of: Make, monkeypatch: pytest.MonkeyPatch, is_console: bool
) -> None:
    stage.cluster.put("others", ((1,),))
    monkeypatch.setattr(
        type(stage.cluster.admin.client),
        "topic_names",
        download := AsyncMock(return_value=["orders", "others"]),
    )
    executor = operator_of()
    changes = (DeleteTopic("orders"), DeleteTopic("others"))
    for attempt in (1, 2):
        await (
            ChangeBatch(changes).plan(executor)
            if is_console
            else _plan_deletions(executor, changes, if_exists=False)
        )
        assert download.await_count == attempt


async def test_changelog_topic_is_not_attributed_to_a_plain_consumer_group_with_a_matching_name(
    stage: Stage,
) -> None:
    stage.cluster.put(CHANGELOG, ((1,),))
    stage.cluster.members["billing"] = [{"member_id": "one"}]
    warnings = await stage.warnings(DeleteTopic(CHANGELOG))
    assert "changelog of a Kafka Streams application (a guess" in warnings
    assert "running" not in warnings


@pytest.fixture
def worker(stage: Stage) -> Iterator[StubWorker]:
    with StubWorker() as stub:
        stage.target = ConnectionConfig(connect=(WebAddress(stub.url),))
        yield stub


@pytest.mark.slow
async def test_topic_deletion_plan_lists_the_connectors_that_use_the_topic(
    stage: Stage, worker: StubWorker
) -> None:
    worker.put("archive", "RUNNING")
    worker.put("unrelated", "RUNNING", topics="others")
    worker.put("router", "RUNNING", kind="source", topics="raw", transforms="route")
    warnings = await stage.warnings(DeleteTopic("orders"))
    assert "written by connector router. This topic is read by connector archive." in warnings


@pytest.mark.parametrize(("status", "is_listed"), [(500, True), (409, True), (403, False), (404, False)])
async def test_deletion_plan_warns_of_unchecked_connectors_if_the_worker_fails_to_list_their_topics(
    stage: Stage, worker: StubWorker, monkeypatch: pytest.MonkeyPatch, status: int, is_listed: bool
) -> None:
    monkeypatch.setattr("ktui.adapters.connectors.worker._REBALANCE_TIMEOUT_S", 0)
    worker.put("router", "RUNNING", kind="source", topics="raw", transforms="route")
    worker.refuses["GET /connectors/router/topics"] = (status, {"message": "no"})
    assert ("Could not check connectors" in await stage.warnings(DeleteTopic("orders"))) is is_listed


async def test_topic_deletion_plan_lists_the_schema_subjects_that_will_be_left_behind(
    stage: Stage, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(SubjectRegistry, "names", lambda _: ("orders-value", "orders-eu-value"))
    stage.target = ConnectionConfig(schema_registry=f"http://{closed_port()}")
    assert "will keep subject orders-value," in await stage.warnings(DeleteTopic("orders"))


async def test_plan_to_add_partitions_warns_about_groups_that_may_skip_records(stage: Stage) -> None:
    assert "group billing. With auto.offset.reset=latest" in await stage.warnings(AddPartitions("orders", 3))
    stage.cluster.put("unused", ((1,),))
    assert "auto.offset.reset" not in await stage.warnings(AddPartitions("unused", 3))
