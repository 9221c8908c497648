"""The registry of operations, and what each of them declares."""

import pytest

from ktui.adapters.acls.model import ResourceKind
from ktui.adapters.changes.change import CLUSTER_RESOURCE
from ktui.adapters.changes.operation import Operation
from ktui.adapters.changes.registry import OPERATIONS_BY_NAME, operation_for
from ktui.adapters.changes.topic_spec import CreateTopic
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.common.parsing.fields import FieldError, FieldTimeContext, parse_field_value
from ktui.adapters.polling.scope import LIVE
from tests.adapters.changes.examples import EXAMPLES


def test_every_operation_is_found_by_its_name_and_by_its_change() -> None:
    assert [operation.name for operation in OPERATIONS_BY_NAME.values()] == list(OPERATIONS_BY_NAME)
    for operation in OPERATIONS_BY_NAME.values():
        assert operation_for(object.__new__(operation.change)) is operation


def test_a_change_that_only_shares_the_name_of_a_registered_one_has_no_operation() -> None:
    with pytest.raises(KeyError):
        operation_for(object.__new__(type("CreateTopic", (CreateTopic,), {})))


def test_registry_can_be_copied_merged_and_patched_like_a_dict(monkeypatch: pytest.MonkeyPatch) -> None:
    expected = {operation.name: operation for operation in OPERATIONS_BY_NAME.values()}
    assert OPERATIONS_BY_NAME.copy() == OPERATIONS_BY_NAME | {} == {} | OPERATIONS_BY_NAME == expected
    replacement = type(expected["create-topic"])()
    monkeypatch.setitem(OPERATIONS_BY_NAME, "create-topic", replacement)
    assert OPERATIONS_BY_NAME["create-topic"] is replacement


SELECTED_FIELDS = {
    "abort-transaction": "topic partition start_offset",
    "add-partitions": "topic",
    "delete-group": "group",
    "delete-group-offsets": "group topics",
    "delete-groups": "groups",
    "delete-records": "topic",
    "delete-schema": "subject",
    "delete-topic": "name",
    "delete-topics": "topics",
    "fence-producer": "transactional_id",
    "unregister-broker": "broker",
}


@pytest.mark.parametrize("name", SELECTED_FIELDS)
def test_destructive_operation_requires_its_subject_and_takes_it_from_the_selection(name: str) -> None:
    fields = {field.name: field for field in OPERATIONS_BY_NAME[name].fields}
    for field in map(fields.get, SELECTED_FIELDS[name].split()):
        assert (field.is_needed, field.is_here, field.is_many) == (True, True, field.name.endswith("s"))


@pytest.mark.parametrize("name", EXAMPLES)
def test_change_cannot_be_modified_after_it_was_confirmed(name: str) -> None:
    assert not hasattr(EXAMPLES[name].change, "__dict__")


@pytest.mark.parametrize(
    "name",
    [
        "abort-transaction",
        "cancel-reassignment",
        "elect-unclean",
        "reassign",
        "delete-records",
        "delete-topic",
    ],
)
async def test_internal_topic_can_be_repaired_but_not_deleted(cluster, operator_of, name: str) -> None:
    assert bool(await operator_of().refusals(EXAMPLES[name].internal)) == name.startswith("delete")


@pytest.mark.parametrize("name", ["delete-topic", "delete-topics", "delete-records"])
async def test_delete_permission_on_the_cluster_covers_topics_but_not_records(
    cluster, operator_of, name: str
) -> None:
    cluster.create("orders")
    cluster.granted = {
        (ResourceKind.TOPIC, "orders"): frozenset(),
        (ResourceKind.CLUSTER, CLUSTER_RESOURCE): frozenset({AclOperation.DELETE}),
    }
    assert bool(await operator_of().refusals(EXAMPLES[name].change)) == (name == "delete-records")


@pytest.mark.parametrize("name", ["alter-configs", "cancel-reassignment", "delete-records"])
def test_forms_offer_no_flag_that_widens_a_change_or_overrides_a_guard(name: str) -> None:
    options = ("--all", "--allow-unclean", "--ignore-elr", "--ignore-tiered-storage")
    flags = [field for field in OPERATIONS_BY_NAME[name].fields if getattr(field, "option", "") in options]
    assert {(flag.is_flag, flag.is_for_shell) for flag in flags} == {(True, True)}


def test_exactly_the_operations_that_implement_validation_offer_it() -> None:
    assert not [
        each.name
        for each in OPERATIONS_BY_NAME.values()
        if each.supports_validation == (type(each).validate is Operation.validate)
    ]


@pytest.mark.parametrize("name", ["create-topic", "add-partitions", "alter-configs", "delete-quota"])
def test_dry_run_asks_the_controller_where_it_can_validate(name: str) -> None:
    assert OPERATIONS_BY_NAME[name].supports_validation


@pytest.mark.parametrize(
    ("name", "expected"),
    [
        ("abort-transaction", "orders"),
        ("delete-group", "billing"),
        ("delete-group-offsets", "billing"),
        ("delete-records", "orders"),
        ("delete-topic", "orders"),
        ("delete-user", "ann"),
        ("elect-unclean", "orders"),
        ("fence-producer", "payer"),
        ("unregister-broker", "9"),
    ],
)
def test_irreversible_change_is_confirmed_by_typing_its_subject(name, expected) -> None:
    assert OPERATIONS_BY_NAME[name].confirmation(EXAMPLES[name].change).expected == expected


@pytest.mark.parametrize(
    ("name", "field"),
    [
        ("add-partitions", "count"),
        ("elect-unclean", "topic"),
        ("finalize-upgrade", "release_version"),
        ("remove-voter", "controller"),
    ],
)
def test_form_rejects_an_empty_field_that_has_no_default(name, field) -> None:
    (declared,) = (each for each in OPERATIONS_BY_NAME[name].fields if each.name == field)
    with pytest.raises(FieldError, match="required"):
        parse_field_value(declared, "", FieldTimeContext(int))


@pytest.mark.parametrize("name", ["reassign", "balance-disks", "finalize-upgrade", "unregister-broker"])
def test_command_loads_the_cluster_before_a_plan_that_depends_on_it(name) -> None:
    assert OPERATIONS_BY_NAME[name].read_scope(EXAMPLES[name].change) == LIVE


def test_restore_documents_the_permission_of_creating_a_topic() -> None:
    create, restore = (
        OPERATIONS_BY_NAME[name].documented_changes[0] for name in ("create-topic", "restore-topic")
    )
    assert create.permissions[0] in restore.permissions
