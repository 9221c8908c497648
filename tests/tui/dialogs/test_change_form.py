"""A form is made from the fields of the change, and reads what is typed as the shell does."""

from datetime import UTC
from typing import Any

import click
import pytest

from ktui.adapters.changes.operation import Operation
from ktui.adapters.changes.operations.delete_records import DeleteRecords
from ktui.adapters.changes.registry import OPERATIONS_BY_NAME
from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.common.parsing.fields import FieldTimeContext, OneOf
from ktui.adapters.common.secret import Secret
from ktui.tui.cli.changes.change_command import ChangeCommand, parse_field_values
from ktui.tui.dialogs.change_form import ChangeForm, form_fields, parse_form

NOW = FieldTimeContext(lambda: 1_798_027_200_000)
RECORDS = OPERATIONS_BY_NAME["delete-records"]
HERE = {"topic": "orders"}


def form(operation: Operation[Any] = RECORDS) -> ChangeForm:
    return ChangeForm(operation, "Delete records", HERE, NOW, ClusterSnapshot())


def typed(**texts: str) -> dict[str, str]:
    return {"until": "an offset", "until offset": "", "partitions": "", **texts}


def test_delete_records_form_parses_the_typed_offset_and_partition_list() -> None:
    texts = {**typed(partitions="0, 3"), "until offset": "500"}
    assert form().faults(texts) == {}
    change = RECORDS.build_change({**HERE, **parse_form(RECORDS, texts, NOW)})
    assert change == DeleteRecords("orders", 500, partitions=(0, 3))


def test_delete_records_form_converts_a_relative_time_to_a_timestamp() -> None:
    texts = {**typed(until="a time"), "until time": "2h"}
    change = RECORDS.build_change({**HERE, **parse_form(RECORDS, texts, NOW)})
    assert (change.time_ms, change.zone) == (NOW.ms() - 7_200_000, UTC)


def test_delete_records_form_reports_each_validation_error_at_the_invalid_field() -> None:
    assert form().faults(typed()) == {"until offset": "is required"}
    invalid = {**typed(partitions="0, all"), "until offset": "5"}
    assert form().faults(invalid) == {"partitions": "must be a whole number"}
    assert (
        "expected a time such as"
        in form().faults({**typed(until="a time"), "until time": "soon"})["until time"]
    )


def test_offset_reset_form_shows_only_the_input_needed_by_the_chosen_strategy() -> None:
    reset = OPERATIONS_BY_NAME["reset-offsets"]
    prompting_form = ChangeForm(
        reset, "", {"group": "g"}, NOW, ClusterSnapshot(), offered={"aim": "skip one record"}
    )
    to, *lines, _ = prompting_form._specs
    assert (to.choices[0], len(to.choices), to.lists_choices) == ("skip one record", 7, True)
    assert {spec.label: spec.when for spec in lines} == {
        label: ("aim", {choice})
        for label, choice in (
            ("Offset", "an offset"), ("Time", "a time"),
            ("Records", "shift by N records"), ("File", "offsets from a file")
        )
    }  # fmt: skip


def test_acl_form_creates_one_acl_for_each_selected_resource() -> None:
    rules = OPERATIONS_BY_NAME["create-acls"]
    texts = {"who": "Allow", "who principal": "User:a", "operations": "Describe", "cluster": "yes"}
    change = rules.build_change(parse_form(rules, {**texts, "topic": "payments"}, NOW))
    assert [entry.name for entry in change.entries] == ["payments", "kafka-cluster"]


def test_acl_form_treats_commas_as_separators_in_hosts_but_not_in_principals() -> None:
    acls = OPERATIONS_BY_NAME["create-acls"]
    texts = {"who": "Deny", "who principal": "User:CN=a, O=b", "operations": "Read", "topic": "payments"}
    change = acls.build_change(parse_form(acls, {**texts, "allow_host": "10.0.0.1, ::1"}, NOW))
    assert [(entry.principal, entry.host) for entry in change.entries] == [
        ("User:CN=a, O=b", "10.0.0.1"),
        ("User:CN=a, O=b", "::1"),
    ]


def test_partitions_field_is_invalid_if_it_contains_only_separators() -> None:
    for signs in (",", " , ", ";"):
        assert form().faults({**typed(partitions=signs), "until offset": "5"}) == {
            "partitions": "enter at least one name"
        }
    assert form().faults({**typed(partitions=" "), "until offset": "5"}) == {}


def test_cli_and_form_build_the_same_delete_records_request() -> None:
    given = {"topic": "orders", "offset": "500", "time": None, "partitions": ("0", "3")}
    texts = {**typed(partitions="0;3"), "until offset": "500"}
    by_form = RECORDS.build_change({**HERE, **parse_form(RECORDS, texts, NOW)})
    assert RECORDS.build_change(parse_field_values(RECORDS, given)) == by_form


def test_delete_records_requires_either_an_offset_or_a_time_but_not_both() -> None:
    given = {"topic": "orders", "offset": None, "time": None, "partitions": ()}
    for more in ({}, {"offset": "1", "time": "2h"}):
        with pytest.raises(click.UsageError, match="Specify exactly one of --before-offset or --before"):
            parse_field_values(RECORDS, {**given, **more})


@pytest.mark.parametrize("invalid", [{"offset": "", "time": None}, {"partitions": ("0", " ")}])
def test_delete_records_rejects_an_empty_offset_or_partition_option(invalid: dict[str, Any]) -> None:
    given = {"topic": "orders", "offset": "5", "time": None, "partitions": (), **invalid}
    with pytest.raises(click.UsageError, match="must not be empty"):
        parse_field_values(RECORDS, given)


def test_password_confirmation_must_match_including_leading_and_trailing_spaces() -> None:
    operation = OPERATIONS_BY_NAME["set-user"]
    texts = {"password": " pass word ", "password again": "pass word"}
    here = {"user": "ann", "mechanisms": ()}
    prompting_form = ChangeForm(operation, "", here, NOW, ClusterSnapshot())
    assert prompting_form.faults(texts) == {"password again": "the two entries do not match"}
    texts["password again"] = " pass word "
    assert prompting_form.faults(texts) == {}
    assert parse_form(operation, texts, NOW, known=here)["password"] == Secret(" pass word ")


WITH_FIELDS = [operation for operation in OPERATIONS_BY_NAME.values() if operation.fields]


@pytest.mark.parametrize("operation", WITH_FIELDS, ids=lambda each: each.name)
def test_every_form_field_has_a_label_and_a_cli_option_or_argument_with_help(
    operation: Operation[Any],
) -> None:
    command = ChangeCommand("x", operation.name, "Does something.")
    names = {parameter.name for parameter in command.get_params(click.Context(command))}
    for field in operation.fields:
        ways = field.ways if isinstance(field, OneOf) else () if field.is_for_form else (field,)
        assert {f"{way.name}_file" if way.is_secret else way.name for way in ways} <= names
        assert all(way.option or way.is_needed != way.metavar.startswith("[") for way in ways), (
            "brackets: optional"
        )
        assert all(way.help or way.is_secret for way in ways if way.option)
    assert all(field.label for field in form_fields(operation))


def test_only_alter_config_clear_throttle_and_cancel_balance_define_no_form_fields() -> None:
    """The fields of `alter-configs` also ask for the settings of one topic or broker."""
    assert {each.name for each in OPERATIONS_BY_NAME.values() if not each.fields} == {
        "alter-config",
        "clear-throttle",
        "cancel-balance",
    }
