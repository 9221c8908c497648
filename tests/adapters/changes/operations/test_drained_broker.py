"""A drained broker is empty only if its log directories are, whichever topics the principal can
describe.
"""

import pytest

from ktui.adapters.changes.admin import ClusterInfo
from ktui.adapters.changes.operations.reassign import Reassign
from ktui.adapters.changes.plan import OutcomeState
from ktui.adapters.common.errors import AuthorizationError, NoResponseError, NothingToDoError, RequestError
from tests.adapters.changes.audit_lines import Make
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.tui.builders import kraft, partition, topic

OFF_2 = Reassign({("orders", 0): (1, 3)}, drained=2)
REMAIN = "3 partitions remain on broker 2, in 1 topic that you are not authorized to describe."


@pytest.fixture
def cluster(cluster: SimulatedCluster) -> SimulatedCluster:
    cluster.put("orders", ((1, 2),))
    cluster.put("others", ((1, 3),))
    cluster.fill()
    cluster.put("secret", ((2,),) * 3)
    cluster.hidden = {"secret"}
    return cluster


@pytest.mark.slow
async def test_broker_drain_is_incomplete_if_replicas_of_topics_hidden_by_acls_remain(
    cluster: SimulatedCluster, operator_of: Make
) -> None:
    operator = operator_of()
    plan = await operator.plan(OFF_2)
    assert plan.warnings[0] == REMAIN
    outcome = await operator.apply(plan, typed="yes")
    assert (outcome.state, outcome.message) == (OutcomeState.INCOMPLETE, "Reassigned 1 partition.")
    assert outcome.notes == (REMAIN,)


async def test_broker_drain_fails_as_unauthorized_if_acls_hide_all_topics_left_on_the_broker(
    cluster: SimulatedCluster, operator_of: Make
) -> None:
    operator = operator_of()
    nothing = Reassign({}, drained=2)
    with pytest.raises(AuthorizationError, match=REMAIN):
        await operator.plan(nothing)
    cluster.delete("secret")
    cluster.hidden.clear()
    with pytest.raises(NothingToDoError, match="all replicas are already in place"):
        await operator.plan(nothing)


@pytest.mark.slow
async def test_broker_drain_warns_that_a_down_broker_cannot_be_checked_for_topics_hidden_by_acls(
    cluster: SimulatedCluster, operator_of: Make
) -> None:
    """A drained broker is often down and cannot be inspected. That is a warning, not a failure."""
    operator = operator_of()
    cluster.dead = {2}
    assert (
        "Broker 2 could not be checked for topics that you are not authorized to describe"
        in (await operator.plan(OFF_2)).warnings[0]
    )
    cluster.brokers.remove(2)
    plan = await operator.plan(OFF_2)
    outcome = await operator.apply(plan, typed="yes")
    assert outcome.is_done
    assert outcome.notes[0].startswith("Broker 2 is down, so ktui cannot check it for topics")
    assert plan.warnings[0] == outcome.notes[0]


@pytest.mark.slow
async def test_broker_drain_is_incomplete_if_the_final_check_for_leftover_replicas_fails(
    cluster: SimulatedCluster, operator_of: Make, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def silence() -> ClusterInfo:
        raise NoResponseError("one:9092 did not answer")

    operator = operator_of()
    plan = await operator.plan(OFF_2)
    cluster.on_change = lambda: monkeypatch.setattr(cluster.admin, "identity", silence)
    outcome = await operator.apply(plan, typed="yes")
    assert (outcome.state, outcome.message) == (OutcomeState.INCOMPLETE, "Reassigned 1 partition.")


@pytest.mark.slow
async def test_broker_drain_succeeds_if_only_replicas_of_deleted_topics_remain_on_the_broker(
    cluster: SimulatedCluster, operator_of: Make
) -> None:
    cluster.delete("secret")
    cluster.hidden.clear()
    cluster.strays = {(2, ("deleted", index)) for index in range(2)}
    operator = operator_of()
    outcome = await operator.apply(await operator.plan(OFF_2), typed="yes")
    assert (outcome.is_done, outcome.notes) == (True, ())


@pytest.mark.parametrize("waits", [True, False])
async def test_draining_a_broker_twice_reports_that_its_partitions_are_already_being_moved(
    cluster: SimulatedCluster, operator_of: Make, waits: bool
) -> None:
    operator = operator_of()
    cluster.delete("secret")
    cluster.hidden.clear()
    operator.snapshot = lambda: kraft([topic("orders", [partition(0, (1, 3, 2), (1, 2))], moving=(0,))])
    with pytest.raises(RequestError, match=r"orders-0.*already being moved") as raised:
        await operator.plan(Reassign({}, waits=waits, drained=2))
    assert isinstance(raised.value, NothingToDoError) is not waits
