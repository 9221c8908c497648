"""SCRAM users made, given another password and deleted, against values."""

from __future__ import annotations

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
    ConnectionLostError,
    NotSupportedError,
    RequestError,
    UnknownOutcomeError,
)
from ktui.adapters.common.secret import Secret
from tests.adapters.changes.audit_lines import Make, audit_lines
from tests.adapters.changes.fake_admin import FakeAdmin
from tests.adapters.changes.in_memory_users import NEW, OLD, InMemoryUsers, with_users

ALTER = ApiKey.ALTER_USER_SCRAM_CREDENTIALS
BOTH = ("SCRAM-SHA-256", "SCRAM-SHA-512")
ANN = SetUser("ann", password=Secret(NEW))
BOB = SetUser("bob", password=Secret(NEW))


@pytest.fixture
def users(admin: FakeAdmin) -> InMemoryUsers:
    """`ann` has a password for SHA-256."""
    return with_users(admin)


@pytest.fixture
def operator(operator_of: Make) -> ChangeExecutor:
    return operator_of()


async def do(operator: ChangeExecutor, change: Change) -> ChangeOutcome:
    plan = await operator.plan(change)
    return await operator.apply(plan, typed=plan.confirmation.expected)


async def test_a_new_user(users: InMemoryUsers, operator: ChangeExecutor) -> None:
    plan = await operator.plan(BOB)
    assert plan.facts == ("SCRAM-SHA-512   new, 4,096 iterations",)
    assert "bob has no access until an ACL grants it" in plan.warnings[0]
    assert plan.undo == "ktui user delete bob --confirm bob"
    outcome = await operator.apply(plan, typed="yes")
    assert (outcome.state, outcome.sentence) == (OutcomeState.DONE, "Created user bob.")
    assert users.users["bob"] == {"SCRAM-SHA-512": (4096, NEW)}


async def test_a_new_password_is_for_the_mechanisms_that_the_user_has(
    users: InMemoryUsers, operator: ChangeExecutor
) -> None:
    plan = await operator.plan(ANN)
    assert plan.facts == ("SCRAM-SHA-256   password replaced, 8,192 iterations (unchanged)",)
    assert plan.warnings == (
        "Clients will no longer be able to authenticate with the old password. Existing connections stay "
        "open.",
    )
    assert "cannot be read" in plan.undo
    outcome = await operator.apply(plan, typed="yes")
    assert outcome.sentence == "Set the password of ann."
    assert users.users["ann"] == {"SCRAM-SHA-256": (8192, NEW)}


async def test_an_old_password_that_still_works_is_told(
    users: InMemoryUsers, operator: ChangeExecutor
) -> None:
    plan = await operator.plan(replace(ANN, mechanisms=("SCRAM-SHA-512",), iterations=5000))
    assert plan.facts == ("SCRAM-SHA-512   new, 5,000 iterations",)
    assert plan.warnings == ("The old password will still work with SCRAM-SHA-256.",)
    assert plan.undo == "ktui user delete ann --mechanism SCRAM-SHA-512 --confirm ann"
    assert plan.command == "ktui user set ann --mechanism SCRAM-SHA-512 --iterations 5000"
    await operator.apply(plan, typed="yes")
    assert users.users["ann"] == {"SCRAM-SHA-256": (8192, OLD), "SCRAM-SHA-512": (5000, NEW)}


async def test_who_logs_in_as_the_user_is_told(users: InMemoryUsers, admin: FakeAdmin) -> None:
    operator = ChangeExecutor(admin, ConnectionConfig(), principal="User:ann")
    for change in (ANN, DeleteUser("ann")):
        assert any(
            "ktui itself is authenticated as this user" in one
            for one in (await operator.plan(change)).warnings
        )


async def test_the_password_stands_nowhere(
    users: InMemoryUsers, operator: ChangeExecutor, paths: ChangePaths
) -> None:
    plan = await operator.plan(ANN)
    await operator.apply(plan, typed="yes")
    assert users.users["ann"] == {"SCRAM-SHA-256": (8192, NEW)}
    assert NEW not in f"{plan!r} {plan.command} {plan.kafka_command} {paths.audit.read_text()}"
    assert audit_lines(paths)[0]["parameters"] == {
        "before": {"SCRAM-SHA-256": 8192},
        "after": {"SCRAM-SHA-256": 8192},
    }


async def test_each_mechanism_is_a_request_of_its_own(users: InMemoryUsers, operator: ChangeExecutor) -> None:
    """KRaft refuses two of one user in one request."""
    await do(operator, replace(BOB, mechanisms=BOTH))
    assert users.users["bob"] == dict.fromkeys(BOTH, (4096, NEW))
    outcome = await do(operator, DeleteUser("bob"))
    assert outcome.sentence == "Deleted user bob."
    assert [api for api, _ in users.admin.link.changes] == [ALTER] * 4


async def test_one_of_two_mechanisms_is_refused(users: InMemoryUsers, operator: ChangeExecutor) -> None:
    users.refused = "SCRAM-SHA-512"
    outcome = await do(operator, replace(BOB, mechanisms=BOTH))
    assert outcome.state is OutcomeState.INCOMPLETE
    assert outcome.notes == ("SCRAM-SHA-512: bob was not changed: unacceptable credential.",)
    with pytest.raises(RequestError, match="bob was not changed: unacceptable credential"):
        await do(operator, replace(BOB, mechanisms=("SCRAM-SHA-512",)))


async def test_a_user_and_one_mechanism_are_deleted(users: InMemoryUsers, operator: ChangeExecutor) -> None:
    await do(operator, replace(ANN, mechanisms=BOTH))
    plan = await operator.plan(DeleteUser("ann", ("SCRAM-SHA-256",)))
    assert plan.facts == ("SCRAM-SHA-256   8,192 iterations   → deleted",)
    assert plan.undo.endswith("To set a new password, run: ktui user set ann --mechanism SCRAM-SHA-256")
    assert plan.kafka_command is not None
    assert plan.kafka_command.endswith("--entity-name ann --delete-config SCRAM-SHA-256")
    outcome = await operator.apply(plan, typed="ann")
    assert outcome.sentence == "ann now has only SCRAM-SHA-512 credentials."
    await do(operator, DeleteUser("ann"))
    assert users.users == {}


@pytest.mark.parametrize(
    ("change", "why"),
    [
        (DeleteUser("bob"), "bob was not deleted: the SCRAM user does not exist."),
        (DeleteUser("bob", BOTH), "bob was not deleted: the SCRAM user does not exist."),
        (DeleteUser("ann", BOTH), "ann was not deleted: it has no SCRAM-SHA-512 credentials."),
    ],
)
async def test_who_is_not_there_is_not_deleted(
    users: InMemoryUsers, operator: ChangeExecutor, change: Change, why: str
) -> None:
    with pytest.raises(RequestError) as caught:
        await operator.plan(change)
    assert str(caught.value) == why


@pytest.mark.parametrize("change", [BOB, ANN, DeleteUser("ann")], ids=["new", "password", "delete"])
async def test_somebody_was_quicker(
    users: InMemoryUsers, operator: ChangeExecutor, change: SetUser | DeleteUser
) -> None:
    plan = await operator.plan(change)
    users.users[change.user] = {"SCRAM-SHA-512": (4096, OLD)}
    with pytest.raises(RequestError, match="credentials have changed since the plan was made"):
        await operator.apply(plan, typed=plan.confirmation.expected)
    assert users.admin.link.changes == []


@pytest.mark.parametrize(
    "change", [BOB, replace(ANN, iterations=4096), DeleteUser("ann")], ids=["new", "iterations", "delete"]
)
async def test_a_lost_answer_is_made_up_for_by_what_is_there(
    users: InMemoryUsers, operator: ChangeExecutor, change: Change
) -> None:
    users.admin.link.breaks = {ALTER}
    outcome = await do(operator, change)
    assert (outcome.state, outcome.notes != ()) == (OutcomeState.DONE, True)


async def test_a_password_that_may_be_replaced_is_never_told_as_done(
    users: InMemoryUsers, operator: ChangeExecutor
) -> None:
    """It looks the same with the old one."""
    users.admin.link.breaks = {ALTER}
    with pytest.raises(
        UnknownOutcomeError, match=r"whether the password of ann was set\. It is safe to set it again"
    ):
        await do(operator, ANN)


async def test_what_was_refused_is_told_beside_a_lost_answer(
    users: InMemoryUsers, operator: ChangeExecutor, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Of two mechanisms."""
    users.users["ann"] = dict.fromkeys(BOTH, (8192, OLD))
    users.refused, own = "SCRAM-SHA-512", users.admin.link.request

    async def request(api_key: int, version: int, body: bytes, *, is_flexible: bool) -> bytes:
        answer = await own(api_key, version, body, is_flexible=is_flexible)
        if api_key == ALTER and len(users.admin.link.changes) == 1:
            raise ConnectionLostError("one:9092 closed the connection")
        return answer

    monkeypatch.setattr(users.admin.link, "request", request)
    with pytest.raises(
        UnknownOutcomeError, match=r"is unknown.*SCRAM-SHA-512: ann was not changed: unacceptable"
    ):
        await do(operator, ANN)


async def test_a_name_is_written_as_rules_and_shells_take_it(
    users: InMemoryUsers, operator: ChangeExecutor
) -> None:
    warnings = (await operator.plan(replace(BOB, user="User:bob b"))).warnings
    assert warnings[0] == (
        "This user's principal will be User:User:bob b. SCRAM user names normally omit the User: prefix."
    )
    assert "--allow-principal 'User:User:bob b' …" in warnings[1]


async def test_brokers_without_scram_users(operator: ChangeExecutor) -> None:
    with pytest.raises(
        NotSupportedError,
        match=r"managing SCRAM users requires Kafka 2\.7 or later \(3\.5 or later with KRaft\)",
    ):
        await operator.plan(BOB)


async def test_no_right(users: InMemoryUsers, operator: ChangeExecutor) -> None:
    users.errors[ALTER] = (31, None)
    with pytest.raises(AuthorizationError, match="Requires Alter on Cluster"):
        await do(operator, BOB)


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
async def test_what_cannot_be(operator: ChangeExecutor, bad: Change) -> None:
    with pytest.raises(ConfigError):
        await operator.plan(bad)
