"""Every operation against every guard. The cases come from the registry, so new operations are
included.
"""

import json
from collections.abc import Iterable
from pathlib import Path
from typing import Any

import pytest

from ktui.adapters.acls.model import ResourceKind
from ktui.adapters.changes.change import Change, ConfirmKind, ResourcePermission, SubjectKind
from ktui.adapters.changes.executor import ChangeExecutor, ChangePaths
from ktui.adapters.changes.guard import GuardName
from ktui.adapters.changes.lock import WriteLock
from ktui.adapters.changes.operation import Operation
from ktui.adapters.changes.plan import ChangePlan
from ktui.adapters.changes.registry import OPERATIONS_BY_NAME, operation_for
from ktui.adapters.changes.waiting import WaitPolicy
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.cluster.model import Mode
from ktui.adapters.common.errors import AuthorizationError, GuardError
from ktui.tui.actions.commands import COMMANDS
from tests.adapters.changes.audit_lines import phases
from tests.adapters.changes.examples import CONNECT, EXAMPLES, REGISTRY, Example
from tests.support.clusters.simulated.cluster import SimulatedCluster

EVERY = pytest.mark.parametrize(
    "operation", OPERATIONS_BY_NAME.values(), ids=lambda operation: operation.name
)
ABOUT_TOPICS = pytest.mark.parametrize(
    "operation",
    [o for o in OPERATIONS_BY_NAME.values() if o.subject(EXAMPLES[o.name].change).kind is SubjectKind.TOPIC],
    ids=lambda operation: operation.name,
)
TOUCHING_TOPICS = pytest.mark.parametrize(
    "operation",
    [o for o in OPERATIONS_BY_NAME.values() if o.topics(EXAMPLES[o.name].change)],
    ids=lambda operation: operation.name,
)
WITH_PERMISSIONS = pytest.mark.parametrize(
    "operation",
    # Brokers report no operations on a topic that does not exist yet.
    [
        o
        for o in OPERATIONS_BY_NAME.values()
        if o.name != "create-topic" and o.documented_changes[0].permissions
    ],
    ids=lambda operation: operation.name,
)
WITHOUT_PERMISSIONS = (SubjectKind.CONNECTOR, SubjectKind.SCHEMA)
"""The subject kinds that Kafka's ACLs do not cover."""


class Gate:
    """An executor on a simulated cluster that is prepared for the operation's example."""

    def __init__(self, tmp_path: Path, operation: Operation[Any]) -> None:
        self.example: Example = EXAMPLES[operation.name]
        self.operation = operation
        self.cluster = SimulatedCluster()
        CONNECT.sent.clear()
        REGISTRY.sent.clear()
        self.example.prepare(self.cluster)
        self.paths = ChangePaths(tmp_path / "audit.jsonl", tmp_path / "deleted")

    @property
    def changes(self) -> list[object]:
        return [*self.cluster.changes, *CONNECT.sent, *REGISTRY.sent]

    def operator(
        self, target: ConnectionConfig | None = None, lock: WriteLock | None = None
    ) -> ChangeExecutor:
        patience = WaitPolicy(0.02, 0.005)
        return ChangeExecutor(
            self.cluster.admin, target or ConnectionConfig(), lock=lock, paths=self.paths, patience=patience
        )

    async def plan(self, operator: ChangeExecutor | None = None, change: Change | None = None) -> ChangePlan:
        plan = await (operator or self.operator()).plan(change or self.example.change)
        assert self.changes == []
        return plan

    async def refused(
        self, operator: ChangeExecutor, plan: ChangePlan, guard: GuardName, **typed: str | None
    ) -> None:
        given = typed.get("typed", plan.confirmation.expected)
        kind = AuthorizationError if guard is GuardName.PERMISSION else GuardError
        with pytest.raises(kind) as caught:
            await operator.apply(plan, typed=given)
        if isinstance(caught.value, GuardError):
            assert caught.value.guard is guard
        assert self.changes == []
        if guard is not GuardName.AUDIT:
            assert phases(self.paths)[-1][0] == "refused"


@pytest.fixture
def gate(tmp_path: Path, operation: Operation[Any]) -> Gate:
    return Gate(tmp_path, operation)


def test_every_change_operation_has_exactly_one_test_example() -> None:
    assert set(EXAMPLES) == set(OPERATIONS_BY_NAME)
    for name, example in EXAMPLES.items():
        assert operation_for(example.change).name == name


def test_every_command_that_changes_the_cluster_maps_to_a_registered_operation() -> None:
    assert {command.operation for command in COMMANDS if command.changes_cluster} <= set(OPERATIONS_BY_NAME)


@EVERY
async def test_every_operation_can_be_planned_without_changing_the_cluster(
    gate: Gate,
) -> None:
    plan = await gate.plan()
    assert plan.refusals == ()
    assert operation_for(plan.change) is gate.operation
    assert type(plan.change) is gate.operation.change
    assert all((plan.request, plan.receiver, plan.undo))
    assert plan.command.startswith("ktui ")
    assert plan.subject.names or plan.subject.kind is SubjectKind.CLUSTER
    assert gate.operation.required_permissions(plan.change) or plan.subject.kind in WITHOUT_PERMISSIONS
    json.dumps(gate.operation.parameters(plan, plan.change))
    assert gate.changes == []
    assert phases(gate.paths) == []


@EVERY
async def test_every_operation_is_refused_in_read_only_mode(gate: Gate) -> None:
    operator = gate.operator(ConnectionConfig(is_read_only=True))
    plan = await gate.plan(operator)
    assert [refusal.guard for refusal in plan.refusals] == [GuardName.READ_ONLY]
    await gate.refused(operator, plan, GuardName.READ_ONLY)


@EVERY
async def test_every_operation_on_a_production_cluster_is_refused_except_during_a_timed_unlock(
    gate: Gate,
) -> None:
    target = ConnectionConfig(environment="production")
    now = [0.0]
    lock = WriteLock(is_locked=target.is_locked, monotonic=lambda: now[0])
    operator = gate.operator(target, lock)
    plan = await gate.plan(operator)
    assert [refusal.guard for refusal in plan.refusals] == [GuardName.LOCKED]
    await gate.refused(operator, plan, GuardName.LOCKED)
    lock.unlock(60)
    assert (await gate.plan(operator)).refusals == ()
    now[0] = 60.0
    await gate.refused(operator, plan, GuardName.LOCKED)


@EVERY
async def test_read_only_mode_refuses_changes_even_if_the_production_cluster_is_unlocked(gate: Gate) -> None:
    lock = WriteLock(is_locked=True)
    lock.unlock(60)
    operator = gate.operator(ConnectionConfig(environment="production", is_read_only=True), lock)
    await gate.refused(operator, await gate.plan(operator), GuardName.READ_ONLY)


@EVERY
async def test_every_operation_is_refused_if_the_cluster_id_differs_from_the_configured_id(
    gate: Gate,
) -> None:
    operator = gate.operator(ConnectionConfig(expect_cluster_id="other"))
    plan = await gate.plan(operator)
    assert [refusal.guard for refusal in plan.refusals] == [GuardName.CLUSTER]
    await gate.refused(operator, plan, GuardName.CLUSTER)


@EVERY
async def test_every_operation_is_refused_if_the_cluster_id_changed_after_planning(gate: Gate) -> None:
    operator = gate.operator()
    plan = await gate.plan(operator)
    gate.cluster.cluster_id = "cluster-b"
    await gate.refused(operator, plan, GuardName.CLUSTER)


@TOUCHING_TOPICS
async def test_operation_on_a_protected_topic_is_refused(gate: Gate) -> None:
    operator = gate.operator(ConnectionConfig(protected_topics=("o*",)))
    plan = await gate.plan(operator)
    assert [refusal.guard for refusal in plan.refusals] == [GuardName.PROTECTED]
    await gate.refused(operator, plan, GuardName.PROTECTED)


@ABOUT_TOPICS
async def test_consumer_offsets_topic_is_protected_from_all_but_explicitly_exempt_operations(
    gate: Gate,
) -> None:
    change = gate.example.internal
    assert change is not None
    gate.cluster.brokers |= {2, 3}
    gate.cluster.put("__consumer_offsets", ((1, 2), (2, 3)), is_internal=True, leaders=(2, 3))
    if gate.operation.name == "create-topic":
        del gate.cluster.topics["__consumer_offsets"]
    operator = gate.operator()
    plan = await gate.plan(operator, change)
    expected = [GuardName.INTERNAL] if gate.operation.spares_internal else []
    assert [refusal.guard for refusal in plan.refusals] == expected
    if gate.operation.spares_internal:
        await gate.refused(operator, plan, GuardName.INTERNAL)


def deny(gate: Gate, permissions: Iterable[ResourcePermission]) -> None:
    """Let the brokers report every operation on these resources, except the denied ones."""
    for permission in permissions:
        key = (ResourceKind[permission.kind.name], permission.name)
        gate.cluster.granted[key] = gate.cluster.granted.get(key, frozenset(AclOperation)) - {
            permission.operation
        }


@pytest.mark.slow
@WITH_PERMISSIONS
async def test_operation_is_refused_if_a_permission_is_known_to_be_missing(gate: Gate) -> None:
    needs = gate.operation.required_permissions((await gate.plan()).change)
    deny(gate, (permission for need in needs for permission in need.any_of))
    operator = gate.operator()
    plan = await gate.plan(operator)
    assert {refusal.guard for refusal in plan.refusals} == {GuardName.PERMISSION}
    await gate.refused(operator, plan, GuardName.PERMISSION)


@EVERY
async def test_operation_is_allowed_with_any_one_of_its_alternative_permissions(gate: Gate) -> None:
    needs = gate.operation.required_permissions((await gate.plan()).change)
    deny(
        gate,
        {permission for need in needs for permission in need.any_of} - {need.any_of[0] for need in needs},
    )
    assert (await gate.plan()).refusals == ()


@EVERY
@pytest.mark.parametrize("typed", [None, "", "order", "YES", "orders ", "orders\n"])
async def test_operation_is_refused_if_the_confirmation_does_not_match_exactly(
    gate: Gate, typed: str | None
) -> None:
    operator = gate.operator()
    plan = await gate.plan(operator)
    if plan.confirmation.kind is ConfirmKind.NONE:
        assert plan.confirmation.expected == ""
        return
    assert plan.confirmation.expected
    await gate.refused(operator, plan, GuardName.NAME, typed=typed)


@EVERY
async def test_every_operation_is_refused_if_the_audit_log_is_unwritable(gate: Gate) -> None:
    gate.paths.audit.mkdir(parents=True)
    operator = gate.operator()
    plan = await gate.plan(operator)
    await gate.refused(operator, plan, GuardName.AUDIT)
    assert not list(gate.paths.definitions.glob("*"))


@EVERY
@pytest.mark.parametrize("mode", [Mode.KRAFT, Mode.ZOOKEEPER])
async def test_every_operation_writes_an_audit_entry_before_sending_its_first_change(
    gate: Gate, mode: Mode
) -> None:
    if mode not in gate.example.modes:
        return
    gate.cluster.mode = mode
    seen: list[tuple[object, object]] = []
    gate.cluster.on_change = lambda: seen.extend(phases(gate.paths))
    operator = gate.operator()
    plan = await gate.plan(operator)
    await operator.apply(plan, typed=plan.confirmation.expected)
    assert seen[:1] == [("intent", None)]
    assert phases(gate.paths)[0] == ("intent", None)
    assert phases(gate.paths)[-1][0] == "result"
