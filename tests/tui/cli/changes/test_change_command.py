"""Options generated from a change's fields accept any value that follows them."""

import click
import pytest

from ktui.adapters.changes.registry import OPERATIONS_BY_NAME
from ktui.adapters.common.errors import ConfigError
from ktui.tui.cli.changes.change_command import ChangeCommand, parse_field_values
from ktui.tui.cli.groups.commands import group

WITH_FIELDS = [operation.name for operation in OPERATIONS_BY_NAME.values() if operation.fields]


@pytest.mark.parametrize("name", WITH_FIELDS)
def test_every_option_that_takes_a_value_fails_if_the_value_is_omitted(name: str) -> None:
    """`--partition $NONE` must not mean all partitions."""
    command = ChangeCommand("x", name, "")
    context = click.Context(command)
    options = [each for each in command.get_params(context) if isinstance(each, click.Option)]
    for option in options:
        if option.is_flag:
            continue
        word = max(option.opts, key=len)
        with pytest.raises(click.BadOptionUsage, match=f"'{word}' requires an argument"):
            command.make_parser(context).parse_args([word])
        for typed in ([word, "-5"], [f"{word}=-5"]):
            given, rest, _ = command.make_parser(context).parse_args(typed)
            assert (given[option.name], rest) == (["-5"] if option.multiple else "-5", [])


def test_group_reset_accepts_a_negative_number_for_shift_by() -> None:
    context = group.commands["reset"].make_context("reset", ["billing", "--shift-by", "-5"])
    assert context.params["shift_by"] == "-5"


@pytest.mark.parametrize(
    ("operation", "given"),
    [
        ("set-compatibility", {"subject": "", "rule": "NONE"}),
        ("delete-schema", {"subject": "orders-value", "version": " "}),
    ],
)
def test_schema_commands_reject_a_blank_subject_or_version_argument(
    operation: str, given: dict[str, str]
) -> None:
    with pytest.raises(click.UsageError, match=r"^\[(SUBJECT|VERSION)\]: must not be empty"):
        parse_field_values(OPERATIONS_BY_NAME[operation], given)


def test_broker_id_argument_accepts_a_plus_sign() -> None:
    given = {"sets": ("a=1",), "deletes": (), "topic": (), "broker": "+1", "broker_defaults": False}
    assert parse_field_values(OPERATIONS_BY_NAME["alter-configs"], given)["whose"] == ("broker", 1)


def test_topic_create_says_that_a_name_is_required_if_the_name_is_empty() -> None:
    operation = OPERATIONS_BY_NAME["create-topic"]
    with pytest.raises(ConfigError, match="A topic name is required"):
        operation.check(operation.build_change(parse_field_values(operation, {"name": ""})))
