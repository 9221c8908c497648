"""The warnings before a user's credentials are deleted."""

import pytest

from ktui.adapters.changes.executor import ChangeExecutor
from ktui.adapters.changes.operations.delete_user import DeleteUser
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.errors import RequestError
from tests.adapters.changes.scenarios import with_users


@pytest.mark.parametrize("mechanisms", [(), ("SCRAM-SHA-256",)])
@pytest.mark.parametrize("principal", ["User:al", "User:ann", "User:bob"])
async def test_plan_says_who_loses_access(cluster, mechanisms, principal) -> None:
    with_users(cluster).users["ann"]["SCRAM-SHA-512"] = (4_096, "password")
    executor = ChangeExecutor(cluster.admin, ConnectionConfig(), principal=principal)
    warnings = " ".join((await executor.plan(DeleteUser("ann", mechanisms))).warnings)
    assert ("as ann with SCRAM-SHA-256." in warnings, "ACLs and quotas" in warnings) == (
        bool(mechanisms),
        not mechanisms,
    )
    assert ("ktui itself" in warnings) == (principal == "User:ann")


@pytest.mark.parametrize(
    ("user", "reason"), [("ann", "no SCRAM-SHA-512 credentials"), ("nobody", "does not exist")]
)
async def test_missing_mechanism_is_not_a_missing_user(cluster, operator_of, user, reason) -> None:
    with_users(cluster)
    with pytest.raises(RequestError, match=reason):
        await operator_of().plan(DeleteUser(user, ("SCRAM-SHA-512",)))
