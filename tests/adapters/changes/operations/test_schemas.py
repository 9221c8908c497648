"""Deleting subjects and setting compatibility levels, on fakes modelled on each registry's
source code.
"""

from collections.abc import Iterator
from contextlib import nullcontext
from pathlib import Path
from unittest.mock import Mock

import pytest

from ktui.adapters.changes.executor import ChangeExecutor, ChangePaths
from ktui.adapters.changes.operations.delete_schema import DeleteSchema
from ktui.adapters.changes.operations.register_schema import RegisterSchema
from ktui.adapters.changes.operations.set_compatibility import SetCompatibility
from ktui.adapters.changes.plan import ChangeOutcome, ChangeProgress, ChangeStage, OutcomeState
from ktui.adapters.changes.registry import operation_for
from ktui.adapters.changes.waiting import WaitPolicy
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.errors import ConfigError, ConnectionLostError, RequestError, UnknownOutcomeError
from ktui.adapters.records.decoding.registry_client import RegistryError
from ktui.adapters.schemas.subjects import SubjectRegistry, SubjectVersion
from tests.adapters.changes.pauses import record_pauses
from tests.adapters.schemas.stateful_registry import (
    APICURIO,
    CONFLUENT_5_4,
    CONFLUENT_6,
    CONFLUENT_7,
    CONFLUENT_8,
    KARAPACE,
    RELEASES,
    Release,
    StatefulRegistry,
)
from tests.support.clusters.simulated.cluster import SimulatedCluster

EVERY = pytest.mark.parametrize("release", RELEASES, ids=lambda release: release.name)


@pytest.fixture
def release() -> Release:
    return CONFLUENT_7


@pytest.fixture
def server(release: Release) -> Iterator[StatefulRegistry]:
    with StatefulRegistry(release) as running:
        for text in ('"int"', '"long"', '"double"'):
            running.add("orders-value", text)
        running.changes.clear()
        yield running


@pytest.fixture
def registry(server: StatefulRegistry) -> SubjectRegistry:
    return SubjectRegistry(server.url, 5)


@pytest.fixture
def operator(tmp_path: Path) -> ChangeExecutor:
    paths = ChangePaths(tmp_path / "audit.jsonl", tmp_path / "deleted")
    return ChangeExecutor(
        SimulatedCluster().admin, ConnectionConfig(), paths=paths, patience=WaitPolicy(0.2, 0.01)
    )


async def delete(operator: ChangeExecutor, change: DeleteSchema) -> str:
    plan = await operator.plan(change)
    return (await operator.apply(plan, typed=change.subject)).message


@pytest.mark.slow
@pytest.mark.parametrize("release", [CONFLUENT_5_4, CONFLUENT_7], ids=lambda release: release.name)
async def test_subject_is_soft_deleted_by_default(
    server: StatefulRegistry, registry: SubjectRegistry, operator: ChangeExecutor
) -> None:
    change = DeleteSchema(registry, "orders-value")
    plan = await operator.plan(change)
    assert plan.facts == ("orders-value   versions 1-3",)
    assert await delete(operator, change) == "Deleted orders-value."
    assert server.changes == ["DELETE /subjects/orders-value"]
    with pytest.raises(RequestError, match="orders-value was not deleted: it "):
        await operator.plan(change)


@pytest.mark.slow
@EVERY
async def test_permanent_subject_deletion_soft_deletes_the_subject_first(
    server: StatefulRegistry, registry: SubjectRegistry, operator: ChangeExecutor, release: Release
) -> None:
    change = DeleteSchema(registry, "orders-value", for_good=True)
    assert await delete(operator, change) == "Deleted orders-value permanently."
    assert server.changes == [
        "DELETE /subjects/orders-value",
        "DELETE /subjects/orders-value?permanent=true",
    ]
    assert not server.versions or release is CONFLUENT_5_4
    with pytest.raises(RequestError, match="it is not in the registry"):
        await operator.plan(change)


@pytest.mark.parametrize("release", [APICURIO], ids=lambda release: release.name)
async def test_subject_soft_delete_is_refused_if_the_registry_only_deletes_permanently(
    server: StatefulRegistry, registry: SubjectRegistry, operator: ChangeExecutor
) -> None:
    with pytest.raises(RequestError, match=r"only supports permanent deletion.*can no longer be decoded"):
        await operator.plan(DeleteSchema(registry, "orders-value"))
    assert server.changes == []


@pytest.mark.slow
@pytest.mark.parametrize("release", [CONFLUENT_7, KARAPACE], ids=lambda release: release.name)
@pytest.mark.parametrize("soft_deleted", [None, 2], ids=["subject", "version"])
async def test_subject_can_be_deleted_permanently_after_a_soft_deletion(
    server: StatefulRegistry, registry: SubjectRegistry, operator: ChangeExecutor, soft_deleted: int | None
) -> None:
    await delete(operator, DeleteSchema(registry, "orders-value", soft_deleted))
    await delete(operator, DeleteSchema(registry, "orders-value", for_good=True))
    assert server.versions == []


async def test_references_of_an_active_version_are_unknown_if_the_registry_does_not_find_it(
    server: StatefulRegistry, registry: SubjectRegistry, operator: ChangeExecutor
) -> None:
    server.statuses["GET /subjects/orders-value/versions/2/referencedby"] = (404, {"error_code": 40402})
    with pytest.raises(RequestError, match="did not report whether other schemas reference it"):
        await operator.plan(DeleteSchema(registry, "orders-value", 2, for_good=True))


@pytest.mark.slow
@pytest.mark.parametrize("release", [CONFLUENT_7, KARAPACE], ids=lambda release: release.name)
async def test_soft_deleted_schema_version_can_later_be_deleted_permanently(
    server: StatefulRegistry, registry: SubjectRegistry, operator: ChangeExecutor
) -> None:
    change = DeleteSchema(registry, "orders-value", 2)
    assert await delete(operator, change) == "Deleted version 2 of orders-value."
    assert registry.version_numbers("orders-value") == (1, 3)
    with pytest.raises(RequestError, match="it is already soft-deleted and can only be deleted permanently"):
        await operator.plan(change)
    server.changes.clear()
    for_good = DeleteSchema(registry, "orders-value", 2, for_good=True)
    plan = await operator.plan(for_good)
    assert await delete(operator, for_good) == "Deleted version 2 of orders-value permanently."
    assert server.changes == [plan.request] == ["DELETE /subjects/orders-value/versions/2?permanent=true"]


@pytest.mark.slow
@pytest.mark.parametrize("release", [CONFLUENT_7, APICURIO], ids=lambda release: release.name)
async def test_subject_deletion_is_refused_if_another_schema_references_the_subject(
    server: StatefulRegistry, registry: SubjectRegistry, operator: ChangeExecutor
) -> None:
    server.add("cart-value", '"Order"', "AVRO", ("Order", "orders-value", 2))
    with pytest.raises(RequestError, match="was not deleted: it is referenced by version 1 of cart-value"):
        await operator.plan(DeleteSchema(registry, "orders-value"))
    unused = DeleteSchema(registry, "orders-value", 1, for_good=registry.deletes_only_permanently)
    assert (await operator.plan(unused)).refusals == ()


@pytest.mark.slow
async def test_subject_deletion_is_refused_if_a_version_was_added_after_planning(
    server: StatefulRegistry, registry: SubjectRegistry, operator: ChangeExecutor
) -> None:
    plan = await operator.plan(DeleteSchema(registry, "orders-value", for_good=True))
    server.add("orders-value", '"string"')
    server.changes.clear()
    with pytest.raises(
        RequestError, match="orders-value was not deleted: its versions changed since the plan was made"
    ):
        await operator.apply(plan, typed="orders-value")
    assert server.changes == []


@pytest.mark.slow
async def test_permanent_subject_deletion_continues_after_a_lost_soft_delete_response(
    server: StatefulRegistry,
    registry: SubjectRegistry,
    operator: ChangeExecutor,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    original_delete = registry.delete

    def delete(name: str, number: int | None = None, *, for_good: bool = False) -> tuple[int, ...]:
        gone = original_delete(name, number, for_good=for_good)
        if not for_good:
            raise ConnectionLostError("the registry did not answer")
        return gone

    monkeypatch.setattr(registry, "delete", delete)
    plan = await operator.plan(DeleteSchema(registry, "orders-value", for_good=True))
    outcome = await operator.apply(plan, typed="orders-value")
    assert outcome == ChangeOutcome(OutcomeState.DONE, "Deleted orders-value permanently.")
    assert server.versions == []


@pytest.mark.slow
async def test_permanent_subject_deletion_is_refused_if_the_lookup_of_referencing_schemas_fails(
    registry: SubjectRegistry, operator: ChangeExecutor, monkeypatch: pytest.MonkeyPatch
) -> None:
    def is_silent(version: SubjectVersion) -> tuple[SubjectVersion, ...]:
        raise RegistryError("no response from the registry")

    monkeypatch.setattr(registry, "referenced_by", is_silent)
    with pytest.raises(RequestError, match="did not report whether other schemas reference it"):
        await operator.plan(DeleteSchema(registry, "orders-value", for_good=True))
    plan = await operator.plan(DeleteSchema(registry, "orders-value"))
    assert plan.warnings == ("The registry did not report whether other schemas reference this schema.",)


@pytest.mark.parametrize("subject", ["payments-value", "payments-Order", ":.eu:payments-shop.order"])
async def test_subject_deletion_is_refused_if_the_subject_belongs_to_a_protected_topic(
    server: StatefulRegistry, registry: SubjectRegistry, tmp_path: Path, subject: str
) -> None:
    server.add(subject, '"int"')
    paths = ChangePaths(tmp_path / "audit.jsonl", tmp_path / "deleted")
    operator = ChangeExecutor(
        SimulatedCluster().admin, ConnectionConfig(protected_topics=("payments",)), paths=paths
    )
    plan = await operator.plan(DeleteSchema(registry, subject))
    assert [refusal.guard for refusal in plan.refusals] == ["protected"]


@pytest.mark.slow
@EVERY
async def test_setting_a_subjects_compatibility_level_overrides_the_global_level(
    server: StatefulRegistry, registry: SubjectRegistry, operator: ChangeExecutor
) -> None:
    change = SetCompatibility(registry, "orders-value", "FULL")
    plan = await operator.plan(change)
    assert plan.facts == ("orders-value   BACKWARD (global level) → FULL",)
    assert "schema compatibility orders-value --set DEFAULT" in plan.undo
    outcome = await operator.apply(plan, typed="yes")
    assert (outcome.message, registry.effective_compatibility("orders-value")) == (
        "Set the compatibility level of orders-value to FULL.",
        "FULL",
    )
    with pytest.raises(RequestError, match="orders-value is already FULL"):
        await operator.plan(change)


@pytest.mark.parametrize("release", [CONFLUENT_7, APICURIO], ids=lambda release: release.name)
async def test_setting_compatibility_to_default_reverts_a_subject_to_the_global_level(
    server: StatefulRegistry, registry: SubjectRegistry, operator: ChangeExecutor
) -> None:
    server.rules["orders-value"] = "FULL"
    plan = await operator.plan(SetCompatibility(registry, "orders-value", "DEFAULT"))
    outcome = await operator.apply(plan, typed="yes")
    assert outcome.message == "Set the compatibility level of orders-value to the global level."
    assert server.rules == {None: "BACKWARD"}


@pytest.mark.parametrize("release", [CONFLUENT_7, CONFLUENT_8], ids=lambda release: release.name)
async def test_removing_a_compatibility_level_preserves_other_subject_configs(
    server: StatefulRegistry, registry: SubjectRegistry, operator: ChangeExecutor, release: Release
) -> None:
    server.rules["orders-value"] = "FULL"
    server.beside["orders-value"] = {"normalize": True, "alias": "orders"}
    change = SetCompatibility(registry, "orders-value", "DEFAULT")
    if release is CONFLUENT_7:
        with pytest.raises(
            RequestError,
            match="before Confluent 8, removing a compatibility level also removes alias, normalize",
        ):
            await operator.plan(change)
    else:
        plan = await operator.plan(change)
        assert (await operator.apply(plan, typed="yes")).is_done
        assert server.rules == {None: "BACKWARD"}
    assert server.beside["orders-value"] == {"normalize": True, "alias": "orders"}


async def test_compatibility_change_is_refused_if_someone_else_changed_the_level_after_planning(
    server: StatefulRegistry, registry: SubjectRegistry, operator: ChangeExecutor
) -> None:
    plan = await operator.plan(SetCompatibility(registry, "orders-value", "NONE"))
    server.rules["orders-value"] = "FULL"
    with pytest.raises(RequestError, match="level changed since the plan was made"):
        await operator.apply(plan, typed="yes")
    assert server.rules["orders-value"] == "FULL"


@pytest.mark.slow
@pytest.mark.parametrize(
    "release", [CONFLUENT_7, Release("Confluent 7.4", looks_up_without_metadata=True)], ids=lambda r: r.name
)
async def test_schema_registration_succeeds_even_if_the_registry_adds_inherited_metadata(
    server: StatefulRegistry, registry: SubjectRegistry, operator: ChangeExecutor
) -> None:
    server.versions[-1].schema["metadata"] = {"properties": {"owner": "shop"}}
    plan = await operator.plan(RegisterSchema(registry, "orders-value", "order.avsc", '"string"', "AVRO"))
    outcome = await operator.apply(plan)
    assert outcome == ChangeOutcome(OutcomeState.DONE, "Registered order.avsc as version 4 of orders-value.")


@pytest.mark.parametrize("release", [CONFLUENT_5_4, CONFLUENT_6], ids=lambda release: release.name)
async def test_compatibility_level_cannot_be_removed_before_confluent_7(
    server: StatefulRegistry, registry: SubjectRegistry, operator: ChangeExecutor
) -> None:
    server.rules["orders-value"] = "FULL"
    plan = await operator.plan(SetCompatibility(registry, "orders-value", "DEFAULT"))
    with pytest.raises(
        RequestError,
        match=r"HTTP 405.* Before Confluent 7, a subject's compatibility level cannot be removed",
    ):
        await operator.apply(plan, typed="yes")


async def test_global_compatibility_plan_warns_that_subjects_of_protected_topics_are_affected(
    registry: SubjectRegistry, tmp_path: Path
) -> None:
    paths = ChangePaths(tmp_path / "audit.jsonl", tmp_path / "deleted")
    operator = ChangeExecutor(
        SimulatedCluster().admin, ConnectionConfig(protected_topics=("pay*", "audit")), paths=paths
    )
    (warning,) = (await operator.plan(SetCompatibility(registry, None, "FULL"))).warnings
    assert warning.startswith("This also applies to subjects of protected topics (pay*, audit)")


async def test_global_compatibility_level_accepts_the_value_none_but_rejects_the_value_default(
    server: StatefulRegistry, registry: SubjectRegistry, operator: ChangeExecutor
) -> None:
    plan = await operator.plan(SetCompatibility(registry, None, "NONE"))
    assert plan.facts == ("all subjects   BACKWARD → NONE",)
    assert plan.warnings == (
        "This allows any schema to be registered, including schemas that break consumers.",
    )
    outcome = await operator.apply(plan, typed="all subjects")
    assert (outcome.message, server.rules) == (
        "Set the compatibility level of all subjects to NONE.",
        {None: "NONE"},
    )
    with pytest.raises(ConfigError, match="DEFAULT is not a valid compatibility level for all subjects"):
        await operator.plan(SetCompatibility(registry, None, "DEFAULT"))


@pytest.mark.parametrize(("for_good", "versions"), [(False, (1, 3)), (True, (1, 2, 3))])
async def test_only_a_permanent_deletion_is_planned_as_irreversible(
    registry, operator, for_good, versions
) -> None:
    registry.delete("orders-value", 2)
    plan = await operator.plan(DeleteSchema(registry, "orders-value", for_good=for_good))
    assert plan.change.numbers == versions
    signs = {
        "permanent" in plan.request,
        "--permanent" in plan.command,
        "not possible" in plan.undo,
        bool(plan.warnings),
    }
    assert signs == {for_good}


@pytest.mark.parametrize(
    ("referrer", "version", "code"),
    [("orders-value", None, None), ("orders-value", 1, 422), ("z", None, 422), ("z", 9, 404)],
)
async def test_reference_blocks_a_deletion_unless_it_is_deleted_too(
    server, registry, operator, referrer, version, code
) -> None:
    server.add(referrer, '"Order"', "AVRO", ("Order", "orders-value", 1))
    with pytest.raises(RequestError, check=lambda error: error.code == code) if code else nullcontext():
        await operator.plan(DeleteSchema(registry, "orders-value", version))


@pytest.mark.slow
async def test_deletion_is_refused_if_a_version_disappeared_after_planning(registry, operator) -> None:
    plan = await operator.plan(DeleteSchema(registry, "orders-value"))
    registry.delete("orders-value", 3)
    with pytest.raises(RequestError, match="versions changed"):
        await operator.apply(plan, typed="orders-value")


@pytest.mark.slow
async def test_outcome_names_a_version_that_was_registered_just_before_the_deletion(
    server, registry, operator
) -> None:
    def race(progress: ChangeProgress) -> None:
        if progress.stage is ChangeStage.SENT:
            registry.delete("orders-value", 1)
            server.add("orders-value", '"string"')

    plan = await operator.plan(DeleteSchema(registry, "orders-value"))
    (note,) = (await operator.apply(plan, typed="orders-value", report=race)).notes
    assert note.endswith("also deleted: 4.")


@pytest.mark.slow
@pytest.mark.parametrize("for_good", [True, False])
async def test_soft_deletion_without_a_response_is_never_made_permanent(
    server, registry, operator, monkeypatch, for_good
) -> None:
    def lose(*args, **options):
        if not for_good:
            original(*args, **options)
        raise ConnectionLostError("no response")

    original = registry.delete
    monkeypatch.setattr(registry, "delete", sent := Mock(wraps=lose))
    plan = await operator.plan(DeleteSchema(registry, "orders-value", for_good=for_good))
    with pytest.raises(UnknownOutcomeError) if for_good else nullcontext():
        assert "no response" in (await operator.apply(plan, typed="orders-value")).notes[0]
    assert [call.kwargs for call in sent.call_args_list] == [{"for_good": False}]


@pytest.mark.parametrize("version", [None, 0, 1])
def test_versions_start_at_one(version) -> None:
    change = DeleteSchema(Mock(), "orders-value", version)
    with pytest.raises(ConfigError) if version == 0 else nullcontext():
        operation_for(change).check(change)


GAVE_UP = [(500, {"error_code": 50002, "message": "The operation timed out"}), (504, "Gateway Timeout")]


@pytest.mark.slow
@pytest.mark.parametrize("response", GAVE_UP, ids=["registry", "gateway"])
@pytest.mark.parametrize(
    ("request_start", "build"),
    [
        ("DELETE /subjects", lambda registry: DeleteSchema(registry, "orders-value")),
        ("PUT /config", lambda registry: SetCompatibility(registry, "orders-value", "FULL")),
        ("POST /subjects/orders-value/versions", lambda registry: registration(registry, "orders-value")),
    ],
)
async def test_change_is_read_back_and_not_resent_after_a_timeout_response(
    server, registry, operator, response, request_start, build
):
    plan = await operator.plan(build(registry))
    server.statuses[request_start] = response
    outcome = await operator.apply(plan, typed=plan.confirmation.expected)
    assert (outcome.state, len(server.changes)) == (OutcomeState.DONE, 1)


@pytest.mark.slow
async def test_outcome_is_unknown_if_a_deletion_gets_a_gateway_error_and_the_subject_remains(
    server, registry, operator, monkeypatch
):
    monkeypatch.setattr(server, "_delete", lambda *_: [])
    server.statuses["DELETE"] = (502, "")
    with pytest.raises(UnknownOutcomeError, match="502"):
        await delete(operator, DeleteSchema(registry, "orders-value"))


@pytest.mark.slow
@pytest.mark.parametrize("for_good", [False, True])
async def test_read_back_backs_off_after_a_gateway_error(server, registry, operator, monkeypatch, for_good):
    monkeypatch.setattr(server, "_delete", lambda *_: [])
    server.statuses["DELETE"] = (504, "")
    pauses = record_pauses(monkeypatch, 3)
    plan = await operator.plan(DeleteSchema(registry, "orders-value", for_good=for_good))
    with pytest.raises(UnknownOutcomeError):
        await operator.apply(plan, typed=plan.confirmation.expected)
    assert [pause / pauses[0] for pause in pauses[:3]] == pytest.approx([1, 1.5, 2.25])


def registration(registry, subject):
    return RegisterSchema(registry, subject, file="order.avsc", text='"string"', kind="AVRO")


@pytest.mark.slow
@pytest.mark.parametrize("statuses", [{}, *({"GET /config": (code, {})} for code in (403, 503))], ids=str)
async def test_deletion_through_an_alias_is_refused_and_names_the_target(
    server, registry, operator, statuses
):
    server.beside["old-value"] = {"alias": "orders-value"}
    server.statuses = statuses
    with pytest.raises(RequestError, match="orders-value") as raised:
        await operator.plan(DeleteSchema(registry, "old-value"))
    assert (raised.value.name, server.changes) == ("SUBJECT_IS_ALIAS", [])
    assert "alias" not in str((await operator.plan(DeleteSchema(registry, "orders-value"))).warnings)


@pytest.mark.slow
async def test_deleting_the_last_version_keeps_the_subject_config_in_the_plan_and_the_audit_log(
    server, registry, operator
):
    assert (await operator.plan(DeleteSchema(registry, "orders-value"))).warnings == ()
    server.rules["orders-value"] = "FULL_TRANSITIVE"
    server.beside["orders-value"] = {"defaultRuleSet": {"domainRules": [{"params": {"secret": "s3cr3t"}}]}}
    *earlier, last = registry.version_numbers("orders-value", with_deleted=False)
    assert earlier
    for version in earlier:
        plan = await operator.plan(DeleteSchema(registry, "orders-value", version))
        assert plan.warnings == ()
        await operator.apply(plan, typed="orders-value")
    plan = await operator.plan(DeleteSchema(registry, "orders-value", last))
    await operator.apply(plan, typed="orders-value")
    for text in (*plan.warnings, plan.undo, (operator.state_directory / "audit.jsonl").read_text()):
        assert "FULL_TRANSITIVE" in text
        assert "domainRules" in text
        assert "s3cr3t" not in text
    assert plan.warnings


@pytest.mark.slow
async def test_only_a_soft_deletion_is_planned_if_the_subject_may_be_an_alias(server, registry, operator):
    server.statuses = dict.fromkeys(("GET /config", "GET /subjects/orders-value/versions/latest"), (503, {}))
    (warning,) = (await operator.plan(DeleteSchema(registry, "orders-value"))).warnings
    with pytest.raises(RequestError) as raised:
        await operator.plan(DeleteSchema(registry, "orders-value", for_good=True))
    assert ("alias" in warning, raised.value.name) == (True, "ALIAS_UNKNOWN")


@pytest.mark.slow
async def test_plan_names_the_target_if_a_schema_is_registered_through_an_alias(server, registry, operator):
    server.beside["old-value"] = {"alias": "orders-value"}
    (warning,) = (await operator.plan(registration(registry, "old-value"))).warnings
    assert "orders-value" in warning
    assert (await operator.plan(registration(registry, "orders-value"))).warnings == ()
