"""The size of a log keeps a topic from being deleted when no fetch can tell its damage from compaction."""

import pytest

from ktui.adapters.changes.guard import GuardName
from ktui.adapters.changes.plan import OutcomeState
from ktui.adapters.changes.topic_spec import DeleteTopic
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.link import VersionRange
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.topics.backups import unread_bytes
from tests.adapters.changes.destructive import faults, scenario
from tests.adapters.records.reading.batch_builders import SampleRecord, batch
from tests.support.clusters.simulated.segments import SegmentCluster
from tests.support.virtual_time import run_virtual

pytestmark = pytest.mark.slow


class SizedCluster(SegmentCluster):
    """Brokers that report the size of the segments of `audit`."""

    overhead = 0
    size_error = 0
    after_read = None

    def __init__(self) -> None:
        super().__init__()
        self.brokers.add(3)
        self.leader = None

    async def respond(self, broker, api, request, timeout_s):
        if api != ApiKey.DESCRIBE_LOG_DIRS:
            return await super().respond(broker, api, request, timeout_s)
        if self.fetches and self.after_read:
            self.after_read()
            self.after_read = None
            self.rewrite()
        size = self.overhead + sum(len(one.data) for one in self.segments(self.topics["audit"][0]))
        topics = [{"name": "audit", "partitions": [{"partition_index": 0, "partition_size": size}]}]
        results = [] if self.size_error else [{"log_dir": "/data", "topics": topics}]
        return {"error_code": self.size_error, "results": results}


def enlarge_first_batch(log) -> None:
    first = log.batches[0]
    records = [SampleRecord(offset, 0, b"", bytes(500), []) for offset in first.offsets]
    log.batches[0] = first._replace(data=batch(records, base=first.offsets[0], last=first.offsets[-1]))


@pytest.mark.parametrize(
    "case",
    [
        "small-damaged",
        "large-damaged",
        "compacted",
        "trimmed",
        "denied",
        "compatible",
        "rewritten",
        "written",
    ],
)
def test_only_unread_bytes_keep_a_topic_with_holes(case: str, tmp_path, monkeypatch) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(scenario, "SimulatedCluster", SizedCluster)
    run = scenario.Scenario({})
    cluster = run.cluster
    (log,) = run.cluster.topics["audit"]
    cluster.versions[ApiKey.DESCRIBE_LOG_DIRS] = VersionRange(1, 4)
    scenario.append(log, range(300 if case == "large-damaged" else 3))
    log.append_gap(1_000)
    log.roll()
    log.begin_transaction()
    log.end_transaction(commit=False)
    log.log_start = 3 if case == "trimmed" else 0
    cluster.size_error = ErrorCode.CLUSTER_AUTHORIZATION_FAILED if case == "denied" else 0
    if case == "compatible":
        cluster.overhead = 100
    else:
        monkeypatch.setattr(unread_bytes, "infer_release", lambda _: "4.4")
    if is_damaged := case.endswith("damaged"):
        faults.flip_bit(batch=0, byte=9, topic="audit")(cluster)
    if case == "written":
        cluster.after_read = lambda: scenario.append(log, range(1))
    if case == "rewritten":
        cluster.after_read = lambda: enlarge_first_batch(log)

    change = DeleteTopic("audit", backup_directory=scenario.BACKUPS, assumes_compaction=True)
    outcome, message = run_virtual(run.run(change), monkeypatch)

    is_kept = is_damaged or case == "written"
    assert outcome == (GuardName.BACKUP if is_kept else OutcomeState.DONE), message
    assert ("audit" in cluster.topics) == is_kept
    assert [path.suffix for path in tmp_path.rglob("audit-*.gz*")] == [".incomplete" if is_damaged else ".gz"]


@pytest.mark.parametrize("case", ["same size", "denied", "larger and trimmed", "smaller", "size of zero"])
def test_empty_end_of_a_compacted_log_needs_a_matching_size(case: str, tmp_path, monkeypatch) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(scenario, "SimulatedCluster", SizedCluster)
    monkeypatch.setattr(unread_bytes, "infer_release", lambda _: "4.4")
    run = scenario.Scenario({})
    cluster = run.cluster
    (log,) = run.cluster.topics["audit"]
    cluster.versions[ApiKey.DESCRIBE_LOG_DIRS] = VersionRange(1, 4)
    cluster.configs["audit"]["cleanup.policy"] = "compact"
    scenario.append(log, range(3))
    log.append_gap(100)
    log.log_start = 1 if case == "larger and trimmed" else 0
    cluster.overhead = {"larger and trimmed": 100, "smaller": -1}.get(case, 0)
    cluster.size_error = ErrorCode.CLUSTER_AUTHORIZATION_FAILED if case == "denied" else 0
    if case == "size of zero":
        log.batches[:] = [one._replace(data=b"") for one in log.batches]

    outcome, message = run_virtual(
        run.run(DeleteTopic("audit", backup_directory=scenario.BACKUPS)), monkeypatch
    )

    assert outcome == (OutcomeState.DONE if case == "same size" else GuardName.BACKUP), message
    assert ("audit" in cluster.topics) == ("--assume-compacted" in message) == (case != "same size")
