"""Creating SCRAM users, changing their passwords and deleting them, on a simulated cluster."""

from dataclasses import replace

import pytest

from ktui.adapters.changes.change import Change
from ktui.adapters.changes.executor import ChangeExecutor, ChangePaths
from ktui.adapters.changes.operations.delete_user import DeleteUser
from ktui.adapters.changes.operations.set_user import SetUser
from ktui.adapters.changes.plan import ChangeOutcome, OutcomeState
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.errors import (
    AuthorizationError,
    ConfigError,
    NotSupportedError,
    RequestError,
    UnknownOutcomeError,
)
from ktui.adapters.common.secret import Secret
from tests.adapters.changes.audit_lines import Make, audit_lines
from tests.adapters.changes.scenarios import with_users
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.support.clusters.simulated.users import NEW, OLD

ALTER = ApiKey.ALTER_USER_SCRAM_CREDENTIALS
BOTH = ("SCRAM-SHA-256", "SCRAM-SHA-512")
ANN = SetUser("ann", password=Secret(NEW))
BOB = SetUser("bob", password=Secret(NEW))


@pytest.fixture
def cluster(cluster: SimulatedCluster) -> SimulatedCluster:
    """Return users in which `ann` has a SCRAM-SHA-256 password."""
    return with_users(cluster)


@pytest.fixture
def operator(operator_of: Make) -> ChangeExecutor:
    return operator_of()


async def plan_and_apply(operator: ChangeExecutor, change: Change) -> ChangeOutcome:
    plan = await operator.plan(change)
    return await operator.apply(plan, typed=plan.confirmation.expected)


async def test_new_scram_user_is_created_with_scram_sha_512(
    cluster: SimulatedCluster, operator: ChangeExecutor
) -> None:
    plan = await operator.plan(BOB)
    assert plan.facts == ("SCRAM-SHA-512   new, 4,096 iterations",)
    assert "bob has no access until an ACL grants it" in plan.warnings[0]
    assert plan.undo == "ktui user delete bob --confirm bob"
    outcome = await operator.apply(plan, typed="yes")
    assert (outcome.state, outcome.message) == (OutcomeState.DONE, "Created user bob.")
    assert cluster.users["bob"] == {"SCRAM-SHA-512": (4096, NEW)}


async def test_scram_password_change_keeps_the_users_mechanism_and_iteration_count(
    cluster: SimulatedCluster, operator: ChangeExecutor
) -> None:
    plan = await operator.plan(ANN)
    assert plan.facts == ("SCRAM-SHA-256   password replaced, 8,192 iterations (unchanged)",)
    assert plan.warnings == (
        "Clients will no longer be able to authenticate with the old password. Existing connections stay "
        "open. If brokers authenticate as this user, replication fails when they reconnect.",
    )
    assert "cannot be read" in plan.undo
    outcome = await operator.apply(plan, typed="yes")
    assert outcome.message == "Set the password of ann."
    assert cluster.users["ann"] == {"SCRAM-SHA-256": (8192, NEW)}


async def test_plan_warns_that_the_old_password_still_works_with_another_mechanism(
    cluster: SimulatedCluster, operator: ChangeExecutor
) -> None:
    plan = await operator.plan(replace(ANN, mechanisms=("SCRAM-SHA-512",), iterations=5000))
    assert plan.facts == ("SCRAM-SHA-512   new, 5,000 iterations",)
    assert plan.warnings == ("The old password will still work with SCRAM-SHA-256.",)
    assert plan.undo == "ktui user delete ann --mechanism SCRAM-SHA-512 --confirm ann"
    assert plan.command == "ktui user set ann --mechanism SCRAM-SHA-512 --iterations 5000"
    await operator.apply(plan, typed="yes")
    assert cluster.users["ann"] == {"SCRAM-SHA-256": (8192, OLD), "SCRAM-SHA-512": (5000, NEW)}


async def test_plan_warns_if_ktui_is_authenticated_as_the_scram_user_being_changed(
    cluster: SimulatedCluster,
) -> None:
    operator = ChangeExecutor(cluster.admin, ConnectionConfig(), principal="User:ann")
    for change in (ANN, DeleteUser("ann")):
        assert any(
            "ktui itself is authenticated as this user" in one
            for one in (await operator.plan(change)).warnings
        )


async def test_scram_password_does_not_leak_into_the_plan_or_the_audit_log(
    cluster: SimulatedCluster, operator: ChangeExecutor, paths: ChangePaths
) -> None:
    plan = await operator.plan(ANN)
    await operator.apply(plan, typed="yes")
    assert cluster.users["ann"] == {"SCRAM-SHA-256": (8192, NEW)}
    assert NEW not in f"{plan!r} {plan.command} {plan.kafka_command} {paths.audit.read_text()}"
    assert audit_lines(paths)[0]["parameters"] == {
        "before": {"SCRAM-SHA-256": 8192},
        "after": {"SCRAM-SHA-256": 8192},
    }


@pytest.mark.slow
async def test_each_scram_mechanism_is_sent_in_a_separate_request(
    cluster: SimulatedCluster, operator: ChangeExecutor
) -> None:
    """KRaft rejects two alterations for the same user in one request."""
    await plan_and_apply(operator, replace(BOB, mechanisms=BOTH))
    assert cluster.users["bob"] == dict.fromkeys(BOTH, (4096, NEW))
    outcome = await plan_and_apply(operator, DeleteUser("bob"))
    assert outcome.message == "Deleted user bob."
    assert [api for api, _ in cluster.changes] == [ALTER] * 4


@pytest.mark.slow
async def test_scram_user_creation_is_incomplete_if_the_broker_rejects_one_of_two_mechanisms(
    cluster: SimulatedCluster, operator: ChangeExecutor
) -> None:
    cluster.rejected_mechanism = "SCRAM-SHA-512"
    outcome = await plan_and_apply(operator, replace(BOB, mechanisms=BOTH))
    assert outcome.state is OutcomeState.INCOMPLETE
    assert outcome.notes == ("SCRAM-SHA-512: bob was not changed: unacceptable credential.",)
    with pytest.raises(RequestError, match="bob was not changed: unacceptable credential"):
        await plan_and_apply(operator, replace(BOB, mechanisms=("SCRAM-SHA-512",)))


@pytest.mark.slow
async def test_scram_user_deletion_removes_all_credentials_unless_a_mechanism_is_specified(
    cluster: SimulatedCluster, operator: ChangeExecutor
) -> None:
    await plan_and_apply(operator, replace(ANN, mechanisms=BOTH))
    plan = await operator.plan(DeleteUser("ann", ("SCRAM-SHA-256",)))
    assert plan.facts == ("SCRAM-SHA-256   8,192 iterations   → deleted",)
    assert plan.undo.endswith("To set a new password, run: ktui user set ann --mechanism SCRAM-SHA-256")
    assert plan.kafka_command is not None
    assert plan.kafka_command.endswith("--entity-name ann --delete-config SCRAM-SHA-256")
    outcome = await operator.apply(plan, typed="ann")
    assert outcome.message == "ann now has only SCRAM-SHA-512 credentials."
    await plan_and_apply(operator, DeleteUser("ann"))
    assert cluster.users == {}


@pytest.mark.parametrize(
    ("change", "why"),
    [
        (DeleteUser("bob"), "bob was not deleted: the SCRAM user does not exist."),
        (DeleteUser("bob", BOTH), "bob was not deleted: the SCRAM user does not exist."),
        (DeleteUser("ann", BOTH), "ann was not deleted: it has no SCRAM-SHA-512 credentials."),
    ],
)
async def test_deleting_a_missing_user_or_mechanism_is_refused(
    cluster: SimulatedCluster, operator: ChangeExecutor, change: Change, why: str
) -> None:
    with pytest.raises(RequestError) as caught:
        await operator.plan(change)
    assert str(caught.value) == why


@pytest.mark.parametrize("change", [BOB, ANN, DeleteUser("ann")], ids=["new", "password", "delete"])
async def test_scram_user_change_is_refused_if_credentials_changed_after_planning(
    cluster: SimulatedCluster, operator: ChangeExecutor, change: SetUser | DeleteUser
) -> None:
    plan = await operator.plan(change)
    cluster.users[change.user] = {"SCRAM-SHA-512": (4096, OLD)}
    with pytest.raises(RequestError, match="credentials changed since the plan was made"):
        await operator.apply(plan, typed=plan.confirmation.expected)
    assert cluster.changes == []


@pytest.mark.parametrize(
    "change", [BOB, replace(ANN, iterations=4096), DeleteUser("ann")], ids=["new", "iterations", "delete"]
)
async def test_scram_user_change_succeeds_after_a_lost_response_if_the_change_can_be_read_back(
    cluster: SimulatedCluster, operator: ChangeExecutor, change: Change
) -> None:
    cluster.disconnects_after = {ALTER}
    outcome = await plan_and_apply(operator, change)
    assert (outcome.state, outcome.notes != ()) == (OutcomeState.DONE, True)


@pytest.mark.slow
async def test_scram_password_change_has_an_unknown_outcome_after_a_lost_response(
    cluster: SimulatedCluster, operator: ChangeExecutor
) -> None:
    """The described credentials look the same with either password."""
    cluster.disconnects_after = {ALTER}
    with pytest.raises(
        UnknownOutcomeError, match=r"whether the password of ann was set\. It is safe to set it again"
    ):
        await plan_and_apply(operator, ANN)


@pytest.mark.slow
async def test_password_change_reports_the_failure_of_each_scram_mechanism(
    cluster: SimulatedCluster, operator: ChangeExecutor
) -> None:
    """The user has two mechanisms."""
    cluster.users["ann"] = dict.fromkeys(BOTH, (8192, OLD))
    cluster.rejected_mechanism = "SCRAM-SHA-512"
    cluster.drop_next_response(ALTER)
    with pytest.raises(
        UnknownOutcomeError, match=r"is unknown.*SCRAM-SHA-512: ann was not changed: unacceptable"
    ):
        await plan_and_apply(operator, ANN)


async def test_plan_warns_if_a_scram_user_name_starts_with_the_principal_type(
    cluster: SimulatedCluster, operator: ChangeExecutor
) -> None:
    warnings = (await operator.plan(replace(BOB, user="User:bob b"))).warnings
    assert warnings[0] == (
        "This user's principal will be User:User:bob b. SCRAM user names normally omit the User: prefix."
    )
    assert "--allow-principal 'User:User:bob b' …" in warnings[1]


async def test_scram_user_change_names_the_required_kafka_version_if_the_broker_lacks_the_api(
    cluster: SimulatedCluster,
    operator: ChangeExecutor,
) -> None:
    cluster.release = "3.4"
    with pytest.raises(
        NotSupportedError,
        match=r"managing SCRAM users requires Kafka 2\.7 or later \(3\.5 or later with KRaft\)",
    ):
        await operator.plan(BOB)


async def test_denied_scram_user_change_names_the_required_permission(
    cluster: SimulatedCluster, operator: ChangeExecutor
) -> None:
    cluster.reject(ALTER, 31)
    with pytest.raises(AuthorizationError, match="Requires Alter on Cluster"):
        await plan_and_apply(operator, BOB)


@pytest.mark.parametrize(
    "bad",
    [
        SetUser("", password=Secret(NEW)),
        SetUser("ann"),
        replace(ANN, mechanisms=("PLAIN",)),
        replace(ANN, iterations=4095),
        replace(ANN, iterations=16_385),
        DeleteUser("ann", ("PLAIN",)),
    ],
)
async def test_invalid_scram_user_changes_are_rejected(operator: ChangeExecutor, bad: Change) -> None:
    with pytest.raises(ConfigError):
        await operator.plan(bad)
