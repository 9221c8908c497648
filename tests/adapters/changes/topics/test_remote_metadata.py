"""The remote log metadata topic is protected, although brokers do not report it as internal."""

from dataclasses import replace

import pytest

from ktui.adapters.changes.operations.add_partitions import AddPartitions
from ktui.adapters.changes.operations.delete_records import DeleteRecords
from ktui.adapters.changes.operations.produce import Produce
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.common.errors import GuardError
from ktui.adapters.records.writing.new_records import NewRecord
from ktui.tui.views.topics.rows import is_listed
from tests.adapters.changes.audit_lines import Make
from tests.adapters.changes.examples import Given
from tests.support.clusters.simulated.cluster import SimulatedCluster

INDEX = "__remote_log_metadata"


@pytest.mark.slow
@pytest.mark.parametrize(
    "change", [AddPartitions(INDEX, 2), DeleteRecords(INDEX, 5), Produce(INDEX, Given(NewRecord(b"v")))]
)
async def test_changing_the_remote_log_metadata_topic_requires_the_ignore_tiered_storage_flag(
    cluster: SimulatedCluster, operator_of: Make, change: AddPartitions | DeleteRecords | Produce
) -> None:
    cluster.put(INDEX, ((1,),))
    cluster.fill()
    operator = operator_of()
    plan = await operator.plan(change)
    with pytest.raises(GuardError, match="pass --ignore-tiered-storage on the command line"):
        await operator.apply(plan, typed=plan.confirmation.expected)
    plan = await operator.plan(replace(change, ignores_tiered_storage=True))
    assert "--ignore-tiered-storage" in plan.command
    assert "every tiered topic" in plan.warnings[0]
    assert (await operator.apply(plan, typed=plan.confirmation.expected)).is_done


def test_tui_hides_the_remote_log_metadata_topic_like_an_internal_topic() -> None:
    assert [is_listed(Topic(name, None, False, b"")) for name in (INDEX, "__other")] == [False, True]
