"""An outage of a large cluster is counted in full."""

import pytest

from ktui.adapters.cluster.events import ClusterIdentified, SourceName, Stamp
from ktui.adapters.cluster.model import Mode
from ktui.adapters.cluster.topics import TopicSettings
from ktui.adapters.common.steps import run_steps_sync
from ktui.adapters.connectors.model import Connector, ConnectorsSnapshot, ConnectorTask
from ktui.adapters.events.kinds import EventKind
from ktui.adapters.groups.model import GroupListing, GroupType
from ktui.adapters.groups.snapshot import GroupsSnapshot
from ktui.adapters.kraft.decoding.reader import iter_log_batches
from ktui.adapters.kraft.image import MetadataImage
from ktui.adapters.live.reducer import TimelineReducer
from ktui.adapters.live.state_publisher import StatePublisher
from ktui.adapters.problems.model import ProblemKind
from tests.adapters.groups.problem_builders import detail, part
from tests.support.clusters.log_storm import DEAD, RECORDS_PER_BATCH, LogStorm
from tests.support.virtual_time import seconds_until

pytestmark = pytest.mark.extended


def load(log):
    """Return the image of a metadata log, and the events that describe its cluster."""
    image = MetadataImage(defaults=TopicSettings(1, 604_800_000, -1, "delete"))
    stamp = Stamp(SourceName.METADATA_LOG, 1.0)
    for batch in iter_log_batches(b"".join(log.state())):
        run_steps_sync(image.load_batch(batch))
    return image, [
        ClusterIdentified(stamp, "id", Mode.KRAFT),
        *run_steps_sync(image.full_state_events(stamp)),
    ]


def test_broker_failure_that_spans_several_log_batches_is_one_event_group():
    log = LogStorm(1_200, 100)
    reducer = TimelineReducer()
    image, events = load(log)
    reducer.apply(events)
    assert reducer.snapshot.topics.partition_count == 120_000
    assert reducer.snapshot.shares[DEAD].in_sync == log.changes > RECORDS_PER_BATCH
    for batch in iter_log_batches(b"".join(log.storm())):
        reducer.apply(image.apply_batch(batch, seen_at=2.0))
    (group,) = reducer.timeline.view.groups
    assert (group.broker, group.counts[EventKind.ISR_SHRANK]) == (DEAD, log.changes)
    assert reducer.snapshot.shares[DEAD].in_sync == 0
    assert reducer.snapshot.topics.health.under_replicated == log.changes


async def test_each_of_many_stuck_groups_and_failed_connectors_is_a_problem():
    names = [f"name-{number}" for number in range(1_000)]
    listed = {name: GroupListing(name, 1, GroupType.CLASSIC, "consumer", "Stable") for name in names}
    details = {name: detail(name, part(0)) for name in names}
    tasks = tuple(ConnectorTask(task, "FAILED", "w:8083", "refused", 500.0) for task in range(4))
    connectors = tuple(
        Connector(name, "sink", "RUNNING", "w:8083", tasks, group=name) for name in names[:500]
    )
    publisher = StatePublisher(lambda _: None)
    publisher(load(LogStorm(1, 1))[1])
    publisher.take_groups(
        GroupsSnapshot(is_listed=True, listed=tuple(listed.values()), by_name=listed, details=details)
    )
    publisher.take_connectors(ConnectorsSnapshot(connectors))
    await seconds_until(lambda: publisher.state.problems.of(ProblemKind.TASK_FAILED))
    kinds = (ProblemKind.GROUP_STUCK, ProblemKind.TASK_FAILED)
    assert [len(publisher.state.problems.of(kind)) for kind in kinds] == [1_000, 500]
